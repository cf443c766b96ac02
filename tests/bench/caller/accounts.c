/* accounts.c: the service of accounts.py in C. It has 8 methods, or 58 if WIDE is defined. */
#include <raftcs_method.h>

#define ACCOUNT "{id: int, branch: int, opened: int, cents: int, owner: str, email: str}"

static int64_t argument(raftcs_txn_t* txn, const char* name) {
  return raftcs_get_int(raftcs_arguments(txn), name);
}

static raftcs_value_t* account(raftcs_txn_t* txn, int64_t id) {
  return raftcs_at_int(raftcs_table(txn, "accounts"), id);
}

static raftcs_status_t fill(raftcs_txn_t* txn) {
  for (int64_t id = argument(txn, "first"), end = argument(txn, "end"); id < end; ++id) {
    raftcs_value_t* added = account(txn, id);
    raftcs_set_int(added, "id", id);
    raftcs_set_int(added, "branch", id % 100);
    raftcs_set_int(added, "opened", 1700000000);
    raftcs_set_int(added, "cents", 1000000);
    raftcs_set_str(added, "owner", "xxxxxxxxxxxxxxxx");
    raftcs_set_str(added, "email", "xxxxxxxxxxxxxxxxxxxxxxxx");
  }
  return RAFTCS_OK;
}

static raftcs_status_t row(raftcs_txn_t* txn) {
  raftcs_ignore_time(txn);
  return raftcs_set_value(raftcs_result(txn), NULL, account(txn, argument(txn, "id")));
}

static raftcs_status_t page(raftcs_txn_t* txn) {
  raftcs_ignore_time(txn);
  const int64_t first = argument(txn, "first");
  raftcs_value_t* each = raftcs_scan_range(raftcs_table(txn, "accounts"), account(txn, first),
                                           account(txn, first + argument(txn, "count")), 0);
  while (raftcs_next(each)) raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, each);
  return RAFTCS_OK;
}

/* These methods only lengthen the description. They come first, so a search has to pass them. */
#define SPARE(name) {"query spare_" name "(id: int) -> " ACCOUNT, row}
#define SPARE_5(n) SPARE(n "a"), SPARE(n "b"), SPARE(n "c"), SPARE(n "d"), SPARE(n "e")
#define SPARE_25(n) SPARE_5(n "a"), SPARE_5(n "b"), SPARE_5(n "c"), SPARE_5(n "d"), SPARE_5(n "e")
#ifdef WIDE
#define NAME "wide"
#define SPARES SPARE_5("a"), SPARE_25("b"), SPARE_25("c")
#else
#define NAME "accounts_c"
#define SPARES SPARE_5("a")
#endif

static const char* const tables[] = {"accounts: int -> " ACCOUNT, NULL};
static const raftcs_table_method_t methods[] = {
    SPARES,
    {"command fill(first: int, end: int)", fill},
    {"query row(id: int) -> " ACCOUNT, row},
    {"query page(first: int, count: int) -> list[" ACCOUNT "]", page},
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN(NAME, "1.0.0", "org.bench." NAME, .tables = tables, .methods = methods)
