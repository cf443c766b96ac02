/* A command that crashed an embedding program twice is refused until the program is corrected. */
#include "embedded_node.h"

enum { SERVED = 10, CRASHED = 11, REFUSED = 12 };

static node_t node;
static const char* executable;

static void crash(node_t* unused) {
  (void)unused;
  _exit(CRASHED);
}

static int run_node(const char* data, const char* behaviour, const char* version) {
  OK(raftcs_config_create(&node.config));
  set(&node, "server.id", "1");
  set(&node, "server.data", data);
  set(&node, "server.client_listen", "127.0.0.1:0");
  set(&node, "server.peer_listen", "127.0.0.1:0");
  set(&node, "log.segment_bytes", "256KiB");
  node.version = version;
  node.on_apply = strcmp(behaviour, "crash") == 0 ? crash : NULL;
  start(&node);
  EVENTUALLY(info_of(&node).leads || info_of(&node).health == RAFTCS_ERR_PLUGIN_FAILED);
  const int serves = info_of(&node).leads;
  if (serves) submit(&node, "counter");
  stop(&node);
  return serves ? SERVED : REFUSED;
}

/* Runs a script with $D as the data directory and $D.bin in PATH. */
static int shell(const char* script) {
  char command[4096];
  snprintf(command, sizeof command, "D='%s'; SELF='%s'; PATH=\"$D.bin:$PATH\"; %s",
           get(&node, "server.data"), executable, script);
  const int status = system(command);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void check_correction(const char* crashing, const char* corrected) {
  raftcs_test_cluster_t* cluster = configure(&node, 1);
  assert_int_equal(shell("install -D \"$SELF\" \"$D.bin/embedder\""), 0);
  assert_int_equal(shell(crashing), CRASHED);
  assert_int_equal(shell(crashing), CRASHED);
  assert_int_equal(shell(crashing), REFUSED);
  assert_int_equal(shell(corrected), SERVED);
  destroy(cluster, &node, 1);
}

static void a_changed_executable_found_through_path_runs_again(void** state) {
  (void)state;
  check_correction("embedder \"$D\" crash",
                   "touch -d 2001-01-01 \"$D.bin/embedder\"; embedder \"$D\" work");
}

static void a_changed_version_runs_again(void** state) {
  (void)state;
  check_correction("embedder \"$D\" crash 1.0", "embedder \"$D\" work 1.1");
}

int main(int argc, char** argv) {
  if (argc > 2) return run_node(argv[1], argv[2], argv[3]);
  executable = argv[0];
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(a_changed_executable_found_through_path_runs_again),
      cmocka_unit_test(a_changed_version_runs_again),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
