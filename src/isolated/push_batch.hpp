// push_batch.hpp: the plugin process's side of pushes that do not wait for the node.
//
// A plugin sees the status of each push, so a push may skip its round trip only if it is certain
// to succeed. The node promises that with a credit, which is valid until the call ends.
#pragma once

#include <bit>
#include <optional>
#include <utility>
#include <vector>

#include "wire/program_messages.hpp"

namespace raftcs::isolated {

class PushBatch {
 public:
  // Returns the request to send, or nullopt if the push has succeeded and is held here.
  std::optional<wire::ProgramPush> push(uint64_t session, std::string_view data) {
    ++count_;
    if (credit_.pushes > 0 && data.size() <= credit_.bytes) {
      held_.push_back(wire::encode_program(wire::ProgramPost{{session, data}}));
      --credit_.pushes;
      last_held_ = count_;
      credit_.bytes -= data.size();
      return std::nullopt;
    }
    credit_ = {};
    // A credit costs the node a scan of all sessions, so requests back off after a refusal.
    const bool wants_credit = last_held_ + 1 == count_ || std::has_single_bit(count_);
    return wire::ProgramPush{session, data, wants_credit ? count_ : 0};
  }
  void granted(const wire::ProgramCredit& credit) { credit_ = credit; }
  // Returns the frames to send for this one: the held pushes come first.
  std::vector<Bytes> before(Bytes frame) {
    held_.push_back(std::move(frame));
    return std::exchange(held_, {});
  }

 private:
  uint64_t count_ = 0, last_held_ = 0;
  wire::ProgramCredit credit_;
  std::vector<Bytes> held_;
};

}  // namespace raftcs::isolated
