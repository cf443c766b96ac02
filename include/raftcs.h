/* raftcs.h: replicated state machines as a service, for programs in any language.
 *
 * Which header
 *   call a service with typed values    raftcs_call.h      docs/extend/c-api.md
 *   write a service                     raftcs_method.h    docs/extend/tables-c.md
 *   read and set the values of both     raftcs_value.h     which they include
 *   test a service without a cluster    raftcs_harness.h   docs/extend/testing-services.md
 *   all of kv and the queue; SQL        raftcs_kv.h and raftcs_kv_recipes.h; raftcs_sql.h
 *   write a deterministic state machine raftcs_plugin.h    docs/extend/plugin-guide.md
 *   write a language binding            raftcs_tables.h, raftcs_watch.h and raftcs_worker.h
 * This one has settings, sessions, embedded nodes, and calls with raw bytes. The guides are
 * installed in share/doc/raftcs.
 *
 * The client half (raftcs_client_*) is a durable session with a cluster: commands with
 * exactly-once effect, linearizable queries, and requests that the server starts and the
 * client acknowledges; it survives leader changes, lost connections and server restarts.
 * The server half (raftcs_server_*) embeds a node of a cluster in any process. Everything
 * asynchronous ends as an event in a queue with a pollable descriptor.
 *
 * Conventions
 *  1 Handles are opaque. *_create makes one, *_destroy ends it and accepts NULL. Handles may
 *    be destroyed in any order; parents live on inside until their children are gone.
 *  2 Strings are UTF-8 and end with NUL. Bytes are (pointer, length); the pointer may be NULL
 *    only if the length is 0. Everything passed in is copied before the call returns.
 *  3 What an object gives out belongs to it and lives as long as it does, unless the comment
 *    says otherwise. Nothing given out is ever freed by the caller with free().
 *  4 Functions that can fail return raftcs_status_t; 0 is success. Outputs come last and are
 *    written only on success, except out_error, which is set only on failure and may be NULL.
 *  5 Threads: every function may be called from any thread at any time, unless marked
 *    [serial]: not two at once for one object. [waits]: blocks; refused with WRONG_THREAD on
 *    library threads (wakeup callbacks) and inside calls of an embedded state machine.
 *  6 Structs begin with struct_size, set by the caller to sizeof the struct. Zero in a field is
 *    its default. A newer caller's fields that this library does not know must be zero.
 *  7 Booleans are int32_t 0 or 1. Durations are in the unit of their name; -1 is for ever.
 *  8 The library installs no signal handler, blocks all signals but faults such as SIGSEGV in its
 *    threads, and prints nothing. It does not exit or abort, but libzmq aborts the process if one
 *    of its own allocations fails. After fork the child holds no port or lock of a server, and
 *    may only destroy inherited handles: other calls give FORKED.
 *
 * Outcomes. Every accepted operation ends with exactly one event. The event's outcome says
 * what happened to a command: APPLIED (once), NOT_APPLIED (and never will be) or UNKNOWN (it
 * may have happened or may yet happen, once). Retrying is the library's business: while a
 * session lives, a command is sent again under its own number until an answer arrives or its
 * deadline passes. After the event raftcs_event_is_retriable says whether the caller may
 * make the same call again; after UNKNOWN only the application can find out what happened.
 */
#ifndef RAFTCS_H
#define RAFTCS_H

#include <stddef.h>
#include <stdint.h>

#include "raftcs_status.h"

