/* raftcs_kv.h against a server of this process that has the plugins. */
#include "own_server.h"
#include "raftcs_kv.h"
#include "raftcs_kv_recipes.h"
#include "raftcs_watch.h"

static void same(raftcs_bytes_t bytes, const char* text) {
  assert_int_equal(bytes.len, strlen(text));
  assert_memory_equal(bytes.data, text, bytes.len);
}

static void keys(void** state) {
  raftcs_kv_t kv = {.client = connected(NULL, NULL)};
  char large[70000];
  (void)state;
  assert_int_equal(raftcs_kv_get(&kv, raftcs_text("a")), RAFTCS_ERR_NOT_FOUND);
  OK(raftcs_kv_put(&kv, raftcs_text("a"),
                   raftcs_bytes("1\0"
                                "2",
                                3)));
  assert_int_equal(kv.outcome, RAFTCS_OUTCOME_APPLIED);
  const uint64_t version = kv.version;
  assert_true(version > 0);
  OK(raftcs_kv_get(&kv, raftcs_text("a")));
  assert_int_equal(kv.version, version);
  assert_int_equal(kv.value.len, 3);
  assert_memory_equal(kv.value.data,
                      "1\0"
                      "2",
                      3);

  assert_int_equal(raftcs_kv_cas(&kv, raftcs_text("a"), raftcs_nil(), raftcs_text("x")),
                   RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(kv.code, 2);
  assert_int_equal(kv.value.len, 3);
  OK(raftcs_kv_cas(&kv, raftcs_text("a"),
                   raftcs_bytes("1\0"
                                "2",
                                3),
                   raftcs_text("x")));
  OK(raftcs_kv_append(&kv, raftcs_text("a"), raftcs_text("yz")));
  OK(raftcs_kv_get(&kv, raftcs_text("a")));
  same(kv.value, "xyz");
  OK(raftcs_kv_del(&kv, raftcs_text("a")));
  assert_int_equal(raftcs_kv_del(&kv, raftcs_text("a")), RAFTCS_ERR_NOT_FOUND);

  static const int64_t deltas[] = {
      1, -1, 127, 128, -33, 40000, -70000, INT64_C(5000000000), INT64_C(-5000000000)};
  int64_t sum = 0;
  for (size_t i = 0; i < sizeof deltas / sizeof *deltas; ++i) {
    sum += deltas[i];
    OK(raftcs_kv_incr(&kv, raftcs_text("n"), deltas[i]));
    assert_int_equal(kv.number, sum);
  }
  OK(raftcs_kv_incr(&kv, raftcs_text("n"), INT64_MAX));
  assert_int_equal(raftcs_kv_incr(&kv, raftcs_text("n"), INT64_MAX), RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(kv.code, 3);

  memset(large, 'l', sizeof large);
  OK(raftcs_kv_put(&kv, raftcs_text("row/2"), raftcs_bytes(large, sizeof large)));
  OK(raftcs_kv_put(&kv, raftcs_text("row/1"), raftcs_text("")));
  OK(raftcs_kv_put(&kv, raftcs_text("row/3"), raftcs_text("3")));
  OK(raftcs_kv_range(&kv, raftcs_text("row/"), raftcs_text("row0"), 2));
  assert_int_equal(kv.more, 1);
  raftcs_bytes_t key = {};
  assert_int_equal(raftcs_kv_next(&kv, &key), 1);
  same(key, "row/1");
  assert_int_equal(kv.value.len, 0);
  assert_int_equal(raftcs_kv_next(&kv, &key), 1);
  same(key, "row/2");
  assert_int_equal(kv.value.len, sizeof large);
  assert_int_equal(raftcs_kv_next(&kv, &key), 0);
  OK(raftcs_kv_del_prefix(&kv, raftcs_text("row/")));
  assert_int_equal(kv.number, 3);
  assert_int_equal(kv.more, 0);

  raftcs_kv_comparison_t free_name = {.what = "value", .name = raftcs_text("job")};
  raftcs_kv_write_t writes[] = {{raftcs_text("job"), raftcs_text("me")},
                                {raftcs_text("n"), raftcs_nil()}};
  OK(raftcs_kv_txn(&kv, &free_name, 1, writes, 2));
  assert_int_equal(raftcs_kv_txn(&kv, &free_name, 1, writes, 2), RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(kv.code, 2);
  assert_int_equal(kv.number, 0);
  assert_int_equal(raftcs_kv_get(&kv, raftcs_text("n")), RAFTCS_ERR_NOT_FOUND);

  kv.service = "nowhere";
  assert_int_equal(raftcs_kv_get(&kv, raftcs_text("a")), RAFTCS_ERR_NOT_FOUND);
  assert_non_null(strstr(kv.text, "nowhere"));
  raftcs_kv_end(&kv);
  raftcs_client_destroy(kv.client);
}

static raftcs_event_t* next_change(raftcs_queue_t* queue, raftcs_kv_change_t* change) {
  raftcs_event_t* event = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST);
  OK(raftcs_kv_change(event, change));
  return event;
}

static void changes_locks_and_started_calls(void** state) {
  raftcs_queue_t* queue = new_queue();
  raftcs_kv_t kv = {.client = connected(queue, NULL)}, other = {.client = connected(NULL, NULL)};
  raftcs_kv_change_t change;
  (void)state;
  OK(raftcs_kv_watch(&kv, raftcs_text("w/"), 1));
  OK(raftcs_kv_put_passing(&other, raftcs_text("w/1"), raftcs_text("here"), 1, 0));
  raftcs_event_t* event = next_change(queue, &change);
  assert_int_equal(change.kind, RAFTCS_KV_PUT);
  same(change.key, "w/1");
  same(change.value, "here");
  assert_int_equal(change.number, other.version);
  raftcs_event_destroy(event);

  OK(raftcs_kv_lock(&other, raftcs_text("door"), 1));
  const uint64_t first = other.fence;
  assert_true(first > 0);
  assert_int_equal(raftcs_kv_lock(&kv, raftcs_text("door"), 0), RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(kv.code, 6);
  OK(raftcs_kv_lock(&kv, raftcs_text("door"), 1));
  assert_int_equal(kv.fence, 0);
  OK(raftcs_kv_holder(&kv, raftcs_text("door")));
  assert_int_equal(kv.fence, first);
  assert_int_equal(kv.number, 1);

  /* Its session ends: the key goes, and the lock is ours. */
  OK(raftcs_client_close(other.client, 0));
  int seen = 0;
  while (seen != 3) {
    event = next_change(queue, &change);
    if (change.kind == RAFTCS_KV_DEL) seen |= 1;
    if (change.kind == RAFTCS_KV_LOCKED) {
      seen |= 2;
      same(change.key, "door");
      assert_true(change.number > first);
    }
    raftcs_event_destroy(event);
  }
  OK(raftcs_kv_unlock(&kv, raftcs_text("door"), 0));
  OK(raftcs_kv_campaign(&kv, raftcs_text("boss"), raftcs_text("me"), 1));
  OK(raftcs_kv_leader(&kv, raftcs_text("boss")));
  same(kv.value, "me");
  OK(raftcs_kv_resign(&kv, raftcs_text("boss"), kv.fence));
  OK(raftcs_kv_unwatch(&kv, raftcs_text("w/"), 1));

  OK(raftcs_kv_put(&kv, raftcs_text("since"), raftcs_text("1")));
  const uint64_t since = kv.version;
  OK(raftcs_kv_latest(&kv));
  assert_int_equal(kv.version, since);
  assert_int_equal(raftcs_kv_watch_from(&kv, raftcs_text("since"), 0, 0),
                   RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(kv.code, 8);
  assert_true(kv.number > 0 && (uint64_t)kv.number <= since && kv.version > since);
  OK(raftcs_kv_watch_from(&kv, raftcs_text("since"), 0, since));
  event = next_change(queue, &change);
  same(change.value, "1");
  raftcs_event_destroy(event);
  OK(raftcs_kv_unwatch(&kv, raftcs_text("since"), 0));

  /* Start the calls, and collect each result when its event arrives. */
  raftcs_kv_t calls[8];
  memset(calls, 0, sizeof calls);
  for (int i = 0; i < 8; ++i) {
    calls[i].client = kv.client;
    calls[i].tag = 1000 + (uint64_t)i;
    OK(raftcs_kv_incr(&calls[i], raftcs_text("started"), 1));
  }
  int64_t sum = 0;
  for (int i = 0; i < 8; ++i) {
    event = next_of(queue, RAFTCS_EVENT_REPLY);
    raftcs_kv_t* call = &calls[raftcs_event_tag(event) - 1000];
    OK(raftcs_kv_take(call, event));
    sum += call->number;
    raftcs_kv_end(call);
  }
  assert_int_equal(sum, 36);
  raftcs_kv_end(&kv);
  raftcs_kv_end(&other);
  raftcs_client_destroy(kv.client);
  raftcs_client_destroy(other.client);
  raftcs_queue_destroy(queue);
}

/* Decodes the service's next event into an object that did not make the call. */
static raftcs_status_t elsewhere(raftcs_kv_t* other, raftcs_queue_t* queue, int32_t kind) {
  return raftcs_kv_take(other, next_of(queue, kind));
}

static void started_calls_are_taken_with_another_object(void** state) {
  raftcs_queue_t* queue = new_queue();
  raftcs_kv_t kv = {.client = connected(queue, NULL), .tag = 1}, other = {0};
  const raftcs_bytes_t key = raftcs_text("other");
  const int32_t reply = RAFTCS_EVENT_REPLY, query_reply = RAFTCS_EVENT_QUERY_REPLY;
  raftcs_bytes_t found = {};
  (void)state;

  OK(raftcs_kv_incr(&kv, key, 7));
  OK(elsewhere(&other, queue, reply));
  assert_int_equal(other.number, 7);
  const uint64_t version = other.version;
  assert_true(version > 0);
  OK(raftcs_kv_get(&kv, key));
  OK(elsewhere(&other, queue, query_reply));
  same(other.value, "7");
  assert_int_equal(other.version, version);
  OK(raftcs_kv_range(&kv, key, raftcs_nil(), 1));
  OK(elsewhere(&other, queue, query_reply));
  assert_int_equal(raftcs_kv_next(&other, &found), 1);
  same(found, "other");
  OK(raftcs_kv_cas(&kv, key, raftcs_text("8"), raftcs_text("9")));
  assert_int_equal(elsewhere(&other, queue, reply), RAFTCS_ERR_APPLY_REJECTED);
  same(other.value, "7");
  OK(raftcs_kv_put(&kv, key, raftcs_text("9")));
  OK(elsewhere(&other, queue, reply));
  assert_true(other.version > version);
  assert_null(other.value.data);
  OK(raftcs_kv_lock(&kv, key, 1));
  OK(elsewhere(&other, queue, reply));
  assert_true(other.fence > 0);
  const uint64_t fence = other.fence;
  OK(raftcs_kv_holder(&kv, key));
  OK(elsewhere(&other, queue, query_reply));
  assert_int_equal(other.fence, fence);
  assert_int_equal(other.number, 0);
  OK(raftcs_kv_unlock(&kv, key, fence));
  OK(elsewhere(&other, queue, reply));
  assert_int_equal(other.fence, 0);
  OK(raftcs_kv_del_prefix(&kv, key));
  OK(elsewhere(&other, queue, reply));
  assert_int_equal(other.number, 1);
  assert_int_equal(other.more, 0);

  /* An event that is not the reply to a call. */
  kv.tag = 0;
  OK(raftcs_kv_watch(&kv, key, 0));
  OK(raftcs_kv_put(&kv, key, raftcs_text("told")));
  assert_int_equal(elsewhere(&other, queue, RAFTCS_EVENT_SERVER_REQUEST), RAFTCS_ERR_MALFORMED);
  assert_string_equal(other.text, "this event does not answer a call");
  assert_int_equal(raftcs_kv_take(&other, NULL), RAFTCS_ERR_BAD_HANDLE);
  raftcs_kv_end(&other);
  raftcs_kv_end(&kv);
  raftcs_client_destroy(kv.client);
  raftcs_queue_destroy(queue);
}

static void jobs(void** state) {
  raftcs_queue_t* queue = new_queue();
  raftcs_kv_t work = {.client = connected(queue, "queue.worker=mail,queue.capacity=1")};
  raftcs_job_t job;
  (void)state;
  OK(raftcs_jobs_create(&work, raftcs_text("mail")));
  OK(raftcs_jobs_put(&work, raftcs_text("mail"), raftcs_text("to: a"), 3, 0));
  const int64_t id = work.number;
  raftcs_event_t* event = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST);
  OK(raftcs_job(event, &job));
  assert_int_equal(job.id, id);
  same(job.payload, "to: a");
  OK(raftcs_jobs_extend(&work, &job));
  OK(raftcs_jobs_fail(&work, &job, raftcs_text("again"), 0));
  assert_int_equal(raftcs_jobs_done(&work, &job), RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(work.code, 3);
  raftcs_event_destroy(event);
  event = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST);
  OK(raftcs_job(event, &job));
  assert_int_equal(job.attempt, 2);
  OK(raftcs_jobs_done(&work, &job));
  raftcs_event_destroy(event);
  assert_int_equal(raftcs_jobs_put(&work, raftcs_text("none"), raftcs_text(""), 0, 0),
                   RAFTCS_ERR_NOT_FOUND);
  raftcs_kv_end(&work);
  raftcs_client_destroy(work.client);
  raftcs_queue_destroy(queue);
}

typedef struct {
  raftcs_queue_t* queue;
  raftcs_client_t* client;
  raftcs_kv_recipe_t* recipe;
  raftcs_kv_step_t step;
} runner_t;

static runner_t new_runner(void) {
  runner_t runner = {.queue = new_queue(), .step = {.struct_size = sizeof runner.step}};
  runner.client = connected(runner.queue, NULL);
  return runner;
}

static raftcs_status_t run(runner_t* runner, int64_t timeout_ms) {
  return raftcs_kv_recipe_run(runner->recipe, runner->client, runner->queue, NULL, timeout_ms,
                              &runner->step);
}

static void expect_step(runner_t* runner, int32_t kind, const char* key, const char* value) {
  OK(run(runner, -1));
  assert_int_equal(runner->step.next, kind);
  same(raftcs_bytes(runner->step.key, runner->step.key_len), key);
  same(raftcs_bytes(runner->step.data, runner->step.data_len), value);
}

static void end_runner(runner_t* runner) {
  raftcs_kv_recipe_destroy(runner->recipe);
  raftcs_client_close(runner->client, 0);
  raftcs_client_destroy(runner->client);
  raftcs_queue_destroy(runner->queue);
}

static void a_watcher_resumes_in_another_client(void** state) {
  raftcs_kv_t kv = {.client = connected(NULL, NULL)};
  runner_t first = new_runner(), second = new_runner();
  (void)state;
  OK(raftcs_kv_put(&kv, raftcs_text("r\xff/a"), raftcs_text("1")));
  OK(raftcs_kv_put(&kv, raftcs_text("s"), raftcs_text("outside")));
  OK(raftcs_kv_watcher_create("r\xff", 2, RAFTCS_KV_WATCHER_PREFIX, 0, 0, &first.recipe));
  expect_step(&first, RAFTCS_KV_STEP_READY, "", "");
  expect_step(&first, RAFTCS_KV_STEP_PUT, "r\xff/a", "1");
  assert_int_equal(run(&first, 0), RAFTCS_ERR_TIMED_OUT);
  OK(raftcs_kv_put(&kv, raftcs_text("r\xff/b"), raftcs_text("2")));
  OK(raftcs_kv_del_prefix(&kv, raftcs_text("r\xff")));
  expect_step(&first, RAFTCS_KV_STEP_PUT, "r\xff/b", "2");
  expect_step(&first, RAFTCS_KV_STEP_DELETE, "r\xff/a", "");
  OK(raftcs_kv_watcher_create("r\xff", 2, RAFTCS_KV_WATCHER_PREFIX | RAFTCS_KV_WATCHER_FROM_VERSION,
                              first.step.resume_version, first.step.resume_skip, &second.recipe));
  expect_step(&second, RAFTCS_KV_STEP_READY, "", "");
  expect_step(&second, RAFTCS_KV_STEP_DELETE, "r\xff/b", "");
  OK(raftcs_client_close(second.client, 0));
  assert_int_equal(run(&second, -1), RAFTCS_ERR_CLOSED);
  assert_int_equal(run(&second, -1), RAFTCS_ERR_CLOSED);
  end_runner(&first);
  end_runner(&second);
  raftcs_kv_end(&kv);
  raftcs_client_destroy(kv.client);
}

static void a_lock_waits_for_its_holder(void** state) {
  runner_t holder = new_runner(), waiter = new_runner();
  (void)state;
  OK(raftcs_kv_lock_create("gate", 4, 0, NULL, 0, &holder.recipe));
  expect_step(&holder, RAFTCS_KV_STEP_READY, "", "");
  OK(raftcs_kv_lock_create("gate", 4, RAFTCS_KV_LOCK_NO_WAIT, NULL, 0, &waiter.recipe));
  assert_int_equal(run(&waiter, -1), RAFTCS_ERR_APPLY_REJECTED);
  assert_int_equal(waiter.step.app_code, RAFTCS_KV_CODE_NOT_HELD);
  assert_string_equal(waiter.step.text, raftcs_kv_code_text(RAFTCS_KV_CODE_NOT_HELD));
  raftcs_kv_recipe_destroy(waiter.recipe);
  OK(raftcs_kv_lock_create("gate", 4, 0, NULL, 0, &waiter.recipe));
  assert_int_equal(run(&waiter, 50), RAFTCS_ERR_TIMED_OUT);
  end_runner(&holder);
  expect_step(&waiter, RAFTCS_KV_STEP_READY, "", "");
  assert_true(waiter.step.number > holder.step.number);
  end_runner(&waiter);
}

static void recipes_check_their_arguments(void** state) {
  raftcs_kv_recipe_t* recipe = NULL;
  raftcs_kv_step_t step = {.struct_size = 4};
  (void)state;
  assert_int_equal(raftcs_kv_watcher_create(NULL, 1, 0, 0, 0, &recipe),
                   RAFTCS_ERR_INVALID_ARGUMENT);
  assert_int_equal(raftcs_kv_lock_create("a", 1, 4, NULL, 0, &recipe), RAFTCS_ERR_UNSUPPORTED);
  assert_int_equal(raftcs_kv_recipe_lost(NULL), RAFTCS_ERR_BAD_HANDLE);
  OK(raftcs_kv_watcher_create(NULL, 0, RAFTCS_KV_WATCHER_PREFIX, 0, 0, &recipe));
  assert_int_equal(raftcs_kv_recipe_next(recipe, 0, &step), RAFTCS_ERR_INVALID_ARGUMENT);
  assert_int_equal(raftcs_kv_recipe_heard(recipe, NULL, 1), RAFTCS_ERR_INVALID_ARGUMENT);
  raftcs_kv_recipe_destroy(recipe);
  raftcs_kv_recipe_destroy(NULL);
}

static void only_table_services_have_live_queries(void** state) {
  static const unsigned char get[] = {0x92, 0xa3, 'g', 'e', 't', 0xa1, 'a'};
  raftcs_client_t* client = connected(NULL, NULL);
  raftcs_event_t* event = NULL;
  uint64_t watch = 0;
  (void)state;
  OK(raftcs_client_watch(client, "kv", get, sizeof get, NULL, &watch));
  assert_int_equal(raftcs_client_watch_next(client, watch, 1, -1, NULL), RAFTCS_ERR_BAD_STATE);
  OK(raftcs_client_watch_next_wait(client, watch, -1, &event));
  assert_int_equal(raftcs_event_status(event), RAFTCS_ERR_UNSUPPORTED);
  raftcs_event_destroy(event);
  raftcs_client_destroy(client);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(keys),
      cmocka_unit_test(changes_locks_and_started_calls),
      cmocka_unit_test(started_calls_are_taken_with_another_object),
      cmocka_unit_test(jobs),
      cmocka_unit_test(a_watcher_resumes_in_another_client),
      cmocka_unit_test(a_lock_waits_for_its_holder),
      cmocka_unit_test(recipes_check_their_arguments),
      cmocka_unit_test(only_table_services_have_live_queries),
  };
  return cmocka_run_group_tests(tests, start, stop);
}
