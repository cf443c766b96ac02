// service_import.cpp: see service_import.hpp.
#include "tables/admin/service_import.hpp"

#include <algorithm>

#include "table_store/imported_keys.hpp"
#include "tables/admin/service_export.hpp"
#include "tables/admin/timers.hpp"
#include "tables/deploy/argument_order.hpp"
#include "tables/deploy/deployment_record.hpp"
#include "tables/deploy/review.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/rows/scheduled_calls.hpp"
#include "tables/rows/sweep.hpp"
#include "tables/schema/schema.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// An offset in the stream follows. These rows hold the beginning of a record until it is complete.
constexpr std::string_view kPartialRecordPrefix("\0\0transfer.", 11);
constexpr size_t kExportRecordBytesMax = store::kValueBytesMax + 4 * store::kKeyBytesMax;
constexpr size_t kExportedNameBytesMax = 1000;

Status invalid_export() {
  return {RAFTCS_ERR_CORRUPT, "the export has an invalid record; export the service again"};
}

// With its head. If that is incomplete, so is the record.
size_t first_record_bytes(std::string_view stream) {
  return kExportRecordHeadBytes + store::number_in(stream.substr(0, kExportRecordHeadBytes));
}

class LoadStep {
 public:
  LoadStep(const store::Tree& applied, const store::ImportState& state,
           const LoadConditions& conditions)
      : applied_(applied),
        conditions_(conditions),
        aliases_(store::SessionAliases::of(applied)),
        state_(state) {
    rows_.rebase(applied, 0);
    rows_.begin(1);
  }

  Result<Bytes> run(std::string_view piece) {
    if (conditions_.code == nullptr)
      return {
          RAFTCS_ERR_BUSY,
          "the leader is still loading the service's code, or cannot load it; see 'raftcs status'"};
    RCS_TRY(read_tables());
    std::string stream;
    std::vector<std::string_view> partial_keys;
    visit_prefix(applied_, kPartialRecordPrefix, [&](const store::Row& row) {
      partial_keys.push_back(row.key);
      stream += row.value;
      return true;
    });
    std::string_view rest = stream.append(piece);
    for (size_t bytes = 0; (bytes = first_record_bytes(rest)) <= rest.size();
         rest.remove_prefix(bytes))
      RCS_TRY(put_record(rest.substr(kExportRecordHeadBytes, bytes - kExportRecordHeadBytes)));
    if (first_record_bytes(rest) > kExportRecordBytesMax || (!rest.empty() && !is_loading()))
      return invalid_export();
    RCS_TRY(check_code(*conditions_.code));
    if (rest.size() == stream.size())
      rest = piece;
    else
      for (const std::string_view key : partial_keys) rows_.set(key, std::nullopt);
    std::string partial_key(kPartialRecordPrefix);
    store::append_number(&partial_key, state_.received_bytes);
    if (!rest.empty()) rows_.set(partial_key, rest);
    state_.received_bytes += piece.size();
    rows_.set(store::kImportStateKey, state_.encode());
    rows_.commit(&writes_);
    return writes_.take_bytes();
  }

 private:
  bool is_loading() const { return state_.stage == store::ImportStage::loading; }

  Status read_tables() {
    const Overlay::Value schema = rows_.get(store::kSchemaKey);
    if (!schema) return Status::ok();
    RCS_ASSIGN(tables, stored_tables(*schema));
    tables_ = std::move(tables);
    return Status::ok();
  }

  Status put_record(std::string_view record) {
    In in(record);
    const auto kind = static_cast<ExportRecord>(in->read_uint("", UINT8_MAX));
    if (!is_loading() || tables_.has_value() == (kind == ExportRecord::schema))
      return invalid_export();
    RCS_TRY(put_fields(kind, &in));
    return in->at_end() ? Status::ok() : invalid_export();
  }

  Status put_fields(ExportRecord kind, In* in) {
    switch (kind) {
      case ExportRecord::schema:
        return put_schema(in->text());
      case ExportRecord::layout:
        return put_code_fact(layout_key(""), in);
      case ExportRecord::superseded:
        return put_code_fact(superseded_key(""), in);
      case ExportRecord::methods:
        return put_code_fact(std::string(kInterfaceKey), in);
      case ExportRecord::argument_order:
        return put_argument_order(in);
      case ExportRecord::hashed_key:
      case ExportRecord::idempotency_key:
        return put_idempotency_key(in);
      case ExportRecord::session:
        return put_session(in);
      case ExportRecord::timer:
      case ExportRecord::task:
        return put_timer(in, kind == ExportRecord::task);
      case ExportRecord::row:
        return put_row(in);
      case ExportRecord::end:
        return finish(in);
    }
    return invalid_export();
  }

