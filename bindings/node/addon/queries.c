// queries.c: blocking queries and live queries.
#include "client.h"
#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "values.h"

// From timeoutMs, consistency, maxAgeMs, minIndex and declaration.
static raftcs_call_options_t query_options_of(napi_env env, napi_value* in) {
  return (raftcs_call_options_t){
      .struct_size = sizeof(raftcs_call_options_t),
      .timeout_ms = (int64_t)double_of(env, in[0]),
      .consistency = (int32_t)uint_of(env, in[1]),
      .max_age_ms = (int64_t)double_of(env, in[2]),
      .min_index = (uint64_t)double_of(env, in[3]),
      .declaration = declaration_of(env, in[4]),
  };
}

// Destroys the event. Returns {status, outcome, appCode, retryAfterMs, index, data, text}, or only
// the data of a reply without a code, unless the caller needs its index.
static napi_value take_reply(napi_env env, raftcs_event_t* event, bool needs_index) {
  raftcs_event_info_t reply = {.struct_size = sizeof reply};
  api.raftcs_event_info(event, &reply);
  const field_t fields[] = {{"status", reply.status},
                            {"outcome", reply.outcome},
                            {"appCode", reply.app_code},
                            {"retryAfterMs", reply.retry_after_ms},
                            {"index", (double)reply.index}};
  napi_value made = reply.status == RAFTCS_OK && reply.app_code == 0 && !needs_index
                        ? buffer(env, (raftcs_packed_t){.data = reply.data, .len = reply.data_len})
                        : message_of(env, fields, sizeof fields / sizeof fields[0], reply.data,
                                     reply.data_len, reply.text);
  api.raftcs_event_destroy_batch(&event, 1);
  return made;
}

// queryWait(client, run, codeId, service, payload, timeoutMs, consistency, maxAgeMs, minIndex,
// declaration, needsIndex): as take_reply(). A query that is not accepted gives a status.
static napi_value query_wait(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  char service[kServiceBytes];
  if (!service_name_of(env, in[3], service)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  const raftcs_packed_t payload = packed_of(env, in[4]);
  const raftcs_call_options_t options = query_options_of(env, &in[5]);
  const struct thread_state outer = here;
  here = (struct thread_state){.env = env, .run = in[1], .code_id = double_of(env, in[2])};
  raftcs_event_t* event = NULL;
  const raftcs_status_t status = api.raftcs_client_query_wait(self->client, service, payload.data,
                                                              payload.len, &options, &event);
  here = outer;
  if (status != RAFTCS_OK) return number(env, status);
  return take_reply(env, event, uint_of(env, in[10]) != 0);
}

// watch(client, service, payload, timeoutMs, consistency, maxAgeMs, minIndex, declaration, repeat):
// the watch's number, above 0, or a status.
static napi_value watch_create(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  char service[kServiceBytes];
  if (!service_name_of(env, in[1], service)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  const raftcs_packed_t payload = packed_of(env, in[2]);
  raftcs_call_options_t options = query_options_of(env, &in[3]);
  if (uint_of(env, in[8]) != 0) options.flags = RAFTCS_CALL_REPEAT;
  uint64_t watch = 0;
  const raftcs_status_t status =
      api.raftcs_client_watch(self->client, service, payload.data, payload.len, &options, &watch);
  return number(env, status == RAFTCS_OK ? (double)watch : status);
}

// watchNext(client, watch, tag, timeoutMs): the operation's number, above 0, or a status.
static napi_value watch_next(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  uint64_t op_id = 0;
  const raftcs_status_t status = api.raftcs_client_watch_next(
      self->client, (uint64_t)double_of(env, in[1]), (uint64_t)double_of(env, in[2]),
      (int64_t)double_of(env, in[3]), &op_id);
  return number(env, status == RAFTCS_OK ? (double)op_id : status);
}

// watchWait(client, watch, timeoutMs): as take_reply(), or a status.
static napi_value watch_wait(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  raftcs_event_t* event = NULL;
  const raftcs_status_t status = api.raftcs_client_watch_next_wait(
      self->client, (uint64_t)double_of(env, in[1]), (int64_t)double_of(env, in[2]), &event);
  return status == RAFTCS_OK ? take_reply(env, event, true) : number(env, status);
}

// unwatch(client, watch)
static napi_value watch_close(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  const uint64_t watch = (uint64_t)double_of(env, in[1]);
  return number(env, api.raftcs_client_unwatch(self->client, watch));
}

const export_t queries_exports[] = {
    {.name = "queryWait", .run = query_wait}, {.name = "watch", .run = watch_create},
    {.name = "watchNext", .run = watch_next}, {.name = "watchWait", .run = watch_wait},
    {.name = "unwatch", .run = watch_close},  {.name = NULL},
};
