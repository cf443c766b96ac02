// feed.hpp: the change feed of a table service: the rows that its latest transactions have changed.
//
// Each member records the changes while it applies a transaction, so the log does not carry them
// twice. The records are rows of the store, and so are part of its snapshots and its digest. Their
// format and the rules for dropping them are therefore fixed (docs/internals/storage-format.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "table_store/store.hpp"

namespace raftcs::store {

// The lowest key of its space. The parts of the recorded transactions follow it.
constexpr std::string_view kFeedKey("\0\x09", 2);
constexpr uint64_t kFeedKeepBytesMin = 4 << 10, kFeedKeepBytesMax = uint64_t{64} << 30;
// It is outside the feed's space, so that ids take no room from changes.
constexpr std::string_view kEndedFeedIdsKey("\0\0feed_ids", 10);
constexpr size_t kEndedFeedIdsMax = 10'000;

struct Feed {
  uint64_t id = 0;
  uint64_t keep_bytes = 0;
  uint64_t start = 0;  // the transaction that began it. Older records belong to an earlier feed
  uint64_t floor = 0;  // it has every change after this transaction

  static std::optional<Feed> of(const Tree& tree);  // nothing: the feed is off
  std::string encode() const;
  // An empty feed of the same size, which has the changes after transaction `number`.
  Feed restarted(uint64_t number, uint64_t entropy) const;
};

// A disk that was put back repeats the numbers of transactions. So each leadership continues the
// feed under a random id, and an earlier id names only the transactions up to its end.
struct EndedFeedId {
  uint64_t id = 0;
  uint64_t end = 0;  // its last transaction
};
// Oldest first, without those that ended before the floor.
std::vector<EndedFeedId> ended_feed_ids(const Tree& tree, const Feed& feed);
// The writes of the next transaction, which ends the present id. Requires: the feed is on.
Bytes renew_feed_id(const Version& version, uint64_t entropy);

enum class ChangeKind : uint8_t { insert = 1, update = 2, erase = 3 };  // stored: do not renumber

struct FeedChange {
  ChangeKind kind;
  Row row;  // a deletion has no value
};

// A transaction is stored in parts of whole changes, so that a reader can continue at any part.
struct FeedPart {
  uint64_t number = 0, part = 0;

  std::string key() const;
  static std::optional<FeedPart> of_key(std::string_view key);
};
// Removes the first change from the value of a part. Nothing: there is none.
std::optional<FeedChange> take_feed_change(std::string_view* part);

// Applies the writes of one transaction to a store that may have a feed, and records them.
Status write_with_feed(Store& store, uint64_t number, const Bytes& writes);
// Adds what recording a transaction with these writes needs at most.
void add_feed_sizes(const Bytes& writes, WriteSizes* sizes);

// The data that counts against the quota. A feed counts with its full size from the start.
uint64_t charged_bytes(const Version& version);
uint64_t charged_feed_bytes(const Version& version);

// Applying drops only as much as it adds. The leader frees the rest in steps: the records of an
// earlier feed, and those beyond a size that was lowered.
bool has_feed_excess(const Version& version);
Bytes free_feed_excess(const Version& version, uint64_t write_bytes_max);

}  // namespace raftcs::store
