// recipe_calls.h: the part of raftcs_java.c for org.raftcs.Recipe.

#define RECIPE(type, name, ...)                                            \
  JNIEXPORT type JNICALL Java_org_raftcs_Recipe_##name(JNIEnv* env UNUSED, \
                                                       jclass declaring UNUSED, ##__VA_ARGS__)

// Creates a lock, or a watcher if `value` is null. Returns the handle or a status.
RECIPE(jlong, create, jbyteArray key, jint flags, jlong version, jbyteArray value) {
  bytes_t name = open_bytes(env, key), candidate = open_bytes(env, value);
  raftcs_kv_recipe_t* recipe = NULL;
  raftcs_status_t status =
      value == NULL ? api.raftcs_kv_watcher_create(name.data, (size_t)name.length, (uint32_t)flags,
                                                   version, 0, &recipe)
                    : api.raftcs_kv_lock_create(name.data, (size_t)name.length, (uint32_t)flags,
                                                candidate.data, (size_t)candidate.length, &recipe);
  close_bytes(env, &candidate);
  close_bytes(env, &name);
  return status == RAFTCS_OK ? NUMBER(recipe) : status;
}

RECIPE(void, destroy, jlong recipe) { api.raftcs_kv_recipe_destroy(POINTER(void, recipe)); }

// Fills `row` with the step's kind and number, and `bytes` with its key and data.
RECIPE(jint, next, jlong recipe, jlong losses, jlongArray row, jobjectArray bytes) {
  raftcs_kv_step_t step = {.struct_size = sizeof step};
  raftcs_status_t status =
      api.raftcs_kv_recipe_next(POINTER(void, recipe), (uint64_t)losses, &step);
  const jlong numbers[] = {step.next, (jlong)step.number};
  (*env)->SetLongArrayRegion(env, row, 0, 2, numbers);
  if (put_bytes(env, bytes, 0, step.key, step.key_len)) {
    put_bytes(env, bytes, 1, step.data, step.data_len);
  }
  return status;
}

RECIPE(jint, answer, jlong recipe, jint appCode, jbyteArray data) {
  bytes_t reply = open_bytes(env, data);
  raftcs_status_t status =
      api.raftcs_kv_recipe_answer(POINTER(void, recipe), appCode, reply.data, (size_t)reply.length);
  close_bytes(env, &reply);
  return status;
}

RECIPE(jint, heard, jlong recipe, jbyteArray data) {
  bytes_t push = open_bytes(env, data);
  raftcs_status_t status =
      api.raftcs_kv_recipe_heard(POINTER(void, recipe), push.data, (size_t)push.length);
  close_bytes(env, &push);
  return status;
}

RECIPE(void, lost, jlong recipe) { api.raftcs_kv_recipe_lost(POINTER(void, recipe)); }
