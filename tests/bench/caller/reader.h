/* reader.h: the main loop of the C clients, which make one blocking call at a time.
 *
 * Each line of input is KIND COUNT. The client makes that many calls, and prints a line with their
 * median latency. reader.py and reader.js take the same input. */
#ifndef RAFTCS_BENCH_READER_H
#define RAFTCS_BENCH_READER_H

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { KEYS = 10000, KEY_STEP = 7919, CALLS_MAX = 1000000 };

static void require(int holds, const char* otherwise) {
  if (holds) return;
  printf("failed: %s\n", otherwise);
  exit(1);
}

static double now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static int compare(const void* left, const void* right) {
  const double difference = *(const double*)left - *(const double*)right;
  return (difference > 0) - (difference < 0);
}

static void answer_lines(void (*call)(const char* kind, long id)) {
  static double latencies_us[CALLS_MAX];
  char kind[16];
  for (long count = 0; scanf("%15s %ld", kind, &count) == 2; fflush(stdout)) {
    require(count >= 0 && count <= CALLS_MAX, "a run has at most 1,000,000 calls");
    for (long n = 0; n < count; ++n) {
      const double start_us = now_us();
      call(kind, n * KEY_STEP % KEYS);
      latencies_us[n] = now_us() - start_us;
    }
    qsort(latencies_us, (size_t)count, sizeof *latencies_us, compare);
    printf("p50us=%f\n", latencies_us[count / 2]);
  }
}

#endif
