/* jobs.c: the service of test_jobs.py. */
#include <raftcs_method.h>

static raftcs_value_t* argument(raftcs_txn_t* txn, const char* name) {
  return raftcs_field(raftcs_arguments(txn), name);
}

static raftcs_value_t* job_in(raftcs_txn_t* txn, const char* name) {
  return raftcs_at_value(raftcs_table(txn, "jobs"), argument(txn, name));
}

static raftcs_status_t put(raftcs_txn_t* txn) {
  static const char* const fields[] = {"name", "state", "due", "owner", "urgent", NULL};
  for (const char* const* field = fields; *field != NULL; ++field)
    raftcs_set_value(job_in(txn, "id"), *field, argument(txn, *field));
  return RAFTCS_OK;
}

static raftcs_status_t remove_job(raftcs_txn_t* txn) {
  raftcs_erase(job_in(txn, "id"));
  return RAFTCS_OK;
}

static raftcs_status_t whoami(raftcs_txn_t* txn) {
  return raftcs_set_uint(raftcs_result(txn), NULL, raftcs_session(txn));
}

#if JOBS_VERSION == 2
static raftcs_value_t* named_job(raftcs_txn_t* txn) {
  return raftcs_find(raftcs_at_value(raftcs_index(txn, "by_name"), argument(txn, "name")));
}

static raftcs_value_t* ready_jobs(raftcs_txn_t* txn) {
  return raftcs_scan(raftcs_at_str(raftcs_index(txn, "by_state"), "ready"));
}

static raftcs_status_t reply_with_ids(raftcs_txn_t* txn, raftcs_value_t* job) {
  while (raftcs_next(job))
    raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, raftcs_key(job));
  return RAFTCS_OK;
}

static raftcs_status_t find(raftcs_txn_t* txn) {
  txn->ignores_caller = 1;
  raftcs_ignore_time(txn);
  raftcs_value_t* job = named_job(txn);
  if (!raftcs_exists(job, NULL)) return raftcs_refuse(txn, 1, "there is no such job");
  return raftcs_set_value(raftcs_result(txn), NULL, raftcs_key(job));
}

static raftcs_status_t owned(raftcs_txn_t* txn) {
  raftcs_value_t* jobs = raftcs_at_value(raftcs_index(txn, "by_owner"), argument(txn, "owner"));
  return reply_with_ids(txn, raftcs_scan(jobs));
}

static raftcs_status_t urgent(raftcs_txn_t* txn) {
  return reply_with_ids(txn, raftcs_scan(raftcs_at_bool(raftcs_index(txn, "by_urgent"), 1)));
}

static raftcs_status_t next_up(raftcs_txn_t* txn) {
  txn->ignores_caller = 1;
  raftcs_ignore_time(txn);
  raftcs_value_t* job = ready_jobs(txn);
  for (int64_t left = raftcs_get_int(raftcs_arguments(txn), "count"); left > 0 && raftcs_next(job);
       --left)
    raftcs_set_str(raftcs_append(raftcs_result(txn)), NULL, raftcs_get_str(job, "name"));
  return RAFTCS_OK;
}

static raftcs_status_t between(raftcs_txn_t* txn) {
  raftcs_value_t* jobs = raftcs_at_value(raftcs_index(txn, "by_state"), argument(txn, "state"));
  raftcs_value_t* low = raftcs_at_value(jobs, argument(txn, "low"));
  raftcs_value_t* high = raftcs_at_value(jobs, argument(txn, "high"));
  const uint32_t flags =
      raftcs_get_bool(raftcs_arguments(txn), "reverse") ? RAFTCS_SCAN_REVERSE : 0;
  return reply_with_ids(txn, raftcs_scan_range(jobs, low, high, flags));
}

static raftcs_status_t postpone(raftcs_txn_t* txn) {
  const int64_t delay = raftcs_get_int(raftcs_arguments(txn), "delay");
  int64_t count = 0;
  for (raftcs_value_t* job = ready_jobs(txn); raftcs_next(job); ++count)
    raftcs_set_int(job, "due", raftcs_get_int(job, "due") + delay);
  return raftcs_set_int(raftcs_result(txn), NULL, count);
}

static raftcs_status_t swap(raftcs_txn_t* txn) {
  raftcs_value_t *first = job_in(txn, "first"), *second = job_in(txn, "second");
  const char* name = raftcs_get_str(first, "name");
  raftcs_set_str(first, "name", raftcs_get_str(second, "name"));
  return raftcs_set_str(second, "name", name);
}

static raftcs_status_t rename_job(raftcs_txn_t* txn) {
  raftcs_set_value(job_in(txn, "id"), "name", argument(txn, "name"));
  raftcs_value_t* found = named_job(txn);
  raftcs_set_int(found, "due", raftcs_get_int(found, "due") + 1);
  return raftcs_set_int(raftcs_result(txn), NULL, raftcs_get_int(job_in(txn, "id"), "due"));
}
#endif

static const char* const tables[] = {
    "jobs: int -> {name: str, state: str, due: int, owner: optional[str], urgent: bool}",
#if JOBS_VERSION == 2
    "by_name: unique index jobs(name)",
    "by_state: index jobs(state, due)",
    "by_owner: unique index jobs(owner)",
    "by_urgent: index jobs(urgent, $key)",
#endif
    NULL};
static const raftcs_table_method_t methods[] = {
    {"command put(id: int, name: str, state: str, due: int, owner: optional[str], urgent: bool)",
     put},
    {"command remove(id: int)", remove_job},
    {"query whoami() -> uint64", whoami},
#if JOBS_VERSION == 2
    {"query find(name: str) -> int", find},
    {"query owned(owner: optional[str]) -> list[int]", owned},
    {"query urgent() -> list[int]", urgent},
    {"query next_up(count: int) -> list[str]", next_up},
    {"query between(state: str, low: int, high: int, reverse: bool) -> list[int]", between},
    {"command postpone(delay: int) -> int", postpone},
    {"command swap(first: int, second: int)", swap},
    {"command rename(id: int, name: str) -> int", rename_job},
#endif
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("jobs", JOBS_VERSION == 1 ? "1" : "2", "org.test.jobs", .tables = tables,
                    .methods = methods)
