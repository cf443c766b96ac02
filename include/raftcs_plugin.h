/* raftcs_plugin.h: the interface between raftcs and a replicated state machine.
 *
 * A plugin is a shared object in a node's plugins directory that exports exactly one
 * function, raftcs_plugin_entry_v1. It offers state machine types; the cluster runs
 * named instances of them ("services"). Every committed command is applied once on every
 * replica, in the same order. The same raftcs_sm_type_t registers an in-process state
 * machine with raftcs_server_register_sm. Only C crosses this line: no C++ type, no
 * exception, no allocation owned by the other side.
 *
 * Rules for a state machine
 *   Determinism: apply, timers and the session hooks depend on the state and their arguments only.
 *     No clock (use cluster_time_ns), no random source, no address order, and no file but those of
 *     RAFTCS_FILES_EXTENSION or RAFTCS_DIRECTORY_EXTENSION.
 *   Memory: arguments are valid during the call only; results go into the host's sink,
 *     which copies them.
 *   Errors: an application's refusal is a reply with an app_code and leaves the state as it
 *     was. A status other than RAFTCS_OK from apply means "cannot go on deterministically":
 *     the replica halts and says why (with an inline service, the whole node).
 *
 * Versions: every struct begins with struct_size. Fields are only ever added at the end;
 * a reader never looks beyond the size it was given. A wrong major version has another
 * entry function's name and is not found at all. Fields marked "minor 1" to "minor 7" came with
 * that minor version: a plugin that may meet older hosts looks at struct_size before it uses them,
 * or refuses such hosts with abi_minor_required.
 *
 * Threads, as concurrency guards ([sm], [query], [snapshot], [loader], [any]):
 *   [sm]        never two at once for one instance; the operating system's thread may change
 *   [query]     serialised with [sm] of the same instance; there may be further ones for
 *               queries, with RAFTCS_SM_CONCURRENT_QUERY. With RAFTCS_SM_OWN_DIRECTORY too: any
 *               number at once on the same instance, concurrently with [sm] and [snapshot]
 *   [snapshot]  with RAFTCS_SM_CONCURRENT_SNAPSHOT beside [sm]; else serialised with it
 *   [loader]    serial in the process
 *   [any]       any thread at any time
 */
#ifndef RAFTCS_PLUGIN_H
#define RAFTCS_PLUGIN_H

#include <stddef.h>
#include <stdint.h>

#include "raftcs_status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RAFTCS_PLUGIN_EXPORT __attribute__((visibility("default")))

enum raftcs_plugin_constants {
  RAFTCS_PLUGIN_MAGIC = 0x50534352, /* "RCSP" */
  RAFTCS_PLUGIN_ABI_MINOR = 7,      /* minor of this header */
  /* raftcs_plugin_entry_t.target: bytes per pointer, plus 256 on a big-endian machine */
  RAFTCS_PLUGIN_TARGET_64LE = 8
};

/* raftcs_sm_type_t.flags */
enum raftcs_sm_flags {
    RAFTCS_SM_CONCURRENT_QUERY = 1,    /* with RAFTCS_SM_ON_DISK: query needs only the files, and
                                          may run on further instances, beside [sm] functions.
                                          With RAFTCS_SM_OWN_DIRECTORY: see there */
    RAFTCS_SM_CONCURRENT_SNAPSHOT = 2, /* snapshot_write may run beside [sm] functions */
    RAFTCS_SM_ON_DISK = 4,             /* keeps state in files of the host, which it must have
                                          (RAFTCS_FILES_EXTENSION); refused by hosts before minor 3.
                                          The snapshot functions may be NULL, all of them */
    RAFTCS_SM_HAS_DIGEST = 8,          /* digest is set */
    RAFTCS_SM_BEGIN_HIGHEST = 16,      /* a new service begins with the highest behaviour that all
                                          members have. Only leaders before 0.11 need the flag */
    RAFTCS_SM_EARLY_REPLIES = 32,      /* a new decoupled service replies before its replies are in
                                          the log. Only for types known to be deterministic */
    RAFTCS_SM_TABLES = 64,             /* minor 4. A table service: see raftcs_tables.h */
    RAFTCS_SM_OWN_SESSIONS = 128,      /* minor 4. A session starts for the service just before its
                                          first command to it. Push only to such sessions */
    RAFTCS_SM_STATUS_QUERY = 256,      /* minor 4. Answers the MessagePack query ["status"] with a
                                          JSON object, which any administrator may see */
    RAFTCS_SM_OWN_DIRECTORY = 512,     /* minor 6. Keeps all its state in files of its own: see
                                          RAFTCS_DIRECTORY_EXTENSION */
    RAFTCS_SM_TYPED = 1024,            /* minor 7; older hosts ignore it. Refuses each name that it
                                          does not declare with the code 1000001, so metrics may
                                          show the others */
    RAFTCS_SM_TIME_OF_DAY = 2048       /* minor 7, and feature level 12. Commands, queries and
                                          timers get unix_time_ms, which comes from the log and
                                          never goes back. A pending timer is also called early
                                          when that time is adjusted against cluster time */
};

