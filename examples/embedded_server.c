/* embedded_server.c: a program that embeds a cluster node with its own state machine (tickets.c),
 * and uses it as a client.
 *
 *   embedded_server DATA_DIRECTORY
 *
 * Takes three tickets and prints them. The next run continues the sequence. For more nodes, set
 * server.id, server.cluster and addresses that the other nodes can reach:
 * docs/operate/run-a-cluster.md. */
#include <raftcs.h>
#include <raftcs_plugin.h>
#include <stdio.h>
#include <stdlib.h>

/* Takes the address of the error: C may evaluate that argument before the call that sets it. */
static void check(raftcs_status_t status, raftcs_error_t** error, const char* what) {
  if (status == RAFTCS_OK) return;
  fprintf(stderr, "%s: %s\n", what,
          error != NULL && *error != NULL ? raftcs_error_text(*error) : raftcs_status_text(status));
  exit(1);
}

static void set(raftcs_config_t* config, const char* name, const char* value) {
  raftcs_error_t* error = NULL;
  check(raftcs_config_set(config, name, value, &error), &error, name);
}

static raftcs_server_t* start_server(raftcs_config_t* config, const char* data) {
  raftcs_server_t* server = NULL;
  raftcs_error_t* error = NULL;
  set(config, "server.id", "1");
  set(config, "server.data", data);
  set(config, "server.client_listen", "127.0.0.1:0"); /* any free port */
  set(config, "server.peer_listen", "127.0.0.1:0");
  check(raftcs_server_create(config, NULL, 0, &server, &error), &error, "settings");
  /* The plugin entry of tickets.c also works when it is linked into a program. */
  check(raftcs_server_register_sm(server, raftcs_plugin_entry_v1()->type_at(0), &error), &error,
        "state machine");
  check(raftcs_server_start(server, &error), &error, "start");
  return server;
}

static void take_ticket(raftcs_client_t* client) {
  raftcs_event_t* reply = NULL;
  raftcs_event_info_t info = {0};
  info.struct_size = sizeof info;
  check(raftcs_client_submit_wait(client, "tickets", NULL, 0, NULL, &reply), NULL, "submit");
  check(raftcs_event_info(reply, &info), NULL, "reply");
  check(info.status, NULL, info.text);
  printf("ticket %.*s\n", (int)info.data_len, (const char*)info.data);
  raftcs_event_destroy(reply);
}

int main(int argc, char** argv) {
  raftcs_config_t* config = NULL;
  raftcs_server_t* server;
  raftcs_server_info_t info = {0};
  raftcs_client_t* client = NULL;
  raftcs_error_t* error = NULL;
  if (argc != 2) {
    fprintf(stderr, "usage: embedded_server DATA_DIRECTORY\n");
    return 2;
  }
  check(raftcs_config_create(&config), NULL, "settings");
  server = start_server(config, argv[1]);
  info.struct_size = sizeof info;
  check(raftcs_server_info(server, &info), NULL, "server");
  set(config, "client.endpoints", info.client_address);
  check(raftcs_client_create(config, NULL, 0, &client, &error), &error, "client");
  check(raftcs_client_open(client), NULL, "open");
  for (int i = 0; i < 3; ++i) take_ticket(client);
  raftcs_client_close(client, 0); /* ends the session, and what belongs to it */
  raftcs_client_destroy(client);
  raftcs_server_destroy(server);
  raftcs_config_destroy(config);
  return 0;
}
