// tool_feed.cpp: see tool_feed.hpp.
#include "tables/admin/tool_feed.hpp"

#include <algorithm>
#include <charconv>
#include <span>

#include "rsm/hash.hpp"
#include "rsm/ops.hpp"
#include "table_store/feed.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/schema/stored_schema.hpp"

namespace raftcs::tables {
namespace {

// A page is made in the event loop, so it must take no longer than a batch of commands.
constexpr size_t kFeedPageChangesMax = 2000, kFeedPageBytesMax = 256 << 10;
constexpr size_t kFeedIdDigits = 16;
// The `part` of a call counts stored parts in this unit, and the changes within one in ones. With
// the defaults of newer fields, even one stored part can exceed a reply.
constexpr uint64_t kChangesPerPartMax = 256;

struct FeedPosition {
  uint64_t id = 0, number = 0;

  std::string text() const {
    std::string digits(kFeedIdDigits, '0');
    for (size_t i = 0; i < kFeedIdDigits; ++i)
      digits[kFeedIdDigits - 1 - i] = "0123456789abcdef"[id >> 4 * i & 15];
    return digits + ":" + std::to_string(number);
  }
};

Result<FeedPosition> parse_feed_position(std::string_view text) {
  FeedPosition position;
  const auto parse = [](std::string_view digits, int base, uint64_t* number) {
    const char* end = digits.data() + digits.size();
    const auto [stop, error] = std::from_chars(digits.data(), end, *number, base);
    return error == std::errc() && stop == end;
  };
  if (text.find(':') == kFeedIdDigits && parse(text.substr(0, kFeedIdDigits), 16, &position.id) &&
      parse(text.substr(kFeedIdDigits + 1), 10, &position.number))
    return position;
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          quoted_name(text) +
              " is not a position. Give one that 'raftcs table follow' or an export has printed, "
              "such as 5f0a8d2c4b719e33:5120"};
}

Status position_is_gone(const FeedPosition& from, const char* why) {
  return {RAFTCS_ERR_EVICTED, "position " + from.text() + " is gone: " + why};
}

// `ids` ends with the present id. A reader with a `part` has seen some of the next transaction.
Status check_feed_position(const FeedPosition& from, uint64_t part, const store::Feed& feed,
                           std::span<const store::EndedFeedId> ids, uint32_t cluster_level) {
  const auto known = std::ranges::find(ids, from.id, &store::EndedFeedId::id);
  // The feed forgets an id together with its changes.
  if (from.number < feed.floor && (known != ids.end() || from.number >= feed.start))
    return position_is_gone(from,
                            "the change feed has dropped the changes after it. Read the tables "
                            "again, and consider a larger 'raftcs table feed --keep'");
  if (known == ids.end())
    return position_is_gone(from,
                            "the service has another change feed now, as after a restore, a "
                            "service import, a drop, or a data directory that was put back. Read "
                            "the tables again");
  if (from.number < known->end || (from.number == known->end && part == 0)) return Status::ok();
  if (cluster_level >= rsm::kLevelFeedHistory)
    return position_is_gone(from,
                            "the service lacks that transaction, as after an earlier data "
                            "directory was put back. Read the tables again. A program must read "
                            "with a linearizable query");
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "position " + from.text() + " is after the last transaction, " +
              std::to_string(known->end) +
              ". Check the position. A program must read with a linearizable query. If an "
              "earlier data directory was put back, turn the feed off and enable it again"};
}

// The id under which the first change from `key` on was made. Without a change, the present id.
store::EndedFeedId id_of_next_change(const store::Tree& tree, const std::string& key,
                                     std::span<const store::EndedFeedId> ids) {
  const std::optional<store::Row> row = tree.first_from(key);
  const std::optional<store::FeedPart> part =
      row ? store::FeedPart::of_key(row->key) : std::nullopt;
  if (!part) return ids.back();
  return *std::ranges::lower_bound(ids.begin(), ids.end() - 1, part->number, {},
                                   &store::EndedFeedId::end);
}

class FeedPage {
 public:
  // Without `only`, it has the changes of all tables.
  FeedPage(const std::vector<Table>& tables, const Table* only) : tables_(tables), only_(only) {}

