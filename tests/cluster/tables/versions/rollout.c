/* rollout.c: a program that embeds a node and calls its own service, for test_rollout.py.
 *
 * IS_NEWER selects the version. Each signal prints a line of results: SIGUSR1 calls every method,
 * and SIGUSR2 does what needs no quorum. The arguments are SETTING=VALUE. */
#define _POSIX_C_SOURCE 200809L /* NOLINT: the name that the standard gives it */
#include <raftcs_call.h>
#include <raftcs_method.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#if IS_NEWER
#define NAME "count"
#define RENAMED "count was n: int"
#define ADDED ", extra: int = 0"
#else
#define NAME "n"
#define RENAMED "n: int"
#define ADDED ""
#endif

static int64_t add_row(raftcs_txn_t* txn) {
  raftcs_value_t* applied = raftcs_table(txn, "applied");
  const int64_t count = (int64_t)raftcs_count(applied, NULL);
  raftcs_set_int(raftcs_at_int(applied, count), NULL, 1);
  return count;
}

/* Each method returns its argument. Commands get a positive one, and add a row. */
static raftcs_status_t echo(raftcs_txn_t* txn, const char* argument, const char* result) {
  const int64_t n = raftcs_get_int(raftcs_arguments(txn), argument);
  if (n > 0) add_row(txn);
  return raftcs_set_int(raftcs_result(txn), result, n);
}
static raftcs_status_t plain(raftcs_txn_t* txn) { return echo(txn, "n", NULL); }
static raftcs_status_t rename_argument(raftcs_txn_t* txn) { return echo(txn, NAME, NULL); }
static raftcs_status_t add_field(raftcs_txn_t* txn) { return echo(txn, "item.n", NULL); }
static raftcs_status_t rename_field(raftcs_txn_t* txn) { return echo(txn, "item." NAME, NULL); }
static raftcs_status_t add_result(raftcs_txn_t* txn) { return echo(txn, "n", "n"); }
static raftcs_status_t rename_result(raftcs_txn_t* txn) { return echo(txn, "n", NAME); }

static raftcs_status_t append(raftcs_txn_t* txn) {
  return raftcs_set_int(raftcs_result(txn), NULL, add_row(txn));
}
static raftcs_status_t total(raftcs_txn_t* txn) {
  return raftcs_set_uint(raftcs_result(txn), NULL,
                         raftcs_count(raftcs_table(txn, "applied"), NULL));
}

#define BOTH(declaration, function) \
  {"command " declaration, function}, { "query q_" declaration, function }
static const char* const tables[] = {"applied: int -> int", NULL};
static const raftcs_table_method_t methods[] = {
    BOTH("add_argument(n: int" ADDED ") -> int", plain),
    BOTH("rename_argument(" RENAMED ") -> int", rename_argument),
    BOTH("add_field(item: {n: int" ADDED "}) -> int", add_field),
    BOTH("rename_field(item: {" RENAMED "}) -> int", rename_field),
    BOTH("add_result(n: int) -> {n: int" ADDED "}", add_result),
    BOTH("rename_result(n: int) -> {" RENAMED "}", rename_result),
#if IS_NEWER
    {"command add_method(n: int) -> int", plain},
#endif
    {"command append(n: int" ADDED ") -> int", append},
    {"query total() -> int", total},
    {NULL, NULL}};
RAFTCS_TABLE_TYPE(rolled, "org.test.rolled", .tables = tables, .methods = methods);

static const struct change {
  const char *method, *argument, *new_argument, *result, *new_result;
} changes[] = {{"add_argument", "n", "extra", NULL, NULL},
               {"rename_argument", NAME, NULL, NULL, NULL},
               {"add_field", "item.n", "item.extra", NULL, NULL},
               {"rename_field", "item." NAME, NULL, NULL, NULL},
               {"add_result", "n", NULL, "n", "extra"},
               {"rename_result", "n", NULL, NAME, NULL}};
enum { CHANGES = sizeof changes / sizeof changes[0], PIPELINED = 4 };

static raftcs_error_t* error;
static raftcs_queue_t* queue;
static raftcs_client_t* client;

static void check(raftcs_status_t status) {
  if (status == RAFTCS_OK) return;
  fprintf(stderr, "%s\n", error ? raftcs_error_text(error) : raftcs_status_text(status));
  exit(1);
}

static raftcs_value_t* begin(raftcs_call_t** kept, const char* method) {
  if (*kept == NULL) *kept = raftcs_call_prepare(client, "rolled", method);
  raftcs_call_begin(*kept);
  return raftcs_call_arguments(*kept);
}

