// raftcs_java.c: the calls of raftcs.h and raftcs_sql.h that the Java classes need, over JNI.
//
// libraftcs.so is loaded at run time, so this file links no library. Strings arrive as
// NUL-terminated bytes from Native.text(), because JNI's own strings are not UTF-8. A status other
// than OK is returned as a number, and Java creates the exception.
//
// Invariant: only take() and queryHere() block, and no Java array is pinned meanwhile.
#include <dlfcn.h>
#include <jni.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "raftcs.h"
#include "raftcs_harness.h"
#include "raftcs_kv_recipes.h"
#include "raftcs_sql.h"
#include "raftcs_watch.h"

// Library.java checks the version before any other call.
#define FUNCTIONS(X)                 \
  X(raftcs_version)                  \
  X(raftcs_status_name)              \
  X(raftcs_status_text)              \
  X(raftcs_status_is_retriable)      \
  X(raftcs_error_text)               \
  X(raftcs_error_destroy)            \
  X(raftcs_config_create)            \
  X(raftcs_config_set)               \
  X(raftcs_config_get)               \
  X(raftcs_config_destroy)           \
  X(raftcs_queue_create)             \
  X(raftcs_queue_interrupt)          \
  X(raftcs_queue_destroy)            \
  X(raftcs_queue_next_batch)         \
  X(raftcs_event_info)               \
  X(raftcs_event_destroy)            \
  X(raftcs_client_create)            \
  X(raftcs_client_open)              \
  X(raftcs_client_resume)            \
  X(raftcs_client_wait_connected)    \
  X(raftcs_client_submit)            \
  X(raftcs_client_query)             \
  X(raftcs_client_query_wait)        \
  X(raftcs_client_admin)             \
  X(raftcs_client_cancel)            \
  X(raftcs_client_ack)               \
  X(raftcs_client_info)              \
  X(raftcs_client_export_session)    \
  X(raftcs_client_close)             \
  X(raftcs_client_destroy)           \
  X(raftcs_sql_protocol_create)      \
  X(raftcs_sql_protocol_destroy)     \
  X(raftcs_sql_protocol_run_with)    \
  X(raftcs_sql_protocol_more)        \
  X(raftcs_sql_protocol_answer)      \
  X(raftcs_sql_protocol_saw)         \
  X(raftcs_sql_follower_create)      \
  X(raftcs_sql_follower_destroy)     \
  X(raftcs_sql_follower_next)        \
  X(raftcs_sql_follower_answer)      \
  X(raftcs_sql_follower_heard)       \
  X(raftcs_sql_follower_lost)        \
  X(raftcs_sql_first_statement)      \
  X(raftcs_kv_watcher_create)        \
  X(raftcs_kv_lock_create)           \
  X(raftcs_kv_recipe_destroy)        \
  X(raftcs_kv_recipe_next)           \
  X(raftcs_kv_recipe_answer)         \
  X(raftcs_kv_recipe_heard)          \
  X(raftcs_kv_recipe_lost)           \
  X(raftcs_setting_at)               \
  X(raftcs_status_outcome)           \
  X(raftcs_server_create)            \
  X(raftcs_server_register_program)  \
  X(raftcs_server_start)             \
  X(raftcs_server_configure_client)  \
  X(raftcs_server_watch_leadership)  \
  X(raftcs_server_admin_wait)        \
  X(raftcs_server_join)              \
  X(raftcs_server_reload)            \
  X(raftcs_server_register_sm_with)  \
  X(raftcs_tables_serve)             \
  X(raftcs_harness_open)             \
  X(raftcs_harness_close)            \
  X(raftcs_harness_deploy)           \
  X(raftcs_harness_use_session)      \
  X(raftcs_harness_end_session)      \
  X(raftcs_harness_call)             \
  X(raftcs_harness_advance)          \
  X(raftcs_harness_next_push)        \
  X(raftcs_server_stop)              \
  X(raftcs_server_destroy)           \
  X(raftcs_program_accept)           \
  X(raftcs_program_destroy)          \
  X(raftcs_channel_connect)          \
  X(raftcs_channel_receive)          \
  X(raftcs_channel_send)             \
  X(raftcs_channel_destroy)          \
  X(raftcs_test_cluster_create)      \
  X(raftcs_test_cluster_configure)   \
  X(raftcs_test_cluster_destroy)     \
  X(raftcs_harness_next_message)     \
  X(raftcs_harness_use_user)         \
  X(raftcs_harness_use_capabilities) \
  X(raftcs_client_watch)             \
  X(raftcs_client_watch_next)        \
  X(raftcs_client_unwatch)           \
  X(raftcs_harness_watch_next)       \
  X(raftcs_harness_set_call_options) \
  X(raftcs_client_set_current_push)  \
  X(raftcs_client_hold_push)

