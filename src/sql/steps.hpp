// steps.hpp: a transaction's statements, and which of their results the program has read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::sql {

constexpr size_t kDigestBytes = 8;

// The time and the random() seed of a statement, fixed so that all members compute the same.
struct Moment {
  int64_t time_ms = 0;  // since 1970
  int64_t seed = 0;
};

// Builds a MessagePack message from values and from parts that are already packed.
class Message {
 public:
  Message() : out_(buffer_) { buffer_.start(256, 0); }
  Message& array(size_t count) { return out_.pack_array(static_cast<uint32_t>(count)), *this; }
  Message& text(std::string_view text) { return wire::pack_text(out_, text), *this; }
  Message& blob(std::string_view data) {
    return wire::pack_blob(out_, data.data(), data.size()), *this;
  }
  Message& number(int64_t number) { return out_.pack_int64(number), *this; }
  Message& real(double number);
  Message& flag(bool flag) { return flag ? out_.pack_true() : out_.pack_false(), *this; }
  Message& nil() { return out_.pack_nil(), *this; }
  // Appends packed data with each number and length in its shortest form, so that equal values give
  // equal bytes in every client language.
  Message& shortest(std::string_view data);
  Message& packed(std::string_view data) { return buffer_.write(data.data(), data.size()), *this; }
  size_t size() const { return buffer_.size(); }
  Bytes take() { return buffer_.take(0); }

 private:
  wire::OutBuffer buffer_;
  wire::Packer out_;
};

// A result as the service packs it: [columns, rows, changes, last_id, more].
struct ResultHead {
  bool has_columns = false;
  int64_t changes = 0;
  int64_t last_id = 0;
  std::string more;  // the packed position of the next part; "" if the result is complete
};
// Consumes one result. Errors are recorded in `in`.
ResultHead read_result(wire::MsgpackIn& in, const Bytes& data);

// The row ids that the service chose for a step, and that later runs of the step must use.
struct StepIds {
  std::string table;
  int64_t first = 0, count = 0;       // 0: none
  std::optional<int64_t> unreserved;  // the version of the database that the trial saw
};
StepIds read_ids(wire::MsgpackIn& in);

struct Step {
  std::string sql;
  std::string rest;       // its parameters, time and seed, packed
  bool reads = false;     // the statement is read-only
  uint64_t result = 0;    // the result's number; 0: the program does not get the result
  bool is_known = false;  // the service has tried the step
  int64_t refused = 0;    // the error code if the service rejected the step, else 0
  // The service's result, and how much of it the program has read.
  ResultHead head;
  std::string digests;
  uint64_t rows = 0;
  bool has_ended = false;
  bool saw_id = false;
  bool saw_changes = false;
  bool was_repeated = false;  // since its result arrived, perhaps on another database state
  StepIds ids;
  int64_t took_ms = 0;  // duration of the trial run, in a large transaction

  size_t size() const { return sql.size() + rest.size(); }
  void pack_seen(Message& out) const;
  void add_digests(std::string_view more);  // appends those of a further part
};

class Steps {
 public:
  void add(std::string_view sql, std::string_view parameters, bool reads, uint64_t result,
           const Moment& at);
  // Removes the steps from `count` on. Requires: they are not known yet.
  void cut(size_t count) {
    steps_.erase(steps_.begin() + static_cast<std::ptrdiff_t>(count), steps_.end());
  }
  // Rolls back the steps from `first` on, which are not known yet. They stay in the list, within a
  // savepoint, so that COMMIT still checks an error that the program has seen.
  void undo_from(size_t first, const Moment& at);

  // Appends a copy of a known step, so that a trial checks its read set again.
  void add_copy(size_t step) { steps_.push_back(steps_[step]); }
  // Records that a trial runs the known steps again.
  void note_repeat() {
    for (size_t i = 0; i < known_; ++i) steps_[i].was_repeated = true;
  }

  size_t size() const { return steps_.size(); }
  // The number of leading steps that the service has tried.
  size_t known() const { return known_; }
  void know_all();
  Step& operator[](size_t i) { return steps_[i]; }
  const Step& operator[](size_t i) const { return steps_[i]; }
  Step* find(uint64_t result);
  // Records that the program read last_insert_rowid() after this step. The id belongs to the latest
  // step that inserts. Until the program has read it, each trial may assign another.
  void saw_id(Step& step);
  // Lets rows take the next free id at COMMIT, as in SQLite, unless the program may have read their
  // id or a later one of the same table.
  void forget_unread_ids();
  bool has_ids() const;

  // Packs the steps [first, end) as an array.
  void pack(Message& out, size_t first, size_t end) const;
  // Packs the position of the next part of the step's result: after the rows received so far.
  void pack_next_part(Message& out, const Step& step) const;

  bool has_writes() const;
  // True if the steps fit in the default limits.payload_bytes, whatever the program reads.
  bool fit_in_message() const;
  // Where a message with the steps from `first` on ends, so that it is neither large nor slow.
  size_t chunk_end(size_t first) const;
  // The cost of running the known steps again, in units of one simple statement.
  uint64_t cost() const { return known_cost_; }

  // Whether to ask the member to continue after the steps that it has kept. Sending all steps each
  // time has quadratic cost, but a miss costs a round trip. So each miss in a row doubles the
  // number of steps until the next request.
  bool are_kept() const { return known_ >= kept_from_; }
  void were_forgotten() { kept_from_ = known_ + std::exchange(pause_steps_, 2 * pause_steps_); }
  void were_kept() { pause_steps_ = 1; }
  bool are_few() const { return known_bytes_ < kFewBytes; }

 private:
  static constexpr size_t kFewBytes = 4096;

  size_t packed_bytes_max(size_t step) const;

  std::vector<Step> steps_;
  size_t known_ = 0;
  size_t known_bytes_ = 0;
  size_t known_packed_bytes_ = 0;
  uint64_t known_cost_ = 0;
  bool has_known_writes_ = false;
  size_t kept_from_ = 1, pause_steps_ = 1;
};

}  // namespace raftcs::sql
