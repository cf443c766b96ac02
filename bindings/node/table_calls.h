// table_calls.h: the part of addon.c for table services.
//
// In a plugin and a harness, the library runs a method on the thread that called it from
// JavaScript. In an embedded node it uses threads of its own, which cannot enter JavaScript. Each
// of those waits while a worker thread takes its call from a pool and runs it. The exception is
// a blocking query, which stays on its thread if that thread has the node's code.

// An older library lacks them, and does all but table services.
#define TABLE_FUNCTIONS(X)          \
  X(raftcs_server_register_sm_with) \
  X(raftcs_tables_serve)            \
  X(raftcs_harness_open)            \
  X(raftcs_harness_close)           \
  X(raftcs_harness_deploy)          \
  X(raftcs_harness_use_session)     \
  X(raftcs_harness_end_session)     \
  X(raftcs_harness_call)            \
  X(raftcs_harness_advance)         \
  X(raftcs_harness_next_push)

static struct {
#define X(name) __typeof__(&name) name;
  TABLE_FUNCTIONS(X)
  X(raftcs_harness_next_message)  // NULL in release 0.5, which also lacks rows by position
  X(raftcs_harness_use_user)      // NULL in release 0.5
#undef X
} table_api;

typedef struct pooled_call {
  raftcs_txn_t* txn;
  pthread_cond_t finished;
  bool is_finished;
  struct pooled_call* next;
} pooled_call_t;

// Never freed, because an abandoned call may outlive its server.
typedef struct {
  pthread_mutex_t mutex;
  pthread_cond_t has_call, has_load;
  pooled_call_t* waiting;
  uint32_t in_flight, workers;
  bool is_closed;
} pool_t;

typedef struct {
  raftcs_sm_type_t type;
  raftcs_table_service_t service;
  uint32_t number;  // its position among the program's table services
  double code_id;   // a hash of its class and declarations; positive
  pool_t* pool;     // NULL unless it is embedded
} table_type_t;

static _Thread_local struct thread_state {
  napi_env env;
  napi_value run;  // the JavaScript function that runs a call
  raftcs_txn_t* txn;
  double code_id;  // of the class that `run` runs; 0 outside a blocking query
} here;

static raftcs_packed_t packed_of(napi_env env, napi_value value) {
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, value, &data, &length);
  return (raftcs_packed_t){data, length};
}

static napi_value buffer(napi_env env, raftcs_packed_t value) {
  napi_value made = NULL;
  napi_create_buffer_copy(env, value.len, value.len > 0 ? value.data : "", NULL, &made);
  return made;
}

// A BigInt if a number cannot hold it.
static napi_value natural(napi_env env, uint64_t value) {
  return value >> 53 == 0 ? number(env, (double)value)
                          : outcome(env, RAFTCS_OK, NULL, (void*)(uintptr_t)value);
}

static void* external_of(napi_env env, napi_value value) {
  void* found = NULL;
  napi_get_value_external(env, value, &found);
  return found;
}

static uint32_t uint_of(napi_env env, napi_value value) {
  uint32_t found = 0;
  napi_get_value_uint32(env, value, &found);
  return found;
}

static napi_value element(napi_env env, napi_value array, uint32_t i) {
  napi_value found = NULL;
  napi_get_element(env, array, i, &found);
  return found;
}

static uint32_t length_of(napi_env env, napi_value array) {
  uint32_t length = 0;
  napi_get_array_length(env, array, &length);
  return length;
}

// ---- running a method

static void run_here(raftcs_txn_t* txn) {
  static const char ended[] = "its thread has exited or run out of memory";
  const struct thread_state outer = here;  // a method may use a harness of its own
  napi_env env = here.env;
  napi_handle_scope scope = NULL;
  napi_open_handle_scope(env, &scope);
  const napi_value values[] = {number(env, ((table_type_t*)txn->context)->number),
                               number(env, txn->method),
                               buffer(env, txn->argument_array),
                               natural(env, txn->index),
                               natural(env, txn->session),
                               number(env, (double)txn->now_ms),
                               text(env, txn->caller),
                               text(env, txn->user)};
  napi_value ignored = NULL;
  here.txn = txn;
  if (napi_call_function(env, here.run, here.run, sizeof values / sizeof values[0], values,
                         &ignored) != napi_ok) {
    napi_get_and_clear_last_exception(env, &ignored);
    txn->fail(txn, ended, sizeof ended - 1);
  }
  here = outer;
  napi_close_handle_scope(env, scope);
}

