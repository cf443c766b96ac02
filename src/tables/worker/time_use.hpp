// time_use.hpp: which queries of one version of the code have run without ever reading the time.
//
// Their calls need not wait for a log entry that brings the time up to date. If such a call reads
// the time after all, its result is discarded, and the method waits from then on.
#pragma once

#include <map>
#include <string>

#include "tables/types/batch.hpp"

namespace raftcs::tables {

class TimeUse {
 public:
  bool is_ignored_by(std::string_view method) const {
    const auto found = has_read_.find(method);
    return found != has_read_.end() && !found->second;
  }

  // Only a declared method is added, because a caller can send any name.
  void note(std::string_view method, const CallResult& result) {
    if (const auto found = has_read_.find(method); found != has_read_.end())
      found->second = found->second || result.depends_on_time;
    else if (!result.depends_on_time && !result.has_failed && result.app_code < rsm::kNoSuchMethod)
      has_read_.emplace(method, false);
  }

 private:
  std::map<std::string, bool, std::less<>> has_read_;
};

}  // namespace raftcs::tables