static struct {
#define X(name) __typeof__(&name) name;
  FUNCTIONS(X)
#undef X
} api;

enum { kBatch = 256, kColumns = 9, kOutstandingMax = 10000 };

#define UNUSED __attribute__((unused))
#define NATIVE(type, name, ...)                                  \
  JNIEXPORT type JNICALL Java_org_raftcs_internal_Native_##name( \
      JNIEnv* env UNUSED, jclass declaring UNUSED, ##__VA_ARGS__)

// ---- values

typedef struct {
  jbyteArray array;
  jbyte* data;
  jsize length;
} bytes_t;

// Copies an array, which may be null. close_bytes() releases the copy.
static bytes_t open_bytes(JNIEnv* env, jbyteArray array) {
  bytes_t found = {.array = array};
  if (array == NULL) return found;
  found.data = (*env)->GetByteArrayElements(env, array, NULL);
  if (found.data != NULL) found.length = (*env)->GetArrayLength(env, array);
  return found;
}

static void close_bytes(JNIEnv* env, const bytes_t* bytes) {
  if (bytes->data != NULL) {
    (*env)->ReleaseByteArrayElements(env, bytes->array, bytes->data, JNI_ABORT);
  }
}

static const char* text_of(const bytes_t* bytes) { return (const char*)bytes->data; }

static jbyteArray bytes_from(JNIEnv* env, const void* data, size_t length) {
  jbyteArray made = (*env)->NewByteArray(env, (jsize)length);
  if (made != NULL) (*env)->SetByteArrayRegion(env, made, 0, (jsize)length, data);
  return made;
}

static jbyteArray text_from(JNIEnv* env, const char* text) {
  return bytes_from(env, text, strlen(text));
}

// Stores bytes in an array of arrays. Returns 0 if memory is exhausted.
static int put_bytes(JNIEnv* env, jobjectArray out, jsize at, const void* data, size_t length) {
  jbyteArray made = bytes_from(env, data, length);
  if (made == NULL) return 0;
  (*env)->SetObjectArrayElement(env, out, at, made);
  (*env)->DeleteLocalRef(env, made);
  return 1;
}

// A handle, which Java keeps as a number.
#define POINTER(type, number) ((type*)(intptr_t)(number))
#define NUMBER(pointer) ((jlong)(intptr_t)(pointer))

// ---- the library

// Returns the library's version, or -1 with the reason in `why` if it cannot be loaded.
NATIVE(jlong, load, jbyteArray path, jobjectArray why) {
  bytes_t name = open_bytes(env, path);
  void* library = dlopen(text_of(&name), RTLD_NOW | RTLD_LOCAL);
  close_bytes(env, &name);
  if (library != NULL) {
#define X(function) *(void**)&api.function = dlsym(library, #function);
    FUNCTIONS(X)
#undef X
    if (api.raftcs_version != NULL) return api.raftcs_version();
  }
  const char* reason = library == NULL ? dlerror() : "it is not libraftcs";
  put_bytes(env, why, 0, reason, strlen(reason));
  if (library != NULL) dlclose(library);
  return -1;
}

