// table_type.c: see table_type.h.
#include "table_type.h"

#include <stdlib.h>
#include <string.h>

#include "library.h"
#include "table_method.h"
#include "table_pool.h"
#include "values.h"

static raftcs_status_t run_method(raftcs_txn_t* txn) {
  const table_type_t* type = txn->context;
  pool_t* pool = type->pool;
  if (pool == NULL || type->code_id == here.code_id) {
    run_here(txn, type->number);
    return RAFTCS_OK;
  }
  if (here.code_id != 0) return RAFTCS_ERR_WRONG_THREAD;  // waiting here would ignore the timeout
  return run_in_pool(pool, txn, type->number);
}

static const void* extension(void* service, const char* name) {
  return strcmp(name, RAFTCS_TABLES_EXTENSION) == 0 ? service : NULL;
}

table_type_t* new_type(napi_env env, napi_value declared) {
  napi_value table_texts = element(env, declared, 3), method_texts = element(env, declared, 4);
  const uint32_t table_count = length_of(env, table_texts);
  const uint32_t method_count = length_of(env, method_texts);
  table_type_t* self = calloc(1, sizeof *self);
  if (self == NULL) {
    fail(env, "out of memory");
    return NULL;
  }
  const char** tables = calloc(table_count + 1, sizeof *tables);
  raftcs_table_method_t* methods = calloc(method_count + 1, sizeof *methods);
  self->type = (raftcs_sm_type_t){.struct_size = sizeof self->type,
                                  .flags = RAFTCS_SM_TABLES,
                                  .id = copy_text(env, element(env, declared, 0)),
                                  .apply_version_min = 1,
                                  .apply_version_max = 1,
                                  .extension = extension,
                                  .tables_context = &self->service};
  self->service = (raftcs_table_service_t){.struct_size = sizeof self->service,
                                           .timeout_ms = uint_of(env, element(env, declared, 1)),
                                           .tables = tables,
                                           .methods = methods,
                                           .context = self,
                                           .doc = copy_text(env, element(env, declared, 2)),
                                           .flags = RAFTCS_TABLES_QUERY_ON_CALLER};
  bool loads_files = false;
  napi_get_value_bool(env, element(env, declared, 6), &loads_files);
  if (loads_files) self->service.flags |= RAFTCS_TABLES_LOADS_FILES;
  if (length_of(env, declared) > 7)
    self->service.warnings = copy_text(env, element(env, declared, 7));
  self->code_id = double_of(env, element(env, declared, 5));
  bool is_complete = tables && methods && self->type.id && self->service.doc;
  for (uint32_t i = 0; is_complete && i < table_count; ++i) {
    tables[i] = copy_text(env, element(env, table_texts, i));
    is_complete = tables[i] != NULL;
  }
  for (uint32_t i = 0; is_complete && i < method_count; ++i) {
    methods[i] = (raftcs_table_method_t){
        .declaration = copy_text(env, element(env, method_texts, i)), .run = run_method};
    is_complete = methods[i].declaration != NULL;
  }
  if (is_complete) return self;
  free_type(self);
  fail(env, "a declaration of the service contains a NUL character, or memory is exhausted");
  return NULL;
}

void free_type(table_type_t* self) {
  if (self == NULL) return;
  const raftcs_table_service_t* service = &self->service;
  for (size_t i = 0; service->tables && service->tables[i]; ++i) free((void*)service->tables[i]);
  for (size_t i = 0; service->methods && service->methods[i].declaration; ++i)
    free((void*)service->methods[i].declaration);
  free((void*)service->tables);
  free((void*)service->methods);
  free((void*)service->doc);
  free((void*)service->warnings);
  free((void*)self->type.id);
  free(self);
}
