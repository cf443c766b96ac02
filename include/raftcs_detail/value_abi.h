/* value_abi.h: how the functions of raftcs_value.h reach the code that made a handle.
 *
 * Programs do not use this header. Each handle leads to a table of functions, so a plugin works
 * with its node's handles without linking a library. Entries are only added at the end.
 */
#ifndef RAFTCS_VALUE_ABI_H
#define RAFTCS_VALUE_ABI_H

#include "../raftcs_value.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Each entry is the function of raftcs_value.h with that name. Its first argument is not NULL. */
typedef struct raftcs_value_functions {
  uint64_t struct_size;
  raftcs_status_t (*value_status)(raftcs_value_t*);
  int32_t (*exists)(raftcs_value_t*, const char*);
  int32_t (*get_kind)(raftcs_value_t*, const char*);
  int32_t (*get_bool)(raftcs_value_t*, const char*);
  int64_t (*get_int)(raftcs_value_t*, const char*);
  uint64_t (*get_uint)(raftcs_value_t*, const char*);
  double (*get_float)(raftcs_value_t*, const char*);
  const char* (*get_str)(raftcs_value_t*, const char*);
  const void* (*get_bytes)(raftcs_value_t*, const char*, size_t*);
  uint64_t (*count)(raftcs_value_t*, const char*);
  raftcs_status_t (*set_bool)(raftcs_value_t*, const char*, int32_t);
  raftcs_status_t (*set_int)(raftcs_value_t*, const char*, int64_t);
  raftcs_status_t (*set_uint)(raftcs_value_t*, const char*, uint64_t);
  raftcs_status_t (*set_float)(raftcs_value_t*, const char*, double);
  raftcs_status_t (*set_str)(raftcs_value_t*, const char*, const char*);
  raftcs_status_t (*set_bytes)(raftcs_value_t*, const char*, const void*, size_t);
  raftcs_status_t (*set_nil)(raftcs_value_t*, const char*);
  raftcs_status_t (*set_empty)(raftcs_value_t*, const char*);
  raftcs_status_t (*set_value)(raftcs_value_t*, const char*, raftcs_value_t*);
  raftcs_value_t* (*field)(raftcs_value_t*, const char*);
  raftcs_value_t* (*at_int)(raftcs_value_t*, int64_t);
  raftcs_value_t* (*at_uint)(raftcs_value_t*, uint64_t);
  raftcs_value_t* (*at_str)(raftcs_value_t*, const char*);
  raftcs_value_t* (*at_bytes)(raftcs_value_t*, const void*, size_t);
  raftcs_value_t* (*at_value)(raftcs_value_t*, raftcs_value_t*);
  raftcs_value_t* (*append)(raftcs_value_t*);
  raftcs_value_t* (*key)(raftcs_value_t*);
  raftcs_value_t* (*copy)(raftcs_value_t*);
  raftcs_status_t (*erase)(raftcs_value_t*);
  void (*release)(raftcs_value_t*);
  raftcs_value_t* (*scan_range)(raftcs_value_t*, raftcs_value_t*, raftcs_value_t*, uint32_t);
  int32_t (*next)(raftcs_value_t*);
  /* Fails the method that is running on this thread, if there is one. */
  void (*report_null_handle)(void);
  raftcs_value_t* (*at_bool)(raftcs_value_t*, int32_t);
  raftcs_value_t* (*at_nil)(raftcs_value_t*);
  /* Without a match, this gives the handle of an absent row. */
  raftcs_value_t* (*find)(raftcs_value_t*);
  /* Check struct_size before you call these. */
  uint64_t (*field_count)(raftcs_value_t*);
  const char* (*field_name)(raftcs_value_t*, uint64_t);
} raftcs_value_functions_t;

/* A handle is the address of this struct, which has the alignment RAFTCS_VALUE_GENERATIONS, plus a
 * smaller number. That generation tells an expired handle from a later one at the same address. */
enum raftcs_value_layout { RAFTCS_VALUE_GENERATIONS = 256 };
typedef struct raftcs_value_head {
  const raftcs_value_functions_t* functions;
} raftcs_value_head_t;

#define RAFTCS_FUNCTIONS_OF(handle)                                                            \
  (((const raftcs_value_head_t*)(const void*)((const char*)(handle) -                          \
                                              (uintptr_t)(handle) % RAFTCS_VALUE_GENERATIONS)) \
       ->functions)

#ifdef __cplusplus
}
#endif

#endif
