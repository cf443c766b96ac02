// sql_follower.c: the state machine of SQL change feeds, for sql_follower.js.
#include <stdlib.h>

#include "exports.h"
#include "library.h"
#include "values.h"

static void finalize_follower(napi_env env, void* follower, void* hint) {
  (void)env;
  (void)hint;
  api.raftcs_sql_follower_destroy(follower);
}

// sqlFollow(service, tables, since): a follower, or a status. A protocol exists already, so the
// library has all SQL functions.
static napi_value sql_follow(napi_env env, napi_value* in) {
  void* tables = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &tables, &length);
  char* service = copy_text(env, in[0]);
  if (service == NULL) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  raftcs_sql_follower_t* follower = NULL;
  raftcs_status_t status = api.raftcs_sql_follower_create(
      service, tables, length, (int64_t)double_of(env, in[2]), &follower);
  free(service);
  if (status != RAFTCS_OK) return number(env, status);
  napi_value made = NULL;
  if (napi_create_external(env, follower, finalize_follower, NULL, &made) == napi_ok) return made;
  api.raftcs_sql_follower_destroy(follower);
  return number(env, RAFTCS_ERR_NO_MEMORY);
}

// sqlFollowNext(follower): the next step, with the fields of raftcs_sql_follower_step_t.
static napi_value sql_follow_next(napi_env env, napi_value* in) {
  raftcs_sql_follower_step_t step = {.struct_size = sizeof step};
  raftcs_status_t status = api.raftcs_sql_follower_next(external_of(env, in[0]), &step);
  if (status != RAFTCS_OK) return number(env, status);
  const field_t fields[] = {
      {"next", step.next},
      {"waitMs", (double)step.wait_ms},
      {"version", (double)step.version},
      {"hasBegun", step.has_begun},
      {"code", step.code},
      {"outcome", step.outcome},
  };
  return message_of(env, fields, sizeof fields / sizeof fields[0], step.data, step.data_len,
                    step.text);
}

// sqlFollowAnswer(follower, status, outcome, appCode, data): as sqlAnswer.
static napi_value sql_follow_answer(napi_env env, napi_value* in) {
  raftcs_sql_follower_t* follower = external_of(env, in[0]);
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, in[4], &data, &length);
  return number(env,
                api.raftcs_sql_follower_answer(follower, (raftcs_status_t)double_of(env, in[1]),
                                               (int32_t)double_of(env, in[2]),
                                               (int32_t)double_of(env, in[3]), data, length, NULL));
}

// sqlFollowHeard(follower)
static napi_value sql_follow_heard(napi_env env, napi_value* in) {
  return number(env, api.raftcs_sql_follower_heard(external_of(env, in[0])));
}

// sqlFollowLost(follower)
static napi_value sql_follow_lost(napi_env env, napi_value* in) {
  return number(env, api.raftcs_sql_follower_lost(external_of(env, in[0])));
}

const export_t sql_follower_exports[] = {
    {.name = "sqlFollow", .run = sql_follow},
    {.name = "sqlFollowNext", .run = sql_follow_next},
    {.name = "sqlFollowAnswer", .run = sql_follow_answer},
    {.name = "sqlFollowHeard", .run = sql_follow_heard},
    {.name = "sqlFollowLost", .run = sql_follow_lost},
    {.name = NULL},
};
