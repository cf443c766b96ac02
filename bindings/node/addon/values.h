// values.h: converts between JavaScript values and C values.
#pragma once

#include <node_api.h>
#include <stdbool.h>

#include "raftcs_tables.h"

enum { kServiceBytes = 256 };

typedef struct {
  const char* name;
  double value;
} field_t;

napi_value number(napi_env env, double value);

// A BigInt if a number cannot hold it.
napi_value natural(napi_env env, uint64_t value);

napi_value text(napi_env env, const char* value);
napi_value buffer(napi_env env, raftcs_packed_t value);
napi_value object_of(napi_env env, const field_t* fields, size_t count);

// Creates an object with the fields, `data` and `text`.
napi_value message_of(napi_env env, const field_t* fields, size_t count, const void* bytes,
                      size_t length, const char* message);

napi_value fail(napi_env env, const char* message);
double double_of(napi_env env, napi_value value);
uint32_t uint_of(napi_env env, napi_value value);
void* external_of(napi_env env, napi_value value);
void* pointer_of(napi_env env, napi_value value);
napi_value element(napi_env env, napi_value array, uint32_t i);
uint32_t length_of(napi_env env, napi_value array);
raftcs_packed_t packed_of(napi_env env, napi_value value);

// Returns false unless it is a Buffer or Uint8Array.
bool bytes_of(napi_env env, napi_value value, void** data, size_t* length);

// Returns a copy that the caller frees, or NULL for a non-string, a NUL byte or exhausted memory.
char* copy_text(napi_env env, napi_value value);

bool service_name_of(napi_env env, napi_value value, char name[kServiceBytes]);

// A method's declaration is a Buffer that ends with a NUL. Any other value gives NULL.
const char* declaration_of(napi_env env, napi_value value);
