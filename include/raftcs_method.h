/* raftcs_method.h: the methods of a table service in C (docs/extend/tables-c.md).
 *
 * Declare the service with raftcs_tables.h. In a method, these functions give the handles of
 * raftcs_value.h for its arguments, tables and result:
 *
 *   static raftcs_status_t balance(raftcs_txn_t* txn) {
 *     const char* name = raftcs_get_str(raftcs_arguments(txn), "name");
 *     raftcs_value_t* row = raftcs_at_str(raftcs_table(txn, "accounts"), name);
 *     return raftcs_set_int(raftcs_result(txn), NULL, raftcs_get_int(row, "cents"));
 *   }
 *
 * `txn` is the method's argument. It and its handles are valid until the method returns, on its
 * thread only. Changed rows and the result are stored when the method returns OK. An error in any
 * function fails the call with a text that names the cause, whatever the method does next.
 *
 * With GCC and Clang, this header defines its functions and those of raftcs_value.h inline, so a
 * plugin needs no library. libraftcs exports them too. Link it if you use another compiler, take
 * the address of one of them, or define RAFTCS_NO_INLINE, as a binding generator should.
 *
 * A node that lacks them refuses a plugin that includes this header.
 */
#ifndef RAFTCS_METHOD_H
#define RAFTCS_METHOD_H

#include "raftcs_detail/value_abi.h"
#include "raftcs_tables.h"
#include "raftcs_value.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Returns the arguments, as a record with the declared names. One that the caller has omitted has
 * its default, or is nil if it is optional. The method "timer" has the argument "name". */
RAFTCS_API raftcs_value_t* raftcs_arguments(raftcs_txn_t* txn);

/* Returns the result, for the method to set. It starts as nil if it is optional, and empty if it is
 * a list, set or map. The call fails if any other result is not set. A method that has asked
 * for no handle at all returns nil. */
RAFTCS_API raftcs_value_t* raftcs_result(raftcs_txn_t* txn);

/* Returns the table with this name, for raftcs_at_str, raftcs_scan, raftcs_count and the like. From
 * then on, this call cannot use that table through the MessagePack functions of raftcs_txn_t.
 * INVALID_ARGUMENT: the service declares no such table. */
RAFTCS_API raftcs_value_t* raftcs_table(raftcs_txn_t* txn, const char* name);

/* As raftcs_table, for an index: see "indexes" in raftcs_value.h. It also uses the index's table.
 * Tables and indexes share one namespace. */
RAFTCS_API raftcs_value_t* raftcs_index(raftcs_txn_t* txn, const char* name);

/* Takes at most `rows_max` steps of a scan of a table or an index, and appends each row to `list`,
 * as raftcs_set_value would. Returns a raftcs_copy of the last key, or NULL if there is no row. */
RAFTCS_API raftcs_value_t* raftcs_page(raftcs_value_t* scan, int64_t rows_max,
                                       raftcs_value_t* list);

/* Refuses the call: its effects are discarded, and the caller gets `code`, from 1 to 999999, and
 * `text`. Return its status from the method. An earlier error takes precedence. */
RAFTCS_API raftcs_status_t raftcs_refuse(raftcs_txn_t* txn, int32_t code, const char* text);

/* Fails the call: its effects are discarded, the node logs `reason`, and the caller gets it with
 * PLUGIN_FAILED and "not applied". Return its status from the method. */
RAFTCS_API raftcs_status_t raftcs_fail(raftcs_txn_t* txn, const char* reason);

/* Sets or replaces the timer `name`. `clock` is RAFTCS_TIMER_AFTER for a delay of `ms`, or
 * RAFTCS_TIMER_AT for a Unix time in milliseconds.
 * BAD_STATE: the method is a query, or the service has no method "timer". */
RAFTCS_API raftcs_status_t raftcs_set_timer(raftcs_txn_t* txn, const char* name, int32_t clock,
                                            int64_t ms);

/* Returns new arguments for the task `task`, as a record for the method to set.
 * INVALID_ARGUMENT: the service declares no such task. */
RAFTCS_API raftcs_value_t* raftcs_task(raftcs_txn_t* txn, const char* task);

/* Sets a timer that runs a task once, with a copy of the `arguments` from raftcs_task. It replaces
 * the timer `name`, unless that is NULL. `clock` and `ms` are as in raftcs_set_timer. */
RAFTCS_API raftcs_status_t raftcs_schedule(raftcs_txn_t* txn, raftcs_value_t* arguments,
                                           const char* name, int32_t clock, int64_t ms);

