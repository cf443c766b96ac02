// steps.hpp: interactive optimistic transactions. Statements first run as trial steps in queries,
// then again as one command, which commits if the results that the client read are unchanged
// ("Transactions with results in between" in README.md).
#pragma once

#include <optional>
#include <vector>

#include "results.hpp"
#include "row_numbers.hpp"

namespace sql {

// What the program has read of a step's result.
struct Seen {
  bool is_new = true;           // the step runs for the first time
  std::optional<int64_t> code;  // the error code, if the step was refused
  int64_t rows = 0;
  bool end = false;         // it has read past the last row
  std::string_view digest;  // of the rows; empty: it has not looked at all
  std::optional<int64_t> last_id, changes;
};

struct Step {
  std::string_view sql;
  std::optional<Unpacker> parameters;  // begins with them
  std::optional<int64_t> time_ms, seed;
  std::string_view name;  // of the client's connection, which is part of the seed
  Seen seen;
  std::optional<int64_t> first_id;  // of its new rows
};

std::vector<Step> read_steps(Unpacker* in, uint32_t apply_version);
void set_time_and_seed(Engine& engine, const Step& step);

// Runs a step again. Throws a conflict if the client would have read something else. `program`: the
// client during a trial, or NULL in a commit.
void repeat(Engine& engine, const Step& step, int64_t at, const Program* program);
// Runs a new step and adds [result, digests], or [result, digests, ids].
void try_new(Engine& engine, const Step& step, const Program& program, size_t bytes_max,
             Packer* out);

// Where a part of a step's large result begins.
struct PartFrom {
  size_t step = 0;
  int64_t row = 0;
  std::string_view digest;  // of the rows before it, which the program has; empty: there are none
};
PartFrom read_part_from(Unpacker* in, size_t steps);
// Runs a read-only step, and adds [part of its result, digests]. Throws a conflict if the earlier
// rows have changed.
void try_part(Engine& engine, const Step& step, const PartFrom& from, Packer* out);

}  // namespace sql
