/* The C client of ../breadth.py. The library decodes on demand, so this reads every field. */
#include <inttypes.h>
#include <raftcs_call.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char bytes[1000000];

static void set_arguments(raftcs_value_t* arguments, const char* name) {
  if (strcmp(name, "put_one") == 0) raftcs_set_int(arguments, "value", 1);
  if (strcmp(name, "put_bytes") == 0) raftcs_set_bytes(arguments, "value", bytes, sizeof bytes);
  if (strcmp(name, "kv_put") == 0) {
    raftcs_set_bytes(arguments, "key", "key", 3);
    raftcs_set_bytes(arguments, "value", bytes, 256);
  }
  if (strcmp(name, "put_scalars") != 0 && strcmp(name, "put_records") != 0) return;
  raftcs_value_t* list = raftcs_field(arguments, "value");
  raftcs_set_empty(list, NULL);
  if (strcmp(name, "put_scalars") == 0) {
    for (int i = 0; i < 100000; ++i) raftcs_set_int(raftcs_append(list), NULL, i);
    return;
  }
  for (int i = 0; i < 10000; ++i) {
    raftcs_value_t* added = raftcs_append(list);
    raftcs_set_int(added, "id", i);
    raftcs_set_int(added, "branch", i % 100);
    raftcs_set_int(added, "opened", 1700000000);
    raftcs_set_int(added, "cents", 1000000);
    raftcs_set_str(added, "owner", "xxxxxxxxxxxxxxxx");
    raftcs_set_str(added, "email", "xxxxxxxxxxxxxxxxxxxxxxxx");
  }
}

static bool is_account(raftcs_value_t* found, int64_t id) {
  return raftcs_get_int(found, "id") == id && raftcs_get_int(found, "branch") == id % 100 &&
         raftcs_get_int(found, "opened") > 0 && raftcs_get_int(found, "cents") > 0 &&
         *raftcs_get_str(found, "owner") == 'x' && *raftcs_get_str(found, "email") == 'x';
}

static int64_t items_in(raftcs_value_t* result, const char* name) {
  int64_t items = 0;
  size_t size = 0;
  if (strcmp(name, "get_scalars") == 0)
    for (auto each = raftcs_scan(result); raftcs_next(each);)
      items += raftcs_get_int(each, NULL) == items;
  else if (strcmp(name, "get_records") == 0)
    for (auto each = raftcs_scan(result); raftcs_next(each);) items += is_account(each, items);
  else if (strcmp(name, "get_bytes") == 0)
    raftcs_get_bytes(result, NULL, &size);
  else if (strcmp(name, "kv_put") == 0)
    items = raftcs_get_int(result, "version") > 0;
  else
    items = raftcs_get_int(result, NULL);
  return items + (int64_t)size;
}

static void check(raftcs_call_t* call) {
  if (raftcs_call_status(call) == RAFTCS_OK) return;
  fprintf(stderr, "%s\n", raftcs_call_text(call));
  exit(1);
}

static int64_t run(raftcs_call_t* call, raftcs_queue_t* queue, const char* name, int in_flight,
                   int count) {
  int64_t items = 0;
  for (int sent = 0, done = 0; done < count; ++done) {
    for (; sent < count && sent - done < in_flight; ++sent) {
      set_arguments(raftcs_call_arguments(call), name);
      in_flight == 1 ? raftcs_call_invoke(call, NULL) : raftcs_call_submit(call, 1, NULL, NULL);
      check(call);
    }
    for (bool is_done = in_flight == 1; !is_done;) {
      raftcs_event_t* event = NULL;
      raftcs_queue_next(queue, -1, &event);
      is_done = raftcs_event_tag(event) == 1;
      if (is_done) raftcs_call_complete(call, event);
      raftcs_event_destroy(event);
    }
    items += items_in(raftcs_call_result(call), name);
    check(call);
  }
  return items;
}

int main(void) {
  raftcs_config_t* config = NULL;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = NULL;
  if (raftcs_config_create(&config) || raftcs_queue_create(NULL, &queue) ||
      raftcs_config_set(config, "client.endpoints", getenv("RAFTCS_ENDPOINTS"), NULL) ||
      raftcs_config_set(config, "client.request.timeout_ms", "60000", NULL) ||
      raftcs_client_create(config, queue, 0, &client, NULL) || raftcs_client_open(client))
    return 1;
  char name[16], prepared[16] = "";
  raftcs_call_t* call = NULL;
  for (int in_flight, count; scanf("%15s %d %d", name, &in_flight, &count) == 3; fflush(stdout)) {
    if (strcmp(name, prepared) != 0) {
      const bool is_kv = strcmp(strcpy(prepared, name), "kv_put") == 0;
      raftcs_call_destroy(call);
      call = raftcs_call_prepare(client, is_kv ? "kv" : "breadth", is_kv ? "put" : name);
    }
    printf("%" PRId64 "\n", run(call, queue, name, in_flight, count));
  }
  raftcs_call_destroy(call);
  raftcs_disconnect(client);
  return 0;
}
