// library.h: loads libraftcs.so at run time, so installing this package needs only headers.
#pragma once

#include <node_api.h>
#include <stdbool.h>

#include "raftcs.h"
#include "raftcs_harness.h"
#include "raftcs_kv_recipes.h"
#include "raftcs_sql.h"
#include "raftcs_watch.h"
#include "raftcs_worker.h"

// library.js checks the version before any other call.
#define FUNCTIONS(X)                 \
  X(raftcs_version)                  \
  X(raftcs_status_at)                \
  X(raftcs_status_name)              \
  X(raftcs_status_text)              \
  X(raftcs_status_outcome)           \
  X(raftcs_status_is_retriable)      \
  X(raftcs_error_text)               \
  X(raftcs_error_destroy)            \
  X(raftcs_config_create)            \
  X(raftcs_config_set)               \
  X(raftcs_config_destroy)           \
  X(raftcs_queue_create)             \
  X(raftcs_queue_open_fd)            \
  X(raftcs_queue_next_batch)         \
  X(raftcs_queue_destroy)            \
  X(raftcs_event_info)               \
  X(raftcs_event_destroy_batch)      \
  X(raftcs_client_create)            \
  X(raftcs_client_open)              \
  X(raftcs_client_resume)            \
  X(raftcs_client_wait_connected)    \
  X(raftcs_client_submit)            \
  X(raftcs_client_query)             \
  X(raftcs_client_query_wait)        \
  X(raftcs_client_cancel)            \
  X(raftcs_client_ack)               \
  X(raftcs_client_info)              \
  X(raftcs_client_export_session)    \
  X(raftcs_client_close)             \
  X(raftcs_client_destroy)           \
  X(raftcs_sql_protocol_create)      \
  X(raftcs_sql_protocol_destroy)     \
  X(raftcs_sql_protocol_run)         \
  X(raftcs_sql_protocol_more)        \
  X(raftcs_sql_protocol_answer)      \
  X(raftcs_sql_protocol_saw)         \
  X(raftcs_sql_follower_create)      \
  X(raftcs_sql_follower_destroy)     \
  X(raftcs_sql_follower_next)        \
  X(raftcs_sql_follower_answer)      \
  X(raftcs_sql_follower_heard)       \
  X(raftcs_sql_follower_lost)        \
  X(raftcs_sql_first_statement)      \
  X(raftcs_kv_watcher_create)        \
  X(raftcs_kv_lock_create)           \
  X(raftcs_kv_recipe_destroy)        \
  X(raftcs_kv_recipe_next)           \
  X(raftcs_kv_recipe_answer)         \
  X(raftcs_kv_recipe_heard)          \
  X(raftcs_kv_recipe_lost)           \
  X(raftcs_config_get)               \
  X(raftcs_setting_at)               \
  X(raftcs_server_create)            \
  X(raftcs_server_register_program)  \
  X(raftcs_server_start)             \
  X(raftcs_server_configure_client)  \
  X(raftcs_server_watch_leadership)  \
  X(raftcs_server_admin)             \
  X(raftcs_server_join)              \
  X(raftcs_server_reload)            \
  X(raftcs_server_stop)              \
  X(raftcs_server_destroy)           \
  X(raftcs_program_accept)           \
  X(raftcs_program_destroy)          \
  X(raftcs_channel_connect)          \
  X(raftcs_channel_receive)          \
  X(raftcs_channel_send)             \
  X(raftcs_channel_destroy)          \
  X(raftcs_test_cluster_create)      \
  X(raftcs_test_cluster_configure)   \
  X(raftcs_test_cluster_destroy)     \
  X(raftcs_server_register_sm_with)  \
  X(raftcs_harness_open)             \
  X(raftcs_harness_close)            \
  X(raftcs_harness_deploy)           \
  X(raftcs_harness_use_session)      \
  X(raftcs_harness_end_session)      \
  X(raftcs_harness_call)             \
  X(raftcs_harness_advance)          \
  X(raftcs_harness_next_push)        \
  X(raftcs_harness_next_message)     \
  X(raftcs_harness_use_user)         \
  X(raftcs_client_watch)             \
  X(raftcs_client_watch_next)        \
  X(raftcs_client_watch_next_wait)   \
  X(raftcs_client_unwatch)           \
  X(raftcs_harness_watch_next)       \
  X(raftcs_worker_open)              \
  X(raftcs_worker_fd)                \
  X(raftcs_worker_step)              \
  X(raftcs_worker_report_late_error) \
  X(raftcs_harness_use_capabilities) \
  X(raftcs_harness_set_time)         \
  X(raftcs_harness_set_call_options) \
  X(raftcs_client_set_current_push)  \
  X(raftcs_client_hold_push)

typedef struct {
#define X(name) __typeof__(&name) name;
  FUNCTIONS(X)
#undef X
} api_t;

extern api_t api;

// A thread returns to JavaScript this often, or Node.js could not terminate it.
enum { kPollMs = 100 };

// The handle, or the failure. Destroys the error.
napi_value outcome(napi_env env, raftcs_status_t status, raftcs_error_t* error, const void* handle);
