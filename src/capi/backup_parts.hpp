// backup_parts.hpp: the admin calls of a backup, and reading its parts with several in flight.
#pragma once

#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "raftcs.h"
#include "raftcs_detail/call_limit.hpp"

namespace raftcs::capi {

struct DestroyReply {
  void operator()(raftcs_event_t* event) const { raftcs_event_destroy(event); }
};
using AdminReply = std::unique_ptr<raftcs_event_t, DestroyReply>;

// A client with its own queue, so that no reply reaches the caller's. ask() may run on any thread.
class BackupClient {
 public:
  BackupClient() = default;
  BackupClient(const BackupClient&) = delete;
  BackupClient& operator=(const BackupClient&) = delete;
  ~BackupClient();
  Status open(const raftcs_client_t* like);
  int64_t timeout_ms() const { return timeout_ms_; }

  // An empty `member` is the leader. The text of a failure begins with the verb.
  Result<Bytes> ask(const std::string& member, const char* verb, const nlohmann::json& args,
                    int64_t timeout_ms) const;
  Result<uint64_t> send(const std::string& member, const char* verb, const nlohmann::json& args,
                        int64_t timeout_ms) const;
  AdminReply next_reply(int64_t timeout_ms) const;  // of send(); null: there is none yet

 private:
  raftcs_queue_t* queue_ = nullptr;
  raftcs_client_t* client_ = nullptr;
  int64_t timeout_ms_ = 0;
};

class PartReader {
 public:
  static constexpr uint64_t kPartBytes = 256 << 10;  // a member may send less

  struct Part {
    Bytes data;  // never empty
    bool is_last = false;
  };

  // `which` has the verb's arguments other than the place. The caller reads up to `end`.
  PartReader(const BackupClient& client, std::string source, const char* verb, nlohmann::json which,
             uint64_t end);

  Result<Part> read(uint64_t offset);                            // offsets must ascend
  Result<Part> read_alone(uint64_t offset, uint64_t bytes_max);  // does not read ahead

 private:
  struct Call {
    uint64_t offset = 0, op_id = 0;
    Mono started_at;
    int64_t in_flight = 0;
    AdminReply reply{};
  };
  nlohmann::json arguments(uint64_t offset, uint64_t bytes_max) const;
  Result<Bytes> take_oldest();
  Result<Part> decode(const Result<Bytes>& reply) const;

  const BackupClient& client_;
  const std::string source_;
  const char* const verb_;
  const nlohmann::json which_;
  const uint64_t end_;
  raftcs::detail::CallLimit limit_;
  std::deque<Call> calls_;
};

}  // namespace raftcs::capi