NATIVE(jbyteArray, statusName, jint status) {
  return text_from(env, api.raftcs_status_name(status));
}

NATIVE(jbyteArray, statusText, jint status) {
  return text_from(env, api.raftcs_status_text(status));
}

NATIVE(jboolean, isRetriable, jint status) { return api.raftcs_status_is_retriable(status) != 0; }

// ---- client lifecycle

NATIVE(jlong, createQueue) {
  const raftcs_queue_options_t options = {
      .struct_size = sizeof options,
      .flags = RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED | RAFTCS_QUEUE_BUFFERS_PUSHES};
  raftcs_queue_t* queue = NULL;
  raftcs_status_t status = api.raftcs_queue_create(&options, &queue);
  return status == RAFTCS_OK ? NUMBER(queue) : status;
}

NATIVE(void, interruptQueue, jlong queue) {
  api.raftcs_queue_interrupt(POINTER(raftcs_queue_t, queue));
}

NATIVE(void, destroyQueue, jlong queue) {
  api.raftcs_queue_destroy(POINTER(raftcs_queue_t, queue));
}

static raftcs_status_t set_all(JNIEnv* env, raftcs_config_t* config, jobjectArray settings,
                               raftcs_error_t** error) {
  raftcs_status_t status = RAFTCS_OK;
  const jsize count = (*env)->GetArrayLength(env, settings);
  for (jsize i = 0; i + 1 < count && status == RAFTCS_OK; i += 2) {
    bytes_t name = open_bytes(env, (*env)->GetObjectArrayElement(env, settings, i));
    bytes_t value = open_bytes(env, (*env)->GetObjectArrayElement(env, settings, i + 1));
    status = name.data != NULL && value.data != NULL
                 ? api.raftcs_config_set(config, text_of(&name), text_of(&value), error)
                 : RAFTCS_ERR_NO_MEMORY;
    close_bytes(env, &name);
    close_bytes(env, &value);
    (*env)->DeleteLocalRef(env, name.array);
    (*env)->DeleteLocalRef(env, value.array);
  }
  return status;
}

static jlong number_of(raftcs_config_t* config, const char* setting, jlong otherwise) {
  const char* value = "";
  api.raftcs_config_get(config, setting, &value);
  const long most = strtol(value, NULL, 10);
  return most > 0 ? most : otherwise;
}

// Names and values alternate in `settings`. `out` receives the handle, the limit on operations
// in flight and the default timeout, and `why` the message of an error.
NATIVE(jint, create, jobjectArray settings, jlong queue, jlong tag, jlongArray out,
       jobjectArray why) {
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_client_t* client = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = set_all(env, config, settings, &error);
  if (status == RAFTCS_OK) {
    status = api.raftcs_client_create(config, POINTER(raftcs_queue_t, queue), (uint64_t)tag,
                                      &client, &error);
  }
  if (status == RAFTCS_OK) {
    const jlong made[] = {NUMBER(client),
                          number_of(config, "client.request.outstanding_max", kOutstandingMax),
                          number_of(config, "client.request.timeout_ms", -1)};
    (*env)->SetLongArrayRegion(env, out, 0, 3, made);
  }
  if (error != NULL) {
    const char* text = api.raftcs_error_text(error);
    put_bytes(env, why, 0, text, strlen(text));
  }
  api.raftcs_error_destroy(error);
  api.raftcs_config_destroy(config);
  return status;
}

// Resumes the session of the token, or opens a new one if the token is null.
NATIVE(jint, open, jlong client, jbyteArray session) {
  if (session == NULL) return api.raftcs_client_open(POINTER(raftcs_client_t, client));
  bytes_t token = open_bytes(env, session);
  raftcs_status_t status =
      api.raftcs_client_resume(POINTER(raftcs_client_t, client), token.data, (size_t)token.length);
  close_bytes(env, &token);
  return status;
}

