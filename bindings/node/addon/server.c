// server.c: embedded servers.
//
// Handles are BigInts, so that they can pass to worker threads; server.js orders their destruction.
// A failure is returned as [status, message].
#include <stdlib.h>

#include "client.h"
#include "exports.h"
#include "library.h"
#include "values.h"

// newEvents(): a queue, in the kind of handle that openFd(), take() and destroy() accept.
static napi_value new_events(napi_env env, napi_value* in) {
  (void)in;
  client_t* events = calloc(1, sizeof *events);
  napi_value made = NULL;
  if (events == NULL ||
      napi_create_external(env, events, finalize_client, NULL, &made) != napi_ok) {
    free(events);
    return fail(env, "out of memory");
  }
  const raftcs_status_t status = api.raftcs_queue_create(NULL, &events->queue);
  return status == RAFTCS_OK ? made : outcome(env, status, NULL, NULL);
}

// create(config, events)
static napi_value server_create(napi_env env, napi_value* in) {
  const client_t* events = external_of(env, in[1]);
  raftcs_server_t* server = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_server_create(pointer_of(env, in[0]), events->queue, 0, &server, &error);
  return outcome(env, status, error, server);
}

// register(server, hello)
static napi_value server_register(napi_env env, napi_value* in) {
  void* hello = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &hello, &length);
  raftcs_program_t* program = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_server_register_program(pointer_of(env, in[0]), hello, length, &program, &error);
  return outcome(env, status, error, program);
}

// configureClient(server, config)
static napi_value configure_client(napi_env env, napi_value* in) {
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_server_configure_client(pointer_of(env, in[0]), pointer_of(env, in[1]), &error);
  return outcome(env, status, error, NULL);
}

static napi_value watch_leadership(napi_env env, napi_value* in) {
  return outcome(env, api.raftcs_server_watch_leadership(pointer_of(env, in[0])), NULL, NULL);
}

// admin(server, tag, verb, json)
static napi_value server_admin(napi_env env, napi_value* in) {
  char* verb = copy_text(env, in[2]);
  char* json = copy_text(env, in[3]);
  const raftcs_status_t status =
      json == NULL ? RAFTCS_ERR_INVALID_ARGUMENT
                   : api.raftcs_server_admin(pointer_of(env, in[0]),
                                             (uint64_t)double_of(env, in[1]), verb, json);
  free(verb);
  free(json);
  return outcome(env, status, NULL, NULL);
}

static napi_value server_stop(napi_env env, napi_value* in) {
  return outcome(env, api.raftcs_server_stop(pointer_of(env, in[0])), NULL, NULL);
}

static napi_value server_destroy(napi_env env, napi_value* in) {
  api.raftcs_server_destroy(pointer_of(env, in[0]));
  return NULL;
}

// A call that waits, on the thread pool.
typedef struct {
  raftcs_server_t* server;
  uint32_t flags;
  int64_t timeout_ms;
  raftcs_status_t status;
  raftcs_error_t* error;
  napi_deferred promise;
  napi_async_work work;
} job_t;

static void finish_job(napi_env env, napi_status status, void* data) {
  job_t* job = data;
  if (status != napi_ok) job->status = RAFTCS_ERR_CANCELLED;
  napi_resolve_deferred(env, job->promise, outcome(env, job->status, job->error, NULL));
  napi_delete_async_work(env, job->work);
  free(job);
}

static napi_value begin_job(napi_env env, napi_value* in, napi_async_execute_callback run) {
  job_t* job = calloc(1, sizeof *job);
  if (job == NULL) return fail(env, "out of memory");
  job->server = pointer_of(env, in[0]);
  job->flags = (uint32_t)double_of(env, in[1]);
  job->timeout_ms = (int64_t)double_of(env, in[2]);
  napi_value promise = NULL;
  napi_create_promise(env, &job->promise, &promise);
  napi_create_async_work(env, NULL, text(env, "raftcs"), run, finish_job, job, &job->work);
  napi_queue_async_work(env, job->work);
  return promise;
}

static void run_start(napi_env env, void* data) {
  (void)env;
  job_t* job = data;
  job->status = api.raftcs_server_start(job->server, &job->error);
}

static void run_join(napi_env env, void* data) {
  (void)env;
  job_t* job = data;
  job->status = api.raftcs_server_join(job->server, job->flags, job->timeout_ms, &job->error);
}

static void run_reload(napi_env env, void* data) {
  (void)env;
  job_t* job = data;
  job->status = api.raftcs_server_reload(job->server, &job->error);
}

static napi_value server_reload(napi_env env, napi_value* in) {
  return begin_job(env, in, run_reload);
}

static napi_value server_start(napi_env env, napi_value* in) {
  return begin_job(env, in, run_start);
}

// join(server, flags, timeoutMs)
static napi_value server_join(napi_env env, napi_value* in) { return begin_job(env, in, run_join); }

const export_t server_exports[] = {
    {.name = "newEvents", .run = new_events},
    {.name = "create", .run = server_create},
    {.name = "register", .run = server_register},
    {.name = "configureClient", .run = configure_client},
    {.name = "watchLeadership", .run = watch_leadership},
    {.name = "admin", .run = server_admin},
    {.name = "stop", .run = server_stop},
    {.name = "destroy", .run = server_destroy},
    {.name = "reload", .run = server_reload},
    {.name = "start", .run = server_start},
    {.name = "join", .run = server_join},
    {.name = NULL},
};
