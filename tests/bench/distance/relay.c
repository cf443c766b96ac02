/* Carries IPv4 packets between tun devices. The arguments are their descriptors; host N has the
 * address x.x.x.(100 + N). Lines on standard input, whose end stops it:
 *   link FROM TO DELAY_MS JITTER_MS LOSS MBIT   one direction, in order; MBIT 0 is unlimited
 *   forget HOST   drops the packets of its existing TCP connections, like a restarted NAT */
#define _GNU_SOURCE
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { HOSTS = 8, FIRST_ADDRESS = 100, SYN = 2, ACK = 16 };
static const double QUEUE_SECONDS = 0.05; /* the buffer of a limited link */

typedef struct Packet {
  struct Packet* next;
  double due;
  int size;
  unsigned char data[];
} Packet;
typedef struct {
  double delay, jitter, loss, mbit, free_at, last_due;
  Packet *first, *last;
  unsigned char opened[65536]; /* by the port that sent the SYN */
} Link;

static Link links[HOSTS][HOSTS];
static struct pollfd fds[HOSTS + 1];
static int hosts;

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec * 1e-9;
}
static double later(double a, double b) { return a > b ? a : b; }

static int is_forgotten(int from, int to, const unsigned char* ip) {
  if (ip[9] != 6) return 0;
  const unsigned char* tcp = ip + (ip[0] & 15) * 4;
  const int source = tcp[0] << 8 | tcp[1], target = tcp[2] << 8 | tcp[3];
  if ((tcp[13] & (SYN | ACK)) == SYN) links[from][to].opened[source] = 1;
  return !links[from][to].opened[source] && !links[to][from].opened[target];
}

static void enqueue(int from, const unsigned char* ip, int size) {
  const int to = ip[19] - FIRST_ADDRESS;
  if (ip[0] >> 4 != 4 || to < 0 || to >= hosts) return;
  Link* link = &links[from][to];
  const double t = now();
  if (is_forgotten(from, to, ip) || drand48() < link->loss || link->free_at > t + QUEUE_SECONDS)
    return;
  link->free_at = later(link->free_at, t) + (link->mbit ? size * 8e-6 / link->mbit : 0);
  link->last_due = later(link->last_due, link->free_at + link->delay + drand48() * link->jitter);
  Packet* packet = malloc(sizeof *packet + size);
  *packet = (Packet){.due = link->last_due, .size = size};
  memcpy(packet->data, ip, size);
  *(link->first ? &link->last->next : &link->first) = packet;
  link->last = packet;
}

/* Returns when the next packet is due. */
static double deliver(void) {
  const double t = now();
  double next = t + 1;
  for (int from = 0; from < hosts; ++from)
    for (int to = 0; to < hosts; ++to) {
      Packet* packet;
      while ((packet = links[from][to].first) && packet->due <= t) {
        if (write(fds[to].fd, packet->data, packet->size) < 0) perror("relay");
        links[from][to].first = packet->next;
        free(packet);
      }
      if (packet && packet->due < next) next = packet->due;
    }
  return next;
}

static void obey(const char* line) {
  int a, b;
  double delay, jitter, loss, mbit;
  if (sscanf(line, "link %d %d %lf %lf %lf %lf", &a, &b, &delay, &jitter, &loss, &mbit) == 6) {
    Link* link = &links[a][b];
    link->delay = delay / 1e3, link->jitter = jitter / 1e3, link->loss = loss, link->mbit = mbit;
  } else if (sscanf(line, "forget %d", &a) == 1) {
    for (b = 0; b < hosts; ++b)
      memset(links[a][b].opened, 0, 65536), memset(links[b][a].opened, 0, 65536);
  }
}

int main(int argc, char** argv) {
  hosts = argc - 1;
  if (hosts > HOSTS) return 2;
  for (int i = 0; i <= hosts; ++i)
    fds[i] = (struct pollfd){i < hosts ? atoi(argv[i + 1]) : 0, POLLIN, 0};
  setvbuf(stdin, NULL, _IONBF, 0);
  prctl(PR_SET_TIMERSLACK, 1);
  for (unsigned char buffer[2048];;) {
    const double next = deliver(), wait = later(next - now(), 0);
    ppoll(fds, hosts + 1, &(struct timespec){wait, (wait - (long)wait) * 1e9}, NULL);
    for (int i = 0, size; i < hosts; ++i)
      for (int n = 0;
           n < 64 && fds[i].revents && (size = read(fds[i].fd, buffer, sizeof buffer)) > 0; ++n)
        enqueue(i, buffer, size);
    if (!fds[hosts].revents) continue;
    if (!fgets((char*)buffer, sizeof buffer, stdin)) return 0;
    obey((char*)buffer);
  }
}
