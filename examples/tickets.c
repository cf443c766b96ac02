/* tickets.c: a state machine that issues unique, consecutive numbers. A command takes the next
 * number and returns it as text. A query returns the current number without taking one.
 *
 * raftcs-server can load it as a plugin, and embedded_server.c links it in. */
#include <inttypes.h>
#include <raftcs_plugin.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct tickets {
  uint64_t last;
} tickets_t;

static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  (void)host;
  (void)args;
  *out = calloc(1, sizeof(tickets_t));
  return *out != NULL ? RAFTCS_OK : RAFTCS_ERR_NO_MEMORY;
}

static raftcs_status_t answer(const raftcs_sink_t* sink, uint32_t entry, uint64_t number) {
  char text[24];
  int len = snprintf(text, sizeof text, "%" PRIu64, number);
  return sink->reply(sink, entry, 0, text, (size_t)len);
}

/* Every node applies the same commands in the same order. Use no clock, randomness or I/O. */
static raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch,
                             const raftcs_sink_t* sink) {
  tickets_t* tickets = sm;
  for (uint32_t i = 0; i < batch->count; ++i) {
    raftcs_status_t status = answer(sink, i, ++tickets->last);
    if (status != RAFTCS_OK) return status;
  }
  return RAFTCS_OK;
}

static raftcs_status_t query(void* sm, const raftcs_query_t* asked, const raftcs_sink_t* sink) {
  (void)asked;
  return answer(sink, 0, ((const tickets_t*)sm)->last);
}

/* A snapshot is a point-in-time copy of the state, so commands can continue meanwhile. */
static raftcs_status_t snapshot_begin(void* sm, void** out_snapshot) {
  tickets_t* copy = malloc(sizeof *copy);
  if (copy == NULL) return RAFTCS_ERR_NO_MEMORY;
  *copy = *(const tickets_t*)sm;
  *out_snapshot = copy;
  return RAFTCS_OK;
}

static raftcs_status_t snapshot_write(void* sm, void* snapshot, const raftcs_writer_t* writer) {
  (void)sm;
  return writer->write(writer, snapshot, sizeof(tickets_t));
}

static void snapshot_end(void* sm, void* snapshot) {
  (void)sm;
  free(snapshot);
}

static raftcs_status_t restore(void* sm, const raftcs_snapshot_info_t* info,
                               const raftcs_reader_t* reader) {
  char bytes[sizeof(tickets_t) + 1]; /* the extra byte detects a snapshot that is too long */
  size_t len = 0, got = 0;
  (void)info;
  do {
    raftcs_status_t status = reader->read(reader, bytes + len, sizeof bytes - len, &got);
    if (status != RAFTCS_OK) return status;
    len += got;
  } while (got > 0 && len < sizeof bytes);
  if (len != sizeof(tickets_t)) return RAFTCS_ERR_CORRUPT;
  memcpy(sm, bytes, len);
  return RAFTCS_OK;
}

static const raftcs_sm_type_t type = {
    .struct_size = sizeof(raftcs_sm_type_t),
    .flags = RAFTCS_SM_CONCURRENT_SNAPSHOT,
    .id = "org.example.tickets",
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
    .restore = restore,
};

static const raftcs_sm_type_t* type_at(uint32_t i) { return i == 0 ? &type : NULL; }

static const raftcs_plugin_entry_t entry = {
    .struct_size = sizeof(raftcs_plugin_entry_t),
    .magic = RAFTCS_PLUGIN_MAGIC,
    .abi_minor_built = RAFTCS_PLUGIN_ABI_MINOR,
    .target = RAFTCS_PLUGIN_TARGET_64LE,
    .type_count = 1,
    .name = "tickets",
    .version = "1.0.0",
    .vendor = "example.org",
    .license = "MIT",
    .type_at = type_at,
};

RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) { return &entry; }
