/* raftcs_call.h: calls a method of a service by name, with typed values (docs/extend/c-api.md).
 *
 * A raftcs_call_t is like a prepared statement of SQLite: prepare it, set its arguments with
 * raftcs_value.h, invoke it as often as you like, and destroy it.
 *
 *   raftcs_call_t* call = raftcs_call_prepare(client, "bank", "balance");
 *   raftcs_set_str(raftcs_call_arguments(call), "name", "ann");
 *   raftcs_call_invoke(call, NULL);
 *   int64_t cents = raftcs_get_int(raftcs_call_result(call), NULL);
 *   if (raftcs_call_status(call) != RAFTCS_OK) puts(raftcs_call_text(call));
 *   raftcs_call_destroy(call);
 *
 * A call keeps its first error, so one check after the last read is enough. It works with any typed
 * service, with tables or deterministic, in any language, and with these operations:
 *
 *   kv     get, put, del, del_prefix, cas, incr, append, range
 *   queue  create, put, done, fail, extend, queues
 *
 * If such a service has another name, write the method as "kv.put" or "queue.put".
 *
 * The conventions of raftcs.h apply. One thread at a time may use a call and its values; a client
 * may have any number of calls, on any threads. Every function accepts a NULL call, and treats it
 * as one that has failed with NO_MEMORY.
 */
#ifndef RAFTCS_CALL_H
#define RAFTCS_CALL_H

#include "raftcs.h"
#include "raftcs_value.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_call raftcs_call_t;
struct raftcs_harness; /* raftcs_harness.h */

/* ---- connecting ------------------------------------------------------------------------------ */

/* [waits] Creates a client for blocking calls, and opens its session.
 *
 * endpoints   the client addresses of one or more members, separated by commas:
 *             "10.0.0.1:7001,10.0.0.2:7001". NULL: the setting client.endpoints of `config`.
 * config      other settings, such as keys and timeouts, or NULL for the defaults. It is copied.
 * out_client  gets the client, on success only. End it with raftcs_disconnect.
 * out_error   gets a description on failure, for raftcs_error_destroy. It may be NULL.
 *
 * INVALID_ARGUMENT: an address or a setting is invalid. UNREACHABLE, NO_LEADER, BUSY, TIMED_OUT:
 * there was no session within client.request.timeout_ms. SESSION_REJECTED, PERMISSION_DENIED: the
 * cluster does not accept this client. */
RAFTCS_API raftcs_status_t raftcs_connect(const char* endpoints, const raftcs_config_t* config,
                                          raftcs_client_t** out_client, raftcs_error_t** out_error);

/* Ends the session and destroys the client, which may be NULL or come from raftcs_client_create.
 * Its calls keep their results, fail with CLOSED if they are invoked, and must still be destroyed.
 */
RAFTCS_API void raftcs_disconnect(raftcs_client_t* client);

/* ---- preparing ------------------------------------------------------------------------------- */

/* [waits] Asks `service` whether `method` is a command or a query, and for its types. That takes
 * one query, with the deadline client.request.timeout_ms, so keep a call that you make often. The
 * call has the signature of that moment: prepare it again to use what a deployment has added. While
 * the client knows no leader, the query is stale, so it needs neither a quorum nor a session.
 *
 * Returns a call for raftcs_call_destroy, also on failure; NULL only if memory has run out. Its
 * status is then NOT_FOUND if there is no such service or method, UNSUPPORTED if the service has no
 * typed methods, or that of the failed query. NOT_FOUND is retriable after a stale query. Such a
 * call stays failed until raftcs_call_begin succeeds. */
RAFTCS_API raftcs_call_t* raftcs_call_prepare(raftcs_client_t* client, const char* service,
                                              const char* method);

/* As raftcs_call_prepare, for the service in a harness. raftcs_call_invoke then runs the method as
 * raftcs_harness_call does. A harness has no idempotency keys, events or log indexes. */
RAFTCS_API raftcs_call_t* raftcs_call_prepare_in_harness(struct raftcs_harness* harness,
                                                         const char* method);

/* Starts a new request on a call that the program keeps: does raftcs_call_reset, and returns
 * raftcs_call_status. If preparing the call has failed, it first repeats that, and only then
 * [waits]. Get the handles of the arguments and the result after it: those of a failed call stay
 * unusable. */
