// sql_follow.cpp: see sql_follow.hpp.
//
// The library tracks its position in the change feed and resumes there after server or connection
// failures. The output includes versions, after which a later invocation can resume.
#include "cli/sql/sql_follow.hpp"

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli/await_cluster.hpp"
#include "cli/process/interrupt.hpp"
#include "cli/sql/sql_output.hpp"
#include "cli/sql/sql_service.hpp"
#include "raftcs_sql.h"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr int kLookForNewsMs = 200;  // how often to check for an interrupt or the end of --for

struct CloseDatabase {
  void operator()(raftcs_sql_t* db) const { raftcs_sql_close(db); }
};
struct FinalizeStatement {
  void operator()(raftcs_sql_stmt_t* stmt) const { raftcs_sql_finalize(stmt); }
};
using Database = std::unique_ptr<raftcs_sql_t, CloseDatabase>;
using Followed = std::unique_ptr<raftcs_sql_stmt_t, FinalizeStatement>;

const char* name_of_kind(int32_t kind) {
  switch (kind) {
    case RAFTCS_SQL_CHANGE_INSERT:
      return "insert";
    case RAFTCS_SQL_CHANGE_UPDATE:
      return "update";
    case RAFTCS_SQL_CHANGE_DELETE:
      return "delete";
    default:
      return "lost";
  }
}

[[noreturn]] void fail_as(raftcs_sql_t* db, const std::string& service) {
  const std::string text = raftcs_sql_errmsg(db);
  const int code = raftcs_sql_extended_errcode(db);
  if (code == RAFTCS_ERR_NOT_FOUND) throw no_such_service(service, text);
  if (code < 0) fail("sql follow", code, raftcs::Outcome::kNotApplied, text);
  throw Failure(kFailed, terminal_text(text));
}

Json column_value(raftcs_sql_stmt_t* row, int i) {
  const auto bytes = [&] {
    const auto* data = static_cast<const uint8_t*>(raftcs_sql_column_blob(row, i));
    return std::vector<uint8_t>(data, data + raftcs_sql_column_bytes(row, i));
  };
  switch (raftcs_sql_column_type(row, i)) {
    case RAFTCS_SQL_INTEGER:
      return raftcs_sql_column_int64(row, i);
    case RAFTCS_SQL_FLOAT:
      return raftcs_sql_column_double(row, i);
    case RAFTCS_SQL_TEXT: {
      const std::vector<uint8_t> text = bytes();
      return std::string(text.begin(), text.end());
    }
    case RAFTCS_SQL_BLOB:
      return Json::binary(bytes());
    default:
      return nullptr;
  }
}

// Formats the row as `-o json` does. Changes differ in their columns, so every output format puts
// the whole row in one field.
std::string text_of_row(raftcs_sql_stmt_t* row) {
  std::vector<std::string> names;
  Json values = Json::array();
  for (int i = 0; i < raftcs_sql_column_count(row); ++i) {
    names.emplace_back(raftcs_sql_column_name(row, i));
    values.push_back(column_value(row, i));
  }
  std::string text = SqlOutput("json", names).add(Json::array({values}));
  text.pop_back();  // remove the line feed
  return text;
}

class ChangeOutput {
 public:
  explicit ChangeOutput(const std::string& format)
      : format_(format), csv_("csv", {"change", "table", "row", "version"}) {}

  std::string add(const raftcs_sql_change_t& change, const std::string& row) {
    const std::string kind = name_of_kind(change.kind);
    const std::string version = std::to_string(change.version);
    if (format_ == "csv")
      return csv_.add(Json::array({Json::array({kind, change.table, row, change.version})}));
    if (format_ == "json") {
      const std::string table = SqlOutput("json", {"table"}).add(Json::array({{change.table}}));
      return R"({"change":")" + kind + "\"," + table.substr(1, table.size() - 3) +
             ",\"row\":" + row + ",\"version\":" + version +
             ",\"last\":" + std::to_string(change.last) + "}\n";
    }
    const bool has_row = change.kind != RAFTCS_SQL_CHANGE_LOST;
    return kind + "\t" + (has_row ? terminal_text(change.table) : "-") + "\t" +
           (has_row ? terminal_text(row) : "-") + "\t" + version + "\n";
  }

 private:
  std::string format_;
  SqlOutput csv_;
};

Followed begin_to_follow(raftcs_sql_t* db, const std::string& service,
                         const SqlFollowOptions& options) {
  std::vector<const char*> tables;
  for (const std::string& table : options.tables) tables.push_back(table.c_str());
  tables.push_back(nullptr);
  const int64_t from =
      options.from ? static_cast<int64_t>(std::min<uint64_t>(*options.from, INT64_MAX)) : -1;
  raftcs_sql_stmt_t* changes = nullptr;
  if (raftcs_sql_follow(db, tables.data(), from, &changes) != RAFTCS_SQL_OK) fail_as(db, service);
  return Followed(changes);
}

void print_changes(const Context& context, const std::string& service, raftcs_sql_t* db,
                   raftcs_sql_stmt_t* changes, const SqlFollowOptions& options) {
  const int64_t end_ms =
      options.seconds > 0 ? mono_ms() + static_cast<int64_t>(options.seconds * 1000) : INT64_MAX;
  ChangeOutput output(context.output);
  uint64_t seen = 0;
  while (!interrupted() && (options.count == 0 || seen < options.count) && mono_ms() < end_ms) {
    const int code = raftcs_sql_step(changes);
    if (code == RAFTCS_SQL_BUSY) continue;
    if (code != RAFTCS_SQL_ROW) fail_as(db, service);
    raftcs_sql_change_t change = {};
    change.struct_size = sizeof change;
    raftcs_sql_change(changes, &change);
    write_out(output.add(change, text_of_row(changes)));
    if (change.kind == RAFTCS_SQL_CHANGE_LOST)
      std::fprintf(stderr, "raftcs: some changes are lost: read the tables again now\n");
    ++seen;
  }
  if (options.count > seen && !interrupted())
    throw Failure(kFailed, "only " + std::to_string(seen) + " changes before the timeout");
}

}  // namespace

int follow_tables(const Context& context, const std::string& service,
                  const SqlFollowOptions& options) {
  Session like(context.endpoint_list(), context.timeout_ms);  // used only for its settings
  Database db;
  Followed changes;
  const auto start = [&] {
    Session(context.endpoint_list(), context.timeout_ms).open();  // reports connection errors
    raftcs_sql_t* made = nullptr;
    raftcs_sql_open_client(like.client().handle(), service.c_str(), &made);
    db.reset(made);
    changes = begin_to_follow(db.get(), service, options);
  };
  await_cluster(start, options.seconds);
  catch_interrupts();
  raftcs_sql_busy_timeout(db.get(), kLookForNewsMs);
  const std::string what = options.tables.empty() ? "all tables" : join(options.tables, ", ");
  std::fprintf(stderr, "following %s\n", terminal_text(what).c_str());
  print_changes(context, service, db.get(), changes.get(), options);
  return kDone;
}

}  // namespace tools
