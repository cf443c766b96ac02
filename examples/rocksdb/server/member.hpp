// member.hpp: the embedded node, and the paths of writes and reads through it.
#pragma once

#include <sys/signalfd.h>

#include <csignal>
#include <iostream>
#include <raftcs.hpp>

#include "connections.hpp"
#include "keyspace.hpp"

class Member {
 public:
  // HOST PORT SETTING=VALUE...
  Member(const raftcs_sm_type_t& type, std::span<char*> arguments)
      : config_(config_of(arguments)),
        connections_(arguments[0], arguments[1]),
        server_(start(type)) {}
  virtual ~Member() = default;

  // Serves until SIGINT or SIGTERM. The destructor then hands leadership over and stops the node.
  void run() {
    if (!config_.get("server.join").empty()) join();
    stop_on_signals();
    connections_.watch(pump_.open_fd(), [this] { pump_.drain(); });
    std::cout << "ready id=" << server_.info().id << std::endl;
    while (!connections_.has_stopped()) {
      const Connections::Work work = connections_.wait();
      for (Connection* connection : work.writes) write(*connection);
      if (!work.reads.empty()) read(work.reads);
    }
  }

 protected:
  static constexpr const char* kService = "keyspace";

  // With a lease, the leader can read at once. Otherwise the reads wait for a barrier.
  virtual void read(const Batches& batches) {
    if (!try_read(batches, {})) await_barrier(batches);
  }

  raftcs::Config config_;
  Connections connections_;
  raftcs::Pump pump_;
  raftcs::Server server_;
  raftcs::Client client_ = server_.client();

 private:
  static raftcs::Config config_of(std::span<char*> arguments) {
    if (arguments.size() < 2) throw std::invalid_argument("usage: HOST PORT SETTING=VALUE...");
    raftcs::Config config{{"client.expiry", "renew"}};  // nothing here belongs to a session
    for (const std::string pair : arguments.subspan(2)) {
      const size_t equals = pair.find('=');
      if (equals == pair.npos) throw std::invalid_argument(pair + " is not SETTING=VALUE");
      config.set(pair.substr(0, equals), pair.substr(equals + 1));
    }
    return config;
  }

  raftcs::Server start(const raftcs_sm_type_t& type) {
    raftcs::Server server(config_, pump_, [](const raftcs::Event& event) {
      // The library prints nothing, and errors of the engine arrive here too.
      if (event.kind() == RAFTCS_EVENT_LOG) std::cerr << std::string(event.data()) + '\n';
      if (event.kind() == RAFTCS_EVENT_CLOSED) throw std::runtime_error("the node has stopped");
    });
    server.register_sm(type).start();
    return server;
  }

  // Fetching a large database takes longer than one timeout.
  void join() {
    for (;; pump_.drain()) {
      try {
        server_.join(std::chrono::seconds(10));
        return;
      } catch (const raftcs::Error& error) {
        if (!error.retriable()) throw;
        std::cerr << "still joining: " << error.what() << '\n';
      }
    }
  }

  void stop_on_signals() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGINT, SIGTERM}) sigaddset(&signals, number);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // the library's threads block them already
    connections_.watch(
        checked(signalfd(-1, &signals, SFD_CLOEXEC), "signalfd"), [this] { connections_.stop(); },
        EPOLLIN | EPOLLONESHOT);
  }

  // The library finds the leader, and resends the command until it has been applied once.
  void write(Connection& connection) try {
    client_.submit(kService, connection.batch, [this, &connection](const raftcs::Event& event) {
      if (event.ok())
        return connections_.answer(connection,
                                   {std::string(event.data()), connection.batch.size()});
      const bool is_refused = event.outcome() == raftcs::Outcome::kNotApplied;
      connections_.fail(connection, (is_refused ? "ERR " : "UNKNOWN ") + std::string(event.text()));
    });
  } catch (const raftcs::Error& error) {
    connections_.fail(connection, std::string("ERR ") + error.what());
  }

  // Returns false if the replica is not known to be current. All batches share one read, because
  // each read may wait for the running command. Its results are valid only once it has returned.
  bool try_read(const Batches& batches, const raftcs::CallOptions& options) try {
    std::vector<resp::Replies> replies;
    const auto get = [&](Keyspace& keyspace, const raftcs_sm::Query& query) {
      for (Connection* each : batches)
        replies.push_back(keyspace.get(each->batch, query.unix_time_ms));
    };
    if (!server_.try_read<Keyspace>(kService, get, options)) return false;
    for (size_t i = 0; i < batches.size(); ++i) connections_.answer(*batches[i], replies[i]);
    return true;
  } catch (const std::exception& error) {
    fail(batches, error.what());
    return true;
  }

  // A barrier covers only requests that arrived before it began. Later ones share the next.
  void await_barrier(const Batches& batches) {
    uncovered_.append_range(batches);
    if (!covered_.empty() || uncovered_.empty()) return;
    covered_.swap(uncovered_);
    try {
      server_.read_barrier(kService, [this](const raftcs::Event& event) { on_barrier(event); });
    } catch (const raftcs::Error& error) {
      fail(std::exchange(covered_, {}), error.what());
    }
  }
  void on_barrier(const raftcs::Event& event) {
    const Batches batches = std::exchange(covered_, {});
    if (!event.ok()) fail(batches, event.text());
    const bool is_done =
        !event.ok() || try_read(batches, {.stale = true, .min_index = event.index()});
    await_barrier(is_done ? Batches{} : batches);  // the instance may just have been replaced
  }

  void fail(const Batches& batches, std::string_view reason) {
    for (Connection* each : batches) connections_.fail(*each, "ERR " + std::string(reason));
  }

  Batches covered_, uncovered_;  // by the barrier in flight
};
