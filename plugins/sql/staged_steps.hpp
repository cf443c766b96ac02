// staged_steps.hpp: the steps of a transaction that does not fit in one command. They belong to the
// holder of the write lock, and wait in the state file "staged" for its commit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftcs_plugin.hpp"

namespace sql {

class StagedSteps {
 public:
  explicit StagedSteps(const raftcs_sm::Files& files) : files_(files) {}

  uint64_t count() {
    const auto file = files_.find(kFile);
    return file ? number_at(*file, 0) : 0;
  }
  uint64_t bytes() {
    const auto file = files_.find(kFile);
    return file ? file->size() : 0;
  }
  // `packed`: an array of so many steps.
  void add(std::string_view packed, uint64_t steps) {
    raftcs_sm::File file = files_.open(kFile);
    put_number(&file, 0, number_at(file, 0) + steps);
    put_number(&file, file.size(), packed.size());
    file.write(file.size(), packed);
  }
  template <class F>
  void for_each_array(F&& use) {
    const auto file = files_.find(kFile);
    for (uint64_t at = kNumberBytes; file && at < file->size();) {
      const std::string packed = file->read(at + kNumberBytes, number_at(*file, at));
      at += kNumberBytes + packed.size();
      use(packed);
    }
  }
  void clear() {
    if (auto file = files_.find(kFile)) file->remove();
  }

 private:
  static constexpr char kFile[] = "staged";
  static constexpr size_t kNumberBytes = sizeof(uint64_t);

  static uint64_t number_at(const raftcs_sm::File& file, uint64_t at) {
    uint64_t number = 0;
    file.read(at, &number, kNumberBytes);
    return number;
  }
  static void put_number(raftcs_sm::File* file, uint64_t at, uint64_t number) {
    file->write(at, {reinterpret_cast<const char*>(&number), kNumberBytes});
  }

  raftcs_sm::Files files_;
};

}  // namespace sql
