// config.c: see config.h.
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "library.h"
#include "values.h"

raftcs_status_t apply_settings(napi_env env, raftcs_config_t* config, napi_value settings,
                               raftcs_error_t** error) {
  uint32_t count = 0;
  napi_get_array_length(env, settings, &count);
  raftcs_status_t status = RAFTCS_OK;
  for (uint32_t i = 0; i + 1 < count && status == RAFTCS_OK; i += 2) {
    napi_value pair[2];
    napi_get_element(env, settings, i, &pair[0]);
    napi_get_element(env, settings, i + 1, &pair[1]);
    char* name = copy_text(env, pair[0]);
    char* value = copy_text(env, pair[1]);
    status = name != NULL && value != NULL ? api.raftcs_config_set(config, name, value, error)
                                           : RAFTCS_ERR_INVALID_ARGUMENT;
    free(name);
    free(value);
  }
  return status;
}

// newConfig([name, value, ...])
static napi_value new_config(napi_env env, napi_value* in) {
  raftcs_config_t* config = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = api.raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = apply_settings(env, config, in[0], &error);
  if (status != RAFTCS_OK) api.raftcs_config_destroy(config);
  return outcome(env, status, error, config);
}

// takeConfig(config): destroys it, and returns the settings that differ from their defaults.
static napi_value take_config(napi_env env, napi_value* in) {
  raftcs_config_t* config = pointer_of(env, in[0]);
  napi_value made = object_of(env, NULL, 0);
  raftcs_setting_t row = {.struct_size = sizeof row};
  for (uint32_t i = 0; api.raftcs_setting_at(i, &row) == RAFTCS_OK; ++i) {
    const char* value = row.default_value;
    api.raftcs_config_get(config, row.name, &value);
    if (strcmp(value, row.default_value) != 0)
      napi_set_named_property(env, made, row.name, text(env, value));
  }
  api.raftcs_config_destroy(config);
  return made;
}

const export_t config_exports[] = {
    {.name = "newConfig", .run = new_config},
    {.name = "takeConfig", .run = take_config},
    {.name = NULL},
};
