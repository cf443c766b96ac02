// index_builds.hpp: the progress of index builds. An index is an element of `indexes`, in the
// status of a service or in the listing of its tables.
#pragma once

#include <map>
#include <string>

#include "cli/context.hpp"

namespace tools {

Json indexes_in(const Json& service_or_listing);
Json indexes_of_service(const Json& status, const std::string& service);

// Returns null if there is none.
const Json* find_index(const Json& indexes, const char* declared_by, const char* state);

// "index by_name of service jobs is building: 2000 of 8000 rows (25 %)"
std::string describe_index_state(const std::string& service, const Json& index);
// A line for each index that is not ready.
std::string describe_index_builds(const std::string& service, const Json& indexes,
                                  const char* line_start = "");

// Reports on stderr when a build starts or ends, and its progress every few seconds.
class BuildReporter {
 public:
  explicit BuildReporter(std::string service) : service_(std::move(service)) {}

  bool update(const Json& indexes);  // true: a build has made progress since the last call

 private:
  struct Seen {
    std::string state;
    uint64_t rows_done = 0;
    int64_t printed_ms = 0;
  };

  std::string service_;
  std::map<std::string, Seen> seen_;
  bool is_first_ = true;
};

}  // namespace tools
