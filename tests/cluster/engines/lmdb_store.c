/* lmdb_store.c: a store on LMDB, whose checkpoint is a copy, written concurrently with commands.
 *
 * It is the next version of examples/tickets.c, and migrates that type's streamed snapshot. Its
 * rows hold all state, also the timers and the digest.
 *
 *   put KEY VALUE, incr KEY, get KEY   as in examples/rocksdb
 *   later MS KEY     after MS milliseconds, increments KEY and pushes the count to the caller
 *   anything else    a command takes the next ticket, and a query returns the last one */
#define _POSIX_C_SOURCE 200809L
#include <errno.h>
#include <inttypes.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftcs_plugin.h"

enum { kKeyBytes = 200, kNumberBytes = 24, kTimeDigits = 19 };
enum { kCopyBytesPerCommit = 4 << 20, kRowOverheadBytes = 16 };
enum { kMalformed = 1, kNotFound = 2 };

/* The first byte of a row's key. A timer's continues with its time, its ticket and its session. */
enum { kDigestRow = 'd', kUserRow = 'k', kTicketRow = 'n', kTimerRow = 't' };

typedef struct {
  MDB_env* env;
  MDB_dbi rows;
  raftcs_status_t value_status; /* of the last call of digest or next_timer_ns */
} store_t;

/* A transaction. After the first error, all operations on it do nothing. */
typedef struct {
  MDB_txn* txn;
  MDB_dbi rows;
  int error;
} work_t;

typedef struct {
  char bytes[kKeyBytes + 1];
  size_t size;
} row_key_t;

static raftcs_status_t status_of(int error) {
  if (error == 0) return RAFTCS_OK;
  return error == MDB_CORRUPTED || error == MDB_INVALID ? RAFTCS_ERR_CORRUPT : RAFTCS_ERR_IO;
}

/* --- rows ------------------------------------------------------------------------------------ */

static work_t begin(const store_t* store, unsigned flags) {
  work_t work = {NULL, store->rows, 0};
  work.error = mdb_txn_begin(store->env, NULL, flags, &work.txn);
  return work;
}

static raftcs_status_t finish(work_t* work) {
  if (work->error == 0) return status_of(mdb_txn_commit(work->txn));
  if (work->txn != NULL) mdb_txn_abort(work->txn);
  return status_of(work->error);
}

static row_key_t key_of(char kind, MDB_val name) {
  row_key_t key = {{kind}, name.mv_size + 1};
  if (name.mv_size > 0) memcpy(key.bytes + 1, name.mv_data, name.mv_size);
  return key;
}

static row_key_t single(char kind) { return key_of(kind, (MDB_val){0, NULL}); }

static int find(work_t* work, row_key_t key, MDB_val* value) {
  if (work->error != 0) return 0;
  const int result = mdb_get(work->txn, work->rows, &(MDB_val){key.size, key.bytes}, value);
  if (result != MDB_NOTFOUND) work->error = result;
  return result == 0;
}

static uint64_t number_in(MDB_val text) {
  uint64_t number = 0;
  for (size_t i = 0; i < text.mv_size; ++i)
    number = number * 10 + (uint64_t)(((const char*)text.mv_data)[i] - '0');
  return number;
}

static MDB_val text_of(char* text, uint64_t number) {
  return (MDB_val){(size_t)snprintf(text, kNumberBytes, "%" PRIu64, number), text};
}

static uint64_t number_at(work_t* work, row_key_t key) {
  MDB_val text;
  return find(work, key, &text) ? number_in(text) : 0;
}

static uint64_t hash_of(const row_key_t* key, MDB_val value) {
  uint64_t hash = key->size;
  for (size_t i = 0; i < key->size; ++i) hash = hash * 1000003 + (uint8_t)key->bytes[i];
  for (size_t i = 0; i < value.mv_size; ++i) hash = hash * 1000003 + ((uint8_t*)value.mv_data)[i];
  return hash;
}

static void write_row(work_t* work, row_key_t key, MDB_val* value) {
  MDB_val name = {key.size, key.bytes};
  if (work->error != 0) return;
  work->error = value != NULL ? mdb_put(work->txn, work->rows, &name, value, 0)
                              : mdb_del(work->txn, work->rows, &name, NULL);
}

