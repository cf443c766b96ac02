// table_txn.c: the transaction of the method that runs on this thread.
#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "values.h"

// The value for OK; undefined for a missing row or a full push window. The library keeps the reason
// of any other status, so the exception only has to end the method.
static napi_value if_ok(napi_env env, raftcs_status_t status, napi_value value) {
  if (status == RAFTCS_OK) return value != NULL ? value : number(env, 1);
  if (status != RAFTCS_ERR_NOT_FOUND && status != RAFTCS_ERR_BUSY)
    napi_throw_error(env, api.raftcs_status_name(status), "the call has failed");
  return NULL;
}

// has(table, key)
static napi_value txn_has(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  return if_ok(env, here.txn->get_row(here.txn, uint_of(env, in[0]), key.data, key.len, NULL),
               NULL);
}

// get(table, key): a Buffer, with the property `origin` unless that is 0.
static napi_value txn_get(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  raftcs_row_t row = {0};
  const raftcs_status_t status =
      here.txn->get_row(here.txn, uint_of(env, in[0]), key.data, key.len, &row);
  if (status != RAFTCS_OK) return if_ok(env, status, NULL);
  napi_value made = buffer(env, row.value);
  if (row.origin != 0)
    napi_set_named_property(env, made, "origin", number(env, (double)row.origin));
  return made;
}

// put(table, key, row, origin)
static napi_value txn_put(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]), row = packed_of(env, in[2]);
  const uint64_t origin = (uint64_t)double_of(env, in[3]);
  const raftcs_status_t status = here.txn->put_row(here.txn, uint_of(env, in[0]), key.data, key.len,
                                                   row.data, row.len, origin);
  return if_ok(env, status, NULL);
}

// erase(table, key)
static napi_value txn_erase(napi_env env, napi_value* in) {
  const raftcs_packed_t key = packed_of(env, in[1]);
  return if_ok(env, here.txn->erase(here.txn, uint_of(env, in[0]), key.data, key.len), NULL);
}

// count(table)
static napi_value txn_count(napi_env env, napi_value* in) {
  uint64_t count = 0;
  const raftcs_status_t status = here.txn->count(here.txn, uint_of(env, in[0]), &count);
  return if_ok(env, status, natural(env, count));
}

// fetch(table, flags, rowsMax, start, stop, prefix, reverse, after, scan):
// {count, firstOrigin, hasEnded, values, lastKey, scan}. Only a batch without keys has `lastKey`,
// and only that of an index has `scan`.
static napi_value txn_fetch(napi_env env, napi_value* in) {
  const raftcs_range_t range = {.struct_size = sizeof range,
                                .reverse = uint_of(env, in[6]),
                                .start = packed_of(env, in[3]),
                                .stop = packed_of(env, in[4]),
                                .prefix = packed_of(env, in[5])};
  const raftcs_packed_t after = packed_of(env, in[7]);
  raftcs_row_batch_t batch = {.struct_size = sizeof batch,
                              .flags = uint_of(env, in[1]),
                              .rows_max = uint_of(env, in[2]),
                              .scan = (uint64_t)double_of(env, in[8])};
  const raftcs_status_t status =
      here.txn->fetch(here.txn, uint_of(env, in[0]), &range, after.data, after.len, &batch);
  if (status != RAFTCS_OK) return if_ok(env, status, NULL);
  const field_t fields[] = {{"count", batch.count},
                            {"firstOrigin", (double)batch.first_origin},
                            {"hasEnded", (double)batch.has_ended}};
  napi_value made = object_of(env, fields, sizeof fields / sizeof fields[0]);
  napi_set_named_property(env, made, "values", buffer(env, batch.values));
  if ((batch.flags & RAFTCS_FETCH_KEYS) == 0)
    napi_set_named_property(env, made, "lastKey", buffer(env, batch.last_key));
  if (batch.scan != 0) napi_set_named_property(env, made, "scan", natural(env, batch.scan));
  return made;
}

