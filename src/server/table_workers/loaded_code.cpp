// loaded_code.cpp: see loaded_code.hpp.
#include "server/table_workers/loaded_code.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <system_error>

#include "base/sha256.hpp"
#include "isolated/program.hpp"
#include "plugin/directory.hpp"
#include "server/table_workers/embedded_worker.hpp"
#include "server/table_workers/sibling_files.hpp"
#include "sys/memory_file.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/deploy/review.hpp"
#include "tables/types/index_fields.hpp"
#include "tables/worker/caller_code.hpp"
#include "tables/worker/serve.hpp"

namespace raftcs::server {
namespace {

// Without the defaults, which may be a time or a random number.
std::string table_types(const tables::Definition& definition) {
  std::string text;
  for (const tables::Table& table : definition.tables)
    text += table.name + tables::text_of(table.key) + tables::text_of(table.row);
  for (const tables::TableIndex& index : definition.indexes) text += tables::text_of(index);
  return text;
}

Status code_io_error(const char* what) {
  return {RAFTCS_ERR_PLUGIN_LOAD, what + std::generic_category().message(errno)};
}

Status code_copy_error() {
  const int error = errno;
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          "it cannot be copied to a memfd: " + std::generic_category().message(error) +
              sys::open_files_hint(error)};
}

constexpr const char* kNoExecutableCopyText =
    "this machine does not run a program from a copy in memory; set vm.memfd_noexec to 0 or 1";

Result<std::string> read_code(const sys::Descriptor& file) {
  constexpr off_t kCodeBytesMax = 1 << 30;
  struct stat status{};
  if (::fstat(file.get(), &status) != 0) return code_io_error("it cannot be read: ");
  if (status.st_size > kCodeBytesMax) return Status(RAFTCS_ERR_TOO_LARGE, "it exceeds 1 GiB");
  std::string bytes(static_cast<size_t>(status.st_size), '\0');
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t n =
        ::pread(file.get(), &bytes[done], bytes.size() - done, static_cast<off_t>(done));
    if (n < 0) return code_io_error("it cannot be read: ");
    if (n == 0) bytes.resize(done);
    done += static_cast<size_t>(n);
  }
  return bytes;
}

// A shell cannot serve tables, so a script without an attached archive starts some other file.
bool is_launcher(std::string_view content) {
  const std::string line =
      std::string(content.substr(0, std::min<size_t>(content.find('\n'), 256))) + " ";
  return line.starts_with("#!") && line.find("sh ") != std::string::npos &&
         content.find('\0') == std::string_view::npos;
}

class FileCode final : public LoadedCode {
 public:
  FileCode(const WorkerSetup& setup, const std::string& path, uint64_t memory_bytes,
           bool prefers_copy)
      : setup_(setup), path_(path), memory_bytes_(memory_bytes), prefers_copy_(prefers_copy) {}

  Status load_file() {
    stamp_ = stamp_of(path_);
    RCS_TRY(plugin::check_file(path_).status());
    file_ = std::make_unique<sys::Descriptor>(sys::open_retry(path_, O_RDONLY));
    if (file_->get() < 0) return code_io_error("it cannot be read: ");
    if (path_.ends_with(".run")) RCS_TRY(plugin::check_program(path_, file_->get()));
    RCS_ASSIGN(bytes, read_code(*file_));
    return load_bytes(bytes);
  }

  Status load_bytes(std::string_view bytes) {
    copy_.reset(sys::create_code_file(file().c_str()));
    if (copy_.get() < 0) return code_copy_error();
    for (std::string_view rest = bytes; !rest.empty();) {
      const ssize_t n = ::write(copy_.get(), rest.data(), rest.size());
      if (n < 0) return code_copy_error();
      rest.remove_prefix(static_cast<size_t>(n));
    }
    // The loader refuses a world-writable file.
    const bool is_executable = ::fchmod(copy_.get(), S_IRWXU) == 0;
    if (!is_executable && ::fchmod(copy_.get(), S_IRUSR | S_IWUSR) != 0) return code_copy_error();
    // A library is only mapped, which needs no permission to execute.
    can_run_copy_ = is_executable || !path_.ends_with(".run");
    if (!sys::seal_contents(copy_.get())) return code_copy_error();
    RCS_ASSIGN(host, isolated::find_host());
    host_ = std::move(host);
    RCS_TRY(load(file()));
    digest = sha256_hex(bytes);
    loads_modules_ = definition.loads_files || is_launcher(bytes);
    is_identified = !loads_modules_ && is_self_contained(bytes);
    return Status::ok();
  }

  std::string file() const override { return path_.substr(path_.rfind('/') + 1); }
  Result<std::string> content() const override { return read_code(copy_); }

 private:
  // Code that cannot run from a copy needs files beside it. A script's binding checks its source.
  bool is_self_contained(std::string_view bytes) {
    if (bytes.starts_with("#!") && definition.has_old_binding) return false;
    if (prefers_copy_ || bytes.find('\0') == std::string_view::npos) return true;
    if (!path_.ends_with(".run")) return false;
    if (const auto data =
            bytes.starts_with("#!") ? std::nullopt : named_sibling_file(path_, bytes)) {
      definition.warnings.push_back("it may read " + *data +
                                    " in the plugins directory, so its deployments are "
                                    "unprotected. Embed that file, or move it elsewhere");
      return false;
    }
    if (!can_run_copy_) {
      definition.warnings.push_back(std::string("its deployments are unprotected, because ") +
                                    kNoExecutableCopyText);
      return false;
    }
    const auto trial = spawn_from(copy_);
    return trial && (*trial)->await_hello([this] { return !is_replaced(); }).is_ok();
  }

