// tool_import.cpp: see tool_import.hpp.
#include "tables/admin/tool_import.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "table_store/imported.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// The unfinished imports, oldest first: an id and a number of rows for each.
constexpr std::string_view kImportsKey("\0\0imports", 9);
constexpr size_t kImportBytes = 16, kImportsMax = 64;

// With 64 bits, two different keys of a very large file could collide.
void append_wide_hash(std::string_view bytes, Out* out) {
  for (const uint64_t seed : {0x243f6a8885a308d3U, 0x13198a2e03707344U})
    out->natural(rsm::hash64(seed, bytes.data(), bytes.size()));
}

class ImportStep {
 public:
  ImportStep(const store::Tree& applied, const Limits& limits)
      : applied_(applied), limits_(limits) {
    rows_.rebase(applied, 0);
    rows_.begin(1);
    writer_.indexes.load(rows_);
  }

  // Each row is [table, key, row]. After an error, done() is the index of the row at fault.
  Status put_all(In* in) {
    RCS_ASSIGN(tables, stored_tables(applied_));
    for (const uint32_t count = in->array(); done_ < count; ++done_) {
      if (in->array() != 3) return malformed_tool_call();
      RCS_ASSIGN(table, find_table(tables, in->text()));
      const std::string_view key = in->value();
      RCS_TRY(put(*table, key, in->value()));
    }
    return (*in)->at_end() ? finish_indexes() : malformed_tool_call();
  }

  Status finish_indexes() {
    Result<std::string> discarded = writer_.indexes.finish(&rows_);
    if (discarded)
      note_ = std::move(*discarded);
    else
      done_ = static_cast<uint64_t>(std::ranges::find(keys_, writer_.indexes.duplicate_row()) -
                                    keys_.begin());
    return discarded.status();
  }

  // Returns the number of rows that this import has done.
  uint64_t take_progress(uint64_t id) {
    imports_ = rows_.get(kImportsKey).value_or("");
    for (size_t at = 0; at < imports_.size(); at += kImportBytes) {
      const std::string entry = imports_.substr(at, kImportBytes);
      if (store::number_in(entry.substr(0, 8)) != id) continue;
      imports_.erase(at, kImportBytes);
      return store::number_in(entry.substr(8));
    }
    return 0;
  }
  void add_progress(uint64_t id, uint64_t rows) {
    if (imports_.size() >= kImportsMax * kImportBytes) imports_.erase(0, kImportBytes);
    store::append_number(&imports_, id);
    store::append_number(&imports_, rows);
  }

  // The reply is the number of rows that were replaced.
  CallResult commit() {
    rows_.set(kImportsKey, imports_.empty() ? std::nullopt : Overlay::Value(imports_));
    ByteWriter writes;
    rows_.commit(&writes);
    CallResult result = tool_count(replaced_, writes.take_bytes());
    result.note = Bytes::copy(note_);
    return result;
  }
  uint64_t added() const { return done_ - replaced_; }
  uint64_t done() const { return done_; }

  // Rows with the same key all get the values of the last one.
  std::string identities() const {
    std::string reply;
    Out out(&reply);
    out.array(keys_.size());
    for (const std::string& key : keys_) identify({key, rows_.get(key).value_or("")}, &out);
    return reply;
  }

 private:
  void identify(const store::Row& row, Out* out) const {
    std::vector<std::pair<std::string_view, std::string>> values;
    for (const StoredIndex& index : writer_.indexes.catalog().all()) {
      const bool is_enforced = index.layout.is_unique &&
                               index.owner == StoredIndex::Owner::active &&
                               index.state != StoredIndex::State::failed;
      if (!is_enforced || !row.key.starts_with(store::key_in(index.layout.table))) continue;
      std::string value = index.prefix;
      if (index.layout.append_columns(row, &value))
        values.emplace_back(index.name, std::move(value));
    }
    append_wide_hash(row.key, &out->array(2 + 3 * values.size()));
    for (const auto& [name, value] : values) append_wide_hash(value, &out->text(name));
  }

