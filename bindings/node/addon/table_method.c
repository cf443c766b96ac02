// table_method.c: see table_method.h.
#include "table_method.h"

#include "values.h"

_Thread_local struct thread_state here;

void run_here(raftcs_txn_t* txn, uint32_t type_number) {
  static const char ended[] = "its thread has exited or run out of memory";
  const struct thread_state outer = here;  // a method may use a harness of its own
  napi_env env = here.env;
  napi_handle_scope scope = NULL;
  napi_open_handle_scope(env, &scope);
  const char* session_error = raftcs_session_error(txn);
  const napi_value values[] = {number(env, type_number),
                               number(env, txn->method),
                               buffer(env, txn->argument_array),
                               natural(env, txn->index),
                               natural(env, txn->unchecked_session),
                               number(env, (double)txn->now_ms),
                               text(env, txn->caller),
                               text(env, txn->user),
                               session_error ? text(env, session_error) : number(env, 0)};
  napi_value ignored = NULL;
  here.txn = txn;
  if (napi_call_function(env, here.run, here.run, sizeof values / sizeof values[0], values,
                         &ignored) != napi_ok) {
    napi_get_and_clear_last_exception(env, &ignored);
    txn->fail(txn, ended, sizeof ended - 1);
  }
  here = outer;
  napi_close_handle_scope(env, scope);
}
