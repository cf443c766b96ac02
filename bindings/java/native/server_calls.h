// server_calls.h: the part of raftcs_java.c for org.raftcs.service.ServerNative.
//
// A function that fails throws the exception that ServerNative.fail makes.

#define SERVER(type, name, ...)                                       \
  JNIEXPORT type JNICALL Java_org_raftcs_service_ServerNative_##name( \
      JNIEnv* env UNUSED, jclass declaring UNUSED, ##__VA_ARGS__)
#define HANDLE(number) POINTER(void, number)

static void throw_failure(JNIEnv* env, jclass declaring, raftcs_status_t status, int32_t outcome,
                          const char* text) {
  jbyteArray sentence = (*env)->ExceptionCheck(env) ? NULL : text_from(env, text);
  if (sentence == NULL) return;
  jmethodID fail = (*env)->GetStaticMethodID(env, declaring, "fail", "(II[B)V");
  if (fail != NULL) (*env)->CallStaticVoidMethod(env, declaring, fail, status, outcome, sentence);
}

// Throws and returns 0 unless the status is OK. `error` may be NULL.
static int check(JNIEnv* env, jclass declaring, raftcs_status_t status, raftcs_error_t** error) {
  if (status == RAFTCS_OK) return 1;
  const int has_text = error != NULL && *error != NULL;
  throw_failure(env, declaring, status, api.raftcs_status_outcome(status),
                has_text ? api.raftcs_error_text(*error) : "");
  if (has_text) api.raftcs_error_destroy(*error);
  return 0;
}
#define CHECK(call) check(env, declaring, api.call, NULL)
#define CHECK_ERROR(call) check(env, declaring, api.call, &error)

// ---- settings

SERVER(jlong, createConfig, jobjectArray settings) {
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = set_all(env, config, settings, &error);
  if (!check(env, declaring, status, &error)) api.raftcs_config_destroy(config);
  return NUMBER(config);
}

// `out` gets the name, the value and the default. False past the last setting.
SERVER(jboolean, settingAt, jlong config, jint i, jobjectArray out) {
  raftcs_setting_t row = {.struct_size = sizeof row};
  if (api.raftcs_setting_at((uint32_t)i, &row) != RAFTCS_OK) return JNI_FALSE;
  const char* value = NULL;
  return check(env, declaring, api.raftcs_config_get(HANDLE(config), row.name, &value), NULL) &&
         put_bytes(env, out, 0, row.name, strlen(row.name)) &&
         put_bytes(env, out, 1, value, strlen(value)) &&
         put_bytes(env, out, 2, row.default_value, strlen(row.default_value));
}

SERVER(void, destroyConfig, jlong config) { api.raftcs_config_destroy(HANDLE(config)); }

// ---- servers

// Destroys the event, and returns its data or throws its failure.
static jbyteArray consume(JNIEnv* env, jclass declaring, raftcs_event_t* event, jlongArray out) {
  raftcs_event_info_t info = {.struct_size = sizeof info};
  api.raftcs_event_info(event, &info);
  const jlong numbers[] = {info.kind, info.app_code, (jlong)info.op_id};
  if (out != NULL) (*env)->SetLongArrayRegion(env, out, 0, 3, numbers);
  jbyteArray data = bytes_from(env, info.data, info.data_len);
  if (info.status != RAFTCS_OK) throw_failure(env, declaring, info.status, info.outcome, info.text);
  api.raftcs_event_destroy(event);
  return data;
}

SERVER(jlong, createQueue) {
  raftcs_queue_t* queue = NULL;
  check(env, declaring, api.raftcs_queue_create(NULL, &queue), NULL);
  return NUMBER(queue);
}

// `out` gets the kind, the code and the term.
SERVER(jbyteArray, nextEvent, jlong queue, jlongArray out) {
  raftcs_event_t* event = NULL;
  size_t count = 0;
  const raftcs_status_t status = api.raftcs_queue_next_batch(HANDLE(queue), -1, &event, 1, &count);
  return check(env, declaring, status, NULL) ? consume(env, declaring, event, out) : NULL;
}

SERVER(void, destroyQueue, jlong queue) { api.raftcs_queue_destroy(HANDLE(queue)); }

SERVER(jlong, create, jlong config, jlong queue) {
  raftcs_server_t* server = NULL;
  raftcs_error_t* error = NULL;
  CHECK_ERROR(raftcs_server_create(HANDLE(config), HANDLE(queue), 0, &server, &error));
  return NUMBER(server);
}

