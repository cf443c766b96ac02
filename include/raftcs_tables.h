/* raftcs_tables.h: the C interface of table services (docs/extend/table-interface.md).
 *
 * raftcs owns the state of a table service. Each command is a transaction that runs only on the
 * leader, and the log carries its writes. Methods need not be deterministic. A method may run
 * several times for one call, and takes effect at most once.
 *
 * A service is an array of tables and an array of methods, both declared as text:
 *
 *   "accounts: str -> {owner: str, cents: int = 0}"
 *   "by_owner: index accounts(owner, cents)"
 *   "command transfer(source: str, target: str, cents: int) -> str"
 *
 * Write methods in C with raftcs_method.h. The functions of raftcs_txn_t are for language bindings:
 * there, keys, rows, arguments and results are MessagePack values of the declared types. The
 * library checks them, and gives them out in their shortest form, with every field and argument.
 *
 * Structs begin with struct_size, and fields are only added at the end. A plugin needs no library.
 */
#ifndef RAFTCS_TABLES_H
#define RAFTCS_TABLES_H

#include <string.h>

#include "raftcs_plugin.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A raftcs_sm_type_t with the flag RAFTCS_SM_TABLES needs only an id and `extension`. Called with
 * its tables_context and this name, that returns a const raftcs_table_service_t *. */
#define RAFTCS_TABLES_EXTENSION "raftcs.tables/1"

/* One MessagePack value. An `optional` without a value is nil, the byte 0xc0, also as an argument.
 * `data` is NULL only for an omitted part of a raftcs_range_t, and for absent capabilities. */
typedef struct raftcs_packed {
  const void* data;
  size_t len;
} raftcs_packed_t;

/* The keys of a scan. A value for a tuple key may omit trailing elements.
 *
 * A value for an index is an array of its leading fields, which the key of a row may follow, or a
 * scalar for the first field. A prefix then selects rows with equal fields, also for a string. */
typedef struct raftcs_range {
  uint32_t struct_size;
  uint32_t reverse;       /* 1: from the highest key down */
  raftcs_packed_t start;  /* optional: the lowest key, inclusive */
  raftcs_packed_t stop;   /* optional: the highest key, exclusive */
  raftcs_packed_t prefix; /* optional: the beginning of a string, or leading elements of a tuple */
} raftcs_range_t;

/* A row *by position* has each record, at any depth, as an array of all its fields in declared
 * order, and each tuple as an array.
 *
 * A table may store fields that this code lacks. A row's origin lets it keep them when the method
 * stores it under another key or in another table (docs/extend/row-contract.md). */
typedef struct raftcs_row {
  raftcs_packed_t value; /* by position */
  uint64_t origin;       /* valid during this call; 0 in a query, or if the code lacks no field */
} raftcs_row_t;

enum raftcs_row_origin {
  RAFTCS_ORIGIN_UNKNOWN = 0, /* the library compares the row with those that the call deletes */
  RAFTCS_ORIGIN_NONE = 1     /* the method has built this row; it is not one that has moved */
};

enum raftcs_fetch_flags {
  RAFTCS_FETCH_KEYS = 1,
  RAFTCS_FETCH_ROWS = 2,
  /* `values` is one list in Python's pickle protocol 3, in place of MessagePack. It holds only
   * None, bool, int, float, str, bytes, list and dict. `last_key` stays MessagePack. */
  RAFTCS_FETCH_PICKLE = 4,
  /* As `get_row`, with `after` as the key. The range is ignored, and there is no `last_key`. Needs
   * RAFTCS_FETCH_ROWS without RAFTCS_FETCH_KEYS. For a unique index, `after` is the value of all
   * its fields, and the batch is that of a scan with at most one row. */
  RAFTCS_FETCH_ONE = 8
};

/* Consecutive rows of a scan. The method sets the first three fields, and `fetch` the others. */
typedef struct raftcs_row_batch {
  uint32_t struct_size;
  uint32_t flags; /* RAFTCS_FETCH_KEYS, RAFTCS_FETCH_ROWS or both, and other raftcs_fetch_flags */
  uint32_t rows_max; /* at least 1. A batch also ends after about 64 KiB */
  uint32_t count;
  raftcs_packed_t values;   /* for each row its key, then the row by position, as `flags` asks */
  raftcs_packed_t last_key; /* the `after` for the next batch */
  uint64_t first_origin;    /* of the first row; the others count up from it. 0: all are 0 */
  uint64_t has_ended;       /* 1: the range has no further row now. 0: it may have */
  /* For an index: `fetch` sets this if `after` is NULL, and needs it back to continue that scan. */
  uint64_t scan;
} raftcs_row_batch_t;

