// world.hpp: a client's event loop without its thread, and one server that counts what it runs.
//
// Only allocations of the client fail, not those of the server or the test.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/call_runner.hpp"
#include "wire/client_messages.hpp"

namespace raftcs::client::shortage {

// `count` consecutive allocations fail, starting with number `first` (counted from 1).
struct Failures {
  uint64_t first = 0, count = 0;
};

// The server treats payloads with these prefixes specially.
inline const std::string kIgnored = "ignored", kRefused = "refused";
constexpr size_t kPayloadBytesMax = 100;
constexpr uint64_t kPushes = 5;  // to each session

class Server {
 public:
  std::vector<wire::ServerMessage> answer(const wire::ClientMessage& message);
  void expire_sessions();

  std::map<std::string, int> runs;  // of commands and admin calls, by payload
  uint64_t closed_sessions = 0;

 private:
  struct Session {
    Uuid proof;
    bool is_over = false;
    std::set<RequestId> applied;
  };
  using Messages = std::vector<wire::ServerMessage>;

  Messages on(const wire::Hello& m);
  Messages on(const wire::CreateSession& m);
  Messages on(const wire::ContinueSession& m);
  Messages on(const wire::CloseSession& m);
  Messages on(const wire::KeepAlive& m);
  Messages on(const wire::Request& m);
  Messages on(const wire::Query& m);
  Messages on(const wire::Admin& m);
  Messages on(const wire::TopologyRequest& m);
  template <class Other>
  Messages on(const Other&) {
    return {};
  }
  Messages bind(wire::Channel channel, size_t session, uint64_t received, wire::ServerMessage news);

  std::vector<Session> sessions_;
  std::map<wire::Channel, size_t> bound_;  // a test has one session, so any link will do
};

class World {
 public:
  explicit World(const Failures& failures);

  void add(const SessionOptions& options);
  void post(QueuedCall::Kind kind, bool keep = false);
  void call(Engine::Call::Kind kind, const std::string& payload, DurationNs timeout_ns = 0);
  // These calls retry after NO_MEMORY, as a program would.
  void cancel_last();
  Bytes export_session();
  Status resume(const Bytes& token);
  void cut_links();
  void run(DurationNs duration);

  bool has_failed() const;  // has the first failure been reached?
  void end_shortage();
  SessionInfo info() { return runner_.engine().info(session_); }

  Server server;
  std::map<uint64_t, std::string> payloads;  // by op id
  std::vector<Event> events;
  std::set<LinkId> links;  // the open links

 private:
  struct Input {
    LinkId link = 0;
    Bytes frame;  // empty: the link is down
  };
  template <class F>
  void until_done(F&& f);
  bool turn();
  void carry_out(const Effects& effects);

  CallRunner runner_{{1, 2, 3, 4}};
  SessionHandle session_ = 0;
  Mono now_{1'000 * kNsPerSecond};
  std::vector<QueuedCall> inbox_;
  std::vector<Input> inputs_;
  std::vector<Delivery> deliveries_;
};

}  // namespace raftcs::client::shortage
