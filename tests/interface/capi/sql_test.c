/* raftcs_sql.h against a server of this process that has the plugin. */
#include "own_server.h"
#include "raftcs_sql.h"

static raftcs_sql_t* database(void) {
  raftcs_server_info_t info = {.struct_size = sizeof info};
  raftcs_sql_t* db = NULL;
  OK(raftcs_server_info(server, &info));
  assert_int_equal(raftcs_sql_open(info.client_address, NULL, &db), RAFTCS_SQL_OK);
  return db;
}

static void run(raftcs_sql_t* db, const char* sql) {
  if (raftcs_sql_exec(db, sql, NULL, NULL, NULL) != RAFTCS_SQL_OK)
    fail_msg("%s: %s", sql, raftcs_sql_errmsg(db));
}

static int64_t number(raftcs_sql_t* db, const char* sql) {
  raftcs_sql_stmt_t* stmt = NULL;
  assert_int_equal(raftcs_sql_prepare(db, sql, -1, &stmt, NULL), RAFTCS_SQL_OK);
  assert_int_equal(raftcs_sql_step(stmt), RAFTCS_SQL_ROW);
  const int64_t found = raftcs_sql_column_int64(stmt, 0);
  assert_int_equal(raftcs_sql_finalize(stmt), RAFTCS_SQL_OK);
  return found;
}

static void values(void** state) {
  raftcs_sql_t* db = database();
  raftcs_sql_stmt_t* stmt = NULL;
  const char* tail = NULL;
  (void)state;
  run(db, "create table v(a int, b, c text, d, e)");
  assert_int_equal(
      raftcs_sql_prepare(db, "insert into v values (:a, ?, @c, ?, :a); select 1", -1, &stmt, &tail),
      RAFTCS_SQL_OK);
  assert_string_equal(tail, " select 1");
  assert_int_equal(raftcs_sql_bind_parameter_count(stmt), 4);
  assert_int_equal(raftcs_sql_bind_parameter_index(stmt, "@c"), 3);
  assert_int_equal(raftcs_sql_bind_parameter_index(stmt, ":b"), 0);
  raftcs_sql_bind_int64(stmt, 1, INT64_MIN);
  raftcs_sql_bind_double(stmt, 2, 1e20);
  raftcs_sql_bind_text(stmt, 3, "12.5 apples", 4, RAFTCS_SQL_TRANSIENT);
  raftcs_sql_bind_blob(stmt, 4, "\0\xff", 2, RAFTCS_SQL_STATIC);
  assert_int_equal(raftcs_sql_bind_null(stmt, 5), RAFTCS_SQL_RANGE);
  assert_int_equal(raftcs_sql_step(stmt), RAFTCS_SQL_DONE);
  assert_int_equal(raftcs_sql_changes(db), 1);
  assert_int_equal(raftcs_sql_last_insert_rowid(db), 1);
  assert_int_equal(raftcs_sql_close(db), RAFTCS_SQL_BUSY);
  raftcs_sql_finalize(stmt);

  assert_int_equal(
      raftcs_sql_prepare(db, "select a, b, c, d, null, e as again from v", -1, &stmt, NULL),
      RAFTCS_SQL_OK);
  assert_int_equal(raftcs_sql_step(stmt), RAFTCS_SQL_ROW);
  assert_int_equal(raftcs_sql_column_count(stmt), 6);
  assert_string_equal(raftcs_sql_column_name(stmt, 5), "again");
  assert_string_equal(raftcs_sql_column_decltype(stmt, 0), "INT");
  assert_null(raftcs_sql_column_decltype(stmt, 1));
  assert_true(raftcs_sql_column_int64(stmt, 0) == INT64_MIN);
  assert_string_equal(raftcs_sql_column_text(stmt, 0), "-9223372036854775808");
  assert_int_equal(raftcs_sql_column_type(stmt, 1), RAFTCS_SQL_FLOAT);
  assert_string_equal(raftcs_sql_column_text(stmt, 1), "1.0e+20");
  assert_true(raftcs_sql_column_int64(stmt, 1) == INT64_MAX);
  assert_string_equal(raftcs_sql_column_text(stmt, 2), "12.5");
  assert_int_equal(raftcs_sql_column_int(stmt, 2), 12);
  assert_true(raftcs_sql_column_double(stmt, 2) == 12.5);
  assert_int_equal(raftcs_sql_column_bytes(stmt, 3), 2);
  assert_memory_equal(raftcs_sql_column_blob(stmt, 3), "\0\xff", 2);
  assert_int_equal(raftcs_sql_column_type(stmt, 4), RAFTCS_SQL_NULL);
  assert_null(raftcs_sql_column_text(stmt, 4));
  assert_int_equal(raftcs_sql_column_type(stmt, 6), RAFTCS_SQL_NULL);
  assert_int_equal(raftcs_sql_step(stmt), RAFTCS_SQL_DONE);
  assert_int_equal(raftcs_sql_step(stmt), RAFTCS_SQL_ROW); /* begins again, as in sqlite3 */
  raftcs_sql_finalize(stmt);
  assert_int_equal(raftcs_sql_close(db), RAFTCS_SQL_OK);
}