/* Returns the capabilities of the session, as a map[str, str]. It is empty if the session has ended
 * by now. BAD_STATE: the method is not "session_start". */
RAFTCS_API raftcs_value_t* raftcs_capabilities(raftcs_txn_t* txn);

/* Removes the timer `name`, if it exists. BAD_STATE: the method is a query. */
RAFTCS_API raftcs_status_t raftcs_cancel_timer(raftcs_txn_t* txn, const char* name);

/* Returns a new message for raftcs_push, as a record for the method to set. `declaration` has its
 * name and its values, written like a method: "sold(lot: str, cents: int)".
 * INVALID_ARGUMENT: the declaration is invalid. */
RAFTCS_API raftcs_value_t* raftcs_message(raftcs_txn_t* txn, const char* declaration);

/* Sends a copy of `message` to a session, such as raftcs_session(txn), if the call commits. A C
 * client reads it with raftcs_call_from_push. Returns BUSY, which does not fail the call, if the
 * session has too many unacknowledged pushes; nothing is sent then.
 * BAD_STATE: the method is a query. */
RAFTCS_API raftcs_status_t raftcs_push(raftcs_txn_t* txn, uint64_t session,
                                       raftcs_value_t* message);

/* ---- private: the definitions ---------------------------------------------------------------- */

#undef RAFTCS_TABLE_PLUGIN_ABI_MINOR
#define RAFTCS_TABLE_PLUGIN_ABI_MINOR 5

/* libraftcs compiles these with an empty RAFTCS_INLINE, to export them. */
#if !defined(RAFTCS_INLINE) && !defined(RAFTCS_NO_INLINE) && defined(__GNUC__)
#define RAFTCS_INLINE extern __inline__ __attribute__((__gnu_inline__, __always_inline__))
#endif
#ifdef RAFTCS_INLINE

#define RAFTCS_TEXT_AND_LEN(text) (text), ((text) != NULL ? strlen(text) : 0)
/* An embedding program can meet an older library at run time. */
#define RAFTCS_TOO_OLD "raftcs_method.h needs libraftcs 0.9 or later"
#define RAFTCS_HAS_VALUES(txn)                                                  \
  ((txn) != NULL && ((txn)->struct_size > offsetof(raftcs_txn_t, push_value) || \
                     ((txn)->fail(txn, RAFTCS_TOO_OLD, sizeof RAFTCS_TOO_OLD - 1), 0)))

/* A NULL handle leads to no call, so this keeps the functions of the handles that a method got. */
extern const raftcs_value_functions_t* raftcs_method_functions_;
__attribute__((__weak__, __visibility__("hidden")))
const raftcs_value_functions_t* raftcs_method_functions_ = NULL;

#define RAFTCS_RETURN_PART(part, name)                                                          \
  raftcs_value_t* const handle = RAFTCS_HAS_VALUES(txn) ? txn->value(txn, part, name) : NULL;   \
  if (handle != NULL && RAFTCS_FUNCTIONS != RAFTCS_FUNCTIONS_OF(handle))                        \
    __atomic_store_n(&raftcs_method_functions_, RAFTCS_FUNCTIONS_OF(handle), __ATOMIC_RELAXED); \
  return handle
#define RAFTCS_FUNCTIONS __atomic_load_n(&raftcs_method_functions_, __ATOMIC_RELAXED)
#define RAFTCS_IS_HANDLE(value) \
  ((value) != NULL || (RAFTCS_FUNCTIONS != NULL && (RAFTCS_FUNCTIONS->report_null_handle(), 0)))

