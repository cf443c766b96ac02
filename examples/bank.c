/* bank.c: a table service in plain C. bank_client.c calls it. */
#include <raftcs_method.h>

static raftcs_value_t* account(raftcs_txn_t* txn, const char* argument) {
  const char* name = raftcs_get_str(raftcs_arguments(txn), argument);
  return raftcs_at_str(raftcs_table(txn, "accounts"), name);
}

static raftcs_status_t open_account(raftcs_txn_t* txn) {
  raftcs_value_t* row = account(txn, "name");
  if (raftcs_exists(row, NULL)) return raftcs_refuse(txn, 1, "the account exists");
  return raftcs_set_int(row, "cents", raftcs_get_int(raftcs_arguments(txn), "cents"));
}

static raftcs_status_t transfer(raftcs_txn_t* txn) {
  raftcs_value_t *args = raftcs_arguments(txn), *history = raftcs_table(txn, "history");
  raftcs_value_t *from = account(txn, "source"), *to = account(txn, "target");
  const int64_t cents = raftcs_get_int(args, "cents");
  if (raftcs_get_int(from, "cents") < cents) return raftcs_refuse(txn, 2, "not enough money");
  raftcs_set_int(from, "cents", raftcs_get_int(from, "cents") - cents);
  raftcs_set_int(to, "cents", raftcs_get_int(to, "cents") + cents);
  raftcs_value_t* entry = raftcs_at_uint(raftcs_at_value(history, raftcs_key(from)), txn->index);
  raftcs_set_str(entry, "target", raftcs_get_str(args, "target"));
  raftcs_set_int(entry, "cents", cents);
  return raftcs_set_int(raftcs_result(txn), NULL, raftcs_get_int(from, "cents"));
}

static raftcs_status_t statement(raftcs_txn_t* txn) {
  const char* name = raftcs_get_str(raftcs_arguments(txn), "name");
  raftcs_value_t* entry = raftcs_scan(raftcs_at_str(raftcs_table(txn, "history"), name));
  while (raftcs_next(entry)) raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, entry);
  return RAFTCS_OK;
}

static const char* const tables[] = {"accounts: str -> {cents: int64}",
                                     "history: (str, uint64) -> {target: str, cents: int64}", NULL};
static const raftcs_table_method_t methods[] = {
    {"command open(name: str, cents: uint32 = 0)", open_account},
    {"command transfer(source: str, target: str, cents: uint32) -> int64", transfer},
    {"query statement(name: str) -> list[{target: str, cents: int64}]", statement},
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("bank", "1.0.0", "org.example.bank", .tables = tables, .methods = methods)
