// library.c: see library.h.
#include "library.h"

#include <dlfcn.h>
#include <stdlib.h>

#include "exports.h"
#include "values.h"

api_t api;

napi_value outcome(napi_env env, raftcs_status_t status, raftcs_error_t* error,
                   const void* handle) {
  napi_value made = NULL;
  if (status == RAFTCS_OK) {
    napi_create_bigint_uint64(env, (uintptr_t)handle, &made);
    return made;
  }
  napi_create_array(env, &made);
  napi_set_element(env, made, 0, number(env, status));
  napi_set_element(env, made, 1, text(env, error != NULL ? api.raftcs_error_text(error) : ""));
  api.raftcs_error_destroy(error);
  return made;
}

static napi_value load(napi_env env, napi_value* in) {
  char* path = copy_text(env, in[0]);
  if (path == NULL) return fail(env, "the library path must be a string");
  void* library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
  free(path);
  if (library == NULL) {
    napi_throw_error(env, NULL, dlerror());
    return NULL;
  }
#define X(name) *(void**)&api.name = dlsym(library, #name);
  FUNCTIONS(X)
#undef X
  if (api.raftcs_version == NULL) return fail(env, "it is not libraftcs");
  return number(env, api.raftcs_version());
}

// [[status, name, text, outcome, may be tried again], ...]
static napi_value statuses(napi_env env, napi_value* in) {
  (void)in;
  napi_value rows = NULL;
  napi_create_array(env, &rows);
  raftcs_status_t status = 0;
  for (uint32_t i = 0; api.raftcs_status_at(i, &status) == RAFTCS_OK; ++i) {
    napi_value row = NULL;
    napi_create_array(env, &row);
    napi_set_element(env, row, 0, number(env, status));
    napi_set_element(env, row, 1, text(env, api.raftcs_status_name(status)));
    napi_set_element(env, row, 2, text(env, api.raftcs_status_text(status)));
    napi_set_element(env, row, 3, number(env, api.raftcs_status_outcome(status)));
    napi_set_element(env, row, 4, number(env, api.raftcs_status_is_retriable(status)));
    napi_set_element(env, rows, i, row);
  }
  return rows;
}

const export_t library_exports[] = {
    {.name = "load", .run = load},
    {.name = "statuses", .run = statuses},
    {.name = NULL},
};
