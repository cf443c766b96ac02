// costs.cpp: a fixed amount of work, for costs.py to count what it takes.
//
//   costs one|many|decoupled|kv|isolated|table_one|table_many|table_reads|table_idle
//
// one, many: a client and three nodes in virtual time, so many commands at once; kv: puts into the
// kv service, 64 in an entry. Prints counts that any run has, `name value` on a line each; costs.py
// adds the instructions. A user's plugin takes the paths `decoupled` (as many, with logged replies)
// and `isolated` (as kv, the node's side of calls to a plugin process). The table loads are puts
// or linearizable gets of a table service, and `table_idle` is table_one among 50 idle services.
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>

#include "allocations.hpp"
#include "client/engine.hpp"
#include "isolated/loader.hpp"
#include "plugin/registry.hpp"
#include "plugins/common/msgpack_lite.hpp"
#include "support/node_harness.hpp"
#include "table_workers.hpp"
#include "tests/interface/plugin/faulty.hpp"

namespace raftcs::costs {
namespace {

constexpr uint64_t kCommands = 6'400;
constexpr uint64_t kSlowCommands = 1'600;  // one after the other
constexpr uint64_t kSlowTableCommands = 200;
constexpr size_t kValueBytes = 256;
constexpr uint64_t kRows = 1000;

bool never() { return false; }
struct Decoupled : FaultyCounter<raftcs_sm::StateMachine, never> {
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

using Call = client::Engine::Call;
using MakeCall = Call (*)(uint64_t id);

Call ledger_call(uint64_t id) {
  uint8_t payload[kValueBytes] = {};
  const sim::LedgerOp op{1, 1, id};
  std::memcpy(payload, &op, sizeof op);
  return {.service = "ledger", .payload = Bytes::copy(payload, sizeof payload)};
}

Call decoupled_call(uint64_t id) {
  return {.service = "apart", .payload = ledger_call(id).payload};
}

std::string scattered_key(uint64_t id) { return "key-" + std::to_string(id * 7919 % kRows); }

Call table_put(uint64_t id) {
  msgpack_lite::Writer put;
  put.array(3).text("put").text(scattered_key(id));
  put.text(std::string(kValueBytes, static_cast<char>('a' + id % 26)));
  return {.service = "t0", .payload = Bytes::copy(put.str())};
}

Call table_get(uint64_t id) {
  msgpack_lite::Writer get;
  get.array(2).text("get").text(scattered_key(id));
  return {.service = "t0", .payload = Bytes::copy(get.str()), .kind = Call::Kind::query};
}

class Load {
 public:
  explicit Load(bool is_decoupled = false) : is_decoupled_(is_decoupled) {
    lead_ = cluster_.wait_for_leader();
    for (uint64_t id = 1; id <= 3; ++id) cluster_.node(id).set_invariant_checks(false);
    client::SessionOptions options;
    options.endpoints = {"tcp://10.0.0." + std::to_string(lead_) + ":7001"};
    options.capabilities = {{"client", "costs"}};
    session_ = engine_.add(options);
    engine_.open(session_, cluster_.now());
    while (engine_.info(session_).state != client::SessionState::connected) turn();
  }
  void create_table_services(int count) {
    has_tables_ = true;
    for (int i = 0; i < count; ++i) {
      const std::string arguments = R"({"type":"sim.chain","name":"t)" + std::to_string(i) + "\"}";
      if (!cluster_.admin(lead_, "service_create", arguments).status.is_ok()) std::abort();
      turn();
    }
  }
  void run(uint64_t commands, uint64_t at_once, MakeCall make) {
    answered_ = 0;
    for (uint64_t sent = 0; answered_ < commands; turn())
      for (; sent < commands && sent - answered_ < at_once; ++sent) {
        Call call = make(++ids_);
        call.session = session_;
        call.op_id = ids_;
        engine_.call(std::move(call), cluster_.now());
      }
  }
  // Lets the slower follower get the last entries, which the next count would otherwise include.
  void replicate() { cluster_.run(10 * kNsPerMs); }
  // Makes the apply thread write the history of the entries that the event loop has applied.
  void settle() { cluster_.admin(lead_, "services"); }
  uint64_t log_bytes() { return cluster_.disk(lead_).bytes_written(); }
  uint64_t syncs() { return cluster_.disk(lead_).calls(sim::Call::sync); }
  uint64_t peer_bytes() { return cluster_.peer_bytes(lead_); }

 private:
  void turn() {
    const client::Effects effects = engine_.take_effects(cluster_.now());
    for (const auto& open : effects.open) connections_[open.link] = cluster_.connect(lead_);
    for (const auto& send : effects.send) cluster_.send(lead_, connections_[send.link], send.frame);
    for (const client::Event& event : effects.events)
      if (event.kind == client::EventKind::reply || event.kind == client::EventKind::query_reply) {
        if (event.status != RAFTCS_OK || (has_tables_ && event.app_code != 0)) std::abort();
        ++answered_;
        if (event.kind == client::EventKind::reply)
          engine_.taken(event.session, event.life, event.request);
      }
    workers_.run(cluster_);
    cluster_.run(kNsPerMs);
    for (const auto& [link, conn] : connections_) {
      wire::FrameBuilder frames;
      for (const wire::ServerMessage& message : cluster_.take(conn)) frames.add(message);
      for (const Bytes& frame : frames.take()) engine_.receive(link, frame, cluster_.now());
    }
    engine_.tick(cluster_.now());
  }

