/* A thread in a blocking call runs the client's event loop. Other users must not notice. */
#include "embedded_node.h"
/* It selects the POSIX version, so it comes first. */
#include <signal.h>
#include <stdatomic.h>

static node_t node;

static raftcs_status_t add_one(raftcs_client_t* client) {
  raftcs_event_t* event = NULL;
  raftcs_event_info_t info = {.struct_size = sizeof info};
  raftcs_status_t status = raftcs_client_submit_wait(client, "counter", "+", 1, NULL, &event);
  if (status == RAFTCS_OK) status = raftcs_event_info(event, &info);
  raftcs_event_destroy(event);
  return status == RAFTCS_OK ? info.status : status;
}

enum { THREADS = 3, CALLS = 300 };

static void* add_with_pauses(void* unused) {
  for (long i = 0; i < CALLS && add_one(node.client) == RAFTCS_OK; ++i)
    nanosleep(&(struct timespec){0, i % 7 * 400000}, NULL);
  return unused;
}

static void callers_come_and_go(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  start(&node);
  pthread_t threads[THREADS];
  for (int i = 0; i < THREADS; ++i) OK(pthread_create(&threads[i], NULL, add_with_pauses, NULL));
  for (int i = 0; i < THREADS; ++i) OK(pthread_join(threads[i], NULL));
  assert_int_equal(read_count(&node, RAFTCS_LINEARIZABLE), THREADS * CALLS);
  destroy(cluster, &node, 1);
}

static pthread_t caller;
static atomic_int interrupts_next, is_in_handler, other_is_done;

static void stay_in_handler(int number) {
  (void)number;
  is_in_handler = 1;
  while (!other_is_done) nap();
}

static void interrupt_caller(node_t* applier) {
  (void)applier;
  if (!atomic_exchange(&interrupts_next, 0)) return;
  nap();
  pthread_kill(caller, SIGUSR1);
  while (!is_in_handler) nap();
}

static void* add_while_interrupted(void* client) {
  while (!is_in_handler) nap();
  (void)add_one(client);
  other_is_done = 1;
  return NULL;
}

static void a_caller_in_a_signal_handler_blocks_no_other_client(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  node.on_apply = interrupt_caller;
  start(&node);
  raftcs_client_t* other = NULL;
  OK(raftcs_server_client(node.server, NULL, NULL, 0, &other, NULL));
  OK(raftcs_client_open(other));
  caller = pthread_self();
  OK(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = stay_in_handler}, NULL));
  pthread_t thread;
  OK(pthread_create(&thread, NULL, add_while_interrupted, other));
  for (int i = 0; i < 10; ++i, nap()) OK(add_one(node.client));
  interrupts_next = 1;
  OK(add_one(node.client));
  OK(pthread_join(thread, NULL));
  assert_int_equal(read_count(&node, RAFTCS_LINEARIZABLE), 12);
  raftcs_client_destroy(other);
  destroy(cluster, &node, 1);
}

static void a_client_reconnects_after_the_last_call(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  start(&node);
  for (int i = 0; i < 10; ++i, nap()) OK(add_one(node.client));
  raftcs_server_destroy(node.server);
  create(&node);
  OK(raftcs_server_start(node.server, NULL));
  EVENTUALLY(strstr(admin(&node, "metrics", "{}", RAFTCS_OK), "raftcs_connections 1"));
  destroy(cluster, &node, 1);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(callers_come_and_go),
      cmocka_unit_test(a_caller_in_a_signal_handler_blocks_no_other_client),
      cmocka_unit_test(a_client_reconnects_after_the_last_call),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
