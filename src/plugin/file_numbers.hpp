// file_numbers.hpp: the numbers by which a plugin refers to its state files.
//
// A number stays with its name until the instance is destroyed, also while no such file exists. So
// a plugin that keeps the number of a removed file never reaches another file, although the store
// reuses the slot. The numbers exist only in memory.
//
// Threads: any. An instance shares its numbers with its readers.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace raftcs::plugin {

class FileNumbers {
 public:
  uint32_t number_of(const std::string& name) {
    const std::lock_guard lock(mutex_);
    const auto [known, is_new] = numbers_.try_emplace(name, static_cast<uint32_t>(names_.size()));
    if (is_new) names_.push_back(&known->first);
    return known->second;
  }

  // Returns null if the number was never given out. The name lives as long as this object.
  const std::string* name_of(uint32_t number) const {
    const std::lock_guard lock(mutex_);
    return number < names_.size() ? names_[number] : nullptr;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, uint32_t> numbers_;
  std::vector<const std::string*> names_;  // by number
};

}  // namespace raftcs::plugin
