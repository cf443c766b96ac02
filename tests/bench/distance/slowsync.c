/* slowsync FILE PROGRAM...: runs a program whose fsync and fdatasync take longer, also one in Go.
 * It needs Linux 5.19. FILE holds a Disk, which others may change meanwhile. The program dies with
 * this process. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

typedef struct {
  double sync_seconds, stalled_until, syncs;
} Disk;
enum { WAITING_MAX = 256 };

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec * 1e-9;
}

static int listen_for_syncs(void) {
  struct sock_filter filter[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)};
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                 SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
                 &(struct sock_fprog){sizeof filter / sizeof *filter, filter});
}

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  volatile Disk* disk = mmap(NULL, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED,
                             open(argv[1], O_RDWR | O_CLOEXEC), 0);
  const int listener = listen_for_syncs();
  if (disk == MAP_FAILED || listener < 0) return perror("slowsync"), 2;
  const pid_t child = fork();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (child == 0) return execvp(argv[2], argv + 2), perror(argv[2]), 2;

  struct pollfd fds[] = {{listener, POLLIN, 0}, {syscall(SYS_pidfd_open, child, 0), POLLIN, 0}};
  struct {
    __u64 id;
    double due;
  } waiting[WAITING_MAX];
  for (int count = 0; !fds[1].revents;) {
    double pause = 0.5;
    for (int i = count - 1; i >= 0; --i) {
      const double left =
          (waiting[i].due > disk->stalled_until ? waiting[i].due : disk->stalled_until) - now();
      if (left > 0 && left < pause) pause = left;
      if (left > 0) continue;
      struct seccomp_notif_resp go_on = {.id = waiting[i].id,
                                         .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
      ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &go_on);
      waiting[i] = waiting[--count];
    }
    ppoll(fds, 2, &(struct timespec){0, pause * 1e9}, NULL);
    struct seccomp_notif call = {0};
    if (!(fds[0].revents & POLLIN) || count == WAITING_MAX ||
        ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call))
      continue;
    waiting[count].id = call.id, waiting[count++].due = now() + disk->sync_seconds;
    ++disk->syncs;
  }
  int status;
  wait(&status);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
