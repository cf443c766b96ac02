// idempotency_keys.cpp: see idempotency_keys.hpp.
#include "rsm/idempotency_keys.hpp"

#include <algorithm>
#include <utility>

#include "rsm/moved_keys.hpp"

namespace raftcs::rsm {
namespace {

constexpr uint64_t kNamedBytes = 256;  // counted per record, plus its key and reply

uint64_t bytes_of(const NamedReply& named) {
  return kNamedBytes + named.key->size() + named.data.size();
}

}  // namespace

void Names::use_store(const std::function<bool(ServiceNum)>& exists) {
  by_key_ = {};
  bytes_ = 0;
  while (first_ != next_) {
    NamedReply named = at(first_);
    if (named.state == NamedReply::State::answered) {
      if (const auto [service, key] = split_key(*named.key); exists(service))
        store.add(service, 0,
                  {hash_of_key(key), named.until, named.same, named.index, named.app_code,
                   named.data.view()});
    } else if (named.state != NamedReply::State::gone) {
      named.until = LogTime{std::max<DurationNs>(named.until - now_, 0)};
      add_open(first_, std::move(named));
    }
    if (++first_ % kNamesBlock == 0) blocks_.pop_front();
  }
  blocks_.clear();
  uses_store_ = true;
}

void Names::add_open(uint64_t num, NamedReply&& named) {
  bytes_ += bytes_of(named);
  by_key_.emplace(*named.key, num);
  open_.emplace(num, std::move(named));
}

uint64_t Names::find(std::string_view key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? 0 : found->second;
}

const NamedReply& Names::at(uint64_t num) const {
  if (uses_store_) return open_.at(num);
  return (*blocks_[num / kNamesBlock - first_ / kNamesBlock].names)[num % kNamesBlock];
}

// Copies the block first if a snapshot may share it.
NamesBlock& Names::to_change(Block& block) {
  if (block.views != views_) {
    auto copy = std::make_shared<NamesBlock>();
    copy->reserve(kNamesBlock);
    *copy = *block.names;
    block = {std::move(copy), views_};
  }
  return *block.names;
}

NamedReply& Names::change(uint64_t num) {
  if (uses_store_) return open_.at(num);
  return to_change(blocks_[num / kNamesBlock - first_ / kNamesBlock])[num % kNamesBlock];
}

void Names::add(NamedReply&& named) {
  const uint64_t num = next_;
  if (uses_store_) {
    first_ = ++next_;
    named.until = LogTime{named.until - now_};
    return add_open(num, std::move(named));
  }
  if (blocks_.empty() || num % kNamesBlock == 0) {
    blocks_.push_back({std::make_shared<NamesBlock>(num % kNamesBlock), views_});
    blocks_.back().names->reserve(kNamesBlock);
  }
  if (named.state != NamedReply::State::gone) {
    bytes_ += bytes_of(named);
    by_key_.emplace(*named.key, num);
  }
  to_change(blocks_.back()).push_back(std::move(named));
  ++next_;
}

uint64_t Names::begin(std::string&& key, uint64_t same, LogTime until) {
  NamedReply named;
  named.state = NamedReply::State::running;
  named.same = same;
  named.until = until;
  named.key = std::make_shared<const std::string>(std::move(key));
  add(std::move(named));
  return next_ - 1;
}

void Names::answer(uint64_t num, int32_t app_code, Index index, const Bytes& data) {
  NamedReply& named = change(num);
  if (uses_store_) {
    const auto [service, key] = split_key(*named.key);
    const auto keep_ms = static_cast<uint64_t>(std::max<int64_t>(named.until.ns / kNsPerMs, 1));
    store.add(service, keep_ms, {hash_of_key(key), now_, named.same, index, app_code, data.view()});
    return forget(num);
  }
  named.state = NamedReply::State::answered;
  named.app_code = app_code;
  named.index = index;
  named.data = data;
  bytes_ += data.size();
}

void Names::forget(uint64_t num) {
  NamedReply& named = change(num);
  bytes_ -= bytes_of(named);
  by_key_.erase(*named.key);
  named = {};
  open_.erase(num);
}

void Names::wait(uint64_t num, Index index) {
  NamedReply& named = change(num);
  named.state = NamedReply::State::waiting;
  named.index = index;
}

const std::vector<Apart::Command>& Names::others(uint64_t num) const {
  static const std::vector<Apart::Command> kNobody;
  const auto found = others_.find(num);
  return found == others_.end() ? kNobody : found->second;
}

std::vector<Apart::Command> Names::take_others(uint64_t num) {
  auto taken = others_.extract(num);
  return taken.empty() ? std::vector<Apart::Command>() : std::move(taken.mapped());
}

void Names::expire_blocks(LogTime now) {
  while (first_ != next_) {
    const NamedReply& oldest = at(first_);
    if (oldest.state != NamedReply::State::gone) {
      if (oldest.state != NamedReply::State::answered || oldest.until > now) return;
      bytes_ -= bytes_of(oldest);
      by_key_.erase(*oldest.key);
    }
    if (++first_ % kNamesBlock == 0) blocks_.pop_front();
  }
}

// The ends show whether the retention has changed, so the usual call takes constant time.
void Names::keep_no_longer_than(LogTime until) {
  if (empty() || (at(first_).until <= until && at(next_ - 1).until <= until)) return;
  for (uint64_t num = first_; num != next_; ++num)
    if (at(num).until > until) change(num).until = until;
}

bool Names::can_advance_quickly(LogTime now, uint64_t added) const {
  if (uses_store_) return store.can_expire_quickly(now);
  if (count() <= kNamesBlock) return true;
  const bool may_rehash = by_key_.size() + added >= by_key_.bucket_count();
  return !may_rehash && (at(first_).until > now || at(first_ + kNamesBlock).until > now);
}

uint64_t Names::used_percent(uint64_t count_max, uint64_t bytes_max) const {
  return empty() ? 0 : std::max(100 * count() / count_max, 100 * bytes() / bytes_max);
}

NamesView Names::view() const {
  NamesView view{first_, next_, {}, others_, open_, store.view()};
  for (const Block& block : blocks_) view.blocks.push_back(block.names);
  ++views_;
  return view;
}

void Names::set_first(uint64_t num) { first_ = next_ = num; }
void Names::restore(NamedReply&& named) { add(std::move(named)); }

}  // namespace raftcs::rsm
