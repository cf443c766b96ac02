// table_harness.c: runs a table service without a cluster, for table_harness.js.
//
// The first two arguments of a call are the harness and the function that runs its methods.
#include <stdlib.h>

#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "table_type.h"
#include "values.h"

typedef struct {
  raftcs_harness_t* handle;
  table_type_t* type;
} harness_t;

static void close_harness(harness_t* self) {
  api.raftcs_harness_close(self->handle);
  free_type(self->type);
  *self = (harness_t){0};
}

static void finalize_harness(napi_env env, void* self, void* hint) {
  (void)env;
  (void)hint;
  close_harness(self);
  free(self);
}

static raftcs_harness_t* enter_harness(napi_env env, napi_value* in) {
  harness_t* self = external_of(env, in[0]);
  here.env = env;
  here.run = in[1];
  return self->handle;
}

static napi_value harness_create(napi_env env, napi_value* in) {
  (void)in;
  harness_t* self = calloc(1, sizeof *self);
  napi_value made = NULL;
  if (self != NULL && napi_create_external(env, self, finalize_harness, NULL, &made) == napi_ok)
    return made;
  free(self);
  return fail(env, "out of memory");
}

// deploy(harness, run, declarations): the first deployment opens it.
static napi_value harness_deploy(napi_env env, napi_value* in) {
  harness_t* self = external_of(env, in[0]);
  table_type_t* made = new_type(env, in[2]);
  if (made == NULL) return NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = self->handle == NULL
                                     ? api.raftcs_harness_open(&made->type, &self->handle, &error)
                                     : api.raftcs_harness_deploy(self->handle, &made->type, &error);
  free_type(status == RAFTCS_OK ? self->type : made);
  if (status == RAFTCS_OK) self->type = made;
  return outcome(env, status, error, NULL);
}

// useSession(harness, run, session, caller)
static napi_value harness_use_session(napi_env env, napi_value* in) {
  char* caller = copy_text(env, in[3]);
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      caller == NULL
          ? RAFTCS_ERR_INVALID_ARGUMENT
          : api.raftcs_harness_use_session(enter_harness(env, in),
                                           (uintptr_t)pointer_of(env, in[2]), caller, &error);
  free(caller);
  return outcome(env, status, error, NULL);
}

// useUser(harness, run, user)
static napi_value harness_use_user(napi_env env, napi_value* in) {
  char* user = copy_text(env, in[2]);
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      user == NULL ? RAFTCS_ERR_INVALID_ARGUMENT
                   : api.raftcs_harness_use_user(enter_harness(env, in), user, &error);
  free(user);
  return outcome(env, status, error, NULL);
}

// useCapabilities(harness, run, capabilities)
static napi_value harness_use_capabilities(napi_env env, napi_value* in) {
  char* capabilities = copy_text(env, in[2]);
  if (capabilities == NULL) return fail(env, "useCapabilities() takes a string such as 'zone=eu'");
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_harness_use_capabilities(enter_harness(env, in), capabilities, &error);
  free(capabilities);
  return outcome(env, status, error, NULL);
}

static napi_value harness_end_session(napi_env env, napi_value* in) {
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = api.raftcs_harness_end_session(
      enter_harness(env, in), (uintptr_t)pointer_of(env, in[2]), &error);
  return outcome(env, status, error, NULL);
}

// From the declaration and `repeat`, which follow the payload.
static raftcs_status_t set_call_options(napi_env env, napi_value* in) {
  return api.raftcs_harness_set_call_options(enter_harness(env, in), declaration_of(env, in[4]),
                                             uint_of(env, in[5]) != 0 ? RAFTCS_CALL_REPEAT : 0);
}

