// addon.c: the calls of raftcs.h that client.js needs, over Node-API. It includes the other calls.
//
// libraftcs.so is loaded at run time, so installing this package needs only headers. No call here
// blocks: take() returns the completions in batches. A status other than OK is returned as a
// number, and client.js creates the error.
//
// Invariant: a handle is used only by the thread of its environment. It is destroyed once, by
// destroy() or with its environment.
#include <dlfcn.h>
#include <node_api.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftcs.h"
#include "raftcs_harness.h"
#include "raftcs_sql.h"

#define FUNCTIONS(X)              \
  X(raftcs_version)               \
  X(raftcs_status_at)             \
  X(raftcs_status_name)           \
  X(raftcs_status_text)           \
  X(raftcs_status_outcome)        \
  X(raftcs_status_is_retriable)   \
  X(raftcs_error_text)            \
  X(raftcs_error_destroy)         \
  X(raftcs_config_create)         \
  X(raftcs_config_set)            \
  X(raftcs_config_destroy)        \
  X(raftcs_queue_create)          \
  X(raftcs_queue_open_fd)         \
  X(raftcs_queue_next_batch)      \
  X(raftcs_queue_destroy)         \
  X(raftcs_event_info)            \
  X(raftcs_event_destroy_batch)   \
  X(raftcs_client_create)         \
  X(raftcs_client_open)           \
  X(raftcs_client_resume)         \
  X(raftcs_client_wait_connected) \
  X(raftcs_client_submit)         \
  X(raftcs_client_query)          \
  X(raftcs_client_query_wait)     \
  X(raftcs_client_cancel)         \
  X(raftcs_client_ack)            \
  X(raftcs_client_info)           \
  X(raftcs_client_export_session) \
  X(raftcs_client_close)          \
  X(raftcs_client_destroy)

// An older library lacks these functions, and supports everything except SQL.
#define SQL_FUNCTIONS(X)         \
  X(raftcs_sql_protocol_create)  \
  X(raftcs_sql_protocol_destroy) \
  X(raftcs_sql_protocol_run)     \
  X(raftcs_sql_protocol_more)    \
  X(raftcs_sql_protocol_answer)  \
  X(raftcs_sql_protocol_saw)     \
  X(raftcs_sql_follower_create)  \
  X(raftcs_sql_follower_destroy) \
  X(raftcs_sql_follower_next)    \
  X(raftcs_sql_follower_answer)  \
  X(raftcs_sql_follower_heard)   \
  X(raftcs_sql_follower_lost)    \
  X(raftcs_sql_first_statement)

static struct {
#define X(name) __typeof__(&name) name;
  FUNCTIONS(X)
  SQL_FUNCTIONS(X)
#undef X
} api;

enum { kArguments = 12, kBatch = 256, kColumns = 10 };

typedef struct {
  raftcs_queue_t* queue;
  raftcs_client_t* client;
  raftcs_event_t* events[kBatch];  // of the last take()
  size_t count, given;             // how many were taken, and how many were delivered
} client_t;

// ---- values

static napi_value number(napi_env env, double value) {
  napi_value made = NULL;
  napi_create_double(env, value, &made);
  return made;
}

static napi_value text(napi_env env, const char* value) {
  napi_value made = NULL;
  napi_create_string_utf8(env, value, NAPI_AUTO_LENGTH, &made);
  return made;
}

typedef struct {
  const char* name;
  double value;
} field_t;

static napi_value object_of(napi_env env, const field_t* fields, size_t count) {
  napi_value made = NULL;
  napi_create_object(env, &made);
  for (size_t i = 0; i < count; ++i) {
    napi_set_named_property(env, made, fields[i].name, number(env, fields[i].value));
  }
  return made;
}

// Creates an object with the fields, `data` and `text`.
static napi_value message_of(napi_env env, const field_t* fields, size_t count, const void* bytes,
                             size_t length, const char* sentence) {
  napi_value made = object_of(env, fields, count), data = NULL;
  napi_create_buffer_copy(env, length, bytes, NULL, &data);
  napi_set_named_property(env, made, "data", data);
  napi_set_named_property(env, made, "text", text(env, sentence != NULL ? sentence : ""));
  return made;
}

static napi_value fail(napi_env env, const char* sentence) {
  napi_throw_type_error(env, NULL, sentence);
  return NULL;
}

// The arguments of a call; `found` is the first one's handle, where it has one.
static void arguments(napi_env env, napi_callback_info info, napi_value* values, client_t** found) {
  size_t count = kArguments;
  napi_get_cb_info(env, info, &count, values, NULL, NULL);
  void* handle = NULL;
  if (found != NULL) {
    napi_get_value_external(env, values[0], &handle);
    *found = handle;
  }
}