/* A value of NULL deletes the row. The digest is the sum of the hashes of all other rows. */
static void change(work_t* work, row_key_t key, MDB_val* value) {
  char text[kNumberBytes];
  MDB_val old;
  uint64_t sum = number_at(work, single(kDigestRow));
  if (find(work, key, &old)) sum -= hash_of(&key, old);
  if (value != NULL) sum += hash_of(&key, *value);
  write_row(work, key, value);
  MDB_val digest = text_of(text, sum);
  write_row(work, single(kDigestRow), &digest);
}

static uint64_t set_number(work_t* work, row_key_t key, uint64_t number) {
  char text[kNumberBytes];
  MDB_val value = text_of(text, number);
  change(work, key, &value);
  return number;
}

static uint64_t increment(work_t* work, row_key_t key) {
  return set_number(work, key, number_at(work, key) + 1);
}

/* --- commands and queries -------------------------------------------------------------------- */

/* Removes the first word from `text`, and returns it. */
static MDB_val take_word(MDB_val* text) {
  const char* space = text->mv_size == 0 ? NULL : memchr(text->mv_data, ' ', text->mv_size);
  MDB_val word = *text;
  if (space == NULL) {
    text->mv_size = 0;
    return word;
  }
  word.mv_size = (size_t)(space - (const char*)text->mv_data);
  *text = (MDB_val){text->mv_size - word.mv_size - 1, (void*)(space + 1)};
  return word;
}

static int is_word(MDB_val word, const char* expected) {
  return word.mv_size == strlen(expected) && memcmp(word.mv_data, expected, word.mv_size) == 0;
}

static void reply(work_t* work, const raftcs_sink_t* sink, uint32_t entry, int32_t code,
                  MDB_val data) {
  if (work->error != 0) return;
  const raftcs_status_t status = sink->reply(sink, entry, code, data.mv_data, data.mv_size);
  if (status != RAFTCS_OK && status != RAFTCS_ERR_TOO_LARGE) work->error = EIO;
}

static uint64_t schedule(work_t* work, int64_t at_ns, uint64_t session, MDB_val name) {
  const uint64_t ticket = increment(work, single(kTicketRow));
  row_key_t key;
  key.size =
      (size_t)snprintf(key.bytes, sizeof key.bytes, "%c%019" PRId64 " %020" PRIu64 " %" PRIu64,
                       kTimerRow, at_ns, ticket, session);
  change(work, key, &name);
  return ticket;
}

static void run(work_t* work, const raftcs_command_t* command, int64_t now_ns,
                const raftcs_sink_t* sink, uint32_t entry) {
  char text[kNumberBytes];
  MDB_val rest = {command->len, (void*)command->data}, result = {0, NULL};
  const MDB_val verb = take_word(&rest), first = take_word(&rest);
  int32_t code = 0;
  if (is_word(verb, "later")) {
    if (first.mv_size > 9 || rest.mv_size > kKeyBytes)
      code = kMalformed;
    else
      result = text_of(text, schedule(work, now_ns + (int64_t)number_in(first) * 1000000,
                                      command->session, rest));
  } else if (!is_word(verb, "put") && !is_word(verb, "incr")) {
    result = text_of(text, increment(work, single(kTicketRow)));
  } else if (first.mv_size > kKeyBytes) {
    code = kMalformed;
  } else if (is_word(verb, "put")) {
    change(work, key_of(kUserRow, first), &rest);
  } else {
    result = text_of(text, increment(work, key_of(kUserRow, first)));
  }
  reply(work, sink, entry, code, result);
}

static raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch,
                             const raftcs_sink_t* sink) {
  work_t work = begin(sm, 0);
  const char* at = (const char*)batch->commands;
  for (uint32_t i = 0; i < batch->count; ++i, at += batch->entry_stride)
    run(&work, (const void*)at, batch->cluster_time_ns, sink, i);
  return finish(&work);
}

static raftcs_status_t query(void* sm, const raftcs_query_t* asked, const raftcs_sink_t* sink) {
  char text[kNumberBytes];
  MDB_val name = {asked->len, (void*)asked->data}, value = {0, NULL};
  work_t work = begin(sm, MDB_RDONLY);
  int32_t code = 0;
  if (!is_word(take_word(&name), "get"))
    value = text_of(text, number_at(&work, single(kTicketRow)));
  else if (name.mv_size > kKeyBytes || !find(&work, key_of(kUserRow, name), &value))
    code = kNotFound;
  reply(&work, sink, 0, code, value);
  return finish(&work);
}

