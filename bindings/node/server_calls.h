// server_calls.h: the part of addon.c for embedded servers and channels.
//
// Handles are BigInts, so that they can pass to worker threads; server.js orders their destruction.
// A failure is returned as [status, sentence].

// An older library lacks them, and still serves clients.
#define SERVER_FUNCTIONS(X)         \
  X(raftcs_config_get)              \
  X(raftcs_setting_at)              \
  X(raftcs_server_create)           \
  X(raftcs_server_register_program) \
  X(raftcs_server_start)            \
  X(raftcs_server_configure_client) \
  X(raftcs_server_watch_leadership) \
  X(raftcs_server_admin)            \
  X(raftcs_server_join)             \
  X(raftcs_server_reload)           \
  X(raftcs_server_stop)             \
  X(raftcs_server_destroy)          \
  X(raftcs_program_accept)          \
  X(raftcs_program_destroy)         \
  X(raftcs_channel_connect)         \
  X(raftcs_channel_receive)         \
  X(raftcs_channel_send)            \
  X(raftcs_channel_destroy)         \
  X(raftcs_test_cluster_create)     \
  X(raftcs_test_cluster_configure)  \
  X(raftcs_test_cluster_destroy)

static struct {
#define X(name) __typeof__(&name) name;
  SERVER_FUNCTIONS(X)
#undef X
} server_api;

// A thread returns to JavaScript this often, or Node.js could not terminate it.
enum { kPollMs = 100 };

static void* pointer_of(napi_env env, napi_value value) {
  uint64_t address = 0;
  bool is_exact = false;
  napi_get_value_bigint_uint64(env, value, &address, &is_exact);
  return (void*)(uintptr_t)address;
}

// The handle, or the failure. Destroys the error.
static napi_value outcome(napi_env env, raftcs_status_t status, raftcs_error_t* error,
                          const void* handle) {
  napi_value made = NULL;
  if (status == RAFTCS_OK) {
    napi_create_bigint_uint64(env, (uintptr_t)handle, &made);
    return made;
  }
  napi_create_array(env, &made);
  napi_set_element(env, made, 0, number(env, status));
  napi_set_element(env, made, 1, text(env, error != NULL ? api.raftcs_error_text(error) : ""));
  api.raftcs_error_destroy(error);
  return made;
}

// ---- settings

// newConfig([name, value, ...])
static napi_value new_config(napi_env env, napi_value* in) {
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = set_all(env, config, in[0], &error);
  if (status != RAFTCS_OK) api.raftcs_config_destroy(config);
  return outcome(env, status, error, config);
}

// takeConfig(config): destroys it, and returns the settings that differ from their defaults.
static napi_value take_config(napi_env env, napi_value* in) {
  raftcs_config_t* config = pointer_of(env, in[0]);
  napi_value made = object_of(env, NULL, 0);
  raftcs_setting_t row = {.struct_size = sizeof row};
  for (uint32_t i = 0; server_api.raftcs_setting_at(i, &row) == RAFTCS_OK; ++i) {
    const char* value = row.default_value;
    server_api.raftcs_config_get(config, row.name, &value);
    if (strcmp(value, row.default_value) != 0)
      napi_set_named_property(env, made, row.name, text(env, value));
  }
  api.raftcs_config_destroy(config);
  return made;
}

// ---- servers

// newEvents(): a queue, in the kind of handle that openFd(), take() and destroy() accept.
static napi_value new_events(napi_env env, napi_value* in) {
  (void)in;
  client_t* events = calloc(1, sizeof *events);
  napi_value made = NULL;
  if (events == NULL || napi_create_external(env, events, finalize, NULL, &made) != napi_ok) {
    free(events);
    return fail(env, "out of memory");
  }
  const raftcs_status_t status = api.raftcs_queue_create(NULL, &events->queue);
  return status == RAFTCS_OK ? made : outcome(env, status, NULL, NULL);
}

// create(config, events)
static napi_value server_create(napi_env env, napi_value* in) {
  void* events = NULL;
  napi_get_value_external(env, in[1], &events);
  raftcs_server_t* server = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = server_api.raftcs_server_create(
      pointer_of(env, in[0]), ((client_t*)events)->queue, 0, &server, &error);
  return outcome(env, status, error, server);
}

// register(server, hello)
static napi_value server_register(napi_env env, napi_value* in) {
  void* hello = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &hello, &length);
  raftcs_program_t* program = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = server_api.raftcs_server_register_program(
      pointer_of(env, in[0]), hello, length, &program, &error);
  return outcome(env, status, error, program);
}

// configureClient(server, config)
static napi_value configure_client(napi_env env, napi_value* in) {
  raftcs_error_t* error = NULL;
  const raftcs_status_t status = server_api.raftcs_server_configure_client(
      pointer_of(env, in[0]), pointer_of(env, in[1]), &error);
  return outcome(env, status, error, NULL);
}

static napi_value watch_leadership(napi_env env, napi_value* in) {
  return outcome(env, server_api.raftcs_server_watch_leadership(pointer_of(env, in[0])), NULL,
                 NULL);
}

// admin(server, tag, verb, json)
static napi_value server_admin(napi_env env, napi_value* in) {
  char* verb = copy_text(env, in[2]);
  char* json = copy_text(env, in[3]);
  const raftcs_status_t status =
      json == NULL ? RAFTCS_ERR_INVALID_ARGUMENT
                   : server_api.raftcs_server_admin(pointer_of(env, in[0]),
                                                    (uint64_t)double_of(env, in[1]), verb, json);
  free(verb);
  free(json);
  return outcome(env, status, NULL, NULL);
}

