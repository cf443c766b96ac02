/* raftcs_value.h: typed values for C methods and clients (docs/extend/c-api.md).
 *
 * A raftcs_value_t is a handle to one place with a declared type: the arguments of a call, its
 * result, a row, or a part of one of those. A table is a handle too, and works like a map. Methods
 * get their first handles from raftcs_method.h, and clients from raftcs_call.h.
 *
 *   raftcs_value_t* row = raftcs_at_str(raftcs_table(txn, "accounts"), "ann");
 *   raftcs_set_int(row, "cents", raftcs_get_int(row, "cents") + 100);
 *
 * Names
 *   `name` selects a part of `value`: an argument, a field of a record, or an element of a tuple by
 *   its position ("0") or, in a method, its name. Dots select nested parts: "address.city". NULL
 *   is `value` itself. Names and text are UTF-8, and everything passed in is copied.
 *
 * Errors
 *   Nothing is converted or rounded. A wrong name or type, a number out of range, and reading what
 *   does not exist are errors, whose text names the field. The first error is kept, so there is no
 *   need to check each step. From then on, functions do nothing and return that status, 0, "" or an
 *   unusable handle. In a method, the error fails the call and discards its writes. In a client,
 *   raftcs_call_status returns it, and a call with an error in its arguments is not sent.
 *
 *   INVALID_ARGUMENT  a wrong name or type, or a value that the type cannot hold
 *   NOT_FOUND         a row, entry or item does not exist, an optional is nil, or a field is unset
 *   BAD_STATE         the handle has expired or is read-only, or a scan has no current item
 *   MALFORMED         a reply lacks a field or has another type, because the service has changed
 *   RESOURCE_LIMIT    the handles and strings of one call take more than 1 GiB, or the strings that
 *                     a method has read in scans more than 64 MiB: see RAFTCS_SCAN_TRANSIENT
 *   BAD_HANDLE        the handle is NULL, which only raftcs_exists, raftcs_get_kind, raftcs_erase
 *                     and raftcs_release accept, as a missing row. That fails a method. In a client
 *                     there is no call to keep this error
 *
 * Lifetime
 *   Handles and strings belong to the call, and are never freed by the caller. In a method they are
 *   valid until it returns; for a client, see raftcs_call.h. A string keeps its contents when its
 *   field changes.
 *
 *   Two kinds of handle expire earlier, and using them is then an error:
 *   - Those that you get through a scan of a table, at its next step. Keep a value with
 *     raftcs_copy, or store it with raftcs_set_value.
 *   - That of an item or entry, when its list or map is replaced.
 *
 *   A string is freed earlier only at your request: by raftcs_release of its row or copy, or by
 *   RAFTCS_SCAN_TRANSIENT. As after free(), you must not use it then.
 *
 * Threads
 *   One thread at a time may use the handles of a call, and in a method only the method's thread.
 */
#ifndef RAFTCS_VALUE_H
#define RAFTCS_VALUE_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What a place holds. A value type has the kind of its basic type: a timestamp is a string. */
enum raftcs_kind {
  RAFTCS_KIND_ABSENT = 0, /* a row or entry that does not exist, or a field that is not set */
  RAFTCS_KIND_NIL = 1,
  RAFTCS_KIND_BOOL = 2,
  RAFTCS_KIND_INT = 3, /* of any size, signed or not */
  RAFTCS_KIND_FLOAT = 4,
  RAFTCS_KIND_STR = 5,
  RAFTCS_KIND_BYTES = 6,
  RAFTCS_KIND_LIST = 7, /* also a set */
  RAFTCS_KIND_MAP = 8,
  RAFTCS_KIND_RECORD = 9,
  RAFTCS_KIND_TUPLE = 10
};

enum raftcs_scan_flags {
  RAFTCS_SCAN_REVERSE = 1, /* from the last item to the first */
  /* The handle is a row whose key is a `str` or `bytes`. Scans the keys that begin with its key. */
  RAFTCS_SCAN_PREFIX = 2,
  /* Frees the strings of each row of a table at the next step, so the scan can read any amount. */
  RAFTCS_SCAN_TRANSIENT = 4
};

/* Returns OK, or the first error that a function has met on the handles of this call. */
RAFTCS_API raftcs_status_t raftcs_value_status(raftcs_value_t* value);

/* ---- reading ------------------------------------------------------------------------------------
 * Each getter needs a value of its kind. For an optional, or a row that may be missing, ask
 * raftcs_exists first. A field of a new record that is not set yet reads as its default. */

/* Returns 1 if there is a value. Returns 0, without an error, for a row or map entry that does not
 * exist, an optional that is nil, and a field that is not set. */
