/* raftcs_reader.c: reads accounts with raftcs_call.h. See reader.h.
 *
 * The kinds are `linearizable` and `stale` for one row, and `all` for the table in one reply. */
#include <raftcs_call.h>
#include <string.h>

#include "reader.h"

enum { PATIENCE_MS = 60000 };

static raftcs_call_t *row, *page;

static int is_account(raftcs_value_t* found, long id) {
  return raftcs_get_int(found, "id") == id && raftcs_get_int(found, "branch") == id % 100 &&
         raftcs_get_int(found, "opened") > 0 && raftcs_get_int(found, "cents") > 0 &&
         *raftcs_get_str(found, "owner") == 'x' && *raftcs_get_str(found, "email") == 'x';
}

static raftcs_value_t* invoke(raftcs_call_t* call, int is_stale) {
  raftcs_call_options_t options = {.struct_size = sizeof options, .timeout_ms = PATIENCE_MS};
  if (is_stale) options.consistency = RAFTCS_STALE;
  const raftcs_status_t status = raftcs_call_invoke(call, &options);
  require(status == RAFTCS_OK, raftcs_call_text(call));
  return raftcs_call_result(call);
}

static void read_all(void) {
  raftcs_set_int(raftcs_call_arguments(page), "first", 0);
  raftcs_set_int(raftcs_call_arguments(page), "count", INT32_MAX);
  raftcs_value_t* each = raftcs_scan(invoke(page, 0));
  for (long id = 0; raftcs_next(each); ++id) require(is_account(each, id), "a row is wrong");
  require(raftcs_call_status(page) == RAFTCS_OK, raftcs_call_text(page));
}

static void read_accounts(const char* kind, long id) {
  if (strcmp(kind, "all") == 0) {
    read_all();
    return;
  }
  raftcs_set_int(raftcs_call_arguments(row), "id", id);
  require(is_account(invoke(row, strcmp(kind, "stale") == 0), id), "the row is wrong");
}

int main(int argc, char** argv) {
  require(argc == 3, "usage: raftcs_reader ENDPOINT SERVICE");
  raftcs_client_t* client = NULL;
  require(raftcs_connect(argv[1], NULL, &client, NULL) == RAFTCS_OK, "cannot open a session");
  row = raftcs_call_prepare(client, argv[2], "row");
  page = raftcs_call_prepare(client, argv[2], "page");
  answer_lines(read_accounts);
  raftcs_call_destroy(row);
  raftcs_call_destroy(page);
  raftcs_disconnect(client);
  return 0;
}
