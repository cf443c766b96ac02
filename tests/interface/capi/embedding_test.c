/* The embedded server: local reads, forwarded admin calls, joining, leadership and metrics. */
#include "embedded_node.h"

static node_t nodes[3];

static void write_and_read_everywhere(void) {
  for (uint64_t count = 1; count <= 12; ++count) {
    submit(&nodes[count % 3], "counter");
    assert_int_equal(read_count(&nodes[count % 3], RAFTCS_OWN_WRITES), count);
    for (int i = 0; i < 3; ++i) {
      assert_int_equal(read_count(&nodes[i], RAFTCS_LINEARIZABLE), count);
      assert_int_equal(read_count(&nodes[i], RAFTCS_STALE), count);
    }
  }
}

static void reads_are_local_with_and_without_a_majority(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  for (int i = 0; i < 3; ++i) start(&nodes[i]);
  write_and_read_everywhere();
  stop(&nodes[1]);
  stop(&nodes[2]);
  EVENTUALLY(info_of(&nodes[0]).leader == 0);
  const raftcs_call_options_t brief = {.struct_size = sizeof brief, .timeout_ms = 200};
  raftcs_event_t* event = NULL;
  OK(raftcs_client_query_wait(nodes[0].client, "counter", NULL, 0, &brief, &event));
  expect(event, RAFTCS_ERR_TIMED_OUT);
  assert_int_equal(read_count(&nodes[0], RAFTCS_STALE), 12);
  assert_int_equal(read_count(&nodes[0], RAFTCS_OWN_WRITES), 12);
  raftcs_client_destroy(nodes[0].client); /* its successor cannot open a session yet */
  OK(raftcs_server_client(nodes[0].server, NULL, NULL, 0, &nodes[0].client, NULL));
  OK(raftcs_client_open(nodes[0].client));
  assert_int_equal(read_count(&nodes[0], RAFTCS_STALE), 12);
  assert_int_equal(read_count(&nodes[0], RAFTCS_OWN_WRITES), 12);
  start(&nodes[1]);
  for (int i = 0; i < 2; ++i) assert_int_equal(read_count(&nodes[i], RAFTCS_LINEARIZABLE), 12);
  destroy(cluster, nodes, 3);
}

static void the_first_reads_wait_for_the_bootstrap(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 2);
  start(&nodes[0]);
  const raftcs_call_options_t stale = {
      .struct_size = sizeof stale, .timeout_ms = 500, .consistency = RAFTCS_STALE};
  raftcs_event_t* event = NULL;
  OK(raftcs_client_query_wait(nodes[0].client, "counter", NULL, 0, &stale, &event));
  expect(event, RAFTCS_ERR_TIMED_OUT);
  start(&nodes[1]);
  for (int i = 0; i < 2; ++i) assert_int_equal(read_count(&nodes[i], RAFTCS_STALE), 0);
  destroy(cluster, nodes, 2);
}

static void queries_never_move_to_another_member(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  for (int i = 0; i < 3; ++i) start(&nodes[i]);
  assert_int_equal(read_count(&nodes[0], RAFTCS_LINEARIZABLE), 0);
  raftcs_server_destroy(nodes[0].server);
  submit(&nodes[0], "counter");
  const raftcs_call_options_t stale = {
      .struct_size = sizeof stale, .timeout_ms = 500, .consistency = RAFTCS_STALE};
  raftcs_event_t* event = NULL;
  OK(raftcs_client_query_wait(nodes[0].client, "counter", NULL, 0, &stale, &event));
  expect(event, RAFTCS_ERR_TIMED_OUT);
  create(&nodes[0]);
  OK(raftcs_server_start(nodes[0].server, NULL));
  assert_int_equal(read_count(&nodes[0], RAFTCS_LINEARIZABLE), 1);
  destroy(cluster, nodes, 3);
}

