// tool_reader.cpp: see tool_reader.hpp.
#include "tables/admin/tool_reader.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "tables/admin/service_import.hpp"
#include "tables/admin/timers.hpp"
#include "tables/admin/tool_feed.hpp"
#include "tables/admin/tool_import.hpp"
#include "tables/admin/tool_indexes.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/types/description.hpp"
#include "tables/types/index_fields.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// A page is made in the event loop, so it must take no longer than a batch of commands.
constexpr size_t kPageRowsMax = 2000, kPageBytesMax = 256 << 10;
constexpr size_t kEndedPinsMax = 64;

// Reads a prefix, a start and a stop, each of which may be nil.
raftcs_range_t take_range(In* in) {
  raftcs_range_t range{};
  for (raftcs_packed_t* part : {&range.prefix, &range.start, &range.stop})
    if (const std::string_view value = in->value(); value != kNil)
      *part = {value.data(), value.size()};
  return range;
}

struct PageRequest {
  bool is_reverse = false;
  std::string after{};
  uint64_t limit = kPageRowsMax;
};

PageRequest take_page_request(In* in) {
  return {.is_reverse = (*in)->read_bool(""),
          .after = std::string(in->text()),
          .limit = std::clamp<uint64_t>((*in)->read_uint("", UINT64_MAX), 1, kPageRowsMax)};
}

using NextPageKey = std::optional<std::string>;

// The reply has [key, row] for each row, and the stored key to continue after, or nil at the end.
// `range` has rows of the table, or entries of one of its indexes.
Result<NextPageKey> read_page(const store::OldTree& tree, const Table& table, KeyRange range,
                              PageRequest request, Out* out) {
  const std::string space = store::key_in(table.space);
  auto& [is_reverse, after, limit] = request;
  std::string rows;
  Out page(&rows);
  for (size_t count = 0;; ++count) {
    if (!after.empty() && is_reverse) range.high = std::min(range.high, after);
    if (!after.empty() && !is_reverse) range.low = std::max(range.low, after + '\0');
    const auto row = is_reverse ? tree.last_before(range.high) : tree.first_from(range.low);
    const bool has_ended = !row || row->key < range.low || row->key >= range.high;
    if (has_ended || count == limit || rows.size() >= kPageBytesMax) {
      out->array(2).array(count).raw(rows);
      has_ended ? out->raw(kNil) : out->bytes(after);
      return has_ended ? NextPageKey() : NextPageKey(after);
    }
    after = row->key;
    const bool is_entry = !after.starts_with(space);
    const std::string key = is_entry ? store::key_in(table.space, row_key_in(*row)) : after;
    const std::optional<std::string_view> value = is_entry ? tree.get(key) : row->value;
    if (!value) return {RAFTCS_ERR_CORRUPT, "the index has an entry without a row"};
    decode_key(table, key, &page.array(2));
    RCS_TRY(append_row(table, {key, *value}, Layout::by_name, &rows));
  }
}

Result<std::vector<Table>> tables_in(const store::OldTree& tree) {
  return stored_tables(tree.get(store::kSchemaKey).value_or(""));
}

Result<NextPageKey> read_table_page(const store::OldTree& tree, In* in, Out* out) {
  RCS_ASSIGN(tables, tables_in(tree));
  RCS_ASSIGN(table, find_table(tables, in->text()));
  RCS_ASSIGN(range, key_range_of(*table, take_range(in)));
  return read_page(tree, *table, std::move(range), take_page_request(in), out);
}

Result<NextPageKey> read_index_page(const store::OldTree& tree, In* in, Out* out) {
  RCS_ASSIGN(tables, tables_in(tree));
  RCS_ASSIGN(found, find_ready_index(tree, tables, in->text()));
  RCS_ASSIGN(range, index_range_of(*found.table, found.index, found.prefix, take_range(in)));
  return read_page(tree, *found.table, std::move(range), take_page_request(in), out);
}

