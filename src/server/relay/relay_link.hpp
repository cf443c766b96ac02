// relay_link.hpp: one end of the link over which two members relay client traffic.
//
// Peer frames may be lost, duplicated or delayed, but a client connection must have no gaps. So
// frames have sequence numbers: duplicates are ignored, and a gap or an acknowledgement timeout
// closes the link, like a broken TCP connection. The link never retransmits: clients do that when
// they resume their sessions.
//
// A window limits the data in flight, so it never delays heartbeats for long. The rest queues here.
//
// Threads: none.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "base/time.hpp"
#include "wire/relay_codec.hpp"

namespace raftcs::server {

// Limits the bytes queued on a link. A connection whose frame exceeds the limit is closed.
constexpr uint64_t kRelayWaitingBytesMax = 256 << 20;

class RelayLink {
 public:
  // `answers` is true at the leader's end.
  RelayLink(uint64_t number, bool answers) : number_(number), answers_(answers) {}
  uint64_t number() const { return number_; }

  void add(uint64_t connection, wire::RelayWhat what, const Bytes& data = {});
  void add_frame(uint64_t connection, const Bytes& frame);  // splits a long frame into parts
  uint64_t waiting_bytes() const { return waiting_bytes_; }

  // Returns the next frame that may be sent now, if any.
  std::optional<wire::PeerRelay> next(Mono now);
  wire::PeerRelay closing_frame() const;  // the frame that closes the link

  // Returns false on a gap in the sequence, which closes the link. Otherwise `is_news` says whether
  // the frame's parts are new and must be processed.
  bool take(const wire::PeerRelay& frame, bool* is_news, Mono now);
  bool is_silent(Mono now) const { return now >= silent_at(); }  // the link has timed out
  bool was_answered() const { return acknowledged_ != 0; }       // any frame was acknowledged
  Mono due() const;

 private:
  struct Sent {
    uint64_t number, bytes;
  };
  Mono silent_at() const;

  const uint64_t number_;
  const bool answers_;
  std::deque<wire::RelayPart> waiting_;
  uint64_t waiting_bytes_ = 0;
  std::deque<Sent> in_flight_;
  uint64_t in_flight_bytes_ = 0;
  uint64_t last_sent_ = 0, acknowledged_ = 0, taken_ = 0;
  uint64_t owed_bytes_ = 0;       // received but not yet acknowledged
  Mono owed_at_ = Mono::never();  // deadline for the acknowledgement
  Mono progress_;                 // the last acknowledgement, or the first send after being idle
};

// Reassembles the frames of one connection.
class RelayParts {
 public:
  // Returns the whole frame if `part` is its last part.
  std::optional<Bytes> add(const wire::RelayPart& part);
  uint64_t bytes() const { return bytes_; }

 private:
  std::vector<Bytes> parts_;
  uint64_t bytes_ = 0;
};

}  // namespace raftcs::server