/* The service's CAST is SQLite's own conversion. */
static void conversions(void** state) {
  raftcs_sql_t* db = database();
  raftcs_sql_stmt_t* stmt = NULL;
  int code = 0;
  (void)state;
  assert_int_equal(
      raftcs_sql_prepare(
          db,
          "with edge(v) as (values ('99999999999999999999'), ('-99999999999999999999x'), "
          "('9223372036854775807'), ('9223372036854775808'), ('-9223372036854775808'), ('1e999'), "
          "('-1e+999 m'), ('1e-999'), ('0.001e99999999999999999999'), ('1000e-9999'), ('0e999'), "
          "(printf('1%.400c', '0')), (printf('1%.400ce-9', '0')), (printf('.%.400c1e9', '0')), "
          "('+-5'), ('-+5'), (' +12.5e1x'), ('.5'), ('5.'), ('1e'), ('.'), ('-'), (''), ('0x10'), "
          "('inf'), ('nan'), (x'3132'), (1e999), (-1e999), (-0.0), (1e15), (1e-5), (-2.5), (1e19), "
          "(0.1 + 0.2), (9007199254740993), (-9223372036854775808)) "
          "select v, cast(v as integer), cast(v as real), cast(v as text) from edge",
          -1, &stmt, NULL),
      RAFTCS_SQL_OK);
  while ((code = raftcs_sql_step(stmt)) == RAFTCS_SQL_ROW) {
    const char* text = (const char*)raftcs_sql_column_text(stmt, 3);
    if (raftcs_sql_column_int64(stmt, 0) != raftcs_sql_column_int64(stmt, 1))
      fail_msg("the integer of %s", text);
    if (raftcs_sql_column_double(stmt, 0) != raftcs_sql_column_double(stmt, 2))
      fail_msg("the double of %s", text);
    assert_string_equal(raftcs_sql_column_text(stmt, 0), text);
  }
  assert_int_equal(code, RAFTCS_SQL_DONE);
  raftcs_sql_finalize(stmt);
  raftcs_sql_close(db);
}

static int collect(void* arg, int count, char** row, char** names) {
  char* text = arg;
  for (int i = 0; i < count; ++i) {
    strcat(text, names[i]);
    strcat(text, row[i] ? row[i] : "(null)");
  }
  return strlen(text) > 20;
}

static void texts(void** state) {
  raftcs_sql_t* db = database();
  char found[64] = "";
  char* error = NULL;
  (void)state;
  run(db, "create table t(a unique, b); begin; insert into t values (1, 'x'), (2, null); commit");
  assert_int_equal(raftcs_sql_exec(db, "select a, b from t", collect, found, NULL), RAFTCS_SQL_OK);
  assert_string_equal(found, "a1bxa2b(null)");
  assert_int_equal(raftcs_sql_exec(db, "select a, b from t t1, t t2", collect, found, &error),
                   RAFTCS_SQL_ERROR);
  assert_string_equal(error, raftcs_sql_errmsg(db));
  raftcs_sql_free(error);
  assert_int_equal(raftcs_sql_exec(db, "insert into t values (1, 1)", NULL, NULL, NULL),
                   RAFTCS_SQL_CONSTRAINT);
  assert_int_equal(raftcs_sql_extended_errcode(db), 2067);
  assert_string_equal(raftcs_sql_errmsg(db), "UNIQUE constraint failed: t.a");
  assert_int_equal(raftcs_sql_outcome(db), RAFTCS_OUTCOME_NOT_APPLIED);
  assert_int_equal(raftcs_sql_batch(db, "insert into t values (3, 1); insert into t values (1, 1)"),
                   RAFTCS_SQL_CONSTRAINT);
  assert_int_equal(number(db, "select count(*) from t"), 2);
  raftcs_sql_close(db);
}

