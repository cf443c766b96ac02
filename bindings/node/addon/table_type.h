// table_type.h: builds the raftcs_sm_type_t of a table service from its declarations.
#pragma once

#include <node_api.h>

#include "raftcs_tables.h"
#include "table_pool.h"

typedef struct {
  raftcs_sm_type_t type;
  raftcs_table_service_t service;
  uint32_t number;  // its position among the program's table services
  double code_id;   // a hash of its class and declarations; positive
  pool_t* pool;     // NULL unless it is embedded
} table_type_t;

// From [id, timeoutMs, doc, tables, methods, codeId, loadsFiles?, warnings?]. Returns NULL
// after throwing.
table_type_t* new_type(napi_env env, napi_value declared);

void free_type(table_type_t* self);