static raftcs_status_t run_method(raftcs_txn_t* txn) {
  const table_type_t* type = txn->context;
  pool_t* pool = type->pool;
  if (pool == NULL || type->code_id == here.code_id) {
    run_here(txn);
    return RAFTCS_OK;
  }
  if (here.code_id != 0) return RAFTCS_ERR_WRONG_THREAD;  // waiting here would ignore the timeout
  pooled_call_t call = {.txn = txn, .finished = PTHREAD_COND_INITIALIZER};
  pthread_mutex_lock(&pool->mutex);
  if (!pool->is_closed) {
    pooled_call_t** last = &pool->waiting;
    while (*last != NULL) last = &(*last)->next;
    *last = &call;
    pthread_cond_signal(&pool->has_call);
    if (++pool->in_flight >= pool->workers) pthread_cond_signal(&pool->has_load);
    while (!call.is_finished) pthread_cond_wait(&call.finished, &pool->mutex);
    --pool->in_flight;
  }
  pthread_mutex_unlock(&pool->mutex);
  pthread_cond_destroy(&call.finished);
  return call.txn == NULL ? RAFTCS_OK : RAFTCS_ERR_CLOSED;
}

// ---- types

static const void* extension(void* service, const char* name) {
  return strcmp(name, RAFTCS_TABLES_EXTENSION) == 0 ? service : NULL;
}

static void free_type(table_type_t* self) {
  if (self == NULL) return;
  const raftcs_table_service_t* service = &self->service;
  for (size_t i = 0; service->tables && service->tables[i]; ++i) free((void*)service->tables[i]);
  for (size_t i = 0; service->methods && service->methods[i].declaration; ++i)
    free((void*)service->methods[i].declaration);
  free((void*)service->tables);
  free((void*)service->methods);
  free((void*)service->doc);
  free((void*)service->warnings);
  free((void*)self->type.id);
  free(self);
}

// From [id, timeoutMs, doc, tables, methods, codeId, warnings, loadsFiles?]. NULL: it has thrown.
static table_type_t* new_type(napi_env env, napi_value declared) {
  if (table_api.raftcs_harness_next_message == NULL) {
    fail(env,
         "this package needs a libraftcs after 0.5 to run a table service: install a newer one");
    return NULL;
  }
  napi_value table_texts = element(env, declared, 3), method_texts = element(env, declared, 4);
  const uint32_t table_count = length_of(env, table_texts);
  const uint32_t method_count = length_of(env, method_texts);
  table_type_t* self = calloc(1, sizeof *self);
  if (self == NULL) return (void)fail(env, "out of memory"), NULL;
  const char** tables = calloc(table_count + 1, sizeof *tables);
  raftcs_table_method_t* methods = calloc(method_count + 1, sizeof *methods);
  self->type = (raftcs_sm_type_t){.struct_size = sizeof self->type,
                                  .flags = RAFTCS_SM_TABLES,
                                  .id = copy_text(env, element(env, declared, 0)),
                                  .apply_version_min = 1,
                                  .apply_version_max = 1,
                                  .extension = extension,
                                  .tables_context = &self->service};
  self->service = (raftcs_table_service_t){.struct_size = sizeof self->service,
                                           .timeout_ms = uint_of(env, element(env, declared, 1)),
                                           .tables = tables,
                                           .methods = methods,
                                           .context = self,
                                           .doc = copy_text(env, element(env, declared, 2)),
                                           .flags = RAFTCS_TABLES_QUERY_ON_CALLER,
                                           .warnings = copy_text(env, element(env, declared, 6))};
  bool loads_files = false;
  napi_get_value_bool(env, element(env, declared, 7), &loads_files);
  if (loads_files) self->service.flags |= RAFTCS_TABLES_LOADS_FILES;
  self->code_id = double_of(env, element(env, declared, 5));
  bool is_whole = tables && methods && self->type.id && self->service.doc && self->service.warnings;
  for (uint32_t i = 0; is_whole && i < table_count; ++i)
    is_whole = (tables[i] = copy_text(env, element(env, table_texts, i))) != NULL;
  for (uint32_t i = 0; is_whole && i < method_count; ++i) {
    methods[i] = (raftcs_table_method_t){copy_text(env, element(env, method_texts, i)), run_method};
    is_whole = methods[i].declaration != NULL;
  }
  if (is_whole) return self;
  free_type(self);
  fail(env, "a declaration of the service contains a NUL character, or memory is exhausted");
  return NULL;
}