RAFTCS_API raftcs_status_t raftcs_call_begin(raftcs_call_t* call);

/* Returns the arguments, as a record with the declared names. The handle is the same each time, and
 * lives as long as the call. An argument keeps its last value from one invocation to the next, so
 * call raftcs_call_begin before each new request. Only an argument that was not set since then gets
 * its default. Start a list or map with raftcs_set_empty. Strings, scans and copies from it are
 * valid until the call is next invoked, submitted, watched or reset. */
RAFTCS_API raftcs_value_t* raftcs_call_arguments(raftcs_call_t* call);

/* Discards the arguments, the result and their errors, and ends the watch. Handles of their parts
 * expire. Submitted commands and queries continue. An error in preparing the call stays. */
RAFTCS_API void raftcs_call_reset(raftcs_call_t* call);

/* Frees the call and all its values, and ends its watch. A submitted call continues. */
RAFTCS_API void raftcs_call_destroy(raftcs_call_t* call);

/* ---- invoking -------------------------------------------------------------------------------- */

/* [waits] Sends the call with its present arguments, and waits for the reply. `options` may be
 * NULL. It sets the deadline, a command's idempotency key (`name`) and a query's consistency.
 *
 * Returns raftcs_call_status, which is OK only if the method has returned a result:
 *
 * APPLY_REJECTED    the method refused the call: see raftcs_call_app_code and raftcs_call_text.
 * PLUGIN_FAILED     the method failed, or the memory quota is reached. The text has the reason.
 * ALREADY_EXISTS    the command is not applied, because of a duplicate in a unique index.
 * INVALID_ARGUMENT  an argument or an option is wrong. Nothing was sent.
 * NOT_FOUND         an argument without a default is not set, or the service is gone.
 * MALFORMED         the method ran, but its result was not of the declared type.
 * TIMED_OUT, SESSION_EXPIRED and others: raftcs_call_outcome says whether a command took effect.
 *
 * An error of a function of raftcs_value.h on the arguments stays until raftcs_call_reset. After
 * any other error you may invoke the call again, which is a new command unless it has the same key.
 */
RAFTCS_API raftcs_status_t raftcs_call_invoke(raftcs_call_t* call,
                                              const raftcs_call_options_t* options);

/* As raftcs_call_invoke, without waiting, for a client with a queue. If it returns OK, exactly one
 * REPLY or QUERY_REPLY event with `tag` follows: pass that to raftcs_call_complete. The arguments
 * are copied, so one call can have many operations in flight. `out_op_id` may be NULL.
 *
 * BUSY: client.request.outstanding_max operations are in flight. BAD_STATE: there is no queue. */
RAFTCS_API raftcs_status_t raftcs_call_submit(raftcs_call_t* call, uint64_t tag,
                                              const raftcs_call_options_t* options,
                                              uint64_t* out_op_id);

/* Takes the result or the error from `event`, which ends an operation of this call, and returns
 * what raftcs_call_invoke would, whatever has become of the arguments since. It does not wait. The
 * caller still destroys the event.
 *
 * INVALID_ARGUMENT: the event does not end an operation that this call has submitted. */
RAFTCS_API raftcs_status_t raftcs_call_complete(raftcs_call_t* call, const raftcs_event_t* event);

/* ---- live queries -------------------------------------------------------------------------------
 * A watch gives the current result of a query of a table service, and then each different one
 * (docs/extend/live-queries.md):
 *
 *   raftcs_call_watch(call, NULL);
 *   while (raftcs_call_next(call, -1) == RAFTCS_OK) show(raftcs_call_result(call)); */

/* Starts a watch with a copy of the present arguments, and ends the call's previous watch. It sends
 * nothing yet. `options` may be NULL. Its consistency is that of the first result, and its timeout
 * is how long the cluster may fail to answer before a step reports UNREACHABLE.
 *
 * INVALID_ARGUMENT: the method is a command. Wrong arguments and options fail as in
 * raftcs_call_invoke. Each step then returns the same error. */
RAFTCS_API raftcs_status_t raftcs_call_watch(raftcs_call_t* call,
                                             const raftcs_call_options_t* options);

