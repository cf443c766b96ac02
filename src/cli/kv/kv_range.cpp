// kv_range.cpp: see kv_range.hpp.
//
// Each page is a separate query. If the log has advanced between two pages, the service's recent
// changes bring all the keys that were read to one later state.
#include "cli/kv/kv_range.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"

namespace tools {

namespace {

constexpr uint64_t kAnswerKeysMax = 10'000;  // the service's own; an answer ends by bytes as well

// One attempt to read a range.
class RangeReader {
 public:
  RangeReader(Session& session, KvRange range) : session_(session), range_(std::move(range)) {}

  // Returns the app_code with which the service has refused to list its changes, or 0.
  int32_t read(KvListing* listing) {
    if (const raftcs::Event reply = ask(raftcs::pack("version")); reply.app_code() == 0)
      version_ = std::get<1>(raftcs::unpack<uint64_t, uint64_t>(reply.data()));
    auto& entries = listing->entries;
    read_page(listing);
    while (listing->has_more && entries.size() < range_.limit) {
      const uint64_t previous_index = index_;
      read_page(listing);
      if (index_ == previous_index) continue;
      if (const int32_t refusal = apply_changes(listing); refusal != 0) return refusal;
    }
    listing->has_more = listing->has_more || entries.size() > range_.limit;
    while (entries.size() > range_.limit) entries.erase(std::prev(entries.end()));
    return 0;
  }

 private:
  raftcs::Event ask(const std::string& query) {
    raftcs::Event reply = session_.query(range_.service, query, range_.fresh);
    expect_ok(reply, "reading keys");
    index_ = reply.index();
    // Another member may answer the next query, and must not have an older state.
    if (!range_.fresh.needs_leader()) range_.fresh.min_index = index_;
    return reply;
  }

  void read_page(KvListing* listing) {
    using Row = std::tuple<std::string, std::string, uint64_t>;
    const uint64_t count = std::min(range_.limit - listing->entries.size(), kAnswerKeysMax);
    const raftcs::Event reply =
        ask(raftcs::pack("range", read_until_.value_or(range_.from), range_.to, count));
    if (reply.app_code() != 0) throw Failure(kFailed, raftcs::KvError::sentence(reply.app_code()));
    auto [more, rows] = raftcs::unpack<bool, std::vector<Row>>(reply.data());
    listing->has_more = more && !rows.empty();
    read_until_ = listing->has_more ? std::get<0>(rows.back()) + '\0' : range_.to;
    for (auto& [key, value, version] : rows)
      listing->entries[std::move(key)] = {std::move(value), version};
  }

  int32_t apply_changes(KvListing* listing) {
    using Change = std::tuple<std::string, std::string, std::optional<std::string>, uint64_t>;
    const raftcs::Event reply = ask(raftcs::pack("changes", version_));
    if (reply.app_code() != 0) return reply.app_code();
    auto [latest, changes] = raftcs::unpack<uint64_t, std::vector<Change>>(reply.data());
    version_ = latest;
    for (auto& [event, key, value, version] : changes) {
      if (key < range_.from || (read_until_ && key >= *read_until_)) continue;
      if (value)
        listing->entries[key] = {std::move(*value), version};
      else
        listing->entries.erase(key);
    }
    return 0;
  }

  Session& session_;
  KvRange range_;
  std::optional<std::string> read_until_;  // after the first page, nullopt means "to the end"
  uint64_t version_ = 0;                   // the listing includes all changes before this version
  uint64_t index_ = 0;                     // of the last reply
};

}  // namespace

KvListing read_range(Session& session, const KvRange& range) {
  const int64_t deadline_ms = mono_ms() + session.timeout_ms();
  for (;;) {
    KvListing listing;
    const int32_t refusal = RangeReader(session, range).read(&listing);
    if (refusal == 0) return listing;
    if (mono_ms() < deadline_ms) continue;
    throw Failure(kFailed, "cannot read one state of the keys: " +
                               std::string(refusal == RAFTCS_KV_CODE_FORGOTTEN
                                               ? "they change faster than they can be read. Try "
                                                 "again when there are fewer writes"
                                               : "under concurrent writes, that needs behaviour "
                                                 "version 5 of kv. Run 'raftcs level raise'"));
  }
}

}  // namespace tools
