/* mirror.c: keeps a directory equal to a replicated table of files (docs/extend/embedding.md). */
#define _GNU_SOURCE
#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <raftcs_call.h>
#include <raftcs_method.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* A valid name cannot leave the directory, or refer to ".mirror" in it. */
static bool is_valid(const char* name, size_t len) {
  const char* allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return len > 0 && len <= 255 && name[0] != '.' && strspn(name, allowed) == len;
}

/* The service. raftcs runs its methods on any thread, so they do not use mirror_t. */
static raftcs_value_t* named_row(raftcs_txn_t* txn) {
  return raftcs_at_str(raftcs_table(txn, "files"), raftcs_get_str(raftcs_arguments(txn), "name"));
}

static raftcs_status_t put_file(raftcs_txn_t* txn) {
  const char* name = raftcs_get_str(raftcs_arguments(txn), "name");
  if (!is_valid(name, strlen(name))) return raftcs_refuse(txn, 1, "invalid file name");
  raftcs_set_value(named_row(txn), NULL, raftcs_field(raftcs_arguments(txn), "data"));
  return raftcs_set_uint(raftcs_result(txn), "version", txn->index);
}

static raftcs_status_t remove_file(raftcs_txn_t* txn) {
  if (raftcs_erase(named_row(txn)) != RAFTCS_OK) return raftcs_refuse(txn, 2, "no such file");
  return raftcs_set_uint(raftcs_result(txn), "version", txn->index);
}

static raftcs_status_t get_file(raftcs_txn_t* txn) {
  if (!raftcs_exists(named_row(txn), NULL)) return RAFTCS_OK;
  return raftcs_set_value(raftcs_result(txn), NULL, named_row(txn));
}

static raftcs_status_t list_files(raftcs_txn_t* txn) {
  raftcs_ignore_time(txn);
  for (raftcs_value_t* row = raftcs_scan(raftcs_table(txn, "files")); raftcs_next(row);)
    raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, raftcs_key(row));
  return RAFTCS_OK;
}

static const char* const tables[] = {"files: str -> bytes", NULL};
static const raftcs_table_method_t methods[] = {
    {"command put(name: str, data: bytes) -> {version: uint64}", put_file},
    {"command remove(name: str) -> {version: uint64}", remove_file},
    {"query get(name: str) -> optional[bytes]", get_file},
    {"query list() -> list[str]", list_files},
    {NULL, NULL}};
RAFTCS_TABLE_TYPE(mirror_type, "org.example.mirror", .tables = tables, .methods = methods,
                  .flags = RAFTCS_TABLES_QUERY_ON_CALLER);

typedef struct {
  raftcs_client_t* client;
  raftcs_call_t *put, *remove, *get, *list;
  int directory;
  bool has_caught_up; /* Until then, the replica may be older than the directory. */
  bool is_in_sync;    /* If not, all files are refreshed once a second. */
  char line[4096];
  size_t line_len;
} mirror_t;

static bool report(const char* subject, const char* reason) {
  warnx("%s: %s", subject, reason);
  return false;
}

static bool has_leader(mirror_t* m) {
  raftcs_client_info_t info = {.struct_size = sizeof info};
  return raftcs_client_info(m->client, &info) == RAFTCS_OK && info.trouble == RAFTCS_OK;
}

static raftcs_value_t* query(raftcs_call_t* call, const char* name, int32_t consistency) {
  const raftcs_call_options_t options = {.struct_size = sizeof options, .consistency = consistency};
  raftcs_call_begin(call);
  if (name != NULL) raftcs_set_str(raftcs_call_arguments(call), "name", name);
  raftcs_call_invoke(call, &options);
  return raftcs_call_result(call);
}

static bool has_content(int directory, const char* name, const char* data, size_t len) {
  const int file = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return false;
  char* old = malloc(len + 1);
  const bool is_same = old && read(file, old, len + 1) == (ssize_t)len && !memcmp(old, data, len);
  free(old);
  return close(file) == 0 && is_same;
}

