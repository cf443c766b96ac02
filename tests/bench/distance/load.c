/* Calls store.c. Prints "ready", and at the end "START SECONDS STATUS" for each call.
 * Arguments are NAME=VALUE; a name with a dot is a setting of the client.
 *   op        a method; connect: one put, timed from the start; watch: puts, until they are seen
 *   rate      calls a second at random times, whatever the replies do. Or else
 *   window    calls in flight, and pause: ms after each reply
 *   second    the percentage of calls for the service "second"; with apart=1 by other clients
 *   seconds, count, bytes, keyed, stale, timeout (ms), sessions */
#define _GNU_SOURCE
#include <math.h>
#include <raftcs_call.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { CALLS_MAX = 1000000, SESSIONS_MAX = 256, WATCH_TAG = CALLS_MAX };
static struct {
  double start, took;
  int status;
  raftcs_call_t* call;
} calls[CALLS_MAX];
static char** words;
static raftcs_config_t* config;
static raftcs_queue_t* queue;

static const char* text(const char* name, const char* otherwise) {
  for (char** w = words; *w; ++w)
    if (!strncmp(*w, name, strlen(name)) && (*w)[strlen(name)] == '=') return *w + strlen(name) + 1;
  return otherwise;
}
static double number(const char* name, double otherwise) {
  return text(name, NULL) ? atof(text(name, NULL)) : otherwise;
}
static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec * 1e-9;
}
static raftcs_client_t* open_client(void) {
  raftcs_client_t* client;
  if (raftcs_client_create(config, queue, 0, &client, NULL) || raftcs_client_open(client)) exit(2);
  return client;
}
static raftcs_call_t* prepare(raftcs_client_t* client, const char* service, const char* method) {
  raftcs_call_t* call = raftcs_call_prepare(client, service, method);
  if (raftcs_call_status(call)) fprintf(stderr, "%s\n", raftcs_call_text(call)), exit(1);
  raftcs_set_int(raftcs_call_arguments(call), "key", 0);
  return call;
}

int main(int argc, char** argv) {
  const double begun = now();
  words = argv + 1;
  srand48(getpid());
  raftcs_config_create(&config);
  raftcs_queue_create(NULL, &queue);
  for (int i = 1; i < argc; ++i) {
    char *value = strdup(argv[i]), *name = strsep(&value, "=");
    if (strchr(name, '.') && raftcs_config_set(config, name, value, NULL))
      return fprintf(stderr, "bad %s\n", name), 2;
  }
  const char* op = text("op", "put");
  const int watches = !strcmp(op, "watch"), connects = !strcmp(op, "connect"),
            puts_text = watches || connects || !strcmp(op, "put");
  const int sessions = number("sessions", 1), window = number("window", 1),
            bytes = number("bytes", 100);
  const int count = connects ? 1 : number("count", CALLS_MAX),
            keys = watches || strstr(op, "get") ? 1 : 1000;
  const double rate = number("rate", 0), pause = number("pause", 0) / 1e3,
               second = number("second", 0) / 100;
  const char* method = puts_text ? "put" : op;
  char key[64], *value = memset(calloc(bytes + 1, 1), ' ', bytes);
  const raftcs_call_options_t options = {.struct_size = sizeof options,
                                         .timeout_ms = number("timeout", 0),
                                         .consistency = number("stale", 0) ? RAFTCS_STALE : 0,
                                         .name = number("keyed", 0) ? key : NULL};

  raftcs_client_t* clients[SESSIONS_MAX];
  raftcs_call_t *prepared[SESSIONS_MAX][2], *watch = NULL;
  for (int i = 0; i < sessions; ++i) clients[i] = open_client();
  for (int i = 0; i < sessions; ++i) {
    prepared[i][0] = prepare(clients[i], "store", method);
    if (second)
      prepared[i][1] = prepare(number("apart", 0) ? open_client() : clients[i], "second", method);
  }
  if (watches) {
    raftcs_call_watch(watch = prepare(clients[0], "store", "get"), NULL);
    raftcs_call_next(watch, 10000);
    raftcs_call_submit_next(watch, WATCH_TAG, -1, NULL);
  }
  if (!connects) usleep(500000);
  puts("ready"), fflush(stdout);

  int sent = 0, done = 0;
  const double end = now() + number("seconds", 5);
  for (double due = now(), t; (t = now()) < end + 40;) {
    const int has_more = sent < count && t < end,
              may_send = has_more && (rate || sent - done < window);
    if (!has_more && done == sent) break;
    if (may_send && t >= due) {
      raftcs_call_t* call = calls[sent].call = prepared[sent % sessions][drand48() < second];
      snprintf(key, sizeof key, "%d %.6f", sent, begun);
      raftcs_set_int(raftcs_call_arguments(call), "key", sent % keys);
      if (puts_text)
        raftcs_set_str(raftcs_call_arguments(call), "text", memcpy(value, key, strlen(key)));
      calls[sent].start = connects ? begun : t;
      if ((calls[sent].status = raftcs_call_submit(call, sent, &options, NULL))) ++done;
      ++sent;
      if (rate) due -= log(1 - drand48()) / rate;
      continue;
    }
    raftcs_event_t* event = NULL;
    if (raftcs_queue_next(queue, may_send ? ceil((due - t) * 1e3) : 100, &event) || !event)
      continue;
    const int tag = raftcs_event_tag(event),
              is_reply = raftcs_event_kind(event) <= RAFTCS_EVENT_QUERY_REPLY;
    if (is_reply && tag == WATCH_TAG) {
      if (raftcs_call_complete(watch, event) == RAFTCS_OK)
        for (const int seen = atoi(raftcs_get_str(raftcs_call_result(watch), NULL));
             done <= seen && done < sent; ++done)
          calls[done].took = now() - calls[done].start;
      raftcs_call_submit_next(watch, WATCH_TAG, -1, NULL);
    } else if (is_reply) {
      calls[tag].status = raftcs_call_complete(calls[tag].call, event);
      if (!watches) calls[tag].took = now() - calls[tag].start, ++done;
    }
    if (is_reply && !rate) due = now() + pause;
    raftcs_event_destroy(event);
  }
  for (int i = 0; i < sent; ++i)
    printf("%.6f %.6f %s\n", calls[i].start, calls[i].took,
           calls[i].status ? raftcs_status_name(calls[i].status)
           : calls[i].took ? "ok"
                           : "unanswered");
  fflush(stdout);
  if (sessions == 1) raftcs_disconnect(clients[0]);
  _exit(0);
}