  // The new service adopts the leader's file, and has no other code to fall back on. So a file that
  // a deployment would not have activated stops the import. It may change between two steps.
  Status check_code(const Code& code) {
    const auto refuse = [&code](const std::string& why) {
      return Status(RAFTCS_ERR_VERSION_MISMATCH, "the service would run the leader's " +
                                                     code.label + ", which " + why +
                                                     ". Put the exported service's code on every "
                                                     "member, and remove other files of its type");
    };
    const std::span<const std::string> deployed = conditions_.deployed_digests;
    if (!deployed.empty() && std::ranges::count(deployed, code.digest) == 0)
      return refuse("is not the active code of this cluster's other service of that type");
    if (code.is_identified && rows_.get(superseded_key(code.digest))) {
      if (!deployed.empty())  // the other service has been rolled back since the export
        rows_.set(superseded_key(code.digest), std::nullopt);
      else if (!conditions_.is_file_everywhere)
        return {RAFTCS_ERR_BUSY, "a member has not reported its code yet; see 'raftcs status'"};
      else if (!*conditions_.is_file_everywhere)
        return refuse("the exported service has superseded, and which not all members have");
    }
    const std::string_view schema = rows_.get(store::kSchemaKey).value_or("");
    Definition bound = code.definition;
    if (const auto fit = bind(schema, &bound, conditions_.limits.transaction_bytes); !fit)
      return refuse("does not fit the exported tables: " + fit.status().text());
    const std::vector<std::string> hazards =
        review_deployment(schema, rows_.get(kInterfaceKey).value_or(""), code.definition).hazards();
    return hazards.empty() ? Status::ok() : refuse("would be held: " + hazards.front());
  }

  Status put_schema(std::string_view schema) {
    rows_.set(store::kSchemaKey, schema);
    return read_tables();
  }

  Status put_code_fact(std::string prefix, In* in) {
    const std::string_view digest = in->text();
    if (digest.size() > kExportedNameBytesMax) return invalid_export();
    rows_.set(prefix.append(digest), in->text());
    return Status::ok();
  }

  Status put_argument_order(In* in) {
    const std::string_view command = in->text(), order = in->text();
    if (command.size() > kExportedNameBytesMax || !is_argument_order(order))
      return invalid_export();
    rows_.set(std::string(kArgumentOrderPrefix).append(command), order);
    return Status::ok();
  }

  Status put_idempotency_key(In* in) {
    const store::ImportedKey key{.name = in->text(),
                                 .until_ms = (*in)->read_int("", 0, INT64_MAX),
                                 .fingerprint = (*in)->read_uint("", UINT64_MAX),
                                 .app_code = static_cast<int32_t>((*in)->read_uint("", INT32_MAX)),
                                 .reply = in->text()};
    if (key.name.size() > kExportedNameBytesMax) return invalid_export();
    rows_.set(key.row_key(), key.row_value());
    std::string end;
    store::append_number(&end, static_cast<uint64_t>(key.until_ms));
    if (rows_.get(store::kImportedKeysEndKey).value_or("") < end)
      rows_.set(store::kImportedKeysEndKey, end);
    return Status::ok();
  }

  // The index 0 puts these hooks before those of this cluster's sessions.
  Status put_session(In* in) {
    const SessionNum session((*in)->read_uint("", UINT64_MAX));
    const std::string_view key = in->text();
    if (!aliases_.is_exported(session) || key.size() > kExportedNameBytesMax)
      return invalid_export();
    rows_.set(store::hook_key(0, session.value, store::TaskKind::session_end), key);
    return Status::ok();
  }

  Status put_timer(In* in, bool has_call) {
    Task timer{.name = std::string(in->text())};
    const auto clock = static_cast<int32_t>((*in)->read_uint("", RAFTCS_TIMER_AT));
    if (timer.name.size() > kExportedNameBytesMax || !is_utf8(timer.name)) return invalid_export();
    const int64_t deadline_ms = (*in)->read_int("", 0, kAbandonedDeadlineMs - 1);
    if (has_call) timer.call = in->text();
    if (has_call && (task_name_in(timer.call).empty() || !is_utf8(task_name_in(timer.call))))
      return invalid_export();
    schedule(&rows_, timer, clock, deadline_ms);
    return Status::ok();
  }