static napi_value server_stop(napi_env env, napi_value* in) {
  return outcome(env, server_api.raftcs_server_stop(pointer_of(env, in[0])), NULL, NULL);
}

static napi_value server_destroy(napi_env env, napi_value* in) {
  server_api.raftcs_server_destroy(pointer_of(env, in[0]));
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
  job->status = server_api.raftcs_server_start(job->server, &job->error);
}

static void run_join(napi_env env, void* data) {
  (void)env;
  job_t* job = data;
  job->status =
      server_api.raftcs_server_join(job->server, job->flags, job->timeout_ms, &job->error);
}

static void run_reload(napi_env env, void* data) {
  (void)env;
  job_t* job = data;
  job->status = server_api.raftcs_server_reload(job->server, &job->error);
}

static napi_value server_reload(napi_env env, napi_value* in) {
  return begin_job(env, in, run_reload);
}

static napi_value server_start(napi_env env, napi_value* in) {
  return begin_job(env, in, run_start);
}

// join(server, flags, timeoutMs)
static napi_value server_join(napi_env env, napi_value* in) { return begin_job(env, in, run_join); }

// ---- channels

// accept(program): undefined if none has come yet.
static napi_value program_accept(napi_env env, napi_value* in) {
  raftcs_channel_t* channel = NULL;
  const raftcs_status_t status =
      server_api.raftcs_program_accept(pointer_of(env, in[0]), kPollMs, &channel);
  return status == RAFTCS_ERR_TIMED_OUT ? NULL : outcome(env, status, NULL, channel);
}

static napi_value program_destroy(napi_env env, napi_value* in) {
  server_api.raftcs_program_destroy(pointer_of(env, in[0]));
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
      server_api.raftcs_channel_connect(address, hello, length, &channel, &error);
  free(address);
  return outcome(env, status, error, channel);
}

// receive(channel): undefined if nothing has come yet.
static napi_value channel_receive(napi_env env, napi_value* in) {
  const void* data = NULL;
  size_t length = 0;
  const raftcs_status_t status =
      server_api.raftcs_channel_receive(pointer_of(env, in[0]), kPollMs, &data, &length);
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
  return outcome(env, server_api.raftcs_channel_send(pointer_of(env, in[0]), data, length), NULL,
                 NULL);
}

static napi_value channel_destroy(napi_env env, napi_value* in) {
  server_api.raftcs_channel_destroy(pointer_of(env, in[0]));
  return NULL;
}

// ---- test clusters

// newCluster(size)
static napi_value cluster_create(napi_env env, napi_value* in) {
  raftcs_test_cluster_t* cluster = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      server_api.raftcs_test_cluster_create((uint32_t)double_of(env, in[0]), &cluster, &error);
  return outcome(env, status, error, cluster);
}

// configureNode(cluster, i, config)
static napi_value cluster_configure(napi_env env, napi_value* in) {
  const raftcs_status_t status = server_api.raftcs_test_cluster_configure(
      pointer_of(env, in[0]), (uint32_t)double_of(env, in[1]), pointer_of(env, in[2]));
  return outcome(env, status, NULL, NULL);
}

static napi_value cluster_destroy(napi_env env, napi_value* in) {
  server_api.raftcs_test_cluster_destroy(pointer_of(env, in[0]));
  return NULL;
}

// ---- exports

typedef struct {
  const char* name;
  napi_value (*run)(napi_env env, napi_value* in);
} server_call_t;

static server_call_t server_call_table[] = {
    {"newConfig", new_config},
    {"takeConfig", take_config},
    {"newEvents", new_events},
    {"create", server_create},
    {"register", server_register},
    {"start", server_start},
    {"configureClient", configure_client},
    {"watchLeadership", watch_leadership},
    {"admin", server_admin},
    {"join", server_join},
    {"reload", server_reload},
    {"stop", server_stop},
    {"destroy", server_destroy},
    {"accept", program_accept},
    {"destroyProgram", program_destroy},
    {"connect", channel_connect},
    {"receive", channel_receive},
    {"send", channel_send},
    {"destroyChannel", channel_destroy},
    {"newCluster", cluster_create},
    {"configureNode", cluster_configure},
    {"destroyCluster", cluster_destroy},
    {NULL, NULL},
};

static bool has_server;

static void load_server(void* library) {
  bool has_all = true;
#define X(name) has_all &= (*(void**)& server_api.name = dlsym(library, #name)) != NULL;
  SERVER_FUNCTIONS(X)
#undef X
  has_server = has_all;
}

static napi_value run_server_call(napi_env env, napi_callback_info info) {
  if (!has_server) return fail(env, "this libraftcs cannot run services: install a newer one");
  napi_value in[kArguments];
  size_t count = kArguments;
  void* call = NULL;
  napi_get_cb_info(env, info, &count, in, NULL, &call);
  return ((server_call_t*)call)->run(env, in);
}

static napi_value calls_of(napi_env env, server_call_t* table, napi_callback run) {
  napi_value all = object_of(env, NULL, 0);
  for (server_call_t* call = table; call->name != NULL; ++call) {
    napi_value made = NULL;
    napi_create_function(env, call->name, NAPI_AUTO_LENGTH, run, call, &made);
    napi_set_named_property(env, all, call->name, made);
  }
  return all;
}
