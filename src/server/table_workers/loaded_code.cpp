// loaded_code.cpp: see loaded_code.hpp.
#include "server/table_workers/loaded_code.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <system_error>

#include "isolated/program.hpp"
#include "plugin/directory.hpp"
#include "server/table_workers/embedded_worker.hpp"
#include "sys/memory_file.hpp"
#include "tables/caller_code.hpp"
#include "tables/serve.hpp"

namespace raftcs::server {
namespace {

// Without the defaults, which may be a time or a random number.
std::string table_types(const tables::Definition& definition) {
  std::string text;
  for (const tables::Table& table : definition.tables)
    text += table.name + tables::text_of(table.key) + tables::text_of(table.row);
  return text;
}

class FileCode final : public LoadedCode {
 public:
  FileCode(const WorkerSetup& setup, const std::string& path, uint64_t memory_bytes,
           bool prefers_copy)
      : setup_(setup),
        path_(path),
        memory_bytes_(memory_bytes),
        prefers_copy_(prefers_copy),
        file_(sys::open_retry(path, O_RDONLY)),
        copy_(::memfd_create(path.substr(path.rfind('/') + 1).c_str(),
                             MFD_CLOEXEC | MFD_ALLOW_SEALING)) {}

  Status make_copy() {
    RCS_ASSIGN(mark, plugin::check_file(path_));
    mark_ = mark;
    ssize_t n = 0;
    while ((n = ::sendfile(copy_.get(), file_.get(), nullptr, 1 << 30)) > 0) continue;
    if (n < 0 || ::fchmod(copy_.get(), S_IRWXU) != 0 || !sys::seal_contents(copy_.get()))
      return {RAFTCS_ERR_PLUGIN_LOAD,
              "it cannot be read: " + std::generic_category().message(errno)};
    RCS_ASSIGN(host, isolated::find_host());
    host_ = std::move(host);
    return Status::ok();
  }

  // The messages of exec do not name these two mistakes.
  Status check_program() const {
    if (::access(path_.c_str(), X_OK) != 0)
      return {RAFTCS_ERR_PLUGIN_LOAD, "it is not executable (chmod +x)"};
    std::string head(256, '\0');
    if (::pread(copy_.get(), head.data(), head.size(), 0) < 0 || head.starts_with("\177ELF"))
      return Status::ok();
    if (!head.starts_with("#!"))
      return {RAFTCS_ERR_PLUGIN_LOAD, "it must begin with a line such as #!/usr/bin/env python3"};
    if (head.substr(0, head.find('\n')).ends_with('\r'))
      return {RAFTCS_ERR_PLUGIN_LOAD, "its first line ends with CR LF; save it with LF line ends"};
    return Status::ok();
  }

 private:
  bool is_replaced() const override { return plugin::mark_of(path_) != mark_; }
  Result<std::unique_ptr<StartingWorker>> spawn() override {
    const bool uses_copy = prefers_copy_ || is_replaced();
    return LinkedWorker::start(setup_,
                               {host_, std::string(tables::kWorkerAddress), path_,
                                std::to_string(::getpid()), std::to_string(memory_bytes_)},
                               (uses_copy ? copy_ : file_).get(), memory_bytes_);
  }

  const WorkerSetup setup_;
  const std::string path_;
  const uint64_t memory_bytes_;
  const bool prefers_copy_;
  const sys::Descriptor file_, copy_;
  plugin::FileMark mark_;
  std::string host_;
};

class EmbeddedCode final : public LoadedCode {
 public:
  EmbeddedCode(const WorkerSetup& setup, const raftcs_sm_type_t& type, const std::string& version,
               const std::string& notes)
      : setup_(setup), type_(type), version_(version), notes_(notes) {}

 private:
  Result<std::unique_ptr<StartingWorker>> spawn() override {
    return EmbeddedWorker::start(type_, version_, notes_ + std::to_string(++count_));
  }

  const WorkerSetup setup_;
  const raftcs_sm_type_t& type_;
  const std::string version_, notes_;
  std::atomic<uint64_t> count_{0};
};

}  // namespace

Status LoadedCode::load(const std::string& name) {
  for (int role = 0; role < 2; ++role) {
    RCS_ASSIGN(worker, spawn());
    spares_.push_back(std::move(worker));
  }
  for (const auto& worker : spares_) {
    RCS_ASSIGN(hello, worker->await_hello([this] { return !is_replaced(); }));
    RCS_ASSIGN(parsed, tables::parse_definition(hello.definition));
    if (worker != spares_.front() && table_types(parsed) != table_types(definition))
      return {RAFTCS_ERR_PLUGIN_LOAD, "two of its processes declare different tables"};
    definition = std::move(parsed);
    label = name + (hello.version.empty() ? "" : " (version " + hello.version + ")");
  }
  return Status::ok();
}

Result<std::unique_ptr<tables::Worker>> LoadedCode::start_worker() {
  if (const std::lock_guard lock(mutex_); !spares_.empty()) {
    std::unique_ptr<tables::Worker> spare = std::move(spares_.back());
    spares_.pop_back();
    return spare;
  }
  Result<std::unique_ptr<StartingWorker>> worker = spawn();
  const Result<tables::Hello> hello =
      worker ? (*worker)->await_hello([] { return true; }) : worker.status();
  if (!hello) return hello.status().with_context("a worker of " + label + " did not start");
  RCS_ASSIGN(parsed, tables::parse_definition(hello->definition));
  if (table_types(parsed) == table_types(definition))
    return std::unique_ptr<tables::Worker>(std::move(*worker));
  is_outdated_ = true;
  return {RAFTCS_ERR_PLUGIN_LOAD, "a file that " + label + " imports has changed; it is reloading"};
}

// A program runs under its own name, so that it finds the files beside it. A library runs from a
// copy if it can, because overwriting a mapped file would corrupt the running code.
Result<std::shared_ptr<LoadedCode>> load_code_file(const WorkerSetup& setup,
                                                   const std::string& path, uint64_t memory_bytes) {
  const std::string name = path.substr(path.rfind('/') + 1);
  const bool is_program = name.ends_with(".run");
  const auto load = [&](bool prefers_copy) -> Result<std::shared_ptr<LoadedCode>> {
    const auto code = std::make_shared<FileCode>(setup, path, memory_bytes, prefers_copy);
    RCS_TRY(code->make_copy());
    if (is_program) RCS_TRY(code->check_program());
    RCS_TRY(code->load(name));
    return std::shared_ptr<LoadedCode>(code);
  };
  // The next start would refuse the same links.
  RCS_TRY(plugin::resolve_plugin_file(path).status().with_context(name + " does not load"));
  Result<std::shared_ptr<LoadedCode>> code = load(!is_program);
  if (!code && !is_program) code = load(false);
  if (code) return code;
  return code.status().with_context(name + " does not load");
}

Result<std::shared_ptr<LoadedCode>> load_embedded_code(const WorkerSetup& setup,
                                                       const raftcs_sm_type_t& type,
                                                       const std::string& version,
                                                       const std::string& notes) {
  const auto code = std::make_shared<EmbeddedCode>(setup, type, version, notes);
  RCS_TRY(code->load("the code in the node's process"));
  code->for_callers = tables::CallerCode::of(type);
  code->allows_concurrent_queries = code->for_callers != nullptr;
  return std::shared_ptr<LoadedCode>(code);
}

}  // namespace raftcs::server