/* Optional, an extension of a type (raftcs_sm_type_t.extension) by this name: a pointer to a
 * raftcs_status_t of the instance, which says how its last call of digest or next_timer_ns ended.
 * These give a value and no status, and a value made up instead would pass for the truth. The host
 * asks after each; next_timer_ns that failed halts the replica as a failure of apply does (with an
 * inline service, the whole node), and a digest that failed is left out. */
#define RAFTCS_SM_STATUS_EXTENSION "raftcs.status/1"

/* Optional, an extension of a type by this name: a pointer to a raftcs_leap_functions_t. For
 * state machines that give numbers which somebody compares: fencing numbers, versions, ids. */
#define RAFTCS_SM_LEAP_EXTENSION "raftcs.leap/1"

/* Why a session ended (session_ended). */
enum raftcs_session_end {
    RAFTCS_SESSION_END_CLOSED = 1,  /* the client closed it */
    RAFTCS_SESSION_END_EXPIRED = 2  /* not heard of for the session timeout of cluster time */
};

typedef struct raftcs_host raftcs_host_t;
typedef struct raftcs_sink raftcs_sink_t;
typedef struct raftcs_writer raftcs_writer_t;
typedef struct raftcs_reader raftcs_reader_t;

/* Log levels for raftcs_host.log. */
enum raftcs_log_level {
    RAFTCS_LOG_DEBUG = 1,
    RAFTCS_LOG_INFO = 2,
    RAFTCS_LOG_WARNING = 3,
    RAFTCS_LOG_ERROR = 4
};

/* What the host offers. Valid from init/create until after deinit/destroy. [any] */
struct raftcs_host {
    uint32_t struct_size;
    uint32_t abi_minor;
    void *ctx;
    void (*log)(const raftcs_host_t *host, int32_t level, const char *utf8, size_t len);
    /* Extensions by name and revision ("vendor.name/1"); NULL where unknown. */
    const void *(*extension)(const raftcs_host_t *host, const char *id);
};

/* Files for state that outgrows memory, an extension of the host given to create, by this name; for
 * types with RAFTCS_SM_ON_DISK. minor 3
 *
 * They follow the log. After a restart, and on another member, they are as they were at a snapshot
 * before create is called, and then the commands since come again. So the state machine writes and
 * never syncs. Before a call returns, what it keeps in buffers of its own must be in the files.
 *
 * What query writes is seen by that query alone, and gone after it: so it can try what a command
 * would do. When the files cannot be read or written, the call fails whatever the state machine
 * gives: return at once. */
#define RAFTCS_FILES_EXTENSION "raftcs.files/1"

typedef struct raftcs_files raftcs_files_t;

/* Valid until destroy. A file's number is valid as long; after a restart it may be another one.
 * [sm]/[query] */
