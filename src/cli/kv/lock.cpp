// lock.cpp: `raftcs lock NAME -- COMMAND`: runs a program while it holds a lock of the kv service.
//
// The lock belongs to the session. So the program is stopped when the session is about to expire,
// before anyone else can get the lock. The lock is released only when all of the program's
// processes have exited. A machine that was suspended can still be too late: the fencing token
// covers that.
#include <signal.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "cli/context.hpp"
#include "cli/process/job.hpp"
#include "cli/process/supervised_command.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

// Beside the program's own exit code.
constexpr int kNotInTime = 124;  // the exit code of timeout(1)
constexpr int kLockLost = 125;

constexpr int64_t kLookMs = 20;

struct LockOptions {
  std::string service = "kv";
  std::string name;
  std::vector<std::string> command;
  std::optional<double> wait_seconds;
  int64_t session_timeout_ms = 10'000;
};

volatile sig_atomic_t g_signal = 0;  // the last signal that is not forwarded yet

void catch_signals() {
  struct sigaction action{};
  action.sa_handler = [](int number) { g_signal = number; };
  for (int each : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) {
    struct sigaction before{};
    sigaction(each, nullptr, &before);
    if (before.sa_handler != SIG_IGN) sigaction(each, &action, nullptr);  // nohup ignores it
  }
}

class Holder {
 public:
  Holder(const Context& context, const LockOptions& lock, bool behind_job)
      : lock_(lock),
        behind_job_(behind_job),
        session_(context.endpoint_list(), context.timeout_ms,
                 {"client.session_timeout_ms=" + std::to_string(lock.session_timeout_ms)}) {}

  int run() {
    session_.open();
    const int64_t end_ms = lock_.wait_seconds
                               ? mono_ms() + static_cast<int64_t>(*lock_.wait_seconds * 1000)
                               : INT64_MAX;
    int64_t fence = ask();
    while (fence == 0) {
      if (g_signal != 0) return 128 + g_signal;
      if (mono_ms() >= end_ms) {
        std::fprintf(stderr, "raftcs: another session holds the lock \"%s\"\n", name().c_str());
        return kNotInTime;
      }
      if (look(std::min<int64_t>(200, end_ms - mono_ms()))) fence = ask();
    }
    return run_command(fence);
  }

 private:
  std::string name() const { return tsv_escape(lock_.name); }

  // Returns the fencing token, or 0 if an event has to come first.
  int64_t ask() {
    for (;;) {
      const auto step = recipe_.next(session_.client().info().sessions_lost);
      if (step.next != RAFTCS_KV_STEP_COMMAND) return static_cast<int64_t>(step.number);
      const raftcs::Event reply = session_.submit(lock_.service, step.data_view());
      if (reply.status() == RAFTCS_ERR_SESSION_EXPIRED) return 0;  // SESSION_LOST follows
      answer(reply);
    }
  }

  void answer(const raftcs::Event& reply) {
    expect_ok(reply, "lock");
    if (reply.app_code() == RAFTCS_KV_CODE_MALFORMED) {
      throw Failure(kFailed, "the service \"" + lock_.service +
                                 "\" has no locks before version 2: raftcs service upgrade " +
                                 lock_.service);
    }
    if (reply.app_code() != 0)
      throw Failure(kFailed,
                    "lock \"" + name() + "\": " + raftcs::KvError::sentence(reply.app_code()));
    raftcs::detail::check(recipe_.answer(0, reply.data()));
  }

  // True: something has happened that may have changed who holds the lock.
  bool look(int64_t timeout_ms) {
    const std::optional<raftcs::Event> event = session_.next(timeout_ms);
    if (!event) return false;
    if (event->kind() == RAFTCS_EVENT_CLIENT_STATE) {
      const Json state = Json::parse(event->data(), nullptr, false);
      at_risk_ = state.is_object() && state.value("at_risk", false);
    }
    if (event->kind() == RAFTCS_EVENT_SESSION_LOST) {
      lost_ = true;
      recipe_.lost();
      if (!holds_) {  // the place in the queue went with it
        session_.begin();
        return true;
      }
    }
    if (event->kind() != RAFTCS_EVENT_SERVER_REQUEST) return false;
    recipe_.heard(event->data());
    return true;
  }

  int run_command(int64_t fence) {
    holds_ = true;
    lost_ = at_risk_ = false;
    setenv("RAFTCS_LOCK", lock_.name.c_str(), 1);
    setenv("RAFTCS_FENCE", std::to_string(fence).c_str(), 1);
    if (behind_job_) signal(SIGTSTP, SIG_IGN);  // keep the lock while it is suspended
    SupervisedCommand command(lock_.command);
    while (command.running()) {
      look(kLookMs);
      if (const int signal = g_signal; signal != 0) {
        g_signal = 0;
        command.send(signal);
      }
      if (!lost_ && !at_risk_) continue;
      std::fprintf(stderr, "raftcs: the lock \"%s\" %s; terminating the command\n", name().c_str(),
                   lost_ ? "is lost" : "may be lost soon, as the cluster does not answer");
      // At risk is the last 15 % of the session's time.
      command.end(lost_ ? 0 : lock_.session_timeout_ms / 20);
      return kLockLost;
    }
    // A failure needs no message: the end of the session releases the lock too.
    session_.submit(lock_.service, raftcs::pack("unlock", lock_.name, fence));
    return command.exit_code();
  }

  const LockOptions& lock_;
  const bool behind_job_;
  Session session_;
  raftcs::detail::Recipe recipe_ = raftcs::detail::Recipe::lock(lock_.name);
  bool holds_ = false;
  bool lost_ = false;
  bool at_risk_ = false;
};

}  // namespace

void add_lock_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("lock", "run a program while it holds a lock");
  command->footer(
      "Exit codes: the program's; 124 if the wait timed out; 125 if the lock was lost.\n"
      "The fencing token is in RAFTCS_FENCE.");
  auto lock = std::make_shared<LockOptions>();
  command->add_option("-s,--service", lock->service, "name of the kv service");
  command->add_option("--wait", lock->wait_seconds, "maximum wait for the lock; 0: do not wait")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e9));
  add_number(command, "--session-timeout", lock->session_timeout_ms,
             "release the lock after this long without contact")
      ->type_name("MS")
      ->check(CLI::Range(1, 86'400'000));
  command->add_option("NAME", lock->name, "name of the lock")->required();
  command->add_option("COMMAND", lock->command, "the program to run, after --")->required();
  command->callback([&context, lock] {
    context.action = [&context, lock] {
      const bool in_terminal = isatty(STDIN_FILENO) != 0;
      if (in_terminal) fork_behind_shell_job();
      catch_signals();
      return Holder(context, *lock, in_terminal).run();
    };
  });
}

}  // namespace tools
