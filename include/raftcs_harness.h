/* raftcs_harness.h: runs a table service in a unit test (docs/extend/testing-services.md).
 *
 * A harness has no cluster, files or threads. It runs each method on the caller's thread, with the
 * checks, transactions and limits of a node, but without a deadline. Its clock moves only when the
 * test advances it. One thread at a time may use a harness, and its own methods must not.
 *
 * A type from raftcs_plugin_type is the exception: it runs in a worker process with its deadline,
 * as on a node, and each deployment starts a new worker. That needs raftcs-plugin-host.
 */
#ifndef RAFTCS_HARNESS_H
#define RAFTCS_HARNESS_H

#include "raftcs.h"
#include "raftcs_tables.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_harness raftcs_harness_t;

/* Starts with empty tables, a cluster time of 0 and the current time of day. `type` must stay valid
 * until the harness is closed or has deployed another one. */
RAFTCS_API raftcs_status_t raftcs_harness_open(const raftcs_sm_type_t* type,
                                               raftcs_harness_t** out_harness,
                                               raftcs_error_t** out_error);
/* Does nothing while the harness is running a method. */
RAFTCS_API void raftcs_harness_close(raftcs_harness_t* harness);

/* Sets the time of day, in milliseconds since 1970, so that a new harness starts at the clock of
 * the test's language. It runs no timer. INVALID_ARGUMENT: the time is negative or after 2096. */
RAFTCS_API raftcs_status_t raftcs_harness_set_time(raftcs_harness_t* harness, int64_t wall_ms,
                                                   raftcs_error_t** out_error);

/* Gives only the next raftcs_harness_call or raftcs_harness_watch_next the `declaration` and the
 * `flags` of raftcs_call_options_t. The declaration may be NULL. The flags are 0 or, for all steps
 * of a watch, RAFTCS_CALL_REPEAT. */
RAFTCS_API raftcs_status_t raftcs_harness_set_call_options(raftcs_harness_t* harness,
                                                           const char* declaration, uint32_t flags);

/* Replaces the code and keeps the tables and timers. VERSION_MISMATCH: the new code does not fit
 * the tables, or their rows collide in a new unique index, and the old code stays. */
RAFTCS_API raftcs_status_t raftcs_harness_deploy(raftcs_harness_t* harness,
                                                 const raftcs_sm_type_t* type,
                                                 raftcs_error_t** out_error);

/* Makes `session`, any number above 0, and `caller` those of the calls that follow. At first they
 * are 1 and "". A session starts, and runs its hook, before its first command. */
RAFTCS_API raftcs_status_t raftcs_harness_use_session(raftcs_harness_t* harness, uint64_t session,
                                                      const char* caller,
                                                      raftcs_error_t** out_error);
/* Makes the calls that follow those of `user`, as if the caller vouched for that user, until the
 * next raftcs_harness_use_session. With NULL or "", the user is the caller again. */
RAFTCS_API raftcs_status_t raftcs_harness_use_user(raftcs_harness_t* harness, const char* user,
                                                   raftcs_error_t** out_error);
/* Gives the current session capabilities, written as in the setting client.capabilities:
 * "gpu=a100,zone=eu". A session has none otherwise. BAD_STATE: it has started with others. */
RAFTCS_API raftcs_status_t raftcs_harness_use_capabilities(raftcs_harness_t* harness,
                                                           const char* capabilities,
                                                           raftcs_error_t** out_error);
/* Runs the hook of a session that has started. PLUGIN_FAILED: the hook failed. */
RAFTCS_API raftcs_status_t raftcs_harness_end_session(raftcs_harness_t* harness, uint64_t session,
                                                      raftcs_error_t** out_error);

/* Runs a command or a query: `call` is the array [method, argument...] of the calling convention.
 * A refusal is OK with a code above 0. PLUGIN_FAILED: the method failed, and nothing has changed.
 * ALREADY_EXISTS: likewise, for a duplicate in a unique index.
 * The reply is valid until the next function of this harness is called. */
RAFTCS_API raftcs_status_t raftcs_harness_call(raftcs_harness_t* harness, uint32_t is_query,
                                               const void* call, size_t call_len,
                                               int32_t* out_app_code, const void** out_reply,
                                               size_t* out_reply_len, raftcs_error_t** out_error);

/* One step of a live query: as raftcs_harness_call of a query, but TIMED_OUT at once if its result,
 * refusal or failure is that of the previous step. `state` is 0 at first, and the function sets it.
 */
RAFTCS_API raftcs_status_t raftcs_harness_watch_next(raftcs_harness_t* harness, uint64_t* state,
                                                     const void* call, size_t call_len,
                                                     int32_t* out_app_code, const void** out_reply,
                                                     size_t* out_reply_len,
                                                     raftcs_error_t** out_error);

/* Advances cluster time and the time of day, and runs the timers that become due, each at its own
 * time. PLUGIN_FAILED: a timer failed; the clock stays at that time, and the timer is retried.
 * A periodic task is first due when its code is deployed, so 0 ms run it. */
RAFTCS_API raftcs_status_t raftcs_harness_advance(raftcs_harness_t* harness, int64_t ms,
                                                  raftcs_error_t** out_error);

/* Takes the oldest committed push. NOT_FOUND: there is none. The data is valid like a reply. */
RAFTCS_API raftcs_status_t raftcs_harness_next_push(raftcs_harness_t* harness,
                                                    uint64_t* out_session, const void** out_data,
                                                    size_t* out_len);

/* Takes the oldest of the last 100 messages that a node would log: a warning about the code or a
 * call, or the reason and traceback of a call that has failed with one. `out_is_failure` tells
 * which. NOT_FOUND: there is none. The UTF-8 text is not terminated, and is valid like a reply. */
RAFTCS_API raftcs_status_t raftcs_harness_next_message(raftcs_harness_t* harness,
                                                       uint32_t* out_is_failure,
                                                       const char** out_text, size_t* out_len);

/* Returns a reason for which a cluster would hold the last deployment, counting from 0, or NULL if
 * there are no more. Each is also a warning message. The text is valid until the next deployment.
 */
RAFTCS_API const char* raftcs_harness_hazard(raftcs_harness_t* harness, size_t number);

/* Computes the digest by which a cluster knows a plugin's file or a build id with these bytes:
 * their SHA-256, as 64 lowercase hexadecimal digits and a NUL. */
#define RAFTCS_DEPLOYMENT_DIGEST_SIZE 65
RAFTCS_API raftcs_status_t raftcs_deployment_digest(const void* data, size_t len, char* out_digest);

#ifdef __cplusplus
}
#endif

#endif
