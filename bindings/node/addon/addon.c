// addon.c: registers the Node-API module.
#include "client.h"
#include "exports.h"
#include "library.h"
#include "table_method.h"
#include "values.h"

static napi_value run_call(napi_env env, napi_callback_info info) {
  napi_value in[kArguments];
  size_t count = kArguments;
  void* data = NULL;
  napi_get_cb_info(env, info, &count, in, NULL, &data);
  const export_t* exported = data;
  return exported->run(env, in);
}

static napi_value run_txn_call(napi_env env, napi_callback_info info) {
  if (here.txn == NULL) return fail(env, "no method of a table service is running on this thread");
  return run_call(env, info);
}

static void add_functions(napi_env env, napi_value object, const export_t* list,
                          napi_callback run) {
  for (const export_t* each = list; each->name != NULL; ++each) {
    napi_value function = NULL;
    napi_create_function(env, each->name, NAPI_AUTO_LENGTH, run, (void*)each, &function);
    napi_set_named_property(env, object, each->name, function);
  }
}

static napi_value add_object(napi_env env, napi_value parent, const char* name) {
  napi_value object = object_of(env, NULL, 0);
  napi_set_named_property(env, parent, name, object);
  return object;
}

NAPI_MODULE_INIT() {
  add_functions(env, exports, library_exports, run_call);
  add_functions(env, exports, client_exports, run_call);
  add_functions(env, exports, operations_exports, run_call);
  add_functions(env, exports, kv_recipe_exports, run_call);
  add_functions(env, exports, sql_protocol_exports, run_call);
  add_functions(env, exports, sql_follower_exports, run_call);
  napi_set_named_property(env, exports, "rows", number(env, kTakeNumbers));

  napi_value server = add_object(env, exports, "server");
  add_functions(env, server, config_exports, run_call);
  add_functions(env, server, server_exports, run_call);
  add_functions(env, server, channel_exports, run_call);
  add_functions(env, server, test_cluster_exports, run_call);

  napi_value tables = add_object(env, exports, "tables");
  add_functions(env, tables, queries_exports, run_call);
  add_functions(env, tables, table_pool_exports, run_call);
  add_functions(env, tables, table_service_exports, run_call);
  add_functions(env, tables, table_worker_exports, run_call);
  add_functions(env, tables, table_harness_exports, run_call);

  napi_value txn = add_object(env, exports, "txn");
  add_functions(env, txn, table_txn_exports, run_txn_call);
  return exports;
}
