// links.cpp: see links.hpp.
#include "client/links.hpp"

#include <algorithm>

namespace raftcs::client {

wire::Channel Link::allocate(SessionHandle session, Mono now) {
  if (!free_channels.empty() && free_channels.front().since + kChannelRestNs <= now) {
    const wire::Channel channel = free_channels.front().channel;
    free_channels.pop_front();
    channels[channel - 1] = session;
    return channel;
  }
  channels.push_back(session);
  return static_cast<wire::Channel>(channels.size());
}

void Link::release(wire::Channel channel, Mono since) {
  if (channels[channel - 1] == kFree) return;
  channels[channel - 1] = kFree;
  if (since == Mono())
    free_channels.push_front({channel, since});
  else
    free_channels.push_back({channel, since});
}

std::string Link::too_large_text(const Bytes& payload) const {
  return "the payload has " + std::to_string(payload.size()) +
         " bytes, and limits.payload_bytes of the servers is " +
         std::to_string(welcome.payload_bytes_max);
}

DurationNs Link::patience_ns() const {
  return is_accepted && !ready ? std::max(silence_ns, kHandshakeSilenceNs) : silence_ns;
}

Mono Link::unused_until() const {
  return std::max(idle_since, handshake_at) +
         (is_accepted && !ready ? patience_ns() : kLinkGraceNs);
}

Mono Link::due() const {
  Mono at = Mono::never();
  at = std::min(at, users == 0 ? unused_until() : direct.due());
  if (expected > 0) at = std::min(at, heard + (probed || !ready ? patience_ns() : silence_ns / 2));
  if (ready) at = std::min(at, trip.due());
  return at;
}

Link* Links::find(LinkId id) {
  for (auto& l : links_) {
    if (l->id == id) return l.get();
  }
  return nullptr;
}

Link* Links::find(const Way& way, const net::CredentialsPtr& credentials) {
  for (auto& l : links_) {
    const bool is_meant = l->way() == way && !l->leads_nowhere();
    if (is_meant && are_equal(l->credentials, credentials)) return l.get();
  }
  return nullptr;
}

Link* Links::add(const Way& way, const net::CredentialsPtr& credentials) {
  links_.push_back(std::make_unique<Link>());
  Link* link = links_.back().get();
  link->id = ++last_;
  link->endpoint = way.address;
  link->for_leader = way.is_relayed;
  link->credentials = credentials;
  return link;
}

std::unique_ptr<Link> Links::remove(LinkId id) {
  for (auto it = links_.begin(); it != links_.end(); ++it) {
    if ((*it)->id != id) continue;
    std::unique_ptr<Link> out = std::move(*it);
    links_.erase(it);
    return out;
  }
  return nullptr;
}

}  // namespace raftcs::client
