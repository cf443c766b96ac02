// watcher.hpp: a watch that resumes after a lost session or a full push window.
//
// Invariant: each change is reported once and in order. If the service has compacted changes that
// are still needed, the watcher reports a reset and lists the existing keys again.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "kv/recipe.hpp"

namespace raftcs::kv {

class Watcher final : public Recipe {
 public:
  // Without `from`, the existing keys come first.
  Watcher(std::string key, bool is_prefix, std::optional<Position> from);

  Step next(uint64_t sessions_lost) override;
  raftcs_status_t answer(int32_t app_code, const Bytes& reply) override;
  void heard(const Bytes& push) override;
  void lost() override;

 private:
  enum class State : uint8_t {
    kSubscribing,
    kListing,
    kStreaming,
    kInterrupted,  // the reply to an earlier watch command no longer proves that a watch exists
  };

  std::string watch_command() const;
  std::string range_query() const;
  raftcs_status_t start_listing(const Bytes& reply);
  raftcs_status_t read_page(const Bytes& reply);
  void become_ready();
  bool advance(const Step& change);  // false: a duplicate

  const std::string key_;
  const bool is_prefix_;
  const Position start_;
  State state_ = State::kSubscribing;
  Position position_;
  uint64_t received_ = 0;                  // changes of position_.version in the current watch
  uint64_t since_refresh_ = 0;             // changes plus KiB since the last watch command
  std::string next_key_;                   // where the listing continues
  std::map<std::string, int64_t> listed_;  // versions of listed keys that the watch will repeat
  std::deque<Step> results_;               // held back until is_ready_
  bool is_ready_ = false;
  bool needs_reset_;  // the application may have cached keys
};

}  // namespace raftcs::kv
