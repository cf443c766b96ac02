/* people.c: a table service for the tests of the tools. With INDEXED, it has indexes. */
#include "raftcs_tables.h"

static raftcs_status_t put(raftcs_txn_t* txn) {
  const raftcs_packed_t key = txn->arguments[0];
  const raftcs_packed_t row = txn->arguments[1];
  return txn->put(txn, 0, key.data, key.len, row.data, row.len);
}

static const char* const kTables[] = {"people: int -> {name: str, age: optional[int]}",
#ifdef INDEXED
                                      "by_name: unique index people(name)",
                                      "by_age: index people(age, name)",
#endif
                                      NULL};
static const raftcs_table_method_t kMethods[] = {
    {"command put(id: int, row: {name: str, age: optional[int]})", put}, {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("people", "1", "org.test.people", .tables = kTables, .methods = kMethods)
