// growth_costs.cpp: loads whose cost must not depend on a size, for growth_costs.py to count.
//
//   growth_costs engines N     commands for a storage engine, beside N idle ones
//   growth_costs barriers N    read barriers that begin and time out, beside N that are pending
#include <cstdlib>
#include <string>

#include "server/reads/direct_reads.hpp"
#include "sim/engine_machine.hpp"
#include "support/node_harness.hpp"

namespace raftcs::costs {
namespace {

constexpr uint64_t kOperations = 50;

void require(bool condition) {
  if (!condition) std::abort();
}

// growth_costs.py discards the counts from before a function of this name.
extern "C" [[gnu::noinline]] void costs_begin() { asm volatile(""); }

void run_engines(uint64_t idle) {
  test::NodeHarness cluster;
  cluster.adjust_environment = [](server::NodeEnvironment& environment) {
    environment.readable_types = {sim::kEngineTypes[2]};
  };
  cluster.kill(1);
  cluster.start(1);
  require(cluster.wait_for_leader() == 1);
  cluster.node(1).set_invariant_checks(false);
  test::TestClient client(cluster, 1);
  require(client.create(1, 1, 600'000));
  server::LocalView view;
  uint64_t commands = 0;
  const auto write = [&](const std::string& service) {
    const RequestId id(++commands);
    client.clear();
    client.send(wire::Request{1, id, id, service, {}});
    cluster
        .settle();  // no time passes, because a due timer sends a tick to all engines with timers
    cluster.node(1).update_view(&view);
    require(client.last<wire::Response>().has_value());
  };
  for (uint64_t i = 0; i <= idle; ++i) {
    const std::string name = std::to_string(i).insert(0, "e");
    const std::string arguments = R"({"type":"sim.engine.query","name":")" + name + "\"}";
    require(cluster.admin(1, "service_create", arguments).status.is_ok());
    write(name);
  }
  costs_begin();
  for (uint64_t i = 0; i < kOperations; ++i) write("e0");
  std::_Exit(0);  // destructors are not part of the load
}

// The node has no leader, so it refuses each ticket.
void run_barriers(uint64_t pending) {
  server::LocalView view;
  server::ReadBarriers barriers;
  server::LocalNews news;
  uint64_t tickets = 0, ended = 0;
  Mono now;
  const auto add = [&](Mono deadline) {
    const server::DirectRead read{"engine", {}, false, {.min_index = Index(++now.ns)}, deadline};
    require(barriers.add(view.direct, read, {}, now));
    barriers.ask(now, &tickets, &news);
    view.refused = tickets;
    barriers.step(view, now, now);
    ended += barriers.take_ended().size();
  };
  for (uint64_t i = 0; i < pending; ++i) add(Mono::never());
  costs_begin();
  for (uint64_t i = 0; i < kOperations; ++i) add(now + 2);
  require(ended == kOperations - 1);
  std::_Exit(0);
}

}  // namespace
}  // namespace raftcs::costs

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const uint64_t size = std::stoull(argv[2]);
  std::string(argv[1]) == "engines" ? raftcs::costs::run_engines(size)
                                    : raftcs::costs::run_barriers(size);
}
