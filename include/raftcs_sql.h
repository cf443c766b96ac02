/* raftcs_sql.h: an SQL database on a cluster, for programs that know sqlite3.h.
 *
 * The database is a service of the type org.raftcs.sql; it is SQLite. The functions have the names,
 * arguments and results of sqlite3.h, with raftcs_sql_ for sqlite3_:
 *
 *     raftcs_sql_t *db;
 *     raftcs_sql_stmt_t *stmt;
 *     raftcs_sql_open("127.0.0.1:7001", "shop", &db);
 *     raftcs_sql_prepare(db, "select item, n from stock where n < ?", -1, &stmt, NULL);
 *     raftcs_sql_bind_int64(stmt, 1, 10);
 *     while (raftcs_sql_step(stmt) == RAFTCS_SQL_ROW)
 *         printf("%s %lld\n", raftcs_sql_column_text(stmt, 0),
 *                (long long)raftcs_sql_column_int64(stmt, 1));
 *     raftcs_sql_finalize(stmt);
 *     raftcs_sql_close(db);
 *
 * Differences from a local SQLite file:
 *
 * - A negative code is a raftcs_status_t: the cluster call failed, or its outcome is unknown.
 *   raftcs_sql_outcome says whether it may have taken effect. Other errors have no effect.
 * - prepare sends nothing, so the first step reports errors in the SQL text. column_count and
 *   column_name are available after that.
 * - BEGIN takes no lock. COMMIT returns RAFTCS_SQL_CONFLICT if another client has changed data that
 *   the program read. The transaction is then rolled back. raftcs_sql_transaction retries a
 *   function until its COMMIT has no conflict.
 * - BEGIN IMMEDIATE and large transactions take the write lock. Other writers wait for it, up to
 *   raftcs_sql_busy_timeout.
 *
 * [serial]: one thread at a time uses a database and its statements; a process can have many.
 */
#ifndef RAFTCS_SQL_H
#define RAFTCS_SQL_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_sql raftcs_sql_t;
typedef struct raftcs_sql_stmt raftcs_sql_stmt_t;

/* SQLite's result codes, as far as programs ask for them by name; any other may come, also extended
 * ones in raftcs_sql_extended_errcode. */
enum raftcs_sql_code {
  RAFTCS_SQL_OK = 0,
  RAFTCS_SQL_ERROR = 1,
  RAFTCS_SQL_ABORT = 4,
  RAFTCS_SQL_BUSY = 5,
  RAFTCS_SQL_NOMEM = 7,
  RAFTCS_SQL_INTERRUPT = 9, /* it was more work than a command may be */
  RAFTCS_SQL_TOOBIG = 18,
  RAFTCS_SQL_CONSTRAINT = 19,
  RAFTCS_SQL_MISMATCH = 20,
  RAFTCS_SQL_MISUSE = 21,
  RAFTCS_SQL_RANGE = 25,
  RAFTCS_SQL_ROW = 100,
  RAFTCS_SQL_DONE = 101,
  RAFTCS_SQL_CONFLICT = 517 /* SQLITE_BUSY_SNAPSHOT */
};

enum raftcs_sql_type {
  RAFTCS_SQL_INTEGER = 1,
  RAFTCS_SQL_FLOAT = 2,
  RAFTCS_SQL_TEXT = 3,
  RAFTCS_SQL_BLOB = 4,
  RAFTCS_SQL_NULL = 5
};

/* ---- databases ------------------------------------------------------------------- */

/* The addresses of servers, separated by commas; NULL: those of the variable RAFTCS_ENDPOINTS.
 * `service` may be NULL for "sql". Connects with the first statement. On failure *out_db is an
 * object as well, for errmsg and close, or NULL without memory. */
RAFTCS_API int raftcs_sql_open(const char* endpoints, const char* service, raftcs_sql_t** out_db);
/* With a client of the caller, which lives longer than the database. */
RAFTCS_API int raftcs_sql_open_client(raftcs_client_t* client, const char* service,
                                      raftcs_sql_t** out_db);
/* Forgets a transaction that is open. BUSY: a statement is not finalized yet. */
RAFTCS_API int raftcs_sql_close(raftcs_sql_t* db);

/* Of the last call that failed. */
RAFTCS_API int raftcs_sql_errcode(raftcs_sql_t* db);
RAFTCS_API int raftcs_sql_extended_errcode(raftcs_sql_t* db);
RAFTCS_API const char* raftcs_sql_errmsg(raftcs_sql_t* db);
/* raftcs_outcome: UNKNOWN if what failed may have happened, at most once. Look before you repeat
 * it. */
