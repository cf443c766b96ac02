// operations.c: starts commands and queries, and takes their completions in batches.
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "exports.h"
#include "library.h"
#include "values.h"

// start(handle, isQuery, service, tag, payload, timeoutMs, consistency, name, same, maxAgeMs,
// minIndex, declaration): the operation's number, above 0, or a status.
static napi_value start(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  char service[kServiceBytes];
  size_t length = 0;
  void* payload = NULL;
  if (!service_name_of(env, in[2], service)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  if (!bytes_of(env, in[4], &payload, &length)) {
    return fail(env, "the payload must be a Buffer or Uint8Array");
  }
  raftcs_call_options_t options = {
      .struct_size = sizeof options,
      .timeout_ms = (int64_t)double_of(env, in[5]),
      .consistency = (int32_t)double_of(env, in[6]),
      .max_age_ms = (int64_t)double_of(env, in[9]),
      .min_index = (uint64_t)double_of(env, in[10]),
      .declaration = declaration_of(env, in[11]),
  };
  napi_valuetype type = napi_undefined;
  napi_typeof(env, in[7], &type);
  char* name = type == napi_undefined ? NULL : copy_text(env, in[7]);
  if (type != napi_undefined && name == NULL) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  options.name = name;
  void* same = NULL;
  if (bytes_of(env, in[8], &same, &options.same_len)) options.same = same;
  uint64_t tag = (uint64_t)double_of(env, in[3]);
  uint64_t op_id = 0;
  const bool is_query = double_of(env, in[1]) != 0;
  const raftcs_status_t status =
      is_query
          ? api.raftcs_client_query(self->client, service, tag, payload, length, &options, &op_id)
          : api.raftcs_client_submit(self->client, service, tag, payload, length, &options, &op_id);
  free(name);
  return number(env, status == RAFTCS_OK ? (double)op_id : status);
}

static napi_value cancel(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  return number(env, api.raftcs_client_cancel(self->client, (uint64_t)double_of(env, in[1])));
}

static napi_value set_current_push(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  const uint64_t id = (uint64_t)double_of(env, in[1]);
  return number(env, api.raftcs_client_set_current_push(self->client, id));
}

static napi_value hold_push(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  const uint64_t id = (uint64_t)double_of(env, in[1]);
  return number(env, api.raftcs_client_hold_push(self->client, id, (int32_t)double_of(env, in[2])));
}

static napi_value ack(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  return number(env, api.raftcs_client_ack(self->client, (uint64_t)double_of(env, in[1])));
}

// Returns a pipe, because Node.js cannot watch an eventfd, or a negative status.
static napi_value open_fd(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  int fd = -1;
  raftcs_status_t status = api.raftcs_queue_open_fd(self->queue, RAFTCS_FD_PIPE, &fd);
  return number(env, status == RAFTCS_OK ? fd : status);
}

// take(handle, rows): takes up to kBatch events. The Float64Array `rows` receives their count and
// then their numbers. The result is the size of the buffer for copyTaken(). No JavaScript value is
// created per event. The events of the previous take() count as delivered.
static napi_value take(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  void* memory = NULL;
  size_t room = 0;
  napi_get_typedarray_info(env, in[1], NULL, &room, &memory, NULL, NULL);
  double* rows = memory;
  if (room < kTakeNumbers) return fail(env, "too few rows");

  mark_delivered(self, self->count);
  self->count = 0;
  self->given = 0;
  raftcs_event_t** events = self->events;
  size_t count = 0, length = 0;
  rows[0] = 0;
  if (api.raftcs_queue_next_batch(self->queue, 0, events, kBatch, &count) != RAFTCS_OK ||
      count == 0) {
    return NULL;
  }
  for (size_t i = 0; i < count; ++i) {
    raftcs_event_info_t event = {.struct_size = sizeof event};
    api.raftcs_event_info(events[i], &event);
    size_t text_length = strlen(event.text);
    const double row[kColumns] = {
        event.kind,          event.status,         event.outcome,
        event.app_code,      event.retry_after_ms, (double)event.tag,
        (double)event.op_id, (double)event.index,  (double)event.data_len,
        (double)text_length,
    };
    memcpy(&rows[1 + i * kColumns], row, sizeof row);
    length += event.data_len + text_length;
  }
  rows[0] = (double)count;
  self->count = count;
  return number(env, (double)length);
}

// copyTaken(handle, buffer): copies the data and message of each event of the last take() in turn.
static napi_value copy_taken(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  void* bytes = NULL;
  size_t room = 0, at = 0;
  bytes_of(env, in[1], &bytes, &room);
  for (size_t i = self->given; i < self->count; ++i) {
    raftcs_event_info_t event = {.struct_size = sizeof event};
    api.raftcs_event_info(self->events[i], &event);
    const size_t text_length = strlen(event.text);
    if (event.data_len + text_length > room - at) return fail(env, "the buffer is too small");
    if (event.data_len > 0) memcpy((char*)bytes + at, event.data, event.data_len);
    at += event.data_len;
    if (text_length > 0) memcpy((char*)bytes + at, event.text, text_length);
    at += text_length;
  }
  return NULL;
}

// given(handle, count): the first `count` events of the last take() have been delivered.
static napi_value given(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  mark_delivered(self, (size_t)double_of(env, in[1]));
  return NULL;
}

const export_t operations_exports[] = {
    {.name = "start", .run = start},
    {.name = "cancel", .run = cancel},
    {.name = "ack", .run = ack},
    {.name = "openFd", .run = open_fd},
    {.name = "take", .run = take},
    {.name = "copyTaken", .run = copy_taken},
    {.name = "given", .run = given},
    {.name = "setCurrentPush", .run = set_current_push},
    {.name = "holdPush", .run = hold_push},
    {.name = NULL},
};
