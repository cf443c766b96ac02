// plugin_trials.hpp: which plugin files still have to show that they give the same results as those
// of the other members.
//
// A file is on trial from its first start with a data directory. It passes once it has run a
// command and the members' states are equal afterwards. If it has run no command yet, the trial
// continues until its first one. A file in the data directory lists the plugins that have passed,
// each as a hexadecimal number. Without that list, all plugins are on trial again.
//
// Threads: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/strong_id.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

constexpr char kPassedName[] = "passed";

class PluginTrials {
 public:
  // Requires: the directory is locked by the caller.
  PluginTrials(sys::FileSystem& fs, const std::string& directory);

  // Records that the plugin file with this mark (rsm::TypeOrigin; 0 is ignored) holds a state or,
  // with `entry`, runs that entry.
  void runs(uint64_t mark, std::optional<Index> entry);
  void agreed_at(Index index);  // the members' states were equal at this index
  void agreed(uint64_t mark);   // this file's replies matched the log
  bool any() const;
  void save();  // stores the files that have passed; cheap if nothing has changed

 private:
  struct Trial {
    std::optional<Index> first;  // the first entry that it has run
    bool waits = false;
  };
  void pass(uint64_t mark);

  sys::FileSystem& fs_;
  const std::string path_;
  std::set<uint64_t> passed_;
  std::map<uint64_t, Trial> open_;
  bool changed_ = false;
};

}  // namespace raftcs::server
