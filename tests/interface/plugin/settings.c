/* settings.c: a service whose every query returns its settings. It refuses a setting "bad". */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftcs_plugin.h"

typedef struct {
  const raftcs_service_settings_t* settings;
} instance_t;

static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  const raftcs_service_settings_t* settings = host->extension(host, RAFTCS_SETTINGS_EXTENSION);
  (void)args;
  for (uint32_t i = 0; settings != NULL && i < settings->count; ++i)
    if (strcmp(settings->names[i], "bad") == 0) return RAFTCS_ERR_INVALID_ARGUMENT;
  instance_t* self = malloc(sizeof *self);
  if (self == NULL) return RAFTCS_ERR_NO_MEMORY;
  self->settings = settings;
  *out = self;
  return RAFTCS_OK;
}

static raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch,
                             const raftcs_sink_t* sink) {
  (void)sm, (void)batch, (void)sink;
  return RAFTCS_OK;
}

static raftcs_status_t query(void* sm, const raftcs_query_t* asked, const raftcs_sink_t* sink) {
  const raftcs_service_settings_t* settings = ((const instance_t*)sm)->settings;
  char text[1024] = "";
  (void)asked;
  if (settings == NULL) return sink->reply(sink, 0, 0, "none", strlen("none"));
  for (uint32_t i = 0; i < settings->count; ++i) {
    const size_t used = strlen(text);
    snprintf(text + used, sizeof text - used, "%s=%s;", settings->names[i], settings->values[i]);
  }
  return sink->reply(sink, 0, 0, text, strlen(text));
}

static raftcs_status_t snapshot_begin(void* sm, void** out) {
  *out = sm;
  return RAFTCS_OK;
}

static raftcs_status_t snapshot_write(void* sm, void* snapshot, const raftcs_writer_t* writer) {
  (void)sm, (void)snapshot, (void)writer;
  return RAFTCS_OK;
}

static void snapshot_end(void* sm, void* snapshot) { (void)sm, (void)snapshot; }

static raftcs_status_t restore(void* sm, const raftcs_snapshot_info_t* info,
                               const raftcs_reader_t* reader) {
  (void)sm, (void)info, (void)reader;
  return RAFTCS_OK;
}

static const raftcs_sm_type_t* type_at(uint32_t i) {
  static const raftcs_sm_type_t type = {.struct_size = sizeof type,
                                        .id = "org.test.settings",
                                        .snapshot_version_write = 1,
                                        .snapshot_version_read_min = 1,
                                        .apply_version_min = 1,
                                        .apply_version_max = 1,
                                        .create = create,
                                        .destroy = free,
                                        .apply = apply,
                                        .query = query,
                                        .snapshot_begin = snapshot_begin,
                                        .snapshot_write = snapshot_write,
                                        .snapshot_end = snapshot_end,
                                        .restore = restore};
  return i == 0 ? &type : NULL;
}

const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static const raftcs_plugin_entry_t entry = {.struct_size = sizeof entry,
                                              .magic = RAFTCS_PLUGIN_MAGIC,
                                              .abi_minor_built = RAFTCS_PLUGIN_ABI_MINOR,
                                              .target = RAFTCS_PLUGIN_TARGET_64LE,
                                              .type_count = 1,
                                              .name = "settings",
                                              .version = "1.0",
                                              .vendor = "raftcs",
                                              .license = "MIT",
                                              .type_at = type_at};
  return &entry;
}
