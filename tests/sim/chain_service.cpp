// chain_service.cpp: see chain_service.hpp.
#include "sim/chain_service.hpp"

#include <algorithm>
#include <stdexcept>

#include "raftcs_method.h"
#include "sim/chain_jobs.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/worker/runtime.hpp"
#include "wire/named_call.hpp"

namespace raftcs::sim {
namespace {

using tables::BatchResult;
using tables::In;
using tables::Out;

constexpr std::string_view kMark = "run#";
constexpr size_t kMarkDigits = 8;
constexpr DurationNs kQuickCallNs = 100'000;
constexpr uint32_t ChainCall::* kCallNumbers[] = {
    &ChainCall::cost_ms, &ChainCall::reply_bytes,    &ChainCall::row_bytes,    &ChainCall::pushes,
    &ChainCall::timers,  &ChainCall::timer_after_ms, &ChainCall::timer_cost_ms};

std::string mark_of(const ChainRun& run) {
  const std::string digits = std::to_string(run.number);
  return std::string(kMark) + std::string(kMarkDigits - digits.size(), '0') + digits;
}

std::string_view view_of(raftcs_packed_t value) {
  return {static_cast<const char*>(value.data), value.len};
}

uint32_t next_number(In& in) { return static_cast<uint32_t>(in->read_int("", 0, UINT32_MAX)); }

// One run of a method.
class ChainMethod {
 public:
  ChainMethod(raftcs_txn_t* txn, ChainRun::Kind kind)
      : txn_(txn),
        world_(*static_cast<ChainWorld*>(txn->context)),
        run_(world_.runs.emplace_back()) {
    run_.number = world_.runs.size();
    run_.kind = kind;
    run_.session = SessionNum(txn->unchecked_session);
    run_.now_ms = txn->now_ms;
  }

  void run() {
    const bool has_caller =
        run_.kind == ChainRun::Kind::command || run_.kind == ChainRun::Kind::query;
    if (has_caller)
      read_arguments();
    else if (run_.kind == ChainRun::Kind::timer)
      read_timer_name();
    else if (run_.kind != ChainRun::Kind::periodic)
      call_.cost_ms = world_.hook_cost_ms;
    draw_faults();
    uses_handles() ? read_handles() : read_rows();
    if (world_.works_on_jobs) work_on_jobs(txn_, world_, run_.kind == ChainRun::Kind::command);
    if (run_.kind != ChainRun::Kind::query) {
      write_rows();
      set_timers();
      push();
    }
    const std::string mark = mark_of(run_);
    if (run_.ending == Ending::throws) throw std::runtime_error(mark);
    if (run_.ending == Ending::refuses) txn_->refuse(txn_, 1, mark.data(), mark.size());
    if (!has_caller) return;
    std::string reply;
    Out(&reply).bytes(mark + std::string(call_.reply_bytes, '.'));
    txn_->reply(txn_, reply.data(), reply.size());
  }

 private:
  void read_arguments() {
    In in(view_of(txn_->arguments[0]));
    in.array();
    run_.op.who = next_number(in);
    run_.op.what = next_number(in);
    call_.ending = static_cast<Ending>(next_number(in));
    for (const auto field : kCallNumbers) call_.*field = next_number(in);
  }

  // The name is "SESSION/COST/NUMBER", so a session's later commands replace its timers.
  void read_timer_name() {
    const std::string name(In(view_of(txn_->arguments[0])).text());
    run_.timers.push_back(name);
    run_.is_task = txn_->argument_count > 1;
    run_.session = SessionNum(std::stoull(name));
    call_.cost_ms = static_cast<uint32_t>(std::stoul(name.substr(name.find('/') + 1)));
    call_.pushes = call_.cost_ms == 0 ? 1 : 0;
  }

