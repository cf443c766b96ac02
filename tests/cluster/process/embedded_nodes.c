/* embedded_nodes.c: runs three members from their settings files, and prints how each call ends.
 *
 *   embedded_nodes listed|joining PLUGINS FILE FILE FILE
 */
#include <raftcs.h>
#include <raftcs_call.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NODES = 3, TIMEOUT_MS = 60000 };

static raftcs_error_t* error;

static void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  fprintf(stderr, "%s\n", error ? raftcs_error_text(error) : raftcs_status_text(status));
  exit(1);
}

static void report(const char* what, raftcs_status_t status, const char* text) {
  printf("%s\t%s\t%s\n", what, raftcs_status_name(status), text);
}

static void report_event(const char* what, raftcs_event_t* event) {
  raftcs_event_info_t info = {.struct_size = sizeof info};
  check(raftcs_event_info(event, &info));
  report(what, info.status, info.text);
  raftcs_event_destroy(event);
}

/* `join` NULL: the file's list of members applies. "": the node starts a cluster alone. */
static raftcs_server_t* start(const char* file, const char* plugins, const char* join) {
  raftcs_config_t* config;
  raftcs_server_t* server;
  check(raftcs_config_create(&config));
  check(raftcs_config_load_file(config, file, &error));
  check(raftcs_config_set(config, "server.plugins", plugins, &error));
  if (join != NULL) {
    check(raftcs_config_set(config, "server.cluster", "", &error));
    check(raftcs_config_set(config, "server.join", join, &error));
  }
  check(raftcs_server_create(config, NULL, 0, &server, &error));
  raftcs_config_destroy(config);
  check(raftcs_server_start(server, &error));
  return server;
}

static void administer(raftcs_server_t* server) {
  raftcs_error_t* refusal = NULL;
  const raftcs_status_t status = raftcs_server_join(server, 0, TIMEOUT_MS, &refusal);
  report("join", status, refusal ? raftcs_error_text(refusal) : "");
  raftcs_error_destroy(refusal);
  raftcs_event_t* event;
  check(raftcs_server_admin_wait(server, "level_raise", "{\"dry_run\":true}", &event));
  report_event("admin", event);
}

static void call(raftcs_server_t* server) {
  raftcs_client_t* client;
  check(raftcs_server_client(server, NULL, NULL, 0, &client, &error));
  check(raftcs_client_open(client));
  const raftcs_status_t opened = raftcs_client_wait_connected(client, TIMEOUT_MS);
  report("open", opened, raftcs_status_text(opened));
  raftcs_call_t* put = raftcs_call_prepare(client, "kv", "put");
  raftcs_set_bytes(raftcs_call_arguments(put), "key", "k", 1);
  raftcs_set_bytes(raftcs_call_arguments(put), "value", "v", 1);
  raftcs_call_invoke(put, NULL);
  report("prepared", raftcs_call_status(put), raftcs_call_text(put));
  raftcs_call_destroy(put);
  raftcs_event_t* event;
  raftcs_call_options_t options = {.struct_size = sizeof options};
  check(raftcs_client_submit_wait(client, "kv", "?", 1, &options, &event));
  report_event("command", event);
  check(raftcs_client_query_wait(client, "kv", "?", 1, &options, &event));
  report_event("query", event);
  options.consistency = RAFTCS_STALE;
  check(raftcs_client_query_wait(client, "kv", "?", 1, &options, &event));
  report_event("stale", event);
  raftcs_disconnect(client);
}

int main(int argc, char** argv) {
  if (argc != 3 + NODES) return 2;
  raftcs_server_t* servers[NODES];
  raftcs_server_info_t first = {.struct_size = sizeof first, .client_address = ""};
  for (int i = 0; i < NODES; ++i) {
    const char* join = strcmp(argv[1], "joining") == 0 ? first.client_address : NULL;
    servers[i] = start(argv[3 + i], argv[2], join);
    check(raftcs_server_info(servers[0], &first));
  }
  for (int i = 0; i < NODES; ++i) administer(servers[i]);
  for (int i = 0; i < NODES; ++i) call(servers[i]);
  for (int i = 0; i < NODES; ++i) raftcs_server_destroy(servers[i]);
  return 0;
}
