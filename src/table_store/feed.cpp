// feed.cpp: see feed.hpp.
#include "table_store/feed.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "base/mutant.hpp"
#include "table_store/digest.hpp"
#include "table_store/imported.hpp"

namespace raftcs::store {
namespace {

constexpr size_t kFeedRowBytes = 32, kEndedFeedIdBytes = 16;
constexpr size_t kFeedPartKeyBytes = kSpaceBytes + 8 + 4;
constexpr size_t kChangeHeadBytes = 1 + 2 + 4;
// Such a part stays inside a page. Only a larger change makes a larger part, which it has alone.
constexpr size_t kFeedPartBytes = 960;
// Dropping several records at once saves most searches for the oldest, and writes of the floor.
constexpr uint64_t kFeedSlackBytesMax = 2048, kKeepPerSlackByte = 16;
constexpr uint64_t kFreedPartsMax = 2000, kFreedBytesMax = 4 << 20;

uint64_t feed_part_bytes(size_t value_bytes) {
  return kRowOverheadBytes + kFeedPartKeyBytes + value_bytes;
}

// As append_number(), which costs a call for each byte.
void write_feed_number(uint64_t number, size_t bytes, char* to) {
  while (bytes-- > 0) *to++ = static_cast<char>(number >> 8 * bytes);
}

bool is_table_key(std::string_view key) {
  return key.size() >= kSpaceBytes &&
         number_in(key.substr(0, kSpaceBytes)) >= static_cast<uint16_t>(Space::first_table);
}

std::optional<Row> oldest_feed_part(const Tree& tree) {
  const std::optional<Row> row = tree.first_from(FeedPart().key());
  return row && FeedPart::of_key(row->key) ? row : std::nullopt;
}

// The changes of one transaction.
class FeedRecord {
 public:
  void add(ChangeKind kind, std::string_view key, std::string_view value) {
    const size_t bytes = kChangeHeadBytes + key.size() + value.size();
    const size_t part_begin = ends_.empty() ? 0 : ends_.back();
    if (!empty() && bytes_.size() - part_begin + bytes > kFeedPartBytes)
      ends_.push_back(bytes_.size());
    has_oversized_part_ = has_oversized_part_ || bytes > kValueBytesMax;
    std::array<char, kChangeHeadBytes> head{static_cast<char>(kind)};
    write_feed_number(key.size(), 2, &head[1]);
    write_feed_number(value.size(), 4, &head[3]);
    bytes_.append(head.data(), head.size()).append(key).append(value);
  }
  void reserve(size_t write_bytes) { bytes_.reserve(write_bytes + 8 * kChangeHeadBytes); }
  bool empty() const { return bytes_.empty(); }
  uint64_t data_bytes() const { return bytes_.size() + (ends_.size() + 1) * feed_part_bytes(0); }
  bool fits(const Feed& feed) const {
    const uint64_t own_bytes = kRowOverheadBytes + kFeedKey.size() + kFeedRowBytes;
    return !has_oversized_part_ && own_bytes + data_bytes() <= feed.keep_bytes;
  }

  Status store_in(Store& store, uint64_t number) const {
    size_t begin = 0;
    for (size_t part = 0; part < ends_.size(); begin = ends_[part++])
      RCS_TRY(store.put(FeedPart{number, part}.key(),
                        std::string_view(bytes_).substr(begin, ends_[part] - begin)));
    return store.put(FeedPart{number, ends_.size()}.key(), std::string_view(bytes_).substr(begin));
  }

