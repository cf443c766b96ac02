// channel.c: the channels between a node and its deterministic services.
#include <stdlib.h>

#include "exports.h"
#include "library.h"
#include "values.h"

// accept(program): undefined if none has come yet.
static napi_value program_accept(napi_env env, napi_value* in) {
  raftcs_channel_t* channel = NULL;
  const raftcs_status_t status =
      api.raftcs_program_accept(pointer_of(env, in[0]), kPollMs, &channel);
  return status == RAFTCS_ERR_TIMED_OUT ? NULL : outcome(env, status, NULL, channel);
}

static napi_value program_destroy(napi_env env, napi_value* in) {
  api.raftcs_program_destroy(pointer_of(env, in[0]));
  return NULL;
}

// connect(address, hello)
static napi_value channel_connect(napi_env env, napi_value* in) {
  char* address = copy_text(env, in[0]);
  void* hello = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &hello, &length);
  raftcs_channel_t* channel = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_channel_connect(address, hello, length, &channel, &error);
  free(address);
  return outcome(env, status, error, channel);
}

// receive(channel): undefined if nothing has come yet.
static napi_value channel_receive(napi_env env, napi_value* in) {
  const void* data = NULL;
  size_t length = 0;
  const raftcs_status_t status =
      api.raftcs_channel_receive(pointer_of(env, in[0]), kPollMs, &data, &length);
  if (status == RAFTCS_ERR_TIMED_OUT) return NULL;
  if (status != RAFTCS_OK) return outcome(env, status, NULL, NULL);
  napi_value made = NULL;
  napi_create_buffer_copy(env, length, data, NULL, &made);
  return made;
}

// send(channel, message)
static napi_value channel_send(napi_env env, napi_value* in) {
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &data, &length);
  return outcome(env, api.raftcs_channel_send(pointer_of(env, in[0]), data, length), NULL, NULL);
}

static napi_value channel_destroy(napi_env env, napi_value* in) {
  api.raftcs_channel_destroy(pointer_of(env, in[0]));
  return NULL;
}

const export_t channel_exports[] = {
    {.name = "accept", .run = program_accept},
    {.name = "destroyProgram", .run = program_destroy},
    {.name = "connect", .run = channel_connect},
    {.name = "receive", .run = channel_receive},
    {.name = "send", .run = channel_send},
    {.name = "destroyChannel", .run = channel_destroy},
    {.name = NULL},
};
