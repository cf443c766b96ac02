// table_jobs.hpp: what the core asks of the workers of table services, and what comes back.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "tables/worker.hpp"

namespace raftcs::server {

struct OpenTables {  // load the type's code now, and whenever its file changes
  std::string type;
};
struct CloseTables {};
struct RunTables {  // a worker has one at a time, and each gets a TablesRan
  uint64_t epoch = 0;
  tables::BatchJob job;
};
struct ProbeWorker {  // gets a WorkerProbed at once, even if the worker hangs
  tables::WorkerId worker = 0;
};
struct TableJob {
  ServiceNum service;
  std::variant<OpenTables, CloseTables, RunTables, ProbeWorker> what;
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
};
struct TablesRan {
  uint64_t epoch = 0;
  tables::WorkerId worker = 0;
  tables::BatchResult result;
};
struct WorkerProbed {
  tables::WorkerId worker = 0;
  std::optional<size_t> running_call{};  // its place in the batch
};
struct TableDone {
  ServiceNum service;
  std::variant<CodeLoaded, TablesRan, WorkerProbed> what;
};

}  // namespace raftcs::server