  void draw_faults() {
    Prng& random = world_.random;
    // Timers and hooks are rare, so they fail more often.
    const double chance = world_.fault_chance * (run_.op.who == 0 ? 5 : 1);
    run_.ending = call_.ending;
    if (random.chance(chance)) run_.ending = Ending::throws;
    if (random.chance(chance)) run_.ending = Ending::crashes;
    if (random.chance(chance / 4)) run_.ending = Ending::hangs;
    if (random.chance(chance)) call_.cost_ms += static_cast<uint32_t>(random.between(5, 400));
    run_.cost_ns =
        run_.ending == Ending::hangs ? kChainDeadlineNs : kQuickCallNs + call_.cost_ms * kNsPerMs;
  }

  // The oracle expects the same rows from both interfaces.
  bool uses_handles() const { return run_.number % 4 == 0; }
  raftcs_value_t* row_at(uint32_t table, uint8_t key) const {
    return raftcs_at_int(raftcs_table(txn_, table == kLastTable ? "last" : "slots"), key);
  }

  void read_handles() {
    const auto writer_of = [this](raftcs_value_t* row) {
      raftcs_packed_t mark{};
      mark.data = raftcs_get_bytes(row, "mark", &mark.len);
      return world_.marked_in(view_of(mark))->number;
    };
    raftcs_value_t* last = row_at(kLastTable, 0);
    if (raftcs_exists(last, nullptr) != 0) run_.read.last = writer_of(last);
    for (raftcs_value_t* row = raftcs_scan(raftcs_table(txn_, "slots")); raftcs_next(row) != 0;)
      run_.read.slots.at(raftcs_get_uint(raftcs_key(row), nullptr)) = writer_of(row);
  }

  void read_rows() {
    const char zero = 0;
    raftcs_packed_t key{};
    raftcs_packed_t row{};
    if (txn_->get(txn_, kLastTable, &zero, 1, &row) == RAFTCS_OK)
      run_.read.last = world_.marked_in(view_of(row))->number;
    char slot = 0;
    for (const char* after = nullptr;
         txn_->scan(txn_, kSlotsTable, nullptr, after, 1, &key, &row) == RAFTCS_OK; after = &slot) {
      slot = view_of(key).front();
      run_.read.slots.at(static_cast<uint8_t>(slot)) = world_.marked_in(view_of(row))->number;
    }
  }

  void put(uint32_t table, uint8_t key, size_t fill_bytes) {
    const std::string mark = mark_of(run_) + std::string(fill_bytes, '.');
    if (uses_handles())
      return void(raftcs_set_bytes(row_at(table, key), "mark", mark.data(), mark.size()));
    std::string row;
    const bool has_extra =
        table == kSlotsTable && world_.writes_extra_field && world_.has_extra_field;
    Out(&row).map(has_extra ? 2 : 1).text("mark").bytes(mark);
    if (has_extra) Out(&row).text("extra").raw(kExtraValue);
    txn_->put(txn_, table, &key, 1, row.data(), row.size());
  }

  void write_rows() {
    const auto slot = static_cast<uint8_t>(world_.random.below(run_.read.slots.size()));
    run_.wrote = run_.read;
    run_.wrote.last = run_.number;
    run_.wrote.slots[slot] = call_.row_bytes > 0 ? run_.number : 0;
    put(kLastTable, 0, 0);
    if (call_.row_bytes > 0)
      put(kSlotsTable, slot, call_.row_bytes);
    else if (uses_handles())
      raftcs_erase(row_at(kSlotsTable, slot));
    else
      txn_->erase(txn_, kSlotsTable, &slot, 1);
  }

  void set_timers() {
    const int32_t clock = call_.timer_after_ms > 0 ? RAFTCS_TIMER_AFTER : RAFTCS_TIMER_AT;
    const int64_t when_ms = call_.timer_after_ms > 0 ? call_.timer_after_ms : world_.timer_at_ms;
    run_.deadline_ms = run_.now_ms + call_.timer_after_ms;
    for (uint32_t i = 0; i < call_.timers; ++i) {
      const std::string name = to_string(run_.session) + "/" + std::to_string(call_.timer_cost_ms) +
                               "/" + std::to_string(run_.op.what % 3 + i);
      std::string task;
      Out(&task).array(3).text("fire").text(name).boolean(true);
      run_.is_task = world_.has_task && run_.number % 3 != 0;
      if (run_.is_task)
        txn_->schedule(txn_, name.data(), name.size(), clock, when_ms, task.data(), task.size());
      else
        txn_->set_timer(txn_, name.data(), name.size(), clock, when_ms);
      run_.timers.push_back(name);
    }
  }

