// watch_calls.h: the part of table_calls.h for live queries.

#include "raftcs_watch.h"

// Release 0.5 lacks them.
#define WATCH_FUNCTIONS(X)         \
  X(raftcs_client_watch)           \
  X(raftcs_client_watch_next)      \
  X(raftcs_client_watch_next_wait) \
  X(raftcs_client_unwatch)         \
  X(raftcs_harness_watch_next)

static struct {
#define X(name) __typeof__(&name) name;
  WATCH_FUNCTIONS(X)
#undef X
} watch_api;

static const char kNoWatches[] = "this libraftcs has no live queries: install one after 0.5";

static void load_watches(void* library) {
#define X(name) *(void**)&watch_api.name = dlsym(library, #name);
  WATCH_FUNCTIONS(X)
#undef X
}

// watch(client, service, payload, timeoutMs, stale, maxAgeMs, minIndex, declaration): the watch's
// number, above 0, or a status.
static napi_value watch_create(napi_env env, napi_value* in) {
  if (watch_api.raftcs_client_watch == NULL) return fail(env, kNoWatches);
  const client_t* self = external_of(env, in[0]);
  char service[kServiceBytes];
  if (!service_name_of(env, in[1], service)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  const raftcs_packed_t payload = packed_of(env, in[2]);
  const raftcs_call_options_t options = query_options_of(env, &in[3]);
  uint64_t watch = 0;
  const raftcs_status_t status = watch_api.raftcs_client_watch(self->client, service, payload.data,
                                                               payload.len, &options, &watch);
  return number(env, status == RAFTCS_OK ? (double)watch : status);
}

// watchNext(client, watch, tag, timeoutMs): the operation's number, above 0, or a status.
static napi_value watch_next(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  uint64_t op_id = 0;
  const raftcs_status_t status = watch_api.raftcs_client_watch_next(
      self->client, (uint64_t)double_of(env, in[1]), (uint64_t)double_of(env, in[2]),
      (int64_t)double_of(env, in[3]), &op_id);
  return number(env, status == RAFTCS_OK ? (double)op_id : status);
}

// watchWait(client, watch, timeoutMs): as take_reply(), or a status.
static napi_value watch_wait(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  raftcs_event_t* event = NULL;
  const raftcs_status_t status = watch_api.raftcs_client_watch_next_wait(
      self->client, (uint64_t)double_of(env, in[1]), (int64_t)double_of(env, in[2]), &event);
  return status == RAFTCS_OK ? take_reply(env, event, true) : number(env, status);
}

// unwatch(client, watch)
static napi_value watch_close(napi_env env, napi_value* in) {
  const client_t* self = external_of(env, in[0]);
  const uint64_t watch = (uint64_t)double_of(env, in[1]);
  return number(env, watch_api.raftcs_client_unwatch(self->client, watch));
}

// harnessWatchNext(harness, run, state, payload): {appCode, data}. `state` is a BigUint64Array.
static napi_value harness_watch_next(napi_env env, napi_value* in) {
  if (watch_api.raftcs_harness_watch_next == NULL) return fail(env, kNoWatches);
  void* state = NULL;
  napi_get_typedarray_info(env, in[2], NULL, NULL, &state, NULL, NULL);
  const raftcs_packed_t call = packed_of(env, in[3]);
  raftcs_packed_t reply = {0};
  int32_t code = 0;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = watch_api.raftcs_harness_watch_next(
      enter_harness(env, in), state, call.data, call.len, &code, &reply.data, &reply.len, &error);
  if (status != RAFTCS_OK) return outcome(env, status, error, NULL);
  return message_of(env, &(field_t){"appCode", code}, 1, reply.data, reply.len, NULL);
}