/* A reader sees the old file or the new one, also after a power loss. */
static bool replace(int directory, const char* name, const char* data, size_t len) {
  if (has_content(directory, name, data, len)) return true;
  const int file = openat(directory, ".mirror/new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (file < 0) return false;
  for (ssize_t n = 0; len > 0 && (n = write(file, data, len)) > 0; len -= (size_t)n) data += n;
  const bool is_written = len == 0 && fsync(file) == 0;
  return close(file) == 0 && is_written && renameat(directory, ".mirror/new", directory, name) == 0;
}

/* Makes one file equal to its row. Returns false if that must be repeated. */
static bool refresh(mirror_t* m, const char* name) {
  if (!m->has_caught_up && faccessat(m->directory, name, F_OK, 0) == 0) return false;
  raftcs_value_t* result = query(m->get, name, RAFTCS_STALE);
  size_t len = 0;
  const char* data = raftcs_exists(result, NULL) ? raftcs_get_bytes(result, NULL, &len) : NULL;
  if (raftcs_call_status(m->get) != RAFTCS_OK) return report(name, raftcs_call_text(m->get));
  if (data != NULL) return replace(m->directory, name, data, len) || report(name, strerror(errno));
  return unlinkat(m->directory, name, 0) == 0 || errno == ENOENT || report(name, strerror(errno));
}

static bool refresh_each(mirror_t* m, raftcs_value_t* names) {
  bool is_done = true;
  for (raftcs_value_t* name = raftcs_scan(names); raftcs_next(name);) {
    size_t len = 0;
    const char* text = raftcs_get_bytes(name, NULL, &len);
    is_done &= !is_valid(text, len) || refresh(m, text); /* An import can store any name. */
  }
  return is_done && raftcs_value_status(names) == RAFTCS_OK;
}

static bool refresh_all(mirror_t* m) {
  /* After one linearizable query, the replica has all that an earlier run can have seen. */
  const bool is_barrier = !m->has_caught_up && has_leader(m);
  raftcs_value_t* names = query(m->list, NULL, is_barrier ? RAFTCS_LINEARIZABLE : RAFTCS_STALE);
  if (raftcs_call_status(m->list) != RAFTCS_OK) return report("list", raftcs_call_text(m->list));
  m->has_caught_up |= is_barrier;
  struct dirent** all = NULL; /* The files that exist may have lost their rows. */
  const int count = scandirat(m->directory, ".", &all, NULL, NULL);
  bool is_done = count >= 0 ? refresh_each(m, names) : report("scandirat", strerror(errno));
  for (int i = 0; i < count; free(all[i++]))
    if (is_valid(all[i]->d_name, strlen(all[i]->d_name))) is_done &= refresh(m, all[i]->d_name);
  free(all);
  return is_done && m->has_caught_up;
}

static void handle(mirror_t* m, raftcs_event_t* event) {
  raftcs_event_info_t info = {.struct_size = sizeof info};
  raftcs_event_info(event, &info);
  if (info.kind == RAFTCS_EVENT_TABLES_CHANGED && info.app_code == 1)
    m->is_in_sync = refresh_all(m);
  else if (info.kind == RAFTCS_EVENT_TABLES_CHANGED)
    m->is_in_sync &= refresh_each(m, raftcs_event_keys(event, "files"));
  else if (info.kind == RAFTCS_EVENT_LOG && info.app_code >= RAFTCS_LOG_WARNING)
    warnx("%.*s", (int)info.data_len, (const char*)info.data);
  raftcs_event_destroy(event);
}

static int submit(mirror_t* m, raftcs_call_t* call, const char* name, const char* text) {
  if (!has_leader(m)) return puts("error: read-only until there is a leader");
  const raftcs_call_options_t options = {.struct_size = sizeof options, .timeout_ms = 20000};
  raftcs_call_begin(call);
  raftcs_set_str(raftcs_call_arguments(call), "name", name);
  if (text != NULL) raftcs_set_bytes(raftcs_call_arguments(call), "data", text, strlen(text));
  raftcs_call_invoke(call, &options);
  const unsigned long long version = raftcs_get_uint(raftcs_call_result(call), "version");
  if (raftcs_call_status(call) == RAFTCS_OK) return printf("ok: version %llu\n", version);
  const bool is_unknown = raftcs_call_outcome(call) == RAFTCS_OUTCOME_UNKNOWN;
  return printf("%s: %s\n", is_unknown ? "unknown" : "error", raftcs_call_text(call));
}

static int answer(mirror_t* m, char* rest) {
  const char *verb = strsep(&rest, " "), *name = strsep(&rest, " ");
  if (strcmp(verb, "put") == 0 && name && rest) return submit(m, m->put, name, rest);
  if (strcmp(verb, "rm") == 0 && name && !rest) return submit(m, m->remove, name, NULL);
  if (strcmp(verb, "get") != 0 || !name || rest) return puts("error: use put, rm or get");
  raftcs_value_t* data = query(m->get, name, RAFTCS_OWN_WRITES);
  const char* text = raftcs_exists(data, NULL) ? raftcs_get_bytes(data, NULL, NULL) : NULL;
  if (raftcs_call_status(m->get)) return printf("error: %s\n", raftcs_call_text(m->get));
  return text != NULL ? printf("ok: %s\n", text) : puts("error: no such file");
}

/* Answers the complete lines that have arrived. Returns false at the end of the input. */
static bool read_input(mirror_t* m) {
  char bytes[256];
  const ssize_t count = read(STDIN_FILENO, bytes, sizeof bytes);
  for (ssize_t i = 0; i < count; ++i) {
    if (m->line_len < sizeof m->line) m->line[m->line_len++] = bytes[i];
    if (bytes[i] != '\n') continue;
    m->line[--m->line_len] = '\0';
    const bool is_whole = m->line_len < sizeof m->line - 1 && strlen(m->line) == m->line_len;
    is_whole ? answer(m, m->line) : puts("error: the line is too long, or has a NUL");
    m->line_len = 0;
  }
  return count > 0;
}

static void run(mirror_t* m, raftcs_queue_t* queue, const sigset_t* stop) {
  enum { STOP, EVENTS, INPUT, COUNT };
  struct pollfd fds[COUNT] = {{signalfd(-1, stop, 0), POLLIN, 0}, {-1, POLLIN, 0}, {0, POLLIN, 0}};
  if (fds[STOP].fd < 0 || raftcs_queue_open_fd(queue, 0, &fds[EVENTS].fd)) errx(1, "cannot poll");
  for (time_t now = time(NULL), last = now; fds[STOP].revents == 0; last = now, now = time(NULL)) {
    raftcs_event_t* event = NULL; /* One at a time, so that many changes do not delay a stop. */
    if (raftcs_queue_next(queue, 0, &event) == RAFTCS_OK && event != NULL) handle(m, event);
    if (fds[INPUT].revents != 0 && !read_input(m)) fds[INPUT].fd = -1;
    if (!m->is_in_sync && now != last) m->is_in_sync = refresh_all(m);
    if (poll(fds, COUNT, m->is_in_sync ? -1 : 1000) < 0 && errno != EINTR) err(1, "poll");
  }
}

int main(int argc, char** argv) {
  if (argc != 3) errx(2, "usage: mirror SERVER_TOML DIRECTORY");
  const bool is_new = mkdir(argv[2], 0755) == 0;
  mirror_t m = {.directory = open(argv[2], O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (m.directory < 0 || (is_new && mkdirat(m.directory, ".mirror", 0700))) err(1, "%s", argv[2]);
  if (faccessat(m.directory, ".mirror", F_OK, 0) || flock(m.directory, LOCK_EX | LOCK_NB))
    errx(1, "%s is in use, or mirror has not created it: name a new directory", argv[2]);
  sigset_t stop;
  if (sigemptyset(&stop) || sigaddset(&stop, SIGINT) || sigaddset(&stop, SIGTERM) ||
      sigprocmask(SIG_BLOCK, &stop, NULL) || setvbuf(stdout, NULL, _IOLBF, 0))
    err(1, "cannot start");
  raftcs_config_t* config = NULL;
  raftcs_queue_t* queue = NULL;
  raftcs_server_t* server = NULL;
  raftcs_error_t* error = NULL;
  raftcs_status_t status = raftcs_config_create(&config);
  if (status || (status = raftcs_queue_create(NULL, &queue)) ||
      (status = raftcs_config_set(config, "plugins.build_id", "mirror-1", &error)) ||
      (status = raftcs_config_set(config, "client.request.timeout_ms", "2000", &error)) ||
      (status = raftcs_config_load_file(config, argv[1], &error)) ||
      (status = raftcs_server_create(config, queue, 0, &server, &error)) ||
      (status = raftcs_server_register_sm(server, &mirror_type, &error)) ||
      (status = raftcs_server_watch_tables(server, "mirror", NULL, 1)) ||
      (status = raftcs_server_start(server, &error)) ||
      (status = raftcs_server_client(server, NULL, NULL, 0, &m.client, &error)) ||
      (status = raftcs_client_open(m.client)))
    errx(1, "cannot start: %s", error ? raftcs_error_text(error) : raftcs_status_text(status));
  m.put = raftcs_call_prepare(m.client, "mirror", "put");
  m.remove = raftcs_call_prepare(m.client, "mirror", "remove");
  m.get = raftcs_call_prepare(m.client, "mirror", "get");
  m.list = raftcs_call_prepare(m.client, "mirror", "list");
  run(&m, queue, &stop);
  raftcs_call_t* const calls[] = {m.put, m.remove, m.get, m.list};
  for (int i = 0; i < 4; ++i) raftcs_call_destroy(calls[i]);
  raftcs_client_destroy(m.client); /* Unlike raftcs_disconnect, this does not wait for a quorum. */
  raftcs_server_destroy(server);
  raftcs_queue_destroy(queue);
  raftcs_config_destroy(config);
}