  Status put(const Table& table, std::string_view key, std::string_view row) {
    std::string canonical;
    RCS_TRY(canonicalize(table.key, key, &canonical).with_context("key"));
    RCS_ASSIGN(stored_key, encode_key(table, canonical, KeyUse::whole));
    const RowWrite write{.stored_key = stored_key, .row = row, .source = Source::other};
    RCS_ASSIGN(has_replaced, writer_.put(table, write, limits_, &rows_));
    if (has_replaced) ++replaced_;
    keys_.push_back(std::move(stored_key));
    const uint64_t bytes = rows_.written_bytes() + 2 * kImportsMax * kImportBytes;
    if (bytes <= limits_.transaction_bytes) return Status::ok();
    return too_large("the transaction has", bytes, limits_.transaction_bytes);
  }

  const store::Tree& applied_;
  const Limits& limits_;
  Overlay rows_;
  RowWriter writer_{IndexWriter::Writer::import};
  std::vector<std::string> keys_;  // of the rows that are done
  std::string imports_, note_;
  uint64_t done_ = 0, replaced_ = 0;
};

}  // namespace

CallResult run_tool_command(const store::Tree& applied, std::string_view payload,
                            const Limits& limits) {
  In in(payload.substr(kToolMark.size()));
  const uint32_t count = in.array();
  const std::string_view verb = in.text();
  const uint64_t id = in->read_uint("", UINT64_MAX);
  ImportStep writer(applied, limits);
  const uint64_t before = writer.take_progress(id);
  if (verb == "forget" && count == 2 && in->at_end()) return writer.commit();
  if (verb != "import" || count != 4) return tool_refusal(malformed_tool_call());
  if (in->read_uint("", UINT64_MAX) != before)
    return tool_refusal({RAFTCS_ERR_BAD_STATE, "another run has changed this import"}, before);
  if (const Status status = writer.put_all(&in); !status.is_ok())
    return tool_refusal(status, writer.done());
  writer.add_progress(id, before + writer.done());
  return writer.commit();
}

CallResult check_rows(const store::Tree& applied, In* rows, const Limits& limits) {
  ImportStep writer(applied, limits);
  const Status status = writer.put_all(rows);
  return status.is_ok() ? tool_count(writer.added()) : tool_refusal(status, writer.done());
}

CallResult identify_rows(const store::Tree& applied, In* rows, const Limits& limits) {
  ImportStep writer(applied, limits);
  if (const Status status = writer.put_all(rows); !status.is_ok())
    return tool_refusal(status, writer.done());
  return {.reply = Bytes::adopt(writer.identities())};
}

CallResult run_advance(uint64_t head, std::string_view tool_call, Clocks now) {
  In in(tool_arguments(tool_call));
  const bool is_jump = in->take_nil();
  const uint64_t number =
      is_jump ? static_cast<uint64_t>(now.wall_ms) * 1000 : in->read_uint("", UINT64_MAX);
  const bool is_dry_run = in->read_bool("");
  if (!in->at_end()) return tool_refusal(malformed_tool_call());
  constexpr int64_t kClockMinMs = 1'000'000'000'000;  // 2001: an earlier clock was never set
  if (is_jump && now.wall_ms < kClockMinMs)
    return tool_refusal({RAFTCS_ERR_BAD_STATE,
                         "cannot move ctx.index above the values in these rows, because the "
                         "leader's clock is not set. Set the clock, or give --advance-index with "
                         "the number that the export printed"});
  if (number <= head) return tool_count(0);
  // A restore continues at the microseconds since 1970, which must exceed every number in use.
  if (number > store::kHeadFloorMax || static_cast<int64_t>(number / 1000) > now.wall_ms)
    return tool_refusal({RAFTCS_ERR_INVALID_ARGUMENT,
                         "cannot advance ctx.index to " + std::to_string(number) +
                             ": above the microseconds since 1970, a restore would repeat its "
                             "values. Give the number that the export printed, and check the "
                             "leader's clock"});
  if (is_dry_run) return tool_count(1);
  std::string row;
  store::append_number(&row, number);
  ByteWriter writes;
  store::append_write(&writes, store::kHeadFloorKey, row);
  return tool_count(1, writes.take_bytes());
}

}  // namespace raftcs::tables