// call(harness, run, isQuery, payload, declaration): {appCode, data}
static napi_value harness_call(napi_env env, napi_value* in) {
  const raftcs_packed_t call = packed_of(env, in[3]);
  raftcs_packed_t reply = {0};
  int32_t code = 0;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = set_call_options(env, in);
  if (status == RAFTCS_OK)
    status = api.raftcs_harness_call(enter_harness(env, in), uint_of(env, in[2]), call.data,
                                     call.len, &code, &reply.data, &reply.len, &error);
  if (status != RAFTCS_OK) return outcome(env, status, error, NULL);
  return message_of(env, &(field_t){.name = "appCode", .value = code}, 1, reply.data, reply.len,
                    NULL);
}

// setTime(harness, run, wallMs)
static napi_value harness_set_time(napi_env env, napi_value* in) {
  int64_t wall_ms = -1;
  napi_get_value_int64(env, in[2], &wall_ms);
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_harness_set_time(enter_harness(env, in), wall_ms, &error);
  return outcome(env, status, error, NULL);
}

static napi_value harness_advance(napi_env env, napi_value* in) {
  int64_t ms = -1;
  napi_get_value_int64(env, in[2], &ms);
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = api.raftcs_harness_advance(enter_harness(env, in), ms, &error);
  return outcome(env, status, error, NULL);
}

// nextPush(harness, run): {session, data}, or undefined.
static napi_value harness_next_push(napi_env env, napi_value* in) {
  uint64_t session = 0;
  raftcs_packed_t data = {0};
  if (api.raftcs_harness_next_push(enter_harness(env, in), &session, &data.data, &data.len))
    return NULL;
  napi_value made = message_of(env, NULL, 0, data.data, data.len, NULL);
  napi_set_named_property(env, made, "session", natural(env, session));
  return made;
}

// nextMessage(harness): {isFailure, data}, or undefined.
static napi_value harness_next_message(napi_env env, napi_value* in) {
  const harness_t* self = external_of(env, in[0]);
  uint32_t is_failure = 0;
  const char* data = NULL;
  size_t length = 0;
  if (self->handle == NULL ||
      api.raftcs_harness_next_message(self->handle, &is_failure, &data, &length) != RAFTCS_OK)
    return NULL;
  return message_of(env, &(field_t){.name = "isFailure", .value = is_failure}, 1, data, length,
                    NULL);
}

static napi_value harness_close(napi_env env, napi_value* in) {
  close_harness(external_of(env, in[0]));
  return NULL;
}

// harnessWatchNext(harness, run, state, payload, declaration, repeat): {appCode, data}. `state` is
// a BigUint64Array.
static napi_value harness_watch_next(napi_env env, napi_value* in) {
  void* state = NULL;
  napi_get_typedarray_info(env, in[2], NULL, NULL, &state, NULL, NULL);
  const raftcs_packed_t call = packed_of(env, in[3]);
  raftcs_packed_t reply = {0};
  int32_t code = 0;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = set_call_options(env, in);
  if (status == RAFTCS_OK)
    status = api.raftcs_harness_watch_next(enter_harness(env, in), state, call.data, call.len,
                                           &code, &reply.data, &reply.len, &error);
  if (status != RAFTCS_OK) return outcome(env, status, error, NULL);
  return message_of(env, &(field_t){.name = "appCode", .value = code}, 1, reply.data, reply.len,
                    NULL);
}

const export_t table_harness_exports[] = {
    {.name = "newHarness", .run = harness_create},
    {.name = "deploy", .run = harness_deploy},
    {.name = "useSession", .run = harness_use_session},
    {.name = "useUser", .run = harness_use_user},
    {.name = "useCapabilities", .run = harness_use_capabilities},
    {.name = "endSession", .run = harness_end_session},
    {.name = "call", .run = harness_call},
    {.name = "setTime", .run = harness_set_time},
    {.name = "advance", .run = harness_advance},
    {.name = "nextPush", .run = harness_next_push},
    {.name = "nextMessage", .run = harness_next_message},
    {.name = "closeHarness", .run = harness_close},
    {.name = "harnessWatchNext", .run = harness_watch_next},
    {.name = NULL},
};