Status read_row(const store::Tree& tree, In* in, std::string* out) {
  RCS_ASSIGN(tables, stored_tables(tree));
  RCS_ASSIGN(table, find_table(tables, in->text()));
  std::string key;
  RCS_TRY(canonicalize(table->key, in->value(), &key).with_context("key"));
  RCS_ASSIGN(stored_key, encode_key(*table, key, KeyUse::whole));
  const std::optional<std::string_view> row = tree.get(stored_key);
  if (!row) return {RAFTCS_ERR_NOT_FOUND, "table '" + table->name + "' has no row with this key"};
  return append_row(*table, {stored_key, *row}, Layout::by_name, out);
}

// The caller's session is there for an export: a new one is above all that a pinned state has seen.
void describe_import(const store::Tree& tree, SessionNum session, const std::string& type,
                     Out* out) {
  constexpr std::array kStages{"done", "loading", "ending_sessions"};
  const auto state = store::ImportState::of(tree);
  out->map(6).text("type").text(type);
  out->text("stage").text(kStages.at(static_cast<size_t>(state.stage)));
  out->text("id").natural(state.export_id).text("bytes").natural(state.received_bytes);
  out->text("failure").text(first_failure(tree)).text("session").natural(session.value);
}

Status state_is_gone() {
  return {RAFTCS_ERR_EVICTED,
          "the tables have changed, and the state that was being read is no longer kept: the "
          "leader has changed, or the pause was too long"};
}

}  // namespace

CallResult ToolReader::answer(std::string_view payload, SessionNum session, Mono now,
                              const Surroundings& cluster) {
  const store::Tree tree = applied_->tree();
  const std::string_view verb = tool_verb(payload);
  In in(tool_arguments(payload));
  std::string reply;
  Out out(&reply);
  Status status;
  if (verb == "import_state")
    describe_import(tree, session, cluster.type, &out);
  else if (store::ImportState::of(tree).stage == store::ImportStage::loading)
    status = {RAFTCS_ERR_BUSY, std::string(kImportingText)};
  else if (verb == "check")
    return check_rows(tree, &in, {});
  else if (verb == "identify")
    return identify_rows(tree, &in, {});
  else if (verb == "get")
    status = read_row(tree, &in, &reply);
  else if (verb == "changes")
    status = read_changes(*applied_, cluster.level, &in, &out);
  else if (verb == "timers")
    status = list_timers(tree, cluster.clocks, &in, &out);
  else
    status = answer_for_holder(verb, {.tables = nullptr, .session = session, .seen = now}, cluster,
                               &in, &out);
  if (status.is_ok() && !in->at_end()) status = malformed_tool_call();
  return status.is_ok() ? CallResult{.reply = Bytes::adopt(std::move(reply))}
                        : tool_refusal(status);
}

Status ToolReader::answer_for_holder(std::string_view verb, Pin present,
                                     const Surroundings& cluster, In* in, Out* out) {
  const uint64_t holder = (*in)->read_uint("", UINT64_MAX);
  for (EndedPin& ended : ended_)  // a tool that was suspended returns with a new session
    if (ended.holder == holder && !ended.session) ended.session = present.session;
  if (verb == "list" || verb == "export") {
    if (verb == "export")
      present.whole.emplace(applied_->tree(), cluster.sessions ? cluster.sessions() : SessionKeys(),
                            cluster.applied_ms, cluster.keys);
    if (holder != 0) RCS_TRY(hold(holder, std::move(present)));
    return list(out);
  }
  if (verb == "read" || verb == "read_index") {
    RCS_ASSIGN(state,
               state_for(holder, (*in)->read_uint("", UINT64_MAX), present.session, present.seen));
    RCS_ASSIGN(key, (verb == "read" ? read_table_page : read_index_page)(state.tree(), in, out));
    if (pins_.contains(holder)) pins_.at(holder).next_key = std::move(key);
    return Status::ok();
  }
  if (verb == "read_export" || verb == "read_next") {
    RCS_ASSIGN(pin, pin_of(holder, present, in));
    if (verb == "read_next") return read_next(pin, in->text(), out);
    const uint64_t offset = (*in)->read_uint("", UINT64_MAX);
    return read_export(pin, offset, in->text(), out);
  }
  if (verb != "release") return malformed_tool_call();
  out->boolean(pins_.erase(holder) != 0);
  return Status::ok();
}

