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

#include "gateway/change_stream.hpp"
#include "gateway/cluster.hpp"
#include "gateway/event_source.hpp"

namespace gateway {

class Subscription final : public EventSource, public std::enable_shared_from_this<Subscription> {
 public:
  Subscription(Cluster& cluster, std::string service, std::string user, ChangeStream stream)
      : cluster_(cluster),
        service_(std::move(service)),
        user_(std::move(user)),
        stream_(std::move(stream)) {}
  ~Subscription() override { end_session(); }

  void begin(std::function<void()> wake) override;
  void end() override;
  void refuse(Answer answer) override;
  std::string take() override;
  bool has_begun() const override { return has_begun_; }
  const std::optional<Answer>& refusal() const override { return refusal_; }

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
  const std::string service_, user_;
  ChangeStream stream_;
  std::function<void()> wake_;
  std::shared_ptr<Session> session_;
  bool is_asking_ = false, has_begun_ = false, is_behind_ = false, is_over_ = false;
  std::optional<Answer> refusal_;
};

}  // namespace gateway