RAFTCS_API int raftcs_sql_outcome(raftcs_sql_t* db);

/* Runs all statements of a text; `row` is called for each row, and ends it by other than 0. What is
 * not between BEGIN and COMMIT takes effect statement by statement. *errmsg is freed with
 * raftcs_sql_free. */
RAFTCS_API int raftcs_sql_exec(raftcs_sql_t* db, const char* sql,
                               int (*row)(void* arg, int count, char** values, char** names),
                               void* arg, char** errmsg);
RAFTCS_API void raftcs_sql_free(void* memory);
/* All statements of a text in one message: they take effect together, or none does. Their rows are
 * left out. */
RAFTCS_API int raftcs_sql_batch(raftcs_sql_t* db, const char* sql);

/* Runs `function` between BEGIN and COMMIT, again after each RAFTCS_SQL_CONFLICT, at most 30 times.
 * If it gives other than 0 the transaction is rolled back, and that is the result, unless there was
 * a conflict. */
RAFTCS_API int raftcs_sql_transaction(raftcs_sql_t* db,
                                      int (*function)(raftcs_sql_t* db, void* arg), void* arg);

/* The next statement, or batch, that changes something outside a transaction runs once under this
 * name, such as "order-4711-pay", whoever runs it again; see raftcs_call_options_t. What it gave
 * then is given again, an error too. */
RAFTCS_API int raftcs_sql_name(raftcs_sql_t* db, const char* name);

RAFTCS_API int raftcs_sql_changes(raftcs_sql_t* db);
RAFTCS_API int64_t raftcs_sql_last_insert_rowid(raftcs_sql_t* db);
/* 0 between BEGIN and COMMIT. */
RAFTCS_API int raftcs_sql_get_autocommit(raftcs_sql_t* db);
/* How long a statement waits for the write lock; 5,000 at first. */
RAFTCS_API int raftcs_sql_busy_timeout(raftcs_sql_t* db, int ms);
/* How long each message may take; 0: the client's setting, -1: no limit. */
RAFTCS_API int raftcs_sql_timeout(raftcs_sql_t* db, int64_t ms);
/* 1: any member answers what only reads outside a transaction, and may be behind. */
RAFTCS_API int raftcs_sql_stale(raftcs_sql_t* db, int on);

/* ---- statements ------------------------------------------------------------------- */

/* The first statement of a text of `bytes`, -1: up to its NUL. *out_tail is what is behind it. */
RAFTCS_API int raftcs_sql_prepare(raftcs_sql_t* db, const char* sql, int bytes,
                                  raftcs_sql_stmt_t** out_stmt, const char** out_tail);
RAFTCS_API int raftcs_sql_finalize(raftcs_sql_stmt_t* stmt);
/* The next row: ROW, or DONE behind the last one. */
RAFTCS_API int raftcs_sql_step(raftcs_sql_stmt_t* stmt);
/* Before it runs again; values stay bound. */
RAFTCS_API int raftcs_sql_reset(raftcs_sql_stmt_t* stmt);

typedef void (*raftcs_sql_destructor_t)(void*);
#define RAFTCS_SQL_STATIC ((raftcs_sql_destructor_t)0)
#define RAFTCS_SQL_TRANSIENT ((raftcs_sql_destructor_t)-1)

