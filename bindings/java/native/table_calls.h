// table_calls.h: the part of raftcs_java.c for table services and their harness.

// ---- offering a service

// The same allocation continues with the arrays of tables and methods, and then the strings.
typedef struct {
  raftcs_sm_type_t type;  // first, so that its address is that of the struct
  raftcs_table_service_t service;
  JavaVM* vm;
  jobject runner;  // the TableType; weak, so that its class loader can be collected
  jmethodID run;
} table_type_t;

static const void* extension(void* service, const char* name) {
  return strcmp(name, RAFTCS_TABLES_EXTENSION) == 0 ? service : NULL;
}

static pthread_key_t attached_vm;
static void detach(void* vm) { (*(JavaVM*)vm)->DetachCurrentThread(vm); }
static void create_attached_vm(void) { pthread_key_create(&attached_vm, detach); }

// A worker thread of an embedded node stays attached until it ends.
static JNIEnv* attach(JavaVM* vm) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  JavaVMAttachArgs thread = {JNI_VERSION_1_8, "raftcs table worker", NULL};
  void* env = NULL;
  if ((*vm)->GetEnv(vm, &env, JNI_VERSION_1_8) == JNI_OK) return env;
  if ((*vm)->AttachCurrentThreadAsDaemon(vm, &env, &thread) != JNI_OK) return NULL;
  pthread_once(&once, create_attached_vm);
  pthread_setspecific(attached_vm, vm);
  return env;
}

static raftcs_status_t run_method(raftcs_txn_t* txn) {
  const table_type_t* self = txn->context;
  JNIEnv* env = attach(self->vm);
  if (env == NULL) return RAFTCS_ERR_NO_MEMORY;
  if ((*env)->PushLocalFrame(env, 5) == JNI_OK) {
    jobject runner = (*env)->NewLocalRef(env, self->runner);
    if (runner == NULL) {  // an abandoned call of an application that was unloaded
      (*env)->PopLocalFrame(env, NULL);
      return RAFTCS_ERR_CLOSED;
    }
    jbyteArray caller = text_from(env, txn->caller);
    jbyteArray user = caller ? text_from(env, txn->user) : NULL;
    const char* reason = raftcs_session_error(txn);
    jbyteArray session_error = user && reason ? text_from(env, reason) : NULL;
    jbyteArray arguments = user && (session_error || !reason)
                               ? bytes_from(env, txn->argument_array.data, txn->argument_array.len)
                               : NULL;
    if (arguments != NULL) {
      const jint uses =
          (*env)->CallIntMethod(env, runner, self->run, NUMBER(txn), (jint)txn->method,
                                (jlong)txn->index, (jlong)txn->unchecked_session,
                                (jlong)txn->now_ms, caller, user, session_error, arguments);
      txn->ignores_caller = (uses & 1) != 0;
      if ((uses & 2) != 0) raftcs_ignore_time(txn);
      if ((uses & 4) != 0) raftcs_rely_on_session(txn);
    }
    (*env)->PopLocalFrame(env, NULL);
  }
  if (!(*env)->ExceptionCheck(env)) return RAFTCS_OK;
  (*env)->ExceptionClear(env);  // TableType.run catches all that it has the memory to report
  return RAFTCS_ERR_NO_MEMORY;
}

static const char* next_text(const char** texts) {
  const char* text = *texts;
  *texts += strlen(text) + 1;
  return text;
}

