// tool_import.cpp: see tool_import.hpp.
#include "tables/admin/tool_import.hpp"

#include <algorithm>

#include "tables/rows/row_access.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// The unfinished imports, oldest first: an id and a number of rows for each.
constexpr std::string_view kImportsKey("\0\0imports", 9);
constexpr size_t kImportBytes = 16, kImportsMax = 64;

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

 private:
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

}  // namespace raftcs::tables