  // A row keeps its bytes, so it does not grow by the defaults of later fields.
  Status put_row(In* in) {
    const auto space = static_cast<store::Space>((*in)->read_uint("", UINT16_MAX));
    const std::string_view key = in->value(), row = in->value();
    if (!tables_) return invalid_export();
    const auto table = std::ranges::lower_bound(*tables_, space, {}, &Table::space);
    if (in->failed() || table == tables_->end() || table->space != space) return invalid_export();
    RCS_ASSIGN(stored_key, encode_key(*table, key, KeyUse::whole));
    if (stored_key.size() > store::kKeyBytesMax || rows_.get(stored_key)) return invalid_export();
    std::string named, canonical;
    RCS_TRY(append_row(*table, {stored_key, row}, Layout::by_name, &named));
    if (const Status valid = canonicalize(table->row, named, &canonical); !valid.is_ok())
      return valid.with_context("a row of table '" + table->name + "'");
    rows_.replace(stored_key, std::nullopt, row);
    add_to_count(&rows_, space, 1);
    return Status::ok();
  }

  // Rows and timers hold times of the exported clock, so that clock continues.
  Status finish(In* in) {
    state_.clock_offset_ms = (*in)->read_int("", 0, kAbandonedDeadlineMs) - conditions_.cluster_ms;
    if ((*in)->read_bool("")) rows_.set(kTimersPausedKey, "");
    state_.stage = store::ImportStage::ending_sessions;
    append_record(&writes_, {.revision = 1, .may_hold = true});
    return Status::ok();
  }

  const store::Tree& applied_;
  const LoadConditions& conditions_;
  const store::SessionAliases aliases_;
  store::ImportState state_;
  std::optional<std::vector<Table>> tables_;  // nothing until the schema has arrived
  Overlay rows_;
  ByteWriter writes_;
};

}  // namespace

CallResult run_load(const store::Tree& applied, std::string_view tool_call,
                    const LoadConditions& conditions) {
  In in(tool_arguments(tool_call));
  const uint64_t id = in->read_uint("", UINT64_MAX), offset = in->read_uint("", UINT64_MAX);
  const std::string_view piece = in.text();
  if (!in->at_end()) return tool_refusal(malformed_tool_call());
  const auto state = store::ImportState::of(applied);
  if (id == 0 || id != state.export_id)
    return tool_refusal({RAFTCS_ERR_ALREADY_EXISTS, "the service was not created for this export"});
  if (offset != state.received_bytes) return tool_count(state.received_bytes);
  Result<Bytes> writes = LoadStep(applied, state, conditions).run(piece);
  if (!writes) return tool_refusal(writes.status());
  return tool_count(offset + piece.size(), std::move(*writes));
}

bool have_imported_keys_expired(const store::Version& applied, int64_t now_ms) {
  if (applied.space_bytes(store::Space::imported_keys) == 0) return false;
  const std::optional<std::string_view> end = applied.tree().get(store::kImportedKeysEndKey);
  return end && static_cast<int64_t>(store::number_in(*end)) <= now_ms &&
         store::ImportState::of(applied.tree()).stage == store::ImportStage::done;
}

void drop_imported_keys(ByteWriter* writes) {
  store::append_write(writes, store::kImportedKeysEndKey, std::nullopt);
  start_sweep(store::key_in(store::Space::imported_keys), writes);
}

uint64_t imported_key_bytes_in(const Bytes& writes) {
  const std::string prefix = store::key_in(store::Space::imported_keys);
  uint64_t bytes = 0;
  store::for_each_write(writes, [&](std::string_view key, Overlay::Value row) {
    if (row && key.starts_with(prefix))
      bytes += key.size() + row->size() + store::kRowOverheadBytes;
    return true;
  });
  return bytes;
}

bool have_exported_sessions_ended(const store::Tree& applied,
                                  const store::SessionAliases& aliases) {
  const auto begins_with_exported = [&](const std::string& prefix,
                                        Task (*read)(const store::Row&)) {
    const std::optional<store::Row> row = applied.first_from(prefix);
    return row && row->key.starts_with(prefix) &&
           aliases.is_exported(SessionNum(read(*row).session));
  };
  return !begins_with_exported(store::key_in(store::Space::hooks), hook_of) &&
         !begins_with_exported(task_prefix(store::TaskKind::session_end), scheduled_task_of);
}

}  // namespace raftcs::tables
