// table_workers.cpp: see table_workers.hpp.
#include "table_workers.hpp"

#include "tables/worker/runtime.hpp"

namespace raftcs::costs {
namespace {

const raftcs_table_service_t& linked_service() {
  return *tables::service_of(*raftcs_plugin_entry_v1()->type_at(0));
}

// It reads no clock, so a batch runs whole however slow valgrind is.
class InlineWorker final : public tables::Worker {
 public:
  tables::BatchResult run(const tables::Batch& batch, const tables::Pinned& applied) override {
    return {.results = runtime_.run(batch, applied->tree(), [](size_t) { return true; })};
  }

 private:
  tables::Runtime runtime_{"org.bench.kv", linked_service()};
};

struct LinkedCode final : tables::Code {
  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    return std::unique_ptr<tables::Worker>(std::make_unique<InlineWorker>());
  }
};

}  // namespace

TableWorkers::TableWorkers() : code_(std::make_shared<LinkedCode>()) {
  code_->definition = tables::parse_definition(tables::definition_text(linked_service())).value();
  code_->digest = std::string(64, 'a');
  code_->is_identified = true;
}

void TableWorkers::run(test::NodeHarness& cluster) {
  for (bool has_run = true; has_run;) {
    has_run = false;
    for (uint64_t node = 1; node <= cluster.size(); ++node)
      for (const server::TableJob& job : cluster.take_table_jobs(node)) {
        run_job(cluster, node, job);
        has_run = true;
      }
    if (has_run) cluster.settle();
  }
}

void TableWorkers::run_job(test::NodeHarness& cluster, uint64_t node, const server::TableJob& job) {
  server::TableDone done;
  done.service = job.service;
  if (const auto* run = std::get_if<server::RunTables>(&job.what)) {
    auto& ran = done.what.emplace<server::TablesRan>();
    ran.epoch = run->epoch;
    ran.worker = run->job.worker;
    ran.result = slots_[{node, job.service, ran.worker}].run(run->job);
  } else if (const auto* keep = std::get_if<server::KeepCode>(&job.what)) {
    done.what.emplace<server::CodeEvent>(server::CodeKept{.token = keep->token});
  } else {
    done.what.emplace<server::CodeEvent>(server::CodeLoaded{.code = code_});
  }
  cluster.node(node).table_done(std::move(done), cluster.now());
}

}  // namespace raftcs::costs