  void push() {
    const std::string mark = mark_of(run_);
    if (world_.bystander) txn_->push(txn_, world_.bystander.value, mark.data(), mark.size());
    const SessionNum receiver = world_.listener ? world_.listener : run_.session;
    for (uint32_t i = 0; i < call_.pushes; ++i) {
      if (txn_->push(txn_, receiver.value, mark.data(), mark.size()) == RAFTCS_OK)
        ++run_.pushes;
      else
        ++run_.refused_pushes;
    }
  }

  raftcs_txn_t* const txn_;
  ChainWorld& world_;
  ChainRun& run_;
  ChainCall call_;
};

template <ChainRun::Kind kKind>
raftcs_status_t run_method(raftcs_txn_t* txn) {
  ChainMethod(txn, kKind).run();
  return RAFTCS_OK;
}

constexpr size_t kHookMethods = 2;
constexpr raftcs_table_method_t kChainMethods[] = {
    {"session_start", &run_method<ChainRun::Kind::session_start>},
    {"session_end", &run_method<ChainRun::Kind::session_end>},
    {"command step(call: list[int], padding: bytes) -> bytes",
     &run_method<ChainRun::Kind::command>},
    {"query peek(call: list[int], padding: bytes) -> bytes", &run_method<ChainRun::Kind::query>},
    {"timer", &run_method<ChainRun::Kind::timer>},
    {nullptr, nullptr}};

// Workers share it, because they can outlive their code.
struct ChainDeclarations {
  ChainDeclarations(ChainWorld& world, ChainVersion its_version)
      : version(its_version),
        tables{"last: int -> {mark: bytes}", version.has_extra_field
                                                 ? "slots: int -> {mark: bytes, extra: int = 7}"
                                                 : "slots: int -> {mark: bytes}"},
        methods(kChainMethods + (version.has_hooks ? 0 : kHookMethods), std::end(kChainMethods)) {
    if (world.has_jobs) {
      declare_jobs(version.indexes, &tables);
      methods.insert(methods.begin(), {"query view(what: int) -> list[int]", &run_view});
    }
    if (version.has_task)
      methods.insert(methods.begin(), {version.has_extra_field
                                           ? "task fire(name: str, is_task: bool, extra: int = 0)"
                                           : "task fire(name: str, is_task: bool)",
                                       &run_method<ChainRun::Kind::timer>});
    if (version.has_periodic_task)
      methods.insert(methods.begin(), {periodic.c_str(), &run_method<ChainRun::Kind::periodic>});
    tables.push_back(nullptr);
    service.struct_size = sizeof service;
    service.tables = tables.data();
    service.methods = methods.data();
    service.context = &world;
  }

  const std::string periodic = "task beat() every " + std::to_string(kChainPeriodMs);
  ChainVersion version;
  std::vector<const char*> tables;
  std::vector<raftcs_table_method_t> methods;
  raftcs_table_service_t service{};
};

class ChainWorker final : public tables::Worker {
 public:
  ChainWorker(ChainWorld& world, std::shared_ptr<const ChainDeclarations> code)
      : world_(world), code_(std::move(code)), runtime_("sim.chain", code_->service) {}

