// dialer.cpp: see dialer.hpp.
#include "net/dialer.hpp"

#include <algorithm>
#include <utility>

#include "net/endpoint.hpp"

namespace raftcs::net {
namespace {

constexpr size_t kNamesMax = 1024;  // above this, names without a lookup in flight are forgotten

bool is_v6(const std::string& address) { return address.find(':') != std::string::npos; }

bool has(const Dialer::Addresses& list, const std::string& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

// Alternates IPv4 and IPv6, so that an unreachable family costs one delay and not many.
Dialer::Addresses interleave_families(const Dialer::Addresses& found, const std::string& first) {
  Dialer::Addresses out;
  if (has(found, first)) out.push_back(first);
  const bool begins_v6 = !found.empty() && is_v6(found.front());
  Dialer::Addresses family[2];
  for (const std::string& address : found) family[is_v6(address) != begins_v6].push_back(address);
  for (size_t i = 0; i < std::max(family[0].size(), family[1].size()); ++i)
    for (const Dialer::Addresses& list : family)
      if (i < list.size() && !has(out, list[i])) out.push_back(list[i]);
  if (out.size() > kAddressesMax) out.resize(kAddressesMax);
  return out;
}

}  // namespace

void Dialer::begin(SearchId id, const std::string& endpoint, Mono at, const std::string& current) {
  Search s;
  s.current = current;
  s.endpoint = endpoint;
  HostPort parts = split_endpoint(endpoint);
  s.has_name = is_name(parts.host);
  s.host = std::move(parts.host);
  s.port = std::move(parts.port);
  s.next_at = at;
  searches_[id] = std::move(s);
  if (names_.size() > kNamesMax)
    std::erase_if(names_, [](const auto& n) { return n.second.searching_since == Mono::never(); });
}

void Dialer::end(SearchId id) {
  searches_.erase(id);
  for (auto it = attempts_.begin(); it != attempts_.end();) {
    if (it->second.search == id) {
      steps_.push_back({Do::close, id, it->first, {}});
      it = attempts_.erase(it);
    } else {
      ++it;
    }
  }
}

// --- names --------------------------------------------------------------------------------------

void Dialer::start(Search& s, Mono now) {
  s.has_begun = true;
  if (!s.has_name) {
    s.untried = {s.host};
    return;
  }
  Name& name = names_[s.host];
  if (now - name.resolved_at < kFreshNs) return offer(s);
  if (name.searching_since == Mono::never()) {
    name.searching_since = now;
    steps_.push_back({Do::look_up, 0, 0, s.host});
  }
  s.awaits_name = true;
  s.next_at = std::max(now, name.searching_since + kNamePatienceNs);
}

void Dialer::offer(Search& s) const {
  const auto name = names_.find(s.host);
  if (name == names_.end()) return;
  s.untried = interleave_families(name->second.addresses, name->second.answered);
  const auto is_current = [&](const auto& each) { return endpoint_of(each, s.port) == s.current; };
  if (std::ranges::any_of(name->second.addresses, is_current)) s.untried.clear();
  std::erase_if(s.untried, [&](const std::string& address) { return has(s.tried, address); });
}

void Dialer::found(const std::string& host, const Result<Addresses>& addresses, Mono now) {
  Name& name = names_[host];
  name.searching_since = Mono::never();
  name.resolved_at = now;
  name.error = addresses ? std::string() : addresses.status().text();
  if (addresses) name.addresses = *addresses;
  for (auto it = searches_.begin(); it != searches_.end();) {
    auto& [id, s] = *it++;  // the search may be erased
    if (!s.awaits_name || s.host != host) continue;
    s.awaits_name = false;
    offer(s);
    if (s.running == 0)
      open_next(id, s, now);
    else if (!s.untried.empty())
      s.next_at = std::min(s.next_at, now + kNextAddressNs);
  }
}

// --- addresses ----------------------------------------------------------------------------------

void Dialer::tick(Mono now) {
  std::vector<AttemptId> silent;
  for (const auto& [id, attempt] : attempts_)
    if (attempt.until <= now) silent.push_back(id);
  for (AttemptId id : silent) {
    steps_.push_back({Do::close, attempts_[id].search, id, {}});
    failed(id, {}, now);
  }
  for (auto it = searches_.begin(); it != searches_.end();) {
    auto& [id, s] = *it++;  // the search may be erased
    if (s.next_at <= now) advance(id, s, now);
  }
}

void Dialer::advance(SearchId id, Search& s, Mono now) {
  s.next_at = Mono::never();
  if (!s.has_begun) {
    start(s, now);
    if (s.awaits_name && s.next_at > now) return;
  }
  // The name server is slow, so try its previous result, which may still be valid.
  if (s.awaits_name && s.tried.empty() && s.untried.empty()) {
    offer(s);
    if (s.untried.empty() && !std::exchange(s.has_reported_slow, true))
      steps_.push_back({Do::slow, id, 0,
                        "the name '" + s.host +
                            "' is still being looked up: its name server is slow or silent"});
  }
  open_next(id, s, now);
}

void Dialer::open_next(SearchId id, Search& s, Mono now) {
  s.next_at = Mono::never();
  if (s.untried.empty()) {
    fail_if_out(id, s);
    return;
  }
  const std::string address = s.untried.front();
  s.untried.erase(s.untried.begin());
  s.tried.push_back(address);
  ++s.running;
  if (!s.untried.empty()) s.next_at = now + kNextAddressNs;
  attempts_[++last_attempt_] = {id, address, now + kAnswerNs};
  steps_.push_back(
      {Do::open, id, last_attempt_, s.has_name ? endpoint_of(address, s.port) : s.endpoint});
}

Dialer::Attempt Dialer::take_attempt(AttemptId id) {
  auto it = attempts_.find(id);
  Attempt out = std::move(it->second);
  attempts_.erase(it);
  return out;
}

void Dialer::progressed(AttemptId id, Mono at) {
  if (const auto attempt = attempts_.find(id); attempt != attempts_.end())
    attempt->second.until = std::max(attempt->second.until, at + kProgressNs);
}

void Dialer::answered(AttemptId id) {
  if (!attempts_.contains(id)) return;
  const Attempt attempt = take_attempt(id);
  const Search& s = searches_.at(attempt.search);
  if (s.has_name) names_[s.host].answered = attempt.address;
  steps_.push_back({Do::connected, attempt.search, id,
                    s.has_name ? endpoint_of(attempt.address, s.port) : s.endpoint});
  end(attempt.search);
}

void Dialer::failed(AttemptId id, const std::string& why, Mono now, ConnectCause cause) {
  if (!attempts_.contains(id)) return;
  const Attempt attempt = take_attempt(id);
  Search& s = searches_.at(attempt.search);
  --s.running;
  if (!why.empty()) {
    s.trouble = (s.has_name ? "at " + attempt.address + ": " : "") + why;
    s.cause = cause;
  }
  open_next(attempt.search, s, now);
}

// If addresses were tried, the search does not wait for a lookup in flight. The next search uses
// that result.
bool Dialer::fail_if_out(SearchId id, Search& s) {
  if (s.running > 0 || !s.untried.empty() || (s.awaits_name && s.tried.empty())) return false;
  const bool is_silence = s.trouble.empty() && !s.tried.empty();
  const bool is_unresolved = s.has_name && s.trouble.empty() && s.tried.empty();
  const ConnectCause cause = is_unresolved ? ConnectCause::name_not_resolved : s.cause;
  steps_.push_back({Do::failed, id, 0, why_failed(s), is_silence, cause});
  searches_.erase(id);
  return true;
}

std::string Dialer::why_failed(const Search& s) const {
  if (!s.has_name || !s.trouble.empty()) return s.trouble;
  if (s.tried.empty()) {
    const auto name = names_.find(s.host);
    return "the name '" + s.host + "' cannot be resolved: " +
           (name == names_.end() || name->second.error.empty() ? "it has no address"
                                                               : name->second.error);
  }
  std::string list;
  for (const std::string& address : s.tried) list += (list.empty() ? "" : ", ") + address;
  return "nothing answers at " + list;
}

Mono Dialer::due() const {
  Mono at = Mono::never();
  for (const auto& [id, s] : searches_) at = std::min(at, s.next_at);
  for (const auto& [id, attempt] : attempts_) at = std::min(at, attempt.until);
  return at;
}

std::vector<Dialer::Step> Dialer::take_steps() { return std::exchange(steps_, {}); }

}  // namespace raftcs::net
