// held_copy.cpp: a counter with its own directory, whose concurrent checkpoints a test can steer.
//
// The setting `folder` names a directory. A checkpoint removes the file "fail" there, and fails.
// Otherwise it creates "begun-N" for the count N, and then waits while there is "hold".
#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "raftcs_plugin.hpp"

namespace {

class HeldCopy : public raftcs_sm::DirectoryMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.held", .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_SNAPSHOT};

  void begin() override { std::ifstream(std::string(directory()) + "/count") >> count_; }
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(++count_));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, std::to_string(count_));
  }
  std::unique_ptr<Checkpoint> begin_checkpoint() override {
    auto copy = std::make_unique<Copy>();
    copy->folder = setting("folder").value_or("");
    copy->count = std::to_string(count_);
    return copy;
  }

 private:
  struct Copy : Checkpoint {
    void write(const std::string& target) override {
      if (std::filesystem::remove(folder / "fail"))
        throw raftcs_sm::Error(RAFTCS_ERR_IO, "the copy was told to fail");
      std::ofstream(folder / ("begun-" + count)).close();
      while (std::filesystem::exists(folder / "hold"))
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
      std::ofstream(target + "/count") << count;
    }
    std::filesystem::path folder;
    std::string count;
  };

  uint64_t count_ = 0;
};

}  // namespace

RAFTCS_PLUGIN("held", "1.0.0", "raftcs", "MIT", HeldCopy)
