/* The table service that the rig calls. -DNAME='"name"' names it. */
#include <raftcs_method.h>
#include <stdlib.h>

static int64_t argument(raftcs_txn_t* t, const char* name) {
  return raftcs_get_int(raftcs_arguments(t), name);
}
static raftcs_value_t* row(raftcs_txn_t* t, int64_t key) {
  return raftcs_at_int(raftcs_table(t, "rows"), key);
}

static raftcs_status_t put(raftcs_txn_t* t) {
  return raftcs_set_str(row(t, argument(t, "key")), "text",
                        raftcs_get_str(raftcs_arguments(t), "text"));
}
/* As a query that reads the time, or that does not declare otherwise. */
static raftcs_status_t timed_get(raftcs_txn_t* t) {
  return raftcs_set_str(raftcs_result(t), NULL, raftcs_get_str(row(t, argument(t, "key")), "text"));
}
static raftcs_status_t get(raftcs_txn_t* t) {
  raftcs_ignore_time(t);
  return timed_get(t);
}
/* Stores 1,000 rows of 1,000 random letters. */
static raftcs_status_t fill(raftcs_txn_t* t) {
  unsigned seed = argument(t, "key");
  for (int64_t key = seed * 1000, end = key + 1000; key < end; ++key) {
    char text[1001] = "";
    for (int i = 0; i < 1000; ++i) text[i] = 'a' + rand_r(&seed) % 26;
    raftcs_set_str(row(t, key), "text", text);
  }
  return RAFTCS_OK;
}

static const char* const tables[] = {"rows: int64 -> {text: str}", NULL};
static const raftcs_table_method_t methods[] = {{"command put(key: int64, text: str)", put},
                                                {"command fill(key: int64)", fill},
                                                {"query get(key: int64) -> str", get},
                                                {"query timed_get(key: int64) -> str", timed_get},
                                                {NULL, NULL}};
RAFTCS_TABLE_PLUGIN(NAME, "1.0.0", "org.example." NAME, .tables = tables, .methods = methods)
