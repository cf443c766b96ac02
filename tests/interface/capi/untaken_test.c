/* An exported session lists each command until the program has its reply. */
#include "own_server.h"

static const char kIncr[] = "\x93\xa4incr\xa1n\x01";

static raftcs_queue_t* queue_with(uint32_t flags) {
  raftcs_queue_options_t o = {.struct_size = sizeof o, .flags = flags};
  raftcs_queue_t* queue = NULL;
  OK(raftcs_queue_create(&o, &queue));
  return queue;
}

static void submit(raftcs_client_t* client) {
  OK(raftcs_client_submit(client, "kv", 1, kIncr, sizeof kIncr - 1, NULL, NULL));
}

/* The token grows with the number of commands that it lists. */
static size_t token_length(raftcs_client_t* client) {
  size_t length = 0;
  OK(raftcs_client_export_session(client, NULL, 0, &length));
  return length;
}

/* A reply on its way from the engine to the queue has not reached the program yet. */
static void an_undelivered_reply_stays_in_the_token(void** state) {
  (void)state;
  raftcs_queue_t* queue = queue_with(0);
  raftcs_client_t* client = connected(queue, NULL);
  raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_CLIENT_STATE));
  for (int round = 0; round < 1000; ++round) {
    while (raftcs_queue_length(queue) > 0) { /* other events */
      raftcs_event_t* event = NULL;
      OK(raftcs_queue_next(queue, 0, &event));
      raftcs_event_destroy(event);
    }
    size_t none = token_length(client);
    submit(client);
    while (raftcs_queue_length(queue) == 0) assert_true(token_length(client) > none);
    assert_true(token_length(client) > none);
    raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_REPLY));
    assert_true(token_length(client) <= none + 2); /* the next id has grown */
  }
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
}

static void who_takes_for_others_says_when_they_have_it(void** state) {
  (void)state;
  raftcs_queue_t* queue = queue_with(RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED);
  raftcs_client_t* client = connected(queue, NULL);
  raftcs_client_info_t info = {.struct_size = sizeof info};
  size_t none = token_length(client);
  submit(client);
  raftcs_event_t* event = next_of(queue, RAFTCS_EVENT_REPLY);
  assert_true(token_length(client) > none + 2);
  OK(raftcs_client_info(client, &info));
  assert_int_equal(info.outstanding, 0);
  raftcs_event_destroy(event);
  assert_true(token_length(client) <= none + 2);
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
}

/* A dequeued event no longer counts as outstanding, even while the program holds it. */
static void taken_events_are_not_outstanding(void** state) {
  (void)state;
  const uint32_t flags[] = {0, RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED};
  for (int i = 0; i < 2; ++i) {
    enum { kMany = 10100 }; /* client.request.outstanding_max is 10,000 */
    static raftcs_event_t* events[kMany];
    raftcs_queue_t* queue = queue_with(flags[i]);
    raftcs_client_t* client = connected(queue, NULL);
    for (int n = 0; n < kMany; n += 100) {
      for (int k = 0; k < 100; ++k) submit(client);
      for (int k = 0; k < 100; ++k) events[n + k] = next_of(queue, RAFTCS_EVENT_REPLY);
    }
    raftcs_event_destroy_batch(events, kMany);
    raftcs_client_destroy(client);
    raftcs_queue_destroy(queue);
  }
}

static void who_waits_has_it(void** state) {
  (void)state;
  raftcs_client_t* client = connected(NULL, NULL);
  size_t none = token_length(client);
  for (int i = 0; i < 3; ++i) {
    raftcs_event_t* event = NULL;
    OK(raftcs_client_submit_wait(client, "kv", kIncr, sizeof kIncr - 1, NULL, &event));
    assert_int_equal(raftcs_event_status(event), RAFTCS_OK);
    assert_true(token_length(client) <= none + 2);
    raftcs_event_destroy(event);
  }
  raftcs_client_destroy(client);
}

static void unknown_flags(void** state) {
  (void)state;
  raftcs_queue_options_t o = {.struct_size = sizeof o, .flags = 4};
  raftcs_queue_t* queue = NULL;
  assert_int_equal(raftcs_queue_create(&o, &queue), RAFTCS_ERR_UNSUPPORTED);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(an_undelivered_reply_stays_in_the_token),
      cmocka_unit_test(who_takes_for_others_says_when_they_have_it),
      cmocka_unit_test(taken_events_are_not_outstanding),
      cmocka_unit_test(who_waits_has_it),
      cmocka_unit_test(unknown_flags),
  };
  return cmocka_run_group_tests(tests, start, stop);
}
