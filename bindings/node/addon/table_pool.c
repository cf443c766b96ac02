// table_pool.c: see table_pool.h.
#include "table_pool.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "values.h"

typedef struct pooled_call {
  raftcs_txn_t* txn;
  uint32_t type_number;
  pthread_cond_t finished;
  bool is_finished;
  struct pooled_call* next;
} pooled_call_t;

// Never freed, because an abandoned call may outlive its server.
struct pool {
  pthread_mutex_t mutex;
  pthread_cond_t has_call, has_load;
  pooled_call_t* waiting;
  uint32_t in_flight, workers;
  bool is_closed;
};

raftcs_status_t run_in_pool(pool_t* pool, raftcs_txn_t* txn, uint32_t type_number) {
  pooled_call_t call = {
      .txn = txn, .type_number = type_number, .finished = PTHREAD_COND_INITIALIZER};
  pthread_mutex_lock(&pool->mutex);
  if (!pool->is_closed) {
    pooled_call_t** last = &pool->waiting;
    while (*last != NULL) last = &(*last)->next;
    *last = &call;
    pthread_cond_signal(&pool->has_call);
    ++pool->in_flight;
    if (pool->in_flight >= pool->workers) pthread_cond_signal(&pool->has_load);
    while (!call.is_finished) pthread_cond_wait(&call.finished, &pool->mutex);
    --pool->in_flight;
  }
  pthread_mutex_unlock(&pool->mutex);
  pthread_cond_destroy(&call.finished);
  return call.txn == NULL ? RAFTCS_OK : RAFTCS_ERR_CLOSED;
}

static napi_value pool_create(napi_env env, napi_value* in) {
  (void)in;
  pool_t* pool = calloc(1, sizeof *pool);
  if (pool == NULL) return fail(env, "out of memory");
  pthread_condattr_t monotonic;
  pthread_condattr_init(&monotonic);
  pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
  pthread_mutex_init(&pool->mutex, NULL);
  pthread_cond_init(&pool->has_call, &monotonic);
  pthread_cond_init(&pool->has_load, &monotonic);
  pthread_condattr_destroy(&monotonic);
  return outcome(env, RAFTCS_OK, NULL, pool);
}

static void wait_briefly(pool_t* pool, pthread_cond_t* condition) {
  struct timespec until;
  clock_gettime(CLOCK_MONOTONIC, &until);
  until.tv_nsec += kPollMs * 1000000L;
  until.tv_sec += until.tv_nsec / 1000000000L;
  until.tv_nsec %= 1000000000L;
  pthread_cond_timedwait(condition, &pool->mutex, &until);
}

// Requires: the pool is locked.
static void finish_call(pooled_call_t* call) {
  call->is_finished = true;
  pthread_cond_signal(&call->finished);
}

// runNext(pool, run): runs a call if one comes soon. Returns 0 once the pool is closed.
static napi_value pool_run_next(napi_env env, napi_value* in) {
  pool_t* pool = pointer_of(env, in[0]);
  pthread_mutex_lock(&pool->mutex);
  if (pool->waiting == NULL && !pool->is_closed) wait_briefly(pool, &pool->has_call);
  pooled_call_t* call = pool->waiting;
  if (call != NULL) {
    pool->waiting = call->next;
    pthread_mutex_unlock(&pool->mutex);
    here.env = env;
    here.run = in[1];
    run_here(call->txn, call->type_number);
    pthread_mutex_lock(&pool->mutex);
    call->txn = NULL;  // it has run
    finish_call(call);
  }
  const bool is_open = !pool->is_closed;
  pthread_mutex_unlock(&pool->mutex);
  return number(env, is_open);
}

// load(pool, workers): waits briefly for all workers to be busy. The calls in flight; -1: closed.
static napi_value pool_load(napi_env env, napi_value* in) {
  pool_t* pool = pointer_of(env, in[0]);
  pthread_mutex_lock(&pool->mutex);
  pool->workers = uint_of(env, in[1]);
  if (pool->in_flight < pool->workers && !pool->is_closed) wait_briefly(pool, &pool->has_load);
  const double load = pool->is_closed ? -1.0 : pool->in_flight;
  pthread_mutex_unlock(&pool->mutex);
  return number(env, load);
}

// closePool(pool). Requires: its server is destroyed.
static napi_value pool_close(napi_env env, napi_value* in) {
  pool_t* pool = pointer_of(env, in[0]);
  pthread_mutex_lock(&pool->mutex);
  pool->is_closed = true;
  for (; pool->waiting != NULL; pool->waiting = pool->waiting->next) finish_call(pool->waiting);
  pthread_cond_broadcast(&pool->has_call);
  pthread_cond_broadcast(&pool->has_load);
  pthread_mutex_unlock(&pool->mutex);
  return NULL;
}

const export_t table_pool_exports[] = {
    {.name = "newPool", .run = pool_create},
    {.name = "runNext", .run = pool_run_next},
    {.name = "load", .run = pool_load},
    {.name = "closePool", .run = pool_close},
    {.name = NULL},
};
