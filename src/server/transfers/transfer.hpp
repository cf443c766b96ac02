// transfer.hpp: the lifecycle of one checkpoint that this member fetches. FileTransfers drives it.
//
// Each attempt is a round. It begins with the request for the list, and all answers name it.
#pragma once

#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "server/core/service_jobs.hpp"
#include "server/transfers/transfer_window.hpp"
#include "wire/files_codec.hpp"

namespace raftcs::server {

inline files::CheckpointId checkpoint_of(const wire::PeerFiles& frame) {
  return {frame.index.value, frame.manifest};
}

class Transfer {
 public:
  struct ForSnapshot {};  // needs exactly the checkpoint that the leader's snapshot references
  struct ForRepair {};    // the replica's files are missing or corrupt
  struct ForBacklog {     // the backlog has overflowed
    Index least;
  };
  struct ForLaterState {};  // another transfer's `later`: needs no files
  using Purpose = std::variant<ForSnapshot, ForRepair, ForBacklog, ForLaterState>;

  enum class Phase : uint8_t {
    waiting,        // for the next round
    listing,        // the list of files is requested
    reading_state,  // the state outside the files is requested
    storing,        // the service's thread has the list or an answer, so nothing times out
    fetching,       // parts of the files are requested
  };
  static constexpr DurationNs kAnswerNs = 2 * kNsPerSecond;

  explicit Transfer(Purpose purpose) : purpose_(purpose) {}
  template <class P>
  const P* as() const {
    return std::get_if<P>(&purpose_);
  }
  template <class P>
  bool is() const {
    return as<P>() != nullptr;
  }
  bool is_directory() const { return id.kind() == files::CheckpointKind::directory; }
  Index at() const { return Index(id.index); }

  uint64_t round() const { return round_; }
  Mono retry_at() const { return retry_at_; }
  Mono asked_at() const { return asked_at_; }
  bool awaits(wire::FilesPart answer) const;  // of this round
  bool awaits_worker(uint64_t of_round) const {
    return phase_ == Phase::storing && of_round == round_;
  }

  void wait(Mono until);  // abandons the round
  void list_requested(uint64_t new_round, Mono now);
  void state_requested(Mono now);
  void passed_to_worker();
  void worker_returned(size_t requests, Mono now);  // which are sent now

  // The sender.
  NodeId from;
  int resumptions = 0;  // of a directory: how often the same member is asked again
  bool is_engine_corrupt = false;
  DurationNs latency_ns = 0;          // the shortest round trip of this round
  DurationNs timeout_ns = kAnswerNs;  // then another member is asked
  TransferWindow window;              // of a directory

  // The checkpoint.
  files::CheckpointId id;
  Bytes list;
  std::vector<uint8_t> state;  // the part that is not in files
  uint64_t state_bytes = 0;
  uint64_t bytes_done = 0, bytes_all = 0;  // both are 0 until the list has been stored

  bool doubts = false;              // the local pages may be corrupt
  std::optional<Checkpoint> own;    // the local checkpoint that is being repaired
  std::unique_ptr<Transfer> later;  // fetches the state of a later checkpoint meanwhile

 private:
  void enter(Phase next, Mono retry_at);

  Purpose purpose_;
  Phase phase_ = Phase::waiting;
  uint64_t round_ = 0;
  Mono retry_at_, asked_at_;
  size_t parts_at_worker_ = 0;
};

}  // namespace raftcs::server