static int sell(raftcs_sql_t* db, void* arg) {
  const int attempt = (*(int*)arg)++;
  const int64_t n = number(db, "select n from stock");
  if (n == 0) return RAFTCS_SQL_ABORT;
  if (attempt == 0) { /* another connection commits first */
    raftcs_sql_t* other = database();
    run(other, "update stock set n = n - 1");
    raftcs_sql_close(other);
  }
  return raftcs_sql_exec(db, n == 2 ? "update stock set n = 1" : "update stock set n = 0", NULL,
                         NULL, NULL);
}

static void transactions(void** state) {
  raftcs_sql_t* db = database();
  int attempts = 0;
  (void)state;
  run(db, "create table stock(n); insert into stock values (2)");
  assert_int_equal(raftcs_sql_transaction(db, sell, &attempts), RAFTCS_SQL_OK);
  assert_int_equal(attempts, 2);
  assert_int_equal(number(db, "select n from stock"), 0);
  assert_int_equal(raftcs_sql_transaction(db, sell, &attempts), RAFTCS_SQL_ABORT);
  assert_int_equal(attempts, 3); /* the conflict before is no reason to run it again */
  assert_int_equal(raftcs_sql_get_autocommit(db), 1);
  run(db, "begin");
  assert_int_equal(raftcs_sql_get_autocommit(db), 0);
  run(db, "insert into stock values (7)");
  run(db, "rollback");
  assert_int_equal(number(db, "select count(*) from stock"), 1);
  raftcs_sql_close(db);
}

static raftcs_sql_stmt_t* follow(raftcs_sql_t* db, const char* table, int64_t since) {
  const char* tables[] = {table, NULL};
  raftcs_sql_stmt_t* changes = NULL;
  if (raftcs_sql_follow(db, tables, since, &changes) != RAFTCS_SQL_OK)
    fail_msg("%s", raftcs_sql_errmsg(db));
  return changes;
}

/* The next change; its kind is NONE if none comes. */
static raftcs_sql_change_t next_change(raftcs_sql_stmt_t* changes) {
  raftcs_sql_change_t change = {.struct_size = sizeof change};
  const int code = raftcs_sql_step(changes);
  assert_int_equal(raftcs_sql_change(changes, &change), RAFTCS_SQL_OK);
  assert_int_equal(code, change.kind ? RAFTCS_SQL_ROW : RAFTCS_SQL_BUSY);
  return change;
}

static void followed_tables(void** state) {
  raftcs_sql_t* db = database();
  (void)state;
  run(db, "create table orders(id integer primary key, item, n); create table other(a)");
  raftcs_sql_stmt_t* changes = follow(db, "orders", -1);
  run(db, "insert into other values (1)");
  run(db, "insert into orders values (1, 'tea', 2.5), (2, x'00', null)");
  run(db, "begin");
  run(db, "update orders set n = 3 where id = 1"); /* other statements run concurrently */
  raftcs_sql_change_t change = next_change(changes);
  const int64_t first = change.version;
  assert_int_equal(change.kind, RAFTCS_SQL_CHANGE_INSERT);
  assert_string_equal(change.table, "orders");
  assert_true(change.last == change.version + 1);
  assert_int_equal(raftcs_sql_column_count(changes), 3);
  assert_string_equal(raftcs_sql_column_name(changes, 1), "item");
  assert_null(raftcs_sql_column_decltype(changes, 1));
  assert_string_equal(raftcs_sql_column_text(changes, 1), "tea");
  assert_true(raftcs_sql_column_double(changes, 2) == 2.5);
  raftcs_sql_reset(changes); /* loses nothing */
  change = next_change(changes);
  assert_true(change.version == first + 1);
  assert_int_equal(raftcs_sql_column_type(changes, 1), RAFTCS_SQL_BLOB);
  run(db, "commit");
  run(db, "delete from orders where id = 2");
  assert_int_equal(next_change(changes).kind, RAFTCS_SQL_CHANGE_UPDATE);
  change = next_change(changes);
  assert_int_equal(change.kind, RAFTCS_SQL_CHANGE_DELETE);
  assert_int_equal(raftcs_sql_column_count(changes), 1); /* its key */
  assert_int_equal(raftcs_sql_column_int(changes, 0), 2);

  raftcs_sql_busy_timeout(db, 100);
  assert_int_equal(next_change(changes).kind, RAFTCS_SQL_CHANGE_NONE);
  assert_int_equal(raftcs_sql_column_type(changes, 0), RAFTCS_SQL_NULL);
  assert_int_equal(raftcs_sql_close(db), RAFTCS_SQL_BUSY);
  raftcs_sql_finalize(changes);

  raftcs_sql_busy_timeout(db, 5000);
  changes = follow(db, "orders", first); /* after the first change */
  assert_true(next_change(changes).version == first + 1);
  raftcs_sql_finalize(changes);
  changes = follow(db, NULL, -1); /* all tables */
  run(db, "insert into other values (2)");
  assert_string_equal(next_change(changes).table, "other");
  raftcs_sql_finalize(changes);
  assert_int_equal(raftcs_sql_close(db), RAFTCS_SQL_OK);
}

