// driver.cpp: the C++ driver that languages.py describes, and the benchmark's load generator.
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <iostream>

#include "../../../examples/seats/seats.hpp"
#include "raftcs_proxy.hpp"

namespace {

void say(const std::string& line) { std::cout << line + "\n" << std::flush; }

void run_node(const raftcs::Config& config) {
  raftcs::PumpThread pump;
  raftcs::Server node(config, pump);
  node.register_sm(raftcs::service_type<Seats>(), nullptr, "1.0.0");
  const raftcs_plugin_entry_t* probes = raftcs_plugin_entry_v1();
  for (uint32_t i = 0; i < probes->type_count; ++i) node.register_sm(*probes->type_at(i));
  node.on_leader([](uint64_t term, bool leads) {
    say(std::string(leads ? "leads " : "follows ").append(std::to_string(term)));
  });
  node.start().admin_wait("status");
  say("ready language=cpp");
  if (!config.get("server.join").empty()) {
    raftcs::Client client = node.join().client();
    say(raftcs::Proxy<Seats>(client).call<&Seats::owner>("A1").value() + " owns A1 here");
  }
  for (;;) pause();
}

void run_client(const raftcs::Config& config, const std::string& seat) {
  std::promise<std::string> expired;
  raftcs::PumpThread pump;
  raftcs::Client client(config, pump, [&](const raftcs::Event& event) {
    if (const auto push = raftcs::decode_push<std::string>(event, "expired"))
      expired.set_value(std::get<0>(*push));
  });
  const raftcs::Proxy<Seats> seats(client.open());
  seats.start<&Seats::hold>(seat, "bob", 1).get();
  say(expired.get_future().get() + " expired");
  for (int i = 0; i < 2; ++i) seats.with({.name = seat}).call<&Seats::hold>(seat, "ann", 3'600'000);
  seats.call<&Seats::confirm>(seat);
  try {
    seats.call<&Seats::hold>(seat, "bob", 1);
  } catch (const raftcs::Refused& refusal) {
    say(std::to_string(refusal.code()) + " " + refusal.what());
  }
  say(seats.call<&Seats::owner>(seat).value());
}

struct Squares {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.probe"};
  double square(raftcs::Context&, double x) { return x * x; }
  static constexpr std::tuple kMethods{raftcs::Method<&Squares::square>("square", "x")};
};

void run_overflow(const raftcs::Config& config) {
  raftcs::PumpThread pump;
  raftcs::Client client(config, pump);
  try {
    raftcs::Proxy<Squares>(client.open()).call<&Squares::square>(1e200);
  } catch (const raftcs::Error& error) {
    std::cout << "applied=" << (error.outcome() == raftcs::Outcome::kApplied) << " ";
    say(error.what());
  }
}

// Prints how many add(1) complete in a second, after one second of warm-up.
void run_load(const raftcs::Config& config, const std::string& service, int in_flight,
              double seconds) {
  using Clock = std::chrono::steady_clock;
  raftcs::Pump pump;
  raftcs::Client client(config, pump);
  const std::string add_one = {'\x92', '\xa3', 'a', 'd', 'd', 1};
  client.open().submit_wait(service, add_one);
  int64_t sent = 0, done = 0;
  const auto on_reply = [&done](const raftcs::Event& reply) {
    if (reply.check().app_code() != 0) throw std::runtime_error("add was refused");
    ++done;
  };
  const auto rate = [&](double duration_s) {
    const int64_t before = done;
    for (const auto start = Clock::now();; pump.run_once(raftcs::Milliseconds{100})) {
      const double passed_s = std::chrono::duration<double>(Clock::now() - start).count();
      if (passed_s >= duration_s) return static_cast<double>(done - before) / passed_s;
      for (; sent - done < in_flight; ++sent) client.submit(service, add_one, on_reply);
    }
  };
  rate(1);
  say(std::to_string(rate(seconds)));
}

}  // namespace

int main(int argc, char** argv) {
  raftcs::Config config;
  std::vector<std::string> words;
  for (const std::string& word : std::vector<std::string>(argv + 1, argv + argc)) {
    if (const size_t at = word.find('='); at != std::string::npos)
      config.set(word.substr(0, at), word.substr(at + 1));
    else
      words.push_back(word);
  }
  if (words.at(0) == "node")
    run_node(config);
  else if (words[0] == "client")
    run_client(config, words.at(1));
  else if (words[0] == "overflow")
    run_overflow(config);
  else
    run_load(config, words.at(1), std::stoi(words.at(2)), std::stod(words.at(3)));
}
