// rotating.hpp: state machines that go through many state files, or write one when they start.
#pragma once

#include <cstdlib>
#include <string>

#include "raftcs_plugin.hpp"

namespace raftcs::test {

// The command "N" creates N numbered files and keeps the last two. The command "fill" creates files
// and keeps them all. The first replies how many files were refused, the second how many were not.
class Rotating : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.rotating", .flags = RAFTCS_SM_ON_DISK};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    raftcs_sm::File next = files().open("next");  // its size is the next number
    uint64_t count = 0;
    if (command.data == "fill") {
      while (create("kept-" + std::to_string(count))) ++count;
      return answer.reply(0, std::to_string(count));
    }
    for (int left = std::atoi(std::string(command.data).c_str()); left > 0; --left) {
      const uint64_t number = next.size();
      next.truncate(number + 1);
      if (create(name_of(number)))
        files().open(name_of(number).c_str()).write(0, name_of(number));
      else
        ++count;
      if (auto old = files().find(name_of(number - 2).c_str())) old->remove();
    }
    answer.reply(0, std::to_string(count));
  }
  // Replies with the contents of the newest numbered file.
  void query(const raftcs_sm::Query& /*query*/, raftcs_sm::Answer& answer) override {
    const auto newest = files().find(name_of(files().open("next").size() - 1).c_str());
    answer.reply(0, newest ? newest->read(0, newest->size()) : "");
  }

 private:
  static std::string name_of(uint64_t number) { return "log-" + std::to_string(number); }
  bool create(const std::string& name) {
    uint32_t file = 0;
    return files().c()->open(files().c(), name.c_str(), 1, &file) == RAFTCS_OK;
  }
};

// Wrong: each start changes a file.
class CountsStarts : public Rotating {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.starts", .flags = RAFTCS_SM_ON_DISK};
  void begin() override {
    raftcs_sm::File starts = files().open("starts");
    starts.write(starts.size(), "x");
  }
};

}  // namespace raftcs::test
