/* Load generator for ZooKeeper with the single-threaded C client (libzookeeper_st),
 * every session on one epoll loop, so that the client costs as little CPU as it can.
 *
 *   zkload -h HOST:PORT,... [-L LEADER_INDEX] [-P PID,...] [-w WORKLOAD] [-S SESSIONS]
 *          [-W WINDOW] [-t SECONDS] [-u WARMUP] [-v VALUE_BYTES] [-k ZNODES] [-T leader|all|spread]
 *          [-e]
 *
 * -e: one of several processes. The znodes exist, and no extra session has to wake the server.
 *
 * WORKLOAD: set (zoo_aset on existing znodes), get (zoo_aget, local read),
 * syncget (zoo_async then zoo_aget: counted once, when both are answered),
 * connect (creates SESSIONS sessions, WINDOW at a time, until connected),
 * failover (set under load; kill -9 of the leader's pid after a quarter of the time). */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#define MAXS 4096
typedef struct session session;
typedef struct {
  session* s;
  uint64_t t;
} op;
struct session {
  zhandle_t* zh;
  int fd, ev, idx, idle_head, dead;
  op* ops;
  int* idle; /* ops waiting to be (re)issued */
  int nidle;
  uint64_t last_ok, gap, t_init;
  unsigned rng;
};

static session* ss;
static int S = 1, W = 1, K = 10000, V = 256, nhosts, leader = 0, phase, ep;
static double secs = 6, warm = 1.5;
static const char *workload = "set", *target = "leader";
static char *hosts[16], *allhosts, value[1 << 16];
static int pids[16], npids;
static uint32_t* lat;
static size_t nlat, caplat = 64u << 20;
static uint64_t errors, last_ok, cgap, cgap_at, done_ops;
static int connected, kicks, kicking, one_of_several;
static const char* label = "zookeeper";

static uint64_t now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return (uint64_t)t.tv_sec * 1000000000ull + t.tv_nsec;
}
static void die(const char* m) {
  fprintf(stderr, "%s\n", m);
  exit(1);
}