/* Each node gets a key in its own data directory's parent, and `roles`. */
static void use_keys(const char* roles) {
  char allow[512], path[512], key[41];
  snprintf(allow, sizeof allow, "%s.allow", get(&nodes[0], "server.data"));
  FILE* list = fopen(allow, "w");
  assert_non_null(list);
  for (int i = 0; i < 3; ++i) {
    OK(raftcs_make_keys(get(&nodes[i], "server.data"), NULL));
    snprintf(path, sizeof path, "%s.pub", get(&nodes[i], "server.data"));
    FILE* file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%40s", key), 1);
    fclose(file);
    fprintf(list, "%s node%d %s\n", key, i, roles);
    snprintf(path, sizeof path, "%s.key", get(&nodes[i], "server.data"));
    set(&nodes[i], "security.key", path);
    set(&nodes[i], "security.allow", allow);
  }
  fclose(list);
}

static void leader_verbs_are_forwarded_with_the_servers_key(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  use_keys("peer,read,write,admin");
  for (int i = 0; i < 3; ++i) start(&nodes[i]);
  write_and_read_everywhere();
  for (int i = 0; i < 3; ++i) {
    char args[64];
    snprintf(args, sizeof args, "{\"name\":\"c%d\",\"type\":\"test.counter\"}", i);
    OK(raftcs_server_admin(nodes[i].server, 7, "service_create", args));
    raftcs_event_t* reply = next_of(nodes[i].queue, RAFTCS_EVENT_ADMIN_REPLY);
    assert_int_equal(raftcs_event_tag(reply), 7);
    assert_non_null(strstr(expect(reply, RAFTCS_OK), "test.counter"));
    admin(&nodes[i], "service_drop", "{\"name\":\"none\"}", RAFTCS_ERR_NOT_FOUND);
  }
  destroy(cluster, nodes, 3);
}

static void the_peer_role_grants_no_client_rights(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  use_keys("peer");
  for (int i = 0; i < 3; ++i) start(&nodes[i]);
  assert_int_equal(raftcs_client_wait_connected(nodes[0].client, PATIENCE_MS),
                   RAFTCS_ERR_SESSION_REJECTED);
  assert_int_equal(raftcs_server_join(nodes[0].server, 0, PATIENCE_MS, NULL),
                   RAFTCS_ERR_PERMISSION_DENIED);
  destroy(cluster, nodes, 3);
}

static void forwarded_calls_are_bounded_and_end_before_closed(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  start(&nodes[0]);
  assert_int_equal(raftcs_server_join(nodes[0].server, 0, 100, NULL), RAFTCS_ERR_TIMED_OUT);
  for (int i = 0; i < 16; ++i) OK(raftcs_server_admin(nodes[0].server, 0, "level_raise", NULL));
  admin(&nodes[0], "level_raise", NULL, RAFTCS_ERR_BUSY);
  stop(&nodes[0]);
  for (int i = 0; i < 16; ++i)
    expect(next_of(nodes[0].queue, RAFTCS_EVENT_ADMIN_REPLY), RAFTCS_ERR_CLOSED);
  expect(next_of(nodes[0].queue, RAFTCS_EVENT_CLOSED), RAFTCS_OK);
  destroy(cluster, nodes, 3);
}

static void join(node_t* node, uint32_t flags, const char* standing) {
  raftcs_error_t* error = NULL;
  if (raftcs_server_join(node->server, flags, PATIENCE_MS, &error))
    fail_msg("%s", raftcs_error_text(error));
  assert_non_null(strstr(admin(node, "status", NULL, RAFTCS_OK), standing));
}