struct raftcs_files {
    uint32_t struct_size;
    uint32_t page_size; /* whole pages at their places cost least */
    void *ctx;
    /* name: 1 to 255 bytes, any; there are 1,024 files at most. NOT_FOUND: there is none, and
     * `create` is 0. */
    raftcs_status_t (*open)(const raftcs_files_t *files, const char *name, int32_t create,
                            uint32_t *out_file);
    /* Gives fewer than `cap` bytes only at the end of the file. */
    raftcs_status_t (*read)(const raftcs_files_t *files, uint32_t file, uint64_t offset, void *buf,
                            size_t cap, size_t *out_n);
    /* What lies between the end and `offset` is zeros. */
    raftcs_status_t (*write)(const raftcs_files_t *files, uint32_t file, uint64_t offset,
                             const void *data, size_t len);
    raftcs_status_t (*truncate)(const raftcs_files_t *files, uint32_t file, uint64_t size);
    raftcs_status_t (*size)(const raftcs_files_t *files, uint32_t file, uint64_t *out_size);
    raftcs_status_t (*remove)(const raftcs_files_t *files, uint32_t file);
    /* undo makes all files as they were at the last mark, or at the beginning of the call. */
    raftcs_status_t (*mark)(const raftcs_files_t *files);
    raftcs_status_t (*undo)(const raftcs_files_t *files);
};

/* A private directory for a storage engine, an extension of the host given to create, by this name;
 * for types with RAFTCS_SM_OWN_DIRECTORY. minor 6
 *
 * Before create, the directory is empty or has the files of the last checkpoint, and then the later
 * commands come again. The engine may write there at once and start threads, and need never sync.
 * All state must be in the directory when a checkpoint is written: also the schedule of timers, and
 * what digest needs. No path is used twice, and the host deletes the directory after destroy.
 *
 * Such a type has RAFTCS_SM_CHECKPOINT_EXTENSION in place of snapshot_write. restore is optional,
 * and only gets a snapshot that an earlier version of the type streamed, with a lower
 * snapshot_version.
 *
 * With RAFTCS_SM_CONCURRENT_QUERY, queries run on several threads concurrently with all other calls
 * but create and destroy. A query must see each command whole or not at all, and must see it once
 * apply has returned. The host holds its answer until the commands that it may have seen have
 * succeeded. */
#define RAFTCS_DIRECTORY_EXTENSION "raftcs.directory/1"

/* Valid until after destroy. */
typedef struct raftcs_directory {
    uint32_t struct_size;
    uint32_t reserved;
    const char *path;
} raftcs_directory_t;

/* An extension of a type with RAFTCS_SM_OWN_DIRECTORY, by this name: a pointer to a
 * raftcs_checkpoint_functions_t. minor 6 */
#define RAFTCS_SM_CHECKPOINT_EXTENSION "raftcs.checkpoint/1"

typedef struct raftcs_checkpoint_functions {
    uint32_t struct_size;
    uint32_t reserved;
    /* Fills the empty `directory` with the files that create needs to continue from this state.
     * Subdirectories are allowed, and symbolic links are not. The host syncs the files.
     *
     * A file that has several hard links when write returns counts as linked: the engine promises
     * never to change it. The host links such files into the next instance's directory, and copies
     * the others.
     *
     * write runs between commands. With RAFTCS_SM_CONCURRENT_SNAPSHOT it runs concurrently with
     * them, and must store exactly the state at snapshot_begin. Otherwise snapshot_begin and
     * snapshot_end are optional, and without them `snapshot` is NULL. */
    raftcs_status_t (*write)(void *sm, void *snapshot, const char *directory);      /* [snapshot] */
} raftcs_checkpoint_functions_t;

/* The values that this node's settings have for the service, an extension of the host given to
 * create, by this name; NULL if there are none. Members may have different ones, so they must not
 * affect results: use them for the size of a cache, say. minor 6 */
#define RAFTCS_SETTINGS_EXTENSION "raftcs.settings/1"

/* Valid until after destroy. */
typedef struct raftcs_service_settings {
    uint32_t struct_size;
    uint32_t count;
    const char *const *names; /* sorted, each once */
    const char *const *values;
} raftcs_service_settings_t;

/* A session as it is at the entry being applied. minor 1 */
typedef struct raftcs_live_session {
    uint32_t struct_size;      /* set by the caller */
    int32_t connected;         /* 1 or 0; see session_presence */
    uint64_t session;
    uint32_t capability_count;
    uint32_t reserved;
    const char *const *capability_names; /* sorted, each once */
    const char *const *capability_values;
} raftcs_live_session_t;