// A resent call may have pinned another state for the holder, so the head is checked.
Result<ToolReader::Pin*> ToolReader::pin_of(uint64_t holder, const Pin& present, In* in) {
  const uint64_t head = (*in)->read_uint("", UINT64_MAX);
  const auto found = pins_.find(holder);
  if (found == pins_.end() || found->second.tables->head() != head)
    return why_gone(holder, present.session);
  found->second.session = present.session;
  found->second.seen = present.seen;
  found->second.has_holder = true;
  return &found->second;
}

// Tools of every release stop at NO_MEMORY. After EVICTED they start again, which is right only for
// a command that the user has repeated.
Status ToolReader::why_gone(uint64_t holder, SessionNum session) const {
  const auto ended = std::ranges::find(ended_, holder, &EndedPin::holder);
  if (ended == ended_.end()) return state_is_gone();
  return {ended->session == session ? RAFTCS_ERR_NO_MEMORY : RAFTCS_ERR_EVICTED, ended->why};
}

Status ToolReader::read_export(Pin* pin, uint64_t offset, std::string_view key, Out* out) {
  if (!pin->whole) return state_is_gone();
  const store::ReadView view = pin->tables->view();
  RCS_ASSIGN(page, pin->whole->read(view.tree(), offset, key));
  out->array(2).bytes(page.bytes);
  page.next_key ? out->bytes(*page.next_key) : out->raw(kNil);
  pin->next_offset = offset + page.bytes.size();
  pin->next_key = std::move(page.next_key);
  return Status::ok();
}

// A resent call skips a page, so the reply says where its page starts.
Status ToolReader::read_next(Pin* pin, std::string_view table_name, Out* out) {
  if (!pin->next_key) return {RAFTCS_ERR_NOT_FOUND, "no page follows the last one that was read"};
  const std::string key = *pin->next_key;
  out->array(3).natural(pin->next_offset).bytes(key);
  if (table_name.empty()) return read_export(pin, pin->next_offset, key, out);
  const store::ReadView view = pin->tables->view();
  const store::OldTree tree = view.tree();
  RCS_ASSIGN(tables, tables_in(tree));
  RCS_ASSIGN(table, find_table(tables, table_name));
  RCS_ASSIGN(range, key_range_of(*table, raftcs_range_t{}));
  RCS_ASSIGN(next_key, read_page(tree, *table, std::move(range), {.after = key}, out));
  pin->next_key = std::move(next_key);
  return Status::ok();
}

Status ToolReader::list(Out* out) const {
  const store::Tree tree = applied_->tree();
  RCS_ASSIGN(tables, stored_tables(tree));
  uint64_t row_bytes = 0;  // as the quota counts them
  for (const Table& table : tables) row_bytes += applied_->spaces.data_bytes_of(table.space);
  out->map(10).text("state").natural(applied_->head).text("pins").natural(pins_.size());
  out->text("row_bytes").natural(row_bytes);
  out->text("data_bytes");  // with indexes and timers, and without the feed
  out->natural(applied_->data_bytes() - applied_->spaces.data_bytes_of(store::Space::feed));
  out->text("sweeping").boolean(needs_sweep(tree)).text("timers").natural(count_timers(tree));
  describe_feed(*applied_, &out->text("schema").natural(schema_digest(tree)).text("feed"));
  list_indexes(tree, tables, &out->text("indexes"));
  out->text("tables").array(tables.size());
  for (const Table& table : tables) {
    out->map(5).text("name").text(table.name).text("rows").natural(stored_row_count(tree, table));
    out->text("was").array(table.other_names.size());
    for (const std::string& name : table.other_names) out->text(name);
    describe_with_formats(table.key, &out->text("key"));
    describe_with_formats(table.row, &out->text("row"));
  }
  return Status::ok();
}

