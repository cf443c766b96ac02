// config.h: settings of clients and servers.
#pragma once

#include <node_api.h>

#include "raftcs.h"

raftcs_status_t apply_settings(napi_env env, raftcs_config_t* config, napi_value settings,
                               raftcs_error_t** error);