static void join_is_idempotent(void** state) {
  (void)state;
  const char *voter = "\"standing\":\"voter\"", *learner = "\"standing\":\"learner\"";
  raftcs_test_cluster_t* cluster = configure(nodes, 3);
  for (int i = 0; i < 3; ++i) set(&nodes[i], "server.cluster", "");
  for (int i = 1; i < 3; ++i) set(&nodes[i], "server.join", get(&nodes[0], "server.client_listen"));
  start(&nodes[0]);
  join(&nodes[0], 0, voter);
  submit(&nodes[0], "counter");
  start(&nodes[1]);
  for (int i = 0; i < 2; ++i) join(&nodes[1], RAFTCS_JOIN_LEARNER, learner);
  assert_int_equal(read_count(&nodes[1], RAFTCS_LINEARIZABLE), 1);
  for (int i = 0; i < 2; ++i) join(&nodes[1], 0, voter);
  join(&nodes[1], RAFTCS_JOIN_LEARNER, voter);

  set(&nodes[2], "server.id", "2");
  start(&nodes[2]);
  assert_int_equal(raftcs_server_join(nodes[2].server, 0, PATIENCE_MS, NULL),
                   RAFTCS_ERR_ALREADY_EXISTS);
  stop(&nodes[2]);
  admin(&nodes[0], "member_change", "{\"changes\":[{\"do\":\"remove\",\"id\":2}]}", RAFTCS_OK);
  assert_int_equal(raftcs_server_join(nodes[1].server, 0, PATIENCE_MS, NULL),
                   RAFTCS_ERR_NOT_MEMBER);
  destroy(cluster, nodes, 3);
}

static uint64_t next_leadership(node_t* node, int32_t starts) {
  raftcs_event_t* event = next_of(node->queue, RAFTCS_EVENT_LEADERSHIP);
  const uint64_t term = raftcs_event_op_id(event);
  assert_int_equal(raftcs_event_app_code(event), starts);
  raftcs_event_destroy(event);
  return term;
}

static void leadership_events_alternate_and_carry_the_term(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 2);
  start(&nodes[0]);
  start(&nodes[1]);
  submit(&nodes[0], "counter");
  EVENTUALLY(info_of(&nodes[0]).leads || info_of(&nodes[1]).leads);
  node_t* first = &nodes[info_of(&nodes[1]).leads];
  node_t* second = &nodes[first == nodes];
  for (int i = 0; i < 2; ++i) OK(raftcs_server_watch_leadership(nodes[i].server));
  const uint64_t term = next_leadership(first, 1);
  assert_int_equal(term, info_of(first).term);
  admin(first, "drain", NULL, RAFTCS_OK);
  assert_int_equal(next_leadership(first, 0), term);
  const uint64_t next_term = next_leadership(second, 1);
  assert_true(next_term > term);
  stop(second);
  assert_int_equal(next_leadership(second, 0), next_term);
  expect(next_of(second->queue, RAFTCS_EVENT_CLOSED), RAFTCS_OK);
  destroy(cluster, nodes, 2);
}

static void metrics_need_no_port(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 1);
  start(&nodes[0]);
  submit(&nodes[0], "counter");
  assert_non_null(strstr(admin(&nodes[0], "metrics", NULL, RAFTCS_OK), "\\nraftcs_sessions 1\\n"));
  destroy(cluster, nodes, 1);
}

static raftcs_status_t waits[4];

static void try_to_wait(node_t* node) {
  raftcs_event_t* event = NULL;
  waits[0] = raftcs_client_submit_wait(node->client, "counter", NULL, 0, NULL, &event);
  waits[1] = raftcs_client_query_wait(node->client, "counter", NULL, 0, NULL, &event);
  waits[2] = raftcs_server_admin_wait(node->server, "services", NULL, &event);
  waits[3] = raftcs_server_join(node->server, 0, -1, NULL);
}

static void waiting_inside_apply_is_refused(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = configure(nodes, 1);
  nodes[0].on_apply = try_to_wait;
  start(&nodes[0]);
  submit(&nodes[0], "counter");
  destroy(cluster, nodes, 1);
  for (int i = 0; i < 4; ++i) assert_int_equal(waits[i], RAFTCS_ERR_WRONG_THREAD);
}

