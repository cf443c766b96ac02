// kv_recipe.c: watchers and locks, for kv_recipe.js. A failure is returned as its status.
#include "exports.h"
#include "library.h"
#include "values.h"

static void finalize_recipe(napi_env env, void* recipe, void* hint) {
  (void)env;
  (void)hint;
  api.raftcs_kv_recipe_destroy(recipe);
}

// kvCreate(key, flags, a watcher's version as a BigInt or a lock's value as bytes)
static napi_value kv_create(napi_env env, napi_value* in) {
  napi_value made = NULL;
  void *key = NULL, *value = NULL;
  size_t key_len = 0, value_len = 0;
  if (!bytes_of(env, in[0], &key, &key_len)) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  const uint32_t flags = (uint32_t)double_of(env, in[1]);
  int64_t version = 0;
  bool is_exact = false;
  raftcs_kv_recipe_t* recipe = NULL;
  raftcs_status_t status = RAFTCS_ERR_INVALID_ARGUMENT;
  if (bytes_of(env, in[2], &value, &value_len))
    status = api.raftcs_kv_lock_create(key, key_len, flags, value, value_len, &recipe);
  else if (napi_get_value_bigint_int64(env, in[2], &version, &is_exact) == napi_ok && is_exact)
    status = api.raftcs_kv_watcher_create(key, key_len, flags, version, 0, &recipe);
  if (status != RAFTCS_OK) return number(env, status);
  if (napi_create_external(env, recipe, finalize_recipe, NULL, &made) == napi_ok) return made;
  api.raftcs_kv_recipe_destroy(recipe);
  return number(env, RAFTCS_ERR_NO_MEMORY);
}

// kvNext(recipe, sessionsLost): {next, losses, number, key, data}
static napi_value kv_next(napi_env env, napi_value* in) {
  napi_value member = NULL;
  raftcs_kv_recipe_t* recipe = external_of(env, in[0]);
  raftcs_kv_step_t step = {.struct_size = sizeof step};
  raftcs_status_t status =
      api.raftcs_kv_recipe_next(recipe, (uint64_t)double_of(env, in[1]), &step);
  if (status != RAFTCS_OK) return number(env, status);
  const field_t fields[] = {{"next", step.next}, {"losses", (double)step.sessions_lost}};
  napi_value made = object_of(env, fields, sizeof fields / sizeof fields[0]);
  if (step.next == RAFTCS_KV_STEP_WAIT) return made;
  member = number(env, (double)step.number);
  if (step.number >> 53 != 0) napi_create_bigint_uint64(env, step.number, &member);
  napi_set_named_property(env, made, "number", member);
  napi_create_buffer_copy(env, step.key_len, step.key, NULL, &member);
  napi_set_named_property(env, made, "key", member);
  napi_create_buffer_copy(env, step.data_len, step.data, NULL, &member);
  napi_set_named_property(env, made, "data", member);
  return made;
}

// kvAnswer(recipe, appCode, data)
static napi_value kv_answer(napi_env env, napi_value* in) {
  raftcs_kv_recipe_t* recipe = external_of(env, in[0]);
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, in[2], &data, &length);
  const int32_t app_code = (int32_t)double_of(env, in[1]);
  return number(env, api.raftcs_kv_recipe_answer(recipe, app_code, data, length));
}

// kvHeard(recipe, data): without data, the session was lost.
static napi_value kv_heard(napi_env env, napi_value* in) {
  raftcs_kv_recipe_t* recipe = external_of(env, in[0]);
  void* data = NULL;
  size_t length = 0;
  return number(env, bytes_of(env, in[1], &data, &length)
                         ? api.raftcs_kv_recipe_heard(recipe, data, length)
                         : api.raftcs_kv_recipe_lost(recipe));
}

const export_t kv_recipe_exports[] = {
    {.name = "kvCreate", .run = kv_create},
    {.name = "kvNext", .run = kv_next},
    {.name = "kvAnswer", .run = kv_answer},
    {.name = "kvHeard", .run = kv_heard},
    {.name = NULL},
};