RAFTCS_API int32_t raftcs_exists(raftcs_value_t* value, const char* name);
/* Returns a raftcs_kind. */
RAFTCS_API int32_t raftcs_get_kind(raftcs_value_t* value, const char* name);
/* Returns a `bool` as 0 or 1. */
RAFTCS_API int32_t raftcs_get_bool(raftcs_value_t* value, const char* name);
/* Returns an integer of any type. INVALID_ARGUMENT: it is above INT64_MAX. */
RAFTCS_API int64_t raftcs_get_int(raftcs_value_t* value, const char* name);
/* Returns an integer of any type. INVALID_ARGUMENT: it is negative. */
RAFTCS_API uint64_t raftcs_get_uint(raftcs_value_t* value, const char* name);
/* Returns a `float`, or a `float32` as its shortest decimal, which a cast to float makes exact. */
RAFTCS_API double raftcs_get_float(raftcs_value_t* value, const char* name);
/* Returns a `str` with a NUL at its end, and never NULL. INVALID_ARGUMENT: the string contains a
 * NUL itself; read such a string with raftcs_get_bytes. */
RAFTCS_API const char* raftcs_get_str(raftcs_value_t* value, const char* name);
/* Returns `bytes` or a `str`, and never NULL. `out_len` gets the length, which is 0 after an error.
 * A NUL follows the bytes. */
RAFTCS_API const void* raftcs_get_bytes(raftcs_value_t* value, const char* name, size_t* out_len);
/* Returns the number of items of a list or set, entries of a map, or rows of a table. Counting the
 * rows under a partial key reads all their keys. */
RAFTCS_API uint64_t raftcs_count(raftcs_value_t* value, const char* name);
/* Returns the number of declared fields of a record, or of elements of a tuple. Neither need
 * exist. */
RAFTCS_API uint64_t raftcs_field_count(raftcs_value_t* value);
/* Returns the name of a record's field at this position, from 0, and never NULL.
 * NOT_FOUND: the position is not below raftcs_field_count. */
RAFTCS_API const char* raftcs_field_name(raftcs_value_t* value, uint64_t position);

/* ---- writing ------------------------------------------------------------------------------------
 * Each setter checks its value against the declared type at once, and returns OK or the call's
 * error. Writing creates the row, map entry or optional record that the place is in. A field of a
 * new record starts with its default, as nil if it is optional, and empty if it is a list, set or
 * map. Any other field must be set before the call ends or is sent.
 *
 * A change to a row is a change to its table: there is no separate step that stores it.
 * BAD_STATE: the place is a key, a reply, or a row in a query. */

/* Sets a `bool`: false for 0, and true for any other number. */
RAFTCS_API raftcs_status_t raftcs_set_bool(raftcs_value_t* value, const char* name, int32_t flag);
/* Sets an integer of any type that can hold `number`. */
RAFTCS_API raftcs_status_t raftcs_set_int(raftcs_value_t* value, const char* name, int64_t number);
/* As raftcs_set_int, for numbers up to UINT64_MAX. */
RAFTCS_API raftcs_status_t raftcs_set_uint(raftcs_value_t* value, const char* name,
                                           uint64_t number);
/* Sets a `float`, which must be finite, or a `float32`, which must not need rounding. */
RAFTCS_API raftcs_status_t raftcs_set_float(raftcs_value_t* value, const char* name, double number);
/* Sets a `str`, or a value type that is one, such as a timestamp. `text` must not be NULL. */
RAFTCS_API raftcs_status_t raftcs_set_str(raftcs_value_t* value, const char* name,
                                          const char* text);
/* Sets `bytes`, or a `str` from `len` bytes of UTF-8. `data` may be NULL if `len` is 0. */
RAFTCS_API raftcs_status_t raftcs_set_bytes(raftcs_value_t* value, const char* name,
                                            const void* data, size_t len);
/* Sets an optional, or a place of the type `nil`, to nil. */
RAFTCS_API raftcs_status_t raftcs_set_nil(raftcs_value_t* value, const char* name);
/* Makes a list, set or map empty, or resets the fields of a record or tuple. */
RAFTCS_API raftcs_status_t raftcs_set_empty(raftcs_value_t* value, const char* name);
/* Replaces the place with a copy of `from`, which may belong to another call of a client. The kinds
 * must agree. Fields are matched by name: one that only the place has is reset, and one that
 * only `from` has is an error. After a rollback, a whole row takes the stored fields that this code
 * does not declare along to any table whose rows have the same type. */
RAFTCS_API raftcs_status_t raftcs_set_value(raftcs_value_t* value, const char* name,
                                            raftcs_value_t* from);

/* ---- records, lists, maps and tables ------------------------------------------------------------
 * These return a handle, which is NULL only if `value` is. A missing row has a handle too, so
 * `if (!raftcs_at_str(...))` is never true: use raftcs_exists. The same place always gives the same
 * handle, so two lookups of one row see each other's changes. */

/* Returns a part of a record or tuple. The record need not exist yet. */
RAFTCS_API raftcs_value_t* raftcs_field(raftcs_value_t* value, const char* name);
/* Returns the row of a table or the entry of a map with this key, which need not exist: see
 * raftcs_exists. For a list, returns the item at this position, from 0, which must exist. For a
 * set, returns the item with this value, to test or erase it; if there is none, the handle expires
 * when the set changes.
 *
 * A table's tuple key takes one call for each element. The handle in between is a *partial key*,
 * which you can also scan and count:
 *
 *     raftcs_at_int(raftcs_at_str(history, "ann"), 7) */
