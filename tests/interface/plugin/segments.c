/* segments.c: a tiny storage engine in a directory of its own, for tests.
 *
 * A command appends a record, and its reply is the record's number. The query "N" returns record N,
 * and "count" their number. The command "fail" stores its record and then fails. Full segments
 * never change, so checkpoints link them and copy only the last one. Each record is followed by the
 * id of the process, so replicas have unequal bytes. An index jump appends the record "jump".
 *
 * With SEGMENTS_LINKS_TAIL it breaks the rules, and links the last segment too. */
#define _POSIX_C_SOURCE 200809L
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftcs_plugin.h"

enum { kSegmentRecords = 8, kRecordBytes = 40000, kTextBytes = 100, kPathBytes = 4096 };

typedef struct {
  char text[kTextBytes];
  char checksum;
  char writer[kRecordBytes - kTextBytes - 1];
} record_t;

typedef struct {
  const char* directory;
  unsigned long count; /* atomic, because queries run concurrently */
} segments_t;

static const char* segment_path(char* path, const char* directory, unsigned long segment) {
  snprintf(path, kPathBytes, "%s/segments/%08lu", directory, segment);
  return path;
}

static int make_subdirectory(const char* directory) {
  char path[kPathBytes];
  snprintf(path, sizeof path, "%s/segments", directory);
  struct stat found;
  return stat(path, &found) == 0 ? S_ISDIR(found.st_mode) : mkdir(path, 0700) == 0;
}

static char checksum_of(const record_t* record) {
  char sum = 0;
  for (size_t i = 0; i < sizeof record->text; ++i) sum ^= record->text[i];
  return sum;
}

static int transfer(const char* directory, unsigned long number, record_t* record, int writes) {
  char path[kPathBytes];
  const int file = open(segment_path(path, directory, number / kSegmentRecords),
                        writes ? O_WRONLY | O_CREAT : O_RDONLY, 0600);
  const off_t at = (off_t)(number % kSegmentRecords * sizeof *record);
  if (file < 0) return 0;
  const ssize_t size =
      writes ? pwrite(file, record, sizeof *record, at) : pread(file, record, sizeof *record, at);
  close(file);
  return size == (ssize_t)sizeof *record && record->checksum == checksum_of(record);
}

static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  const raftcs_directory_t* own = host->extension(host, RAFTCS_DIRECTORY_EXTENSION);
  (void)args;
  if (own == NULL) return RAFTCS_ERR_UNSUPPORTED;
  if (!make_subdirectory(own->path)) return RAFTCS_ERR_IO;
  segments_t* self = calloc(1, sizeof *self);
  if (self == NULL) return RAFTCS_ERR_NO_MEMORY;
  self->directory = own->path;
  char path[kPathBytes];
  struct stat file;
  for (unsigned long n = 0; stat(segment_path(path, own->path, n), &file) == 0; ++n)
    self->count += (unsigned long)file.st_size / sizeof(record_t);
  *out = self;
  return RAFTCS_OK;
}

static raftcs_status_t reply_number(const raftcs_sink_t* sink, uint32_t entry, unsigned long n) {
  char text[24];
  return sink->reply(sink, entry, 0, text, (size_t)snprintf(text, sizeof text, "%lu", n));
}

static int append(segments_t* self, const void* data, size_t size) {
  record_t record = {{0}, 0, {0}};
  if (size > 0) memcpy(record.text, data, size < kTextBytes ? size : kTextBytes - 1);
  record.checksum = checksum_of(&record);
  snprintf(record.writer, sizeof record.writer, "%ld", (long)getpid());
  if (!transfer(self->directory, self->count, &record, 1)) return 0;
  __atomic_fetch_add(&self->count, 1, __ATOMIC_SEQ_CST);
  return 1;
}

static raftcs_status_t leap(void* sm, const raftcs_leap_t* to) {
  (void)to;
  return append(sm, "jump", 4) ? RAFTCS_OK : RAFTCS_ERR_IO;
}

static raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch,
                             const raftcs_sink_t* sink) {
  segments_t* self = sm;
  for (uint32_t i = 0; i < batch->count; ++i) {
    const raftcs_command_t* command =
        (const void*)((const char*)batch->commands + (size_t)i * batch->entry_stride);
    if (!append(self, command->data, command->len)) return RAFTCS_ERR_IO;
    if (command->len == 4 && memcmp(command->data, "fail", 4) == 0) return RAFTCS_ERR_INTERNAL;
    const raftcs_status_t replied = reply_number(sink, i, self->count - 1);
    if (replied != RAFTCS_OK) return replied;
  }
  return RAFTCS_OK;
}

static raftcs_status_t query(void* sm, const raftcs_query_t* asked, const raftcs_sink_t* sink) {
  segments_t* self = sm;
  const unsigned long count = __atomic_load_n(&self->count, __ATOMIC_SEQ_CST);
  char text[24] = {0};
  if (asked->len > 0 && asked->len < sizeof text) memcpy(text, asked->data, asked->len);
  if (strcmp(text, "count") == 0) return reply_number(sink, 0, count);
  const unsigned long number = strtoul(text, NULL, 10);
  record_t record;
  if (number >= count) return sink->reply(sink, 0, 1, NULL, 0);
  if (!transfer(self->directory, number, &record, 0)) return RAFTCS_ERR_CORRUPT;
  return sink->reply(sink, 0, 0, record.text, strlen(record.text));
}

static raftcs_status_t write_checkpoint(void* sm, void* snapshot, const char* directory) {
  const segments_t* self = sm;
#ifdef SEGMENTS_LINKS_TAIL
  const unsigned long full = (self->count + kSegmentRecords - 1) / kSegmentRecords;
#else
  const unsigned long full = self->count / kSegmentRecords;
#endif
  char from[kPathBytes], to[kPathBytes];
  (void)snapshot;
  if (!make_subdirectory(directory)) return RAFTCS_ERR_IO;
  for (unsigned long n = 0; n < full; ++n)
    if (link(segment_path(from, self->directory, n), segment_path(to, directory, n)) != 0)
      return RAFTCS_ERR_IO;
  record_t record;
  for (unsigned long n = full * kSegmentRecords; n < self->count; ++n)
    if (!transfer(self->directory, n, &record, 0) || !transfer(directory, n, &record, 1))
      return RAFTCS_ERR_IO;
  return RAFTCS_OK;
}

static const void* extension(void* sm, const char* id) {
  static const raftcs_checkpoint_functions_t checkpoints = {sizeof checkpoints, 0,
                                                            write_checkpoint};
  static const raftcs_leap_functions_t leaps = {sizeof leaps, 0, leap};
  (void)sm;
  if (strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0) return &leaps;
  return strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0 ? &checkpoints : NULL;
}

static const raftcs_sm_type_t* type_at(uint32_t i) {
  static const raftcs_sm_type_t type = {
      .struct_size = sizeof type,
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY,
      .id = "org.test.segments",
      .snapshot_version_write = 1,
      .snapshot_version_read_min = 1,
      .apply_version_min = 1,
      .apply_version_max = 1,
      .create = create,
      .destroy = free,
      .apply = apply,
      .query = query,
      .extension = extension};
  return i == 0 ? &type : NULL;
}

const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static const raftcs_plugin_entry_t entry = {.struct_size = sizeof entry,
                                              .magic = RAFTCS_PLUGIN_MAGIC,
                                              .abi_minor_built = RAFTCS_PLUGIN_ABI_MINOR,
                                              .abi_minor_required = 6,
                                              .target = RAFTCS_PLUGIN_TARGET_64LE,
                                              .type_count = 1,
                                              .name = "segments",
                                              .version = "1.0",
                                              .vendor = "raftcs",
                                              .license = "MIT",
                                              .type_at = type_at};
  return &entry;
}
