// parts.hpp: results of queries that are too large for one reply.
//
// The parts after the first are produced in the same run and cached for a while, so that a client
// can keep reading while others change the database. The cache is not needed for correctness:
// without it the query runs again, provided that nothing has changed.
#pragma once

#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "results.hpp"

namespace sql {

struct Part {
  int64_t row = 0;  // its first one
  Packer reply;
};

// Runs the last statement of a query. Each reply begins as `before` does, and has the result from
// one of the rows on. The first one is from `first`.
std::vector<Part> result_in_parts(Engine& engine, std::string_view sql, Unpacker* parameters,
                                  int64_t first, uint32_t version, const Packer& before);

class Parts {
 public:
  // `query`: all that its result depends on.
  void keep(std::string query, uint32_t version, std::vector<Part> parts, int64_t now_ns);
  // The reply from this row on, or NULL. Those before it are not needed any more.
  const std::string* find(std::string_view query, int64_t version, int64_t row, int64_t now_ns);
  // What nobody has asked for lately.
  void forget(int64_t now_ns);

 private:
  struct Result {
    std::string query;
    uint32_t version;
    int64_t time_ns;
    size_t size;
    std::list<Part> parts;
  };
  std::list<Result> results_;  // the last one that was used is the first
};

}  // namespace sql