// Returns OK if the session is open, and otherwise the reason why it is not.
NATIVE(jint, progress, jlong client) {
  return api.raftcs_client_wait_connected(POINTER(raftcs_client_t, client), 0);
}

NATIVE(jint, close, jlong client, jboolean keepSession) {
  return api.raftcs_client_close(POINTER(raftcs_client_t, client), keepSession);
}

NATIVE(void, destroy, jlong client) { api.raftcs_client_destroy(POINTER(raftcs_client_t, client)); }

// The session goes into `out`.
NATIVE(jint, exportSession, jlong client, jobjectArray out) {
  size_t length = 0;
  raftcs_client_t* self = POINTER(raftcs_client_t, client);
  raftcs_status_t status = api.raftcs_client_export_session(self, NULL, 0, &length);
  char* token = NULL;
  for (size_t room = length + 256; status == RAFTCS_OK; room *= 2) {  // it may grow meanwhile
    free(token);
    token = malloc(room);
    if (token == NULL) return RAFTCS_ERR_NO_MEMORY;
    status = api.raftcs_client_export_session(self, token, room, &length);
    if (status == RAFTCS_OK) break;
    if (status == RAFTCS_ERR_TOO_LARGE) status = RAFTCS_OK;
  }
  if (status == RAFTCS_OK) put_bytes(env, out, 0, token, length);
  free(token);
  return status;
}

// In the order of Client.Info.
NATIVE(jint, info, jlong client, jlongArray out) {
  raftcs_client_info_t found = {.struct_size = sizeof found};
  raftcs_status_t status = api.raftcs_client_info(POINTER(raftcs_client_t, client), &found);
  if (status != RAFTCS_OK) return status;
  const jlong row[] = {
      found.state,
      (jlong)found.leader,
      (jlong)found.outstanding,
      found.latency_us,
      (jlong)found.reconnects,
      (jlong)found.session_timeout_ms,
      (jlong)found.sessions_lost,
  };
  (*env)->SetLongArrayRegion(env, out, 0, sizeof row / sizeof row[0], row);
  return status;
}

// ---- operations and events

// The operation's number, above 0, or a status.
// `name`, `same` and `declaration` may be null.
NATIVE(jlong, start, jlong client, jboolean isQuery, jbyteArray service, jbyteArray name,
       jbyteArray same, jlong tag, jbyteArray payload, jlong timeoutMs, jint consistency,
       jlong maxAgeMs, jlong minIndex, jbyteArray declaration) {
  bytes_t place = open_bytes(env, service);
  bytes_t word = open_bytes(env, name);
  bytes_t content = open_bytes(env, same);
  bytes_t message = open_bytes(env, payload);
  bytes_t method = open_bytes(env, declaration);
  const raftcs_call_options_t options = {
      .struct_size = sizeof options,
      .flags = declaration != NULL && !isQuery ? RAFTCS_CALL_BLOCKING : 0,
      .timeout_ms = timeoutMs,
      .consistency = consistency,
      .name = text_of(&word),
      .same = content.data,
      .same_len = (size_t)content.length,
      .max_age_ms = maxAgeMs,
      .min_index = (uint64_t)minIndex,
      .declaration = text_of(&method),
  };
  uint64_t id = 0;
  raftcs_status_t status = RAFTCS_ERR_NO_MEMORY;
  if (place.data != NULL && message.data != NULL && (name == NULL || word.data != NULL) &&
      (same == NULL || content.data != NULL) && (declaration == NULL || method.data != NULL)) {
    status = (isQuery ? api.raftcs_client_query : api.raftcs_client_submit)(
        POINTER(raftcs_client_t, client), text_of(&place), (uint64_t)tag, message.data,
        (size_t)message.length, &options, &id);
  }
  close_bytes(env, &method);
  close_bytes(env, &message);
  close_bytes(env, &content);
  close_bytes(env, &word);
  close_bytes(env, &place);
  return status == RAFTCS_OK ? (jlong)id : status;
}

