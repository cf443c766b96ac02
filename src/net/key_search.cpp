// key_search.cpp: see key_search.hpp.
#include "net/key_search.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftcs::net {

KeySearch::KeySearch(const CredentialsPtr& credentials, const KnownKeys& known,
                     const std::string& address) {
  const auto here = known.find(address);
  const auto add = [&](const CurveKey& key) {
    const auto has_key = [&key](const auto& each) { return each.second == key; };
    if (std::ranges::any_of(untried_, has_key)) return;
    Rank rank = std::ranges::any_of(known, has_key) ? Rank::elsewhere : Rank::unseen;
    if (key.is_none()) rank = Rank::keyless;
    if (here != known.end() && here->second == key) rank = Rank::remembered;
    untried_.emplace(rank, key);
  };
  if (credentials != nullptr) trusted_ = credentials->trusted_servers();
  std::ranges::for_each(trusted_, add);
  if (credentials == nullptr || credentials->allows_keyless) add(CurveKey());
}

void KeySearch::add_new(const std::vector<CurveKey>& trusted) {
  for (const CurveKey& key : trusted) {
    if (std::ranges::count(trusted_, key) != 0) continue;
    trusted_.push_back(key);
    untried_.emplace(Rank::unseen, key);
  }
}

Mono KeySearch::due() const {
  const bool may_start = !untried_.empty() && (running_ == 0 || untried_.begin()->first == rank_);
  return may_start ? next_at_ : Mono::never();
}

std::optional<CurveKey> KeySearch::next(bool has_server_responded, Mono now) {
  if (now < due()) return std::nullopt;
  next_at_ = now + kNextKeyNs;
  if (running_ > 0 && !has_server_responded) return std::nullopt;
  const auto first = untried_.extract(untried_.begin());
  rank_ = first.key();
  ++running_;
  return first.mapped();
}

void KeySearch::failed() {
  RCS_CHECK(running_ > 0);
  --running_;
  next_at_ = {};
}

void KeySearch::server_has_no_key() {
  std::erase_if(untried_, [](const auto& each) { return !each.second.is_none(); });
}

}  // namespace raftcs::net