/* [waits] Takes a step: waits for the next result of the watch. `timeout_ms` is -1 for no limit,
 * and otherwise must allow for a round trip. Returns what raftcs_call_invoke would, or:
 *
 * TIMED_OUT    there was no different result in that time. A harness does not wait.
 * UNREACHABLE  the watcher is cut off from the cluster, so its last result may be out of date.
 * CANCELLED    the watch has ended, or raftcs_client_cancel has ended this step.
 * CLOSED       the client is closed.
 * BAD_STATE    no watch was started, or a submitted step is in flight.
 *
 * An error does not end the watch, and loses no result: take another step. */
RAFTCS_API raftcs_status_t raftcs_call_next(raftcs_call_t* call, int64_t timeout_ms);

/* As raftcs_call_next, without waiting, for a client with a queue. If it returns OK, exactly one
 * QUERY_REPLY event with `tag` follows. Pass that to raftcs_call_complete, read the result, and
 * then submit the next step. `out_op_id` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_call_submit_next(raftcs_call_t* call, uint64_t tag,
                                                   int64_t timeout_ms, uint64_t* out_op_id);

/* Ends the watch, if there is one, and keeps the result. Any thread may call this until the call is
 * destroyed, also while another one waits in raftcs_call_next. */
RAFTCS_API void raftcs_call_unwatch(raftcs_call_t* call);

/* ---- results ------------------------------------------------------------------------------------
 * These describe the latest invocation, submission, completion or step of a watch. The next one
 * replaces them all, with the text and the handles and strings of the result, whose memory is then
 * reused. */

/* Returns the result, which is read-only. The handle is the same each time, and lives as long as
 * the call. If the call has failed, reading it gives 0 or "", and the call keeps its error. */
RAFTCS_API raftcs_value_t* raftcs_call_result(raftcs_call_t* call);

/* Returns OK, or the first error in preparing the call, setting its arguments, invoking it or
 * reading its result. */
RAFTCS_API raftcs_status_t raftcs_call_status(const raftcs_call_t* call);

/* Returns what went wrong, in words, or "" if the status is OK. For a refusal, this is the method's
 * own text. It is never NULL. */
RAFTCS_API const char* raftcs_call_text(const raftcs_call_t* call);

/* With PLUGIN_FAILED: the command does not fit the memory quota, and is not applied. */
#define RAFTCS_CALL_OVER_QUOTA 1000004

/* Returns the code with which the method refused the call, RAFTCS_CALL_OVER_QUOTA, or 0. */
RAFTCS_API int32_t raftcs_call_app_code(const raftcs_call_t* call);

/* Returns a raftcs_outcome. APPLIED: the service has answered, with a result or a refusal.
 * NOT_APPLIED: the command had no effect and never will. UNKNOWN: it may take effect, at most once;
 * invoke it again only with the same idempotency key. NONE: there is no reply or error yet. An
 * error in reading the result does not change the outcome.
 *
 * It describes the last invocation only. With an idempotency key, NOT_APPLIED says nothing about
 * earlier attempts, which may have run. */
RAFTCS_API int32_t raftcs_call_outcome(const raftcs_call_t* call);

/* Returns 1 if the call had no effect and may succeed unchanged, as raftcs_event_is_retriable.
 * Directly after raftcs_call_prepare or raftcs_call_begin, it says whether preparing may succeed
 * later. Invoking, submitting or watching a call that is not prepared is never retriable. */
RAFTCS_API int32_t raftcs_call_is_retriable(const raftcs_call_t* call);

/* Returns the log index of the reply, for raftcs_call_options_t.min_index; 0 without a reply. */
RAFTCS_API uint64_t raftcs_call_index(const raftcs_call_t* call);

/* ---- pushes ---------------------------------------------------------------------------------- */

/* Reads a push of a typed service: the `len` bytes of `data` from a SERVER_REQUEST event or from
 * raftcs_harness_next_push. `declaration` has its name and its values, written like a method:
 * "sold(lot: str, cents: int)".
 *
 * Returns a call for raftcs_call_destroy, whose *arguments* are the values; it cannot be invoked.
 * Its status is NOT_FOUND if the push has another name, MALFORMED if it has other values, and
 * INVALID_ARGUMENT if the declaration is invalid. Further values at the end are ignored, and
 * missing ones get their defaults, so that a deployment can add some. */
RAFTCS_API raftcs_call_t* raftcs_call_from_push(const char* declaration, const void* data,
                                                size_t len);

#ifdef __cplusplus
}
#endif

#endif
