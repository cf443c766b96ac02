// steps.hpp: a transaction's statements, and which of their results the program has read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"

namespace raftcs::sql {

constexpr size_t kDigestBytes = 8;

// What 'now' and random() are for a statement, so that they are the same on all members.
struct Moment {
  int64_t time_ms = 0;  // since 1970
  int64_t seed = 0;
};

// MessagePack of parts, some of them packed already.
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
  // What is packed already, with each number and length in its shortest form: so the same values
  // are the same bytes, whichever language has packed them.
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
  std::string more;  // packed; "": this is all
};
// Reads past it. What is wrong with it `in` knows.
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
  bool reads = false;     // a query
  uint64_t result = 0;    // its number; 0: nobody has asked for it
  bool is_known = false;  // the service has answered
  int64_t refused = 0;    // with this code
  // What the service has said of it, and what the program has looked at.
  ResultHead head;
  std::string digests;
  uint64_t rows = 0;
  bool has_ended = false;
  bool saw_id = false;
  bool saw_changes = false;
  StepIds ids;
  int64_t took_ms = 0;  // to try it, in a large transaction

  size_t size() const { return sql.size() + rest.size(); }
  void pack_seen(Message& out) const;
  void add_digests(std::string_view more);  // of a further part
};

class Steps {
 public:
  void add(std::string_view sql, std::string_view parameters, bool reads, uint64_t result,
           const Moment& at);
  // Forgets those from `count` on, which nobody knows yet.
  void cut(size_t count) {
    steps_.erase(steps_.begin() + static_cast<std::ptrdiff_t>(count), steps_.end());
  }
  // Rolls back the steps from `first` on, which are not known yet. They stay in the list, within a
  // savepoint, so that COMMIT still checks an error that the program has seen.
  void undo_from(size_t first, const Moment& at);

  size_t size() const { return steps_.size(); }
  // How many the service has tried: the first ones.
  size_t known() const { return known_; }
  void know_all();
  Step& operator[](size_t i) { return steps_[i]; }
  const Step& operator[](size_t i) const { return steps_[i]; }
  Step* find(uint64_t result);
  // The program has looked at last_insert_rowid() as it was after this step. The number is that of
  // the last one before that inserts; until somebody has seen it, each attempt may give another.
  void saw_id(Step& step);
  // Lets rows take the next free id at COMMIT, as in SQLite, unless the program may have read their
  // id or a later one of the same table.
  void forget_unread_ids();
  bool has_ids() const;

  // Those from `first` to, without, `end`, as an array.
  void pack(Message& out, size_t first, size_t end) const;
  // Where the next part of this one's result begins: behind the rows that have come.
  void pack_next_part(Message& out, const Step& step) const;

  bool has_writes() const;
  // With the default limits.payload_bytes, whatever the program will look at.
  bool fit_in_message() const;
  // Where a message with the steps from `first` on ends, so that it is neither large nor slow.
  size_t chunk_end(size_t first) const;
  // Of running the known steps again, in simple statements.
  uint64_t cost() const { return known_cost_; }

  // Sending all steps each time would be the square of them, so a member is asked to go on after
  // those that it has; the less often, the more often it has them no more.
  bool are_kept() const { return known_bytes_ >= kept_from_; }
  void were_forgotten() { kept_from_ = 2 * known_bytes_; }

 private:
  static constexpr size_t kKeptFrom = 4096;  // bytes of earlier steps: fewer are sent again

  size_t packed_bytes_max(size_t step) const;

  std::vector<Step> steps_;
  size_t known_ = 0;
  size_t known_bytes_ = 0;
  size_t known_packed_bytes_ = 0;
  uint64_t known_cost_ = 0;
  bool has_known_writes_ = false;
  size_t kept_from_ = kKeptFrom;
};

}  // namespace raftcs::sql
