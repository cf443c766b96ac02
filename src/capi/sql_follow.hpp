// sql_follow.hpp: a statement's change feed subscriber, which has its own client.
//
// One request or wait is in flight at a time, and it persists across calls: a call may return
// before the reply arrives, as when the application only polls.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raftcs_sql.h"
#include "sql/follower.hpp"

namespace raftcs::capi {

struct DestroyConfig {
  void operator()(raftcs_config_t* config) const { raftcs_config_destroy(config); }
};
struct DestroyQueue {
  void operator()(raftcs_queue_t* queue) const { raftcs_queue_destroy(queue); }
};
struct DestroyEvent {
  void operator()(raftcs_event_t* event) const { raftcs_event_destroy(event); }
};
struct DestroyClient {
  void operator()(raftcs_client_t* client) const { raftcs_client_destroy(client); }
};
using OwnConfig = std::unique_ptr<raftcs_config_t, DestroyConfig>;
using OwnQueue = std::unique_ptr<raftcs_queue_t, DestroyQueue>;
using OwnEvent = std::unique_ptr<raftcs_event_t, DestroyEvent>;
using OwnClient = std::unique_ptr<raftcs_client_t, DestroyClient>;

class SqlFollow {
 public:
  using Step = sql::Follower::Step;

  // `queue` receives the events of `client`. `timeout_ms` is per message (raftcs_call_options).
  SqlFollow(OwnQueue queue, OwnClient client, std::string service, std::vector<std::string> tables,
            int64_t since, int64_t timeout_ms);

  // Blocks until the subscription is established. Returns the failure if a message fails.
  std::optional<Step> begin();
  // Returns the next changes or a failure, or nullopt on timeout.
  std::optional<Step> next(int64_t timeout_ms);

 private:
  const Step& step();
  bool work(int64_t until_ms);
  void send();
  void take(OwnEvent event);
  void take_answer(const raftcs_event_info_t& info, std::shared_ptr<void> owner);
  void stop_waiting();

  OwnQueue queue_;
  OwnClient client_;  // destroyed before its queue
  const std::string service_;
  const int64_t timeout_ms_;
  sql::Follower follower_;
  std::optional<Step> step_;  // the step in progress
  int64_t step_until_ms_ = 0;
  bool is_sent_ = false;
  uint64_t tag_ = 0;  // identifies the last message; an abandoned one may still get a reply
};

}  // namespace raftcs::capi