/* A program that polls only occasionally gets the changes too. */
static void a_look_at_changes(void** state) {
  raftcs_sql_t* db = database();
  int found = 0;
  (void)state;
  run(db, "create table looked(a)");
  raftcs_sql_stmt_t* changes = follow(db, "looked", -1);
  raftcs_sql_busy_timeout(db, 0);
  run(db, "insert into looked values (1), (2), (3)");
  for (int i = 0; i < 2000 && found < 3; ++i) {
    if (next_change(changes).kind == RAFTCS_SQL_CHANGE_INSERT)
      assert_int_equal(raftcs_sql_column_int(changes, 1), ++found);
    else
      nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
  }
  assert_int_equal(found, 3);
  raftcs_sql_finalize(changes);
  raftcs_sql_close(db);
}

static void changes_that_are_lost(void** state) {
  raftcs_sql_t* db = database();
  (void)state;
  run(db, "create table altered(a)");
  raftcs_sql_stmt_t* changes = follow(db, "altered", 1); /* before the feed began */
  assert_int_equal(next_change(changes).kind, RAFTCS_SQL_CHANGE_LOST);
  run(db, "alter table altered add column b; insert into altered values (1, 2)");
  const raftcs_sql_change_t change = next_change(changes);
  assert_int_equal(change.kind, RAFTCS_SQL_CHANGE_LOST);
  assert_string_equal(change.table, "");
  assert_int_equal(raftcs_sql_column_count(changes), 0);
  assert_int_equal(next_change(changes).kind, RAFTCS_SQL_CHANGE_INSERT);
  assert_string_equal(raftcs_sql_column_name(changes, 2), "b");
  raftcs_sql_finalize(changes);
  raftcs_sql_close(db);
}

static void what_cannot_be_followed(void** state) {
  const char* tables[] = {"nothing", NULL};
  raftcs_sql_change_t change = {.struct_size = sizeof change};
  raftcs_sql_t* db = database();
  raftcs_sql_stmt_t* stmt = NULL;
  (void)state;
  assert_int_equal(raftcs_sql_follow(db, tables, -1, &stmt), RAFTCS_SQL_ERROR);
  assert_string_equal(raftcs_sql_errmsg(db), "no such table: nothing");
  assert_null(stmt);
  assert_int_equal(raftcs_sql_follow(db, tables, -2, &stmt), RAFTCS_SQL_MISUSE);
  assert_int_equal(raftcs_sql_follow(NULL, tables, -1, &stmt), RAFTCS_SQL_MISUSE);
  assert_int_equal(raftcs_sql_prepare(db, "select 1", -1, &stmt, NULL), RAFTCS_SQL_OK);
  assert_int_equal(raftcs_sql_change(stmt, &change), RAFTCS_SQL_MISUSE);
  raftcs_sql_finalize(stmt);
  raftcs_sql_close(db);
}