// `texts` are the id, the doc, the warnings, the tables with their indexes, and the methods, each
// ending with a NUL. Returns a raftcs_sm_type_t, or throws.
SERVER(jlong, offer, jobject runner, jbyteArray texts, jint table_count, jint method_count,
       jint timeout_ms) {
  const jmethodID run =
      (*env)->GetMethodID(env, (*env)->GetObjectClass(env, runner), "run", "(JIJJJ[B[B[B[B)I");
  if (run == NULL) return 0;
  const jsize length = (*env)->GetArrayLength(env, texts);
  const size_t tables_size = ((size_t)table_count + 1) * sizeof(char*);
  const size_t methods_size = ((size_t)method_count + 1) * sizeof(raftcs_table_method_t);
  table_type_t* self = calloc(1, sizeof *self + tables_size + methods_size + (size_t)length);
  if (!check(env, declaring, self ? RAFTCS_OK : RAFTCS_ERR_NO_MEMORY, NULL)) return 0;
  const char** tables = (void*)(self + 1);
  raftcs_table_method_t* methods = (void*)(tables + table_count + 1);
  jbyte* copy = (void*)(methods + method_count + 1);
  (*env)->GetByteArrayRegion(env, texts, 0, length, copy);
  const char* rest = (const char*)copy;
  self->type = (raftcs_sm_type_t){.struct_size = sizeof self->type,
                                  .flags = RAFTCS_SM_TABLES,
                                  .id = next_text(&rest),
                                  .apply_version_min = 1,
                                  .apply_version_max = 1,
                                  .extension = extension,
                                  .tables_context = &self->service};
  self->service = (raftcs_table_service_t){.struct_size = sizeof self->service,
                                           .timeout_ms = (uint32_t)timeout_ms,
                                           .tables = tables,
                                           .methods = methods,
                                           .context = self,
                                           .doc = next_text(&rest),
                                           .flags = RAFTCS_TABLES_QUERY_ON_CALLER};
  self->service.warnings = next_text(&rest);
  for (jint i = 0; i < table_count; ++i) tables[i] = next_text(&rest);
  for (jint i = 0; i < method_count; ++i)
    methods[i] = (raftcs_table_method_t){next_text(&rest), run_method};
  (*env)->GetJavaVM(env, &self->vm);
  self->run = run;
  self->runner = (*env)->NewWeakGlobalRef(env, runner);
  return NUMBER(self);
}

SERVER(void, release, jlong type) {
  table_type_t* self = HANDLE(type);
  (*env)->DeleteWeakGlobalRef(env, self->runner);
  free(self);
}

SERVER(void, registerTables, jlong server, jlong type, jbyteArray version_text) {
  raftcs_error_t* error = NULL;
  const bytes_t version = open_bytes(env, version_text);
  CHECK_ERROR(raftcs_server_register_sm_with(HANDLE(server), HANDLE(type), NULL, text_of(&version),
                                             &error));
  close_bytes(env, &version);
}

// False if the node has not started this program as a worker.
SERVER(jboolean, serveTables, jbyteArray address_text, jlongArray handles, jbyteArray version_text,
       jboolean loads_files) {
  const jsize count = (*env)->GetArrayLength(env, handles);
  const raftcs_sm_type_t** types = calloc((size_t)count + 1, sizeof *types);
  if (!check(env, declaring, types ? RAFTCS_OK : RAFTCS_ERR_NO_MEMORY, NULL)) return JNI_FALSE;
  for (jsize i = 0; i < count; ++i) {
    jlong each = 0;
    (*env)->GetLongArrayRegion(env, handles, i, 1, &each);
    table_type_t* self = HANDLE(each);
    if (loads_files) self->service.flags |= RAFTCS_TABLES_LOADS_FILES;
    types[i] = &self->type;
  }
  raftcs_error_t* error = NULL;
  const bytes_t address = open_bytes(env, address_text), version = open_bytes(env, version_text);
  const raftcs_status_t status =
      api.raftcs_tables_serve(text_of(&address), types, (size_t)count, text_of(&version), &error);
  free(types);
  close_bytes(env, &address);
  close_bytes(env, &version);
  return status != RAFTCS_ERR_UNSUPPORTED && check(env, declaring, status, &error);
}

// ---- one call. These return the status.

#define TXN(name, ...) SERVER(jint, name, jlong txn, ##__VA_ARGS__)
#define CALL(function, ...) POINTER(raftcs_txn_t, txn)->function(HANDLE(txn), __VA_ARGS__)