typedef enum raftcs_timer_clock {
  RAFTCS_TIMER_AFTER = 0, /* a delay in cluster time */
  RAFTCS_TIMER_AT = 1     /* a Unix time, by the leader's clock */
} raftcs_timer_clock_t;

/* Which handle raftcs_txn_t.value returns. */
enum raftcs_txn_part {
  RAFTCS_PART_ARGUMENTS = 1,
  RAFTCS_PART_RESULT = 2,
  RAFTCS_PART_TABLE = 3,
  RAFTCS_PART_MESSAGE = 4,
  RAFTCS_PART_TASK = 5,
  RAFTCS_PART_CAPABILITIES = 6
};

typedef struct raftcs_txn raftcs_txn_t;
struct raftcs_value; /* raftcs_value.h */

/* One call of a method. Valid until the method returns, on its thread only.
 *
 * `table` is an index into raftcs_table_service_t.tables. A value that a function gives out is
 * valid until the next function is called. Any status other than OK, NOT_FOUND and BUSY fails the
 * whole call with a reason, whatever the method does next. */
struct raftcs_txn {
  uint32_t struct_size;
  uint32_t method; /* an index into raftcs_table_service_t.methods */
  void* host;
  void* context;  /* raftcs_table_service_t.context */
  uint64_t index; /* rises with each transaction, also across restores; 0 in a query */
  /* For bindings. A method calls raftcs_session instead. */
  uint64_t unchecked_session;
  int64_t now_ms;     /* cluster time, not the time of day */
  const char* caller; /* the name of the caller's key; empty without keys, and in a timer */
  size_t argument_count;
  const raftcs_packed_t* arguments;
  raftcs_packed_t argument_array; /* the same, as one array */

  /* NOT_FOUND: there is no such row. `out_row` may be NULL. The row stays valid until the
   * method returns, or `get` has given out another 16 MiB or 100,000 rows. */
  raftcs_status_t (*get)(raftcs_txn_t* txn, uint32_t table, const void* key, size_t key_len,
                         raftcs_packed_t* out_row);
  raftcs_status_t (*put)(raftcs_txn_t* txn, uint32_t table, const void* key, size_t key_len,
                         const void* row, size_t row_len);
  /* NOT_FOUND: there was no such row. */
  raftcs_status_t (*erase)(raftcs_txn_t* txn, uint32_t table, const void* key, size_t key_len);
  raftcs_status_t (*count)(raftcs_txn_t* txn, uint32_t table, uint64_t* out_count);
  /* Gives the first row of the range after the key `after` (NULL: the first of all), so a method
   * may write between two steps. NOT_FOUND: there is no further row. `out_row` may be NULL. */
  raftcs_status_t (*scan)(raftcs_txn_t* txn, uint32_t table, const raftcs_range_t* range,
                          const void* after, size_t after_len, raftcs_packed_t* out_key,
                          raftcs_packed_t* out_row);

  /* Sets or replaces the timer of this UTF-8 name. Needs the method "timer". */
  raftcs_status_t (*set_timer)(raftcs_txn_t* txn, const char* name, size_t name_len,
                               int32_t clock /* raftcs_timer_clock_t */, int64_t ms);
  raftcs_status_t (*cancel_timer)(raftcs_txn_t* txn, const char* name, size_t name_len);
  /* BUSY: the session has too many unacknowledged pushes; nothing is sent; the call continues. */
  raftcs_status_t (*push)(raftcs_txn_t* txn, uint64_t session, const void* data, size_t len);

  /* The result; nil if this is not called. */
  raftcs_status_t (*reply)(raftcs_txn_t* txn, const void* value, size_t len);
  /* Discards the call's effects, and replies with a code from 1 to 999999 and a UTF-8 message. */
  raftcs_status_t (*refuse)(raftcs_txn_t* txn, int32_t code, const char* text, size_t text_len);
  /* Discards the call's effects. The caller gets PLUGIN_FAILED, "not applied" and this reason. */
  raftcs_status_t (*fail)(raftcs_txn_t* txn, const char* reason, size_t reason_len);

  /* The rest needs plugin ABI minor 5: see RAFTCS_TXN_HAS_ROWS. From then on `put` and `reply` also
   * accept any record by position. */

