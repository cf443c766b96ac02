// raftcs-server: one node of a cluster as a daemon.
//
// The node itself is a raftcs::Server; this program turns its command line into settings, its
// signals into a graceful stop and its events into log lines on stderr. The only line on stdout is
// "ready id=.. client=.. peer=..", with "witness=1" behind it if it is one, once the node serves;
// scripts wait for it.
//
// Exit codes: 0 stopped cleanly, 1 could not start, an internal check had failed, or a second
// signal ended it, 2 command line or settings.
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <initializer_list>
#include <string_view>

#include "tools/common/api.hpp"
#include "tools/common/standard_streams.hpp"
#include "daemon/process/backtrace.hpp"
#include "daemon/process/huge_pages.hpp"
#include "daemon/server/end_on_signal.hpp"
#include "daemon/server/log.hpp"
#include "daemon/server/options.hpp"
#include "daemon/server/reload.hpp"
#include "daemon/server/service_manager.hpp"
#include "raftcs_plugin.h"

namespace {

using tools::Failure;

// Two signals within this time are one: wrappers pass on what their group was sent as well.
constexpr int64_t kOneSignalMs = 200;

// SIGHUP never ends this program, so it waits from the first moment: this is called before main()
// and all constructors, also those that start threads. Nothing else is ready then, not even a
// sanitizer.
__attribute__((no_sanitize("address", "thread", "undefined")))
void hold_back_hangup(int, char**, char**) {
  const uint64_t hangup = 1U << (SIGHUP - 1);
  syscall(SYS_rt_sigprocmask, SIG_BLOCK, &hangup, nullptr, sizeof hangup);
}
[[gnu::section(".preinit_array"), gnu::used]] void (*g_first)(int, char**, char**) =
    hold_back_hangup;

// They only come through this descriptor from now on. Made before the library starts its threads.
int open_signals(std::initializer_list<int> numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int each : numbers) sigaddset(&signals, each);
  const int fd = sigprocmask(SIG_BLOCK, &signals, nullptr) == 0
                     ? signalfd(-1, &signals, SFD_CLOEXEC)
                     : -1;
  if (fd < 0) throw Failure(tools::kFailed, "cannot receive signals through a descriptor");
  return fd;
}

// For the end, when the descriptor is read no more.
void leave_at_next_signal() {
  signal(SIGINT, [](int) { _exit(tools::kFailed); });
  signal(SIGTERM, [](int) { _exit(tools::kFailed); });
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  sigprocmask(SIG_UNBLOCK, &signals, nullptr);
}

// A node needs a descriptor for every connection, and one that has none left cannot go on. The soft
// limit is low for the sake of programs that use select(); the hard one is what the system grants.
void take_all_descriptors() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Orphans become children of the main thread. The library's own children belong to its threads, and
// it needs their exit status.
void reap_orphans() {
  while (waitpid(-1, nullptr, WNOHANG | __WNOTHREAD) > 0) continue;
}

class Daemon {
 public:
  explicit Daemon(const raftcs::Config& config)
      : server_(config, pump_, [this](const raftcs::Event& event) { on_event(event); }) {}

  raftcs::Server& server() { return server_; }

  // Serves until a signal and the end of the graceful stop.
  void run(int signals, const tools::Reload& reload) {
    const int events = pump_.open_fd();
    check_health();
    while (!closed_) {
      pump_.drain();
      if (closed_) break;
      pollfd fds[2] = {{signals, POLLIN, 0}, {events, POLLIN, 0}};
      if (poll(fds, 2, -1) < 0 && errno != EINTR) break;
      if ((fds[0].revents & POLLIN) != 0) on_signal(signals, reload);
    }
    close(events);
    leave_at_next_signal();
    if (!failure_.empty()) throw Failure(tools::kFailed, "stopped after a failure: " + failure_);
    tools::log_line(RAFTCS_LOG_INFO, "stopped");
  }

 private:
  void on_signal(int signals, const tools::Reload& reload) {
    signalfd_siginfo info{};
    if (read(signals, &info, sizeof info) != static_cast<ssize_t>(sizeof info)) return;
    if (info.ssi_signo == SIGCHLD) return reap_orphans();
    if (info.ssi_signo == SIGHUP) return reload.run();
    if (stopping_at_ms_ != 0) {
      if (tools::mono_ms() - stopping_at_ms_ < kOneSignalMs) return;
      tools::log_line(RAFTCS_LOG_WARNING, "second signal: exiting without a graceful stop");
      std::fflush(nullptr);
      // Not by returning: to destroy the server waits for its threads, and one may be in a plugin
      // or a disk call that never ends. What was acknowledged is on the disk, as after SIGKILL.
      _exit(tools::kFailed);
    }
    stopping_at_ms_ = tools::mono_ms();
    tools::log_line(RAFTCS_LOG_INFO, "stopping (signal again to exit immediately)");
    tools::tell_service_manager("STOPPING=1");
    try {
      server_.stop();
    } catch (const raftcs::Error&) {  // it has ended
      closed_ = true;
    }
  }

