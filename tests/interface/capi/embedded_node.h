/* embedded_node.h: nodes in this process whose counter service reveals which replica answered. */
#ifndef RAFTCS_TESTS_CAPI_EMBEDDED_NODE_H
#define RAFTCS_TESTS_CAPI_EMBEDDED_NODE_H

#define _POSIX_C_SOURCE 200809L
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "raftcs_plugin.h"
#include "support.h"

enum { PATIENCE_MS = 60000 };

typedef struct node {
  raftcs_config_t* config;
  raftcs_queue_t* queue;
  raftcs_server_t* server;
  raftcs_client_t* client;
  const char* version;
  void (*on_apply)(struct node* node);
} node_t;

typedef struct {
  uint64_t count;
  node_t* node;
} counter_t;

static raftcs_status_t counter_create(const raftcs_host_t* host, const raftcs_sm_args_t* args,
                                      void** out) {
  (void)args;
  counter_t* counter = calloc(1, sizeof *counter);
  if (!counter) return RAFTCS_ERR_NO_MEMORY;
  counter->node = (node_t*)host->extension(host, RAFTCS_CONTEXT_EXTENSION "test.counter");
  *out = counter;
  return RAFTCS_OK;
}
static raftcs_status_t counter_apply(void* sm, const raftcs_apply_batch_t* batch,
                                     const raftcs_sink_t* sink) {
  (void)sink;
  counter_t* counter = sm;
  if (counter->node->on_apply) counter->node->on_apply(counter->node);
  counter->count += batch->count;
  return RAFTCS_OK;
}
static raftcs_status_t counter_query(void* sm, const raftcs_query_t* query,
                                     const raftcs_sink_t* sink) {
  (void)query;
  return sink->reply(sink, 0, 0, sm, sizeof(counter_t));
}
static raftcs_status_t counter_begin(void* sm, void** out) {
  *out = sm;
  return RAFTCS_OK;
}
static raftcs_status_t counter_write(void* sm, void* snapshot, const raftcs_writer_t* writer) {
  (void)snapshot;
  return writer->write(writer, sm, sizeof(uint64_t));
}
static void counter_end(void* sm, void* snapshot) {
  (void)sm;
  (void)snapshot;
}
static raftcs_status_t counter_restore(void* sm, const raftcs_snapshot_info_t* info,
                                       const raftcs_reader_t* reader) {
  (void)info;
  size_t size = 0;
  return reader->read(reader, sm, sizeof(uint64_t), &size);
}

static const raftcs_sm_type_t counter_type = {
    .struct_size = sizeof counter_type,
    .id = "test.counter",
    .snapshot_version_write = 1,
    .snapshot_version_read_min = 1,
    .apply_version_min = 1,
    .apply_version_max = 1,
    .create = counter_create,
    .destroy = free,
    .apply = counter_apply,
    .query = counter_query,
    .snapshot_begin = counter_begin,
    .snapshot_write = counter_write,
    .snapshot_end = counter_end,
    .restore = counter_restore,
};

static inline void nap(void) { nanosleep(&(struct timespec){0, 10000000}, NULL); }

#define EVENTUALLY(condition) \
  for (int waited_ms = 0; !(condition); waited_ms += 10, nap()) assert_true(waited_ms < PATIENCE_MS)

static inline void set(node_t* node, const char* name, const char* value) {
  OK(raftcs_config_set(node->config, name, value, NULL));
}

static inline const char* get(node_t* node, const char* name) {
  const char* value = NULL;
  OK(raftcs_config_get(node->config, name, &value));
  return value;
}

static inline raftcs_test_cluster_t* configure(node_t* nodes, uint32_t size) {
  raftcs_test_cluster_t* cluster = NULL;
  OK(raftcs_test_cluster_create(size, &cluster, NULL));
  for (uint32_t i = 0; i < size; ++i) {
    nodes[i] = (node_t){.queue = new_queue()};
    OK(raftcs_config_create(&nodes[i].config));
    OK(raftcs_test_cluster_configure(cluster, i, nodes[i].config));
  }
  return cluster;
}

static inline void create(node_t* node) {
  OK(raftcs_server_create(node->config, node->queue, 0, &node->server, NULL));
  OK(raftcs_server_register_sm_with(node->server, &counter_type, node, node->version, NULL));
}

static inline void start(node_t* node) {
  raftcs_error_t* error = NULL;
  if (!node->server) create(node);
  if (raftcs_server_start(node->server, &error)) fail_msg("%s", raftcs_error_text(error));
  OK(raftcs_server_client(node->server, NULL, NULL, 0, &node->client, NULL));
  OK(raftcs_client_open(node->client));
}

static inline void stop(node_t* node) {
  raftcs_client_destroy(node->client);
  raftcs_server_destroy(node->server);
  node->client = NULL;
  node->server = NULL;
}

static inline void destroy(raftcs_test_cluster_t* cluster, node_t* nodes, uint32_t size) {
  for (uint32_t i = 0; i < size; ++i) {
    stop(&nodes[i]);
    raftcs_config_destroy(nodes[i].config);
    raftcs_queue_destroy(nodes[i].queue);
  }
  raftcs_test_cluster_destroy(cluster);
}

static inline raftcs_server_info_t info_of(const node_t* node) {
  raftcs_server_info_t info = {.struct_size = sizeof info};
  OK(raftcs_server_info(node->server, &info));
  return info;
}

/* Destroys the event. Returns its data, valid until the next call. */
static inline const char* expect(raftcs_event_t* event, raftcs_status_t status) {
  static char text[1 << 18];
  raftcs_event_info_t info = {.struct_size = sizeof info};
  OK(raftcs_event_info(event, &info));
  if (info.status != status) fail_msg("%s: %s", raftcs_status_name(info.status), info.text);
  assert_true(info.data_len < sizeof text);
  if (info.data_len > 0) memcpy(text, info.data, info.data_len);
  text[info.data_len] = 0;
  raftcs_event_destroy(event);
  return text;
}

static inline const char* submit(node_t* node, const char* service) {
  raftcs_event_t* event = NULL;
  OK(raftcs_client_submit_wait(node->client, service, "+", 1, NULL, &event));
  return expect(event, RAFTCS_OK);
}

static inline const char* admin(node_t* node, const char* verb, const char* args,
                                raftcs_status_t status) {
  raftcs_event_t* event = NULL;
  OK(raftcs_server_admin_wait(node->server, verb, args, &event));
  return expect(event, status);
}

/* Fails unless the node's own replica answers. */
static inline uint64_t read_count(node_t* node, int32_t consistency) {
  const raftcs_call_options_t options = {.struct_size = sizeof options, .consistency = consistency};
  raftcs_event_t* event = NULL;
  counter_t seen;
  OK(raftcs_client_query_wait(node->client, "counter", NULL, 0, &options, &event));
  memcpy(&seen, expect(event, RAFTCS_OK), sizeof seen);
  assert_ptr_equal(seen.node, node);
  return seen.count;
}

#endif