  BatchResult run(const tables::Batch& batch, const tables::Pinned& applied) override {
    std::vector<DurationNs>& ends_ns = world_.call_ends_ns;
    world_.has_extra_field = code_->version.has_extra_field;
    world_.has_task = code_->version.has_task;
    world_.indexes = code_->version.indexes;
    size_t counted = world_.runs.size();
    const ChainRun* lost = nullptr;
    // Duplicates and calls that have already failed reach no method.
    const auto count_last_call = [&] {
      if (counted == world_.runs.size()) return;
      const ChainRun& last = world_.runs[counted++];
      ends_ns.back() += last.cost_ns;
      if (last.was_lost()) lost = &last;
    };
    BatchResult result;
    result.results = runtime_.run(batch, applied->tree(), [&](size_t call) {
      count_last_call();
      const DurationNs spent_ns = call == 0 ? 0 : ends_ns.back();
      if (lost != nullptr || spent_ns >= tables::kBatchSliceNs) return false;
      ends_ns.push_back(spent_ns);
      return true;
    });
    count_last_call();
    if (lost == nullptr) return result;
    return {.loss = lost->ending == Ending::hangs ? BatchResult::Loss::timeout
                                                  : BatchResult::Loss::crash,
            .reason = mark_of(*lost),
            .culprit = ends_ns.size() - 1};
  }

 private:
  ChainWorld& world_;
  const std::shared_ptr<const ChainDeclarations> code_;
  tables::Runtime runtime_;
};

class ChainCode final : public tables::Code {
 public:
  ChainCode(ChainWorld& world, ChainVersion version)
      : world_(world), code_(std::make_shared<ChainDeclarations>(world, version)) {
    std::string text = tables::definition_text(code_->service);
    if (version.purge == Purge::first) text += "command purge(dry_run: bool, force: bool)\n";
    if (version.purge == Purge::reordered) text += "command purge(force: bool, dry_run: bool)\n";
    definition = tables::parse_definition(text).value();
    label = "simulated code";
  }

  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    if (world_.random.chance(world_.start_failure_chance))
      return Status(RAFTCS_ERR_PLUGIN_LOAD, "the simulated worker did not start");
    return std::unique_ptr<tables::Worker>(std::make_unique<ChainWorker>(world_, code_));
  }

 private:
  ChainWorld& world_;
  const std::shared_ptr<const ChainDeclarations> code_;
};

}  // namespace

Bytes encode_call(const LedgerOp& op, bool is_query, const ChainCall& call) {
  std::string payload;
  Out out(&payload);
  // Half of the large calls have names or a newer declaration in place of some padding.
  std::string names;
  constexpr std::string_view kNewer =
      "command step(steps was call: list[int], padding: bytes, rush: bool = false)";
  if (call.padding_bytes >= 512 && op.what % 4 == 0 && !is_query)
    Out(&names).raw(wire::kArgumentNamesMark).map(1).text(kNewer).raw(tables::kNil);
  else if (call.padding_bytes >= 512 && op.what % 2 == 0)
    Out(&names).raw(wire::kArgumentNamesMark).array(2).text("call").text("padding");
  out.array(3 + (names.empty() ? 0 : wire::kArgumentNamesElements));
  out.text(is_query ? "peek" : "step").raw(names).array(3 + std::size(kCallNumbers));
  out.natural(op.who).natural(op.what).natural(static_cast<uint64_t>(call.ending));
  for (const auto field : kCallNumbers) out.natural(call.*field);
  out.bytes(std::string(call.padding_bytes - names.size(), '.'));
  return Bytes::adopt(std::move(payload));
}

Bytes encode_drop() {
  std::string payload(tables::kToolMark);
  Out(&payload).array(4).text("drop").text("slots").text("extra").boolean(false);
  return Bytes::adopt(std::move(payload));
}

Bytes encode_index_command(Prng& random) {
  std::string payload(tables::kToolMark);
  if (random.chance(0.5))
    Out(&payload).array(1).text("retry_indexes");
  else
    Out(&payload)
        .array(3)
        .text("drop_index")
        .text(random.chance(0.5) ? "by_due" : "by_tag")
        .boolean(false);
  return Bytes::adopt(std::move(payload));
}

ChainRun* ChainWorld::marked_in(std::string_view bytes) {
  const size_t at = bytes.find(kMark);
  if (at == std::string_view::npos) return nullptr;
  return &runs.at(std::stoull(std::string(bytes.substr(at + kMark.size(), kMarkDigits))) - 1);
}

std::shared_ptr<tables::Code> make_chain_code(ChainWorld& world, ChainVersion version) {
  return std::make_shared<ChainCode>(world, version);
}

}  // namespace raftcs::sim
