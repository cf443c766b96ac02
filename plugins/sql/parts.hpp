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

// Runs the last statement of a query, and splits its rows from `first` on into replies. Each reply
// begins with `before`.
std::vector<Part> result_in_parts(Engine& engine, std::string_view sql, Unpacker* parameters,
                                  int64_t first, uint32_t version, const Packer& before);

class Parts {
 public:
  // `query`: all that its result depends on.
  void keep(std::string query, uint32_t version, std::vector<Part> parts, int64_t now_ns);
  // Returns the reply that starts at this row, or NULL. Earlier parts are no longer needed.
  const std::string* find(std::string_view query, int64_t version, int64_t row, int64_t now_ns);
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
  std::list<Result> results_;  // most recently used first
};

}  // namespace sql
