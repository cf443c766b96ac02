// table_service.c: offers table services to a node, as a plugin or embedded.
#include <stdlib.h>

#include "exports.h"
#include "library.h"
#include "table_type.h"
#include "values.h"

// Never freed, because an abandoned call may outlive its server. Returns NULL after throwing.
static table_type_t* new_served_type(napi_env env, napi_value all, uint32_t i, pool_t* pool) {
  table_type_t* self = new_type(env, element(env, all, i));
  if (self == NULL) return NULL;
  self->number = i;
  self->pool = pool;
  return self;
}

// openWorker(address, declarations, version): the worker for table_worker.c.
static napi_value tables_open_worker(napi_env env, napi_value* in) {
  const uint32_t count = length_of(env, in[1]);
  const raftcs_sm_type_t** types = calloc((size_t)count + 1, sizeof *types);
  if (types == NULL) return fail(env, "out of memory");
  for (uint32_t i = 0; i < count; ++i) {
    const table_type_t* made = new_served_type(env, in[1], i, NULL);
    if (made == NULL) {
      free(types);
      return NULL;
    }
    types[i] = &made->type;
  }
  char* address = copy_text(env, in[0]);
  char* version = copy_text(env, in[2]);
  raftcs_error_t* error = NULL;
  raftcs_worker_t* worker = NULL;
  const raftcs_status_t status =
      api.raftcs_worker_open(address, types, count, version, &worker, &error);
  free(types);
  free(address);
  free(version);
  return outcome(env, status, error, worker);
}

// register(server, declarations, version, pool)
static napi_value tables_register(napi_env env, napi_value* in) {
  raftcs_error_t* error = NULL;
  raftcs_status_t status = RAFTCS_OK;
  for (uint32_t i = 0; status == RAFTCS_OK && i < length_of(env, in[1]); ++i) {
    const table_type_t* made = new_served_type(env, in[1], i, pointer_of(env, in[3]));
    if (made == NULL) return NULL;
    char* version = copy_text(env, in[2]);
    status = api.raftcs_server_register_sm_with(pointer_of(env, in[0]), &made->type, NULL, version,
                                                &error);
    free(version);
  }
  return outcome(env, status, error, NULL);
}

const export_t table_service_exports[] = {
    {.name = "openWorker", .run = tables_open_worker},
    {.name = "register", .run = tables_register},
    {.name = NULL},
};