static void a_client_of_the_program(void** state) {
  raftcs_client_t* client = connected(NULL, NULL);
  raftcs_sql_t* db = NULL;
  (void)state;
  assert_int_equal(raftcs_sql_open_client(client, NULL, &db), RAFTCS_SQL_OK);
  run(db, "create table own(a)");
  raftcs_sql_stmt_t* changes = follow(db, "own", -1); /* with another one like it */
  run(db, "insert into own values (1)");
  assert_int_equal(next_change(changes).kind, RAFTCS_SQL_CHANGE_INSERT);
  raftcs_sql_finalize(changes);
  raftcs_sql_close(db);
  raftcs_client_destroy(client);
}

static void servers_of_the_environment(void** state) {
  raftcs_server_info_t info = {.struct_size = sizeof info};
  raftcs_sql_t* db = NULL;
  (void)state;
  OK(raftcs_server_info(server, &info));
  setenv("RAFTCS_ENDPOINTS", info.client_address, 1);
  assert_int_equal(raftcs_sql_open(NULL, NULL, &db), RAFTCS_SQL_OK);
  assert_int_equal(number(db, "select 7"), 7);
  raftcs_sql_close(db);
  unsetenv("RAFTCS_ENDPOINTS");
  assert_int_not_equal(raftcs_sql_open(NULL, NULL, &db), RAFTCS_SQL_OK);
  raftcs_sql_close(db);
}

static void changes_after_commit(void** state) {
  raftcs_sql_t* db = database();
  raftcs_sql_t* other = database();
  (void)state;
  run(db, "create table seats(owner); insert into seats values (null)");
  run(db, "begin; update seats set owner = 1 where owner is null");
  run(other, "update seats set owner = 2");
  run(db, "commit");
  assert_int_equal(raftcs_sql_changes(db), 0);
  raftcs_sql_close(other);
  raftcs_sql_close(db);
}

static void mistakes(void** state) {
  raftcs_sql_t* db = NULL;
  raftcs_sql_stmt_t* stmt = NULL;
  (void)state;
  assert_int_not_equal(raftcs_sql_open("no address", NULL, &db), RAFTCS_SQL_OK);
  assert_true(strlen(raftcs_sql_errmsg(db)) > 0);
  assert_int_equal(raftcs_sql_exec(db, "select 1", NULL, NULL, NULL), RAFTCS_ERR_BAD_HANDLE);
  raftcs_sql_close(db);
  db = database();
  assert_int_equal(raftcs_sql_prepare(db, " -- nothing", -1, &stmt, NULL), RAFTCS_SQL_OK);
  assert_null(stmt);
  assert_int_equal(raftcs_sql_step(NULL), RAFTCS_SQL_MISUSE);
  assert_int_equal(raftcs_sql_exec(db, "selekt 1", NULL, NULL, NULL), RAFTCS_SQL_ERROR);
  raftcs_sql_close(db);
  raftcs_sql_close(NULL);
}

static void a_long_idempotency_key(void** state) {
  raftcs_sql_t* db = database();
  char key[130] = "";
  (void)state;
  memset(key, 'k', sizeof key - 1);
  run(db, "create table keyed(a)");
  assert_int_equal(raftcs_sql_name(db, key), RAFTCS_SQL_OK);
  assert_int_equal(raftcs_sql_exec(db, "insert into keyed values (1)", NULL, NULL, NULL),
                   RAFTCS_ERR_INVALID_ARGUMENT);
  assert_non_null(strstr(raftcs_sql_errmsg(db), "1 to 128 bytes"));
  assert_int_equal(number(db, "select count(*) from keyed"), 0);
  raftcs_sql_close(db);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(values),
      cmocka_unit_test(conversions),
      cmocka_unit_test(texts),
      cmocka_unit_test(transactions),
      cmocka_unit_test(followed_tables),
      cmocka_unit_test(a_look_at_changes),
      cmocka_unit_test(changes_that_are_lost),
      cmocka_unit_test(what_cannot_be_followed),
      cmocka_unit_test(a_client_of_the_program),
      cmocka_unit_test(servers_of_the_environment),
      cmocka_unit_test(changes_after_commit),
      cmocka_unit_test(mistakes),
      cmocka_unit_test(a_long_idempotency_key),
  };
  return cmocka_run_group_tests(tests, start, stop);
}
