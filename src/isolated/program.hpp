// program.hpp: a state machine's process and its IPC channel.
//
// Started by raftcs-plugin-host, which ties the process's lifetime to the starting thread.
// The process is killed on any fault, including a timeout. All calls then fail
// with a message that says whether it terminated by itself (kEndedItself) or was killed externally
// (kEndedByOthers), as by an administrator or the OOM killer. Its stdout and stderr are logged the
// next time a caller waits for it.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "isolated/program_output.hpp"
#include "isolated/shared_activity.hpp"
#include "net/ipc_channel.hpp"
#include "plugin/loader.hpp"
#include "sys/child_process.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {

class Program;
using Say = std::function<void(int level, std::string_view text)>;  // raftcs_log_level

// What is run, and how. The file stays the one that was opened, whatever takes its name.
struct Launch {
  std::string path, name;  // name: the last part of the path
  std::shared_ptr<sys::Descriptor> file;
  plugin::FileMark mark;
  std::string host;                  // the program raftcs-plugin-host
  DurationNs timeout_ns = 0;         // of everything that is asked of it
  DurationNs call_timeout_ns = 0;    // of what services ask; 0: the same
  DurationNs blocking_query_ns = 0;  // see Options; 0: no limit
  uint64_t memory_bytes = 0;         // 0: as much as there is
  // Optional. Polled while a call waits; once it is true, the call fails with kEndedByOthers.
  std::function<bool()> is_cancelled;
  std::function<void(bool is_stopped)> on_stopped;  // optional; see rsm::Supervision
  // If set, instances run inside this process, and there is no file.
  std::function<Result<std::unique_ptr<Program>>(const Launch&, Say)> start_embedded;
  // Nobody has written to it since it was loaded: what is run again must be the same code.
  Status check_file() const;
  // The path still leads to it: then it is run by that name, and finds what lies beside it.
  bool is_named() const;
  bool is_program() const { return name.ends_with(".run"); }  // else raftcs-plugin-host loads it
};

constexpr raftcs_status_t kEndedItself = RAFTCS_ERR_CLOSED;
constexpr raftcs_status_t kEndedByOthers = RAFTCS_ERR_CANCELLED;

struct Word {
  Bytes frame;  // what the message points into
  wire::ProgramMessage message;
};

class Program {
 public:
  // With the first word of it, which is a ProgramHello. An embedded program sends none.
  static Result<std::unique_ptr<Program>> start(const Launch& launch, Say say, Word* hello);

  virtual ~Program() = default;

  virtual Status send(const Bytes& frame) = 0;
  // The next one that wants something. 0: as for everything.
  virtual Result<Word> receive(DurationNs timeout_ns = 0) = 0;
  // How it ended while nothing was asked of it; empty: it runs.
  virtual std::string how_it_has_ended() = 0;
  virtual int end_fd() const = 0;  // readable once it has exited; -1: not available
  // Of its state files, if it has any.
  virtual const std::shared_ptr<files::Activity>& activity() const = 0;

 protected:
  static constexpr DurationNs kCancelPollNs = 100 * kNsPerMs;
};

class ProcessProgram final : public Program {
 public:
  Status send(const Bytes& frame) override;
  Result<Word> receive(DurationNs timeout_ns = 0) override;
  std::string how_it_has_ended() override {
    return process_->has_ended() ? ended().text() : std::string();
  }
  int end_fd() const override { return process_->end_fd(); }
  const std::shared_ptr<files::Activity>& activity() const override { return activity_; }

 private:
  friend class Program;
  ProcessProgram(const Launch& launch, Say say, std::unique_ptr<sys::ChildProcess> process,
                 net::IpcChannel line, std::shared_ptr<files::Activity> activity)
      : name_(launch.name),
        timeout_ns_(launch.timeout_ns),
        is_cancelled_(launch.is_cancelled),
        say_(std::move(say)),
        process_(std::move(process)),
        line_(std::move(line)),
        activity_(std::move(activity)) {}
  void pass_on_output();
  Status end(const std::string& why);
  Status ended();

  const std::string name_;
  const DurationNs timeout_ns_;
  const std::function<bool()> is_cancelled_;
  const Say say_;
  std::unique_ptr<sys::ChildProcess> process_;
  net::IpcChannel line_;
  std::shared_ptr<files::Activity> activity_;
  ProgramOutput output_{
      [this](const std::string& text) { say_(RAFTCS_LOG_INFO, name_ + " says: " + text); }};
  bool has_output_ = true;  // it has not closed it
};

// Where raftcs-plugin-host is: beside this program, in the bin folder beside the library's, or in
// PATH.
Result<std::string> find_host();

}  // namespace raftcs::isolated