/* Where a state machine puts results. Valid during the call it was passed to. [sm]/[query] */
struct raftcs_sink {
    uint32_t struct_size;
    uint32_t reserved;
    void *ctx;
    /* The reply to command number `entry` of the batch (0 for a query). app_code 0 is success,
     * 1 to 2^31-1 an application's own refusal. At most one per command; the default is app_code 0
     * and no bytes. The bytes are copied. RAFTCS_ERR_TOO_LARGE: over 16 MiB. Unless a shorter reply
     * follows, the client gets EVICTED from feature level 12; the app_code RAFTCS_ERR_EVICTED asks
     * if it will (OK). A query's result may be larger where limits.payload_bytes is. */
    raftcs_status_t (*reply)(const raftcs_sink_t *sink, uint32_t entry, int32_t app_code,
                             const void *data, size_t len);
    /* Sends a server-started request to a session: numbered per session, delivered in order, again
     * and again until acknowledged, however often the leader changes. A request for a session
     * that does not exist is dropped and counted. RAFTCS_ERR_BUSY: the session's window is full
     * (deterministic); the state machine decides what to do. RAFTCS_ERR_TOO_LARGE: over 16 MiB.
     * Not in query. */
    raftcs_status_t (*push)(const raftcs_sink_t *sink, uint64_t session, const void *data,
                            size_t len);
    /* minor 1. Walks the live sessions in the order of their numbers: gives the first one after
     * number `after` (0: from the beginning) that has the capability `name`, and with `value` not
     * NULL has it with that value; `name` NULL: any session. NOT_FOUND: there is no further one.
     * The caller sets out->struct_size. The arrays of `out` are valid until the next call of this
     * function, the texts until the call into the state machine returns. Not in query, where it
     * gives BAD_STATE. */
    raftcs_status_t (*next_session)(const raftcs_sink_t *sink, uint64_t after, const char *name,
                                    const char *value, raftcs_live_session_t *out);
};

/* One command. Walk batches by entry_stride, not by sizeof. */
typedef struct raftcs_command {
    uint64_t index;   /* of the log entry; several commands may share one */
    uint64_t session; /* who asks: the session's number, unique for the life of the cluster */
    const void *data;
    size_t len;
} raftcs_command_t;

typedef struct raftcs_apply_batch {
    uint32_t struct_size;
    uint32_t entry_stride;    /* bytes from one command to the next */
    uint32_t count;
    uint32_t apply_version;   /* the replicated behaviour version in force */
    int64_t cluster_time_ns;  /* monotone over the log */
    const raftcs_command_t *commands;
    /* minor 7 */
    int64_t unix_time_ms;     /* with RAFTCS_SM_TIME_OF_DAY; otherwise 0 */
} raftcs_apply_batch_t;

typedef struct raftcs_query {
    uint32_t struct_size;
    uint32_t apply_version;
    uint64_t session;         /* 0: asked outside a session */
    int64_t cluster_time_ns;  /* of the last applied entry */
    const void *data;
    size_t len;
    /* minor 7 */
    int64_t unix_time_ms;     /* as in a command, at the last entry that this member has applied */
} raftcs_query_t;

/* A session's beginning, change of presence, and end, as every replica sees them. */
typedef struct raftcs_session_event {
    uint32_t struct_size;
    int32_t end_reason;        /* raftcs_session_end; 0 at the beginning */
    uint64_t session;
    int64_t cluster_time_ns;
    uint32_t capability_count;
    uint32_t undelivered_count; /* at the end: pushes of this service never acknowledged ... */
    const char *const *capability_names;
    const char *const *capability_values;
    const void *const *undelivered; /* ... their payloads, oldest first (dead letters) */
    const size_t *undelivered_len;
    /* minor 1 */
    uint32_t apply_version; /* the replicated behaviour version in force */
    int32_t connected;      /* 1 or 0: is the session bound to a connection? */
    /* minor 7 */
    uint64_t index; /* of the log entry, as in a command */
} raftcs_session_event_t;

/* A call because of time. minor 1 */
typedef struct raftcs_timer {
    uint32_t struct_size;
    uint32_t apply_version;
    int64_t cluster_time_ns; /* at least what next_timer_ns gave; but see RAFTCS_SM_TIME_OF_DAY */
    /* minor 7 */
    uint64_t index;       /* of the log entry, as in a command */
    int64_t unix_time_ms; /* as in a command */
} raftcs_timer_t;

/* A cluster begins with the state of a backup, or of a lone survivor. What the old one did after
 * that is not in it, though its clients were told; all sessions have ended. */