static void misuse_is_reported_and_test_data_is_removed(void** state) {
  (void)state;
  raftcs_test_cluster_t* cluster = NULL;
  assert_int_equal(raftcs_test_cluster_create(0, &cluster, NULL), RAFTCS_ERR_INVALID_ARGUMENT);
  cluster = configure(nodes, 1);
  assert_int_equal(raftcs_test_cluster_configure(cluster, 1, nodes[0].config),
                   RAFTCS_ERR_INVALID_ARGUMENT);
  create(&nodes[0]);
  assert_int_equal(raftcs_server_client(nodes[0].server, NULL, NULL, 0, &nodes[0].client, NULL),
                   RAFTCS_ERR_BAD_STATE);
  assert_int_equal(raftcs_server_join(nodes[0].server, 0, 0, NULL), RAFTCS_ERR_BAD_STATE);
  assert_int_equal(raftcs_server_join(nodes[0].server, 2, 0, NULL), RAFTCS_ERR_UNSUPPORTED);
  start(&nodes[0]);
  char data[512];
  snprintf(data, sizeof data, "%s", get(&nodes[0], "server.data"));
  assert_int_equal(access(data, F_OK), 0);
  destroy(cluster, nodes, 1);
  assert_int_equal(access(data, F_OK), -1);
}

/* Only an empty queue tells the library that this thread has run its callbacks. */
static void a_query_leaves_although_its_callback_never_returns(void** state) {
  (void)state;
  enum { BATCH = 32, ROUNDS = 40 };
  raftcs_test_cluster_t* cluster = configure(nodes, 1);
  start(&nodes[0]);
  raftcs_queue_t* queue = new_queue();
  raftcs_client_t* client = NULL;
  OK(raftcs_server_client(nodes[0].server, NULL, queue, 0, &client, NULL));
  OK(raftcs_client_open(client));
  size_t started = 0, answered = 0;
  for (int round = 0; round < ROUNDS; ++round) {
    for (int i = round % 2 == 0 ? BATCH : 1; i > 0; --i, ++started)
      OK(raftcs_client_query(client, "counter", 0, NULL, 0, NULL, NULL));
    while (answered < started) {
      /* A nap would outlast the wait of the next query. */
      for (const time_t end = time(NULL) + PATIENCE_MS / 1000; raftcs_queue_length(queue) == 0;)
        assert_true(time(NULL) < end);
      raftcs_event_t* events[BATCH];
      size_t count = 0;
      OK(raftcs_queue_next_batch(queue, 0, events, BATCH, &count));
      for (size_t i = 0; i < count; ++i) {
        if (raftcs_event_kind(events[i]) == RAFTCS_EVENT_QUERY_REPLY) {
          OK(raftcs_event_status(events[i]));
          ++answered;
        }
        raftcs_event_destroy(events[i]);
      }
    }
  }
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
  destroy(cluster, nodes, 1);
}

int main(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(reads_are_local_with_and_without_a_majority),
      cmocka_unit_test(the_first_reads_wait_for_the_bootstrap),
      cmocka_unit_test(queries_never_move_to_another_member),
      cmocka_unit_test(leader_verbs_are_forwarded_with_the_servers_key),
      cmocka_unit_test(the_peer_role_grants_no_client_rights),
      cmocka_unit_test(forwarded_calls_are_bounded_and_end_before_closed),
      cmocka_unit_test(join_is_idempotent),
      cmocka_unit_test(leadership_events_alternate_and_carry_the_term),
      cmocka_unit_test(metrics_need_no_port),
      cmocka_unit_test(waiting_inside_apply_is_refused),
      cmocka_unit_test(a_query_leaves_although_its_callback_never_returns),
      cmocka_unit_test(misuse_is_reported_and_test_data_is_removed),
  };
  return cmocka_run_group_tests(tests, NULL, NULL);
}