  void on_event(const raftcs::Event& event) {
    switch (event.kind()) {
      case RAFTCS_EVENT_LOG:
        tools::log_line(event.app_code(),
                        std::string(event.data().empty() ? event.text() : event.data()));
        break;
      case RAFTCS_EVENT_SERVER_STATE:
        tools::log_state(std::string(event.data()));
        check_health();
        break;
      case RAFTCS_EVENT_CLOSED:
        failure_ = event.text();
        closed_ = true;
        break;
      default:
        break;
    }
  }

  // A node whose health is bad stays up: it answers "status" and heals or waits for a restart.
  void check_health() {
    const raftcs_status_t health = server_.info().health;
    if (health == health_) return;
    health_ = health;
    if (health_ == RAFTCS_OK) {
      tools::log_line(RAFTCS_LOG_INFO, "health is good again");
    } else if (health_ == RAFTCS_ERR_BUSY) {
      tools::log_line(RAFTCS_LOG_WARNING, "health is bad: " + tools::describe(health_));
    } else if (health_ == RAFTCS_ERR_PLUGIN_FAILED) {  // also a warning, such as a held deployment
      tools::log_line(RAFTCS_LOG_ERROR, "health is bad: PLUGIN_FAILED: a service has a fault or a "
                                        "warning; see 'raftcs status'");
    } else {
      tools::log_line(RAFTCS_LOG_ERROR, "health is bad: " + tools::describe(health_));
    }
  }

  raftcs::Pump pump_;
  raftcs::Server server_;
  raftcs_status_t health_ = RAFTCS_OK;
  int64_t stopping_at_ms_ = 0;  // 0: not
  bool closed_ = false;
  std::string failure_;  // from the CLOSED event; empty after a clean stop
};

void print_ready(const raftcs::Server& server) {
  const raftcs_server_info_t info = server.info();
  std::printf("ready id=%llu client=%s peer=%s%s\n", static_cast<unsigned long long>(info.id),
              info.client_address, info.peer_address, info.witness != 0 ? " witness=1" : "");
  std::fflush(stdout);
}

// Gives what is in force now.
std::string set_log(const raftcs::Config& config) {
  const std::string level = config.get("server.log_level");
  const std::string format = config.get("server.log_format");
  tools::set_log_level(level);
  tools::set_log_format(format);
  return "level " + level + ", format " + format;
}

// What was asked for has been printed, if it could be written.
int printed() {
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return tools::kDone;
  throw Failure(tools::kFailed, "cannot write to standard output");
}

// What a start would do, on stdout. What it would warn of is no reason not to start, for an
// installation that has served so for long may ask this before each start.
int check_config(const tools::ServerOptions& options) {
  const raftcs::Config config = tools::settings_of(options);
  raftcs_error_t* error = nullptr;
  const auto print = [](uint64_t, const char* line, size_t size) {
    const bool is_warning = std::string_view(line, size).starts_with("warning: ");
    std::fprintf(is_warning ? stderr : stdout, "%.*s\n", static_cast<int>(size), line);
  };
  const raftcs_status_t status = raftcs_server_check(config.handle(), print, 0, &error);
  if (status != RAFTCS_OK) throw Failure(tools::kUsage, tools::take_error(error, status));
  return printed();
}

int serve(const tools::ServerOptions& options) {
  signal(SIGPIPE, SIG_IGN);  // a node does not die with whoever reads its log
  take_all_descriptors();
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // PID 1 may never reap what a plugin leaves behind
  // A SIGHUP that comes during the start is read behind it: some settings were read before.
  const int signals = open_signals({SIGINT, SIGTERM, SIGHUP, SIGCHLD});
  const int endings = open_signals({SIGINT, SIGTERM});
  const raftcs::Config config = tools::settings_of(options);
  set_log(config);
  Daemon daemon = tools::expect(tools::kUsage, "", [&] { return Daemon(config); });
  raftcs::Server& server = daemon.server();
  tools::expect(tools::kFailed, "could not start: ", [&] {
    const tools::EndOnSignal while_it_starts(endings);
    server.start();
  });
  print_ready(server);
  tools::tell_service_manager("READY=1");
  tools::Reload reload;
  reload.add("log", [&options] { return set_log(tools::settings_of(options)); });
  if (!config.get("security.key").empty())
    reload.add("keys", [&server] {
      tools::expect(tools::kFailed, "", [&] { server.reload(); });
      return std::string("reloaded with the allow list");
    });
  daemon.run(signals, reload);
  return tools::kDone;
}

}  // namespace

int main(int argc, char** argv) {
  tools::occupy_standard_streams();
  signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, the exit status of children would be lost
  tools::write_backtrace_on_crash();
  tools::allow_huge_pages_when_large();
  try {
    tools::ServerOptions options;
    int exit_code = tools::kDone;
    if (!tools::parse_command_line(argc, argv, options, exit_code)) return exit_code;
    tools::set_log_format(tools::log_format_of(options));
    if (options.print_settings) {
      std::fputs(tools::settings_markdown().c_str(), stdout);
      return printed();
    }
    if (options.check_config) return check_config(options);
    std::setvbuf(stdout, nullptr, _IOLBF, 0);  // for the output of in-process plugins
    return serve(options);
  } catch (const Failure& failure) {
    tools::log_failure(failure.what());
    return failure.exit_code();
  } catch (const std::exception& error) {
    tools::log_failure(error.what());
    return tools::kFailed;
  }
}
