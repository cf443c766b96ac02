/* tools_service.c: the table service of test_tools.py, which builds variants of it with -D. */
#include <sys/random.h>
#include <time.h>

#include "../c/packed_int.h"
#include "raftcs_tables.h"

#define SAMPLE                                                                            \
  "{when: timestamp @\"When it was taken.\", day: date, span: duration, id: uuid, "       \
  "price: decimal, state: enum[\"open\", \"sold\"] = \"open\", extra: json = \"[1.0]\", " \
  "ratio: float32, hash: bytes[4], tags: set[str], pair: (str, optional[int]), "          \
  "by_day: map[date, enum[1, 2]] = {}, note: optional[str]}"
#ifndef ACCOUNT
#define ACCOUNT "{owner: str, cents: int = 0}"
#endif
#ifndef WARNINGS
#define WARNINGS NULL
#endif

enum { kSamples, kAccounts, kCounts };

static raftcs_status_t reply_int(raftcs_txn_t* txn, int64_t number) {
  uint8_t room[9];
  const raftcs_packed_t value = pack_int(number, room);
  return txn->reply(txn, value.data, value.len);
}

static raftcs_status_t put(raftcs_txn_t* txn) {
  const raftcs_packed_t* given = txn->arguments;
  txn->put(txn, kSamples, given[0].data, given[0].len, given[1].data, given[1].len);
  return txn->reply(txn, given[1].data, given[1].len);
}

static raftcs_status_t echo(raftcs_txn_t* txn) {
  return txn->reply(txn, txn->arguments[0].data, txn->arguments[0].len);
}

static raftcs_status_t set(raftcs_txn_t* txn) {
  const raftcs_packed_t* given = txn->arguments;
  return txn->put(txn, kCounts, given[0].data, given[0].len, given[1].data, given[1].len);
}

#ifdef HAS_UNSET
static raftcs_status_t unset(raftcs_txn_t* txn) {
  return txn->erase(txn, kCounts, txn->arguments[0].data, txn->arguments[0].len);
}
#endif

static raftcs_status_t size(raftcs_txn_t* txn) {
  uint64_t rows = 0;
  txn->count(txn, kCounts, &rows);
  return reply_int(txn, (int64_t)rows);
}

static raftcs_status_t luck(raftcs_txn_t* txn) {
  uint8_t coin = 0;
  if (getrandom(&coin, 1, 0) != 1) return RAFTCS_ERR_INTERNAL;
  return reply_int(txn, (int64_t)time(NULL) * 2 + coin % 2);
}

#ifdef COUNTS_IN_MEMORY
/* Only the stored row shows the mistake. */
static raftcs_status_t visit(raftcs_txn_t* txn) {
  static int64_t visits;
  uint8_t room[9];
  const raftcs_packed_t row = pack_int(++visits, room);
  return txn->put(txn, kCounts, "\x92\xa1v\x01", 4, row.data, row.len);
}
#endif

#ifdef HAS_DETAILS
static raftcs_status_t fields(raftcs_txn_t* txn) {
  return reply_int(txn, *(const uint8_t*)txn->arguments[0].data & 0x0f);
}

static raftcs_status_t broken(raftcs_txn_t* txn) {
  txn->note(txn, "in inner\nin outer", 17);
  return txn->fail(txn, "a bug", 5);
}
#endif

static const char* const tables[] = {"samples: decimal -> " SAMPLE, "accounts: str -> " ACCOUNT,
                                     "counts: (str, int) -> int", NULL};
static const raftcs_table_method_t methods[] = {
    {"command put(key: decimal, sample: " SAMPLE ") -> " SAMPLE " @\"Stores a sample.\"", put},
    {"query any(value: json) -> json", echo},
    {"query time(at: optional[timestamp]) -> optional[timestamp]", echo},
    {"command set(key: (str, int), count: int = 1 @\"The new count.\")", set},
    {"query size() -> int", size},
    {"query luck() -> int", luck},
#ifdef HAS_UNSET
    {"command unset(key: (str, int))", unset},
#endif
#ifdef COUNTS_IN_MEMORY
    {"command visit()", visit},
#endif
#ifdef HAS_DETAILS
    {"query real(value: float) -> float", echo},
    {"query span(value: duration) -> duration", echo},
    {"query raw(value: optional[bytes]) -> optional[bytes]", echo},
    {"query fields(order: {id: int computed, at: int = 5 computed, n: int = 1}) -> int", fields},
    {"command broken()", broken},
#endif
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("shop", "1", "org.test.shop", .tables = tables, .methods = methods,
                    .doc = "A shop.", .warnings = WARNINGS)