RAFTCS_INLINE raftcs_value_t* raftcs_arguments(raftcs_txn_t* txn) {
  RAFTCS_RETURN_PART(RAFTCS_PART_ARGUMENTS, NULL);
}
RAFTCS_INLINE raftcs_value_t* raftcs_result(raftcs_txn_t* txn) {
  RAFTCS_RETURN_PART(RAFTCS_PART_RESULT, NULL);
}
RAFTCS_INLINE raftcs_value_t* raftcs_table(raftcs_txn_t* txn, const char* name) {
  RAFTCS_RETURN_PART(RAFTCS_PART_TABLE, name);
}
RAFTCS_INLINE raftcs_value_t* raftcs_index(raftcs_txn_t* txn, const char* name) {
  RAFTCS_RETURN_PART(RAFTCS_PART_TABLE, name);
}
RAFTCS_INLINE raftcs_value_t* raftcs_message(raftcs_txn_t* txn, const char* declaration) {
  RAFTCS_RETURN_PART(RAFTCS_PART_MESSAGE, declaration);
}
RAFTCS_INLINE raftcs_status_t raftcs_push(raftcs_txn_t* txn, uint64_t session,
                                          raftcs_value_t* message) {
  if (txn == NULL) return RAFTCS_ERR_BAD_HANDLE;
  return RAFTCS_HAS_VALUES(txn) ? txn->push_value(txn, session, message) : RAFTCS_ERR_UNSUPPORTED;
}
RAFTCS_INLINE raftcs_value_t* raftcs_task(raftcs_txn_t* txn, const char* task) {
  RAFTCS_RETURN_PART(RAFTCS_PART_TASK, task);
}
RAFTCS_INLINE raftcs_value_t* raftcs_capabilities(raftcs_txn_t* txn) {
  RAFTCS_RETURN_PART(RAFTCS_PART_CAPABILITIES, NULL);
}
RAFTCS_INLINE raftcs_status_t raftcs_schedule(raftcs_txn_t* txn, raftcs_value_t* arguments,
                                              const char* name, int32_t clock, int64_t ms) {
  if (txn == NULL) return RAFTCS_ERR_BAD_HANDLE;
  return RAFTCS_TXN_HAS_TASKS(txn) ? txn->schedule_value(txn, arguments, name, clock, ms)
                                   : RAFTCS_ERR_UNSUPPORTED;
}
RAFTCS_INLINE raftcs_status_t raftcs_refuse(raftcs_txn_t* txn, int32_t code, const char* text) {
  return txn != NULL ? txn->refuse(txn, code, RAFTCS_TEXT_AND_LEN(text)) : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_fail(raftcs_txn_t* txn, const char* reason) {
  return txn != NULL ? txn->fail(txn, RAFTCS_TEXT_AND_LEN(reason)) : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_timer(raftcs_txn_t* txn, const char* name, int32_t clock,
                                               int64_t ms) {
  return txn != NULL ? txn->set_timer(txn, RAFTCS_TEXT_AND_LEN(name), clock, ms)
                     : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_cancel_timer(raftcs_txn_t* txn, const char* name) {
  return txn != NULL ? txn->cancel_timer(txn, RAFTCS_TEXT_AND_LEN(name)) : RAFTCS_ERR_BAD_HANDLE;
}

RAFTCS_INLINE raftcs_status_t raftcs_value_status(raftcs_value_t* value) {
  return value != NULL ? RAFTCS_FUNCTIONS_OF(value)->value_status(value) : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE int32_t raftcs_exists(raftcs_value_t* value, const char* name) {
  return value != NULL ? RAFTCS_FUNCTIONS_OF(value)->exists(value, name) : 0;
}
RAFTCS_INLINE int32_t raftcs_get_kind(raftcs_value_t* value, const char* name) {
  return value != NULL ? RAFTCS_FUNCTIONS_OF(value)->get_kind(value, name) : RAFTCS_KIND_ABSENT;
}
RAFTCS_INLINE int32_t raftcs_get_bool(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_bool(value, name) : 0;
}
RAFTCS_INLINE int64_t raftcs_get_int(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_int(value, name) : 0;
}
RAFTCS_INLINE uint64_t raftcs_get_uint(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_uint(value, name) : 0;
}
RAFTCS_INLINE double raftcs_get_float(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_float(value, name) : 0;
}
RAFTCS_INLINE const char* raftcs_get_str(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_str(value, name) : "";
}
RAFTCS_INLINE const void* raftcs_get_bytes(raftcs_value_t* value, const char* name,
                                           size_t* out_len) {
  if (out_len != NULL) *out_len = 0;
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->get_bytes(value, name, out_len) : "";
}
RAFTCS_INLINE uint64_t raftcs_count(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->count(value, name) : 0;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_bool(raftcs_value_t* value, const char* name,
                                              int32_t flag) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_bool(value, name, flag)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_int(raftcs_value_t* value, const char* name,
                                             int64_t number) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_int(value, name, number)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_uint(raftcs_value_t* value, const char* name,
                                              uint64_t number) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_uint(value, name, number)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_float(raftcs_value_t* value, const char* name,
                                               double number) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_float(value, name, number)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_str(raftcs_value_t* value, const char* name,
                                             const char* text) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_str(value, name, text)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_bytes(raftcs_value_t* value, const char* name,
                                               const void* data, size_t len) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_bytes(value, name, data, len)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_nil(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_nil(value, name)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_empty(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_empty(value, name)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_status_t raftcs_set_value(raftcs_value_t* value, const char* name,
                                               raftcs_value_t* from) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->set_value(value, name, from)
                                 : RAFTCS_ERR_BAD_HANDLE;
}
RAFTCS_INLINE raftcs_value_t* raftcs_field(raftcs_value_t* value, const char* name) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->field(value, name) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_int(raftcs_value_t* value, int64_t key) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_int(value, key) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_uint(raftcs_value_t* value, uint64_t key) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_uint(value, key) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_str(raftcs_value_t* value, const char* key) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_str(value, key) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_bytes(raftcs_value_t* value, const void* key,
                                              size_t key_len) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_bytes(value, key, key_len) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_value(raftcs_value_t* value, raftcs_value_t* key) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_value(value, key) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_append(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->append(value) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_key(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->key(value) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_copy(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->copy(value) : NULL;
}
RAFTCS_INLINE raftcs_status_t raftcs_erase(raftcs_value_t* value) {
  return value != NULL ? RAFTCS_FUNCTIONS_OF(value)->erase(value) : RAFTCS_ERR_NOT_FOUND;
}
RAFTCS_INLINE void raftcs_release(raftcs_value_t* value) {
  if (value != NULL) RAFTCS_FUNCTIONS_OF(value)->release(value);
}
RAFTCS_INLINE raftcs_value_t* raftcs_scan(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->scan_range(value, NULL, NULL, 0)
                                 : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_scan_range(raftcs_value_t* value, raftcs_value_t* start,
                                                raftcs_value_t* stop, uint32_t flags) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->scan_range(value, start, stop, flags)
                                 : NULL;
}
RAFTCS_INLINE int32_t raftcs_next(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->next(value) : 0;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_bool(raftcs_value_t* value, int32_t flag) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_bool(value, flag) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_at_nil(raftcs_value_t* value) {
  return RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->at_nil(value) : NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_find(raftcs_value_t* value) {
  raftcs_value_t* row = RAFTCS_IS_HANDLE(value) ? RAFTCS_FUNCTIONS_OF(value)->find(value) : NULL;
  /* Unlike raftcs_exists, this tells a missing row from one that is nil. */
  if (raftcs_get_kind(row, NULL) != RAFTCS_KIND_ABSENT) return row;
  raftcs_release(row);
  return NULL;
}
RAFTCS_INLINE raftcs_value_t* raftcs_page(raftcs_value_t* scan, int64_t rows_max,
                                          raftcs_value_t* list) {
  raftcs_value_t* last_key = NULL;
  for (; rows_max > 0 && raftcs_next(scan) != 0; --rows_max) {
    raftcs_set_value(raftcs_append(list), NULL, scan);
    raftcs_release(last_key);
    last_key = raftcs_copy(raftcs_key(scan));
  }
  return last_key;
}

/* If the library lacks these entries, looking up an impossible field fails with that text. */
#define RAFTCS_LISTS_FIELDS(value)                                                              \
  (RAFTCS_IS_HANDLE(value) &&                                                                   \
   (RAFTCS_FUNCTIONS_OF(value)->struct_size > offsetof(raftcs_value_functions_t, field_name) || \
    (RAFTCS_FUNCTIONS_OF(value)->field(value, "(upgrade raftcs to list fields)"), 0)))
RAFTCS_INLINE uint64_t raftcs_field_count(raftcs_value_t* value) {
  return RAFTCS_LISTS_FIELDS(value) ? RAFTCS_FUNCTIONS_OF(value)->field_count(value) : 0;
}
RAFTCS_INLINE const char* raftcs_field_name(raftcs_value_t* value, uint64_t position) {
  return RAFTCS_LISTS_FIELDS(value) ? RAFTCS_FUNCTIONS_OF(value)->field_name(value, position) : "";
}

#undef RAFTCS_LISTS_FIELDS
#undef RAFTCS_IS_HANDLE
#undef RAFTCS_FUNCTIONS
#undef RAFTCS_RETURN_PART
#undef RAFTCS_HAS_VALUES
#undef RAFTCS_TOO_OLD
#undef RAFTCS_TEXT_AND_LEN
#endif

/* ---- the end of the private part ------------------------------------------------------------- */

#ifdef __cplusplus
}
#endif

#endif
