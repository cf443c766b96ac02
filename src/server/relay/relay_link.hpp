// relay_link.hpp: one end of the line on which two members pass on what clients and the leader say.
//
// Frames between members may be lost, doubled or late, and a client must miss nothing of a
// connection. So frames on the line are numbered: what comes twice is ignored, and where one is
// missing the line has ended, as a TCP connection would. So has one on which nothing that was sent
// is acknowledged in time. Nothing is sent again: clients continue their sessions, which does that.
//
// A window bounds what is under way, so that heartbeats between the members never wait for long
// behind it. The rest waits here.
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