// `endpoint` and `arguments` may be null.
NATIVE(jlong, admin, jlong client, jbyteArray endpoint, jlong tag, jbyteArray verb,
       jbyteArray arguments, jlong timeoutMs) {
  const raftcs_call_options_t options = {.struct_size = sizeof options, .timeout_ms = timeoutMs};
  bytes_t place = open_bytes(env, endpoint);
  bytes_t word = open_bytes(env, verb);
  bytes_t json = open_bytes(env, arguments);
  uint64_t id = 0;
  raftcs_status_t status =
      api.raftcs_client_admin(POINTER(raftcs_client_t, client), text_of(&place), (uint64_t)tag,
                              text_of(&word), text_of(&json), &options, &id);
  close_bytes(env, &json);
  close_bytes(env, &word);
  close_bytes(env, &place);
  return status == RAFTCS_OK ? (jlong)id : status;
}

NATIVE(jint, cancel, jlong client, jlong id) {
  return api.raftcs_client_cancel(POINTER(raftcs_client_t, client), (uint64_t)id);
}

NATIVE(jint, holdPush, jlong client, jlong id, jboolean is_held) {
  return api.raftcs_client_hold_push(POINTER(raftcs_client_t, client), (uint64_t)id, is_held);
}

NATIVE(jint, setCurrentPush, jlong client, jlong id) {
  return api.raftcs_client_set_current_push(POINTER(raftcs_client_t, client), (uint64_t)id);
}

NATIVE(jint, ack, jlong client, jlong id) {
  return api.raftcs_client_ack(POINTER(raftcs_client_t, client), (uint64_t)id);
}

// Stores an event's numbers in `rows`, and its data and message in `bytes`. The event of a command
// stays alive, and the caller must destroy it.
static void give_event(JNIEnv* env, raftcs_event_t* event, jsize i, jlongArray rows,
                       jobjectArray bytes) {
  raftcs_event_info_t info = {.struct_size = sizeof info};
  api.raftcs_event_info(event, &info);
  const int is_kept = info.kind == RAFTCS_EVENT_REPLY;
  if (!put_bytes(env, bytes, 2 * i, info.data, info.data_len) ||
      !put_bytes(env, bytes, 2 * i + 1, info.text, strlen(info.text))) {
    (*env)->ExceptionClear(env);  // the outcome is still valid; only the reply is lost
    info.status = RAFTCS_ERR_NO_MEMORY;
  }
  const jlong row[kColumns] = {
      info.kind,         info.status,         info.outcome,
      info.app_code,     info.retry_after_ms, (jlong)info.tag,
      (jlong)info.op_id, (jlong)info.index,   is_kept ? NUMBER(event) : 0,
  };
  (*env)->SetLongArrayRegion(env, rows, i * kColumns, kColumns, row);
  if (!is_kept) api.raftcs_event_destroy(event);
}

// Runs a query on this thread and stores its event as take() does. False if it must be sent.
NATIVE(jboolean, queryHere, jlong client, jbyteArray service, jbyteArray payload, jlong timeoutMs,
       jint consistency, jlong maxAgeMs, jlong minIndex, jbyteArray declaration, jlongArray rows,
       jobjectArray bytes) {
  const bytes_t method = open_bytes(env, declaration);
  const raftcs_call_options_t options = {
      .struct_size = sizeof options,
      .flags = RAFTCS_CALL_ON_CALLER,
      .timeout_ms = timeoutMs,
      .consistency = consistency,
      .max_age_ms = maxAgeMs,
      .min_index = (uint64_t)minIndex,
      .declaration = text_of(&method),
  };
  const bytes_t place = open_bytes(env, service), query = open_bytes(env, payload);
  raftcs_event_t* event = NULL;
  const int has_run =
      place.data != NULL && query.data != NULL && (declaration == NULL || method.data != NULL) &&
      api.raftcs_client_query_wait(POINTER(raftcs_client_t, client), text_of(&place), query.data,
                                   (size_t)query.length, &options, &event) == RAFTCS_OK;
  close_bytes(env, &method);
  close_bytes(env, &query);
  close_bytes(env, &place);
  if (has_run) give_event(env, event, 0, rows, bytes);
  return has_run;
}

