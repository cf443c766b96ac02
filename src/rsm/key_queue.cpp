// key_queue.cpp: see key_queue.hpp. The bytes of a record are also its stored format.
#include "rsm/key_queue.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_io.hpp"
#include "base/sha256.hpp"

namespace raftcs::rsm {
namespace {

constexpr size_t kKeyBlockBytes = 64 << 10, kKeyRecordHeadBytesMax = 64;
constexpr int kKeyOffsetBits = 40, kKeyTagBits = 24;
constexpr uint64_t kKeyOffsetMask = (uint64_t{1} << kKeyOffsetBits) - 1;

uint64_t slot_of_key(const KeyHash& hash, uint64_t offset) {
  const uint64_t tag = uint64_t{hash[1]} << 16 | uint64_t{hash[2]} << 8 | hash[3];
  return std::max<uint64_t>(tag, 1) << kKeyOffsetBits | (offset & kKeyOffsetMask);
}

}  // namespace

KeyHash hash_of_key(std::string_view owner_and_key) {
  KeyHash hash;
  std::copy_n(sha256(owner_and_key).begin(), hash.size(), hash.begin());
  return hash;
}

KeyRecord KeyRecords::read(uint64_t* offset) const {
  const KeyBlock& block =
      *std::prev(std::ranges::upper_bound(blocks, *offset, {}, &KeyBlock::offset));
  const std::string_view rest = std::string_view(*block.bytes).substr(*offset - block.offset);
  KeyRecord record;
  rest.copy(reinterpret_cast<char*>(record.hash.data()), record.hash.size());
  ByteReader in(Bytes::borrow(rest.data(), rest.size()));
  in.skip(record.hash.size());
  record.time = LogTime{static_cast<int64_t>(in.u64())};
  record.fingerprint = in.u64();
  record.index = Index(in.varint());
  record.app_code = static_cast<int32_t>(in.varint());
  const size_t reply_bytes = in.varint();
  record.reply = rest.substr(in.position(), reply_bytes);
  *offset += std::max<size_t>(in.position() + record.reply.size(), 1);
  return record;
}

size_t KeyQueue::Shard::home_of(uint64_t slot) const {
  return (slot >> kKeyOffsetBits) * slots.size() >> kKeyTagBits;
}

void KeyQueue::Shard::place(uint64_t slot) {
  size_t at = home_of(slot);
  while (slots[at] != 0) at = after(at);
  slots[at] = slot;
}

// A search ends at a free slot, so the rest of the run is placed again.
void KeyQueue::Shard::remove(uint64_t slot) {
  size_t at = home_of(slot);
  while (slots[at] != slot) at = after(at);
  slots[at] = 0;
  for (at = after(at); slots[at] != 0; at = after(at)) place(std::exchange(slots[at], 0));
}

void KeyQueue::Shard::resize() {
  for (const uint64_t slot : std::exchange(slots, std::vector<uint64_t>(2 * used)))
    if (slot != 0) place(slot);
}

LogTime KeyQueue::second_block_time() const {
  return records_.blocks.size() < 2 ? LogTime::never() : records_.blocks[1].time;
}

std::pair<uint64_t, LogTime> KeyQueue::bytes_since(LogTime since) const {
  const auto first = std::ranges::lower_bound(records_.blocks, since, {}, &KeyBlock::time);
  if (first == records_.blocks.end()) return {0, since};
  return {records_.end - first->offset + kIndexBytesPerKey * (added_ - first->number), first->time};
}

std::optional<KeyRecord> KeyQueue::find(const KeyHash& hash) const {
  const Shard& shard = shards_[hash[0]];
  if (shard.used == 0) return std::nullopt;
  const uint64_t tag = slot_of_key(hash, 0);
  for (size_t at = shard.home_of(tag); shard.slots[at] != 0; at = shard.after(at)) {
    if ((shard.slots[at] & ~kKeyOffsetMask) != tag) continue;
    uint64_t offset = records_.begin + ((shard.slots[at] - records_.begin) & kKeyOffsetMask);
    if (const KeyRecord record = records_.read(&offset); record.hash == hash) return record;
  }
  return std::nullopt;
}

void KeyQueue::push_back(const KeyRecord& record) {
  ByteWriter head(kKeyRecordHeadBytesMax);
  head.raw(record.hash.data(), record.hash.size());
  head.u64(static_cast<uint64_t>(record.time.ns));
  head.u64(record.fingerprint);
  head.varint(record.index.value);
  head.varint(static_cast<uint32_t>(record.app_code));
  head.varint(record.reply.size());
  const size_t size = head.size() + record.reply.size();
  std::deque<KeyBlock>& blocks = records_.blocks;
  if (blocks.empty() || blocks.back().bytes->size() + size >= kKeyBlockBytes) {
    if (!blocks.empty()) blocks.back().bytes->shrink_to_fit();
    blocks.push_back({.offset = records_.end,
                      .number = added_,
                      .time = record.time,
                      .bytes = std::make_shared<std::string>()});
  }
  blocks.back()
      .bytes->append(reinterpret_cast<const char*>(head.data()), head.size())
      .append(record.reply);
  Shard& shard = shards_[record.hash[0]];
  if (4 * ++shard.used > 3 * shard.slots.size()) shard.resize();
  shard.place(slot_of_key(record.hash, records_.end));
  records_.end += size;
  ++added_;
  if (records_.count++ == 0) oldest_time_ = record.time;
}

void KeyQueue::pop_front() {
  const uint64_t offset = records_.begin;
  const KeyHash hash = records_.read(&records_.begin).hash;
  Shard& shard = shards_[hash[0]];
  shard.remove(slot_of_key(hash, offset));
  if (3 * --shard.used < shard.slots.size()) shard.resize();
  if (const KeyBlock& first = records_.blocks.front();
      records_.begin == first.offset + first.bytes->size())
    records_.blocks.pop_front();
  if (uint64_t next = records_.begin; --records_.count > 0)
    oldest_time_ = records_.read(&next).time;
}

// Only the last block can still change.
KeyRecords KeyQueue::copy() const {
  KeyRecords records = records_;
  if (!empty())
    records.blocks.back().bytes = std::make_shared<std::string>(*records_.blocks.back().bytes);
  return records;
}

}  // namespace raftcs::rsm