  bool is_replaced() const override {
    if (file_ == nullptr) return false;
    const std::optional<FileStamp> now = stamp_of(path_);
    return now != stamp_ &&
           (!now || !stamp_ || now->mark != stamp_->mark || digest_of_file(path_) != digest);
  }
  Result<std::unique_ptr<StartingWorker>> spawn() override {
    if (!prefers_copy_ && !is_replaced()) return spawn_from(*file_);
    if (loads_modules_ && is_replaced() && digest_of_file(path_) != digest)
      return Status(RAFTCS_ERR_PLUGIN_LOAD,
                    "its file was replaced, and the old file must not run with new modules. "
                    "Deploy usable code, or restore the old files");
    if (can_run_copy_) return spawn_from(copy_);
    if (file_ != nullptr) {  // a rename leaves the open file intact
      RCS_ASSIGN(bytes, read_code(*file_));
      if (sha256_hex(bytes) == digest) return spawn_from(*file_);
    }
    return Status(RAFTCS_ERR_RESOURCE_LIMIT, kNoExecutableCopyText);
  }
  Result<std::unique_ptr<StartingWorker>> spawn_from(const sys::Descriptor& source) {
    return LinkedWorker::start(setup_,
                               {host_, std::string(tables::kWorkerAddress), path_,
                                std::to_string(::getpid()), std::to_string(memory_bytes_)},
                               source.get(), memory_bytes_);
  }

  const WorkerSetup setup_;
  const std::string path_;
  const uint64_t memory_bytes_;
  const bool prefers_copy_;
  sys::Descriptor copy_{-1};
  bool can_run_copy_ = false, loads_modules_ = false;
  std::unique_ptr<sys::Descriptor> file_;  // null if the code came from the data directory
  std::optional<FileStamp> stamp_;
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

std::optional<FileStamp> stamp_of(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0) return std::nullopt;
  return FileStamp{{file.st_dev, file.st_ino, static_cast<uint64_t>(file.st_size),
                    file.st_mtim.tv_sec, file.st_mtim.tv_nsec},
                   file.st_ctim.tv_sec,
                   file.st_ctim.tv_nsec};
}

Result<std::string> read_code_file(const std::string& path) {
  return read_code(sys::Descriptor(sys::open_retry(path, O_RDONLY | O_NONBLOCK)));
}

std::string digest_of_file(const std::string& path) {
  const Result<std::string> bytes = read_code_file(path);
  return bytes ? sha256_hex(*bytes) : "";
}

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
  const bool was_replaced = is_replaced();
  Result<std::unique_ptr<StartingWorker>> worker = spawn();
  const Result<tables::Hello> hello =
      worker ? (*worker)->await_hello([] { return true; }) : worker.status();
  if (!was_replaced && is_replaced()) return start_worker();  // it may have read the new file
  if (!hello) return hello.status().with_context("a worker of " + label + " did not start");
  RCS_ASSIGN(parsed, tables::parse_definition(hello->definition));
  if (tables::declarations_id(parsed) == tables::declarations_id(definition))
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
    RCS_TRY(code->load_file());
    return std::shared_ptr<LoadedCode>(code);
  };
  // The next start would refuse the same links.
  RCS_TRY(plugin::resolve_plugin_file(path).status().with_context(name + " does not load"));
  Result<std::shared_ptr<LoadedCode>> code = load(!is_program);
  if (!code && !is_program) code = load(false);
  if (code) return code;
  return code.status().with_context(name + " does not load");
}

Result<std::shared_ptr<LoadedCode>> load_code_copy(const WorkerSetup& setup,
                                                   const std::string& path,
                                                   std::string_view content,
                                                   uint64_t memory_bytes) {
  const auto code = std::make_shared<FileCode>(setup, path, memory_bytes, true);
  RCS_TRY(code->load_bytes(content));
  return std::shared_ptr<LoadedCode>(code);
}

Result<std::shared_ptr<LoadedCode>> load_embedded_code(const WorkerSetup& setup,
                                                       const raftcs_sm_type_t& type,
                                                       const std::string& version,
                                                       const std::string& build_id,
                                                       const std::string& notes) {
  const auto code = std::make_shared<EmbeddedCode>(setup, type, version, notes);
  RCS_TRY(code->load("the code in the node's process"));
  code->is_embedded = true;
  code->is_identified = !build_id.empty();
  if (code->is_identified) code->label += ", build " + build_id;
  // The digest must not depend on the feature level.
  code->digest = sha256_hex(
      code->is_identified
          ? build_id
          : version +
                tables::review_deployment({}, {}, code->definition, rsm::kLevelFloor).interface);
  code->for_callers = tables::CallerCode::of(type);
  code->allows_concurrent_queries = code->for_callers != nullptr;
  return std::shared_ptr<LoadedCode>(code);
}

}  // namespace raftcs::server