// Waits for events and returns their number.
NATIVE(jint, take, jlong queue, jlongArray rows, jobjectArray bytes) {
  raftcs_event_t* events[kBatch];
  size_t count = 0;
  api.raftcs_queue_next_batch(POINTER(raftcs_queue_t, queue), -1, events, kBatch, &count);
  for (size_t i = 0; i < count; ++i) give_event(env, events[i], (jsize)i, rows, bytes);
  return (jint)count;
}

NATIVE(void, destroyEvent, jlong event) {
  api.raftcs_event_destroy(POINTER(raftcs_event_t, event));
}

// ---- the SQL protocol's state machine

NATIVE(jlong, sqlCreate, jlong lockWaitMs) {
  const raftcs_sql_protocol_options_t options = {.struct_size = sizeof options,
                                                 .lock_wait_ms = lockWaitMs};
  raftcs_sql_protocol_t* protocol = NULL;
  raftcs_status_t status = api.raftcs_sql_protocol_create(&options, &protocol);
  return status == RAFTCS_OK ? NUMBER(protocol) : status;
}

NATIVE(void, sqlDestroy, jlong protocol) {
  api.raftcs_sql_protocol_destroy(POINTER(raftcs_sql_protocol_t, protocol));
}

// Stores the next step: its numbers in the order of Turn, its data and its message.
static jint give_turn(JNIEnv* env, raftcs_status_t status, const raftcs_sql_turn_t* turn,
                      jlongArray row, jobjectArray bytes) {
  if (status != RAFTCS_OK) return status;
  const char* text = turn->text != NULL ? turn->text : "";
  const jlong numbers[] = {
      turn->next,         turn->wait_ms,
      turn->code,         turn->outcome,
      turn->statement,    (jlong)turn->result,
      turn->count,        turn->in_transaction,
      turn->same != NULL, (jlong)turn->first_with_id,
  };
  (*env)->SetLongArrayRegion(env, row, 0, sizeof numbers / sizeof numbers[0], numbers);
  if (put_bytes(env, bytes, 0, turn->data, turn->data_len)) {
    put_bytes(env, bytes, 1, text, strlen(text));
  }
  return RAFTCS_OK;
}

// `same` is null if the caller does not need it.
NATIVE(jint, sqlRun, jlong protocol, jbyteArray statements, jint mode, jlongArray row,
       jobjectArray bytes, jobjectArray same) {
  bytes_t message = open_bytes(env, statements);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_run_with(
      POINTER(raftcs_sql_protocol_t, protocol), message.data, (size_t)message.length, mode, &turn);
  close_bytes(env, &message);
  if (status == RAFTCS_OK && same != NULL && turn.same != NULL &&
      !put_bytes(env, same, 0, turn.same, turn.same_len)) {
    return RAFTCS_ERR_NO_MEMORY;
  }
  return give_turn(env, status, &turn, row, bytes);
}

NATIVE(jint, sqlMore, jlong protocol, jlong result, jlongArray row, jobjectArray bytes) {
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_more(POINTER(raftcs_sql_protocol_t, protocol),
                                                        (uint64_t)result, &turn);
  return give_turn(env, status, &turn, row, bytes);
}

NATIVE(jint, sqlAnswer, jlong protocol, jint status, jint outcome, jint appCode, jbyteArray data,
       jbyteArray text, jlongArray row, jobjectArray bytes) {
  bytes_t answer = open_bytes(env, data);
  bytes_t sentence = open_bytes(env, text);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t result = api.raftcs_sql_protocol_answer(
      POINTER(raftcs_sql_protocol_t, protocol), status, outcome, appCode, answer.data,
      (size_t)answer.length, text_of(&sentence), &turn);
  close_bytes(env, &sentence);
  close_bytes(env, &answer);
  return give_turn(env, result, &turn, row, bytes);
}

