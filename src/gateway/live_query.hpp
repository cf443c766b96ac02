// live_query.hpp: the results of a watched query, as server-sent events.
//
//   id: 1234                         event: problem
//   event: result                    data: {"status":503,"detail":"...","outcome":"not_applied"}
//   data: {"result":["a","b"]}
//
// The next result is requested only once the last one is written, so a slow reader skips results.
//
// Threads: only the event loop's thread.
#pragma once

#include "gateway/event_source.hpp"
#include "gateway/gateway.hpp"
#include "tools/common/typed_watch.hpp"

namespace gateway {

class LiveQuery final : public EventSource, public std::enable_shared_from_this<LiveQuery> {
 public:
  LiveQuery(Cluster& cluster, Accepted request);  // throws raftcs::Error
  ~LiveQuery() override { end(); }

  void begin(std::function<void()> wake) override;
  void end() override;
  void refuse(Answer answer) override;
  std::string take() override;
  bool has_begun() const override { return has_begun_; }
  const std::optional<Answer>& refusal() const override { return refusal_; }

 private:
  void start_watch();
  bool keeps_session(const tools::ServiceDescription& description);
  std::optional<std::string> encode(const tools::ServiceMethod* method);
  void request_next();
  void on_result(const raftcs::Event& event, const std::string& json);
  void on_error(const raftcs::Event& event);
  void send(std::string event);
  void wake_later();

  Cluster& cluster_;
  WatchClient& shared_;
  const Accepted request_;
  std::function<void()> wake_;
  Cluster::Lease session_;
  std::optional<tools::TypedWatch> watch_;
  std::string unsent_;
  size_t share_bytes_ = 0;
  bool has_begun_ = false;
  std::optional<Answer> refusal_;
};

}  // namespace gateway
