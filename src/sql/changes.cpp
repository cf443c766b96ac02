// changes.cpp: see changes.hpp.
#include "sql/changes.hpp"

#include "raftcs_sql.h"
#include "sql/steps.hpp"

namespace raftcs::sql {
namespace {

constexpr size_t kPieceBytes = size_t{256} << 10;

int32_t kind_of_change(std::string_view name) {
  if (name == "insert") return RAFTCS_SQL_CHANGE_INSERT;
  if (name == "update") return RAFTCS_SQL_CHANGE_UPDATE;
  if (name == "delete") return RAFTCS_SQL_CHANGE_DELETE;
  return name == "lost" ? RAFTCS_SQL_CHANGE_LOST : RAFTCS_SQL_CHANGE_NONE;
}

}  // namespace

bool Changes::read(const Bytes& answer) {
  is_reading_ = false;
  answer_ = answer;
  in_.emplace(answer_);
  if (in_->read_array("changes") != 3) in_->fail("changes", "have not three parts");
  end_version_ = in_->read_int("version", 0, INT64_MAX);
  const bool has_more = in_->read_bool("more");
  groups_left_ = in_->read_array("groups");
  left_ = 0;
  return has_more;
}

std::optional<Bytes> Changes::next(int64_t* version) {
  // The last call ran out of memory; the subscriber asks for the rest again.
  if (is_reading_) drop();
  if (!in_) return Bytes();
  is_reading_ = true;
  Message changes;
  size_t count = 0, bytes = 0;
  int64_t last = end_version_;
  for (; bytes < kPieceBytes && is_at_change(); ++count) {
    const size_t begin = in_->position();
    last = add_change(changes);
    bytes += in_->position() - begin + table_.size() + columns_.size();
  }
  const bool is_all = !is_at_change();
  if (in_->failed()) return drop(), std::nullopt;
  Bytes found;
  if (count > 0) found = Message().array(count).packed(changes.take().view()).take();
  *version = is_all ? end_version_ : last;
  is_reading_ = false;
  if (is_all) drop();
  return found;
}

void Changes::drop() {
  is_reading_ = false;
  in_.reset();
  answer_ = {};
}

bool Changes::is_at_change() {
  while (left_ == 0 && groups_left_ > 0 && !in_->failed()) {
    --groups_left_;
    in_->read_array("group");
    table_ = in_->take_nil() ? "" : in_->read_str("table", UINT32_MAX);
    columns_ = packed("columns");
    keys_ = packed("keys");
    left_ = in_->read_array("changes");
  }
  return left_ > 0 && !in_->failed();
}

int64_t Changes::add_change(Message& out) {
  --left_;
  in_->read_array("change");
  const int64_t version = in_->read_int("version", 0, INT64_MAX);
  const int64_t last = in_->read_int("last", 0, INT64_MAX);
  const int32_t kind = kind_of_change(in_->read_str("kind", UINT32_MAX));
  if (kind == RAFTCS_SQL_CHANGE_NONE) in_->fail("kind", "is not known");
  const std::string_view names = kind == RAFTCS_SQL_CHANGE_DELETE ? keys_ : columns_;
  out.array(6).number(kind).text(table_).number(version).number(last).packed(names);
  out.packed(packed("row"));
  return version;
}

std::string_view Changes::packed(const char* what) {
  const size_t begin = in_->position();
  in_->skip(what);
  return answer_.view().substr(begin, in_->position() - begin);
}

Bytes lost_change(int64_t version) {
  Message out;
  out.array(1).array(6).number(RAFTCS_SQL_CHANGE_LOST).text("").number(version).number(version);
  return out.array(0).array(0).take();
}

}  // namespace raftcs::sql