// setTimer(name, clock, ms)
static napi_value txn_set_timer(napi_env env, napi_value* in) {
  const raftcs_packed_t name = packed_of(env, in[0]);
  const int32_t clock = (int32_t)uint_of(env, in[1]);
  const int64_t ms = (int64_t)double_of(env, in[2]);
  return if_ok(env, here.txn->set_timer(here.txn, name.data, name.len, clock, ms), NULL);
}

// schedule(name, clock, ms, call): the name may be undefined.
static napi_value txn_schedule(napi_env env, napi_value* in) {
  void* name = NULL;
  size_t length = 0;
  if (bytes_of(env, in[0], &name, &length) && length == 0) name = "";  // NULL would mean no name
  const int32_t clock = (int32_t)uint_of(env, in[1]);
  const int64_t ms = (int64_t)double_of(env, in[2]);
  const raftcs_packed_t call = packed_of(env, in[3]);
  return if_ok(env, here.txn->schedule(here.txn, name, length, clock, ms, call.data, call.len),
               NULL);
}

// capabilities(): a Buffer, or undefined.
static napi_value txn_capabilities(napi_env env, napi_value* in) {
  (void)in;
  if (here.txn->capabilities.data == NULL) return NULL;
  return buffer(env, here.txn->capabilities);
}

static napi_value txn_cancel_timer(napi_env env, napi_value* in) {
  const raftcs_packed_t name = packed_of(env, in[0]);
  return if_ok(env, here.txn->cancel_timer(here.txn, name.data, name.len), NULL);
}

// push(session, data)
static napi_value txn_push(napi_env env, napi_value* in) {
  const raftcs_packed_t data = packed_of(env, in[1]);
  const uint64_t session = (uintptr_t)pointer_of(env, in[0]);
  return if_ok(env, here.txn->push(here.txn, session, data.data, data.len), NULL);
}

static napi_value txn_reply(napi_env env, napi_value* in) {
  const raftcs_packed_t value = packed_of(env, in[0]);
  return number(env, here.txn->reply(here.txn, value.data, value.len));
}

// refuse(code, message)
static napi_value txn_refuse(napi_env env, napi_value* in) {
  const raftcs_packed_t message = packed_of(env, in[1]);
  const int32_t code = (int32_t)uint_of(env, in[0]);
  return number(env, here.txn->refuse(here.txn, code, message.data, message.len));
}

static napi_value txn_fail(napi_env env, napi_value* in) {
  const raftcs_packed_t reason = packed_of(env, in[0]);
  return number(env, here.txn->fail(here.txn, reason.data, reason.len));
}

static napi_value txn_note(napi_env env, napi_value* in) {
  const raftcs_packed_t lines = packed_of(env, in[0]);
  return number(env, here.txn->note(here.txn, lines.data, lines.len));
}

static napi_value txn_ignore_caller(napi_env env, napi_value* in) {
  (void)env;
  (void)in;
  here.txn->ignores_caller = 1;
  return NULL;
}

static napi_value txn_ignore_time(napi_env env, napi_value* in) {
  (void)env;
  (void)in;
  raftcs_ignore_time(here.txn);
  return NULL;
}

static napi_value txn_rely_on_session(napi_env env, napi_value* in) {
  (void)env;
  (void)in;
  raftcs_rely_on_session(here.txn);
  return NULL;
}

const export_t table_txn_exports[] = {
    {.name = "has", .run = txn_has},
    {.name = "get", .run = txn_get},
    {.name = "put", .run = txn_put},
    {.name = "erase", .run = txn_erase},
    {.name = "count", .run = txn_count},
    {.name = "fetch", .run = txn_fetch},
    {.name = "setTimer", .run = txn_set_timer},
    {.name = "schedule", .run = txn_schedule},
    {.name = "capabilities", .run = txn_capabilities},
    {.name = "cancelTimer", .run = txn_cancel_timer},
    {.name = "push", .run = txn_push},
    {.name = "reply", .run = txn_reply},
    {.name = "refuse", .run = txn_refuse},
    {.name = "fail", .run = txn_fail},
    {.name = "note", .run = txn_note},
    {.name = "ignoreCaller", .run = txn_ignore_caller},
    {.name = "ignoreTime", .run = txn_ignore_time},
    {.name = "relyOnSession", .run = txn_rely_on_session},
    {.name = NULL},
};