  /* As `get`, by position. */
  raftcs_status_t (*get_row)(raftcs_txn_t* txn, uint32_t table, const void* key, size_t key_len,
                             raftcs_row_t* out_row);
  /* As `put`. `origin` is that with which the row was read, or a raftcs_row_origin. */
  raftcs_status_t (*put_row)(raftcs_txn_t* txn, uint32_t table, const void* key, size_t key_len,
                             const void* row, size_t row_len, uint64_t origin);
  /* As `scan`, for many rows at once. A batch is a copy: after a write to the table, discard its
   * rest and fetch again after the last key that was used. So that the cost stays linear, start
   * with few rows, also after such a write, and ask for more each time.
   *
   * This and `count` also take an index as `table`. The keys, rows and `after` are then those of
   * its table. A scan of an index gives no row twice, even if a write moves the row ahead. */
  raftcs_status_t (*fetch)(raftcs_txn_t* txn, uint32_t table, const raftcs_range_t* range,
                           const void* after, size_t after_len, raftcs_row_batch_t* batch);
  /* Adds UTF-8 lines for the node's log and the harness, which the caller does not get: a traceback
   * if the call fails, and otherwise a warning. A call keeps 16 KiB, and the log is rate-limited.
   */
  raftcs_status_t (*note)(raftcs_txn_t* txn, const char* text, size_t text_len);
  /* Call these two through raftcs_method.h. `part` is a raftcs_txn_part. */
  struct raftcs_value* (*value)(raftcs_txn_t* txn, int32_t part, const char* name);
  raftcs_status_t (*push_value)(raftcs_txn_t* txn, uint64_t session, struct raftcs_value* message);
  /* The user for whom the caller vouches, as the HTTP gateway can; otherwise the same as `caller`.
   * raftcs_method.h ensures that this field exists; without it, check RAFTCS_TXN_HAS_ROWS. */
  const char* user;
  /* A query sets this to 1 if it has not used the session, `caller` or `user`. All its watchers
   * with equal arguments then share one run. */
  uint64_t ignores_caller;

  /* RAFTCS_TXN_HAS_TASKS tells whether the next four fields exist. */

  uint64_t ignores_time; /* see raftcs_ignore_time */
  /* As `set_timer`, but the timer runs a task. `call` is the array [task, argument...], as a client
   * would send it to a command. With a NULL `name`, the timer gets an unused one. */
  raftcs_status_t (*schedule)(raftcs_txn_t* txn, const char* name, size_t name_len,
                              int32_t clock /* raftcs_timer_clock_t */, int64_t ms,
                              const void* call, size_t call_len);
  /* Call this through raftcs_method.h. */
  raftcs_status_t (*schedule_value)(raftcs_txn_t* txn, struct raftcs_value* task, const char* name,
                                    int32_t clock, int64_t ms);
  /* In "session_start", the session's capabilities, as a map of strings. It is empty if the session
   * has ended by now. `data` is NULL in other methods. */
  raftcs_packed_t capabilities;

  const char* session_error;  /* needs release 0.10: see raftcs_session_error */
  uint64_t relies_on_session; /* needs release 0.10: see raftcs_rely_on_session */
};

#define RAFTCS_TXN_HAS_TASKS(txn) ((txn)->struct_size > offsetof(raftcs_txn_t, capabilities))

/* A query calls this if it has not used `now_ms`. Linearizable calls of it then need no log entry
 * to bring that time up to date. */
static inline void raftcs_ignore_time(raftcs_txn_t* txn) {
  if (txn->struct_size > offsetof(raftcs_txn_t, ignores_time)) txn->ignores_time = 1;
}

/* For bindings: returns NULL if the method may read its session, or else a reason for `fail`. */
static inline const char* raftcs_session_error(const raftcs_txn_t* txn) {
  return txn->struct_size > offsetof(raftcs_txn_t, session_error) ? txn->session_error : NULL;
}

/* For bindings: notes that a command has read `unchecked_session`. */
static inline void raftcs_rely_on_session(raftcs_txn_t* txn) {
  if (txn->struct_size > offsetof(raftcs_txn_t, relies_on_session)) txn->relies_on_session = 1;
}

/* Returns the caller's session, or the one that starts or ends; 0 in a task and in a timer. From
 * feature level 12, once a command has read it, the caller's client reports the loss of that
 * session, and by default does not replace it.
 *
 * Fails the call and returns 0 if the session does not identify the caller. Without session hooks,
 * the users for whom a caller vouches share sessions, so only `user` identifies them. A query that
 * a client sends to a follower has no session. */
static inline uint64_t raftcs_session(raftcs_txn_t* txn) {
  const char* const reason = raftcs_session_error(txn);
  if (reason != NULL) {
    txn->fail(txn, reason, strlen(reason));
    return 0;
  }
  raftcs_rely_on_session(txn);
  return txn->unchecked_session;
}

