// client.c: see client.h.
#include "client.h"

#include <stdlib.h>

#include "config.h"
#include "exports.h"
#include "library.h"
#include "values.h"

void mark_delivered(client_t* self, size_t count) {
  if (count > self->count) count = self->count;
  if (count <= self->given) return;
  api.raftcs_event_destroy_batch(self->events + self->given, count - self->given);
  self->given = count;
}

static void destroy_handle(client_t* self) {
  mark_delivered(self, self->count);
  api.raftcs_client_destroy(self->client);
  api.raftcs_queue_destroy(self->queue);
  self->client = NULL;
  self->queue = NULL;
}

void finalize_client(napi_env env, void* data, void* hint) {
  (void)env;
  (void)hint;
  destroy_handle(data);
  free(data);
}

// create([name, value, ...]): a handle, or [status, message].
static napi_value create(napi_env env, napi_value* in) {
  client_t* self = calloc(1, sizeof *self);
  if (self == NULL) return fail(env, "out of memory");
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = apply_settings(env, config, in[0], &error);
  const raftcs_queue_options_t queue = {
      .struct_size = sizeof queue,
      .flags = RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED | RAFTCS_QUEUE_BUFFERS_PUSHES};
  if (status == RAFTCS_OK) status = api.raftcs_queue_create(&queue, &self->queue);
  if (status == RAFTCS_OK) {
    status = api.raftcs_client_create(config, self->queue, 0, &self->client, &error);
  }
  api.raftcs_config_destroy(config);
  napi_value made = NULL;
  if (status == RAFTCS_OK) {
    if (napi_create_external(env, self, finalize_client, NULL, &made) == napi_ok) return made;
    status = RAFTCS_ERR_NO_MEMORY;
  }
  destroy_handle(self);
  free(self);
  return outcome(env, status, error, NULL);
}

// open(handle, token): resumes the token's session, or opens a new one without a token.
static napi_value open_session(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  void* token = NULL;
  size_t length = 0;
  if (!bytes_of(env, in[1], &token, &length)) {
    return number(env, api.raftcs_client_open(self->client));
  }
  return number(env, api.raftcs_client_resume(self->client, token, length));
}

// Returns OK if the session is open, and otherwise the reason why it is not.
static napi_value progress(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  return number(env, api.raftcs_client_wait_connected(self->client, 0));
}

static napi_value close_session(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  return number(env, api.raftcs_client_close(self->client, (int32_t)double_of(env, in[1])));
}

static napi_value destroy(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  destroy_handle(self);
  return NULL;
}

static napi_value export_session(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  size_t length = 0;
  raftcs_status_t status = api.raftcs_client_export_session(self->client, NULL, 0, &length);
  char* token = NULL;
  for (size_t room = length + 256; status == RAFTCS_OK; room *= 2) {  // it may grow meanwhile
    free(token);
    token = malloc(room);
    if (token == NULL) return number(env, RAFTCS_ERR_NO_MEMORY);
    status = api.raftcs_client_export_session(self->client, token, room, &length);
    if (status == RAFTCS_OK) break;
    if (status == RAFTCS_ERR_TOO_LARGE) status = RAFTCS_OK;
  }
  napi_value made = number(env, status);
  if (status == RAFTCS_OK) napi_create_buffer_copy(env, length, token, NULL, &made);
  free(token);
  return made;
}

static napi_value client_info(napi_env env, napi_value* in) {
  client_t* self = external_of(env, in[0]);
  raftcs_client_info_t row = {.struct_size = sizeof row};
  raftcs_status_t status = api.raftcs_client_info(self->client, &row);
  if (status != RAFTCS_OK) return number(env, status);
  const field_t fields[] = {
      {"state", row.state},
      {"leader", (double)row.leader},
      {"outstanding", (double)row.outstanding},
      {"reconnects", (double)row.reconnects},
      {"latencyUs", (double)row.latency_us},
      {"sessionTimeoutMs", (double)row.session_timeout_ms},
      {"sessionsLost", (double)row.sessions_lost},
  };
  return object_of(env, fields, sizeof fields / sizeof fields[0]);
}

const export_t client_exports[] = {
    {.name = "create", .run = create},     {.name = "open", .run = open_session},
    {.name = "progress", .run = progress}, {.name = "close", .run = close_session},
    {.name = "destroy", .run = destroy},   {.name = "exportSession", .run = export_session},
    {.name = "info", .run = client_info},  {.name = NULL},
};
