/* The bank of test_bank.py in C. Version 2 renames a field, and adds one and an argument. */
#include <inttypes.h>
#include <raftcs_method.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#if BANK_VERSION == 1
#define HOLDER "owner"
#define ACCOUNT "{cents: int64, owner: str}"
#define CREDITS ""
#else
#define HOLDER "holder"
#define ACCOUNT "{cents: int64, holder was owner: str, credits: int64 = 0}"
#define CREDITS ", credits: int64 = 1"
#endif

static const char* text_of(raftcs_txn_t* txn, const char* argument) {
  return raftcs_get_str(raftcs_arguments(txn), argument);
}

static raftcs_value_t* account_of(raftcs_txn_t* txn, const char* name) {
  return raftcs_at_str(raftcs_table(txn, "accounts"), name);
}

static void add_to(raftcs_value_t* row, const char* field, int64_t amount) {
  raftcs_set_int(row, field, raftcs_get_int(row, field) + amount);
}

static int64_t sum_of_accounts(raftcs_txn_t* txn) {
  int64_t sum = 0;
  raftcs_value_t* row = raftcs_scan(raftcs_table(txn, "accounts"));
  while (raftcs_next(row)) sum += raftcs_get_int(row, "cents");
  return sum;
}

static raftcs_status_t open_account(raftcs_txn_t* txn) {
  char holder[64];
  raftcs_value_t* row = account_of(txn, text_of(txn, "name"));
  snprintf(holder, sizeof holder, "owner of %s", text_of(txn, "name"));
  raftcs_set_str(row, HOLDER, holder);
  return raftcs_set_int(row, "cents", raftcs_get_int(raftcs_arguments(txn), "cents"));
}

static raftcs_status_t transfer(raftcs_txn_t* txn) {
  raftcs_value_t* source = account_of(txn, text_of(txn, "source"));
  raftcs_value_t* target = account_of(txn, text_of(txn, "target"));
  const int64_t cents = raftcs_get_int(raftcs_arguments(txn), "cents");
  add_to(source, "cents", -cents);
  add_to(target, "cents", cents);
#if BANK_VERSION == 2
  add_to(target, "credits", raftcs_get_int(raftcs_arguments(txn), "credits"));
#endif
  if (raftcs_get_int(source, "cents") < 0) return raftcs_refuse(txn, 1, "no funds");
  char id[48]; /* differs between runs of one call */
  snprintf(id, sizeof id, "%ld-%" PRIu64, (long)clock(), txn->index);
  raftcs_value_t* sent = raftcs_at_str(raftcs_table(txn, "history"), text_of(txn, "source"));
  raftcs_value_t* entry = raftcs_at_uint(sent, txn->index);
  raftcs_set_str(entry, "tag", text_of(txn, "tag"));
  raftcs_set_str(entry, "id", id);
  return raftcs_set_str(raftcs_result(txn), NULL, id);
}

static raftcs_status_t misbehave(raftcs_txn_t* txn) {
  const char* how = text_of(txn, "how");
  raftcs_value_t* counterfeit = account_of(txn, "counterfeit");
  raftcs_set_int(counterfeit, "cents", 1000);
  raftcs_set_str(counterfeit, HOLDER, "");
  raftcs_release(counterfeit);
  if (strcmp(how, "segfault") == 0) raise(SIGSEGV);
  for (volatile int loops = strcmp(how, "loop") == 0; loops;) continue;
  return raftcs_fail(txn, how);
}

static raftcs_status_t remind(raftcs_txn_t* txn) {
  char session[24];
  snprintf(session, sizeof session, "%" PRIu64, raftcs_session(txn));
  raftcs_set_timer(txn, session, RAFTCS_TIMER_AFTER, raftcs_get_int(raftcs_arguments(txn), "ms"));
  raftcs_set_timer(txn, "cancelled", RAFTCS_TIMER_AT, (int64_t)time(NULL) * 1000);
  return raftcs_cancel_timer(txn, "cancelled");
}

static raftcs_status_t on_timer(raftcs_txn_t* txn) {
  raftcs_value_t* message = raftcs_message(txn, "total(cents: int64)");
  raftcs_set_int(message, "cents", sum_of_accounts(txn));
  return raftcs_push(txn, strtoull(text_of(txn, "name"), NULL, 10), message);
}

static raftcs_status_t total(raftcs_txn_t* txn) {
  return raftcs_set_int(raftcs_result(txn), NULL, sum_of_accounts(txn));
}

static raftcs_status_t transfers(raftcs_txn_t* txn) {
  raftcs_value_t* sent = raftcs_at_str(raftcs_table(txn, "history"), text_of(txn, "source"));
  raftcs_value_t* entry = raftcs_scan_range(sent, NULL, NULL, RAFTCS_SCAN_REVERSE);
  while (raftcs_next(entry)) raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, entry);
  return RAFTCS_OK;
}

static raftcs_status_t account(raftcs_txn_t* txn) {
  return raftcs_set_value(raftcs_result(txn), NULL, account_of(txn, text_of(txn, "name")));
}

static raftcs_status_t version(raftcs_txn_t* txn) {
  return raftcs_set_int(raftcs_result(txn), NULL, BANK_VERSION);
}

static const char* const tables[] = {("accounts: str -> " ACCOUNT),
                                     "history: (str, uint64) -> {tag: str, id: str}", NULL};
static const raftcs_table_method_t methods[] = {
    {"command open(name: str, cents: int64)", open_account},
    {"command transfer(source: str, target: str, cents: int64, tag: str" CREDITS ") -> str",
     transfer},
    {"command misbehave(how: str)", misbehave},
    {"subscription remind(ms: int64)", remind},
    {"timer", on_timer},
    {"query total() -> int64", total},
    {"query transfers(source: str) -> list[{tag: str, id: str}]", transfers},
    {"query account(name: str) -> " ACCOUNT, account},
    {"query version() -> int64", version},
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("bank", BANK_VERSION == 1 ? "1" : "2", "org.test.bank", .tables = tables,
                    .methods = methods)