static void print(raftcs_call_t* call, int64_t result) {
  if (raftcs_call_status(call) == RAFTCS_OK)
    printf("|%lld", (long long)result);
  else
    printf("|%s", raftcs_call_text(call));
}

static void call_changed(raftcs_call_t** call, const char* method, const struct change* change,
                         int64_t n) {
  raftcs_value_t* arguments = begin(call, method);
  raftcs_set_int(arguments, change->argument, n);
  if (IS_NEWER && change->new_argument) raftcs_set_int(arguments, change->new_argument, 0);
  raftcs_call_invoke(*call, NULL);
  int64_t result = raftcs_get_int(raftcs_call_result(*call), change->result);
  if (IS_NEWER && change->new_result)
    result += raftcs_get_int(raftcs_call_result(*call), change->new_result);
  print(*call, result);
}

/* Prints each command's place in the order in which they were applied. */
static void submit_several(void) {
  static raftcs_call_t* call;
  for (uint64_t tag = 0; tag < PIPELINED; ++tag) {
    raftcs_value_t* arguments = begin(&call, "append");
    raftcs_set_int(arguments, "n", 1);
    if (IS_NEWER) raftcs_set_int(arguments, "extra", 0);
    check(raftcs_call_submit(call, tag, NULL, NULL));
  }
  int64_t places[PIPELINED] = {0};
  for (int awaited = PIPELINED; awaited > 0;) {
    raftcs_event_t* event = NULL;
    check(raftcs_queue_next(queue, -1, &event));
    if (raftcs_event_kind(event) == RAFTCS_EVENT_REPLY) {
      if (raftcs_call_complete(call, event) != RAFTCS_OK) print(call, 0);
      places[raftcs_event_tag(event)] = raftcs_get_int(raftcs_call_result(call), NULL);
      --awaited;
    }
    raftcs_event_destroy(event);
  }
  for (int i = 0; i < PIPELINED; ++i) printf("|%lld", (long long)(places[i] - places[0]));
}

static void call_all(void) {
  static raftcs_call_t *commands[CHANGES], *queries[CHANGES];
  for (int i = 0; i < CHANGES; ++i) {
    char query[32];
    snprintf(query, sizeof query, "q_%s", changes[i].method);
    call_changed(&commands[i], changes[i].method, &changes[i], 1);
    call_changed(&queries[i], query, &changes[i], -1);
  }
  submit_several();
}

static void print_preparation(raftcs_call_t* call) {
  printf("|%s%s", raftcs_status_name(raftcs_call_status(call)),
         raftcs_call_is_retriable(call) ? " retriable" : "");
}

static void call_without_quorum(void) {
  static raftcs_call_t* kept;
  const raftcs_call_options_t stale = {.struct_size = sizeof stale, .consistency = RAFTCS_STALE};
  raftcs_call_t* call = raftcs_call_prepare(client, "rolled", "total");
  raftcs_call_invoke(call, &stale);
  print(call, raftcs_get_int(raftcs_call_result(call), NULL));
  raftcs_call_destroy(call);

  raftcs_client_info_t info = {.struct_size = sizeof info};
  raftcs_client_info(client, &info);
  printf("|%s", info.trouble != RAFTCS_OK ? "read-only" : "writable");

  begin(&kept, "missing");
  print_preparation(kept);
}

int main(int argc, char** argv) {
  raftcs_config_t* config = NULL;
  raftcs_server_t* server = NULL;
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGUSR1);
  sigaddset(&signals, SIGUSR2);
  sigprocmask(SIG_BLOCK, &signals, NULL);
  check(raftcs_config_create(&config));
  for (int i = 1; i < argc; ++i) {
    char* value = strchr(argv[i], '=');
    *value++ = '\0';
    check(raftcs_config_set(config, argv[i], value, &error));
  }
  check(raftcs_queue_create(NULL, &queue));
  check(raftcs_server_create(config, NULL, 0, &server, &error));
  check(raftcs_server_register_sm(server, &rolled, &error));
  check(raftcs_server_start(server, &error));
  check(raftcs_server_client(server, NULL, queue, 0, &client, &error));
  check(raftcs_client_open(client));
  puts("ready language=c");
  for (int taken = 0; fflush(stdout) == 0 && sigwait(&signals, &taken) == 0 && taken != SIGTERM;) {
    printf("results");
    taken == SIGUSR1 ? call_all() : call_without_quorum();
    puts("|end");
  }
  raftcs_client_destroy(client);
  raftcs_server_destroy(server);
  return 0;
}