/* `i` is from 1. Texts and blobs are copied; a `destructor` is called at once. */
RAFTCS_API int raftcs_sql_bind_null(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_bind_int(raftcs_sql_stmt_t* stmt, int i, int value);
RAFTCS_API int raftcs_sql_bind_int64(raftcs_sql_stmt_t* stmt, int i, int64_t value);
RAFTCS_API int raftcs_sql_bind_double(raftcs_sql_stmt_t* stmt, int i, double value);
RAFTCS_API int raftcs_sql_bind_text(raftcs_sql_stmt_t* stmt, int i, const char* text, int bytes,
                                    raftcs_sql_destructor_t destructor);
RAFTCS_API int raftcs_sql_bind_blob(raftcs_sql_stmt_t* stmt, int i, const void* data, int bytes,
                                    raftcs_sql_destructor_t destructor);
RAFTCS_API int raftcs_sql_clear_bindings(raftcs_sql_stmt_t* stmt);
RAFTCS_API int raftcs_sql_bind_parameter_count(raftcs_sql_stmt_t* stmt);
/* Of ":name", with its sign; 0: there is none. */
RAFTCS_API int raftcs_sql_bind_parameter_index(raftcs_sql_stmt_t* stmt, const char* name);

/* `i` is from 0. What a pointer points to lives until the next step, reset or finalize. */
RAFTCS_API int raftcs_sql_column_count(raftcs_sql_stmt_t* stmt);
RAFTCS_API const char* raftcs_sql_column_name(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const char* raftcs_sql_column_decltype(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_type(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_int(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int64_t raftcs_sql_column_int64(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API double raftcs_sql_column_double(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const unsigned char* raftcs_sql_column_text(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API const void* raftcs_sql_column_blob(raftcs_sql_stmt_t* stmt, int i);
RAFTCS_API int raftcs_sql_column_bytes(raftcs_sql_stmt_t* stmt, int i);

/* ---- changes as they happen ------------------------------------------------------- */

enum raftcs_sql_change_kind {
  RAFTCS_SQL_CHANGE_NONE = 0,
  RAFTCS_SQL_CHANGE_INSERT = 1,
  RAFTCS_SQL_CHANGE_UPDATE = 2,
  RAFTCS_SQL_CHANGE_DELETE = 3,
  RAFTCS_SQL_CHANGE_LOST = 4 /* some changes are not told: read the tables again now */
};

typedef struct raftcs_sql_change_s {
  uint32_t struct_size;
  int32_t kind;      /* raftcs_sql_change_kind */
  const char* table; /* valid as long as a column of the row */
  int64_t version;   /* of this change; to go on behind it later */
  int64_t last;      /* of the last change of the same transaction */
} raftcs_sql_change_t;

/* The changes of tables, each once and in order: each step gives a ROW, the row as it is now (of a
 * deleted one its key), or BUSY if none has come for busy_timeout. `tables` ends with a NULL; NULL
 * alone: all tables. `since`: the version behind which to begin, -1: from now on. It has a client
 * of its own, so that other statements of the database go on beside it; finalize ends it. */
RAFTCS_API int raftcs_sql_follow(raftcs_sql_t* db, const char* const* tables, int64_t since,
                                 raftcs_sql_stmt_t** out_stmt);
/* What the last step of such a statement gave. */
RAFTCS_API int raftcs_sql_change(raftcs_sql_stmt_t* stmt, raftcs_sql_change_t* out_change);

/* ---- for bindings: the same without a way to send ------------------------------------
 * A binding sends messages as its language does, and this object says what is to be sent. It has
 * all that a binding could do wrong: transactions, their repetition, settings that belong to a
 * connection.
 *
 *     raftcs_sql_protocol_run(protocol, statements, len, &turn);
 *     while (turn.next != RAFTCS_SQL_NEXT_DONE) {
 *         wait turn.wait_ms; submit or query turn.data; wait for its event
 *         raftcs_sql_protocol_answer(protocol, ... the event ..., &turn);
 *     }
 *
 * If no event comes any more, because the program has given up waiting, answer with CANCELLED and
 * what raftcs_client_cancel has led to. What is to be sent after that is for the others, such as to
 * give up a lock: the program's time limit does not hold for it. [serial] */

typedef struct raftcs_sql_protocol raftcs_sql_protocol_t;

typedef struct raftcs_sql_protocol_options {
  uint32_t struct_size;
  uint32_t flags;       /* 0 */
  int64_t lock_wait_ms; /* BEGIN IMMEDIATE gives up after it; 0: 5,000 */
  int64_t lock_hold_ms; /* then others may have the lock; 0: 10,000 */
  /* NULL, or one whose settings (PRAGMA foreign_keys and the like) this one begins with. */
  const struct raftcs_sql_protocol* like;
} raftcs_sql_protocol_options_t;

enum raftcs_sql_next {
  RAFTCS_SQL_NEXT_DONE = 0,
  RAFTCS_SQL_NEXT_COMMAND = 1, /* raftcs_client_submit */
  RAFTCS_SQL_NEXT_QUERY = 2    /* raftcs_client_query */
};

typedef struct raftcs_sql_turn {
  uint32_t struct_size;
  int32_t next; /* raftcs_sql_next */
  /* The message. At the end `count` results, one behind the other, as plugins/sql/README.md
   * describes a result. Valid until the next call with this object. */
  const void* data;
  size_t data_len;
  int32_t wait_ms; /* before the message is sent */
  /* At the end: */
  int32_t code;       /* RAFTCS_SQL_OK, an extended code of SQLite, or a raftcs_status_t */
  int32_t outcome;    /* raftcs_outcome */
  uint32_t statement; /* which one was refused, from 0 */
  const char* text;   /* a sentence with a code, else "" */
  uint64_t result;    /* the number of the first result; the others follow */
  uint32_t count;
  int32_t in_transaction; /* 1: between BEGIN and COMMIT. Then no message may be stale */
  /* Not NULL: the program may have given this command a name. Then these are `same` and `same_len`
   * of raftcs_call_options_t. */
  const void* same;
  size_t same_len;
  int64_t script_changes; /* rows that a script has changed, if it ran in MODE_PARTIAL */
} raftcs_sql_turn_t;

/* What a program has looked at. In a transaction, only that can be a conflict. */
enum raftcs_sql_saw {
  RAFTCS_SQL_SAW_END = 1,     /* that there are no more rows */
  RAFTCS_SQL_SAW_LAST_ID = 2, /* last_insert_rowid */
  RAFTCS_SQL_SAW_CHANGES = 4, /* how many rows have changed */
  RAFTCS_SQL_SAW_ENOUGH = 8,  /* it will not ask for more of a large result */
  /* Just before COMMIT or RELEASE: the program may read this value afterwards. That causes no
   * conflict. The result of the commit has the transaction's total as its changes, and a row
   * [result, changes, last_id] for each such result that has changed; nil is an unknown value. */
  RAFTCS_SQL_SAW_CHANGES_LATER = 16,
  RAFTCS_SQL_SAW_LAST_ID_LATER = 32,
  RAFTCS_SQL_SAW_BATCH = 64 /* CHANGES and _LATER apply to `rows` consecutive results */
};

/* How statements run inside a transaction. */
enum raftcs_sql_mode {
  RAFTCS_SQL_MODE_ATOMIC = 0,  /* if one is refused, those before it in the call are undone */
  RAFTCS_SQL_MODE_PARTIAL = 1, /* those before it remain */
  /* Nothing is sent, and the turn has only the number of the first result. The results precede
   * those of the next statement that is sent; they are lost if its turn has both a code and a
   * `result`. An error of a deferred statement fails the transaction. */
  RAFTCS_SQL_MODE_DEFERRED = 2,
  /* For the BEGIN, COMMIT and ROLLBACK of a driver that begins transactions by itself. Without a
   * transaction, COMMIT and ROLLBACK do nothing. But after a failed COMMIT, another one sends the
   * transaction again or fails: it never succeeds without those changes. */
  RAFTCS_SQL_MODE_IMPLICIT = 3
};

/* `options` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_create(const raftcs_sql_protocol_options_t* options,
                                                      raftcs_sql_protocol_t** out_protocol);
RAFTCS_API void raftcs_sql_protocol_destroy(raftcs_sql_protocol_t* protocol);
/* `statements`: MessagePack [[sql, parameters], ...]. Outside a transaction several take effect
 * together, or none. BEGIN, COMMIT, ROLLBACK and savepoints go by themselves, but a text may have
 * BEGIN and COMMIT around all the rest. A nil `sql` repeats the previous one.
 *
 * `statements` may also be one MessagePack string: a script with any statements and no idempotency
 * key. It may take several commands, and an error does not undo those that have committed. It has
 * one result: that of the last statement. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_run(raftcs_sql_protocol_t* protocol,
                                                   const void* statements, size_t len,
                                                   raftcs_sql_turn_t* out_turn);
/* The same with a raftcs_sql_mode. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_run_with(raftcs_sql_protocol_t* protocol,
                                                        const void* statements, size_t len,
                                                        int32_t mode, raftcs_sql_turn_t* out_turn);
/* The next part of a result that has five elements; with the same number. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_more(raftcs_sql_protocol_t* protocol,
                                                    uint64_t result, raftcs_sql_turn_t* out_turn);
/* What the event of the message says; for a call that was refused its status and NOT_APPLIED. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_answer(raftcs_sql_protocol_t* protocol,
                                                      raftcs_status_t status, int32_t outcome,
                                                      int32_t app_code, const void* data,
                                                      size_t len, const char* text,
                                                      raftcs_sql_turn_t* out_turn);
/* So many rows of a result, from its first one, and flags of raftcs_sql_saw. */
RAFTCS_API raftcs_status_t raftcs_sql_protocol_saw(raftcs_sql_protocol_t* protocol, uint64_t result,
                                                   uint64_t rows, uint32_t flags);

/* Changes of tables, likewise without a way to send. A follower has a client of its own, and the
 * session of that client is told by the service when there is something to read.
 *
 *     raftcs_sql_follower_next(follower, &step);
 *     switch (step.next) {
 *       CHANGES: step.data has them; then next
 *       COMMAND, QUERY: wait step.wait_ms; send step.data; raftcs_sql_follower_answer; then next
 *       NEWS: wait at most step.wait_ms for a server-started request, and acknowledge it. If one
 *             came: raftcs_sql_follower_heard; then next
 *       FAILED: step.code and step.text say why; next asks again
 *     }
 *
 * When the session is lost: raftcs_sql_follower_lost, open the client again, then next. An answer
 * with a status that may pass, such as TIMED_OUT, needs no more than next. [serial] */

typedef struct raftcs_sql_follower raftcs_sql_follower_t;

enum raftcs_sql_follower_next {
  RAFTCS_SQL_FOLLOWER_COMMAND = 1, /* as in raftcs_sql_next */
  RAFTCS_SQL_FOLLOWER_QUERY = 2,
  RAFTCS_SQL_FOLLOWER_NEWS = 3,
  RAFTCS_SQL_FOLLOWER_CHANGES = 4,
  RAFTCS_SQL_FOLLOWER_FAILED = 5
};

typedef struct raftcs_sql_follower_step {
  uint32_t struct_size;
  int32_t next; /* raftcs_sql_follower_next */
  /* The message; or MessagePack [[kind, table, version, last, [names], [values]], ...] with kind as
   * in raftcs_sql_change_kind. Valid until the next call with this object. */
  const void* data;
  size_t data_len;
  int64_t wait_ms;
  int64_t version;   /* of all up to the end of `data`; -1: not known yet */
  int32_t has_begun; /* 1: from now on no change is missed. The step that follows an answer says it
                      * first, so call raftcs_sql_follower_next once more before you rely on it */
  int32_t code;      /* as in raftcs_sql_turn_t */
  int32_t outcome;
  int32_t reserved;
  const char* text;
} raftcs_sql_follower_step_t;

/* `tables`: MessagePack [name, ...]; an empty array: all. `since`: as for raftcs_sql_follow.
 * `service` is named in sentences. */
RAFTCS_API raftcs_status_t raftcs_sql_follower_create(const char* service, const void* tables,
                                                      size_t len, int64_t since,
                                                      raftcs_sql_follower_t** out_follower);
RAFTCS_API void raftcs_sql_follower_destroy(raftcs_sql_follower_t* follower);
RAFTCS_API raftcs_status_t raftcs_sql_follower_next(raftcs_sql_follower_t* follower,
                                                    raftcs_sql_follower_step_t* out_step);
/* What the event of the message says, as for raftcs_sql_protocol_answer. */
RAFTCS_API raftcs_status_t raftcs_sql_follower_answer(raftcs_sql_follower_t* follower,
                                                      raftcs_status_t status, int32_t outcome,
                                                      int32_t app_code, const void* data,
                                                      size_t len, const char* text);
RAFTCS_API raftcs_status_t raftcs_sql_follower_heard(raftcs_sql_follower_t* follower);
RAFTCS_API raftcs_status_t raftcs_sql_follower_lost(raftcs_sql_follower_t* follower);

/* What a statement is for. */
enum raftcs_sql_kind {
  RAFTCS_SQL_KIND_COMMAND = 0,
  RAFTCS_SQL_KIND_QUERY = 1,   /* it only reads */
  RAFTCS_SQL_KIND_SETTING = 2, /* a PRAGMA that belongs to a connection */
  RAFTCS_SQL_KIND_BEGIN = 3,
  RAFTCS_SQL_KIND_BEGIN_LOCKED = 4,
  RAFTCS_SQL_KIND_COMMIT = 5,
  RAFTCS_SQL_KIND_ROLLBACK = 6,
  RAFTCS_SQL_KIND_SAVEPOINT = 7,
  RAFTCS_SQL_KIND_RELEASE = 8,
  RAFTCS_SQL_KIND_ROLLBACK_TO = 9
};

typedef struct raftcs_sql_text {
  uint32_t struct_size;
  int32_t kind;     /* raftcs_sql_kind */
  const char* text; /* without blanks and comments around it, and without its semicolon */
  size_t text_len;  /* 0: there is no further statement */
  const char* name; /* of a setting or a savepoint, as it is written, without quotes */
  size_t name_len;
  size_t behind;       /* where the next one begins */
  int32_t is_complete; /* 1: a semicolon ends it */
  int32_t reserved;
} raftcs_sql_text_t;

/* The first statement of a text. It ends where sqlite3_complete sees an end. */
RAFTCS_API raftcs_status_t raftcs_sql_first_statement(const char* sql, size_t len,
                                                      raftcs_sql_text_t* out_text);

#ifdef __cplusplus
}
#endif
#endif