NATIVE(void, sqlSaw, jlong protocol, jlong result, jlong rows, jint flags) {
  api.raftcs_sql_protocol_saw(POINTER(raftcs_sql_protocol_t, protocol), (uint64_t)result,
                              (uint64_t)rows, (uint32_t)flags);
}

// Finds the first statement after `from`, and stores its kind, start and end, and the start of the
// next one. If start equals end, there is no statement.
NATIVE(jint, sqlFirst, jbyteArray sql, jint from, jlongArray row) {
  bytes_t text = open_bytes(env, sql);
  const char* begin = text_of(&text) + from;
  raftcs_sql_text_t found = {.struct_size = sizeof found};
  raftcs_status_t status =
      api.raftcs_sql_first_statement(begin, (size_t)(text.length - from), &found);
  const jlong at = found.text_len > 0 ? found.text - text_of(&text) : 0;
  const jlong numbers[] = {found.kind, at, at + (jlong)found.text_len, from + (jlong)found.behind};
  (*env)->SetLongArrayRegion(env, row, 0, 4, numbers);
  close_bytes(env, &text);
  return status;
}

// ---- the state machine of SQL change feeds

NATIVE(jlong, sqlFollow, jbyteArray service, jbyteArray tables, jlong since) {
  bytes_t name = open_bytes(env, service);
  bytes_t names = open_bytes(env, tables);
  raftcs_sql_follower_t* follower = NULL;
  raftcs_status_t status = api.raftcs_sql_follower_create(text_of(&name), names.data,
                                                          (size_t)names.length, since, &follower);
  close_bytes(env, &names);
  close_bytes(env, &name);
  return status == RAFTCS_OK ? NUMBER(follower) : status;
}

NATIVE(void, sqlFollowEnd, jlong follower) {
  api.raftcs_sql_follower_destroy(POINTER(raftcs_sql_follower_t, follower));
}

// Stores the next step: its numbers in the order of Follower.Step, its data and its message.
NATIVE(jint, sqlFollowNext, jlong follower, jlongArray row, jobjectArray bytes) {
  raftcs_sql_follower_step_t step = {.struct_size = sizeof step};
  raftcs_status_t status =
      api.raftcs_sql_follower_next(POINTER(raftcs_sql_follower_t, follower), &step);
  if (status != RAFTCS_OK) return status;
  const jlong numbers[] = {step.next, step.wait_ms, step.has_begun, step.code};
  (*env)->SetLongArrayRegion(env, row, 0, sizeof numbers / sizeof numbers[0], numbers);
  if (put_bytes(env, bytes, 0, step.data, step.data_len)) {
    put_bytes(env, bytes, 1, step.text, strlen(step.text));
  }
  return RAFTCS_OK;
}

NATIVE(void, sqlFollowAnswer, jlong follower, jint status, jint outcome, jint appCode,
       jbyteArray data, jbyteArray text) {
  bytes_t answer = open_bytes(env, data);
  bytes_t sentence = open_bytes(env, text);
  api.raftcs_sql_follower_answer(POINTER(raftcs_sql_follower_t, follower), status, outcome, appCode,
                                 answer.data, (size_t)answer.length, text_of(&sentence));
  close_bytes(env, &sentence);
  close_bytes(env, &answer);
}

NATIVE(void, sqlFollowHeard, jlong follower) {
  api.raftcs_sql_follower_heard(POINTER(raftcs_sql_follower_t, follower));
}

NATIVE(void, sqlFollowLost, jlong follower) {
  api.raftcs_sql_follower_lost(POINTER(raftcs_sql_follower_t, follower));
}

#include "recipe_calls.h"
#include "server_calls.h"
#include "table_calls.h"
#include "watch_calls.h"