RAFTCS_API raftcs_value_t* raftcs_at_int(raftcs_value_t* value, int64_t key);
/* As raftcs_at_int, for keys up to UINT64_MAX. */
RAFTCS_API raftcs_value_t* raftcs_at_uint(raftcs_value_t* value, uint64_t key);
/* As raftcs_at_int, for a key that is a `str`. */
RAFTCS_API raftcs_value_t* raftcs_at_str(raftcs_value_t* value, const char* key);
/* As raftcs_at_int, for a key that is `bytes` or a `str`. */
RAFTCS_API raftcs_value_t* raftcs_at_bytes(raftcs_value_t* value, const void* key, size_t key_len);
/* As raftcs_at_int, with the contents of a handle as the key. A tuple gives all its elements. For
 * an index, it may be nil. */
RAFTCS_API raftcs_value_t* raftcs_at_value(raftcs_value_t* value, raftcs_value_t* key);
/* Adds an item at the end of a list, or to a set, and returns it for you to set. When a set is next
 * read, the item becomes read-only, or its handle expires if the set has that value already. */
RAFTCS_API raftcs_value_t* raftcs_append(raftcs_value_t* value);
/* Returns the key of a row or map entry, which is read-only. */
RAFTCS_API raftcs_value_t* raftcs_key(raftcs_value_t* value);
/* Returns an independent copy, which is valid for the whole call. Changing it stores nothing. */
RAFTCS_API raftcs_value_t* raftcs_copy(raftcs_value_t* value);
/* Deletes a row, a map entry or an item of a list, also the current one of a scan. The handle of a
 * row or entry stays usable, and that of an item expires. Returns NOT_FOUND, which is not kept as
 * an error, if the row or entry does not exist. */
RAFTCS_API raftcs_status_t raftcs_erase(raftcs_value_t* value);
/* Frees a row, partial key, scan or copy before the call ends, and does nothing for other handles.
 * Only a call that looks up more rows than fit into memory needs this. Changes are kept. A row
 * or partial key expires once it has been released as often as it was looked up. */
RAFTCS_API void raftcs_release(raftcs_value_t* value);

/* ---- scans --------------------------------------------------------------------------------------
 * A scan is a handle that stands for its current row, entry or item:
 *
 *     raftcs_value_t* row = raftcs_scan(accounts);
 *     while (raftcs_next(row)) sum += raftcs_get_int(row, "cents");
 *
 * Rows come in key order, and entries in the order in which the map has them. A scan sees the
 * changes that are made while it runs, and may be left at any step. A new row must have all its
 * fields before a scan of its table takes a step. */

/* Starts a scan of a table, a partial key, a list, a set or a map, before its first item. */
RAFTCS_API raftcs_value_t* raftcs_scan(raftcs_value_t* value);
/* As raftcs_scan, with raftcs_scan_flags. For a table, `start` is the lowest key, inclusive, and
 * `stop` the highest, exclusive, in both directions. Each is NULL, or a row or partial key of that
 * table; such a row need not exist. For an index they are NULL or selections of that index, and for
 * a list or map NULL. */
RAFTCS_API raftcs_value_t* raftcs_scan_range(raftcs_value_t* value, raftcs_value_t* start,
                                             raftcs_value_t* stop, uint32_t flags);
/* Takes a step. Returns 1 if the scan has a current item, and 0 at its end or after an error. */
RAFTCS_API int32_t raftcs_next(raftcs_value_t* value);

/* ---- indexes ------------------------------------------------------------------------------------
 * raftcs_at_str and its siblings give an index one field at a time, or one element of a tuple. The
 * key of a row may follow the last field. Each returns a *selection*: the rows with these values.
 * Scan, count or release it as a partial key:
 *
 *     raftcs_value_t* job = raftcs_scan(raftcs_at_str(raftcs_index(txn, "by_state"), "ready"));
 *
 * The rows and their keys are those of the table, and so are the rules for a scan. It gives no row
 * twice. A new row must have all its fields before an index of its table is read. */

/* As raftcs_at_int, for a `bool`: false for 0, and true for any other number. */
RAFTCS_API raftcs_value_t* raftcs_at_bool(raftcs_value_t* value, int32_t flag);
/* Selects the rows in which the next field of the index, which is optional, is absent. */
RAFTCS_API raftcs_value_t* raftcs_at_nil(raftcs_value_t* value);
/* Returns the row that a selection with all fields of a unique index has now, as if you had looked
 * up its key in the table. Returns NULL if there is none, if a field is nil, and after an error.
 * Reading or writing NULL fails the call, but as a bound of a scan it means no bound.
 * INVALID_ARGUMENT: `value` is not such a selection.
 *
 *     raftcs_value_t* user = raftcs_find(raftcs_at_str(by_token, token));
 *     if (user == NULL) return raftcs_refuse(txn, 1, "unknown token"); */
RAFTCS_API raftcs_value_t* raftcs_find(raftcs_value_t* value);

#ifdef __cplusplus
}
#endif

#endif
