// locks.cpp: see locks.hpp.
#include "locks.hpp"

#include <utility>

#include "../common/hash.hpp"

namespace kv {

namespace {

constexpr uint64_t kFar = 1'000'000'000'000;  // more numbers than are issued in months

}  // namespace

uint64_t number_after_leap(uint64_t last, uint64_t to) { return last < to ? to : last + kFar; }

Grant Locks::claim(const LockName& lock, uint64_t session, std::string value) {
  if (!has_claim(lock, session)) {
    add(lock, ++last_number_, {session, value});
    if (locks_[lock].claims.size() == 1) set_fence(lock, ++last_number_);
  } else {
    const uint64_t number = by_session_[session][lock];
    Claim& claim = locks_[lock].claims.at(number);
    digest_ ^= hash(lock, number, claim);
    claim.value = value;
    digest_ ^= hash(lock, number, claim);
  }
  const Lock& all = locks_[lock];
  const bool holds = all.claims.begin()->second.session == session;
  return {lock, session, holds ? all.fence : 0, std::move(value)};
}

std::optional<Grant> Locks::give_up(const LockName& lock, uint64_t session) {
  if (!has_claim(lock, session)) return std::nullopt;
  const auto mine = by_session_.find(session);
  const uint64_t number = mine->second.at(lock);
  mine->second.erase(lock);
  if (mine->second.empty()) by_session_.erase(mine);

  auto& claims = locks_[lock].claims;
  const auto claim = claims.find(number);
  const bool held = claim == claims.begin();
  digest_ ^= hash(lock, number, claim->second);
  claims.erase(claim);
  if (!held) return std::nullopt;
  if (claims.empty()) {
    digest_ ^= hash(lock, locks_[lock].fence);
    locks_.erase(lock);
    return std::nullopt;
  }
  set_fence(lock, ++last_number_);
  return holder(lock);
}

std::optional<Grant> Locks::holder(const LockName& lock) const {
  const auto it = locks_.find(lock);
  if (it == locks_.end()) return std::nullopt;
  const Claim& first = it->second.claims.begin()->second;
  return Grant{lock, first.session, it->second.fence, first.value};
}

bool Locks::has_claim(const LockName& lock, uint64_t session) const {
  const auto it = by_session_.find(session);
  return it != by_session_.end() && it->second.count(lock) != 0;
}

std::set<LockName> Locks::claims_of(uint64_t session) const {
  std::set<LockName> all;
  if (const auto it = by_session_.find(session); it != by_session_.end())
    for (const auto& [lock, number] : it->second) all.insert(lock);
  return all;
}

size_t Locks::count_of(uint64_t session) const {
  const auto it = by_session_.find(session);
  return it == by_session_.end() ? 0 : it->second.size();
}

size_t Locks::waiting(const LockName& lock) const {
  const auto it = locks_.find(lock);
  return it == locks_.end() ? 0 : it->second.claims.size() - 1;
}

void Locks::add(const LockName& lock, uint64_t number, Claim claim) {
  digest_ ^= hash(lock, number, claim);
  by_session_[claim.session][lock] = number;
  locks_[lock].claims.emplace(number, std::move(claim));
}

void Locks::set_fence(const LockName& lock, uint64_t fence) {
  uint64_t& now = locks_[lock].fence;
  if (now != 0) digest_ ^= hash(lock, now);
  now = fence;
  digest_ ^= hash(lock, now);
}

uint64_t Locks::hash(const LockName& lock, uint64_t fence) {
  uint64_t h = 0x9ae16a3b2f90404full ^ fence ^ (lock.election ? 1ull << 63 : 0);
  h = plugins::add_to_hash(h, lock.name);
  return h ^ (h >> 29);
}

uint64_t Locks::hash(const LockName& lock, uint64_t number, const Claim& claim) {
  uint64_t h = hash(lock, number) ^ claim.session * 0xc2b2ae3d27d4eb4full;
  h = plugins::add_to_hash(h, claim.value);
  return h ^ (h >> 31);
}

void Locks::write(raftcs_sm::Writer& out) const {
  out.u64(last_number_);
  out.u64(locks_.size());
  for (const auto& [lock, all] : locks_) {
    out.u64(lock.election ? 1 : 0);
    out.bytes(lock.name);
    out.u64(all.fence);
    out.u64(all.claims.size());
    for (const auto& [number, claim] : all.claims) {
      out.u64(number);
      out.u64(claim.session);
      out.bytes(claim.value);
    }
  }
}

void Locks::read(raftcs_sm::Reader& in) {
  last_number_ = in.u64();
  for (uint64_t locks = in.u64(); locks > 0; --locks) {
    const bool election = in.u64() != 0;
    const LockName lock{election, in.bytes()};
    const uint64_t fence = in.u64();
    uint64_t last = 0;
    uint64_t claims = in.u64();
    if (claims == 0 || fence == 0 || locks_.count(lock) != 0)
      throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "a lock that nobody holds, or twice");
    for (; claims > 0; --claims) {
      const uint64_t number = in.u64();
      const uint64_t session = in.u64();
      if (number <= last || has_claim(lock, session))
        throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "the claims of a lock are not in order");
      add(lock, number, {session, in.bytes()});
      last = number;
    }
    set_fence(lock, fence);
  }
}

}  // namespace kv
