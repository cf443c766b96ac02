// import_progress.cpp: see import_progress.hpp.
#include "cli/sql/import_progress.hpp"

#include <utility>

#include "cli/sql/statements.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

// FNV-1a
constexpr uint64_t kDigestBegin = 0xcbf29ce484222325;
constexpr uint64_t kDigestFactor = 0x100000001b3;

}  // namespace

ImportProgress::ImportProgress(const std::string& into, StatementAt statement, size_t unread,
                               size_t count)
    : name_("raftcs_import_" + into),
      statement_(std::move(statement)),
      count_(count),
      begun_{unread, kDigestBegin},
      digest_(begun_) {}

std::string ImportProgress::digest_to(size_t end) {
  if (end < digest_.end) digest_ = begun_;
  for (; digest_.end < end; ++digest_.end)
    for (const char c : statement_(digest_.end, false))
      digest_.value = (digest_.value ^ static_cast<uint8_t>(c)) * kDigestFactor;
  return std::to_string(digest_.value);
}

size_t ImportProgress::find_begin(SqlService& service) {
  if (service.rows_of("select 1 from sqlite_schema where name = ?", {name_}).empty()) return 0;
  const std::string query =
      "select next, digest from " + quoted_name(name_) + " order by begin desc limit 1";
  const Json rows = service.rows_of(query);
  const size_t next = rows.at(0).at(0);
  if (next <= count_ && rows[0][1] == digest_to(next)) return next;
  throw Failure(kUsage,
                "an import was interrupted, and this one differs: repeat that import (with --trim "
                "if 0.9 began it from CSV), or give it up with drop table " +
                    terminal_text(quoted_name(name_)));
}

std::vector<std::string> ImportProgress::notes_for(size_t first, size_t end) {
  if (digest_.end <= first) begun_ = digest_;
  const std::string name = quoted_name(name_);
  std::vector<std::string> notes;
  // The primary key rejects a command that another run of the same import has already sent.
  if (first == 0)
    notes.push_back(pack_sql("create table " + name +
                             "(begin integer primary key, next integer, digest text)"));
  notes.push_back(pack_sql("insert into " + name + " values(?, ?, ?)",
                           {std::to_string(first), std::to_string(end), digest_to(end)}));
  return notes;
}

// The id goes into row -1 rather than a new column, so that an earlier release's table still works.
std::string ImportProgress::save_last_id() const {
  return pack_sql("replace into " + quoted_name(name_) + " values(-1, last_insert_rowid(), '')");
}

int64_t ImportProgress::saved_last_id(SqlService& service) const {
  const Json rows = service.rows_of("select next from " + quoted_name(name_) + " where begin = -1");
  return rows.empty() ? 0 : rows.at(0).at(0).get<int64_t>();
}

void ImportProgress::finish(SqlService& service) const {
  const std::string drop = pack_sql("drop table " + quoted_name(name_));
  service.run_command(&drop, 1);
}

}  // namespace tools