typedef struct raftcs_leap {
    uint32_t struct_size;
    uint32_t apply_version; /* the replicated behaviour version in force */
    uint64_t index;         /* above each that was ever given; commands get higher ones */
} raftcs_leap_t;

/* RAFTCS_SM_LEAP_EXTENSION */
typedef struct raftcs_leap_functions {
    uint32_t struct_size;
    uint32_t reserved;
    /* Numbers that are given from now on must be above all that can have been given: continue at
     * leap->index. An inline service is called on the node that bootstraps the cluster, and the
     * others get the snapshot that is taken next. Every replica of a decoupled service makes the
     * call itself, unless its checkpoint includes it. The state must be one that older files of the
     * plugin know: change values, add none. */
    raftcs_status_t (*leap)(void *sm, const raftcs_leap_t *leap);                    /* [sm] */
} raftcs_leap_functions_t;

/* A stream to write a snapshot to. write takes all bytes or fails; on any failure (CANCELLED
 * when the host gives up) return promptly with that status. */
struct raftcs_writer {
    uint32_t struct_size;
    uint32_t reserved;
    void *ctx;
    raftcs_status_t (*write)(const raftcs_writer_t *writer, const void *data, size_t len);
};

/* A stream to read a snapshot from. Gives up to `cap` bytes; *out_n = 0 is the end. */
struct raftcs_reader {
    uint32_t struct_size;
    uint32_t reserved;
    void *ctx;
    raftcs_status_t (*read)(const raftcs_reader_t *reader, void *buf, size_t cap, size_t *out_n);
};

typedef struct raftcs_sm_args {
    uint32_t struct_size;
    uint32_t apply_version;
    const char *service; /* name of the instance, valid during create */
} raftcs_sm_args_t;

typedef struct raftcs_snapshot_info {
    uint32_t struct_size;
    uint32_t snapshot_version; /* format written by the snapshot's maker */
    uint64_t index;            /* of the last entry it covers */
} raftcs_snapshot_info_t;

