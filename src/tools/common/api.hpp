// api.hpp: what the command-line programs share on top of the C++ client: failures as exceptions
// that carry an exit code, and a session that says why there is none.
//
// Nothing here knows more than the public headers. Programs catch Failure once, in main, print
// its sentence on stderr and end with its code.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs.hpp"

namespace tools {

// The lowest feature level that is supported. Only a leader of release 0.10 serves below it.
constexpr uint32_t kLowestLevel = 12;

// Exit codes of every program; scripts rely on them (docs/operate/command-line.md).
enum ExitCode : int {
  kDone = 0,
  kFailed = 1,       // definitely failed: nothing happened, or the answer is "no"
  kUsage = 2,        // command line or settings
  kUnknown = 3,      // the command may have happened, at most once
  kUnavailable = 4,  // no server took it; nothing happened
};

class Failure : public std::runtime_error {
 public:
  Failure(int exit_code, const std::string& text)
      : std::runtime_error(text), exit_code_(exit_code) {}
  int exit_code() const { return exit_code_; }

 private:
  int exit_code_;
};

// A server refused what this key may not do. Neither a retry nor another option helps.
class Denied : public Failure {
 public:
  using Failure::Failure;
};

// A server refuses connections with this key, or without one. Waiting does not help.
class HandshakeRefused : public Failure {
 public:
  using Failure::Failure;
};

// "NOT_LEADER: the sentence"
std::string describe(raftcs_status_t status, std::string_view text = {});
// Takes the error (may be NULL) and gives its sentence, or the status' own.
std::string take_error(raftcs_error_t* error, raftcs_status_t status);
// What the library does not accept ends the program with this code, and this before the sentence.
template <class Call>
auto expect(int exit_code, const std::string& what, const Call& call) {
  try {
    return call();
  } catch (const raftcs::Error& error) {
    throw Failure(exit_code, what + std::string(error.text()));
  }
}

// The exit code that an ended operation stands for, without looking at its app_code.
int exit_code_of(raftcs_status_t status, raftcs::Outcome outcome);
// The exit code of a call that was refused before anything was sent.
int exit_code_of_refusal(raftcs_status_t status);
[[noreturn]] void fail(const std::string& what, raftcs_status_t status, raftcs::Outcome outcome,
                       std::string_view text);
// Throws Failure with the right code unless the event's status is OK.
void expect_ok(const raftcs::Event& event, const std::string& what);

void set(raftcs::Config& config, const std::string& name, const std::string& value);
void load_file(raftcs::Config& config, const std::string& path);
// "key=value", as given to --set. Only check_pairs() can report the position of a malformed one.
void check_pairs(const std::vector<std::string>& pairs);
void set_pair(raftcs::Config& config, const std::string& pair);
// For all clients made from now on, and the programs that are started; what is empty is said by
// RAFTCS_KEY, RAFTCS_SERVER_KEY and RAFTCS_STAGE.
void use_keys(const std::string& key, const std::string& server_keys, const std::string& stage);
void use_reads(const std::string& where);  // likewise: client.reads, or RAFTCS_READS
void set_keys(raftcs::Config& config);

// "h:1, tcp://k:2" -> {"tcp://h:1", "tcp://k:2"}; throws Failure(kUsage) when none is left.
std::vector<std::string> parse_endpoints(const std::string& text);
std::string join(const std::vector<std::string>& parts, std::string_view separator);

// The settings of a client of these programs; others than these two come as key=value pairs.
raftcs::Config client_config(const std::vector<std::string>& endpoints, int64_t timeout_ms,
                             const std::vector<std::string>& settings = {});
// Waits for the session of a client that is open; Failure(kUnavailable) after the timeout.
void wait_connected(raftcs::Client& client, const std::vector<std::string>& endpoints,
                    int64_t timeout_ms);

// How new the answer to a query has to be.
struct Freshness {
  bool stale = false;
  int64_t max_age_ms = 0;
  uint64_t min_index = 0;
  bool needs_leader() const { return !stale && max_age_ms == 0 && min_index == 0; }
};

// A client, for programs that do one thing after another. The timeout is for what is waited between
// two answers: to find the leader takes away from the time of the first one.
class Session {
 public:
  Session(const std::vector<std::string>& endpoints, int64_t timeout_ms,
          const std::vector<std::string>& settings = {});

  void open();   // and waits until connected
  void begin();  // opens only
  // For queries: those that need no leader wait for no session.
  void open_for(const Freshness& fresh);
  // `name`: under which the command runs once; empty: it has none. `same`: see raftcs::CallOptions.
  raftcs::Event submit(const std::string& service, std::string_view command,
                       const std::string& name = {}, const std::optional<std::string>& same = {});
  raftcs::Event query(const std::string& service, std::string_view query,
                      const Freshness& fresh = {});
  raftcs::Event admin(const std::string& endpoint, const std::string& verb,
                      const std::string& args = "{}");
  // What comes by itself. Nothing: it took too long.
  std::optional<raftcs::Event> next(int64_t timeout_ms);

  raftcs::Client& client() { return client_; }
  int64_t timeout_ms() const { return timeout_ms_; }

 private:
  using Ask = std::function<raftcs::Event(const raftcs::CallOptions&)>;
  raftcs::Event wait_for_answer(const std::string& what, bool stale, const Ask& ask);
  int64_t timeout_ms_;
  int64_t waited_ms_ = 0;  // since the last answer
  bool opened_ = false;
  std::vector<std::string> endpoints_;
  raftcs::Pump pump_;
  raftcs::Client client_;
};

// Connections close with a process's last client. While this object lives, they outlast each
// Session, so that a command of several steps connects to a distant cluster only once.
class KeptConnections {
 public:
  KeptConnections();
  ~KeptConnections();
  KeptConnections(const KeptConnections&) = delete;
  KeptConnections& operator=(const KeptConnections&) = delete;

 private:
  friend class Session;
  std::once_flag once_;
  std::optional<raftcs::Pump> pump_;
  std::optional<raftcs::Client> client_;  // created with the first Session, and never opened
};

// Whether an admin call has spent its time on a handshake that progresses, so that a retry helps.
bool was_still_connecting(const raftcs::Event& reply);

int64_t mono_ms();
// Of this program and of the library that it found: "0.4.0 (libraftcs 0.4.0, commit 0123456789ab)".
std::string version_text();
uint64_t mono_ns();

}  // namespace tools
