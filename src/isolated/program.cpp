// program.cpp: see program.hpp.
#include "isolated/program.hpp"

#include <dlfcn.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "plugin/embedded_type.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {
namespace {

namespace fs = std::filesystem;

constexpr char kHostName[] = "raftcs-plugin-host";
constexpr DurationNs kEndingNs = kNsPerSecond;
// Another member leads meanwhile, and continuing the process is cheaper than a restore.
constexpr DurationNs kReportedStopNs = 15 * kNsPerSecond;

bool is_program(const fs::path& path) { return ::access(path.c_str(), X_OK) == 0; }

const fs::path& library_folder() {
  // Never destroyed, because a node may still run during exit.
  static const auto* const folder = [] {
    Dl_info library{};
    if (::dladdr(reinterpret_cast<const void*>(&find_host), &library) == 0) return new fs::path;
    std::error_code error;
    return new fs::path(fs::canonical(library.dli_fname, error).parent_path());
  }();
  return *folder;
}

// The library may have been loaded by a relative path, which a chdir would invalidate.
[[gnu::constructor]] void note_library_folder() { library_folder(); }

}  // namespace

Result<std::string> find_host() {
  std::vector<fs::path> folders{fs::path(plugin::executable_path()).parent_path()};
  if (const fs::path& folder = library_folder(); !folder.empty()) {
    folders.push_back(folder / "bin");
    folders.push_back(folder.parent_path() / "bin");
  }
  const char* path = std::getenv("PATH");
  for (std::string_view rest = path == nullptr ? "/usr/local/bin:/usr/bin" : path; !rest.empty();) {
    const std::string_view folder = rest.substr(0, rest.find(':'));
    if (!folder.empty() && folder[0] == '/') folders.emplace_back(folder);
    rest.remove_prefix(std::min(rest.size(), folder.size() + 1));
  }
  for (const fs::path& folder : folders)
    if (!folder.empty() && is_program(folder / kHostName)) return (folder / kHostName).string();
  return Status(RAFTCS_ERR_PLUGIN_LOAD,
                std::string("the program ") + kHostName +
                    " is required, but is neither in this program's directory nor in PATH");
}

Status Launch::check_file() const {
  const auto now = plugin::mark_of(*file);
  if (now && *now == mark) return Status::ok();
  return {RAFTCS_ERR_PLUGIN_FAILED,
          "the file " + name +
              " was modified after it had been loaded, so it cannot be run again; rename files "
              "over old ones, and restart the node"};
}

bool Launch::is_named() const { return plugin::mark_of(path) == mark; }

Result<std::unique_ptr<Program>> Program::start(const Launch& launch, LogLineFn say,
                                                ReceivedMessage* hello) {
  if (launch.start_embedded) return launch.start_embedded(launch, std::move(say));
  RCS_TRY(launch.check_file());
  const bool was_named = launch.is_named();
  using Kind = net::IpcChannel::Kind;
  RCS_ASSIGN(line, net::IpcChannel::listen(launch.is_program() ? Kind::kEither : Kind::kStream));
  sys::Descriptor memory(-1);
  auto activity = create_activity(&memory);
  sys::ChildLimits limits{launch.memory_bytes};
  if (launch.on_stopped) limits = {launch.memory_bytes, kReportedStopNs, launch.on_stopped};
  const std::vector<std::string> arguments{launch.host, line.address(), launch.path,
                                           std::to_string(::getpid()),
                                           std::to_string(launch.memory_bytes)};
  RCS_ASSIGN(process,
             sys::ChildProcess::start(arguments, launch.file->get(), memory.get(), limits));
  std::unique_ptr<ProcessProgram> program(new ProcessProgram(
      launch, std::move(say), std::move(process), std::move(line), std::move(activity)));
  RCS_ASSIGN(word, program->receive());
  program->ipc_.unlink_address();
  if (was_named && !launch.is_named())  // the new file may be the one that runs
    return Status(kProcessKilled, program->end("started while its file was being replaced").text());
  const auto* said = std::get_if<wire::ProgramHello>(&word.message);
  if (said == nullptr) return program->end("did not send hello as its first message");
  if (said->protocol != wire::kProgramProtocol)
    return program->end("speaks version " + std::to_string(said->protocol) +
                        " of the protocol, this node speaks version " +
                        std::to_string(wire::kProgramProtocol));
  *hello = std::move(word);
  return std::unique_ptr<Program>(std::move(program));
}

void ProcessProgram::pass_on_output() {
  has_output_ = has_output_ && read_output(process_->output_fd(), &output_);
}

Status ProcessProgram::end(const std::string& why) {
  process_->end();
  pass_on_output();
  output_.end_line();
  return {kProcessExited, "the plugin process " + why};
}

Status ProcessProgram::ended() {
  const Status status = end(process_->how_it_ended());
  if (process_->was_killed_externally()) return {kProcessKilled, status.text()};
  return {status.code(), status.text() + output_.summary()};
}

// An exiting process closes its channel just before it exits, so a failed send waits for the exit.
Status ProcessProgram::send(const Bytes& frame) {
  if (ipc_.send(frame, static_cast<int>(timeout_ns_ / kNsPerMs)).is_ok()) return Status::ok();
  net::Poller poller;
  poller.add(process_->end_fd());
  poller.wait(sys::mono_now() + kEndingNs);
  return process_->has_ended() ? ended() : end("closed its IPC channel or does not read it");
}

Result<ReceivedMessage> ProcessProgram::receive(DurationNs timeout_ns) {
  if (timeout_ns == 0) timeout_ns = timeout_ns_;
  Mono until = sys::mono_now() + timeout_ns;
  uint64_t heartbeats = activity()->heartbeats;
  net::Poller poller;
  for (bool has_waited = false;; has_waited = true) {
    ReceivedMessage word;
    while (ipc_.receive(&word.frame)) {
      auto message = wire::decode_program(word.frame);
      if (!message) return end("sent a malformed message: " + message.status().text());
      if (const auto* log = std::get_if<wire::ProgramLog>(&*message)) {
        log_line_(log->level, log->text);
        continue;
      }
      word.message = std::move(*message);
      if (std::holds_alternative<wire::ProgramPost>(word.message)) return word;
      pass_on_output();  // otherwise it would be logged only in the next call
      if (!process_->fits_in_memory()) return ended();
      return word;
    }
    if (has_waited) {  // output or EOF would end the first wait at once
      pass_on_output();
      if (process_->has_ended()) return ended();
      if (is_cancelled_ && is_cancelled_())
        return Status(kProcessKilled, end("was killed because the call was cancelled").text());
    }
    const Mono now = sys::mono_now();
    if (const uint64_t seen = activity()->heartbeats; std::exchange(heartbeats, seen) != seen)
      until = now + timeout_ns;
    if (now >= until)
      return end("was killed because it had not answered for " +
                 std::to_string(timeout_ns / kNsPerMs) + " ms");
    poller.clear();
    ipc_.watch(&poller);
    if (has_output_) poller.add(process_->output_fd());
    poller.add(process_->end_fd());
    poller.wait(std::min(until, now + kCancelPollNs));
  }
}

}  // namespace raftcs::isolated