// Never freed, because an abandoned call may outlive its server. Returns NULL after throwing.
static table_type_t* new_served_type(napi_env env, napi_value all, uint32_t i, pool_t* pool) {
  table_type_t* self = new_type(env, element(env, all, i));
  if (self == NULL) return NULL;
  self->number = i;
  self->pool = pool;
  return self;
}

// serve(address, declarations, version, run)
static napi_value tables_serve(napi_env env, napi_value* in) {
  const uint32_t count = length_of(env, in[1]);
  const raftcs_sm_type_t** types = calloc((size_t)count + 1, sizeof *types);
  if (types == NULL) return fail(env, "out of memory");
  for (uint32_t i = 0; i < count; ++i) {
    const table_type_t* made = new_served_type(env, in[1], i, NULL);
    if (made == NULL) {
      free(types);
      return NULL;
    }
    types[i] = &made->type;
  }
  char* address = copy_text(env, in[0]);
  char* version = copy_text(env, in[2]);
  raftcs_error_t* error = NULL;
  here.env = env;
  here.run = in[3];
  const raftcs_status_t status =
      table_api.raftcs_tables_serve(address, types, count, version, &error);
  free(types);
  free(address);
  free(version);
  return outcome(env, status, error, NULL);
}

// ---- embedded services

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

// register(server, declarations, version, pool)
static napi_value tables_register(napi_env env, napi_value* in) {
  raftcs_error_t* error = NULL;
  raftcs_status_t status = RAFTCS_OK;
  for (uint32_t i = 0; status == RAFTCS_OK && i < length_of(env, in[1]); ++i) {
    const table_type_t* made = new_served_type(env, in[1], i, pointer_of(env, in[3]));
    if (made == NULL) return NULL;
    char* version = copy_text(env, in[2]);
    status = table_api.raftcs_server_register_sm_with(pointer_of(env, in[0]), &made->type, NULL,
                                                      version, &error);
    free(version);
  }
  return outcome(env, status, error, NULL);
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
    run_here(call->txn);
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

// From timeoutMs, stale, maxAgeMs, minIndex and declaration.
static raftcs_call_options_t query_options_of(napi_env env, napi_value* in) {
  return (raftcs_call_options_t){
      .struct_size = sizeof(raftcs_call_options_t),
      .timeout_ms = (int64_t)double_of(env, in[0]),
      .consistency = uint_of(env, in[1]) != 0 ? RAFTCS_STALE : RAFTCS_LINEARIZABLE,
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
                        ? buffer(env, (raftcs_packed_t){reply.data, reply.data_len})
                        : message_of(env, fields, sizeof fields / sizeof fields[0], reply.data,
                                     reply.data_len, reply.text);
  api.raftcs_event_destroy_batch(&event, 1);
  return made;
}

// queryWait(client, run, codeId, service, payload, timeoutMs, stale, maxAgeMs, minIndex,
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

// ---- the transaction of the method that runs on this thread

// The value for OK; undefined for a missing row or a full push window. The library keeps the reason
// of any other status, so the exception only has to end the method.
static napi_value if_ok(napi_env env, raftcs_status_t status, napi_value value) {
  if (status == RAFTCS_OK) return value != NULL ? value : number(env, 1);
  if (status != RAFTCS_ERR_NOT_FOUND && status != RAFTCS_ERR_BUSY)
    napi_throw_error(env, api.raftcs_status_name(status), "the call has failed");
  return NULL;
}

// has(table, key)
static napi_value txn_has(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  return if_ok(env, here.txn->get_row(here.txn, uint_of(env, in[0]), key.data, key.len, NULL),
               NULL);
}

// get(table, key): a Buffer, with the property `origin` unless that is 0.
static napi_value txn_get(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  raftcs_row_t row = {0};
  const raftcs_status_t status =
      here.txn->get_row(here.txn, uint_of(env, in[0]), key.data, key.len, &row);
  if (status != RAFTCS_OK) return if_ok(env, status, NULL);
  napi_value made = buffer(env, row.value);
  if (row.origin != 0)
    napi_set_named_property(env, made, "origin", number(env, (double)row.origin));
  return made;
}

// put(table, key, row, origin)
static napi_value txn_put(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]), row = packed_of(env, in[2]);
  const uint64_t origin = (uint64_t)double_of(env, in[3]);
  const raftcs_status_t status = here.txn->put_row(here.txn, uint_of(env, in[0]), key.data, key.len,
                                                   row.data, row.len, origin);
  return if_ok(env, status, NULL);
}

