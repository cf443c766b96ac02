// watch_calls.h: the part of raftcs_java.c for live queries, of clients and of harnesses.

// Returns the watch's number, or a status. `declaration` may be null.
NATIVE(jlong, watch, jlong client, jbyteArray service, jbyteArray payload, jlong timeout_ms,
       jint consistency, jlong max_age_ms, jlong min_index, jbyteArray declaration,
       jboolean repeats) {
  const bytes_t name = open_bytes(env, service), query = open_bytes(env, payload);
  const bytes_t method = open_bytes(env, declaration);
  const raftcs_call_options_t options = {
      .struct_size = sizeof options,
      .flags = repeats ? RAFTCS_CALL_REPEAT : 0,
      .timeout_ms = timeout_ms,
      .consistency = consistency,
      .max_age_ms = max_age_ms,
      .min_index = (uint64_t)min_index,
      .declaration = text_of(&method),
  };
  uint64_t watch = 0;
  raftcs_status_t status = RAFTCS_ERR_NO_MEMORY;
  if (name.data != NULL && query.data != NULL && (declaration == NULL || method.data != NULL)) {
    status = api.raftcs_client_watch(HANDLE(client), text_of(&name), query.data,
                                     (size_t)query.length, &options, &watch);
  }
  close_bytes(env, &method);
  close_bytes(env, &query);
  close_bytes(env, &name);
  return status == RAFTCS_OK ? (jlong)watch : status;
}

// Returns the operation's number, or a status.
NATIVE(jlong, watchNext, jlong client, jlong watch, jlong tag, jlong timeout_ms) {
  uint64_t id = 0;
  const raftcs_status_t status =
      api.raftcs_client_watch_next(HANDLE(client), (uint64_t)watch, (uint64_t)tag, timeout_ms, &id);
  return status == RAFTCS_OK ? (jlong)id : status;
}

NATIVE(jint, unwatch, jlong client, jlong watch) {
  return api.raftcs_client_unwatch(HANDLE(client), (uint64_t)watch);
}

// For the harness's next call or step.
SERVER(void, setCallOptions, jlong harness, jbyteArray declaration, jboolean repeats) {
  const bytes_t method = open_bytes(env, declaration);
  if (method.data == NULL) return;
  const raftcs_status_t status = api.raftcs_harness_set_call_options(
      HANDLE(harness), text_of(&method), repeats ? RAFTCS_CALL_REPEAT : 0);
  close_bytes(env, &method);
  if (status != RAFTCS_OK) throw_failure(env, declaring, status, RAFTCS_OUTCOME_NONE, "");
}

// `numbers` holds the watch's state, which a failure changes too, and then gets the reply's code.
SERVER(jbyteArray, watchNext, jlong harness, jbyteArray payload, jlongArray numbers) {
  jlong before = 0;
  (*env)->GetLongArrayRegion(env, numbers, 0, 1, &before);
  uint64_t state = (uint64_t)before;
  raftcs_error_t* error = NULL;
  int32_t code = 0;
  raftcs_packed_t reply = {0};
  const bytes_t call = open_bytes(env, payload);
  if (call.data == NULL) return NULL;
  const raftcs_status_t status =
      api.raftcs_harness_watch_next(HANDLE(harness), &state, call.data, (size_t)call.length, &code,
                                    &reply.data, &reply.len, &error);
  close_bytes(env, &call);
  (*env)->SetLongArrayRegion(env, numbers, 0, 2, (jlong[]){(jlong)state, code});
  return check(env, declaring, status, &error) ? bytes_from(env, reply.data, reply.len) : NULL;
}
