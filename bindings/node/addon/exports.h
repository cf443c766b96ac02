// exports.h: the functions that each file exports to JavaScript.
#pragma once

#include <node_api.h>

enum { kArguments = 12 };

typedef struct {
  const char* name;                                 // NULL ends a list
  napi_value (*run)(napi_env env, napi_value* in);  // kArguments values, padded with undefined
} export_t;

extern const export_t channel_exports[];
extern const export_t client_exports[];
extern const export_t config_exports[];
extern const export_t kv_recipe_exports[];
extern const export_t library_exports[];
extern const export_t operations_exports[];
extern const export_t queries_exports[];
extern const export_t server_exports[];
extern const export_t sql_follower_exports[];
extern const export_t sql_protocol_exports[];
extern const export_t table_harness_exports[];
extern const export_t table_pool_exports[];
extern const export_t table_service_exports[];
extern const export_t table_txn_exports[];
extern const export_t table_worker_exports[];
extern const export_t test_cluster_exports[];