// erase(table, key)
static napi_value txn_erase(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  return if_ok(env, here.txn->erase(here.txn, uint_of(env, in[0]), key.data, key.len), NULL);
}

// count(table)
static napi_value txn_count(napi_env env, napi_value* in) {
  uint64_t count = 0;
  const raftcs_status_t status = here.txn->count(here.txn, uint_of(env, in[0]), &count);
  return if_ok(env, status, natural(env, count));
}

// fetch(table, flags, rowsMax, start, stop, prefix, reverse, after, scan):
// {count, firstOrigin, hasEnded, values, lastKey, scan}. Only a batch without keys has `lastKey`,
// and only that of an index has `scan`.
static napi_value txn_fetch(napi_env env, napi_value* in) {
  const raftcs_range_t range = {sizeof range, uint_of(env, in[6]), packed_of(env, in[3]),
                                packed_of(env, in[4]), packed_of(env, in[5])};
  const raftcs_packed_t after = packed_of(env, in[7]);
  raftcs_row_batch_t batch = {.struct_size = sizeof batch,
                              .flags = uint_of(env, in[1]),
                              .rows_max = uint_of(env, in[2]),
                              .scan = (uint64_t)double_of(env, in[8])};
  const raftcs_status_t status =
      here.txn->fetch(here.txn, uint_of(env, in[0]), &range, after.data, after.len, &batch);
  if (status != RAFTCS_OK) return if_ok(env, status, NULL);
  const field_t fields[] = {{"count", batch.count},
                            {"firstOrigin", (double)batch.first_origin},
                            {"hasEnded", (double)batch.has_ended}};
  napi_value made = object_of(env, fields, sizeof fields / sizeof fields[0]);
  napi_set_named_property(env, made, "values", buffer(env, batch.values));
  if ((batch.flags & RAFTCS_FETCH_KEYS) == 0)
    napi_set_named_property(env, made, "lastKey", buffer(env, batch.last_key));
  if (batch.scan != 0) napi_set_named_property(env, made, "scan", natural(env, batch.scan));
  return made;
}

// setTimer(name, clock, ms)
static napi_value txn_set_timer(napi_env env, napi_value* in) {
  const raftcs_packed_t name = packed_of(env, in[0]);
  const int32_t clock = (int32_t)uint_of(env, in[1]);
  const int64_t ms = (int64_t)double_of(env, in[2]);
  return if_ok(env, here.txn->set_timer(here.txn, name.data, name.len, clock, ms), NULL);
}

static napi_value txn_cancel_timer(napi_env env, napi_value* in) {
  const raftcs_packed_t name = packed_of(env, in[0]);
  return if_ok(env, here.txn->cancel_timer(here.txn, name.data, name.len), NULL);
}

