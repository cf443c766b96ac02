// parts.cpp: splits large results and caches the remaining parts (parts.hpp).
#include "parts.hpp"

#include <iterator>
#include <optional>
#include <utility>

namespace sql {
namespace {

constexpr size_t kAheadBytes = 64 << 20;  // of one result
constexpr size_t kKeptBytes = 128 << 20;  // of all
constexpr size_t kResultsMax = 256;
constexpr int64_t kForgottenNs = 30'000'000'000;
// Up to this size, a result costs little more than a second round trip, and is never shortened.
constexpr int64_t kSmallRowsMax = 2'000;
constexpr size_t kSmallBytesMax = 64 << 10;
constexpr int kCheapStepsMax = 50'000;  // about a millisecond

bool is_cheap_to_repeat(const Prepared& one) {
  return sqlite3_stmt_status(one.made, SQLITE_STMTSTATUS_VM_STEP, 0) <= kCheapStepsMax &&
         sqlite3_stmt_status(one.made, SQLITE_STMTSTATUS_SORT, 0) == 0;
}

class Pager {
 public:
  Pager(Engine& engine, const Cursor& from, uint32_t version, const Packer& before)
      : engine_(engine), from_(from), version_(version), before_(before) {}

  // Returns false if the statement is to stop here.
  bool add_row(const Prepared& one) {
    if (row_ < from_.row) return skip_row(one), true;
    if (parts().empty()) begin_first(one);
    if (one.reads && from_.first_rows > 0 && !paging_.is_paged &&
        (row_ >= kSmallRowsMax || rows_bytes() > kSmallBytesMax)) {
      shorten(one);
      if (is_cut_) return false;
    }
    if (one.reads && row_ > parts().back().row &&
        reply().size() > before_.size() + kResultPartBytes) {
      end_with_cursor({});
      is_cut_ = done_bytes_ > kAheadBytes;
      if (is_cut_) return false;
      begin(one);
    }
    check_size(least_row_bytes(one), kResultBytesMax);
    pack_row(one, &reply());
    ++row_;
    check_size(reply().size(), kResultBytesMax);
    return true;
  }

  Paging finish(const Prepared& one) {
    if (parts().empty()) begin_first(one);
    if (!is_cut_) {
      end(engine_.changes());
      parts().back().end = Part::End::result;
    }
    return std::move(paging_);
  }

 private:
  std::vector<Part>& parts() { return paging_.parts; }
  Packer& reply() { return parts().back().reply; }
  size_t rows_bytes() { return reply().size() - rows_at_; }

  void skip_row(const Prepared& one) {
    ++row_;
    if (from_.digest.empty()) return;
    if (!skipped_) skipped_.emplace(one);
    Packer packed;
    if (least_row_bytes(one) <= kResultBytesMax) pack_row(one, &packed);
    skipped_->add(packed.str());
  }
  void begin_first(const Prepared& one) {
    if (!from_.digest.empty() && (!skipped_ || skipped_->bytes() != from_.digest))
      throw Refusal{kChanged, "\x90"};
    begin(one);
  }
  void begin(const Prepared& one) {
    parts().push_back({row_, before_});
    add_head(one, &reply());
    count_at_ = reply().open_array();
    rows_at_ = reply().size();
  }
  void end(int64_t changes) {
    reply().resize(count_at_, static_cast<size_t>(row_ - parts().back().row));
    reply().integer(changes);
    reply().integer(sqlite3_last_insert_rowid(engine_.db().c()));
  }
  void end_with_cursor(std::string_view digest) {
    end(0);  // only a statement that reads has more
    reply().set(before_.size(), '\x95');
    reply().array(digest.empty() ? 2 : 3);
    reply().integer(version_);
    reply().integer(row_);
    if (!digest.empty()) reply().blob(digest);
    done_bytes_ += reply().size();
    paging_.is_paged = true;
  }

