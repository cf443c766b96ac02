// steps.cpp: see steps.hpp.
#include "sql/steps.hpp"

#include <algorithm>
#include <bit>
#include <map>

#include "sql/statements.hpp"

namespace raftcs::sql {
namespace {

constexpr size_t kMessageBytesMax = 1'000'000, kChunkBytes = 256 << 10;
constexpr size_t kStepFrameBytesMax = 48;  // headers, first id, and what the program has seen
constexpr int64_t kChunkMs = 2'000;
constexpr int64_t kRowsPerStatement = 10;  // changing this many costs about one statement

bool is_between(uint8_t code, uint8_t first, uint8_t last) { return code >= first && code <= last; }

}  // namespace

// Avoids pack_double, which would encode 2.0 as an integer.
Message& Message::real(double number) {
  const auto bits = std::bit_cast<uint64_t>(number);
  char bytes[9] = {'\xcb'};
  for (int i = 1; i <= 8; ++i) bytes[i] = static_cast<char>(bits >> (64 - 8 * i));
  return packed({bytes, sizeof bytes});
}

Message& Message::shortest(std::string_view data) {
  const Bytes all = Bytes::borrow(data.data(), data.size());
  wire::MsgpackIn in(all);
  while (in.remaining() > 0 && !in.failed()) {
    const size_t begin = in.position();
    const auto code = static_cast<uint8_t>(data[begin]);
    if (is_between(code, 0xcc, 0xce) || is_between(code, 0xd0, 0xd3)) {
      number(in.read_int("number", INT64_MIN, INT64_MAX));
    } else if (is_between(code, 0xa0, 0xbf) || is_between(code, 0xd9, 0xdb)) {
      text(in.read_str("text", UINT32_MAX));
    } else if (is_between(code, 0xc4, 0xc6)) {
      blob(in.read_bin_view("bytes", UINT32_MAX));
    } else if (is_between(code, 0x90, 0x9f) || is_between(code, 0xdc, 0xdd)) {
      array(in.read_array("array"));
    } else if (is_between(code, 0x80, 0x8f) || is_between(code, 0xde, 0xdf)) {
      out_.pack_map(in.read_map("map"));
    } else {  // the type has one form, or is a uint64, which no encoder uses for smaller values
      in.skip("value");
      packed(data.substr(begin, in.position() - begin));
    }
  }
  return *this;
}

ResultHead read_result(wire::MsgpackIn& in, const Bytes& data) {
  ResultHead head;
  const uint32_t fields = in.read_array("result");
  const uint32_t columns = in.read_array("columns");
  head.has_columns = columns != 0;
  for (uint32_t i = 0; i < columns; ++i) in.skip("column");
  in.skip("rows");
  head.changes = in.read_int("changes", INT64_MIN, INT64_MAX);
  head.last_id = in.read_int("last_id", INT64_MIN, INT64_MAX);
  if (fields > 4) {
    const size_t begin = in.position();
    in.skip("more");
    if (!in.failed()) head.more = data.view().substr(begin, in.position() - begin);
  }
  for (uint32_t i = 5; i < fields; ++i) in.skip("result");
  return head;
}

StepIds read_ids(wire::MsgpackIn& in) {
  StepIds ids;
  in.read_array("ids");
  ids.table = in.read_str("table", UINT32_MAX);
  ids.first = in.read_int("first", 1, INT64_MAX);
  ids.count = in.read_int("count", 1, INT32_MAX);
  if (!in.take_nil()) ids.unreserved = in.read_int("version", 0, INT64_MAX);
  return ids;
}

void Step::pack_seen(Message& out) const {
  if (refused != 0) {
    out.array(1).number(refused);
    return;
  }
  if (!is_known) {
    out.nil();
    return;
  }
  // A program that reads the rows of RETURNING may have seen the row id in them.
  const bool has_id = saw_id || (rows > 0 && !reads);
  if (!head.has_columns && !has_id && !saw_changes) {
    out.array(0);
    return;
  }
  const size_t at = std::min(static_cast<size_t>(rows) * kDigestBytes, digests.size());
  out.array(has_id || saw_changes ? 5 : 3);
  out.number(static_cast<int64_t>(rows)).flag(has_ended);
  out.blob(std::string_view(digests).substr(at, kDigestBytes));
  if (!has_id && !saw_changes) return;
  has_id ? out.number(head.last_id) : out.nil();
  saw_changes ? out.number(head.changes) : out.nil();
}

// The first digest in `more` repeats the last one in `digests`.
void Step::add_digests(std::string_view more) {
  digests += more.substr(std::min(kDigestBytes, more.size()));
}

void Steps::add(std::string_view sql, std::string_view parameters, bool reads, uint64_t result,
                const Moment& at) {
  Message rest;
  rest.packed(parameters).number(at.time_ms).number(at.seed);
  Step step;
  step.sql = sql;
  step.rest = rest.take().str();
  step.reads = reads;
  step.result = result;
  steps_.push_back(std::move(step));
}

void Steps::undo_from(size_t first, const Moment& at) {
  add("SAVEPOINT batch", "\x90", true, 0, at);
  std::rotate(steps_.begin() + static_cast<std::ptrdiff_t>(first), steps_.end() - 1, steps_.end());
  add("ROLLBACK TO batch", "\x90", true, 0, at);
  add("RELEASE batch", "\x90", true, 0, at);
}

void Steps::know_all() {
  for (; known_ < steps_.size(); ++known_) {
    steps_[known_].is_known = true;
    known_bytes_ += steps_[known_].size();
    known_packed_bytes_ += packed_bytes_max(known_);
    known_cost_ += static_cast<uint64_t>(1 + steps_[known_].head.changes / kRowsPerStatement);
    has_known_writes_ = has_known_writes_ || !steps_[known_].reads;
  }
}

size_t Steps::packed_bytes_max(size_t step) const {
  const bool repeats = step > 0 && steps_[step].sql == steps_[step - 1].sql;
  return kStepFrameBytesMax + (repeats ? steps_[step].rest.size() : steps_[step].size());
}

bool Steps::has_writes() const {
  return has_known_writes_ ||
         std::any_of(steps_.begin() + static_cast<std::ptrdiff_t>(known_), steps_.end(),
                     [](const Step& step) { return !step.reads; });
}

bool Steps::fit_in_message() const {
  size_t bytes = known_packed_bytes_;
  for (size_t i = known_; i < steps_.size(); ++i) bytes += packed_bytes_max(i);
  return bytes <= kMessageBytesMax;
}

size_t Steps::chunk_end(size_t first) const {
  size_t bytes = steps_[first].size(), end = first + 1;
  for (int64_t ms = steps_[first].took_ms; end < steps_.size(); ++end)
    if ((bytes += packed_bytes_max(end)) > kChunkBytes || (ms += steps_[end].took_ms) > kChunkMs)
      break;
  return end;
}

// A binary search: result numbers increase, but steps with number 0 lie between them.
Step* Steps::find(uint64_t result) {
  for (size_t low = 0, high = steps_.size(); low < high;) {
    const size_t middle = low + (high - low) / 2;
    size_t at = middle;
    while (at < high && steps_[at].result == 0) ++at;
    if (at == high || steps_[at].result > result)
      high = middle;
    else if (steps_[at].result < result)
      low = at + 1;
    else
      return &steps_[at];
  }
  return nullptr;
}

void Steps::saw_id(Step& step) {
  Step* writer = &step;
  while (writer->reads && writer != steps_.data()) --writer;
  if (writer->reads) writer = &step;  // the id predates the transaction
  if (!writer->saw_id && writer->rows == 0) writer->head.last_id = step.head.last_id;
  writer->saw_id = true;
}

void Steps::forget_unread_ids() {
  std::map<std::string, bool> is_read;  // by table, from the current step on
  for (const Step& step : steps_)
    if (step.ids.first != 0) is_read.try_emplace(step.ids.table);
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
    if (step->rows > 0 || step->saw_id)
      for (auto& [table, read] : is_read)
        read = read || table == step->ids.table || mentions(step->sql, "last_insert_rowid") ||
               (step->ids.first == 0 && (step->saw_id || mentions(step->sql, folded(table))));
    if (step->ids.first != 0 && !is_read[step->ids.table]) step->ids = {};
  }
}

bool Steps::has_ids() const {
  return std::any_of(steps_.begin(), steps_.end(),
                     [](const Step& step) { return step.ids.first != 0; });
}

void Steps::pack(Message& out, size_t first, size_t end) const {
  out.array(end - first);
  for (size_t i = first; i < end; ++i) {
    const Step& step = steps_[i];
    out.array(step.ids.first != 0 ? 6 : 5);
    if (i > first && step.sql == steps_[i - 1].sql)
      out.nil();
    else
      out.text(step.sql);
    out.packed(step.rest);
    step.pack_seen(out);
    if (step.ids.first != 0) out.number(step.ids.first);
  }
}

void Steps::pack_next_part(Message& out, const Step& step) const {
  const size_t rows = std::max<size_t>(step.digests.size() / kDigestBytes, 1) - 1;
  out.array(3).number(&step - steps_.data()).number(static_cast<int64_t>(rows));
  out.blob(rows == 0 ? "" : std::string_view(step.digests).substr(rows * kDigestBytes));
}

}  // namespace raftcs::sql
