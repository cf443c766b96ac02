// table_jobs.hpp: what the core asks of the workers of table services, and what comes back.
#pragma once

#include <string>
#include <variant>

#include "tables/worker.hpp"

namespace raftcs::server {

struct OpenTables {  // load the type's code now, and whenever its file changes
  std::string type;
};
struct CloseTables {};
struct RunTables {
  uint64_t epoch = 0;
  tables::BatchJob job;
};
struct TableJob {
  ServiceNum service;
  std::variant<OpenTables, CloseTables, RunTables> what;
};

struct CodeLoaded {
  std::shared_ptr<tables::Code> code;  // null: see `status`
  Status status{};
};
struct TablesRan {
  uint64_t epoch = 0;
  tables::BatchJob::Role role = tables::BatchJob::Role::commands;
  tables::BatchResult result;
};
struct TableDone {
  ServiceNum service;
  std::variant<CodeLoaded, TablesRan> what;
};

}  // namespace raftcs::server
