/* node.c: a program that embeds a node, with the first type of a library as its own code.
 *
 *   tables_node LIBRARY SETTING=VALUE... */
#define _POSIX_C_SOURCE 200809L /* NOLINT: the name that the standard gives it */
#include <dlfcn.h>
#include <raftcs.h>
#include <raftcs_plugin.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static raftcs_error_t* error;

static void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  fprintf(stderr, "%s\n", error ? raftcs_error_text(error) : raftcs_status_text(status));
  exit(1);
}

int main(int argc, char** argv) {
  const raftcs_plugin_entry_t* (*entry)(void) = NULL;
  raftcs_config_t* config = NULL;
  raftcs_server_t* server = NULL;
  sigset_t stop;
  int taken = 0;
  void* library = dlopen(argv[1], RTLD_NOW);
  if (library == NULL) check(RAFTCS_ERR_PLUGIN_LOAD);
  *(void**)&entry = dlsym(library, "raftcs_plugin_entry_v1");
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigprocmask(SIG_BLOCK, &stop, NULL);
  check(raftcs_config_create(&config));
  for (int i = 2; i < argc; ++i) {
    char* value = strchr(argv[i], '=');
    *value++ = '\0';
    check(raftcs_config_set(config, argv[i], value, &error));
  }
  check(raftcs_server_create(config, NULL, 0, &server, &error));
  check(raftcs_server_register_sm(server, entry()->type_at(0), &error));
  check(raftcs_server_start(server, &error));
  puts("ready language=c");
  fflush(stdout);
  sigwait(&stop, &taken);
  raftcs_server_destroy(server);
  raftcs_config_destroy(config);
  return 0;
}