/* A state machine type: a static descriptor. Function pointers marked "optional" may be NULL. */
typedef struct raftcs_sm_type {
    uint32_t struct_size;
    uint32_t flags;                     /* raftcs_sm_flags */
    const char *id;                     /* reverse DNS, e.g. "org.raftcs.kv"; a-z 0-9 . - _ */
    uint32_t snapshot_version_write;    /* format it writes */
    uint32_t snapshot_version_read_min; /* oldest format it reads */
    uint32_t apply_version_min;         /* behaviours it can imitate: raised by a log entry only */
    uint32_t apply_version_max;
    raftcs_status_t (*create)(const raftcs_host_t *host, const raftcs_sm_args_t *args,
                              void **out_sm);                                        /* [sm] */
    void (*destroy)(void *sm);                                                       /* [sm] */
    raftcs_status_t (*apply)(void *sm, const raftcs_apply_batch_t *batch,
                             const raftcs_sink_t *sink);                             /* [sm] */
    raftcs_status_t (*query)(void *sm, const raftcs_query_t *query,
                             const raftcs_sink_t *sink);                             /* [query] */
    /* Optional hooks: every session of the cluster, whether it ever used this service or not
     * (but see RAFTCS_SM_OWN_SESSIONS). Their sink takes pushes only. */
    raftcs_status_t (*session_started)(void *sm, const raftcs_session_event_t *event,
                                       const raftcs_sink_t *sink);                   /* [sm] */
    raftcs_status_t (*session_ended)(void *sm, const raftcs_session_event_t *event,
                                     const raftcs_sink_t *sink);                     /* [sm] */
    /* begin fixes a point in time cheaply; write streams that state; end frees it. The bytes must
     * be a function of the state alone (replicas compare them). */
    raftcs_status_t (*snapshot_begin)(void *sm, void **out_snapshot);                /* [sm] */
    raftcs_status_t (*snapshot_write)(void *sm, void *snapshot,
                                      const raftcs_writer_t *writer);               /* [snapshot] */
    void (*snapshot_end)(void *sm, void *snapshot);                                 /* [snapshot] */
    /* Called on a fresh instance. */
    raftcs_status_t (*restore)(void *sm, const raftcs_snapshot_info_t *info,
                               const raftcs_reader_t *reader);                       /* [sm] */
    /* Optional: a 64-bit hash of the state, equal on replicas at equal index. */
    uint64_t (*digest)(void *sm);                                                    /* [sm] */
    const void *(*extension)(void *sm, const char *id); /* optional */               /* [any] */
    /* minor 1. Optional, both or none: timers in log time. next_timer_ns gives the cluster time
     * from which on the state machine wants to be called (INT64_MAX: not at all), a function of
     * its state. The leader sees to an entry soon after that time (about 10 ms apart at most
     * often); every replica then calls timer at that entry if the time has come by it. What
     * is still due after it is called again. The sink takes pushes only. */
    int64_t (*next_timer_ns)(void *sm);                                              /* [sm] */
    raftcs_status_t (*timer)(void *sm, const raftcs_timer_t *timer,
                             const raftcs_sink_t *sink);                             /* [sm] */
    /* minor 1. Optional: a session's client was lost sight of (connected 0) or is there again
     * (connected 1), as every replica sees it; the session lives on. Short losses and changes
     * of leader do not show. A session begins connected. The sink takes pushes only. */
    raftcs_status_t (*session_presence)(void *sm, const raftcs_session_event_t *event,
                                        const raftcs_sink_t *sink);                  /* [sm] */
    /* minor 2. How digest is made: a number of the plugin's own, 0 at first. Members compare
     * digests of equal kinds only. A version whose digest of the same state is another one, or that
     * is the first to have one, needs a new number: else members are taken for wrong while a
     * cluster is upgraded one by one. On a host before minor 2 such a digest must fail. */
    uint64_t digest_kind;
    /* minor 3. The longest that one call of apply, query, timer or a session hook may take; 0: as
     * plugins.timeout_ms says. A state machine in a process of its own that takes longer is ended
     * and gets the call once more; after the second time its service stops there. */
    uint32_t call_timeout_ms;
    /* minor 4. Optional: the names of the commands that a key with the role `read` may send,
     * separated by spaces. Such a command is a MessagePack array that begins with its name, and
     * must change nothing but what its session is sent. A table service declares them among its
     * methods instead. */
    const char *subscriptions;
    /* minor 4. Optional: a reply with this app_code (not 0) whose bytes begin with retry_prefix
     * means "nothing was done, send it again". It does not use up the command's idempotency key.
     *
     * This, RAFTCS_SM_OWN_SESSIONS, RAFTCS_SM_STATUS_QUERY, RAFTCS_SM_TIME_OF_DAY and an engine in
     * the plugin's version are the capabilities of a type. The log records them when a service is
     * created or upgraded. */
    int32_t retry_code;
    uint32_t retry_prefix_len; /* at most 64 */
    const void *retry_prefix;
    /* minor 5. Optional, with RAFTCS_SM_TABLES: passed to `extension` in place of an instance, so
     * that one function can serve many types. Earlier hosts pass NULL. */
    void *tables_context;
} raftcs_sm_type_t;

typedef struct raftcs_plugin_entry {
    uint32_t struct_size;
    uint32_t magic;              /* RAFTCS_PLUGIN_MAGIC */
    uint32_t abi_minor_built;    /* RAFTCS_PLUGIN_ABI_MINOR of the header it was built with */
    uint32_t abi_minor_required; /* oldest host minor it can live with */
    uint32_t target;             /* RAFTCS_PLUGIN_TARGET_64LE */
    uint32_t type_count;
    const char *name;            /* UTF-8, static, as the next three */
    const char *version;         /* may name a library that decides the results, which all members
                                    must then share: "1.2.0 (engine Lua 5.4.6)" */
    const char *vendor;
    const char *license;
    const raftcs_sm_type_t *(*type_at)(uint32_t i);                                  /* [loader] */
    /* Optional. Counted: init and deinit come in pairs, perhaps more than one. */
    raftcs_status_t (*init)(const raftcs_host_t *host, const char *plugin_path);     /* [loader] */
    void (*deinit)(void);                                                            /* [loader] */
    const void *(*extension)(const char *id); /* optional */                         /* [any] */
} raftcs_plugin_entry_t;

/* The one exported symbol. Gives a pointer to a static object, allocates nothing, may be
 * called before anything else and any number of times. [loader] */
RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t *raftcs_plugin_entry_v1(void);

#ifdef __cplusplus
}
#endif
#endif
