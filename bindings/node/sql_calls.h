// sql_calls.h: the part of addon.c for sql_protocol.js and sql_follower.js.

// ---- the SQL protocol's state machine

static void finalize_protocol(napi_env env, void* protocol, void* hint) {
  (void)env, (void)hint;
  api.raftcs_sql_protocol_destroy(protocol);
}

// sqlCreate(lockWaitMs, like): a protocol, or a status. 0 selects the library's default.
static napi_value sql_create(napi_env env, napi_callback_info info) {
#define X(name) \
  if (api.name == NULL) return fail(env, "SQL needs a newer libraftcs: this one lacks " #name);
  SQL_FUNCTIONS(X)
#undef X
  napi_value values[kArguments];
  arguments(env, info, values, NULL);
  void* like = NULL;
  napi_get_value_external(env, values[1], &like);  // stays NULL if there is none
  const raftcs_sql_protocol_options_t options = {
      .struct_size = sizeof options,
      .lock_wait_ms = (int64_t)double_of(env, values[0]),
      .like = like,
  };
  raftcs_sql_protocol_t* protocol = NULL;
  raftcs_status_t status = api.raftcs_sql_protocol_create(&options, &protocol);
  if (status != RAFTCS_OK) return number(env, status);
  napi_value made = NULL;
  if (napi_create_external(env, protocol, finalize_protocol, NULL, &made) == napi_ok) return made;
  api.raftcs_sql_protocol_destroy(protocol);
  return number(env, RAFTCS_ERR_NO_MEMORY);
}

static raftcs_sql_protocol_t* protocol_of(napi_env env, napi_callback_info info,
                                          napi_value* values) {
  arguments(env, info, values, NULL);
  void* protocol = NULL;
  napi_get_value_external(env, values[0], &protocol);
  return protocol;
}

// Converts a raftcs_sql_turn_t. If the call failed, the result is DONE with that status.
static napi_value turn_of(napi_env env, raftcs_status_t status, const raftcs_sql_turn_t* turn) {
  const bool is_done = status == RAFTCS_OK;
  const field_t fields[] = {
      {"next", is_done ? turn->next : RAFTCS_SQL_NEXT_DONE},
      {"waitMs", turn->wait_ms},
      {"code", is_done ? turn->code : status},
      {"outcome", is_done ? turn->outcome : RAFTCS_OUTCOME_NOT_APPLIED},
      {"statement", turn->statement},
      {"result", (double)turn->result},
      {"count", turn->count},
      {"inTransaction", turn->in_transaction},
  };
  return message_of(env, fields, sizeof fields / sizeof fields[0], turn->data, turn->data_len,
                    turn->text);
}

// sqlChanges(text): does a statement in it change something?
static napi_value sql_changes(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  arguments(env, info, values, NULL);
  void* bytes = NULL;
  size_t left = 0;
  bytes_of(env, values[0], &bytes, &left);
  const char* rest = bytes;
  bool changes = false;
  raftcs_sql_text_t found = {.struct_size = sizeof found};
  while (!changes && api.raftcs_sql_first_statement(rest, left, &found) == RAFTCS_OK &&
         found.text_len > 0) {
    changes = found.kind == RAFTCS_SQL_KIND_COMMAND;
    rest += found.behind;
    left -= found.behind;
  }
  napi_value made = NULL;
  napi_get_boolean(env, changes, &made);
  return made;
}

// sqlRun(protocol, statements, hasName): with an idempotency key, the result includes `same`.
static napi_value sql_run(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_protocol_t* protocol = protocol_of(env, info, values);
  void* statements = NULL;
  size_t length = 0;
  bytes_of(env, values[1], &statements, &length);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_run(protocol, statements, length, &turn);
  napi_value made = turn_of(env, status, &turn);
  if (status == RAFTCS_OK && turn.same != NULL && double_of(env, values[2]) != 0) {
    napi_value same = NULL;
    napi_create_buffer_copy(env, turn.same_len, turn.same, NULL, &same);
    napi_set_named_property(env, made, "same", same);
  }
  return made;
}

// sqlMore(protocol, result)
static napi_value sql_more(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_protocol_t* protocol = protocol_of(env, info, values);
  uint64_t result = (uint64_t)double_of(env, values[1]);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  return turn_of(env, api.raftcs_sql_protocol_more(protocol, result, &turn), &turn);
}

// sqlAnswer(protocol, status, outcome, appCode, data): the call's error keeps its own message.
static napi_value sql_answer(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_protocol_t* protocol = protocol_of(env, info, values);
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, values[4], &data, &length);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_answer(
      protocol, (raftcs_status_t)double_of(env, values[1]), (int32_t)double_of(env, values[2]),
      (int32_t)double_of(env, values[3]), data, length, NULL, &turn);
  return turn_of(env, status, &turn);
}

// sqlSaw(protocol, result, rows, flags)
static napi_value sql_saw(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_protocol_t* protocol = protocol_of(env, info, values);
  api.raftcs_sql_protocol_saw(protocol, (uint64_t)double_of(env, values[1]),
                              (uint64_t)double_of(env, values[2]),
                              (uint32_t)double_of(env, values[3]));
  return NULL;
}

// ---- the state machine of SQL change feeds

static void finalize_follower(napi_env env, void* follower, void* hint) {
  (void)env, (void)hint;
  api.raftcs_sql_follower_destroy(follower);
}

// sqlFollow(service, tables, since): a follower, or a status. A protocol exists already, so the
// library has all SQL functions.
static napi_value sql_follow(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  arguments(env, info, values, NULL);
  void* tables = NULL;
  size_t length = 0;
  bytes_of(env, values[1], &tables, &length);
  char* service = copy_text(env, values[0]);
  if (service == NULL) return number(env, RAFTCS_ERR_INVALID_ARGUMENT);
  raftcs_sql_follower_t* follower = NULL;
  raftcs_status_t status = api.raftcs_sql_follower_create(
      service, tables, length, (int64_t)double_of(env, values[2]), &follower);
  free(service);
  if (status != RAFTCS_OK) return number(env, status);
  napi_value made = NULL;
  if (napi_create_external(env, follower, finalize_follower, NULL, &made) == napi_ok) return made;
  api.raftcs_sql_follower_destroy(follower);
  return number(env, RAFTCS_ERR_NO_MEMORY);
}

static raftcs_sql_follower_t* follower_of(napi_env env, napi_callback_info info,
                                          napi_value* values) {
  arguments(env, info, values, NULL);
  void* follower = NULL;
  napi_get_value_external(env, values[0], &follower);
  return follower;
}

// sqlFollowNext(follower): the next step, with the fields of raftcs_sql_follower_step_t.
static napi_value sql_follow_next(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_follower_step_t step = {.struct_size = sizeof step};
  raftcs_status_t status = api.raftcs_sql_follower_next(follower_of(env, info, values), &step);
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
static napi_value sql_follow_answer(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  raftcs_sql_follower_t* follower = follower_of(env, info, values);
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, values[4], &data, &length);
  return number(
      env, api.raftcs_sql_follower_answer(follower, (raftcs_status_t)double_of(env, values[1]),
                                          (int32_t)double_of(env, values[2]),
                                          (int32_t)double_of(env, values[3]), data, length, NULL));
}

// sqlFollowHeard(follower)
static napi_value sql_follow_heard(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  return number(env, api.raftcs_sql_follower_heard(follower_of(env, info, values)));
}

// sqlFollowLost(follower)
static napi_value sql_follow_lost(napi_env env, napi_callback_info info) {
  napi_value values[kArguments];
  return number(env, api.raftcs_sql_follower_lost(follower_of(env, info, values)));
}