#ifdef __cplusplus
extern "C" {
#endif

#if defined(RAFTCS_BUILDING)
#define RAFTCS_API __attribute__((visibility("default")))
#else
#define RAFTCS_API
#endif

#define RAFTCS_VERSION_MAJOR 0
#define RAFTCS_VERSION_MINOR 11
#define RAFTCS_VERSION_PATCH 0

typedef struct raftcs_config raftcs_config_t;
typedef struct raftcs_queue raftcs_queue_t;
typedef struct raftcs_event raftcs_event_t;
typedef struct raftcs_error raftcs_error_t;
typedef struct raftcs_client raftcs_client_t;
typedef struct raftcs_server raftcs_server_t;
typedef struct raftcs_plugin raftcs_plugin_t;
typedef struct raftcs_program raftcs_program_t;
typedef struct raftcs_channel raftcs_channel_t;
typedef struct raftcs_test_cluster raftcs_test_cluster_t;
struct raftcs_sm_type; /* raftcs_plugin.h */

/* ---- version ------------------------------------------------------------------- */

/* (major << 24 | minor << 16 | patch << 8) of the library at run time. */
RAFTCS_API uint32_t raftcs_version(void);
RAFTCS_API const char *raftcs_version_string(void);
/* The commit that it was built from, as 12 hexadecimal digits; "" when nobody knows. */
RAFTCS_API const char *raftcs_version_commit(void);
/* Does this build have a feature? Names: "client", "server", "plugins". Unknown: 0. */
RAFTCS_API int32_t raftcs_has(const char *feature);

/* ---- statuses ------------------------------------------------------------------ */

enum raftcs_outcome {
    RAFTCS_OUTCOME_NONE = 0,        /* not about an operation */
    RAFTCS_OUTCOME_APPLIED = 1,     /* happened, exactly once */
    RAFTCS_OUTCOME_NOT_APPLIED = 2, /* did not happen and never will */
    RAFTCS_OUTCOME_UNKNOWN = 3      /* may have happened, at most once */
};

/* "NOT_LEADER"; "UNKNOWN" for a number that is not in the table. Static. */
RAFTCS_API const char *raftcs_status_name(raftcs_status_t status);
/* One sentence for people. Static. */
RAFTCS_API const char *raftcs_status_text(raftcs_status_t status);
/* The table, for bindings: entry `i`, from 0; NOT_FOUND past the end. */
RAFTCS_API raftcs_status_t raftcs_status_at(uint32_t i, raftcs_status_t *out_status);
/* May the same call succeed later without any change by the caller? Says nothing about whether the
 * first one had an effect: for that ask raftcs_event_is_retriable. */
RAFTCS_API int32_t raftcs_status_is_retriable(raftcs_status_t status);
/* Will this handle never work again? (A client whose session is lost: not until it is opened
 * again.) */
RAFTCS_API int32_t raftcs_status_is_fatal(raftcs_status_t status);
/* The outcome that the status alone implies; an event's own outcome is more exact. */
RAFTCS_API int32_t raftcs_status_outcome(raftcs_status_t status);

/* ---- errors: a status with a sentence ---------------------------------------- */

RAFTCS_API raftcs_status_t raftcs_error_status(const raftcs_error_t *error);
RAFTCS_API const char *raftcs_error_text(const raftcs_error_t *error);
RAFTCS_API void raftcs_error_destroy(raftcs_error_t *error);

/* ---- settings ------------------------------------------------------------------
 * Name and value pairs, checked when set. One object can make many clients and servers; it
 * is copied by *_create and always destroyed by the caller. The names, types, defaults and
 * meanings are in docs/operate/settings.md, printed from the table that raftcs_setting_at
 * walks. */

RAFTCS_API raftcs_status_t raftcs_config_create(raftcs_config_t **out_config);
RAFTCS_API raftcs_status_t raftcs_config_copy(const raftcs_config_t *config,
                                              raftcs_config_t **out_copy);
RAFTCS_API void raftcs_config_destroy(raftcs_config_t *config);
/* [serial] UNKNOWN_OPTION: no such name (the error proposes the nearest). INVALID_ARGUMENT: the
 * value is not of the setting's type or range. */
RAFTCS_API raftcs_status_t raftcs_config_set(raftcs_config_t *config, const char *name,
                                             const char *value, raftcs_error_t **out_error);
/* [serial] The text of a value; lives until the next call on this object. */
RAFTCS_API raftcs_status_t raftcs_config_get(raftcs_config_t *config, const char *name,
                                             const char **out_value);
/* [serial] Reads a TOML file; a table [client.request] with key timeout_ms is the setting
 * client.request.timeout_ms. Errors name file, line and setting. */
RAFTCS_API raftcs_status_t raftcs_config_load_file(raftcs_config_t *config, const char *path,
                                                   raftcs_error_t **out_error);

typedef struct raftcs_setting {
    uint32_t struct_size;
    uint32_t flags;             /* 0 */
    const char *name;           /* static, as all of these */
    const char *type;           /* "int", "bool", "string", "duration_ms", "bytes" */
    const char *default_value;
    const char *range;          /* "1..60000", or "" */
    const char *unit;           /* "ms", "bytes", or "" */
    const char *text;
} raftcs_setting_t;

/* The table of settings: entry `i`, from 0; NOT_FOUND past the end. */
RAFTCS_API raftcs_status_t raftcs_setting_at(uint32_t i, raftcs_setting_t *out_setting);

/* ---- queues and events ----------------------------------------------------------
 * A queue gathers the events of any number of clients and servers. The library never blocks
 * on it and never drops the event of an operation; what bounds it is that an operation counts as
 * outstanding until its event is taken. Of untaken LOG events at most 1000 are kept. */

enum raftcs_event_kind {
    RAFTCS_EVENT_REPLY = 1,           /* a submit ended */
    RAFTCS_EVENT_QUERY_REPLY = 2,     /* a query ended */
    RAFTCS_EVENT_ADMIN_REPLY = 3,     /* an admin call ended; data is JSON */
    RAFTCS_EVENT_SERVER_REQUEST = 4,  /* the server asks something; op_id is its number */
    RAFTCS_EVENT_CLIENT_STATE = 5,    /* app_code is the raftcs_client_state; see there */
    RAFTCS_EVENT_SESSION_LOST = 6,    /* expired, taken over or refused: status says which. If
                                         client.expiry renews it, a CONNECTED with the new session
                                         follows; else all ends until open */
    RAFTCS_EVENT_TOPOLOGY = 7,        /* leader or members changed; data is JSON */
    RAFTCS_EVENT_SERVER_STATE = 8,    /* a server's role, leader or health changed; data is JSON */
    RAFTCS_EVENT_LOG = 9,             /* data is a line for people; app_code a raftcs_log_level */
    RAFTCS_EVENT_CLOSED = 10,         /* last event of its client or server */
    /* Server requests op_id to index were acknowledged by another holder of the session (this one
     * resumed with an older token): they are gone, the next one is index + 1. data is JSON:
     * {"first":N,"last":M}. */
    RAFTCS_EVENT_REQUESTS_GONE = 11,
    /* A server started (app_code 1) or stopped (app_code 0) leading; op_id is the term. The two
     * alternate, and a stop precedes CLOSED. Only after raftcs_server_watch_leadership. */
    RAFTCS_EVENT_LEADERSHIP = 12,
    /* A server has applied changes to watched tables, up to index; tag is the watch's. app_code 0:
     * raftcs_event_keys lists them. 1: anything may have changed. */
    RAFTCS_EVENT_TABLES_CHANGED = 13
};

enum raftcs_queue_flags {
    /* An exported session names a command until its event is given to somebody or destroyed, not
     * only until it is taken: for a thread that takes events for others. */
    RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED = 1,
    /* For a binding that buffers pushes: only raftcs_client_set_current_push says how far the
     * program has read. */
    RAFTCS_QUEUE_BUFFERS_PUSHES = 2
};

typedef struct raftcs_queue_options {
    uint32_t struct_size;
    uint32_t flags; /* raftcs_queue_flags */
} raftcs_queue_options_t;

/* `options` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_queue_create(const raftcs_queue_options_t *options,
                                               raftcs_queue_t **out_queue);
RAFTCS_API void raftcs_queue_destroy(raftcs_queue_t *queue);
/* [waits] The next event, or NULL after timeout_ms (0: poll, -1: for ever) or an interrupt.
 * The caller destroys the event. */
RAFTCS_API raftcs_status_t raftcs_queue_next(raftcs_queue_t *queue, int64_t timeout_ms,
                                             raftcs_event_t **out_event);
/* [waits] Up to `cap` events at once; *out_count is 0 after timeout or interrupt. */
RAFTCS_API raftcs_status_t raftcs_queue_next_batch(raftcs_queue_t *queue, int64_t timeout_ms,
                                                   raftcs_event_t **out_events, size_t cap,
                                                   size_t *out_count);
/* Wakes one waiter, which sees no event. */
RAFTCS_API raftcs_status_t raftcs_queue_interrupt(raftcs_queue_t *queue);

enum raftcs_fd_kind {
    RAFTCS_FD_DEFAULT = 0, /* an eventfd */
    RAFTCS_FD_PIPE = 1     /* a pipe, for runtimes that refuse an eventfd (Node) */
};
/* A descriptor that is readable while events wait. The caller owns it and closes it; it is
 * only polled, never read or written. On readiness call raftcs_queue_next(queue, 0) until it
 * gives NULL. */
RAFTCS_API raftcs_status_t raftcs_queue_open_fd(raftcs_queue_t *queue, int32_t kind, int *out_fd);

/* Called on a library thread, or on a thread of yours inside a *_wait or raftcs_server_read* call,
 * when the queue stops being empty; coalesced. May call only raftcs_queue_interrupt, and must not
 * block. NULL removes it; that does not wait for a call in progress. */
typedef void (*raftcs_wakeup_fn)(uint64_t user_data);
RAFTCS_API raftcs_status_t raftcs_queue_set_wakeup(raftcs_queue_t *queue, raftcs_wakeup_fn wakeup,
                                                   uint64_t user_data);
RAFTCS_API size_t raftcs_queue_length(raftcs_queue_t *queue);

/* Everything about an event in one call. Pointers live as long as the event. */
typedef struct raftcs_event_info_s {
    uint32_t struct_size;
    int32_t kind;          /* raftcs_event_kind; skip what you do not know */
    raftcs_status_t status;
    int32_t outcome;       /* raftcs_outcome */
    int32_t app_code;      /* replies: the state machine's code, 0 is success */
    int32_t retry_after_ms; /* with BUSY: a hint; else 0 */
    uint64_t tag;          /* of the operation; for others the tag of its client or server */
    uint64_t op_id;        /* the operation's number; for a server request its number */
    uint64_t index;        /* log index of the command, query or server request; else 0 */
    const void *data;
    size_t data_len;
    const char *text;      /* a sentence when status is not OK, else "" */
} raftcs_event_info_t;

RAFTCS_API raftcs_status_t raftcs_event_info(const raftcs_event_t *event,
                                             raftcs_event_info_t *out_info);
RAFTCS_API int32_t raftcs_event_kind(const raftcs_event_t *event);
RAFTCS_API raftcs_status_t raftcs_event_status(const raftcs_event_t *event);
RAFTCS_API int32_t raftcs_event_outcome(const raftcs_event_t *event);
RAFTCS_API int32_t raftcs_event_app_code(const raftcs_event_t *event);
RAFTCS_API uint64_t raftcs_event_tag(const raftcs_event_t *event);
RAFTCS_API uint64_t raftcs_event_op_id(const raftcs_event_t *event);
RAFTCS_API uint64_t raftcs_event_index(const raftcs_event_t *event);
RAFTCS_API raftcs_status_t raftcs_event_data(const raftcs_event_t *event, const void **out_data,
                                             size_t *out_len);
RAFTCS_API const char *raftcs_event_text(const raftcs_event_t *event);
/* 1: the operation had no effect and never will, so making the same call again cannot double it,
 * and it may succeed without any change. 0: it was done, may have been done, or would fail
 * again. */
RAFTCS_API int32_t raftcs_event_is_retriable(const raftcs_event_t *event);
/* Whoever the event is for has it now (see RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED); it lives on. */
RAFTCS_API void raftcs_event_give(raftcs_event_t *event);
RAFTCS_API void raftcs_event_destroy(raftcs_event_t *event);
RAFTCS_API void raftcs_event_destroy_batch(raftcs_event_t *const *events, size_t count);

/* ---- client --------------------------------------------------------------------- */

/* Told by CLIENT_STATE events: at each change, at attempts 2, 4, 8, ... to find a server, at the
 * first name without an address, and once when 85 % of the session's timeout has passed without a
 * sign of the cluster. While connecting the event's status says why it takes so long: OK (nothing
 * known yet), NO_LEADER (servers answer, none leads), UNREACHABLE (none answers), BUSY or
 * RESOURCE_LIMIT; text is the sentence. Data is JSON; relayed_by: goes through that member:
 * {"state": "connected", "endpoint": "tcp://...", "attempt": 0, "session": "32 hex digits" or "",
 *  "session_timeout_ms": 10000 (connected only), "relayed_by": 2 (if any), "at_risk": false}.
 * It has "refused": true once a server has refused the key, or differs in using keys. */
enum raftcs_client_state {
    RAFTCS_CLIENT_DISCONNECTED = 1,        /* not opened, closed, or its session lost */
    RAFTCS_CLIENT_CONNECTING_NEW = 2,      /* opening a session */
    RAFTCS_CLIENT_CONNECTING_EXISTING = 3, /* finding the cluster again for its session */
    RAFTCS_CLIENT_CONNECTED = 4
};

enum raftcs_consistency {
    RAFTCS_LINEARIZABLE = 0, /* sees every command that ended before the query began */
    RAFTCS_STALE = 1,        /* what the server that answers has applied */
    /* Stale, but with all that this client's replies and server requests have shown. It needs a
     * leader only if the server lags behind those, or once for each service after a resume. Bounds
     * apply in addition. Commands ignore it, and direct reads refuse it. Since 0.11. */
    RAFTCS_OWN_WRITES = 2
};

/* A command with a name runs once, whoever submits it: the cluster knows the first reply to a name
 * in a service for limits.name_keep_ms of the servers, a day, and gives it to each who submits the
 * name again, from any session, process or machine. So a program that has not heard how
 * "order-4711-pay" ended asks again, and keeps no token. Another command under the name is MISUSE.
 * An outcome describes one attempt: after MISUSE or NOT_APPLIED, an earlier one may have run.
 * Commands that are a MessagePack array are compared by their values, with texts as bytes, so they
 * may come from programs in different languages; others byte by byte. Who has another name in
 * security.allow has names of commands of its own. */
typedef struct raftcs_call_options {
    uint32_t struct_size;
    uint32_t flags;        /* 0, or a RAFTCS_CALL_ flag below */
    int64_t timeout_ms;    /* 0: the setting client.request.timeout_ms; -1: none */
    int32_t consistency;   /* queries: raftcs_consistency */
    int32_t reserved;      /* 0 */
    const char *name;      /* commands: 1 to 128 bytes; NULL: none */
    /* What must be equal when the name comes again, if that is not the whole command; else NULL.
     * It is compared byte by byte. */
    const void *same;
    size_t same_len;
    /* Queries: with either of these the answer need not be linearizable, only no older than so
     * long, and see everything up to `min_index`, the index of an event of this cluster. Any server
     * for which that holds answers at once, also without a leader. 0: not wanted. */
    int64_t max_age_ms;
    uint64_t min_index;
    /* For bindings: the client's declaration of the table service's method, as in raftcs_tables.h.
     * The library then adapts the call and its result to the deployed code; see
     * docs/extend/changing-methods.md. It is copied. NULL or an invalid one adapts nothing. */
    const char *declaration;
    /* For gateways: the user that a table service sees, in 1 to 64 bytes of UTF-8 without control
     * characters; NULL: the caller. It needs a key with the role `vouch`. All users share that
     * key's idempotency keys, so make the user a part of `name`. */
    const char *user;
    /* For raftcs_server_read and its barrier: the id of the type that the service must have, or
     * the call gives INVALID_ARGUMENT. NULL: any. */
    const char *type;
} raftcs_call_options_t;

/* For raftcs_client_query_wait: return UNSUPPORTED instead of sending a query that cannot run on
 * the calling thread. The call then waits for at most one election timeout, besides the method. */
#define RAFTCS_CALL_ON_CALLER 1u
/* For a command with a declaration: its caller waits for the reply, so commands that are submitted
 * meanwhile are concurrent, and may take effect first. raftcs_client_submit_wait implies it. */
#define RAFTCS_CALL_BLOCKING 2u
/* For a watch: also deliver an equal result, after a write to what the query has read. It may then
 * repeat a result without a write too. */
#define RAFTCS_CALL_REPEAT 4u
/* For raftcs_server_read: return BUSY instead of waiting until the instance is current. */
#define RAFTCS_CALL_NO_WAIT 8u

/* Checks the settings (client.endpoints is needed) and makes the object; connects nothing. `tag`
 * marks the events that belong to no operation. Without a queue (NULL) only the *_wait functions
 * can be used. Clients of one process share connections and threads. */
RAFTCS_API raftcs_status_t raftcs_client_create(const raftcs_config_t *config,
                                                raftcs_queue_t *queue, uint64_t tag,
                                                raftcs_client_t **out_client,
                                                raftcs_error_t **out_error);
/* Starts to connect and to open the session. Twice is harmless. Submits made before wait. After
 * SESSION_LOST it opens a new session. */
RAFTCS_API raftcs_status_t raftcs_client_open(raftcs_client_t *client);
/* Opens with the session of an exported token instead of a new one (see export). BAD_STATE after
 * open and when commands have been submitted already; MALFORMED when the bytes are no token. */
RAFTCS_API raftcs_status_t raftcs_client_resume(raftcs_client_t *client, const void *token,
                                                size_t token_len);
/* [waits] Until CONNECTED; or the status that ended the attempt; or, when the time is over, why
 * there is no session yet: NO_LEADER (servers answer, none leads), UNREACHABLE (none answers),
 * BUSY or RESOURCE_LIMIT (told to wait), TIMED_OUT (not known). The attempt goes on. */
RAFTCS_API raftcs_status_t raftcs_client_wait_connected(raftcs_client_t *client,
                                                        int64_t timeout_ms);

/* Submits a command to the named service: exactly one REPLY event with this tag follows.
 * BUSY: too many outstanding (client.request.outstanding_max). `options` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_client_submit(raftcs_client_t *client, const char *service,
                                                uint64_t tag, const void *command, size_t len,
                                                const raftcs_call_options_t *options,
                                                uint64_t *out_op_id);
/* Asks without changing anything: exactly one QUERY_REPLY follows. */
RAFTCS_API raftcs_status_t raftcs_client_query(raftcs_client_t *client, const char *service,
                                               uint64_t tag, const void *query, size_t len,
                                               const raftcs_call_options_t *options,
                                               uint64_t *out_op_id);
/* As raftcs_client_query, for a binding that waits for the queue next, because its wait must be
 * interruptible. The calling thread may do the client's I/O until an event is queued, for up to
 * 20 ms, which saves two switches between threads. Since release 0.7. */
RAFTCS_API raftcs_status_t raftcs_client_query_attended(raftcs_client_t *client,
                                                        const char *service, uint64_t tag,
                                                        const void *query, size_t len,
                                                        const raftcs_call_options_t *options,
                                                        uint64_t *out_op_id);
/* Ends an operation with CANCELLED unless its answer came first; NOT_FOUND when it has ended. The
 * event's outcome is NOT_APPLIED if it never left, else UNKNOWN. */
RAFTCS_API raftcs_status_t raftcs_client_cancel(raftcs_client_t *client, uint64_t op_id);
/* [waits] Submit and wait for the event, which does not pass through the queue. OK means the event
 * is there; its own status says how the operation ended. */
RAFTCS_API raftcs_status_t raftcs_client_submit_wait(raftcs_client_t *client, const char *service,
                                                     const void *command, size_t len,
                                                     const raftcs_call_options_t *options,
                                                     raftcs_event_t **out_event);
/* [waits] With a client of raftcs_server_client, a query of an embedded table service may run on
 * the calling thread: see RAFTCS_TABLES_QUERY_ON_CALLER in raftcs_tables.h. */
RAFTCS_API raftcs_status_t raftcs_client_query_wait(raftcs_client_t *client, const char *service,
                                                    const void *query, size_t len,
                                                    const raftcs_call_options_t *options,
                                                    raftcs_event_t **out_event);
/* Acknowledges server-started requests up to `id` after processing; needed only with the setting
 * client.push.ack = "manual". With "auto", the next raftcs_queue_next or raftcs_queue_next_batch
 * before the close acknowledges those taken so far, up to the first that another thread was given
 * and has not destroyed. A queue worker's are acknowledged at once. No more
 * is acknowledged than was taken from the queue. Numbers begin at 1 in each session, and `id` is
 * one of the session whose request was taken last; if that session is lost by now, nothing happens.
 * So with client.expiry = "renew", or after opening a lost client again, take no request of the new
 * session before those of the old one are acknowledged or dropped: SESSION_LOST comes between. */
RAFTCS_API raftcs_status_t raftcs_client_ack(raftcs_client_t *client, uint64_t id);
/* With RAFTCS_QUEUE_BUFFERS_PUSHES: the program now has the push `id`, as raftcs_client_ack counts.
 * 0: it asks for the next one, or its callback has returned. The library acknowledges as
 * client.push.ack says, and with "auto" an exported session counts the push `id`. */
RAFTCS_API raftcs_status_t raftcs_client_set_current_push(raftcs_client_t *client, uint64_t id);
/* For several readers: while the push `id` is held, "auto" acknowledges neither it nor a later one.
 * Hold it before it becomes current. Release it (is_held 0) when its reader returns or ends. */
RAFTCS_API raftcs_status_t raftcs_client_hold_push(raftcs_client_t *client, uint64_t id,
                                                   int32_t is_held);

/* Administration: `verb` with `args_json` (a JSON object, NULL for none) at `endpoint`
 * (tcp://host:port of one server), or NULL for the leader. Needs no session and no open.
 * One ADMIN_REPLY follows, its data a JSON document. Verbs:
 * docs/extend/administration.md. */
RAFTCS_API raftcs_status_t raftcs_client_admin(raftcs_client_t *client, const char *endpoint,
                                               uint64_t tag, const char *verb,
                                               const char *args_json,
                                               const raftcs_call_options_t *options,
                                               uint64_t *out_op_id);
/* [waits] */
RAFTCS_API raftcs_status_t raftcs_client_admin_wait(raftcs_client_t *client, const char *endpoint,
                                                    const char *verb, const char *args_json,
                                                    const raftcs_call_options_t *options,
                                                    raftcs_event_t **out_event);

typedef struct raftcs_client_info_s {
    uint32_t struct_size;
    int32_t state;               /* raftcs_client_state */
    uint8_t session_id[16];      /* zero before the session is open */
    uint64_t leader;             /* node id; 0: not known */
    uint64_t outstanding;        /* operations without an event */
    uint64_t submitted;          /* counters since create */
    uint64_t completed;
    uint64_t resent;
    uint64_t reconnects;
    uint64_t server_requests;
    int64_t rtt_us;              /* of the last keep-alive; -1: none */
    int64_t rtt_smoothed_us;     /* over about the last eight; -1: none */
    int64_t latency_us;          /* of commands, sent to answered, smoothed; -1: none */
    uint64_t session_timeout_ms; /* in force, what the servers made of the wish; 0: no session */
    uint64_t attempts;           /* to open or to continue the session */
    uint64_t late_replies;       /* answers that came after their operation had ended */
    uint64_t busy;               /* refusals after which an operation waited and was sent again */
    uint64_t sessions_lost;
    uint64_t malformed_frames;   /* of all clients of this process */
    int32_t trouble;             /* a raftcs_status_t: why it is not connected; OK: it is, or not
                                    known yet */
    int32_t reserved;            /* 0 */
} raftcs_client_info_t;

RAFTCS_API raftcs_status_t raftcs_client_info(raftcs_client_t *client,
                                              raftcs_client_info_t *out_info);
/* Returns 1 if a new client with the same settings can take this one's place: client.expiry would
 * renew its session, or it has had no command, push or token. It also works after a fork. */
RAFTCS_API int32_t raftcs_client_is_replaceable(const raftcs_client_t *client);
/* The session as bytes to keep: id, secret, next request id, delivery position, and the commands
 * whose events were not taken yet, each with its id and a digest of its payload. A process that
 * resumes with it and submits the same commands again in the same order collects the first replies.
 * Whoever resumes takes the session over: another client that has it gets SESSION_LOST with
 * SESSION_TAKEN and does not come back. A token can be used again; the last to resume has the
 * session. Secret: who holds it holds the session.
 * A program may go on after the export. The replies to what the newest token names are kept until
 * 4,096 more commands were sent, or until the servers have no room for them; who asks later gets
 * EVICTED, and nothing runs twice. Commands submitted after the export are not in the token and
 * would be run again.
 * Whoever resumes may begin when it likes, but submits the token's commands before any other. After
 * another, an equal command without an idempotency key is ambiguous: it fails once, with EVICTED
 * and the outcome UNKNOWN. What it leaves out is given up, and would be run again, when after its
 * first command none of them was submitted or still unanswered for a session timeout.
 * BUSY: commands wait for a resumed session that is not connected yet; RESOURCE_LIMIT: more is
 * unanswered than a token can tell. Both pass with time.
 * Gives the length needed in *out_len; `out` may be NULL to ask for it; TOO_LARGE when cap is
 * less. */
RAFTCS_API raftcs_status_t raftcs_client_export_session(raftcs_client_t *client, void *out,
                                                        size_t cap, size_t *out_len);

/* Starts to close: the session is closed at the cluster (unless keep_session), what is outstanding
 * ends with CLOSED, and the CLOSED event comes last. Does not wait. Twice is harmless. */
RAFTCS_API raftcs_status_t raftcs_client_close(raftcs_client_t *client, int32_t keep_session);
/* Closes (keeping the session) if close was not called, and waits for library threads to let go. In
 * a wakeup callback it does not wait: the rest is done behind it, and CLOSED is the sign. */
RAFTCS_API void raftcs_client_destroy(raftcs_client_t *client);

/* ---- server --------------------------------------------------------------------- */

/* Checks the settings (server.id, server.data, ...); opens nothing. `queue` gets SERVER_STATE, LOG
 * and CLOSED events with this tag; NULL for none. */
RAFTCS_API raftcs_status_t raftcs_server_create(const raftcs_config_t *config,
                                                raftcs_queue_t *queue, uint64_t tag,
                                                raftcs_server_t **out_server,
                                                raftcs_error_t **out_error);
/* Adds an in-process state machine type; before start. The type outlives the server. A cluster that
 * this start makes gets a service of each type, named after the last part of its id: "counter" for
 * "org.raftcs.counter". */
RAFTCS_API raftcs_status_t raftcs_server_register_sm(raftcs_server_t *server,
                                                     const struct raftcs_sm_type *type,
                                                     raftcs_error_t **out_error);
/* [waits] Opens the data directory (making it when absent), loads plugins, binds, starts. On
 * failure the server can be started again after the cause is gone. */
RAFTCS_API raftcs_status_t raftcs_server_start(raftcs_server_t *server, raftcs_error_t **out_error);
/* Starts to stop: hands leadership over if it can, tells clients, syncs. Ends with CLOSED. */
RAFTCS_API raftcs_status_t raftcs_server_stop(raftcs_server_t *server);
/* [waits] Reads the files that the settings security.* name again, as after a change of keys or
 * roles. Sessions that rely on a revoked permission end, and the others continue. It fails if it
 * refuses a file; the other files, and the removals of a well-formed allow list, still apply. */
RAFTCS_API raftcs_status_t raftcs_server_reload(raftcs_server_t *server,
                                                raftcs_error_t **out_error);
/* The same verbs as raftcs_client_admin, at this node. A verb that needs the leader is forwarded to
 * it with this server's key, within client.request.timeout_ms. One ADMIN_REPLY follows. */
RAFTCS_API raftcs_status_t raftcs_server_admin(raftcs_server_t *server, uint64_t tag,
                                               const char *verb, const char *args_json);

typedef struct raftcs_server_info_s {
    uint32_t struct_size;
    int32_t running;             /* 1 between start and stop */
    uint64_t id;
    uint64_t leader;             /* 0: none known */
    uint64_t term;
    uint64_t commit_index;
    uint64_t applied_index;
    int32_t leads;               /* 1: leads and serves */
    raftcs_status_t health;      /* OK, or what is wrong (IO, NO_SPACE, PLUGIN_FAILED) */
    const char *client_address;  /* bound, with the real port; lives as long as the server */
    const char *peer_address;
    int32_t witness;             /* 1: it votes and keeps no data; known before start */
} raftcs_server_info_t;

RAFTCS_API raftcs_status_t raftcs_server_info(raftcs_server_t *server,
                                              raftcs_server_info_t *out_info);
/* Stops if stop was not called, and waits for the threads; also for a start that another thread
 * is in (up to 20 s with server.join), which then gives CLOSED if it does not fail. In a wakeup
 * callback it does not wait: a thread of the library does the rest; CLOSED comes, and soon after
 * it the directory is free. */
RAFTCS_API void raftcs_server_destroy(raftcs_server_t *server);

/* ---- embedding: see docs/extend/embedding.md ---------------------------------------- */

/* In create, host->extension(host, RAFTCS_CONTEXT_EXTENSION "org.example.seats") returns the
 * context that this server was given for that type id, or NULL. */
#define RAFTCS_CONTEXT_EXTENSION "raftcs.context/1:"

/* As raftcs_server_register_sm, with a context that outlives the server, and the version of the
 * code. Either may be NULL. A command that crashed the process twice is not run again until the
 * version or the executable changes. */
RAFTCS_API raftcs_status_t raftcs_server_register_sm_with(raftcs_server_t *server,
                                                          const struct raftcs_sm_type *type,
                                                          void *context, const char *version,
                                                          raftcs_error_t **out_error);
/* As raftcs_client_create, for a running server's cluster. This server's replica answers all its
 * queries, stale or linearizable; commands go to the leader. Endpoints come from the server, and so
 * do the keys unless `config` sets security.key. `config` NULL: the server's own settings. */
RAFTCS_API raftcs_status_t raftcs_server_client(raftcs_server_t *server,
                                                const raftcs_config_t *config,
                                                raftcs_queue_t *queue, uint64_t tag,
                                                raftcs_client_t **out_client,
                                                raftcs_error_t **out_error);
/* Writes the settings that raftcs_server_client adds into `config`, for code that creates its own
 * clients from settings. */
RAFTCS_API raftcs_status_t raftcs_server_configure_client(raftcs_server_t *server,
                                                          raftcs_config_t *config,
                                                          raftcs_error_t **out_error);
/* Enables LEADERSHIP events in the server's queue, before or after start. A server that already
 * leads reports that at once. This is not a lock: a deposed leader learns of it late. */
RAFTCS_API raftcs_status_t raftcs_server_watch_leadership(raftcs_server_t *server);
/* [waits] Enables TABLES_CHANGED events with this tag in the server's queue, before or after start.
 * `tables` ends with NULL, or is NULL for all. The service need not exist yet. A stale query of
 * this server sees at least an event's index. The first event has app_code 1; embedding.md lists
 * its other causes. UNSUPPORTED: a witness, or a deterministic service; an event has that status if
 * it turns out later. ALREADY_EXISTS: a watch has this tag. BAD_STATE: there is no queue. */
RAFTCS_API raftcs_status_t raftcs_server_watch_tables(raftcs_server_t *server, const char *service,
                                                      const char *const *tables, uint64_t tag);
/* [waits] Ends a watch, and removes its event from the queue. NOT_FOUND: no watch has the tag. */
RAFTCS_API raftcs_status_t raftcs_server_unwatch_tables(raftcs_server_t *server, uint64_t tag);
typedef struct raftcs_value raftcs_value_t; /* see raftcs_value.h */
/* [serial] The keys of the table's written or erased rows: a sorted, read-only list that lives as
 * long as the event. Its raftcs_value_status is BAD_STATE if app_code is 1, and INVALID_ARGUMENT if
 * the watch does not include the table. NULL: another kind of event, or no memory. */
RAFTCS_API raftcs_value_t *raftcs_event_keys(raftcs_event_t *event, const char *table);
/* [waits] As raftcs_server_admin, but returns the event and needs no queue. */
RAFTCS_API raftcs_status_t raftcs_server_admin_wait(raftcs_server_t *server, const char *verb,
                                                    const char *args_json,
                                                    raftcs_event_t **out_event);

/* Direct reads, for types with RAFTCS_SM_OWN_DIRECTORY and RAFTCS_SM_CONCURRENT_QUERY that this
 * program has registered; others give UNSUPPORTED. See docs/extend/storage-engines.md.
 *
 * `sm` is what the type's create returned, and `query` has no data. The function follows the rules
 * of a concurrent query, and must keep no pointer into the instance. A failure counts as a query's
 * does, and CORRUPT reports corrupt files. Inside it, calls that wait give WRONG_THREAD. */
struct raftcs_query;
typedef raftcs_status_t (*raftcs_read_fn)(void *sm, const struct raftcs_query *query,
                                          void *context);
/* [waits] Waits until this member's instance is current for the consistency in `options`. Then
 * calls `read` on this thread, and waits for a command that it may have seen. `read` runs at most
 * once, and its result is valid only after OK.
 *
 * BUSY: the instance was replaced meanwhile, or it is not current and RAFTCS_CALL_NO_WAIT is set.
 * PLUGIN_FAILED: `read` failed, or this member's replica has a fault, which health describes.
 * NOT_FOUND: there is no such service. Also TIMED_OUT, and CLOSED once the server has stopped. */
RAFTCS_API raftcs_status_t raftcs_server_read(raftcs_server_t *server, const char *service,
                                              const raftcs_call_options_t *options,
                                              raftcs_read_fn read, void *context);
/* As the first wait of raftcs_server_read: one QUERY_REPLY follows in the server's queue, once the
 * instance is current. Pass the event's index as min_index, but only for requests that arrived
 * before this call. BUSY: 16,384 barriers are pending. */
RAFTCS_API raftcs_status_t raftcs_server_read_barrier(raftcs_server_t *server, const char *service,
                                                      uint64_t tag,
                                                      const raftcs_call_options_t *options);

enum raftcs_join_flags {
    RAFTCS_JOIN_LEARNER = 1 /* do not promote; a voter stays a voter */
};
/* [waits] Makes a running server a voter of the cluster that server.join names: adds it, waits for
 * it to catch up and promotes it. Skips the steps that are done, so it is safe after every start
 * and after TIMED_OUT. ALREADY_EXISTS: another data directory holds this id. */
RAFTCS_API raftcs_status_t raftcs_server_join(raftcs_server_t *server, uint32_t flags,
                                              int64_t timeout_ms, raftcs_error_t **out_error);

/* Reserves loopback ports and a temporary directory for a cluster of `size` nodes (1 to 15). */
RAFTCS_API raftcs_status_t raftcs_test_cluster_create(uint32_t size,
                                                      raftcs_test_cluster_t **out_cluster,
                                                      raftcs_error_t **out_error);
/* Writes the settings of node `i` (from 0; its server.id is i + 1) and client.endpoints into
 * `config`. Start the node by creating a server from them, and stop it by destroying that server.
 * The node keeps its ports and data for the next start. */
RAFTCS_API raftcs_status_t raftcs_test_cluster_configure(const raftcs_test_cluster_t *cluster,
                                                         uint32_t i, raftcs_config_t *config);
/* Deletes the data: destroy the servers first. */
RAFTCS_API void raftcs_test_cluster_destroy(raftcs_test_cluster_t *cluster);

/* ---- channels, for language bindings -------------------------------------------------
 * A channel carries the messages of docs/extend/plugin-protocol.md between a node and one instance
 * of a state machine. The same loop serves a .run program and an embedded server: receive a call,
 * send `done`. The first call is `create`. `hello` is that protocol's encoded first message. */

/* In a .run program: connects to the node at `address`, the program's first argument. */
RAFTCS_API raftcs_status_t raftcs_channel_connect(const char *address, const void *hello,
                                                  size_t hello_len, raftcs_channel_t **out_channel,
                                                  raftcs_error_t **out_error);
/* Embedded: registers the types and the version in `hello`, as raftcs_server_register_sm_with does.
 * Another thread must accept from before raftcs_server_start until the server has stopped. */
RAFTCS_API raftcs_status_t raftcs_server_register_program(raftcs_server_t *server,
                                                          const void *hello, size_t hello_len,
                                                          raftcs_program_t **out_program,
                                                          raftcs_error_t **out_error);
/* [waits] The channel of the next instance. Several are open at once: give each its own thread.
 * TIMED_OUT; CLOSED once the server has stopped or was destroyed. */
RAFTCS_API raftcs_status_t raftcs_program_accept(raftcs_program_t *program, int64_t timeout_ms,
                                                 raftcs_channel_t **out_channel);
RAFTCS_API void raftcs_program_destroy(raftcs_program_t *program);
/* [serial] Waits for the next message, which lives until the next receive or destroy. TIMED_OUT;
 * CLOSED: the node has discarded the instance. From receiving a call until `done` is sent, the
 * calling thread is inside the state machine (convention 5): stay on one OS thread. */
RAFTCS_API raftcs_status_t raftcs_channel_receive(raftcs_channel_t *channel, int64_t timeout_ms,
                                                  const void **out_data, size_t *out_len);
/* [serial] Sends one message of at most 256 MiB. CLOSED as for receive. */
RAFTCS_API raftcs_status_t raftcs_channel_send(raftcs_channel_t *channel, const void *data,
                                               size_t len);
/* Before CLOSED, the node treats this as a crash of the instance. */
RAFTCS_API void raftcs_channel_destroy(raftcs_channel_t *channel);

/* ---- plugins, for tools ----------------------------------------------------------- */

/* Loads and checks one plugin file as a server would. It stays loaded until the process ends. */
RAFTCS_API raftcs_status_t raftcs_plugin_open(const char *path, raftcs_plugin_t **out_plugin,
                                              raftcs_error_t **out_error);
RAFTCS_API const char *raftcs_plugin_name(const raftcs_plugin_t *plugin);
RAFTCS_API const char *raftcs_plugin_version(const raftcs_plugin_t *plugin);
RAFTCS_API uint32_t raftcs_plugin_type_count(const raftcs_plugin_t *plugin);
RAFTCS_API const struct raftcs_sm_type *raftcs_plugin_type(const raftcs_plugin_t *plugin,
                                                            uint32_t i);
RAFTCS_API void raftcs_plugin_close(raftcs_plugin_t *plugin);
/* Loads a plugin's file, which the plugin is told to be `known_as` (NULL: path), and runs its state
 * machine for the node that listens at `address`, as docs/extend/plugin-protocol.md says. What
 * raftcs-plugin-host does; comes back only when it fails. */
RAFTCS_API raftcs_status_t raftcs_plugin_serve(const char *path, const char *known_as,
                                               const char *address, raftcs_error_t **out_error);
/* For a NAME.run program with table services (raftcs_tables.h); `address` is its first argument.
 * If the node has started it as a worker, runs their methods on this thread until the node stops.
 * Otherwise gives UNSUPPORTED at once: then offer the types with raftcs_channel_connect. */
RAFTCS_API raftcs_status_t raftcs_tables_serve(const char *address,
                                               const struct raftcs_sm_type *const *types,
                                               size_t count, const char *version,
                                               raftcs_error_t **out_error);

/* ---- keys ------------------------------------------------------------------------------- */

/* [waits] Makes a pair of keys: PATH.key, secret and readable by its owner only, for the setting
 * security.key, and PATH.pub, which others are given. Neither file may be there. */
RAFTCS_API raftcs_status_t raftcs_make_keys(const char *path, raftcs_error_t **out_error);

/* ---- settings of a server, for tools -------------------------------------------------- */

/* Called with one line of text, as often as there is one; not NUL-terminated. */
typedef void (*raftcs_line_fn)(uint64_t user_data, const char *line, size_t len);
/* [waits] Would a server start with these settings? `line` gets sentences, the last of which says
 * what it would begin or go on with; one that begins with "warning: " is of a likely mistake that
 * the start would bear. An error is the one that it would end with. Nothing is changed, no port is
 * opened and nobody is asked, so the server may be running. */
RAFTCS_API raftcs_status_t raftcs_server_check(const raftcs_config_t *config, raftcs_line_fn line,
                                               uint64_t user_data, raftcs_error_t **out_error);

/* ---- logs of a stopped node, for tools ---------------------------------------------- */

/* [waits] Prints the log of a data directory whose server is stopped, one JSON object per line. */
RAFTCS_API raftcs_status_t raftcs_log_dump(const char *data_dir, raftcs_line_fn line,
                                           uint64_t user_data, raftcs_error_t **out_error);
/* [waits] Checks every file of it; CORRUPT when something is damaged, with file and offset. */
RAFTCS_API raftcs_status_t raftcs_log_verify(const char *data_dir, raftcs_line_fn line,
                                             uint64_t user_data, raftcs_error_t **out_error);

/* ---- replay, for who writes plugins ---------------------------------------------------- */

enum raftcs_replay_kind {
    RAFTCS_REPLAY_BEGIN = 1,      /* where the replay begins: index */
    RAFTCS_REPLAY_COMMAND = 2,    /* a command: data, reply, app_code; text when it did not run */
    RAFTCS_REPLAY_PUSH = 3,       /* the state machines send a request to a session: data */
    RAFTCS_REPLAY_EVENT = 4,      /* a session, a service or its version has changed: text */
    RAFTCS_REPLAY_NOTE = 5,       /* what is to be known of the files: text */
    RAFTCS_REPLAY_CALL = 6,       /* a plugin is entered: plugin, service, index, and as text the
                                     function; text "": it has come back. Keep the last one where it
                                     outlives the process, and a crash or a hang has a name */
    RAFTCS_REPLAY_DIFFERENCE = 7, /* the first one: index, text; then nothing more is run */
    RAFTCS_REPLAY_END = 8         /* text: what has run */
};

/* One step. Everything is valid during the call; texts are never NULL. */
typedef struct raftcs_replay_step {
    uint32_t struct_size;
    int32_t kind;            /* raftcs_replay_kind; more may come: skip what you do not know */
    uint64_t index;          /* of the log entry */
    int64_t cluster_time_ns; /* of the log entry */
    uint64_t session;
    uint64_t number;         /* of the request, or push, in its session */
    const char *service;
    const char *text;
    const char *plugin;      /* the file, as it was given */
    const void *data;
    size_t len;
    const void *reply;
    size_t reply_len;
    const void *earlier;     /* DIFFERENCE: what the earlier file answered or sent */
    size_t earlier_len;
    uint32_t apply_version;  /* the service's, in force */
    int32_t app_code;
    int32_t earlier_code;
    uint32_t reserved;
} raftcs_replay_step_t;
typedef void (*raftcs_replay_fn)(uint64_t user_data, const raftcs_replay_step_t *step);

typedef struct raftcs_replay_options {
    uint32_t struct_size;
    uint32_t flags;      /* 0 */
    const char *data;    /* data directory of a stopped node, or a backup's file */
    const char *plugin;  /* the file to run */
    const char *against; /* NULL, or the file that ran before it, to compare with */
    const char *service; /* NULL, or the only one to tell of */
    uint64_t to_index;   /* the last entry; 0: all there are */
} raftcs_replay_options_t;

/* [waits] Runs a plugin over the state and the log of a stopped node; nothing there is changed.
 * Services of other plugins answer with nothing. With `against` two files run side by side, and the
 * first entry is named at which replies, requests, timers, digests or states part; that is a step,
 * and the status is OK. BAD_STATE: a node runs there. NOT_FOUND: nothing is there, or none of its
 * services is the plugin's. PLUGIN_FAILED: the plugin cannot go on. The plugin runs in the calling
 * process, and stays loaded: a crash ends it. */
RAFTCS_API raftcs_status_t raftcs_replay(const raftcs_replay_options_t *options,
                                         raftcs_replay_fn step, uint64_t user_data,
                                         raftcs_error_t **out_error);

/* ---- disaster recovery, for tools ---------------------------------------------------- */

/* [waits] Makes the data directory of a stopped server the only member of a new cluster, when the
 * majority of the old one is lost for good. `line` gets one JSON object that says what is there,
 * and, when confirm is not 0, what was done. With confirm 0 nothing is changed. Entries that
 * only lost members held are gone, acknowledged ones too; all sessions end. */
RAFTCS_API raftcs_status_t raftcs_force_new_cluster(const char *data_dir, int32_t confirm,
                                                    raftcs_line_fn line, uint64_t user_data,
                                                    raftcs_error_t **out_error);
/* [waits] Checks every byte of a backup's file, as `raftcs backup` writes it, or of a directory or
 * a log that `raftcs backup --follow` keeps. `line` gets one JSON object that says what is in it.
 * CORRUPT: what is cut or changed, with the place. */
RAFTCS_API raftcs_status_t raftcs_backup_verify(const char *file, raftcs_line_fn line,
                                                uint64_t user_data, raftcs_error_t **out_error);

#ifdef __cplusplus
}
#endif
#endif