  const bool is_decoupled_;
  using Types = test::NodeHarness::Types;
  // Segments are small, because a sync of the simulated disk costs in proportion to the file.
  test::NodeHarness cluster_{3, [](server::Options& o) { o.segment_bytes = 128 << 10; },
                             is_decoupled_ ? Types{raftcs_sm::type_of<Decoupled>()} : Types{}};
  TableWorkers workers_;
  bool has_tables_ = false;
  client::Engine engine_{{1, 2, 3, 4}};
  std::map<client::LinkId, net::ConnId> connections_;
  client::SessionHandle session_ = 0;
  uint64_t lead_ = 0, ids_ = 0, answered_ = 0;
};

void tell(const char* name, uint64_t count, uint64_t commands) {
  std::printf("%s %.2f\n", name, static_cast<double>(count) / static_cast<double>(commands));
}

// costs.py counts only the copies within a function of this name.
[[gnu::noinline]] void count_load(Load& load, uint64_t commands, uint64_t at_once, MakeCall make) {
  const uint64_t before[] = {allocations, load.log_bytes(), load.syncs(), load.peer_bytes()};
  load.run(commands, at_once, make);
  tell("allocations", allocations - before[0], commands);
  tell("log_bytes", load.log_bytes() - before[1], commands);
  tell("syncs", load.syncs() - before[2], commands);
  tell("peer_bytes", load.peer_bytes() - before[3], commands);
}

void run_load(uint64_t at_once, bool is_decoupled = false) {
  Load load(is_decoupled);
  count_load(load, at_once == 1 ? kSlowCommands : kCommands, at_once,
             is_decoupled ? decoupled_call : ledger_call);
}

// costs.py discards the counts from before a function of this name.
extern "C" [[gnu::noinline]] void costs_begin() { asm volatile(""); }

void run_tables(uint64_t at_once, MakeCall make, int services = 1) {
  Load load;
  load.create_table_services(services);
  load.run(kRows, 64, table_put);
  load.replicate();
  load.settle();
  costs_begin();
  count_load(load, at_once == 1 ? kSlowTableCommands : kCommands, at_once, make);
}

void apply_all(rsm::Machine& machine, const std::vector<raft::Entry>& entries) {
  rsm::ApplyOutput out;
  for (const raft::Entry& entry : entries) {
    out.clear();
    if (!machine.apply(entry, &out).is_ok()) std::abort();
    for (const rsm::Reply& reply : out.replies)
      if (reply.kind != rsm::ReplyKind::applied || reply.app_code != 0) std::abort();
  }
}

void run_kv(bool is_isolated) {
  isolated::Options options;
  options.files = {"*"};
  isolated::Loader loader(options);
  plugin::Registry registry(nullptr);
  if (is_isolated) registry.set_apart(&loader);
  setenv("PATH", RAFTCS_BINARY_DIR "/bin", 1);
  if (!registry.load_file(std::string(RAFTCS_BINARY_DIR) + "/plugins-out/kv.so")) std::abort();
  rsm::Machine machine(registry, {});
  std::vector<raft::Entry> entries;
  const auto add = [&](rsm::OpsWriter ops) {
    const Index index(entries.size() + 1);
    entries.push_back({index, Term(1), raft::EntryType::ops,
                       LogTime{static_cast<int64_t>(index.value)}, ops.take()});
  };
  rsm::OpsWriter begin;
  begin.add(rsm::CreateService{"kv", "org.raftcs.kv", 2});
  Uuid id;
  id.bytes[0] = 1;
  begin.add(rsm::CreateSession{id, id, 10'000, {{"client", "costs"}}});
  add(std::move(begin));
  for (uint64_t n = 1; n <= kCommands;) {
    rsm::OpsWriter ops;
    for (int i = 0; i < 64; ++i, ++n) {
      msgpack_lite::Writer put;
      put.array(3).text("put").bytes(scattered_key(n));
      put.bytes(std::string(kValueBytes, static_cast<char>('a' + n % 26)));
      ops.add(rsm::Command{SessionNum(1), RequestId(n), RequestId(n), ServiceNum(1),
                           Bytes::copy(put.str())});
    }
    add(std::move(ops));
  }
  const uint64_t before = allocations;
  apply_all(machine, entries);
  // Waiting for a process allocates, and depends on timing.
  if (!is_isolated) tell("allocations", allocations - before, kCommands);
}

}  // namespace
}  // namespace raftcs::costs

int main(int argc, char** argv) {
  const std::string what = argc == 2 ? argv[1] : "";
  if (what == "one")
    raftcs::costs::run_load(1);
  else if (what == "many")
    raftcs::costs::run_load(64);
  else if (what == "decoupled")
    raftcs::costs::run_load(64, true);
  else if (what == "table_one")
    raftcs::costs::run_tables(1, raftcs::costs::table_put);
  else if (what == "table_many")
    raftcs::costs::run_tables(64, raftcs::costs::table_put);
  else if (what == "table_reads")
    raftcs::costs::run_tables(64, raftcs::costs::table_get);
  else if (what == "table_idle")
    raftcs::costs::run_tables(1, raftcs::costs::table_put, 51);
  else if (what == "kv" || what == "isolated")
    raftcs::costs::run_kv(what == "isolated");
  else
    return 2;
  return 0;
}