/* --- timers, the digest and the index jump --------------------------------------------------- */

/* The time of the first timer, or INT64_MAX. Timers are the last rows. */
static int64_t first_timer(work_t* work, MDB_val* key, MDB_val* name) {
  static char kind = kTimerRow;
  MDB_cursor* cursor = NULL;
  if (work->error == 0) work->error = mdb_cursor_open(work->txn, work->rows, &cursor);
  if (work->error != 0) return INT64_MAX;
  *key = (MDB_val){1, &kind};
  const int result = mdb_cursor_get(cursor, key, name, MDB_SET_RANGE);
  mdb_cursor_close(cursor);
  if (result != MDB_NOTFOUND) work->error = result;
  if (result != 0) return INT64_MAX;
  return (int64_t)number_in((MDB_val){kTimeDigits, (char*)key->mv_data + 1});
}

static int64_t next_timer_ns(void* sm) {
  MDB_val key, name;
  work_t work = begin(sm, MDB_RDONLY);
  const int64_t at_ns = first_timer(&work, &key, &name);
  ((store_t*)sm)->value_status = finish(&work);
  return at_ns;
}

static raftcs_status_t timer(void* sm, const raftcs_timer_t* now, const raftcs_sink_t* sink) {
  char text[kNumberBytes];
  MDB_val key, name;
  work_t work = begin(sm, 0);
  if (first_timer(&work, &key, &name) <= now->cluster_time_ns) {
    /* Copies, because a write invalidates what LMDB has returned. */
    const row_key_t counter = key_of(kUserRow, name);
    const row_key_t due = key_of(kTimerRow, (MDB_val){key.mv_size - 1, (char*)key.mv_data + 1});
    take_word(&key);
    take_word(&key);
    const uint64_t session = number_in(key);
    change(&work, due, NULL);
    const MDB_val count = text_of(text, increment(&work, counter));
    (void)sink->push(sink, session, count.mv_data, count.mv_size); /* a full window drops it */
  }
  return finish(&work);
}

static uint64_t digest(void* sm) {
  work_t work = begin(sm, MDB_RDONLY);
  const uint64_t sum = number_at(&work, single(kDigestRow));
  ((store_t*)sm)->value_status = finish(&work);
  return sum;
}

static raftcs_status_t leap(void* sm, const raftcs_leap_t* to) {
  work_t work = begin(sm, 0);
  if (number_at(&work, single(kTicketRow)) < to->index)
    set_number(&work, single(kTicketRow), to->index);
  return finish(&work);
}

/* --- the directory and its checkpoints ------------------------------------------------------- */

/* MDB_NOTLS, because the host calls from changing threads. The map limits the database's size, and
 * takes only address space. */
static raftcs_status_t open_store(store_t* store, const char* directory, unsigned flags) {
  work_t work = {NULL, 0, mdb_env_create(&store->env)};
  if (work.error != 0) return status_of(work.error);
  work.error = mdb_env_set_mapsize(store->env, (size_t)64 << 30);
  if (work.error == 0)
    work.error = mdb_env_open(store->env, directory, flags | MDB_NOSYNC | MDB_NOTLS, 0600);
  if (work.error == 0) work = begin(store, 0);
  if (work.error == 0) work.error = mdb_dbi_open(work.txn, NULL, 0, &store->rows);
  const raftcs_status_t status = finish(&work);
  if (status != RAFTCS_OK) mdb_env_close(store->env);
  return status;
}

static raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  const raftcs_directory_t* own = host->extension(host, RAFTCS_DIRECTORY_EXTENSION);
  (void)args;
  if (own == NULL) return RAFTCS_ERR_UNSUPPORTED;
  store_t* store = calloc(1, sizeof *store);
  if (store == NULL) return RAFTCS_ERR_NO_MEMORY;
  const raftcs_status_t status = open_store(store, own->path, 0);
  if (status == RAFTCS_OK)
    *out = store;
  else
    free(store);
  return status;
}

static void destroy(void* sm) {
  mdb_env_close(((store_t*)sm)->env);
  free(sm);
}

/* mdb_env_copy would choose its own moment, so the checkpoint copies a read transaction. */
static raftcs_status_t snapshot_begin(void* sm, void** out) {
  const work_t work = begin(sm, MDB_RDONLY);
  *out = work.txn;
  return status_of(work.error);
}