// A pin whose holder has gone makes room for a new one.
Status ToolReader::hold(uint64_t holder, Pin pin) {
  if (pins_.size() >= kPinsMax && !pins_.contains(holder)) {
    const auto oldest = std::min_element(pins_.begin(), pins_.end(), [](auto& a, auto& b) {
      return a.second.has_holder != b.second.has_holder ? b.second.has_holder
                                                        : a.second.seen < b.second.seen;
    });
    if (oldest->second.has_holder)
      return {RAFTCS_ERR_RESOURCE_LIMIT, std::to_string(kPinsMax) +
                                             " scans or exports of this service are running, which "
                                             "is the limit. Wait for one of them, or end it"};
    pins_.erase(oldest);
  }
  std::erase_if(ended_, [holder](const EndedPin& each) { return each.holder == holder; });
  if (pin.tables == nullptr) pin.tables = store::LongRead::begin(applied_);
  pins_.insert_or_assign(holder, std::move(pin));
  return Status::ok();
}

Result<store::ReadView> ToolReader::state_for(uint64_t holder, uint64_t head, SessionNum session,
                                              Mono now) {
  const auto pin = pins_.find(holder);
  const std::shared_ptr<store::LongRead> held =
      pin != pins_.end() && pin->second.tables->head() == head ? pin->second.tables : nullptr;
  if (held == nullptr && applied_->head != head) return why_gone(holder, session);
  if (holder != 0) (void)hold(holder, {held, session, now});  // without room it lasts until a write
  return held != nullptr ? held->view() : store::ReadView{.newer = applied_};
}

void ToolReader::expire(Mono now, const std::function<bool(SessionNum)>& is_open) {
  if (pins_.empty()) return;
  checked_ = now;
  for (auto& [holder, pin] : pins_) {
    pin.has_holder = is_open(pin.session);
    if (pin.has_holder) pin.seen = now;
  }
  std::erase_if(pins_, [now](const auto& each) { return now - each.second.seen >= kKeptForNs; });
}

void ToolReader::forget_sessions() {
  for (auto& [holder, pin] : pins_) {
    pin.session = SessionNum();
    pin.has_holder = false;
  }
}

// A store that a snapshot has replaced remains only for its pins.
uint64_t ToolReader::kept_bytes() const {
  std::set<Pinned> versions;
  std::set<std::shared_ptr<const store::Memory>> replaced;
  uint64_t bytes = 0;
  for (const auto& [holder, pin] : pins_) {
    const store::ReadView view = pin.tables->view();
    if (view.saved != nullptr) bytes += view.saved->resident_bytes();
    const store::Version& version = *view.newer;
    if (version.memory == applied_->memory)
      bytes += versions.insert(view.newer).second ? version.kept_bytes() : 0;
    else if (replaced.insert(version.memory).second)
      bytes += version.resident_bytes();
  }
  return bytes;
}

uint64_t ToolReader::unused_mapped_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [holder, pin] : pins_)
    if (const Pinned saved = pin.tables->view().saved) {
      const uint64_t mapped_bytes = saved->memory->segments() * store::Memory::kSegmentBytes;
      bytes += mapped_bytes - std::min(mapped_bytes, saved->resident_bytes());
    }
  return bytes;
}

std::vector<SessionNum> ToolReader::sessions_with_old_states() const {
  std::vector<SessionNum> sessions;
  for (const auto& [holder, pin] : pins_) {
    const store::ReadView view = pin.tables->view();
    if (view.saved != nullptr || view.newer != applied_ || view.newer->kept_bytes() != 0)
      sessions.push_back(pin.session);
  }
  std::ranges::sort(sessions);
  return sessions;
}

std::vector<SessionNum> ToolReader::end_oldest(const std::string& why) {
  uint64_t head = UINT64_MAX;
  for (const auto& [holder, pin] : pins_) head = std::min(head, pin.tables->head());
  std::vector<SessionNum> sessions;
  std::erase_if(pins_, [&](const auto& each) {
    if (each.second.tables->head() != head) return false;
    sessions.push_back(each.second.session);
    if (ended_.size() == kEndedPinsMax) ended_.erase(ended_.begin());
    ended_.push_back({.holder = each.first, .session = SessionNum(), .why = why});
    return true;
  });
  return sessions;
}

}  // namespace raftcs::tables
