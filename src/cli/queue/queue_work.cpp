// queue_work.cpp: `raftcs queue work`: a worker: takes jobs, one after the other, until told to
// stop.
//
// Each job is printed as a JSON line. Without --exec it is printed and then ended as done. With
// --exec the command gets the payload on its standard input; exit code 0 is done, any other
// gives the job back. While the command runs, the time of it and of the jobs that wait behind it is
// extended. On the way out the session is closed, so that what is left goes to other workers at
// once.
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <utility>

#include "tools/common/close_descriptors.hpp"
#include "cli/await_cluster.hpp"
#include "cli/context.hpp"
#include "cli/process/interrupt.hpp"
#include "raftcs_queue.hpp"

namespace tools {

namespace {

constexpr int kPollMs = 20;
constexpr raftcs::Milliseconds kLook{200};

struct WorkOptions {
  std::string service = "queue";
  std::vector<std::string> queues;
  std::string exec;
  uint32_t capacity = 1;
  uint64_t count = 0;
  double seconds = 0;
  double idle = 0;
  int64_t retry_ms = 1000;
  int64_t session_timeout_ms = 0;
};

// A running command; killed with its group when it is given up.
class JobChild {
 public:
  JobChild(const std::string& command, const raftcs::Job& job) : left_(job.payload) {
    int in[2];
    if (pipe2(in, O_CLOEXEC) != 0) throw Failure(kFailed, std::string("pipe: ") + strerror(errno));
    const pid_t worker = getpid();
    pid_ = fork();
    if (pid_ < 0) throw Failure(kFailed, std::string("fork: ") + strerror(errno));
    if (pid_ == 0) {
      setpgid(0, 0);
      end_with(worker);
      signal(SIGPIPE, SIG_DFL);  // ignored here, and it would stay so over exec
      dup2(in[0], STDIN_FILENO);
      dup2(STDERR_FILENO, STDOUT_FILENO);  // standard output carries the JSON lines
      setenv("RAFTCS_QUEUE", job.queue.c_str(), 1);
      setenv("RAFTCS_JOB", std::to_string(job.id).c_str(), 1);
      setenv("RAFTCS_ATTEMPT", std::to_string(job.attempt).c_str(), 1);
      execl("/bin/sh", "sh", "-c", command.c_str(), static_cast<char*>(nullptr));
      _exit(127);
    }
    close(in[0]);
    fd_ = in[1];
    fcntl(fd_, F_SETFL, O_NONBLOCK);
    feed();
  }
  ~JobChild() {
    if (fd_ >= 0) close(fd_);
    if (running()) {
      kill(-pid_, SIGKILL);
      waitpid(pid_, nullptr, 0);
    }
  }
  JobChild(const JobChild&) = delete;
  JobChild& operator=(const JobChild&) = delete;

  bool running() {
    if (ended_) return false;
    feed();
    const pid_t got = waitpid(pid_, &status_, WNOHANG);
    unseen_ = got < 0 && errno != EINTR;
    ended_ = got == pid_ || unseen_;
    return !ended_;
  }
  int exit_code() const {
    if (unseen_) return 255;  // how it ended is not known, so it is not done
    return WIFEXITED(status_) ? WEXITSTATUS(status_) : 128 + WTERMSIG(status_);
  }

 private:
  // The job is another worker's as soon as this one is gone, also if it was killed. So the
  // command's group has a keeper at its head, which the kernel tells of that: it ends the group,
  // and else as the command ended. Returns in the process that is to become the command.
  static void end_with(pid_t worker) {
    const pid_t command = fork();
    if (command == 0) return;
    if (command < 0) _exit(127);
    const int gone = SIGRTMIN;  // one that a command hardly sends to its own group
    signal(gone, [](int) { kill(0, SIGKILL); });
    prctl(PR_SET_PDEATHSIG, gone);
    if (getppid() != worker) kill(0, SIGKILL);  // it went before the kernel was asked
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    close(STDIN_FILENO);
    close(STDOUT_FILENO);
    close_descriptors_from(STDERR_FILENO + 1);  // the worker's connections and pipes
    int status = 0;
    while (waitpid(command, &status, 0) < 0 && errno == EINTR) {
    }
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
  }

  void feed() {
    while (fd_ >= 0 && !left_.empty()) {
      ssize_t n = write(fd_, left_.data(), left_.size());
      if (n < 0 && errno == EAGAIN) return;
      if (n <= 0)
        left_.clear();  // it does not want more
      else
        left_.erase(0, static_cast<size_t>(n));
    }
    if (fd_ >= 0) close(fd_);
    fd_ = -1;
  }

  std::string left_;
  pid_t pid_ = -1;
  int fd_ = -1;
  int status_ = 0;
  bool ended_ = false;
  bool unseen_ = false;
};

class Work {
 public:
  Work(const Context& context, const WorkOptions& options)
      : options_(options), worker_(expect(kUsage, "setting client.capabilities: ", [&] {
          return raftcs::Worker(client_config(context.endpoint_list(), context.timeout_ms,
                                              settings(options)),
                                join(options.queues, "+"), options.capacity, options.service);
        })) {
    wait_connected(worker_.client(), context.endpoint_list(), context.timeout_ms);
  }