static double proc_cpu(int pid) {
  char p[64], b[2048];
  snprintf(p, sizeof p, "/proc/%d/stat", pid);
  FILE* f = fopen(p, "r");
  if (!f) return 0;
  size_t n = fread(b, 1, sizeof b - 1, f);
  fclose(f);
  b[n] = 0;
  char* q = strrchr(b, ')');
  unsigned long u = 0, s = 0;
  if (q) sscanf(q + 1, " %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &u, &s);
  return (u + s) / 100.0;
}
static double proc_rss(int pid) {
  char p[64], l[256];
  snprintf(p, sizeof p, "/proc/%d/status", pid);
  FILE* f = fopen(p, "r");
  long k = 0;
  if (!f) return 0;
  while (fgets(l, sizeof l, f))
    if (sscanf(l, "VmRSS: %ld", &k) == 1) break;
  fclose(f);
  return k / 1024.0;
}
static double self_cpu(void) {
  struct rusage r;
  getrusage(RUSAGE_SELF, &r);
  return r.ru_utime.tv_sec + r.ru_stime.tv_sec + (r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1e6;
}
static int cmp32(const void* a, const void* b) {
  uint32_t x = *(const uint32_t*)a, y = *(const uint32_t*)b;
  return x < y ? -1 : x > y;
}
static double pct(double p) {
  return nlat ? lat[(size_t)(p * (nlat - 1) + .5)] / 10.0 : 0;
} /* us; unit 0.1 us */

static void issue(session* s, op* o);

static void watcher(zhandle_t* zh, int type, int state, const char* path, void* ctx) {
  (void)zh;
  (void)path;
  session* s = ctx;
  if (type != ZOO_SESSION_EVENT) return;
  if (state == ZOO_CONNECTED_STATE) {
    if (s->t_init) {
      uint64_t d = (now_ns() - s->t_init) / 100;
      s->t_init = 0;
      connected++;
      if (!strcmp(workload, "connect") && nlat < caplat) lat[nlat++] = (uint32_t)d;
    }
  } else if (state == ZOO_EXPIRED_SESSION_STATE || state == ZOO_AUTH_FAILED_STATE) {
    s->dead = 1;
  }
}

static void finish(op* o, int rc) {
  session* s = o->s;
  if (rc != ZOK) {
    errors++;
    if (strcmp(workload, "failover") && phase < 2) {
      fprintf(stderr, "op failed: %s\n", zerror(rc));
      exit(1);
    }
    s->idle[s->nidle++] = (int)(o - s->ops);
    return;
  }
  uint64_t t = now_ns();
  if (phase == 1) {
    if (nlat < caplat) lat[nlat++] = (uint32_t)((t - o->t) / 100);
    done_ops++;
  }
  if (s->last_ok && t - s->last_ok > s->gap) s->gap = t - s->last_ok;
  s->last_ok = t;
  if (last_ok && t - last_ok > cgap) {
    cgap = t - last_ok;
    cgap_at = last_ok;
  }
  last_ok = t;
  if (phase < 2) issue(s, o);
}
static void on_stat(int rc, const struct Stat* st, const void* d) {
  (void)st;
  finish((op*)d, rc);
}
static void on_data(int rc, const char* v, int n, const struct Stat* st, const void* d) {
  (void)v;
  (void)n;
  (void)st;
  finish((op*)d, rc);
}
/* ZooKeeper before 3.8.1 can lose a wake-up between its sync and commit threads
 * (ZOOKEEPER-4537) and then answers nothing until another write is committed. When
 * nothing was answered for 50 ms, one more session (index S) writes once; counted. */
static void on_kick(int rc, const struct Stat* st, const void* d) {
  (void)rc;
  (void)st;
  (void)d;
  kicking = 0;
}
static void on_sync(int rc, const char* v, const void* d) {
  (void)v;
  if (rc != ZOK) finish((op*)d, rc);
}

static void issue(session* s, op* o) {
  char path[32];
  s->rng = s->rng * 1664525u + 1013904223u;
  snprintf(path, sizeof path, "/b/k%08u", (s->rng >> 8) % (unsigned)K);
  o->t = now_ns();
  int rc;
  if (!strcmp(workload, "get"))
    rc = zoo_aget(s->zh, path, 0, on_data, o);
  else if (!strcmp(workload, "syncget")) {
    rc = zoo_async(s->zh, path, on_sync, NULL);
    if (rc == ZOK) rc = zoo_aget(s->zh, path, 0, on_data, o);
  } else
    rc = zoo_aset(s->zh, path, value, V, -1, on_stat, o);
  if (rc != ZOK) {
    errors++;
    s->idle[s->nidle++] = (int)(o - s->ops);
  }
}

/* Brings the epoll registration of a session up to date; answers the wait it asks for, in ms. */
static int step(session* s) {
  int fd = -1, in = 0;
  struct timeval tv = {0, 0};
  int rc = zookeeper_interest(s->zh, &fd, &in, &tv);
  (void)rc;
  int ev = ((in & ZOOKEEPER_READ) ? EPOLLIN : 0) | ((in & ZOOKEEPER_WRITE) ? EPOLLOUT : 0);
  /* a reconnect may get the same descriptor number, so an unconnected session registers every time
   */
  if (fd >= 0 && (fd != s->fd || ev != s->ev || zoo_state(s->zh) != ZOO_CONNECTED_STATE)) {
    struct epoll_event e = {.events = (uint32_t)ev, .data.u32 = (uint32_t)s->idx};
    if (epoll_ctl(ep, EPOLL_CTL_MOD, fd, &e) && epoll_ctl(ep, EPOLL_CTL_ADD, fd, &e)) {
      fd = -1;
      ev = 0;
    }
  }
  s->fd = fd;
  s->ev = ev;
  return (int)(tv.tv_sec * 1000 + tv.tv_usec / 1000);
}

static int nopen;
static uint64_t last_sweep, last_full;
static void pump(int ms) {
  struct epoll_event e[256];
  int n = epoll_wait(ep, e, 256, ms);
  for (int i = 0; i < n; i++) {
    session* s = &ss[e[i].data.u32];
    int f = ((e[i].events & (EPOLLIN | EPOLLERR | EPOLLHUP)) ? ZOOKEEPER_READ : 0) |
            ((e[i].events & EPOLLOUT) ? ZOOKEEPER_WRITE : 0);
    int rc =
        zookeeper_process(s->zh, f); /* takes one answer; with a window there are likely more */
    for (int k = 1; k < W && k < 64 && rc == ZOK && s->fd >= 0; k++)
      rc = zookeeper_process(s->zh, ZOOKEEPER_READ);
    if (W > 16 || s->fd < 0 || (s->ev & EPOLLOUT) || (e[i].events & (EPOLLERR | EPOLLHUP)) ||
        zoo_state(s->zh) != ZOO_CONNECTED_STATE)
      step(s);
  }
  uint64_t t = now_ns();
  if (last_ok && phase < 2 && nopen > S && !kicking && t - last_ok > 50000000 &&
      zoo_state(ss[S].zh) == ZOO_CONNECTED_STATE) {
    if (zoo_aset(ss[S].zh, "/b", value, 1, -1, on_kick, NULL) == ZOK) {
      kicking = 1;
      kicks += phase == 1;
    }
  }
  if (t - last_sweep > 5000000) { /* reconnects, re-issues; pings and the like every 200 ms */
    last_sweep = t;
    int all = t - last_full > 200000000;
    if (all) last_full = t;
    for (int i = 0; i < nopen; i++) {
      session* s = &ss[i];
      if (!s->zh || s->dead) continue;
      if (!all && !s->nidle && zoo_state(s->zh) == ZOO_CONNECTED_STATE) continue;
      step(s);
      if (phase < 2 && s->nidle && zoo_state(s->zh) == ZOO_CONNECTED_STATE) {
        int m = s->nidle;
        int copy[m];
        memcpy(copy, s->idle, sizeof(int) * (size_t)m);
        s->nidle = 0;
        for (int j = 0; j < m; j++) issue(s, &s->ops[copy[j]]);
        step(s);
      }
    }
  }
}

static void open_session(int i, const char* h) {
  session* s = &ss[i];
  memset(s, 0, sizeof *s);
  s->idx = i;
  s->fd = -1;
  s->rng = (unsigned)i * 7919u + 17u;
  s->ops = calloc((size_t)W, sizeof(op));
  s->idle = calloc((size_t)W, sizeof(int));
  for (int j = 0; j < W; j++) {
    s->ops[j].s = s;
    s->idle[j] = j;
  }
  s->t_init = now_ns();
  s->zh = zookeeper_init(h, watcher, 30000, NULL, s, 0);
  if (!s->zh) die("zookeeper_init");
  if (nopen <= i) nopen = i + 1;
  step(s);
}

static int created, create_err;
static void on_create(int rc, const char* v, const void* d) {
  (void)v;
  (void)d;
  created++;
  if (rc != ZOK && rc != ZNODEEXISTS) create_err = rc;
}

int main(int argc, char** argv) {
  int c;
  while ((c = getopt(argc, argv, "h:L:P:w:S:W:t:u:v:k:T:l:e")) != -1) {
    switch (c) {
      case 'e':
        one_of_several = 1;
        break;
      case 'h': {
        allhosts = optarg;
        char *d = strdup(optarg), *sv = NULL;
        for (char* p = strtok_r(d, ",", &sv); p && nhosts < 16; p = strtok_r(NULL, ",", &sv))
          hosts[nhosts++] = p;
        break;
      }
      case 'L':
        leader = atoi(optarg);
        break;
      case 'P': {
        char *d = strdup(optarg), *sv = NULL;
        for (char* p = strtok_r(d, ",", &sv); p && npids < 16; p = strtok_r(NULL, ",", &sv))
          pids[npids++] = atoi(p);
        break;
      }
      case 'w':
        workload = optarg;
        break;
      case 'S':
        S = atoi(optarg);
        break;
      case 'W':
        W = atoi(optarg);
        break;
      case 't':
        secs = atof(optarg);
        break;
      case 'u':
        warm = atof(optarg);
        break;
      case 'v':
        V = atoi(optarg);
        break;
      case 'k':
        K = atoi(optarg);
        break;
      case 'T':
        target = optarg;
        break;
      case 'l':
        label = optarg;
        break;
      default:
        return 2;
    }
  }
  if (!nhosts || S < 1 || S >= MAXS || W < 1 || W > 4096 || V < 1 || V > (int)sizeof value ||
      K < 1 || secs > 120)
    die("bad arguments, see source");
  alarm((unsigned)(secs + warm) + 120);
  signal(SIGPIPE, SIG_IGN);
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  zoo_set_log_stream(fopen("/dev/null", "w"));
  memset(value, 'v', sizeof value);
  lat = malloc(caplat * sizeof *lat);
  ss = calloc(MAXS, sizeof *ss);
  ep = epoll_create1(0);
  int is_connect = !strcmp(workload, "connect"), is_fail = !strcmp(workload, "failover");
  if (is_fail) target = "all";

  if (is_connect) {
    uint64_t t0 = now_ns();
    int opened = 0;
    while (connected < S) {
      while (opened < S && opened - connected < W) {
        open_session(opened, !strcmp(target, "all")      ? allhosts
                             : !strcmp(target, "spread") ? hosts[opened % nhosts]
                                                         : hosts[leader]);
        opened++;
      }
      pump(5);
      if (now_ns() - t0 > (uint64_t)((secs + 60) * 1e9)) die("connect: too slow");
    }
    double el = (now_ns() - t0) / 1e9;
    qsort(lat, nlat, sizeof *lat, cmp32);
    printf(
        "%s nodes=%d workload=connect target=%s sessions=%d at_once=%d sessions/s=%.0f p50us=%.0f "
        "p99us=%.0f\n",
        label, nhosts, target, S, W, S / el, pct(.5), pct(.99));
    fflush(stdout);
    for (int i = 0; i < S; i++) zookeeper_close(ss[i].zh);
    return 0;
  }

  for (int i = 0; i < S; i++) {
    open_session(i, !strcmp(target, "all")      ? allhosts
                    : !strcmp(target, "spread") ? hosts[i % nhosts]
                                                : hosts[leader]);
    ss[i].nidle = 0; /* nothing is issued until the znodes are there */
    uint64_t t0 = now_ns();
    while (connected < i - 63) {
      pump(5);
      if (now_ns() - t0 > 60000000000ull) die("sessions not connected");
    }
  }
  uint64_t t0 = now_ns();
  while (connected < S) {
    pump(5);
    if (now_ns() - t0 > 60000000000ull) die("sessions not connected");
  }
  /* znodes */
  zoo_acreate(ss[0].zh, "/b", "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, on_create, NULL);
  int sent = 1;
  while (created < 1) pump(5);
  char path[32];
  for (int k = 0; k < K && !one_of_several; k++) {
    snprintf(path, sizeof path, "/b/k%08u", (unsigned)k);
    zoo_acreate(ss[0].zh, path, value, V, &ZOO_OPEN_ACL_UNSAFE, 0, on_create, NULL);
    sent++;
    if (sent - created > 500) {
      step(&ss[0]);
      while (sent - created > 250) {
        pump(5);
        step(&ss[0]);
      }
    }
  }
  while (created < sent) {
    pump(5);
    step(&ss[0]);
  }
  if (create_err) die("create failed");

  if (!is_fail && !one_of_several && S * W < 64) {
    open_session(S, hosts[leader]);
    ss[S].nidle = 0;
    while (zoo_state(ss[S].zh) != ZOO_CONNECTED_STATE) pump(5);
  }
  for (int i = 0; i < S; i++)
    for (int j = 0; j < W; j++) issue(&ss[i], &ss[i].ops[j]);
  uint64_t start = now_ns(), tm = start + (uint64_t)(warm * 1e9);
  while (now_ns() < tm) pump(5);
  double cpu0[16], self0 = self_cpu();
  for (int i = 0; i < npids; i++) cpu0[i] = proc_cpu(pids[i]);
  uint64_t m0 = now_ns(), mend = m0 + (uint64_t)(secs * 1e9),
           killat = m0 + (uint64_t)(secs * .25e9), killed = 0;
  phase = 1;
  cgap = 0;
  for (int i = 0; i < S; i++) ss[i].gap = 0;
  while (now_ns() < mend) {
    if (is_fail && !killed && now_ns() >= killat) {
      if (leader >= npids) die("no pid for the leader");
      killed = now_ns();
      if (kill(pids[leader], SIGKILL)) die("kill");
    }
    pump(5);
  }
  double el = (now_ns() - m0) / 1e9, self1 = self_cpu(), srv = 0, lc = 0;
  for (int i = 0; i < npids; i++) {
    double d = proc_cpu(pids[i]) - cpu0[i];
    srv += d;
    if (i == leader) lc = d;
  }
  phase = 2;
  qsort(lat, nlat, sizeof *lat, cmp32);
  double n = (double)done_ops;
  if (is_fail) {
    uint32_t g[MAXS];
    int dead = 0;
    for (int i = 0; i < S; i++) {
      g[i] = (uint32_t)(ss[i].gap / 1000);
      dead += ss[i].dead;
    }
    qsort(g, (size_t)S, sizeof *g, cmp32);
    printf(
        "%s nodes=%d workload=failover sessions=%d cluster_gap_ms=%.0f (starts %.0f ms after kill) "
        "client_gap_median_ms=%.0f client_gap_max_ms=%.0f failed_attempts=%llu expired=%d "
        "ops=%.0f\n",
        label, nhosts, S, cgap / 1e6, ((double)cgap_at - (double)killed) / 1e6, g[S / 2] / 1e3,
        g[S - 1] / 1e3, (unsigned long long)errors, dead, n);
  } else {
    printf(
        "%s nodes=%d workload=%s target=%s sessions=%d win=%d ops/s=%.0f p50us=%.0f p99us=%.0f "
        "p999us=%.0f maxus=%.0f srv_cpu_s/100k=%.2f leader_cpu_s/100k=%.2f client_cpu_s/100k=%.2f "
        "rss_mib=",
        label, nhosts, workload, target, S, W, n / el, pct(.5), pct(.99), pct(.999), pct(1),
        srv / n * 1e5, lc / n * 1e5, (self1 - self0) / n * 1e5);
    for (int i = 0; i < npids; i++) printf("%s%.0f", i ? "/" : "", proc_rss(pids[i]));
    if (kicks) printf(" kicks=%d", kicks);
    printf("\n");
  }
  fflush(stdout);
  /* drain so that sessions close cleanly, but not for long */
  uint64_t dend = now_ns() + 1000000000ull;
  while (now_ns() < dend) pump(5);
  if (S <= 256 && !is_fail)
    for (int i = 0; i < nopen; i++) zookeeper_close(ss[i].zh);
  return 0;
}
