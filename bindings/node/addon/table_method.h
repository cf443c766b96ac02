// table_method.h: runs a table service's method in the JavaScript of the current thread.
#pragma once

#include <node_api.h>

#include "raftcs_tables.h"

struct thread_state {
  napi_env env;
  napi_value run;  // the JavaScript function that runs a call
  raftcs_txn_t* txn;
  double code_id;  // of the class that `run` runs; 0 outside a blocking query
};

extern _Thread_local struct thread_state here;

void run_here(raftcs_txn_t* txn, uint32_t type_number);
