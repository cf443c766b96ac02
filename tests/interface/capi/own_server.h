/* own_server.h: a server of this process that has the plugins, for a group of C tests. */
#ifndef RAFTCS_TESTS_CAPI_OWN_SERVER_H
#define RAFTCS_TESTS_CAPI_OWN_SERVER_H

#define _POSIX_C_SOURCE 200809L
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "support.h"

#ifndef PLUGINS
#define PLUGINS "plugins-out"
#endif

static char folder[] = "/tmp/raftcs-kv-test-XXXXXX";
static raftcs_server_t* server;

static inline int start(void** state) {
  raftcs_config_t* config = NULL;
  char data[64];
  (void)state;
  if (!mkdtemp(folder)) return -1;
  snprintf(data, sizeof data, "%s/data", folder);
  OK(raftcs_config_create(&config));
  OK(raftcs_config_set(config, "server.id", "1", NULL));
  OK(raftcs_config_set(config, "server.data", data, NULL));
  OK(raftcs_config_set(config, "server.plugins", PLUGINS, NULL));
  OK(raftcs_config_set(config, "server.client_listen", "tcp://127.0.0.1:0", NULL));
  OK(raftcs_config_set(config, "server.peer_listen", "tcp://127.0.0.1:0", NULL));
  OK(raftcs_config_set(config, "log.segment_bytes", "1MiB", NULL));
  OK(raftcs_server_create(config, NULL, 0, &server, NULL));
  raftcs_config_destroy(config);
  OK(raftcs_server_start(server, NULL));
  return 0;
}

static inline int stop(void** state) {
  char command[96];
  (void)state;
  raftcs_server_destroy(server);
  snprintf(command, sizeof command, "rm -rf '%s'", folder);
  return system(command);
}

static inline raftcs_client_t* connected(raftcs_queue_t* queue, const char* capabilities) {
  raftcs_server_info_t info = {.struct_size = sizeof info};
  raftcs_client_t* client = NULL;
  raftcs_config_t* config = NULL;
  OK(raftcs_server_info(server, &info));
  OK(raftcs_config_create(&config));
  OK(raftcs_config_set(config, "client.endpoints", info.client_address, NULL));
  if (capabilities) OK(raftcs_config_set(config, "client.capabilities", capabilities, NULL));
  OK(raftcs_client_create(config, queue, 77, &client, NULL));
  raftcs_config_destroy(config);
  OK(raftcs_client_open(client));
  OK(raftcs_client_wait_connected(client, 30000));
  return client;
}

#endif
