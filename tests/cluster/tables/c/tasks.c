/* tasks.c: the plugin of test_tasks.py. */
#include <raftcs_method.h>
#include <stdio.h>

static const char* seat_of(raftcs_txn_t* txn) {
  return raftcs_get_str(raftcs_arguments(txn), "seat");
}

static int64_t count_of(raftcs_txn_t* txn, const char* key) {
  raftcs_value_t* row = raftcs_at_str(raftcs_table(txn, "counts"), key);
  return raftcs_exists(row, NULL) ? raftcs_get_int(row, NULL) : 0;
}

static raftcs_status_t add(raftcs_txn_t* txn, const char* key, int64_t amount) {
  const int64_t sum = count_of(txn, key) + amount;
  return raftcs_set_int(raftcs_at_str(raftcs_table(txn, "counts"), key), NULL, sum);
}

static raftcs_value_t* release_task(raftcs_txn_t* txn, int64_t amount) {
  raftcs_value_t* task = raftcs_task(txn, "release");
  raftcs_set_str(task, "seat", seat_of(txn));
  raftcs_set_int(task, "amount", amount);
  return task;
}

static raftcs_status_t hold(raftcs_txn_t* txn) {
  const int64_t ms = raftcs_get_int(raftcs_arguments(txn), "ms");
  return raftcs_schedule(txn, release_task(txn, 1), seat_of(txn), RAFTCS_TIMER_AFTER, ms);
}

static raftcs_status_t tip(raftcs_txn_t* txn) {
  const int64_t unix_ms = raftcs_get_int(raftcs_arguments(txn), "unix_ms");
  return raftcs_schedule(txn, release_task(txn, 10), NULL, RAFTCS_TIMER_AT, unix_ms);
}

static raftcs_status_t keep(raftcs_txn_t* txn) { return raftcs_cancel_timer(txn, seat_of(txn)); }

static raftcs_status_t release(raftcs_txn_t* txn) {
  return add(txn, seat_of(txn), raftcs_get_int(raftcs_arguments(txn), "amount"));
}

static raftcs_status_t count_hour(raftcs_txn_t* txn) { return add(txn, "tick", 1); }

static raftcs_status_t count(raftcs_txn_t* txn) {
  const char* key = raftcs_get_str(raftcs_arguments(txn), "key");
  raftcs_ignore_time(txn);
  return raftcs_set_int(raftcs_result(txn), NULL, count_of(txn, key));
}

static raftcs_status_t read_clock(raftcs_txn_t* txn) {
  return raftcs_set_int(raftcs_result(txn), NULL, txn->now_ms);
}

static raftcs_status_t count_zone(raftcs_txn_t* txn) {
  raftcs_value_t* zone = raftcs_at_str(raftcs_capabilities(txn), "zone");
  char key[300];
  if (!raftcs_exists(zone, NULL)) return RAFTCS_OK;
  snprintf(key, sizeof key, "zone:%s", raftcs_get_str(zone, NULL));
  return add(txn, key, 1);
}

static const char* const tables[] = {"counts: str -> int", NULL};
static const raftcs_table_method_t methods[] = {{"command hold(seat: str, ms: int)", hold},
                                                {"command tip(seat: str, unix_ms: int)", tip},
                                                {"command keep(seat: str)", keep},
                                                {"task release(seat: str, amount: int)", release},
                                                {"task tick() every 3600000", count_hour},
                                                {"query count(key: str) -> int", count},
                                                {"query clock() -> int", read_clock},
                                                {"session_start", count_zone},
                                                {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("seats", "1", "org.test.seats", .timeout_ms = 30000, .tables = tables,
                    .methods = methods)