static void snapshot_end(void* sm, void* snapshot) {
  (void)sm;
  mdb_txn_abort(snapshot);
}

static raftcs_status_t write_checkpoint(void* sm, void* snapshot, const char* directory) {
  store_t copy;
  MDB_cursor* cursor = NULL;
  MDB_val key, value;
  nanosleep(&(struct timespec){0, 50000000}, NULL); /* lets commands run, as a large copy would */
  raftcs_status_t status = open_store(&copy, directory, MDB_NOLOCK);
  if (status != RAFTCS_OK) return status;
  work_t work = begin(&copy, 0);
  if (work.error == 0) work.error = mdb_cursor_open(snapshot, ((store_t*)sm)->rows, &cursor);
  size_t uncommitted_bytes = 0;
  while (work.error == 0 && (work.error = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
    work.error = mdb_put(work.txn, copy.rows, &key, &value, MDB_APPEND);
    uncommitted_bytes += key.mv_size + value.mv_size + kRowOverheadBytes;
    if (work.error != 0 || uncommitted_bytes < kCopyBytesPerCommit) continue;
    /* A transaction keeps the pages that it has written on the heap. */
    const int error = mdb_txn_commit(work.txn);
    work = error == 0 ? begin(&copy, 0) : (work_t){NULL, copy.rows, error};
    uncommitted_bytes = 0;
  }
  if (work.error == MDB_NOTFOUND) work.error = 0;
  if (cursor != NULL) mdb_cursor_close(cursor);
  status = finish(&work);
  mdb_env_close(copy.env);
  return status;
}

/* Snapshot version 1 is the last ticket, in eight bytes. */
static raftcs_status_t restore(void* sm, const raftcs_snapshot_info_t* info,
                               const raftcs_reader_t* reader) {
  char bytes[sizeof(uint64_t) + 1];
  size_t size = 0, got = 0;
  uint64_t last = 0;
  do {
    const raftcs_status_t status = reader->read(reader, bytes + size, sizeof bytes - size, &got);
    if (status != RAFTCS_OK) return status;
    size += got;
  } while (got > 0 && size < sizeof bytes);
  if (info->snapshot_version != 1 || size != sizeof last) return RAFTCS_ERR_CORRUPT;
  memcpy(&last, bytes, sizeof last);
  work_t work = begin(sm, 0);
  if (last > 0) set_number(&work, single(kTicketRow), last); /* as if it had counted them */
  return finish(&work);
}

static const void* extension(void* sm, const char* id) {
  static const raftcs_checkpoint_functions_t checkpoints = {sizeof checkpoints, 0,
                                                            write_checkpoint};
  static const raftcs_leap_functions_t leaps = {sizeof leaps, 0, leap};
  if (strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0) return &checkpoints;
  if (strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0) return &leaps;
  return strcmp(id, RAFTCS_SM_STATUS_EXTENSION) == 0 ? &((store_t*)sm)->value_status : NULL;
}

static const raftcs_sm_type_t* type_at(uint32_t i) {
  static const raftcs_sm_type_t type = {
      .struct_size = sizeof type,
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY |
               RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_HAS_DIGEST,
      .id = "org.example.tickets",
      .snapshot_version_write = 2,
      .snapshot_version_read_min = 1,
      .apply_version_min = 1,
      .apply_version_max = 1,
      .create = create,
      .destroy = destroy,
      .apply = apply,
      .query = query,
      .snapshot_begin = snapshot_begin,
      .snapshot_end = snapshot_end,
      .restore = restore,
      .digest = digest,
      .extension = extension,
      .next_timer_ns = next_timer_ns,
      .timer = timer,
      .digest_kind = 1};
  return i == 0 ? &type : NULL;
}

const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static const raftcs_plugin_entry_t entry = {.struct_size = sizeof entry,
                                              .magic = RAFTCS_PLUGIN_MAGIC,
                                              .abi_minor_built = RAFTCS_PLUGIN_ABI_MINOR,
                                              .abi_minor_required = 6,
                                              .target = RAFTCS_PLUGIN_TARGET_64LE,
                                              .type_count = 1,
                                              .name = "tickets",
                                              .version = "2.0.0",
                                              .vendor = "raftcs",
                                              .license = "MIT",
                                              .type_at = type_at};
  return &entry;
}
