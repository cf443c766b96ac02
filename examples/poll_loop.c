/* poll_loop.c: raftcs in a program with its own event loop, without threads or blocking calls.
 *
 *   poll_loop HOST:PORT,...
 *
 * Each line of standard input is a name, and the cluster counts its occurrences ("raftcs kv get
 * NAME"). Several commands are in flight at once. Each ends with one event that has its outcome. */
#include <poll.h>
#include <raftcs_kv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { UNDER_WAY_MAX = 1000 };

/* Takes the address of the error: C may evaluate that argument before the call that sets it. */
static void check(raftcs_status_t status, raftcs_error_t** error, const char* what) {
  if (status == RAFTCS_OK) return;
  fprintf(stderr, "%s: %s\n", what,
          error != NULL && *error != NULL ? raftcs_error_text(*error) : raftcs_status_text(status));
  exit(1);
}

/* With a tag the call is asynchronous, and its reply event carries the tag. */
static void count(raftcs_client_t* client, const char* name, size_t len, uint64_t tag) {
  raftcs_kv_t kv = {0};
  kv.client = client;
  kv.tag = tag;
  check(raftcs_kv_incr(&kv, raftcs_bytes(name, len), 1), NULL, "submit");
  raftcs_kv_end(&kv);
}

/* Drains the event queue, and returns how many commands have completed. */
static int take_events(raftcs_queue_t* queue) {
  raftcs_event_t* event = NULL;
  int ended = 0;
  while (raftcs_queue_next(queue, 0, &event) == RAFTCS_OK && event != NULL) {
    raftcs_event_info_t info = {0};
    info.struct_size = sizeof info;
    check(raftcs_event_info(event, &info), NULL, "event");
    if (info.kind == RAFTCS_EVENT_REPLY) {
      int done = info.outcome == RAFTCS_OUTCOME_APPLIED && info.app_code == 0;
      const char* became = done                                     ? "counted"
                           : info.outcome == RAFTCS_OUTCOME_UNKNOWN ? "perhaps counted"
                                                                    : "not counted";
      printf("line %llu: %s %s\n", (unsigned long long)info.tag, became, info.text);
      ++ended;
    } else if (info.kind == RAFTCS_EVENT_CLIENT_STATE && *info.text != '\0') {
      fprintf(stderr, "%s\n", info.text); /* explains a delay */
    }
    raftcs_event_destroy(event);
  }
  fflush(stdout);
  return ended;
}

/* Reads the available input and counts each complete line. Returns 0 at the end of the input. */
static int read_names(raftcs_client_t* client, uint64_t* lines) {
  static char held[4096];
  static size_t len = 0;
  ssize_t got = read(STDIN_FILENO, held + len, sizeof held - len);
  char *line = held, *end;
  if (got <= 0) return 0;
  len += (size_t)got;
  while ((end = memchr(line, '\n', len - (size_t)(line - held))) != NULL) {
    size_t size = (size_t)(end - line);
    count(client, line, size, ++*lines);
    line = end + 1;
  }
  len -= (size_t)(line - held);
  memmove(held, line, len);
  return len < sizeof held; /* stop if a line does not fit */
}

int main(int argc, char** argv) {
  raftcs_config_t* config = NULL;
  raftcs_queue_t* queue = NULL;
  raftcs_client_t* client = NULL;
  raftcs_error_t* error = NULL;
  struct pollfd fds[2] = {{-1, POLLIN, 0}, {-1, POLLIN, 0}};
  uint64_t lines = 0, ended = 0;
  int more = 1;
  if (argc != 2) {
    fprintf(stderr, "usage: poll_loop HOST:PORT,...\n");
    return 2;
  }
  check(raftcs_config_create(&config), NULL, "settings");
  check(raftcs_config_set(config, "client.endpoints", argv[1], &error), &error, "endpoints");
  check(raftcs_queue_create(NULL, &queue), NULL, "queue");
  check(raftcs_queue_open_fd(queue, RAFTCS_FD_DEFAULT, &fds[0].fd), NULL, "descriptor");
  check(raftcs_client_create(config, queue, 0, &client, &error), &error, "client");
  check(raftcs_client_open(client), NULL, "open");
  while (more || ended < lines) {
    /* Limit the commands in flight: poll() ignores a negative descriptor. */
    fds[1].fd = more && lines - ended < UNDER_WAY_MAX ? STDIN_FILENO : -1;
    if (poll(fds, 2, -1) < 0) break;
    ended += (uint64_t)take_events(queue);
    if (fds[1].revents != 0) more = read_names(client, &lines);
  }
  close(fds[0].fd);
  raftcs_client_close(client, 0); /* ends the session, and what belongs to it */
  raftcs_client_destroy(client);
  raftcs_queue_destroy(queue);
  raftcs_config_destroy(config);
  return 0;
}
