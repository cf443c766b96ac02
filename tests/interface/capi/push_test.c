/* When a client acknowledges the pushes that its program takes from a queue. */
#include "own_server.h"
/* The header above chooses the POSIX level, so it comes first. */
#include <pthread.h>

static const char kWatch[] = "\x93\xa5watch\xa1k\xc2";
static const char kChange[] = "\x93\xa4incr\xa1k\x01";
static const char kOther[] = "\x93\xa4incr\xa1o\x01";
static const char kDelete[] =
    "\x92\xa3"
    "del\xa1k";

static void run(raftcs_client_t* client, const char* command) {
  raftcs_event_t* event = NULL;
  OK(raftcs_client_submit_wait(client, "kv", command, strlen(command), NULL, &event));
  OK(raftcs_event_status(event));
  raftcs_event_destroy(event);
}

/* Returns a client whose queue holds the pushes 1 to 3. */
static raftcs_client_t* with_pushes(uint32_t flags, raftcs_queue_t** queue) {
  raftcs_queue_options_t options = {.struct_size = sizeof options, .flags = flags};
  raftcs_client_info_t info = {.struct_size = sizeof info};
  OK(raftcs_queue_create(&options, queue));
  raftcs_client_t* client = connected(*queue, NULL);
  run(client, kDelete);
  run(client, kWatch);
  for (int i = 0; i < 3; ++i) run(client, kChange);
  while (info.server_requests < 3) OK(raftcs_client_info(client, &info));
  run(client, kOther); /* its reply is delivered after the pushes */
  return client;
}

/* The highest push that the server's oldest session has acknowledged. */
static int acked(raftcs_client_t* client) {
  static const char kField[] = "\"acked_push\":";
  raftcs_event_t* event = NULL;
  const void* data = NULL;
  size_t length = 0;
  run(client, kOther); /* an acknowledgement joins the next log entry */
  run(client, kOther);
  OK(raftcs_client_admin_wait(client, NULL, "sessions", NULL, NULL, &event));
  OK(raftcs_event_data(event, &data, &length));
  char* text = strndup(data, length);
  const char* field = strstr(text, kField);
  const long id = field ? strtol(field + strlen(kField), NULL, 10) : -1;
  free(text);
  raftcs_event_destroy(event);
  return (int)id;
}

/* Takes all events in one batch, and returns their number. */
static size_t take_all(raftcs_queue_t* queue, raftcs_event_t** events) {
  size_t count = 0;
  OK(raftcs_queue_next_batch(queue, 0, events, 64, &count));
  return count;
}

static void drain(raftcs_queue_t* queue) {
  raftcs_event_t* events[64];
  raftcs_event_destroy_batch(events, take_all(queue, events));
}

static void end(raftcs_client_t* client, raftcs_queue_t* queue) {
  OK(raftcs_client_close(client, 0));
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
}

static void the_next_request_acknowledges_a_whole_batch(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = with_pushes(0, &queue);
  raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_SERVER_REQUEST));
  assert_int_equal(acked(client), 0);
  drain(queue);
  assert_int_equal(acked(client), 1);
  drain(queue);
  assert_int_equal(acked(client), 3);
  end(client, queue);
}

/* This is what the pump of C++ does. */
static void giving_a_push_acknowledges_the_previous_one(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_event_t* events[64];
  raftcs_client_t* client = with_pushes(RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED, &queue);
  const size_t count = take_all(queue, events);
  for (size_t i = 0; i < count; ++i) {
    raftcs_event_give(events[i]);
    if (raftcs_event_kind(events[i]) == RAFTCS_EVENT_SERVER_REQUEST)
      assert_int_equal(acked(client), raftcs_event_op_id(events[i]) - 1);
    raftcs_event_destroy(events[i]);
  }
  assert_int_equal(acked(client), 2);
  drain(queue);
  assert_int_equal(acked(client), 3);
  end(client, queue);
}

static void a_push_that_was_passed_on_waits_for_its_thread(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_event_t *events[64], *none[64];
  raftcs_client_t* client = with_pushes(RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED, &queue);
  const size_t count = take_all(queue, events);
  raftcs_event_destroy_batch(none, take_all(queue, none));
  assert_int_equal(acked(client), 0);
  raftcs_event_destroy_batch(events, count);
  assert_int_equal(acked(client), 3);
  end(client, queue);
}

static void a_binding_reports_how_far_the_program_has_read(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = with_pushes(RAFTCS_QUEUE_BUFFERS_PUSHES, &queue);
  drain(queue);
  drain(queue);
  OK(raftcs_client_set_current_push(client, 1));
  assert_int_equal(acked(client), 0);
  OK(raftcs_client_hold_push(client, 2, 1));
  OK(raftcs_client_set_current_push(client, 2));
  OK(raftcs_client_set_current_push(client, 3));
  OK(raftcs_client_set_current_push(client, 0));
  assert_int_equal(acked(client), 1);
  OK(raftcs_client_hold_push(client, 2, 0));
  assert_int_equal(acked(client), 1);
  OK(raftcs_client_set_current_push(client, 0));
  assert_int_equal(acked(client), 3);
  end(client, queue);
}

static void* drain_twice(void* queue) {
  drain(queue);
  drain(queue);
  return NULL;
}

static void read_on_another_thread(raftcs_queue_t* queue) {
  pthread_t thread;
  assert_int_equal(pthread_create(&thread, NULL, drain_twice, queue), 0);
  assert_int_equal(pthread_join(thread, NULL), 0);
}

static void a_push_waits_for_the_thread_that_has_it(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = with_pushes(0, &queue);
  raftcs_event_t* first = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST);
  read_on_another_thread(queue);
  assert_int_equal(acked(client), 0);
  drain(queue);
  assert_int_equal(acked(client), 3);
  raftcs_event_destroy(first);
  end(client, queue);
}

static void a_reader_may_move_to_another_thread(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = with_pushes(0, &queue);
  raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_SERVER_REQUEST));
  read_on_another_thread(queue);
  assert_int_equal(acked(client), 3);
  end(client, queue);
}

/* This test is the last, because its session stays. */
static void a_close_acknowledges_nothing(void** state) {
  (void)state;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = with_pushes(0, &queue);
  drain(queue);
  OK(raftcs_client_close(client, 1));
  raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_CLOSED));
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
  raftcs_client_t* observer = connected(NULL, NULL); /* the older session is listed first */
  assert_int_equal(acked(observer), 0);
  raftcs_client_destroy(observer);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(the_next_request_acknowledges_a_whole_batch),
      cmocka_unit_test(giving_a_push_acknowledges_the_previous_one),
      cmocka_unit_test(a_push_that_was_passed_on_waits_for_its_thread),
      cmocka_unit_test(a_binding_reports_how_far_the_program_has_read),
      cmocka_unit_test(a_push_waits_for_the_thread_that_has_it),
      cmocka_unit_test(a_reader_may_move_to_another_thread),
      cmocka_unit_test(a_close_acknowledges_nothing),
  };
  return cmocka_run_group_tests(tests, start, stop);
}