  // Adds the changes of a stored part from the one at `first` on, until the page is full.
  Status add(store::FeedPart at, std::string_view part, uint64_t first) {
    for (uint64_t place = 0;; ++place) {
      const std::optional<store::FeedChange> change = store::take_feed_change(&part);
      if (!change) return Status::ok();
      if (place < first) continue;
      if (is_full(at.part == 0 && place == 0)) {
        next_ = {at.number, at.part * kChangesPerPartMax + place};
        return Status::ok();
      }
      visited_bytes_ += change->row.key.size() + change->row.value.size() + kVisitBytes;
      const auto space = static_cast<store::Space>(
          store::number_in(change->row.key.substr(0, store::kSpaceBytes)));
      if (only_ != nullptr && only_->space != space) continue;
      // The tables are in the order of their spaces. A drop would have begun another feed.
      const auto table = std::ranges::lower_bound(tables_, space, {}, &Table::space);
      if (table == tables_.end() || table->space != space)
        return {RAFTCS_ERR_CORRUPT, "the change feed has a row of an unknown table"};
      RCS_TRY(append(at.number, *table, *change));
    }
  }
  // The first change that did not fit, with the `part` of a call.
  const std::optional<store::FeedPart>& next() const { return next_; }
  void write_to(Out* out) const { out->array(count_).raw(changes_); }

 private:
  static constexpr size_t kVisitBytes = 16;  // what a change costs besides its bytes

  // Readers commit at the end of a transaction, so a page tries to end there too.
  bool is_full(bool is_between_transactions) const {
    const size_t share = is_between_transactions ? 2 : 1;
    return count_ * share >= kFeedPageChangesMax ||
           std::max(visited_bytes_, changes_.size()) * share >= kFeedPageBytesMax;
  }
  Status append(uint64_t number, const Table& table, const store::FeedChange& change) {
    ++count_;
    Out out(&changes_);
    const bool is_deletion = change.kind == store::ChangeKind::erase;
    const bool is_new = change.kind == store::ChangeKind::insert;
    out.array(5).natural(number).text(is_deletion ? "delete" : is_new ? "insert" : "update");
    decode_key(table, change.row.key, &out.text(table.name));
    if (!is_deletion) return append_row(table, change.row, Layout::by_name, &changes_);
    out.raw(kNil);
    return Status::ok();
  }

  const std::vector<Table>& tables_;
  const Table* const only_;
  std::string changes_;
  size_t count_ = 0, visited_bytes_ = 0;
  std::optional<store::FeedPart> next_;
};

// Tables and fields keep their places in the schema, whatever their names.
template <class Named>
bool has_moved_name(const std::vector<Named>& before, const std::vector<Named>& after) {
  for (size_t place = 0; place < after.size(); ++place) {
    const Named& now = after[place];
    if (now.is_dropped || (place < before.size() && before[place].name == now.name)) continue;
    for (size_t other = 0; other < before.size(); ++other)
      if (other != place && before[other].is_named(now.name)) return true;
  }
  return false;
}

bool has_displaced_field(const Type& before, const Type& after) {
  for (size_t i = 0; i < std::min(before.parts.size(), after.parts.size()); ++i)
    if (has_displaced_field(before.parts[i], after.parts[i])) return true;
  for (size_t i = 0; i < std::min(before.fields.size(), after.fields.size()); ++i)
    if (has_displaced_field(before.fields[i].type, after.fields[i].type)) return true;
  return has_moved_name(before.fields, after.fields);
}

void write_feed_description(const std::optional<store::Feed>& feed, uint64_t head,
                            uint64_t used_bytes, Out* out) {
  if (!feed) return void(out->raw(kNil));
  out->map(4).text("keep_bytes").natural(feed->keep_bytes).text("used_bytes").natural(used_bytes);
  out->text("oldest").text(FeedPosition{feed->id, feed->floor}.text());
  out->text("position").text(FeedPosition{feed->id, head}.text());
}

}  // namespace

CallResult run_feed_command(const store::Version& applied, std::string_view tool_call,
                            uint64_t entropy) {
  In in(tool_arguments(tool_call));
  const uint64_t keep_bytes = in->read_uint("", UINT64_MAX);
  if (in.failed() || !in->at_end()) return tool_refusal(malformed_tool_call());
  if (keep_bytes != 0 &&
      (keep_bytes < store::kFeedKeepBytesMin || keep_bytes > store::kFeedKeepBytesMax))
    return tool_refusal({RAFTCS_ERR_INVALID_ARGUMENT,
                         "the change feed was not changed: its size must be from 4 KiB to 64 GiB"});
  const uint64_t number = applied.head + 1;
  std::optional<store::Feed> feed;
  if (keep_bytes != 0) {
    feed = store::Feed::of(applied.tree()).value_or(store::Feed().restarted(number, entropy));
    feed->keep_bytes = keep_bytes;
  }
  ByteWriter writes;
  const std::string row = feed ? feed->encode() : "";
  store::append_write(&writes, store::kFeedKey, feed ? Overlay::Value(row) : std::nullopt);
  if (!feed && applied.tree().get(store::kEndedFeedIdsKey))
    store::append_write(&writes, store::kEndedFeedIdsKey, std::nullopt);
  std::string reply;
  Out out(&reply);
  write_feed_description(feed, number, applied.spaces.data_bytes_of(store::Space::feed), &out);
  return {.reply = Bytes::adopt(std::move(reply)),
          .writes = writes.take_bytes(),
          .growth_bytes = keep_bytes - std::min(keep_bytes, store::charged_feed_bytes(applied))};
}

