// subscription.hpp: a reader's change stream and the session that receives it.
//
// Each has its own session, because the service buffers undelivered changes per session. A slow
// reader loses its session, keeping only its position, and gets a new one once it has drained its
// backlog.
//
// Threads: only the event loop's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raftcs-gateway/change_stream.hpp"
#include "raftcs-gateway/cluster.hpp"

namespace gateway {

class Subscription : public std::enable_shared_from_this<Subscription> {
 public:
  Subscription(Cluster& cluster, std::string service, ChangeStream stream)
      : cluster_(cluster), service_(std::move(service)), stream_(std::move(stream)) {}
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  ~Subscription() { end_session(); }

  // `wake` is called when there is something to take, or a refusal.
  void begin(std::function<void()> wake);
  void end();

  // Removes and returns the buffered events.
  std::string take();
  // Whether the stream of events has started. Until then the request may still be refused.
  bool has_begun() const { return has_begun_; }
  const std::optional<Answer>& refusal() const { return refusal_; }

 private:
  struct Session;

  void start_session();
  void end_session();
  void start_session_later();
  void ask();
  void on_reply(const Reply& reply);
  void on_event(const raftcs::Event& event);
  void tell();

  Cluster& cluster_;
  const std::string service_;
  ChangeStream stream_;
  std::function<void()> wake_;
  std::shared_ptr<Session> session_;
  bool is_asking_ = false, has_begun_ = false, is_behind_ = false, is_over_ = false;
  std::optional<Answer> refusal_;
};

}  // namespace gateway
