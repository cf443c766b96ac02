// parts.hpp: results of queries that are too large for one reply.
//
// The parts after the first are produced in the same run and cached for a while, so that a client
// can keep reading while others change the database. The cache is not needed for correctness:
// without it the query runs again (SqlService::run_query).
//
// A program may want only the first rows. So a client can ask for a short first part. The rest is
// then produced only on request, unless it was costly to get that far.
#pragma once

#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "results.hpp"

namespace sql {

struct Part {
  enum class End : uint8_t { cursor, result };

  int64_t row = 0;  // its first one
  Packer reply;
  End end = End::cursor;
};

// Where a result begins or continues.
struct Cursor {
  int64_t version = 0, row = 0;
  std::string_view digest;  // of the rows before `row`, if they were a short first part
  int64_t first_rows = 0;   // how many rows such a part may have; 0: the client wants none
};
// `query` is NULL for a command.
Cursor read_cursor(Unpacker* in, const raftcs_sm::Query* query);

struct Paging {
  std::vector<Part> parts;  // at least one
  bool is_paged = false;    // the first one has a cursor
};
// Runs the last statement of a query, and splits its rows from the cursor on into replies. Each
// reply begins with `before`. Refuses if the earlier rows do not match the cursor's digest.
Paging result_in_parts(Engine& engine, std::string_view sql, Unpacker* parameters,
                       const Cursor& from, uint32_t version, const Packer& before);

// Threads: any.
class Parts {
 public:
  // `query`: all that its result depends on.
  void keep(std::string query, uint32_t version, std::vector<Part> parts, int64_t now_ns);
  // Adds the reply that starts at the cursor, if it is here. Earlier parts are no longer needed.
  std::optional<Part::End> add_part(std::string_view query, const Cursor& from, int64_t now_ns,
                                    Packer* out);
  // Evicts the results that were not read recently.
  void forget(int64_t now_ns);

 private:
  struct Result {
    std::string query;
    uint32_t version;
    int64_t time_ns;
    size_t size;
    std::list<Part> parts;
  };
  std::mutex mutex_;
  std::list<Result> results_;  // most recently used first
};

}  // namespace sql
