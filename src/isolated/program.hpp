// program.hpp: a state machine's process and its IPC channel.
//
// Started by raftcs-plugin-host, which ties the process's lifetime to the starting thread.
// The process is killed on any fault, including a timeout. All calls then fail
// with a message that says whether it terminated by itself (kProcessExited) or was killed
// externally (kProcessKilled), as by an administrator or the OOM killer. Its stdout and stderr are
// logged the next time a caller waits for it.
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
using LogLineFn = std::function<void(int level, std::string_view text)>;  // raftcs_log_level

// Describes how to start a plugin process. The file is held open, so replacing its path does not
// change which code runs.
struct Launch {
  std::string path, name;  // name: the last part of the path
  std::shared_ptr<sys::Descriptor> file;
  plugin::FileMark mark;
  std::string host;                  // the program raftcs-plugin-host
  DurationNs timeout_ns = 0;         // default time limit of a request to the process
  DurationNs call_timeout_ns = 0;    // limit for commands, queries and hooks; 0: timeout_ns
  DurationNs blocking_query_ns = 0;  // see Options; 0: no limit
  uint64_t memory_bytes = 0;         // 0: no limit
  uint32_t query_channels = 4;       // see Options
  // Optional. Polled while a call waits; once it is true, the call fails with kProcessKilled.
  std::function<bool()> is_cancelled;
  std::function<void(bool is_stopped)> on_stopped;  // optional; see rsm::Supervision
  // If set, instances run inside this process, and there is no file.
  std::function<Result<std::unique_ptr<Program>>(const Launch&, LogLineFn)> start_embedded;
  // Fails if the file was modified since it was loaded: a restart must run the same code.
  Status check_file() const;
  // Returns whether `path` still refers to the open file. If so, the file is run by that path, so
  // that it finds the other files in its directory.
  bool is_named() const;
  bool is_program() const { return name.ends_with(".run"); }  // else raftcs-plugin-host loads it
};

constexpr raftcs_status_t kProcessExited = RAFTCS_ERR_CLOSED;
constexpr raftcs_status_t kProcessKilled = RAFTCS_ERR_CANCELLED;

struct ReceivedMessage {
  Bytes frame;  // owns the bytes that `message` points into
  wire::ProgramMessage message;
};

class Program {
 public:
  // Starts the program and stores its first message, a ProgramHello, in `hello`. An embedded
  // program sends none.
  static Result<std::unique_ptr<Program>> start(const Launch& launch, LogLineFn say,
                                                ReceivedMessage* hello);

  virtual ~Program() = default;

  virtual Status send(const Bytes& frame) = 0;
  // Waits for the next message that is not a log line. A timeout of 0 means Launch::timeout_ns.
  virtual Result<ReceivedMessage> receive(DurationNs timeout_ns = 0) = 0;
  // Describes how the process exited between calls. Returns an empty string if it is running.
  virtual std::string exit_description() = 0;
  virtual int end_fd() const = 0;  // readable once it has exited; -1: not available
  // Returns the activity counters of the program's state files.
  virtual const std::shared_ptr<files::Activity>& activity() const = 0;

 protected:
  static constexpr DurationNs kCancelPollNs = 100 * kNsPerMs;
};

class ProcessProgram final : public Program {
 public:
  Status send(const Bytes& frame) override;
  Result<ReceivedMessage> receive(DurationNs timeout_ns = 0) override;
  std::string exit_description() override {
    return process_->has_ended() ? ended().text() : std::string();
  }
  int end_fd() const override { return process_->end_fd(); }
  const std::shared_ptr<files::Activity>& activity() const override { return activity_; }

 private:
  friend class Program;
  ProcessProgram(const Launch& launch, LogLineFn say, std::unique_ptr<sys::ChildProcess> process,
                 net::IpcChannel line, std::shared_ptr<files::Activity> activity)
      : name_(launch.name),
        timeout_ns_(launch.timeout_ns),
        is_cancelled_(launch.is_cancelled),
        log_line_(std::move(say)),
        process_(std::move(process)),
        ipc_(std::move(line)),
        activity_(std::move(activity)) {}
  void pass_on_output();
  Status end(const std::string& why);
  Status ended();

  const std::string name_;
  const DurationNs timeout_ns_;
  const std::function<bool()> is_cancelled_;
  const LogLineFn log_line_;
  std::unique_ptr<sys::ChildProcess> process_;
  net::IpcChannel ipc_;
  std::shared_ptr<files::Activity> activity_;
  ProgramOutput output_{
      [this](const std::string& text) { log_line_(output_.level(), name_ + " says: " + text); }};
  bool has_output_ = true;  // false once the process has closed its output
};

// Finds raftcs-plugin-host: in this program's directory, in a bin directory in or next to the
// library's directory, or in PATH.
Result<std::string> find_host();

}  // namespace raftcs::isolated