void restart_feed(const store::Version& applied, uint64_t entropy, Bytes* writes) {
  const std::optional<store::Feed> feed = store::Feed::of(applied.tree());
  if (!feed) return;
  ByteWriter all;
  all.raw(writes->data(), writes->size());
  store::append_write(&all, store::kFeedKey, feed->restarted(applied.head + 1, entropy).encode());
  *writes = all.take_bytes();
}

bool displaces_data(const store::Tree& applied, const Bytes& writes) {
  std::optional<std::string_view> schema;
  store::for_each_write(writes, [&schema](std::string_view key, Overlay::Value value) {
    if (key == store::kSchemaKey) schema = value;
    return true;
  });
  if (!schema) return false;
  const auto before = read_schema(applied.get(store::kSchemaKey).value_or(""));
  const auto after = read_schema(*schema);
  if (!before || !after) return false;
  for (size_t i = 0; i < std::min(before->size(), after->size()); ++i)
    if (has_displaced_field((*before)[i].row, (*after)[i].row)) return true;
  return has_moved_name(*before, *after);
}

// Readers join the id of a reply to the numbers of its changes. So a page has the changes of one
// id, and a transaction has the same position whenever it is read.
Status read_changes(const store::Version& applied, uint32_t cluster_level, In* in, Out* out) {
  const auto optional_text = [in] {
    return (*in)->take_nil() ? std::nullopt : std::optional(in->text());
  };
  const std::optional<std::string_view> given = optional_text();
  const uint64_t first_part = (*in)->read_uint("", UINT32_MAX);
  const std::optional<std::string_view> table_name = optional_text();
  if (in->failed()) return malformed_tool_call();

  const store::Tree tree = applied.tree();
  const std::optional<store::Feed> feed = store::Feed::of(tree);
  if (!given && !feed)
    return {RAFTCS_ERR_BAD_STATE,
            "the service has no change feed. Enable one with 'raftcs table feed SERVICE --keep "
            "64MiB'"};
  RCS_ASSIGN(from, given ? parse_feed_position(*given)
                         : Result<FeedPosition>(FeedPosition{feed->id, applied.head}));
  if (!feed)
    return position_is_gone(from, "the change feed is off. Enable it, and read the tables again");
  std::vector<store::EndedFeedId> ids = store::ended_feed_ids(tree, *feed);
  ids.push_back({.id = feed->id, .end = applied.head});
  RCS_TRY(check_feed_position(from, first_part, *feed, ids, cluster_level));
  const std::string first_key =
      store::FeedPart{from.number + 1, first_part / kChangesPerPartMax}.key();
  if (first_part != 0 && !tree.get(first_key))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "no such part follows the position; give both as one reply has returned them"};
  RCS_ASSIGN(tables, stored_tables(tree));
  RCS_ASSIGN(only, table_name ? find_table(tables, *table_name) : Result<const Table*>(nullptr));

  const store::EndedFeedId range = id_of_next_change(tree, first_key, ids);
  FeedPage page(tables, only);
  Status status;
  tree.for_each_from(first_key, [&](const store::Row& row) {
    const std::optional<store::FeedPart> part = store::FeedPart::of_key(row.key);
    if (!part || part->number > range.end) return false;
    status = page.add(*part, row.value, row.key == first_key ? first_part % kChangesPerPartMax : 0);
    return status.is_ok() && !page.next();
  });
  RCS_TRY(status);
  const store::FeedPart next = page.next().value_or(store::FeedPart{range.end + 1, 0});
  page.write_to(&out->map(5).text("changes"));
  out->text("position").text(FeedPosition{range.id, next.number - 1}.text());
  out->text("part").natural(next.part).text("more").boolean(next.number <= applied.head);
  out->text("schema").natural(schema_digest(tree));
  return Status::ok();
}

void describe_feed(const store::Version& applied, Out* out) {
  write_feed_description(store::Feed::of(applied.tree()), applied.head,
                         applied.spaces.data_bytes_of(store::Space::feed), out);
}

uint64_t schema_digest(const store::Tree& applied) {
  const std::string_view schema = applied.get(store::kSchemaKey).value_or("");
  return rsm::hash64(0, schema.data(), schema.size());
}

}  // namespace raftcs::tables
