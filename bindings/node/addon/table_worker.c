// table_worker.c: runs the batches of a plugin's worker process from the event loop.
//
// A net.Socket would read the descriptor, so libuv watches it directly.
#include <stdlib.h>
#include <uv.h>

#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "values.h"

// Never freed, because the process ends with its worker.
typedef struct {
  uv_poll_t poll;
  napi_env env;
  napi_ref callback;
  napi_async_context context;
} batch_watch_t;

// The step finds any error of the descriptor. Ticks and microtasks run after the callback.
static void on_readable(uv_poll_t* poll, int status, int events) {
  (void)status;
  (void)events;
  const batch_watch_t* self = poll->data;
  napi_handle_scope scope = NULL;
  napi_open_handle_scope(self->env, &scope);
  napi_value callback = NULL, result = NULL;
  napi_get_reference_value(self->env, self->callback, &callback);
  if (napi_make_callback(self->env, self->context, callback, callback, 0, NULL, &result) ==
      napi_pending_exception) {
    // Node-API has caught the exception of a tick. This emits it as 'uncaughtException'.
    napi_get_and_clear_last_exception(self->env, &result);
    napi_fatal_exception(self->env, result);
  }
  napi_close_handle_scope(self->env, scope);
}

// onBatch(worker, callback): calls it whenever step() has work.
static napi_value worker_on_batch(napi_env env, napi_value* in) {
  batch_watch_t* self = calloc(1, sizeof *self);
  uv_loop_t* loop = NULL;
  if (self == NULL || napi_get_uv_event_loop(env, &loop) != napi_ok ||
      napi_create_reference(env, in[1], 1, &self->callback) != napi_ok ||
      napi_async_init(env, in[1], text(env, "raftcs.batch"), &self->context) != napi_ok ||
      uv_poll_init(loop, &self->poll, api.raftcs_worker_fd(pointer_of(env, in[0]))) != 0) {
    free(self);
    return fail(env, "the event loop cannot watch the worker's connection");
  }
  self->env = env;
  self->poll.data = self;
  const int status = uv_poll_start(&self->poll, UV_READABLE, on_readable);
  return status == 0 ? NULL : fail(env, uv_strerror(status));
}

// step(worker, run)
static napi_value worker_step(napi_env env, napi_value* in) {
  here.env = env;
  here.run = in[1];
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = api.raftcs_worker_step(pointer_of(env, in[0]), &error);
  return outcome(env, status, error, NULL);
}

// reportLateError(worker)
static napi_value worker_report_late_error(napi_env env, napi_value* in) {
  api.raftcs_worker_report_late_error(pointer_of(env, in[0]));
  return NULL;
}

const export_t table_worker_exports[] = {
    {.name = "onBatch", .run = worker_on_batch},
    {.name = "step", .run = worker_step},
    {.name = "reportLateError", .run = worker_report_late_error},
    {.name = NULL},
};
