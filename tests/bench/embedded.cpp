// embedded.cpp: an embedded server's local client against a TCP client of the same node.
//
//   bench_embedded [ROUNDS [SECONDS]]
//
// Three nodes run in this process with their data in TMPDIR. Prints medians as a Markdown table.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>

#include "raftcs_test_cluster.hpp"
#include "tests/plugin/faulty.hpp"

namespace {

bool never() { return false; }
struct Counter : FaultyCounter<raftcs_sm::StateMachine, never> {
  static constexpr raftcs_sm::Type kType{.id = "org.test.counter"};
};

using Rates = std::map<std::string, std::vector<double>>;  // by workload

double per_second(double seconds, const std::function<void()>& operation) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::duration<double>(seconds);
  double count = 0;
  for (; std::chrono::steady_clock::now() < until; ++count) operation();
  return count / seconds;
}

raftcs::Client client_of_leader(raftcs::TestCluster& cluster, bool is_local) {
  if (!is_local) return cluster.client();
  cluster.client().submit_wait("counter", "");
  uint64_t leader = 0;
  for (uint32_t i = 0; i < 3; ++i) leader = std::max(leader, cluster[i].info().leader);
  return cluster[static_cast<uint32_t>(leader - 1)].client();
}

void measure(bool is_local, double seconds, Rates& rates) {
  raftcs::TestCluster cluster(3, {*raftcs_sm::type_of<Counter>()},
                              {{"log.segment_bytes", "16MiB"}});
  raftcs::Client client = client_of_leader(cluster, is_local);
  const std::string value(256, 'x');
  const auto run = [&](const char* name, const std::function<void()>& operation) {
    per_second(seconds / 4, operation);
    rates[name].push_back(per_second(seconds, operation));
  };
  run("write, 1 in flight", [&] { client.submit_wait("counter", value); });
  run("linearizable read, 1 in flight", [&] { client.query_wait("counter", ""); });
  run("stale read, 1 in flight", [&] { client.query_wait("counter", "", {.stale = true}); });
  std::deque<std::future<raftcs::Event>> in_flight;
  run("write, 64 in flight", [&] {
    while (in_flight.size() < 64) in_flight.push_back(client.submit("counter", value));
    in_flight.front().get();
    in_flight.pop_front();
  });
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values.at(values.size() / 2);
}

}  // namespace

int main(int argc, char** argv) {
  const int rounds = argc > 1 ? std::stoi(argv[1]) : 3;
  const double seconds = argc > 2 ? std::stod(argv[2]) : 2;
  Rates local, tcp;
  for (int round = 0; round < rounds; ++round) {
    measure(true, seconds, local);
    measure(false, seconds, tcp);
  }
  std::puts("| embedded, 1 process and connection | local client | TCP client | local / TCP |");
  std::puts("|---|---|---|---|");
  for (const auto& [name, rates] : local)
    std::printf("| %s | %.0f/s | %.0f/s | %.2f |\n", name.c_str(), median(rates), median(tcp[name]),
                median(rates) / median(tcp[name]));
}
