/* One loop over a channel, embedded and as a .run program, which is a copy of this executable. */
#include "embedded_node.h"

#define BYTES(literal) (literal), sizeof(literal) - 1
#define HELLO BYTES("\225\245hello\1\244pull\2411\221\221\251test.pull")

enum { CHANNELS_MAX = 32 };

static node_t node;
static raftcs_program_t* program;
static const char* executable;
static int sends_garbage;

static int may_wait(void) {
  raftcs_queue_t* queue = new_queue();
  raftcs_event_t* event = NULL;
  const raftcs_status_t status = raftcs_queue_next(queue, 1, &event);
  raftcs_queue_destroy(queue);
  return status != RAFTCS_ERR_WRONG_THREAD;
}

/* Answers each batch with the next letter. The state is that one byte. */
static void* serve(void* channel) {
  const void* data = NULL;
  size_t size = 0;
  char letter = 'a';
  while (raftcs_channel_receive(channel, -1, &data, &size) == RAFTCS_OK) {
    const char* name = (const char*)data + 2;
    char reply[] = "\223\244done\0\221\223\0\0\304\1?", part[] = "\222\245write\304\1?";
    const int is_apply = strncmp(name, BYTES("apply")) == 0;
    if (is_apply) {
      OK(raftcs_channel_send(channel, BYTES("\223\243log\2\244done")));
      reply[sizeof reply - 2] = letter++;
      if (sends_garbage) reply[0] = 0;
    } else if (strncmp(name, BYTES("snapshot")) == 0) {
      part[sizeof part - 2] = letter;
      OK(raftcs_channel_send(channel, BYTES(part)));
      OK(raftcs_channel_receive(channel, -1, &data, &size));
    } else if (strncmp(name, BYTES("restore")) == 0) {
      OK(raftcs_channel_send(channel, BYTES("\221\244read")));
      OK(raftcs_channel_receive(channel, -1, &data, &size));
      letter = ((const char*)data)[size - 1];
    }
    assert_false(may_wait());
    if (is_apply)
      raftcs_channel_send(channel, BYTES(reply));
    else
      raftcs_channel_send(channel, BYTES("\221\244done"));
    assert_true(may_wait());
  }
  raftcs_channel_destroy(channel);
  return NULL;
}

static void* accept_all(void* unused) {
  pthread_t threads[CHANNELS_MAX];
  int count = 0;
  raftcs_channel_t* channel = NULL;
  while (count < CHANNELS_MAX && raftcs_program_accept(program, -1, &channel) == RAFTCS_OK)
    assert_int_equal(pthread_create(&threads[count++], NULL, serve, channel), 0);
  raftcs_program_destroy(program);
  while (count > 0) pthread_join(threads[--count], NULL);
  return unused;
}

static pthread_t start_embedded(void) {
  pthread_t acceptor;
  create(&node);
  OK(raftcs_server_register_program(node.server, HELLO, &program, NULL));
  assert_int_equal(pthread_create(&acceptor, NULL, accept_all, NULL), 0);
  start(&node);
  return acceptor;
}

static void an_embedded_program_survives_a_snapshot_and_a_restart(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  pthread_t acceptor = start_embedded();
  assert_string_equal(submit(&node, "pull"), "a");
  admin(&node, "snapshot", NULL, RAFTCS_OK);
  assert_string_equal(submit(&node, "pull"), "b");
  stop(&node);
  pthread_join(acceptor, NULL);
  acceptor = start_embedded();
  assert_string_equal(submit(&node, "pull"), "c");
  destroy(cluster, &node, 1);
  pthread_join(acceptor, NULL);
}

static void a_malformed_message_halts_the_service_and_loses_nothing(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  sends_garbage = 1;
  pthread_t acceptor = start_embedded();
  raftcs_client_t* client = NULL;
  OK(raftcs_server_client(node.server, NULL, node.queue, 0, &client, NULL));
  OK(raftcs_client_open(client));
  OK(raftcs_client_submit(client, "pull", 0, "+", 1, NULL, NULL));
  EVENTUALLY(info_of(&node).health == RAFTCS_ERR_PLUGIN_FAILED);
  assert_non_null(strstr(admin(&node, "status", NULL, RAFTCS_OK), "sent a malformed message"));
  raftcs_client_destroy(client);
  stop(&node);
  pthread_join(acceptor, NULL);
  sends_garbage = 0;
  acceptor = start_embedded();
  assert_string_equal(submit(&node, "pull"), "b");
  destroy(cluster, &node, 1);
  pthread_join(acceptor, NULL);
}

static void the_same_loop_runs_as_a_plugin(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  char plugins[512], command[4096];
  snprintf(plugins, sizeof plugins, "%s.plugins", get(&node, "server.data"));
  snprintf(command, sizeof command, "install -D '%s' '%s/pull.run'", executable, plugins);
  assert_int_equal(system(command), 0);
  set(&node, "server.plugins", plugins);
  start(&node);
  assert_string_equal(submit(&node, "pull"), "a");
  assert_string_equal(submit(&node, "pull"), "b");
  destroy(cluster, &node, 1);
}

static void misuse_is_reported(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  raftcs_channel_t* channel = NULL;
  create(&node);
  assert_int_equal(raftcs_channel_connect("--help", HELLO, &channel, NULL),
                   RAFTCS_ERR_INVALID_ARGUMENT);
  assert_int_equal(
      raftcs_server_register_program(node.server, BYTES("\221\244done"), &program, NULL),
      RAFTCS_ERR_PLUGIN_ABI);
  OK(raftcs_server_register_program(node.server, HELLO, &program, NULL));
  assert_int_equal(raftcs_server_register_program(node.server, HELLO, &program, NULL),
                   RAFTCS_ERR_ALREADY_EXISTS);
  assert_int_equal(raftcs_program_accept(program, 1, &channel), RAFTCS_ERR_TIMED_OUT);
  destroy(cluster, &node, 1);
  assert_int_equal(raftcs_program_accept(program, -1, &channel), RAFTCS_ERR_CLOSED);
  raftcs_program_destroy(program);
}

int main(int argc, char** argv) {
  if (argc > 1) {
    raftcs_channel_t* channel = NULL;
    OK(raftcs_channel_connect(argv[1], HELLO, &channel, NULL));
    serve(channel);
    return 0;
  }
  executable = argv[0];
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(an_embedded_program_survives_a_snapshot_and_a_restart),
      cmocka_unit_test(a_malformed_message_halts_the_service_and_loses_nothing),
      cmocka_unit_test(the_same_loop_runs_as_a_plugin),
      cmocka_unit_test(misuse_is_reported),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