  // Ends the first part after its first rows. Its other rows begin the second part, or are dropped.
  void shorten(const Prepared& one) {
    const std::string whole = reply().take();
    Unpacker rows(std::string_view(whole).substr(rows_at_));
    const int64_t packed_rows = std::exchange(row_, 0);
    parts().clear();
    begin(one);
    Digest digest(one);
    for (; row_ < std::min(packed_rows, from_.first_rows); ++row_) {
      std::string_view row = rows.rest();
      rows.skip();
      row.remove_suffix(rows.rest().size());
      digest.add(row);
      reply().append(row);
    }
    end_with_cursor(digest.bytes());
    is_cut_ = is_cheap_to_repeat(one);
    if (is_cut_) return;
    begin(one);
    reply().append(rows.rest());
    row_ = packed_rows;
  }

  Engine& engine_;
  const Cursor& from_;
  const uint32_t version_;
  const Packer& before_;
  Paging paging_;
  std::optional<Digest> skipped_;
  int64_t row_ = 0;
  size_t count_at_ = 0, rows_at_ = 0, done_bytes_ = 0;
  bool is_cut_ = false;  // the statement has stopped before its end
};

}  // namespace

// nil, [version, row], [version, row, digest] or [first_rows, 0]
Cursor read_cursor(Unpacker* in, const raftcs_sm::Query* query) {
  const Item from = in->next();
  if (from.kind == Kind::nil) return {};
  const bool has_short_parts = query != nullptr && query->apply_version >= kShortPartsFrom;
  if (from.kind != Kind::array || query == nullptr ||
      (from.count != 2 && (from.count != 3 || !has_short_parts)))
    throw Malformed("a query may go on from [version, row], a command from nothing");
  Cursor cursor;
  cursor.version = in->next(Kind::integer, "a version").integer;
  cursor.row = in->next(Kind::integer, "the number of a row").integer;
  if (from.count == 3) cursor.digest = in->next(Kind::blob, "a digest").bytes;
  if (cursor.row == 0 && has_short_parts) cursor.first_rows = cursor.version;
  return cursor;
}

Paging result_in_parts(Engine& engine, std::string_view sql, Unpacker* parameters,
                       const Cursor& from, uint32_t version, const Packer& before) {
  Pager pager(engine, from, version, before);
  return pager.finish(
      engine.run(sql, parameters, [&](const Prepared& one) { return pager.add_row(one); }));
}

void Parts::keep(std::string query, uint32_t version, std::vector<Part> parts, int64_t now_ns) {
  Result result{std::move(query), version, now_ns, 0, {}};
  for (const Part& part : parts) result.size += part.reply.size();
  result.parts.assign(std::make_move_iterator(parts.begin()), std::make_move_iterator(parts.end()));
  const std::lock_guard lock(mutex_);
  results_.push_front(std::move(result));
  if (results_.size() > kResultsMax) results_.pop_back();
  size_t size = 0;
  results_.remove_if([&](const Result& one) {
    size += one.size;
    return size > kKeptBytes;
  });
}

void Parts::forget(int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  while (!results_.empty() && results_.back().time_ns < now_ns - kForgottenNs) results_.pop_back();
}

std::optional<Part::End> Parts::add_part(std::string_view query, const Cursor& from, int64_t now_ns,
                                         Packer* out) {
  const std::lock_guard lock(mutex_);
  for (auto one = results_.begin(); one != results_.end(); ++one) {
    if (one->version != from.version || one->query != query) continue;
    while (!one->parts.empty() && one->parts.front().row < from.row) one->parts.pop_front();
    if (one->parts.empty() || one->parts.front().row != from.row) continue;
    out->append(one->parts.front().reply.str());
    const Part::End end = one->parts.front().end;
    one->time_ns = now_ns;
    results_.splice(results_.begin(), results_, one);
    if (one->parts.size() == 1) results_.pop_front();  // a retry can use the kept view
    return end;
  }
  return std::nullopt;
}

}  // namespace sql