// Calls a function of the transaction whose last arguments are the bytes of `array`.
#define RETURN_WITH(array, call, ...)                                                   \
  const bytes_t bytes = open_bytes(env, array);                                         \
  if (bytes.data == NULL) return RAFTCS_ERR_NO_MEMORY;                                  \
  const jint status = CALL(call, ##__VA_ARGS__, text_of(&bytes), (size_t)bytes.length); \
  close_bytes(env, &bytes);                                                             \
  return status

static raftcs_packed_t packed_of(const bytes_t* bytes) {
  return (raftcs_packed_t){bytes->data, (size_t)bytes->length};
}

// `out` gets the row, and `numbers` its origin. Both may be NULL together.
TXN(get, jint table, jbyteArray key_array, jobjectArray out, jlongArray numbers) {
  raftcs_row_t row = {0};
  const bytes_t key = open_bytes(env, key_array);
  const jint status = CALL(get_row, table, key.data, (size_t)key.length, out ? &row : NULL);
  if (status == RAFTCS_OK && out != NULL && put_bytes(env, out, 0, row.value.data, row.value.len))
    (*env)->SetLongArrayRegion(env, numbers, 0, 1, &(jlong){(jlong)row.origin});
  close_bytes(env, &key);
  return status;
}

TXN(put, jint table, jbyteArray key_array, jbyteArray row_array, jlong origin) {
  const bytes_t key = open_bytes(env, key_array), row = open_bytes(env, row_array);
  const jint status = CALL(put_row, table, key.data, (size_t)key.length, row.data,
                           (size_t)row.length, (uint64_t)origin);
  close_bytes(env, &key);
  close_bytes(env, &row);
  return status;
}

TXN(count, jint table, jlongArray out) {
  uint64_t count = 0;
  const jint status = CALL(count, table, &count);
  (*env)->SetLongArrayRegion(env, out, 0, 1, &(jlong){(jlong)count});
  return status;
}

// `out` gets the values, and `numbers` their count, the first origin, whether the range ended and
// the number of an index's scan. With `is_lookup`, `after` is a value of a unique index.
TXN(fetch, jint table, jbyteArray start, jbyteArray stop, jbyteArray prefix, jboolean reverse,
    jbyteArray after, jlong scan, jboolean is_lookup, jboolean has_rows, jint rows_max,
    jobjectArray out, jlongArray numbers) {
  const bytes_t in[] = {open_bytes(env, start), open_bytes(env, stop), open_bytes(env, prefix),
                        open_bytes(env, after)};
  const raftcs_range_t range = {sizeof range, reverse, packed_of(&in[0]), packed_of(&in[1]),
                                packed_of(&in[2])};
  raftcs_row_batch_t batch = {.struct_size = sizeof batch,
                              .flags = RAFTCS_FETCH_KEYS | (has_rows ? RAFTCS_FETCH_ROWS : 0),
                              .rows_max = (uint32_t)rows_max,
                              .scan = (uint64_t)scan};
  if (is_lookup) batch.flags |= RAFTCS_FETCH_ONE;
  const jint status = CALL(fetch, table, &range, in[3].data, (size_t)in[3].length, &batch);
  if (status == RAFTCS_OK && put_bytes(env, out, 0, batch.values.data, batch.values.len)) {
    const jlong found[] = {batch.count, (jlong)batch.first_origin, (jlong)batch.has_ended,
                           (jlong)batch.scan};
    (*env)->SetLongArrayRegion(env, numbers, 0, 4, found);
  }
  for (int i = 0; i < 4; ++i) close_bytes(env, &in[i]);
  return status;
}

TXN(setTimer, jbyteArray name_array, jboolean is_time_of_day, jlong ms) {
  const bytes_t name = open_bytes(env, name_array);
  const jint status = CALL(set_timer, text_of(&name), (size_t)name.length,
                           is_time_of_day ? RAFTCS_TIMER_AT : RAFTCS_TIMER_AFTER, ms);
  close_bytes(env, &name);
  return status;
}

TXN(schedule, jbyteArray name_array, jboolean is_time_of_day, jlong ms, jbyteArray call_array) {
  const bytes_t name = open_bytes(env, name_array), call = open_bytes(env, call_array);
  const int32_t clock = is_time_of_day ? RAFTCS_TIMER_AT : RAFTCS_TIMER_AFTER;
  const jint status = CALL(schedule, text_of(&name), (size_t)name.length, clock, ms, call.data,
                           (size_t)call.length);
  close_bytes(env, &name);
  close_bytes(env, &call);
  return status;
}

TXN(erase, jint table, jbyteArray key) { RETURN_WITH(key, erase, table); }
TXN(cancelTimer, jbyteArray name) { RETURN_WITH(name, cancel_timer); }
TXN(push, jlong session, jbyteArray data) { RETURN_WITH(data, push, (uint64_t)session); }
TXN(reply, jbyteArray value) { RETURN_WITH(value, reply); }
TXN(refuse, jint code, jbyteArray text) { RETURN_WITH(text, refuse, code); }
TXN(note, jbyteArray text) { RETURN_WITH(text, note); }
TXN(failCall, jbyteArray reason) { RETURN_WITH(reason, fail); }

// Returns NULL if the call has none.
SERVER(jbyteArray, capabilities, jlong handle) {
  const raftcs_txn_t* txn = HANDLE(handle);
  if (txn->capabilities.data == NULL) return NULL;
  return bytes_from(env, txn->capabilities.data, txn->capabilities.len);
}

// ---- harnesses

// Opens a harness if `handle` is 0.
SERVER(jlong, deploy, jlong handle, jlong type) {
  raftcs_harness_t* harness = HANDLE(handle);
  raftcs_error_t* error = NULL;
  if (harness == NULL)
    CHECK_ERROR(raftcs_harness_open(HANDLE(type), &harness, &error));
  else
    CHECK_ERROR(raftcs_harness_deploy(harness, HANDLE(type), &error));
  return NUMBER(harness);
}

SERVER(void, closeHarness, jlong harness) { api.raftcs_harness_close(HANDLE(harness)); }

SERVER(void, useSession, jlong harness, jlong session, jbyteArray caller_text) {
  raftcs_error_t* error = NULL;
  const bytes_t caller = open_bytes(env, caller_text);
  CHECK_ERROR(
      raftcs_harness_use_session(HANDLE(harness), (uint64_t)session, text_of(&caller), &error));
  close_bytes(env, &caller);
}

SERVER(void, useUser, jlong harness, jbyteArray user_text) {
  raftcs_error_t* error = NULL;
  const bytes_t user = open_bytes(env, user_text);
  CHECK_ERROR(raftcs_harness_use_user(HANDLE(harness), text_of(&user), &error));
  close_bytes(env, &user);
}

SERVER(void, useCapabilities, jlong harness, jbyteArray text) {
  raftcs_error_t* error = NULL;
  const bytes_t capabilities = open_bytes(env, text);
  CHECK_ERROR(raftcs_harness_use_capabilities(HANDLE(harness), text_of(&capabilities), &error));
  close_bytes(env, &capabilities);
}

SERVER(void, endSession, jlong harness, jlong session) {
  raftcs_error_t* error = NULL;
  CHECK_ERROR(raftcs_harness_end_session(HANDLE(harness), (uint64_t)session, &error));
}

SERVER(void, advance, jlong harness, jlong ms) {
  raftcs_error_t* error = NULL;
  CHECK_ERROR(raftcs_harness_advance(HANDLE(harness), ms, &error));
}

// `out` gets the reply's code.
SERVER(jbyteArray, call, jlong harness, jboolean is_query, jbyteArray payload, jlongArray out) {
  raftcs_error_t* error = NULL;
  int32_t code = 0;
  raftcs_packed_t reply = {0};
  const bytes_t call = open_bytes(env, payload);
  const int is_ok =
      CHECK_ERROR(raftcs_harness_call(HANDLE(harness), is_query, call.data, (size_t)call.length,
                                      &code, &reply.data, &reply.len, &error));
  close_bytes(env, &call);
  if (!is_ok) return NULL;
  (*env)->SetLongArrayRegion(env, out, 0, 1, &(jlong){code});
  return bytes_from(env, reply.data, reply.len);
}

// `out` gets whether it is about a failure. NULL if there is no message.
SERVER(jbyteArray, nextMessage, jlong harness, jbooleanArray out) {
  uint32_t is_failure = 0;
  const char* text = NULL;
  size_t length = 0;
  if (api.raftcs_harness_next_message(HANDLE(harness), &is_failure, &text, &length) != 0)
    return NULL;
  (*env)->SetBooleanArrayRegion(env, out, 0, 1, &(jboolean){is_failure != 0});
  return bytes_from(env, text, length);
}

// `out` gets the session. NULL if there is no push.
SERVER(jbyteArray, nextPush, jlong harness, jlongArray out) {
  uint64_t session = 0;
  raftcs_packed_t push = {0};
  if (api.raftcs_harness_next_push(HANDLE(harness), &session, &push.data, &push.len) != 0)
    return NULL;
  (*env)->SetLongArrayRegion(env, out, 0, 1, &(jlong){(jlong)session});
  return bytes_from(env, push.data, push.len);
}