 private:
  std::string bytes_;
  std::vector<size_t> ends_;  // of all parts but the last
  bool has_oversized_part_ = false;
};

// Frees at most about `added_bytes`, so that no transaction waits for the excess of another.
Status make_feed_room(Store& store, Feed* feed, uint64_t added_bytes) {
  const uint64_t used_bytes = store.space_data_bytes(Space::feed);
  if (used_bytes + added_bytes <= feed->keep_bytes) return Status::ok();
  const uint64_t wanted_bytes = std::min(added_bytes, used_bytes + added_bytes - feed->keep_bytes) +
                                std::min(kFeedSlackBytesMax, feed->keep_bytes / kKeepPerSlackByte);
  const std::string oldest = FeedPart().key();
  uint64_t parts = 0, freed_bytes = 0, last_number = 0;
  store.tree().for_each_from(oldest, [&](const Row& row) {
    const std::optional<FeedPart> part = FeedPart::of_key(row.key);
    if (!part) return false;
    ++parts;
    last_number = part->number;
    freed_bytes += feed_part_bytes(row.value.size());
    return freed_bytes < wanted_bytes;
  });
  RCS_TRY(store.erase_from(oldest, parts));
  if (!RCS_MUTANT("T32")) feed->floor = std::max(feed->floor, last_number);
  return Status::ok();
}

}  // namespace

std::optional<Feed> Feed::of(const Tree& tree) {
  const std::optional<std::string_view> row = tree.get(kFeedKey);
  if (!row || row->size() < kFeedRowBytes) return std::nullopt;
  const auto field = [&row](size_t place) { return number_in(row->substr(8 * place, 8)); };
  return Feed{field(0), field(1), field(2), field(3)};
}

std::string Feed::encode() const {
  std::string row;
  for (const uint64_t field : {id, keep_bytes, start, floor}) append_number(&row, field);
  return row;
}

Feed Feed::restarted(uint64_t number, uint64_t entropy) const {
  const uint64_t next_id = scramble(scramble(scramble(id + 1) + number) + entropy);
  return {.id = next_id, .keep_bytes = keep_bytes, .start = number, .floor = number};
}

// A restarted feed has its floor after every earlier end, so it inherits no id.
std::vector<EndedFeedId> ended_feed_ids(const Tree& tree, const Feed& feed) {
  std::vector<EndedFeedId> ids;
  for (std::string_view row = tree.get(kEndedFeedIdsKey).value_or("");
       row.size() >= kEndedFeedIdBytes; row.remove_prefix(kEndedFeedIdBytes))
    if (const uint64_t end = number_in(row.substr(8, 8)); end >= feed.floor)
      ids.push_back({.id = number_in(row.substr(0, 8)), .end = end});
  return ids;
}

Bytes renew_feed_id(const Version& version, uint64_t entropy) {
  Feed feed = Feed::of(version.tree()).value_or(Feed());
  std::vector<EndedFeedId> ids = ended_feed_ids(version.tree(), feed);
  ids.push_back({.id = feed.id, .end = version.head});
  std::string row;
  for (const EndedFeedId& each : std::span(ids).last(std::min(ids.size(), kEndedFeedIdsMax))) {
    append_number(&row, each.id);
    append_number(&row, each.end);
  }
  feed.id = feed.restarted(version.head + 1, entropy).id;
  ByteWriter writes;
  append_write(&writes, kEndedFeedIdsKey, row);
  append_write(&writes, kFeedKey, feed.encode());
  return writes.take_bytes();
}

std::string FeedPart::key() const {
  std::array<char, kFeedPartKeyBytes> key{kFeedKey[0], kFeedKey[1]};
  write_feed_number(number, 8, &key[kSpaceBytes]);
  write_feed_number(part, 4, &key[kSpaceBytes + 8]);
  return {key.data(), key.size()};
}

std::optional<FeedPart> FeedPart::of_key(std::string_view key) {
  if (key.size() != kFeedPartKeyBytes || !key.starts_with(kFeedKey)) return std::nullopt;
  return FeedPart{number_in(key.substr(kSpaceBytes, 8)), number_in(key.substr(kSpaceBytes + 8))};
}

std::optional<FeedChange> take_feed_change(std::string_view* part) {
  if (part->size() < kChangeHeadBytes) return std::nullopt;
  const size_t key_bytes = number_in(part->substr(1, 2));
  const size_t value_bytes = number_in(part->substr(3, 4));
  if (part->size() - kChangeHeadBytes < key_bytes + value_bytes) return std::nullopt;
  const FeedChange change{static_cast<ChangeKind>(part->front()),
                          {part->substr(kChangeHeadBytes, key_bytes),
                           part->substr(kChangeHeadBytes + key_bytes, value_bytes)}};
  part->remove_prefix(kChangeHeadBytes + key_bytes + value_bytes);
  return change;
}

// A sweep of a table only removes what a drop has already hidden, so it changes nothing that a
// reader could see. The rows of a service import precede its feed.
Status write_with_feed(Store& store, uint64_t number, const Bytes& writes) {
  FeedRecord record;
  record.reserve(writes.size());
  bool is_sweep = false, is_service_import = false;
  Status status;
  for_each_write(writes, [&](std::string_view key, std::optional<std::string_view> row) {
    const uint64_t rows_before = store.rows();
    status = row ? store.put(key, *row) : store.erase(key);
    const bool has_recounted = store.rows() != rows_before;
    if (key == kImportStateKey)
      is_service_import = true;
    else if (!is_table_key(key))
      is_sweep = is_sweep ||
                 (key.starts_with(kSweepPrefix) && is_table_key(key.substr(kSweepPrefix.size())));
    else if (row)
      record.add(has_recounted ? ChangeKind::insert : ChangeKind::update, key, *row);
    else if (has_recounted)
      record.add(ChangeKind::erase, key, {});
    return status.is_ok();
  });
  if (!status.is_ok() || is_sweep || record.empty()) return status;
  std::optional<Feed> feed = Feed::of(store.tree());
  if (!feed) return Status::ok();
  const uint64_t floor_before = feed->floor;
  RCS_TRY(make_feed_room(store, &*feed, record.data_bytes()));
  if (record.fits(*feed) && !is_service_import)
    RCS_TRY(record.store_in(store, number));
  else
    feed->floor = number;
  return feed->floor == floor_before ? Status::ok() : store.put(kFeedKey, feed->encode());
}

// New parts and dropped ones are each neighbours, so they share most of the pages that they copy.
void add_feed_sizes(const Bytes& writes, WriteSizes* sizes) {
  constexpr uint64_t kFixedRows = 4, kBytesPerRow = 256;
  const std::string part_key = FeedPart().key();
  sizes->rows += kFixedRows + writes.size() / kBytesPerRow;
  for_each_write(writes, [&](std::string_view key, std::optional<std::string_view> row) {
    const size_t bytes = kChangeHeadBytes + key.size() + row.value_or("").size();
    if (bytes > kFeedPartBytes) sizes->add(part_key.size(), bytes);
    return true;
  });
}

uint64_t charged_feed_bytes(const Version& version) {
  const uint64_t used_bytes = version.spaces.data_bytes_of(Space::feed);
  if (used_bytes == 0) return 0;
  return std::max(used_bytes, Feed::of(version.tree()).value_or(Feed()).keep_bytes);
}

uint64_t charged_bytes(const Version& version) {
  return version.data_bytes() - version.spaces.data_bytes_of(Space::feed) +
         charged_feed_bytes(version);
}

bool has_feed_excess(const Version& version) {
  const uint64_t used_bytes = version.spaces.data_bytes_of(Space::feed);
  if (used_bytes == 0) return false;
  const std::optional<Row> oldest = oldest_feed_part(version.tree());
  const std::optional<Feed> feed = Feed::of(version.tree());
  return oldest && (!feed || used_bytes > feed->keep_bytes ||
                    FeedPart::of_key(oldest->key).value_or(FeedPart()).number <= feed->start);
}

Bytes free_feed_excess(const Version& version, uint64_t write_bytes_max) {
  std::optional<Feed> feed = Feed::of(version.tree());
  const uint64_t used_bytes = version.spaces.data_bytes_of(Space::feed);
  uint64_t parts = 0, freed_bytes = 0;
  ByteWriter writes;
  version.tree().for_each_from(FeedPart().key(), [&](const Row& row) {
    const std::optional<FeedPart> part = FeedPart::of_key(row.key);
    if (!part) return false;
    if (feed && part->number > feed->start && used_bytes - freed_bytes <= feed->keep_bytes)
      return false;
    append_write(&writes, row.key, std::nullopt);
    if (feed) feed->floor = std::max(feed->floor, part->number);
    freed_bytes += feed_part_bytes(row.value.size());
    return ++parts < kFreedPartsMax && freed_bytes < kFreedBytesMax &&
           writes.size() < write_bytes_max;
  });
  if (feed) append_write(&writes, kFeedKey, feed->encode());
  return writes.take_bytes();
}

}  // namespace raftcs::store