// push(session, data)
static napi_value txn_push(napi_env env, napi_value* in) {
  const raftcs_packed_t data = packed_of(env, in[1]);
  const uint64_t session = (uintptr_t)pointer_of(env, in[0]);
  return if_ok(env, here.txn->push(here.txn, session, data.data, data.len), NULL);
}

static napi_value txn_reply(napi_env env, napi_value* in) {
  const raftcs_packed_t value = packed_of(env, in[0]);
  return number(env, here.txn->reply(here.txn, value.data, value.len));
}

// refuse(code, message)
static napi_value txn_refuse(napi_env env, napi_value* in) {
  const raftcs_packed_t message = packed_of(env, in[1]);
  const int32_t code = (int32_t)uint_of(env, in[0]);
  return number(env, here.txn->refuse(here.txn, code, message.data, message.len));
}

static napi_value txn_fail(napi_env env, napi_value* in) {
  const raftcs_packed_t reason = packed_of(env, in[0]);
  return number(env, here.txn->fail(here.txn, reason.data, reason.len));
}

static napi_value txn_note(napi_env env, napi_value* in) {
  const raftcs_packed_t lines = packed_of(env, in[0]);
  return number(env, here.txn->note(here.txn, lines.data, lines.len));
}

static napi_value txn_ignore_caller(napi_env env, napi_value* in) {
  (void)env, (void)in;
  if (RAFTCS_TXN_HAS_ROWS(here.txn)) here.txn->ignores_caller = 1;
  return NULL;
}

// ---- exports

#include "harness_calls.h"
#include "watch_calls.h"

static server_call_t table_call_table[] = {
    {"serve", tables_serve},
    {"newPool", pool_create},
    {"register", tables_register},
    {"runNext", pool_run_next},
    {"load", pool_load},
    {"closePool", pool_close},
    {"queryWait", query_wait},
    {"newHarness", harness_create},
    {"deploy", harness_deploy},
    {"call", harness_call},
    {"useSession", harness_use_session},
    {"useUser", harness_use_user},
    {"advance", harness_advance},
    {"endSession", harness_end_session},
    {"nextPush", harness_next_push},
    {"nextMessage", harness_next_message},
    {"closeHarness", harness_close},
    {"harnessWatchNext", harness_watch_next},
    {"watch", watch_create},
    {"watchNext", watch_next},
    {"watchWait", watch_wait},
    {"unwatch", watch_close},
    {NULL, NULL},
};

static server_call_t txn_call_table[] = {
    {"get", txn_get},
    {"put", txn_put},
    {"erase", txn_erase},
    {"count", txn_count},
    {"fetch", txn_fetch},
    {"setTimer", txn_set_timer},
    {"push", txn_push},
    {"reply", txn_reply},
    {"cancelTimer", txn_cancel_timer},
    {"refuse", txn_refuse},
    {"fail", txn_fail},
    {"has", txn_has},
    {"note", txn_note},
    {"ignoreCaller", txn_ignore_caller},
    {NULL, NULL},
};

static bool has_tables;

static void load_tables(void* library) {
  bool has_all = true;
#define X(name) has_all &= (*(void**)& table_api.name = dlsym(library, #name)) != NULL;
  TABLE_FUNCTIONS(X)
#undef X
  has_tables = has_all;
  load_watches(library);
  *(void**)&table_api.raftcs_harness_next_message = dlsym(library, "raftcs_harness_next_message");
  *(void**)&table_api.raftcs_harness_use_user = dlsym(library, "raftcs_harness_use_user");
}

static napi_value run_table_call(napi_env env, napi_callback_info info) {
  if (!has_tables) return fail(env, "this libraftcs has no table services: install a newer one");
  return run_server_call(env, info);
}

static napi_value run_txn_call(napi_env env, napi_callback_info info) {
  if (here.txn == NULL) return fail(env, "no method of a table service is running on this thread");
  return run_server_call(env, info);
}
