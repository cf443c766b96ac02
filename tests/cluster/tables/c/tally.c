/* tally.c: a table service on the MessagePack interface. */
#include <raftcs_tables.h>

#include "packed_int.h"

enum { TOTALS };
static const char* const tables[] = {"totals: str -> int", NULL};

static int64_t total_of(raftcs_txn_t* txn, raftcs_packed_t name) {
  raftcs_packed_t row;
  return txn->get(txn, TOTALS, name.data, name.len, &row) == RAFTCS_OK ? unpack_int(row) : 0;
}

static raftcs_status_t add(raftcs_txn_t* txn) {
  const raftcs_packed_t name = txn->arguments[0];
  uint8_t room[9];
  const raftcs_packed_t sum = pack_int(total_of(txn, name) + unpack_int(txn->arguments[1]), room);
  txn->put(txn, TOTALS, name.data, name.len, sum.data, sum.len);
  return txn->reply(txn, sum.data, sum.len);
}

static raftcs_status_t get(raftcs_txn_t* txn) {
  uint8_t room[9];
  const raftcs_packed_t total = pack_int(total_of(txn, txn->arguments[0]), room);
  return txn->reply(txn, total.data, total.len);
}

static const raftcs_table_method_t methods[] = {
    {"command add(name: str, n: int32 = 1) -> int", add},
    {"query get(name: str) -> int", get},
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("tally", "1.0.0", "org.example.tally", .tables = tables, .methods = methods)
