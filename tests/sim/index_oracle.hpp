// index_oracle.hpp: follows the committed writes of one service, and checks its indexes (T20, T21).
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "rsm/ops.hpp"
#include "tables/rows/index_catalog.hpp"

namespace raftcs::sim {

class IndexOracle {
 public:
  using Hit = std::function<void(const std::string& event)>;

  // Returns what is wrong, or nothing.
  std::string applied(const rsm::Transaction& op, Index index, const Hit& hit);
  uint64_t first_job_at(Index index) const {
    return std::prev(first_jobs_.upper_bound(index))->second;
  }
  bool is_settled() const;  // nothing is being built, and all discarded entries are gone

 private:
  std::string check(const tables::StoredIndex& index) const;
  void note_catalog(tables::IndexCatalog after, bool is_of_command, const Hit& hit);
  uint64_t first_job() const;

  std::string jobs_space_;
  std::map<std::string, std::vector<std::string>>
      jobs_;  // the fields of each key, without its space
  std::set<std::string> entries_;
  tables::IndexCatalog catalog_;
  std::map<Index, uint64_t> first_jobs_{{Index(), 0}};  // as run_view() finds them
};

}  // namespace raftcs::sim
