// loader.cpp: see loader.hpp.
#include "isolated/loader.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "isolated/types.hpp"
#include "plugin/descriptor.hpp"
#include "plugin/directory.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {
namespace {

constexpr DurationNs kPauseNs = kNsPerSecond, kPauseMaxNs = 60 * kNsPerSecond;
constexpr DurationNs kInspectMinNs = 5 * kNsPerSecond;
constexpr int kPausePerTimeSpent = 20;  // a hanging file blocks the rescan on each try

bool ends_with(const std::string& text, std::string_view end) {
  return text.size() > end.size() && text.compare(text.size() - end.size(), end.size(), end) == 0;
}

// Returns whether a failed start is the plugin file's fault. It is not if the host program does not
// work here, or cannot link the file, which may need symbols of an embedding program.
bool reaches_plugin_code(const Launch& launch) {
  const auto probe = sys::ChildProcess::start(
      {launch.host, "--probe", launch.path, std::to_string(::getpid()), "0"}, launch.file->get());
  if (!probe) return false;
  net::Poller poller;
  poller.add((*probe)->end_fd());
  for (const Mono until = sys::mono_now() + kInspectMinNs; !(*probe)->has_ended();) {
    if (sys::mono_now() >= until) return true;
    poller.wait(until);
  }
  char output[4096];
  const ssize_t size = ::read((*probe)->output_fd(), output, sizeof output);
  return size > 0 && output[size - 1] == '+';  // see probe() in raftcs-plugin-host
}

}  // namespace

bool Loader::takes(const std::string& file) const {
  if (ends_with(file, ".run")) return true;
  return ends_with(file, ".so") &&
         std::any_of(options_.files.begin(), options_.files.end(),
                     [&](const std::string& name) { return name == "*" || name == file; });
}

Result<plugin::LoadedPlugin> Loader::load(const std::string& path, const raftcs_host_t* host,
                                          const plugin::AcceptType& accept,
                                          std::shared_ptr<sys::Descriptor> opened) {
  return load_for(Purpose::run, path, host, accept, std::move(opened));
}

Result<plugin::LoadedPlugin> Loader::inspect(const std::string& path, const raftcs_host_t* host,
                                             const plugin::AcceptType& accept,
                                             std::shared_ptr<sys::Descriptor> opened) {
  return load_for(Purpose::inspect, path, host, accept, std::move(opened));
}

Result<plugin::LoadedPlugin> Loader::load_for(Purpose purpose, const std::string& path,
                                              const raftcs_host_t* host,
                                              const plugin::AcceptType& accept,
                                              std::shared_ptr<sys::Descriptor> opened) {
  RCS_ASSIGN(mark, opened ? plugin::check_file(*opened) : plugin::check_file(path));
  plugin::RefusedFiles::Refusal refused = refused_.last(path);
  if (refused.mark == mark && sys::mono_now() < refused.again) return refused.why;
  const Mono begun = sys::mono_now();
  Result<plugin::LoadedPlugin> loaded = run(purpose, path, mark, host, accept, std::move(opened));
  if (loaded || loaded.status().code() == RAFTCS_ERR_UNSUPPORTED) {
    refused_.erase(path);
    return loaded;
  }
  const bool changed = refused.mark != mark;
  refused.mark = mark;
  refused.why = loaded.status();
  refused.pause_ns = changed ? kPauseNs : std::min(2 * refused.pause_ns, kPauseMaxNs);
  const Mono now = sys::mono_now();
  const bool has_hung = purpose == Purpose::inspect && now - begun >= kInspectMinNs;
  refused.again = now + (has_hung ? kPausePerTimeSpent * (now - begun) : refused.pause_ns);
  refused_.set(path, std::move(refused));
  return loaded;
}

Result<plugin::LoadedPlugin> Loader::run(Purpose purpose, const std::string& path,
                                         const plugin::FileMark& mark, const raftcs_host_t* host,
                                         const plugin::AcceptType& accept,
                                         std::shared_ptr<sys::Descriptor> opened) {
  Launch launch;
  launch.path = path;
  launch.name = path.substr(path.rfind('/') + 1);
  launch.file = opened ? std::move(opened)
                       : std::make_shared<sys::Descriptor>(sys::open_retry(path, O_RDONLY));
  if (launch.file->get() < 0)
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "it cannot be opened: " + std::string(std::strerror(errno)));
  if (ends_with(path, ".run")) RCS_TRY(plugin::check_program(path, launch.file->get()));
  launch.mark = mark;
  RCS_TRY(launch.check_file());
  RCS_ASSIGN(program, find_host());
  launch.host = std::move(program);
  launch.timeout_ns = options_.timeout_ns;
  launch.is_cancelled = [flag = is_cancelled_] { return flag->load(); };
  launch.blocking_query_ns = options_.blocking_query_ns;
  launch.memory_bytes = options_.memory_bytes;
  launch.query_channels = options_.query_channels;

  const LogLineFn say = [host](int level, std::string_view text) {
    host->log(host, level, text.data(), text.size());
  };
  ReceivedMessage word;
  const bool inspects = purpose == Purpose::inspect;
  Launch first = launch;
  if (inspects) {  // the limits of plugin processes do not apply to a file that runs in-process
    first.timeout_ns = std::max(launch.timeout_ns, kInspectMinNs);
    first.memory_bytes = 0;
  }
  const auto running = Program::start(first, say, &word);
  if (!running && inspects && running.status().code() != kProcessKilled &&
      (running.status().code() != kProcessExited || !reaches_plugin_code(launch)))
    return Status(RAFTCS_ERR_UNSUPPORTED, running.status().text());
  if (!running) return Status(RAFTCS_ERR_PLUGIN_LOAD, running.status().text());
  const auto& hello = std::get<wire::ProgramHello>(word.message);

  plugin::LoadedPlugin plugin;
  plugin.path = path;
  plugin.file = launch.name;
  plugin.mark = mark;
  plugin.name = hello.name;
  plugin.version = hello.version;
  plugin.vendor = hello.vendor;
  plugin.license = hello.license;
  if (plugin.name.empty() || plugin.version.empty() || hello.types.empty())
    return Status(RAFTCS_ERR_PLUGIN_ABI, "it has no name, no version or no state machine type");
  const auto types = std::make_shared<Types>();
  for (const wire::ProgramType& told : hello.types) {
    if (ends_with(path, ".run") && (told.flags & RAFTCS_SM_ON_DISK) != 0)
      return Status(
          RAFTCS_ERR_PLUGIN_ABI,
          "type '" + std::string(told.id) + "' wants state files, which only *.so files can have");
    if (ends_with(path, ".run") && (told.flags & RAFTCS_SM_OWN_DIRECTORY) != 0)
      return Status(RAFTCS_ERR_PLUGIN_ABI,
                    "type '" + std::string(told.id) +
                        "' wants its own directory, which only *.so files can have");
    const auto added = types->add(launch, options_.bounds, told);
    if (!added)  // too many types, which is no fault of the file
      return inspects ? Status(RAFTCS_ERR_UNSUPPORTED, added.status().text()) : added.status();
    const raftcs_sm_type_t* const type = *added;
    RCS_TRY(plugin::check_type(type));
    for (const raftcs_sm_type_t* other : plugin.types)
      if (told.id == other->id)
        return Status(RAFTCS_ERR_PLUGIN_ABI, "it offers type '" + std::string(told.id) + "' twice");
    RCS_TRY(accept(type->id));
    plugin.types.push_back(type);
  }
  plugin.apart = types;
  return plugin;
}

}  // namespace raftcs::isolated