static double double_of(napi_env env, napi_value value) {
  double found = 0;
  napi_get_value_double(env, value, &found);
  return found;
}

// Returns false unless it is a Buffer or Uint8Array. Node.js 18 needs that check first.
static bool bytes_of(napi_env env, napi_value value, void** data, size_t* length) {
  bool is_buffer = false;
  napi_is_buffer(env, value, &is_buffer);
  return is_buffer && napi_get_buffer_info(env, value, data, length) == napi_ok;
}

// Returns a copy that the caller frees, or NULL for a non-string, a NUL byte or exhausted memory.
static char* copy_text(napi_env env, napi_value value) {
  size_t length = 0;
  if (napi_get_value_string_utf8(env, value, NULL, 0, &length) != napi_ok) return NULL;
  char* copy = malloc(length + 1);
  if (copy == NULL) return NULL;
  napi_get_value_string_utf8(env, value, copy, length + 1, &length);
  if (strlen(copy) == length) return copy;
  free(copy);
  return NULL;
}

// ---- the library

static void load_recipes(void* library);
static void load_server(void* library);
static void load_tables(void* library);

static napi_value load(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  arguments(env, info, values, NULL);
  char* path = copy_text(env, values[0]);
  if (path == NULL) return fail(env, "the library path must be a string");
  void* library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
  free(path);
  if (library == NULL) {
    napi_throw_error(env, NULL, dlerror());
    return NULL;
  }
#define X(name)                                           \
  *(void**)&api.name = dlsym(library, #name);             \
  if (api.name == NULL) {                                 \
    napi_throw_error(env, NULL, "missing symbol " #name); \
    return NULL;                                          \
  }
  FUNCTIONS(X)
#undef X
#define X(name) *(void**)&api.name = dlsym(library, #name);
  SQL_FUNCTIONS(X)
#undef X
  load_recipes(library);
  load_server(library);
  load_tables(library);
  return number(env, api.raftcs_version());
}

// [[status, name, text, outcome, may be tried again], ...]
static napi_value statuses(napi_env env, napi_callback_info info) {
  (void)info;
  napi_value rows = NULL;
  napi_create_array(env, &rows);
  raftcs_status_t status = 0;
  for (uint32_t i = 0; api.raftcs_status_at(i, &status) == RAFTCS_OK; ++i) {
    napi_value row = NULL;
    napi_create_array(env, &row);
    napi_set_element(env, row, 0, number(env, status));
    napi_set_element(env, row, 1, text(env, api.raftcs_status_name(status)));
    napi_set_element(env, row, 2, text(env, api.raftcs_status_text(status)));
    napi_set_element(env, row, 3, number(env, api.raftcs_status_outcome(status)));
    napi_set_element(env, row, 4, number(env, api.raftcs_status_is_retriable(status)));
    napi_set_element(env, rows, i, row);
  }
  return rows;
}

// ---- client lifecycle

static void give_first(client_t* self, size_t count) {
  if (count > self->count) count = self->count;
  if (count <= self->given) return;
  api.raftcs_event_destroy_batch(self->events + self->given, count - self->given);
  self->given = count;
}

static void destroy_handle(client_t* self) {
  give_first(self, self->count);
  api.raftcs_client_destroy(self->client);
  api.raftcs_queue_destroy(self->queue);
  self->client = NULL;
  self->queue = NULL;
}

static void finalize(napi_env env, void* data, void* hint) {
  (void)env, (void)hint;
  destroy_handle(data);
  free(data);
}

static raftcs_status_t set_all(napi_env env, raftcs_config_t* config, napi_value settings,
                               raftcs_error_t** error) {
  uint32_t count = 0;
  napi_get_array_length(env, settings, &count);
  raftcs_status_t status = RAFTCS_OK;
  for (uint32_t i = 0; i + 1 < count && status == RAFTCS_OK; i += 2) {
    napi_value pair[2];
    napi_get_element(env, settings, i, &pair[0]);
    napi_get_element(env, settings, i + 1, &pair[1]);
    char* name = copy_text(env, pair[0]);
    char* value = copy_text(env, pair[1]);
    status = name != NULL && value != NULL ? api.raftcs_config_set(config, name, value, error)
                                           : RAFTCS_ERR_INVALID_ARGUMENT;
    free(name);
    free(value);
  }
  return status;
}

// create([name, value, ...]): a handle, or [status, message].
static napi_value create(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  arguments(env, info, values, NULL);
  client_t* self = calloc(1, sizeof *self);
  if (self == NULL) return fail(env, "out of memory");
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = set_all(env, config, values[0], &error);
  const raftcs_queue_options_t queue = {.struct_size = sizeof queue,
                                        .flags = RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED};
  if (status == RAFTCS_OK) status = api.raftcs_queue_create(&queue, &self->queue);
  if (status == RAFTCS_OK) {
    status = api.raftcs_client_create(config, self->queue, 0, &self->client, &error);
  }
  api.raftcs_config_destroy(config);
  napi_value made = NULL;
  if (status == RAFTCS_OK) {
    if (napi_create_external(env, self, finalize, NULL, &made) == napi_ok) return made;
    status = RAFTCS_ERR_NO_MEMORY;
  }
  napi_create_array(env, &made);
  napi_set_element(env, made, 0, number(env, status));
  napi_set_element(env, made, 1, text(env, error != NULL ? api.raftcs_error_text(error) : ""));
  api.raftcs_error_destroy(error);
  destroy_handle(self);
  free(self);
  return made;
}

// Returns a pipe, because Node.js cannot watch an eventfd, or a negative status.
static napi_value open_fd(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  int fd = -1;
  raftcs_status_t status = api.raftcs_queue_open_fd(self->queue, RAFTCS_FD_PIPE, &fd);
  return number(env, status == RAFTCS_OK ? fd : status);
}

// open(handle, token): resumes the token's session, or opens a new one without a token.
static napi_value open_session(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  void* token = NULL;
  size_t length = 0;
  if (!bytes_of(env, values[1], &token, &length)) {
    return number(env, api.raftcs_client_open(self->client));
  }
  return number(env, api.raftcs_client_resume(self->client, token, length));
}

// Returns OK if the session is open, and otherwise the reason why it is not.
static napi_value progress(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  return number(env, api.raftcs_client_wait_connected(self->client, 0));
}

static napi_value close_session(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  return number(env, api.raftcs_client_close(self->client, (int32_t)double_of(env, values[1])));
}

static napi_value destroy(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  destroy_handle(self);
  return NULL;
}

static napi_value export_session(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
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

static napi_value client_info(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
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

// ---- operations and events

enum { kServiceBytes = 256 };

static bool service_name_of(napi_env env, napi_value value, char name[kServiceBytes]) {
  size_t length = 0;
  return napi_get_value_string_utf8(env, value, name, kServiceBytes, &length) == napi_ok &&
         length < kServiceBytes - 1 && strlen(name) == length;
}

// A method's declaration is a Buffer that ends with a NUL. Any other value gives NULL.
static const char* declaration_of(napi_env env, napi_value value) {
  void* data = NULL;
  size_t length = 0;
  if (!bytes_of(env, value, &data, &length) || length == 0) return NULL;
  return ((const char*)data)[length - 1] == 0 ? data : NULL;
}

// start(handle, isQuery, service, tag, payload, timeoutMs, stale, name, same, maxAgeMs, minIndex,
// declaration): the operation's number, above 0, or a status.
static napi_value start(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  char service[kServiceBytes];
  size_t length = 0;
  void* payload = NULL;
  if (!service_name_of(env, values[2], service)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  if (!bytes_of(env, values[4], &payload, &length)) {
    return fail(env, "the payload must be a Buffer or Uint8Array");
  }
  raftcs_call_options_t options = {
      .struct_size = sizeof options,
      .timeout_ms = (int64_t)double_of(env, values[5]),
      .consistency = double_of(env, values[6]) != 0 ? RAFTCS_STALE : RAFTCS_LINEARIZABLE,
      .max_age_ms = (int64_t)double_of(env, values[9]),
      .min_index = (uint64_t)double_of(env, values[10]),
      .declaration = declaration_of(env, values[11]),
  };
  napi_valuetype type = napi_undefined;
  napi_typeof(env, values[7], &type);
  char* name = type == napi_undefined ? NULL : copy_text(env, values[7]);
  if (type != napi_undefined && name == NULL) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  options.name = name;
  void* same = NULL;
  if (bytes_of(env, values[8], &same, &options.same_len)) options.same = same;
  uint64_t tag = (uint64_t)double_of(env, values[3]);
  uint64_t op_id = 0;
  raftcs_status_t status =
      (double_of(env, values[1]) != 0 ? api.raftcs_client_query : api.raftcs_client_submit)(
          self->client, service, tag, payload, length, &options, &op_id);
  free(name);
  return number(env, status == RAFTCS_OK ? (double)op_id : status);
}

static napi_value cancel(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  return number(env, api.raftcs_client_cancel(self->client, (uint64_t)double_of(env, values[1])));
}

static napi_value ack(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  return number(env, api.raftcs_client_ack(self->client, (uint64_t)double_of(env, values[1])));
}

// take(handle, rows): takes up to kBatch events. The Float64Array `rows` receives their count and
// then their numbers. The result holds the data and message of each in turn. No JavaScript value is
// created per event. The events of the previous take() count as delivered.
static napi_value take(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  void* memory = NULL;
  size_t room = 0;
  napi_get_typedarray_info(env, values[1], NULL, &room, &memory, NULL, NULL);
  double* rows = memory;
  if (room < 1 + kBatch * kColumns) return fail(env, "too few rows");

  give_first(self, self->count);
  self->count = self->given = 0;
  raftcs_event_t** events = self->events;
  raftcs_event_info_t infos[kBatch];
  size_t count = 0, length = 0;
  rows[0] = 0;
  if (api.raftcs_queue_next_batch(self->queue, 0, events, kBatch, &count) != RAFTCS_OK ||
      count == 0) {
    return NULL;
  }
  for (size_t i = 0; i < count; ++i) {
    infos[i] = (raftcs_event_info_t){.struct_size = sizeof infos[i]};
    api.raftcs_event_info(events[i], &infos[i]);
    const raftcs_event_info_t* event = &infos[i];
    size_t text_length = strlen(event->text);
    const double row[kColumns] = {
        event->kind,          event->status,         event->outcome,
        event->app_code,      event->retry_after_ms, (double)event->tag,
        (double)event->op_id, (double)event->index,  (double)event->data_len,
        (double)text_length,
    };
    memcpy(&rows[1 + i * kColumns], row, sizeof row);
    length += event->data_len + text_length;
  }
  napi_value made = NULL;
  void* bytes = NULL;
  napi_status status = napi_create_buffer(env, length, &bytes, &made);
  if (status == napi_ok) {
    char* end = bytes;
    for (size_t i = 0; i < count; ++i) {
      size_t text_length = strlen(infos[i].text);
      if (infos[i].data_len > 0) memcpy(end, infos[i].data, infos[i].data_len);
      memcpy(end + infos[i].data_len, infos[i].text, text_length);
      end += infos[i].data_len + text_length;
    }
    rows[0] = (double)count;
  }
  self->count = count;
  return made;
}

// given(handle, count): the first `count` events of the last take() have been delivered.
static napi_value given(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  client_t* self = NULL;
  arguments(env, info, values, &self);
  give_first(self, (size_t)double_of(env, values[1]));
  return NULL;
}

#include "recipe_calls.h"
#include "server_calls.h"
#include "sql_calls.h"
#include "table_calls.h"

NAPI_MODULE_INIT() {
  const struct {
    const char* name;
    napi_callback call;
  } calls[] = {
      {"load", load},
      {"statuses", statuses},
      {"create", create},
      {"openFd", open_fd},
      {"open", open_session},
      {"progress", progress},
      {"close", close_session},
      {"destroy", destroy},
      {"exportSession", export_session},
      {"info", client_info},
      {"start", start},
      {"cancel", cancel},
      {"ack", ack},
      {"kvCreate", kv_create},
      {"kvNext", kv_next},
      {"kvAnswer", kv_answer},
      {"kvHeard", kv_heard},
      {"take", take},
      {"given", given},
      {"sqlCreate", sql_create},
      {"sqlChanges", sql_changes},
      {"sqlRun", sql_run},
      {"sqlMore", sql_more},
      {"sqlAnswer", sql_answer},
      {"sqlSaw", sql_saw},
      {"sqlFollow", sql_follow},
      {"sqlFollowNext", sql_follow_next},
      {"sqlFollowAnswer", sql_follow_answer},
      {"sqlFollowHeard", sql_follow_heard},
      {"sqlFollowLost", sql_follow_lost},
  };
  for (size_t i = 0; i < sizeof calls / sizeof calls[0]; ++i) {
    napi_value made = NULL;
    napi_create_function(env, calls[i].name, NAPI_AUTO_LENGTH, calls[i].call, NULL, &made);
    napi_set_named_property(env, exports, calls[i].name, made);
  }
  napi_set_named_property(env, exports, "rows", number(env, 1 + kBatch * kColumns));
  napi_set_named_property(env, exports, "server",
                          calls_of(env, server_call_table, run_server_call));
  napi_set_named_property(env, exports, "tables", calls_of(env, table_call_table, run_table_call));
  napi_set_named_property(env, exports, "txn", calls_of(env, txn_call_table, run_txn_call));
  return exports;
}
