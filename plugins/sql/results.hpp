// results.hpp: encodes results and errors as MessagePack (README.md).
#pragma once

#include <string>
#include <string_view>

#include "engine.hpp"

namespace sql {

enum AppCode : int32_t {
  kDone = 0,
  kRefused = 1,
  kConflict = 2,
  kChanged = 3,
  kMalformed = 4,
  kTooLarge = 5,
  kTooMuchWork = 6,
  kForgotten = 7,
  kLost = 8,
  kRunning = 9,
};

// Ends a command or query with this answer. Nothing has changed then.
struct Refusal {
  AppCode code;
  std::string reply;
};
Refusal refusal(AppCode code, std::string_view message);
Refusal refusal(AppCode code, int64_t at);  // of this statement or step

// An 8-byte hash of what a client has read: the columns, then each row. Commands contain these
// digests, so the algorithm must not change.
class Digest {
 public:
  explicit Digest(const Prepared& one);
  void add(std::string_view packed_row);
  std::string bytes() const;

 private:
  uint64_t hash_;
};

constexpr size_t kResultBytesMax = 15 << 20;  // of a query
constexpr size_t kResultPartBytes = 8 << 20;  // of one that comes in parts, about
// Throws a refusal if the reply has become too large.
void check_size(size_t reply_bytes, size_t bytes_max);

// The text of a statement; nil: the same as before, which is `last`.
std::string_view read_sql(Unpacker* in, std::string_view last);

// A lower bound on what pack_row() adds. It copies nothing, so call it first: a row may be huge.
size_t least_row_bytes(const Prepared& one);
void pack_row(const Prepared& one, Packer* out);

// The beginning of a result, [columns.
void add_head(const Prepared& one, Packer* out);

// Runs a statement and adds [columns, rows, changes, last_id]. `digests`: of all rows, or NULL.
void add_result(Engine& engine, std::string_view sql, Unpacker* parameters, size_t bytes_max,
                Packer* out, std::string* digests = nullptr);

}  // namespace sql