  void run() {
    std::fprintf(stderr, "working\n");
    const auto limit_ms = static_cast<int64_t>(options_.seconds * 1000);
    const int64_t end = options_.seconds > 0 ? mono_ms() + limit_ms : INT64_MAX;
    int64_t idle_since = mono_ms();
    uint64_t ended = 0;
    while (!interrupted() && (options_.count == 0 || ended < options_.count) && mono_ms() < end) {
      if (options_.idle > 0 && mono_ms() - idle_since > static_cast<int64_t>(options_.idle * 1000))
        break;
      const std::optional<raftcs::Job> job = worker_.next(kLook);
      tell_of_lost_session();
      if (!job) continue;
      if (handle(*job)) ++ended;
      idle_since = mono_ms();
    }
  }

 private:
  static std::vector<std::string> settings(const WorkOptions& options) {
    if (options.session_timeout_ms <= 0) return {};
    return {"client.session_timeout_ms=" + std::to_string(options.session_timeout_ms)};
  }

  // As after a long pause of the machine. The jobs went to others, the one that runs too.
  void tell_of_lost_session() {
    const uint64_t lost = worker_.client().info().sessions_lost;
    if (lost != std::exchange(sessions_lost_, lost))
      std::fprintf(stderr, "raftcs: the session has expired; continuing in a new one\n");
  }

  void print(const raftcs::Job& job, const char* result, int exit_code) const {
    Json document = {{"job", job.id}, {"queue", job.queue}, {"attempt", job.attempt}};
    put_bytes(document, "payload", job.payload);
    document["result"] = result;
    if (!options_.exec.empty()) document["exit_code"] = exit_code;
    print_json(document);
  }

  // The command's exit code. When the job is another's by now, the command is ended.
  int run_command(const raftcs::Job& job) const {
    JobChild child(options_.exec, job);
    while (child.running()) {
      poll(nullptr, 0, kPollMs);
      if (!worker_.is_held()) throw std::runtime_error("lost");
    }
    return child.exit_code();
  }

  // False: the job is another's by now, or a command for it failed.
  bool handle(const raftcs::Job& job) {
    std::optional<Failure> failure;  // of this program; others get the job at once
    std::optional<int> code;
    const auto work = [&](const raftcs::Job&) {
      try {
        if (options_.exec.empty()) return print(job, "done", 0);
        code = 0;
        code = run_command(job);
      } catch (const Failure& error) {
        failure = error;
        throw;
      }
      if (*code != 0) throw std::runtime_error("exit code " + std::to_string(*code));
    };
    const bool held = worker_.run(job, work, raftcs::Milliseconds{options_.retry_ms});
    if (failure) throw Failure(*failure);
    if (!held)
      std::fprintf(stderr,
                   "raftcs: job %llu: it is no longer held, or a command for it failed; it runs "
                   "again unless it has ended\n",
                   static_cast<unsigned long long>(job.id));
    if (code) print(job, !held ? "lost" : *code == 0 ? "done" : "failed", *code);
    return held;
  }

  const WorkOptions& options_;
  raftcs::Worker worker_;
  uint64_t sessions_lost_ = 0;
};

int run_work(const Context& context, const WorkOptions& options) {
  signal(SIGCHLD, SIG_DFL);  // a parent may have it ignored: then no command's end could be seen
  try {
    std::optional<Work> work;
    const auto [shorter_s, longer_s] = std::minmax(options.seconds, options.idle);
    await_cluster([&] { work.emplace(context, options); }, shorter_s > 0 ? shorter_s : longer_s);
    catch_interrupts();
    work->run();
  } catch (const raftcs::Error& error) {
    fail("queue work", error.status(), error.outcome(), error.text());
  }
  return kDone;
}

}  // namespace

void add_queue_work_command(CLI::App& queue, Context& context) {
  CLI::App* command = queue.add_subcommand("work", "run a worker until interrupted");
  auto work = std::make_shared<WorkOptions>();
  command->add_option("-s,--service", work->service, "name of the queue service");
  command->add_option("QUEUES", work->queues, "names of queues, or '*'")->required();
  command->add_option("--exec", work->exec, "run this for each job; the payload is its input")
      ->type_name("COMMAND");
  add_number(command, "--retry", work->retry_ms, "delay before a failed job is retried")
      ->type_name("MS");
  add_number(command, "--capacity", work->capacity,
             "number of jobs to hold; they run one at a time")
      ->check(CLI::Range(1, 10'000));
  add_number(command, "--count", work->count, "exit after this many jobs");
  command->add_option("--for", work->seconds, "exit after this many seconds")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e9));
  command->add_option("--idle", work->idle, "exit after this long without a job")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e9));
  add_number(command, "--session-timeout", work->session_timeout_ms,
             "reassign the jobs after this long without contact")
      ->type_name("MS");
  command->callback(
      [&context, work] { context.action = [&context, work] { return run_work(context, *work); }; });
}

}  // namespace tools
