// costs.cpp: a fixed amount of work, for costs.py to count what it takes.
//
//   costs one|many|decoupled|kv|isolated
//
// one, many: a client and three nodes in virtual time, so many commands at once; kv: puts into the
// kv service, 64 in an entry. Prints counts that any run has, `name value` on a line each; costs.py
// adds the instructions. A user's plugin takes the paths `decoupled` (as many, with logged replies)
// and `isolated` (as kv, the node's side of calls to a plugin process).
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
#include "tests/plugin/faulty.hpp"

namespace raftcs::costs {
namespace {

constexpr uint64_t kCommands = 6'400;
constexpr uint64_t kSlowCommands = 1'600;  // one after the other
constexpr size_t kValueBytes = 256;

bool never() { return false; }
struct Decoupled : FaultyCounter<raftcs_sm::StateMachine, never> {
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart"};
};

class Load {
 public:
  Load(uint64_t at_once, bool is_decoupled) : at_once_(at_once), is_decoupled_(is_decoupled) {
    lead_ = cluster_.wait_for_leader();
    for (uint64_t id = 1; id <= 3; ++id) cluster_.node(id).set_invariant_checks(false);
    client::SessionOptions options;
    options.endpoints = {"tcp://10.0.0." + std::to_string(lead_) + ":7001"};
    options.capabilities = {{"client", "costs"}};
    session_ = engine_.add(options);
    engine_.open(session_, cluster_.now());
    while (engine_.info(session_).state != client::SessionState::connected) turn();
  }
  void run(uint64_t commands) {
    for (uint64_t sent = 0; answered_ < commands; turn())
      for (; sent < commands && sent - answered_ < at_once_; ++sent) {
        uint8_t payload[kValueBytes] = {};
        const sim::LedgerOp op{1, 1, ++ids_};
        std::memcpy(payload, &op, sizeof op);
        engine_.call({session_, ids_, 0, is_decoupled_ ? "apart" : "ledger",
                      Bytes::copy(payload, sizeof payload)},
                     cluster_.now());
      }
  }
  uint64_t log_bytes() { return cluster_.disk(lead_).bytes_written(); }
  uint64_t syncs() { return cluster_.disk(lead_).calls(sim::Call::sync); }
  uint64_t peer_bytes() { return cluster_.peer_bytes(lead_); }

 private:
  void turn() {
    const client::Effects effects = engine_.take_effects(cluster_.now());
    for (const auto& open : effects.open) connections_[open.link] = cluster_.connect(lead_);
    for (const auto& send : effects.send) cluster_.send(lead_, connections_[send.link], send.frame);
    for (const client::Event& event : effects.events)
      if (event.kind == client::EventKind::reply) {
        if (event.status != RAFTCS_OK) std::abort();
        ++answered_;
        engine_.taken(event.session, event.life, event.request);
      }
    cluster_.run(kNsPerMs);
    for (const auto& [link, conn] : connections_) {
      wire::FrameBuilder frames;
      for (const wire::ServerMessage& message : cluster_.take(conn)) frames.add(message);
      for (const Bytes& frame : frames.take()) engine_.receive(link, frame, cluster_.now());
    }
    engine_.tick(cluster_.now());
  }

  const uint64_t at_once_;
  const bool is_decoupled_;
  using Types = test::NodeHarness::Types;
  // Segments are small, because a sync of the simulated disk costs in proportion to the file.
  test::NodeHarness cluster_{3, [](server::Options& o) { o.segment_bytes = 128 << 10; },
                             is_decoupled_ ? Types{raftcs_sm::type_of<Decoupled>()} : Types{}};
  client::Engine engine_{{1, 2, 3, 4}};
  std::map<client::LinkId, net::ConnId> connections_;
  client::SessionHandle session_ = 0;
  uint64_t lead_ = 0, ids_ = 0, answered_ = 0;
};

void tell(const char* name, uint64_t count, uint64_t commands) {
  std::printf("%s %.2f\n", name, static_cast<double>(count) / static_cast<double>(commands));
}

void run_load(uint64_t at_once, bool is_decoupled = false) {
  Load load(at_once, is_decoupled);
  const uint64_t before[] = {allocations, load.log_bytes(), load.syncs(), load.peer_bytes()};
  const uint64_t commands = at_once == 1 ? kSlowCommands : kCommands;
  load.run(commands);
  tell("allocations", allocations - before[0], commands);
  tell("log_bytes", load.log_bytes() - before[1], commands);
  tell("syncs", load.syncs() - before[2], commands);
  tell("peer_bytes", load.peer_bytes() - before[3], commands);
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
      put.array(3).text("put").bytes("key-" + std::to_string(n * 7919 % 1000));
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
  else if (what == "kv" || what == "isolated")
    raftcs::costs::run_kv(what == "isolated");
  else
    return 2;
  return 0;
}
