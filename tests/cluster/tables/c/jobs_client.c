/* jobs_client.c: the client of test_jobs.py. */
#include <raftcs_call.h>
#include <stdio.h>
#include <string.h>

enum { STEP_TAG = 1, PATIENCE_MS = 60000 };

static void print_result(raftcs_call_t* call) {
  raftcs_value_t* result = raftcs_call_result(call);
  if (raftcs_call_app_code(call) != 0) {
    printf("refused %d", (int)raftcs_call_app_code(call));
  } else if (raftcs_call_status(call) != RAFTCS_OK) {
    fputs(raftcs_call_status(call) == RAFTCS_ERR_TIMED_OUT ? "timeout" : raftcs_call_text(call),
          stdout);
  } else if (raftcs_get_kind(result, NULL) == RAFTCS_KIND_INT) {
    printf("%llu", (unsigned long long)raftcs_get_uint(result, NULL));
  } else {
    raftcs_value_t* name = raftcs_scan(result);
    for (const char* comma = ""; raftcs_next(name); comma = ",")
      printf("%s%s", comma, raftcs_get_str(name, NULL));
  }
}

static void step(raftcs_call_t* call, int64_t timeout_ms) {
  raftcs_call_next(call, timeout_ms);
  print_result(call);
}

static void step_through_queue(raftcs_call_t* call, raftcs_queue_t* queue) {
  int is_in_flight = raftcs_call_submit_next(call, STEP_TAG, PATIENCE_MS, NULL) == RAFTCS_OK;
  raftcs_event_t* event = NULL;
  while (is_in_flight && raftcs_queue_next(queue, -1, &event) == RAFTCS_OK) {
    is_in_flight = raftcs_event_tag(event) != STEP_TAG;
    if (!is_in_flight) raftcs_call_complete(call, event);
    raftcs_event_destroy(event);
  }
  print_result(call);
}

static raftcs_status_t put_job(raftcs_call_t* put, int64_t id, const char* name) {
  raftcs_value_t* job = raftcs_call_arguments(put);
  raftcs_set_int(job, "id", id);
  raftcs_set_str(job, "name", name);
  raftcs_set_str(job, "state", "done");
  raftcs_set_int(job, "due", 0);
  raftcs_set_bool(job, "urgent", 0);
  return raftcs_call_invoke(put, NULL);
}

/* The watch of `find` keeps its own arguments. */
static void read_own_write(raftcs_call_t* put, raftcs_call_t* find) {
  put_job(put, 91, "own");
  const raftcs_call_options_t options = {.struct_size = sizeof options,
                                         .min_index = raftcs_call_index(put)};
  raftcs_set_str(raftcs_call_arguments(find), "name", "own");
  raftcs_call_invoke(find, &options);
  printf("%llu ", (unsigned long long)options.min_index);
  print_result(find);
}

static void answer_lines(raftcs_client_t* client, raftcs_queue_t* queue) {
  raftcs_call_t* put = raftcs_call_prepare(client, "jobs", "put");
  raftcs_call_t* find = raftcs_call_prepare(client, "jobs", "find");
  raftcs_call_t* next_up = raftcs_call_prepare(client, "jobs", "next_up");
  raftcs_call_t* whoami = raftcs_call_prepare(client, "jobs", "whoami");
  raftcs_set_str(raftcs_call_arguments(find), "name", "z");
  raftcs_set_int(raftcs_call_arguments(next_up), "count", 2);
  raftcs_call_watch(find, NULL);
  raftcs_call_watch(next_up, NULL);
  raftcs_call_watch(whoami, NULL);
  for (char line[16]; scanf("%15s", line) == 1; fflush(stdout)) {
    if (strcmp(line, "next") == 0) step(next_up, PATIENCE_MS);
    if (strcmp(line, "quiet") == 0) step(next_up, 200);
    if (strcmp(line, "whoami") == 0) step(whoami, PATIENCE_MS);
    if (strcmp(line, "async") == 0) step_through_queue(find, queue);
    if (strcmp(line, "index") == 0) read_own_write(put, find);
    if (strcmp(line, "duplicate") == 0 && put_job(put, 90, "a") == RAFTCS_ERR_ALREADY_EXISTS)
      fputs("duplicate", stdout);
    putchar('\n');
  }
  raftcs_call_destroy(put);
  raftcs_call_destroy(find);
  raftcs_call_destroy(next_up);
  raftcs_call_destroy(whoami);
}

int main(int argc, char** argv) {
  raftcs_config_t* config = NULL;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = NULL;
  if (argc != 2 || raftcs_config_create(&config) || raftcs_queue_create(NULL, &queue) ||
      raftcs_config_set(config, "client.endpoints", argv[1], NULL) ||
      raftcs_client_create(config, queue, 0, &client, NULL) || raftcs_client_open(client))
    return 1;
  answer_lines(client, queue);
  raftcs_disconnect(client);
  raftcs_queue_destroy(queue);
  raftcs_config_destroy(config);
  return 0;
}
