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

constexpr uint64_t kRelayWaitingBytesMax = 256 << 20;  // on a line; who brings more is given up

class RelayLink {
 public:
  // `answers`: this is the leader's end.
  RelayLink(uint64_t number, bool answers) : number_(number), answers_(answers) {}
  uint64_t number() const { return number_; }

  void add(uint64_t connection, wire::RelayWhat what, const Bytes& data = {});
  void add_frame(uint64_t connection, const Bytes& frame);  // in parts if it is long
  uint64_t waiting_bytes() const { return waiting_bytes_; }

  // The next frame that may leave now, if any.
  std::optional<wire::PeerRelay> next(Mono now);
  wire::PeerRelay last_word() const;  // that the line is over

  // False: something is missing, and the line is over. Else the frame's parts are to be taken, if
  // `is_news`.
  bool take(const wire::PeerRelay& frame, bool* is_news, Mono now);
  bool is_silent(Mono now) const { return now >= silent_at(); }  // it is over, too
  bool was_answered() const { return acknowledged_ != 0; }       // ever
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
  std::deque<Sent> under_way_;
  uint64_t under_way_bytes_ = 0;
  uint64_t last_sent_ = 0, acknowledged_ = 0, taken_ = 0;
  uint64_t owed_bytes_ = 0;       // taken and not acknowledged
  Mono owed_at_ = Mono::never();  // when that is to be done at the latest
  Mono progress_;                 // the last acknowledgement, or when under_way_ left 0
};

// Puts the frames of one connection together again.
class RelayParts {
 public:
  // The whole frame, if this was its end.
  std::optional<Bytes> add(const wire::RelayPart& part);
  uint64_t bytes() const { return bytes_; }

 private:
  std::vector<Bytes> parts_;
  uint64_t bytes_ = 0;
};

}  // namespace raftcs::server
