// sql_protocol.c: the SQL protocol's state machine, for sql_protocol.js.
#include "exports.h"
#include "library.h"
#include "values.h"

static void finalize_protocol(napi_env env, void* protocol, void* hint) {
  (void)env;
  (void)hint;
  api.raftcs_sql_protocol_destroy(protocol);
}

// sqlCreate(lockWaitMs, like): a protocol, or a status. 0 selects the library's default.
static napi_value sql_create(napi_env env, napi_value* in) {
  const raftcs_sql_protocol_options_t options = {
      .struct_size = sizeof options,
      .lock_wait_ms = (int64_t)double_of(env, in[0]),
      .like = external_of(env, in[1]),
  };
  raftcs_sql_protocol_t* protocol = NULL;
  raftcs_status_t status = api.raftcs_sql_protocol_create(&options, &protocol);
  if (status != RAFTCS_OK) return number(env, status);
  napi_value made = NULL;
  if (napi_create_external(env, protocol, finalize_protocol, NULL, &made) == napi_ok) return made;
  api.raftcs_sql_protocol_destroy(protocol);
  return number(env, RAFTCS_ERR_NO_MEMORY);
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
static napi_value sql_changes(napi_env env, napi_value* in) {
  void* bytes = NULL;
  size_t left = 0;
  bytes_of(env, in[0], &bytes, &left);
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
static napi_value sql_run(napi_env env, napi_value* in) {
  raftcs_sql_protocol_t* protocol = external_of(env, in[0]);
  void* statements = NULL;
  size_t length = 0;
  bytes_of(env, in[1], &statements, &length);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_run(protocol, statements, length, &turn);
  napi_value made = turn_of(env, status, &turn);
  if (status == RAFTCS_OK && turn.same != NULL && double_of(env, in[2]) != 0) {
    napi_value same = NULL;
    napi_create_buffer_copy(env, turn.same_len, turn.same, NULL, &same);
    napi_set_named_property(env, made, "same", same);
  }
  return made;
}

// sqlMore(protocol, result)
static napi_value sql_more(napi_env env, napi_value* in) {
  raftcs_sql_protocol_t* protocol = external_of(env, in[0]);
  uint64_t result = (uint64_t)double_of(env, in[1]);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  return turn_of(env, api.raftcs_sql_protocol_more(protocol, result, &turn), &turn);
}

// sqlAnswer(protocol, status, outcome, appCode, data): the call's error keeps its own message.
static napi_value sql_answer(napi_env env, napi_value* in) {
  raftcs_sql_protocol_t* protocol = external_of(env, in[0]);
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, in[4], &data, &length);
  raftcs_sql_turn_t turn = {.struct_size = sizeof turn};
  raftcs_status_t status = api.raftcs_sql_protocol_answer(
      protocol, (raftcs_status_t)double_of(env, in[1]), (int32_t)double_of(env, in[2]),
      (int32_t)double_of(env, in[3]), data, length, NULL, &turn);
  return turn_of(env, status, &turn);
}

// sqlSaw(protocol, result, rows, flags)
static napi_value sql_saw(napi_env env, napi_value* in) {
  raftcs_sql_protocol_t* protocol = external_of(env, in[0]);
  api.raftcs_sql_protocol_saw(protocol, (uint64_t)double_of(env, in[1]),
                              (uint64_t)double_of(env, in[2]), (uint32_t)double_of(env, in[3]));
  return NULL;
}

const export_t sql_protocol_exports[] = {
    {.name = "sqlCreate", .run = sql_create},
    {.name = "sqlChanges", .run = sql_changes},
    {.name = "sqlRun", .run = sql_run},
    {.name = "sqlMore", .run = sql_more},
    {.name = "sqlAnswer", .run = sql_answer},
    {.name = "sqlSaw", .run = sql_saw},
    {.name = NULL},
};
