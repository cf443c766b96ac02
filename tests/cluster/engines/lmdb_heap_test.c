/* lmdb_heap_test.c: the LMDB store writes a checkpoint of 64 MB with a heap of 32 MiB. */
#define _POSIX_C_SOURCE 200809L
#include <sys/resource.h>
#include <unistd.h>

#include "lmdb_store.c" /* NOLINT(bugprone-suspicious-include): its functions are static */

enum { kRows = 4000, kValueBytes = 16000 };

static void need(int is_true, const char* what) {
  if (is_true) return;
  fprintf(stderr, "failed: %s\n", what);
  exit(1);
}

static row_key_t numbered(uint64_t number) {
  char text[kNumberBytes];
  return key_of(kUserRow, text_of(text, number));
}

static void remove_store(const char* directory) {
  need(
      chdir(directory) == 0 && unlink("data.mdb") == 0 && chdir("..") == 0 && rmdir(directory) == 0,
      "removing a store");
}

int main(void) {
  static char bytes[kValueBytes];
  char original[] = "lmdb-XXXXXX", target[] = "lmdb-XXXXXX";
  store_t store, copy;
  void* snapshot = NULL;
  need(mkdtemp(original) != NULL && mkdtemp(target) != NULL, "mkdtemp");
  need(open_store(&store, original, MDB_NOLOCK) == RAFTCS_OK, "opening");
  for (uint64_t row = 0; row < kRows; ++row) {
    work_t work = begin(&store, 0);
    memcpy(bytes, &row, sizeof row);
    write_row(&work, numbered(row), &(MDB_val){sizeof bytes, bytes});
    need(finish(&work) == RAFTCS_OK, "writing");
  }

  need(setrlimit(RLIMIT_DATA, &(struct rlimit){32 << 20, 32 << 20}) == 0, "setrlimit");
  need(snapshot_begin(&store, &snapshot) == RAFTCS_OK, "beginning the checkpoint");
  need(write_checkpoint(&store, snapshot, target) == RAFTCS_OK, "writing the checkpoint");
  snapshot_end(&store, snapshot);

  need(open_store(&copy, target, MDB_NOLOCK) == RAFTCS_OK, "opening the checkpoint");
  work_t work = begin(&copy, MDB_RDONLY);
  for (uint64_t row = 0; row < kRows; ++row) {
    MDB_val value;
    need(find(&work, numbered(row), &value) && value.mv_size == kValueBytes &&
             memcmp(value.mv_data, &row, sizeof row) == 0,
         "reading the checkpoint");
  }
  need(finish(&work) == RAFTCS_OK, "ending the read");
  mdb_env_close(copy.env);
  mdb_env_close(store.env);
  remove_store(original);
  remove_store(target);
  return 0;
}
