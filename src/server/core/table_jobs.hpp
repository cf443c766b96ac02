// table_jobs.hpp: what the core asks of the workers of table services, and what comes back.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "tables/scheduler/run_counts.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::server {

struct OpenTables {  // load the type's code now, and whenever its file changes
  std::string type;
};
struct CloseTables {};  // the service was dropped
struct KeepCode {       // gets a CodeKept
  uint64_t token = 0;
  uint64_t number = 0;  // of the active deployment
  std::string digest{};
  std::shared_ptr<tables::Code> code{};  // to copy into the data directory; null: load that copy
  std::string label{};                   // of that deployment; it begins with its file's name
  bool is_restored = false;              // that deployment comes from another cluster
  bool wants_copy = true;                // false: only find the file that the label names
};
struct CheckCode {  // gets a CodeChecked, unless a later one replaces it
  uint64_t check = 0;
};
struct RunTables {  // a worker has one at a time, and each gets a TablesRan
  uint64_t epoch = 0;
  tables::BatchJob job;
};
struct ProbeWorker {  // gets a WorkerProbed at once, even if the worker hangs
  tables::WorkerId worker = 0;
};
struct TableJob {
  ServiceNum service;
  std::variant<OpenTables, CloseTables, KeepCode, RunTables, ProbeWorker, CheckCode> what;
};

// In place, because g++ 12 warns wrongly about moving the variant.
template <class What>
void add_table_job(std::vector<TableJob>* jobs, ServiceNum service, What what) {
  TableJob& job = jobs->emplace_back();
  job.service = service;
  job.what.emplace<What>(std::move(what));
}

struct CodeLoaded {
  std::shared_ptr<tables::Code> code;  // null: see `status`
  Status status{};
  std::string digest{};  // of the file that did not load
};
struct CodeLoading {};  // the file has changed, and a CodeLoaded follows
struct CodeFiles {
  std::string watched{};
  std::vector<std::string> rivals{};  // other files that offer the type
  std::string others{};               // see describe_other_files()
  bool operator==(const CodeFiles&) const = default;
};
struct CodeKept {
  uint64_t token = 0;
  Status status{};
  std::shared_ptr<tables::Code> code{};
};
struct CodeChecked {  // the last CodeLoaded is about the file as it is now
  uint64_t check = 0;
};
using CodeEvent = std::variant<CodeLoaded, CodeLoading, CodeFiles, CodeKept, CodeChecked>;

struct TablesRan {
  uint64_t epoch = 0;
  tables::WorkerId worker = 0;
  tables::BatchResult result;
};
struct WorkerProbed {
  tables::WorkerId worker = 0;
  std::optional<size_t> running_call{};  // its place in the batch
};
struct LateError {};  // code in a worker has failed outside of a call
struct WorkerProcess {
  ServiceNum service{};
  int pid = 0;
  std::optional<tables::WorkerRole> role{};  // none: its code has loaded, but does not run yet
  uint64_t memory_bytes = 0;                 // private memory, so without the tables
};
struct WorkerLost {
  WorkerProcess worker{};
  std::string how{};             // "was killed by signal 9 (Killed)"
  bool may_lack_memory = false;  // it was killed at its limit, or from outside
};
struct TableDone {
  ServiceNum service;
  std::variant<CodeEvent, TablesRan, WorkerProbed, LateError, WorkerLost> what;
};

}  // namespace raftcs::server