/* False if the raftcs_txn_t ends with `fail`. */
#define RAFTCS_TXN_HAS_ROWS(txn) ((txn)->struct_size > offsetof(raftcs_txn_t, note))

typedef struct raftcs_table_method {
  /* "command NAME(ARGUMENTS) -> TYPE", "query NAME(ARGUMENTS) -> TYPE", "session_start",
   * "session_end", "task NAME(ARGUMENTS)", "task NAME(ARGUMENTS) every MILLISECONDS", or "timer",
   * whose one argument is the timer's name. */
  const char* declaration;
  /* A status other than OK fails the call. In an embedded service, a command and a query can run
   * at the same time, on two threads. */
  raftcs_status_t (*run)(raftcs_txn_t* txn);
} raftcs_table_method_t;

/* Queries may run on any thread, and on several at once. If the service is embedded, a local
 * client's raftcs_client_query_wait then runs the method itself, which is much faster. If the
 * method returns WRONG_THREAD there, a worker runs the query instead. */
#define RAFTCS_TABLES_QUERY_ON_CALLER 1u
/* The plugin's file is not all of its code: it loads modules that are deployed separately. The
 * digest of that file then does not identify the code, so its deployments are unprotected. */
#define RAFTCS_TABLES_LOADS_FILES 2u

/* It and all that it points to must stay valid as long as the process runs. */
typedef struct raftcs_table_service {
  uint32_t struct_size;
  uint32_t timeout_ms; /* the deadline of each call; 0: 2000 */
  /* "NAME: KEY -> ROW", and after all those "NAME: [unique] index TABLE(FIELDS)"; ends with NULL */
  const char* const* tables;
  const raftcs_table_method_t* methods; /* ends with a NULL declaration */
  void* context;
  const char* doc; /* optional: a description for the service's users, in UTF-8 */
  uint64_t flags;  /* any of the RAFTCS_TABLES_ flags above */
  /* Optional: one UTF-8 line for each way in which this code may lose data unnoticed. The node logs
   * them when it loads the code, and the harness and raftcs-plugin-check show them. */
  const char* warnings;
} raftcs_table_service_t;

#ifdef __cplusplus
}
#endif

/* In C: defines `name`, a raftcs_sm_type_t for raftcs_server_register_sm, from a type id and
 * designated initializers of raftcs_table_service_t. */
#define RAFTCS_TABLE_TYPE(name, id_, ...)                                                         \
  static const void* name##_extension(void* sm, const char* wanted) {                             \
    static const raftcs_table_service_t service = {.struct_size = sizeof(raftcs_table_service_t), \
                                                   __VA_ARGS__};                                  \
    (void)sm;                                                                                     \
    return strcmp(wanted, RAFTCS_TABLES_EXTENSION) == 0 ? &service : NULL;                        \
  }                                                                                               \
  static const raftcs_sm_type_t name = {.struct_size = sizeof(raftcs_sm_type_t),                  \
                                        .flags = RAFTCS_SM_TABLES,                                \
                                        .id = (id_),                                              \
                                        .apply_version_min = 1,                                   \
                                        .apply_version_max = 1,                                   \
                                        .extension = name##_extension}

/* The oldest plugin ABI that RAFTCS_TABLE_PLUGIN accepts. raftcs_method.h raises it. */
#define RAFTCS_TABLE_PLUGIN_ABI_MINOR 4

/* In C: makes this file a plugin that offers one table service. */
#define RAFTCS_TABLE_PLUGIN(name_, version_, id_, ...)                             \
  RAFTCS_TABLE_TYPE(raftcs_plugin_table_type, id_, __VA_ARGS__);                   \
  static const raftcs_sm_type_t* raftcs_plugin_type_at(uint32_t i) {               \
    return i == 0 ? &raftcs_plugin_table_type : NULL;                              \
  }                                                                                \
  RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) { \
    static const raftcs_plugin_entry_t entry = {                                   \
        .struct_size = sizeof(raftcs_plugin_entry_t),                              \
        .magic = RAFTCS_PLUGIN_MAGIC,                                              \
        .abi_minor_built = RAFTCS_PLUGIN_ABI_MINOR,                                \
        .abi_minor_required = RAFTCS_TABLE_PLUGIN_ABI_MINOR,                       \
        .target = RAFTCS_PLUGIN_TARGET_64LE,                                       \
        .type_count = 1,                                                           \
        .name = (name_),                                                           \
        .version = (version_),                                                     \
        .type_at = raftcs_plugin_type_at};                                         \
    return &entry;                                                                 \
  }

#endif
