// cluster.hpp: a small pool of libraftcs clients shared by all connections. Their events are
// handled in the same event loop as the sockets.
//
// Threads: the one that runs the loop.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "gateway/kv_requests.hpp"
#include "gateway/outcome.hpp"
#include "gateway/token_sessions.hpp"
#include "gateway/tokens.hpp"
#include "gateway/watch_client.hpp"
#include "raftcs.hpp"

namespace gateway {

// As the user of a message, this makes the servers refuse it if its service is a table service,
// which would otherwise see all tokens as one user (wire/call_user.hpp).
inline constexpr char kNoTablesUser[] = "\177no tables";

class Cluster {
 public:
  using Clock = std::chrono::steady_clock;
  // The reply lives as long as the call.
  using Done = std::function<void(const Reply&)>;
  using Lease = TokenSessions<raftcs::Client>::Lease;  // null: the shared sessions
  using SessionRule = std::function<bool(const std::string& token_id, const std::string& service)>;

  // Throws raftcs::Error for invalid settings. `timeout` covers a request with all its retries.
  Cluster(boost::asio::io_context& io, raftcs::Config config, std::chrono::milliseconds timeout);

  // Sends a command or query, and retries while that is safe and time remains. `name` is a
  // command's idempotency key, or "". `deadline` shortens the timeout.
  void ask(std::string service, Message message, std::string name, Done done,
           Clock::time_point deadline = Clock::time_point::max(), Lease session = nullptr);

  // Returns the token's own session for the service, or the response if it cannot have one. Without
  // a token, the lease is null.
  std::variant<Lease, Answer> lease_session(const Grant* token, const std::string& service);
  // Ends the tokens' sessions that the rule does not allow, once their requests have replies.
  void restrict_sessions(SessionRule is_allowed);

  // Gives the commands of this service a session of their own. In a shared one, commands
  // for other services would wait behind them.
  void isolate(const std::string& service);

  // Opens its session at the first use. Throws raftcs::Error.
  WatchClient& watch_client() {
    return watch_client_ ? *watch_client_ : watch_client_.emplace(io_, config_);
  }

  bool reads_nearest() const { return reads_nearest_; }

  // Whether every client of the pool has a session with a leader.
  bool is_connected() const;

  // Ends the sessions; nothing can be asked any more.
  void close() {
    close_sessions(token_sessions_.take_all());
    closing_.clear();
    clients_.clear();
    service_clients_.clear();
    watch_client_.reset();
    leader_client_.reset();
  }

  raftcs::Pump& pump() { return pump_; }
  const raftcs::Config& config() const { return config_; }
  boost::asio::io_context& io() { return io_; }
  std::chrono::milliseconds timeout() const { return timeout_; }

 private:
  struct Request {
    std::string service;
    Message message;
    std::string name;
    Done done;
    Clock::time_point deadline;
    Lease session;
  };
  using RequestPointer = std::shared_ptr<Request>;

  raftcs::Client open_leader_client();  // its queries go to the leader
  raftcs::Client& client_for(const Request& request);
  void reopen_clients(const Request& request);
  void send(const RequestPointer& request);
  void ended(const RequestPointer& request, const Reply& reply);
  void wait_for_events();
  void close_idle_sessions(Clock::duration after);
  void close_sessions(std::vector<Lease> sessions);

  boost::asio::io_context& io_;
  raftcs::Config config_;
  const bool reads_nearest_ = config_.get("client.reads") == "nearest";
  const std::chrono::milliseconds timeout_;
  raftcs::Pump pump_;
  std::vector<raftcs::Client> clients_;
  std::map<std::string, raftcs::Client> service_clients_;  // see isolate()
  std::string isolation_failure_;                          // as last logged
  std::optional<WatchClient> watch_client_;
  std::optional<raftcs::Client> leader_client_;  // opened for the first Message::is_for_leader
  TokenSessions<raftcs::Client> token_sessions_;
  SessionRule is_session_allowed_ = [](const std::string&, const std::string&) { return true; };
  std::vector<Lease> closing_;
  boost::asio::steady_timer idle_check_{io_};
  size_t next_client_ = 0;
  boost::asio::posix::stream_descriptor events_;
};

Reply reply_of(const raftcs::Event& event);
Repetition repetition_of(const Message& message, const std::string& command_name);

}  // namespace gateway