SERVER(jlong, registerProgram, jlong server, jbyteArray message) {
  raftcs_program_t* program = NULL;
  raftcs_error_t* error = NULL;
  const bytes_t hello = open_bytes(env, message);
  CHECK_ERROR(raftcs_server_register_program(HANDLE(server), hello.data, (size_t)hello.length,
                                             &program, &error));
  close_bytes(env, &hello);
  return NUMBER(program);
}

// Also writes the settings of a local client into `config`.
SERVER(void, start, jlong server, jlong config) {
  raftcs_error_t* error = NULL;
  if (CHECK_ERROR(raftcs_server_start(HANDLE(server), &error))) {
    CHECK_ERROR(raftcs_server_configure_client(HANDLE(server), HANDLE(config), &error));
  }
}

SERVER(void, watchLeadership, jlong server) {
  CHECK(raftcs_server_watch_leadership(HANDLE(server)));
}

SERVER(jbyteArray, admin, jlong server, jbyteArray verb_text, jbyteArray json_text) {
  raftcs_event_t* event = NULL;
  const bytes_t verb = open_bytes(env, verb_text), json = open_bytes(env, json_text);
  if (json.data != NULL)
    CHECK(raftcs_server_admin_wait(HANDLE(server), text_of(&verb), text_of(&json), &event));
  close_bytes(env, &verb);
  close_bytes(env, &json);
  return event == NULL ? NULL : consume(env, declaring, event, NULL);
}

SERVER(void, join, jlong server, jboolean as_learner, jlong timeout_ms) {
  raftcs_error_t* error = NULL;
  CHECK_ERROR(
      raftcs_server_join(HANDLE(server), as_learner ? RAFTCS_JOIN_LEARNER : 0, timeout_ms, &error));
}

SERVER(void, reload, jlong server) {
  raftcs_error_t* error = NULL;
  CHECK_ERROR(raftcs_server_reload(HANDLE(server), &error));
}

SERVER(void, stop, jlong server) { api.raftcs_server_stop(HANDLE(server)); }

SERVER(void, destroy, jlong server) { api.raftcs_server_destroy(HANDLE(server)); }

// ---- channels

// 0 once the server has stopped.
SERVER(jlong, accept, jlong program) {
  raftcs_channel_t* channel = NULL;
  api.raftcs_program_accept(HANDLE(program), -1, &channel);
  return NUMBER(channel);
}

SERVER(void, destroyProgram, jlong program) { api.raftcs_program_destroy(HANDLE(program)); }

SERVER(jlong, connect, jbyteArray address_text, jbyteArray message) {
  raftcs_channel_t* channel = NULL;
  raftcs_error_t* error = NULL;
  const bytes_t address = open_bytes(env, address_text), hello = open_bytes(env, message);
  CHECK_ERROR(raftcs_channel_connect(text_of(&address), hello.data, (size_t)hello.length, &channel,
                                     &error));
  close_bytes(env, &address);
  close_bytes(env, &hello);
  return NUMBER(channel);
}

SERVER(jbyteArray, receive, jlong channel) {
  const void* data = NULL;
  size_t length = 0;
  if (!CHECK(raftcs_channel_receive(HANDLE(channel), -1, &data, &length))) return NULL;
  return bytes_from(env, data, length);
}

SERVER(void, send, jlong channel, jbyteArray message) {
  const bytes_t bytes = open_bytes(env, message);
  CHECK(raftcs_channel_send(HANDLE(channel), bytes.data, (size_t)bytes.length));
  close_bytes(env, &bytes);
}

SERVER(void, destroyChannel, jlong channel) { api.raftcs_channel_destroy(HANDLE(channel)); }

// ---- test clusters

SERVER(jlong, createCluster, jint size) {
  raftcs_test_cluster_t* cluster = NULL;
  raftcs_error_t* error = NULL;
  CHECK_ERROR(raftcs_test_cluster_create((uint32_t)size, &cluster, &error));
  return NUMBER(cluster);
}

SERVER(void, configureNode, jlong cluster, jint i, jlong config) {
  CHECK(raftcs_test_cluster_configure(HANDLE(cluster), (uint32_t)i, HANDLE(config)));
}

SERVER(void, destroyCluster, jlong cluster) { api.raftcs_test_cluster_destroy(HANDLE(cluster)); }
