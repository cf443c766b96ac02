// values.c: see values.h.
#include "values.h"

#include <stdlib.h>
#include <string.h>

napi_value number(napi_env env, double value) {
  napi_value made = NULL;
  napi_create_double(env, value, &made);
  return made;
}

napi_value natural(napi_env env, uint64_t value) {
  if (value >> 53 == 0) return number(env, (double)value);
  napi_value made = NULL;
  napi_create_bigint_uint64(env, value, &made);
  return made;
}

napi_value text(napi_env env, const char* value) {
  napi_value made = NULL;
  napi_create_string_utf8(env, value, NAPI_AUTO_LENGTH, &made);
  return made;
}

napi_value buffer(napi_env env, raftcs_packed_t value) {
  napi_value made = NULL;
  napi_create_buffer_copy(env, value.len, value.len > 0 ? value.data : "", NULL, &made);
  return made;
}

napi_value object_of(napi_env env, const field_t* fields, size_t count) {
  napi_value made = NULL;
  napi_create_object(env, &made);
  for (size_t i = 0; i < count; ++i) {
    napi_set_named_property(env, made, fields[i].name, number(env, fields[i].value));
  }
  return made;
}

napi_value message_of(napi_env env, const field_t* fields, size_t count, const void* bytes,
                      size_t length, const char* message) {
  napi_value made = object_of(env, fields, count), data = NULL;
  napi_create_buffer_copy(env, length, bytes, NULL, &data);
  napi_set_named_property(env, made, "data", data);
  napi_set_named_property(env, made, "text", text(env, message != NULL ? message : ""));
  return made;
}

napi_value fail(napi_env env, const char* message) {
  napi_throw_type_error(env, NULL, message);
  return NULL;
}

double double_of(napi_env env, napi_value value) {
  double found = 0;
  napi_get_value_double(env, value, &found);
  return found;
}

uint32_t uint_of(napi_env env, napi_value value) {
  uint32_t found = 0;
  napi_get_value_uint32(env, value, &found);
  return found;
}

void* external_of(napi_env env, napi_value value) {
  void* found = NULL;
  napi_get_value_external(env, value, &found);
  return found;
}

void* pointer_of(napi_env env, napi_value value) {
  uint64_t address = 0;
  bool is_exact = false;
  napi_get_value_bigint_uint64(env, value, &address, &is_exact);
  return (void*)(uintptr_t)address;
}

napi_value element(napi_env env, napi_value array, uint32_t i) {
  napi_value found = NULL;
  napi_get_element(env, array, i, &found);
  return found;
}

uint32_t length_of(napi_env env, napi_value array) {
  uint32_t length = 0;
  napi_get_array_length(env, array, &length);
  return length;
}

raftcs_packed_t packed_of(napi_env env, napi_value value) {
  void* data = NULL;
  size_t length = 0;
  bytes_of(env, value, &data, &length);
  return (raftcs_packed_t){.data = data, .len = length};
}

bool bytes_of(napi_env env, napi_value value, void** data, size_t* length) {
  return napi_get_buffer_info(env, value, data, length) == napi_ok;
}

char* copy_text(napi_env env, napi_value value) {
  size_t length = 0;
  if (napi_get_value_string_utf8(env, value, NULL, 0, &length) != napi_ok) return NULL;
  char* copy = malloc(length + 1);
  if (copy == NULL) return NULL;
  napi_get_value_string_utf8(env, value, copy, length + 1, &length);
  if (strlen(copy) == length) return copy;
  free(copy);
  return NULL;
}

bool service_name_of(napi_env env, napi_value value, char name[kServiceBytes]) {
  size_t length = 0;
  return napi_get_value_string_utf8(env, value, name, kServiceBytes, &length) == napi_ok &&
         length < kServiceBytes - 1 && strlen(name) == length;
}

const char* declaration_of(napi_env env, napi_value value) {
  void* data = NULL;
  size_t length = 0;
  if (!bytes_of(env, value, &data, &length) || length == 0) return NULL;
  return ((const char*)data)[length - 1] == 0 ? data : NULL;
}
