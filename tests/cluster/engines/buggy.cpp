// buggy.cpp: a counter with its own directory, whose commands and queries have bugs on request.
//
// Every command adds 1 after it has replied with the new count. The setting `folder` names a
// directory in which the counter leaves traces for the test. A file `begin`, `checkpoint` or
// `write` there makes that function crash.
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

#include "raftcs_plugin.hpp"

namespace {

class Buggy : public raftcs_sm::DirectoryMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.buggy", .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_QUERY};

  void begin() override {
    crash_if_told("begin");
    uint64_t count = 0;
    std::ifstream(std::string(directory()) + "/count") >> count;
    count_ = count;
  }
  void checkpoint(const std::string& target) override {
    crash_if_told("checkpoint");
    std::ofstream(target + "/count") << count_.load();
  }

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (command.data == "crash" && !std::filesystem::exists(folder() / "corrected"))
      std::raise(SIGKILL);  // leaves no core file
    if (command.data == "throw") throw std::runtime_error("the command has a bug");
    answer.reply(
        0, command.data == "large" ? std::string((16 << 20) + 1, 'x') : std::to_string(count_ + 1));
    ++count_;
  }

  // "throw" and "wait" each add a byte to the file of their name. "wait" returns once there is a
  // file "go".
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    if (query.data == "throw" || query.data == "wait")
      std::ofstream(folder() / query.data, std::ios::app) << '.';
    if (query.data == "throw") throw std::runtime_error("the query has a bug");
    while (query.data == "wait" && !std::filesystem::exists(folder() / "go"))
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    answer.reply(0, std::to_string(count_));
  }

 protected:
  std::filesystem::path folder() { return setting("folder").value_or(""); }
  void crash_if_told(const char* file) {
    if (std::filesystem::exists(folder() / file)) std::raise(SIGKILL);
  }

  std::atomic<uint64_t> count_{0};
};

class BuggyConcurrent : public Buggy {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.concurrent",
      .flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_SNAPSHOT};

  std::unique_ptr<Checkpoint> begin_checkpoint() override {
    struct Count : Checkpoint {
      Count(BuggyConcurrent& of, uint64_t count) : engine(of), value(count) {}
      void write(const std::string& target) override {
        engine.crash_if_told("write");
        std::ofstream(target + "/count") << value;
      }
      BuggyConcurrent& engine;
      uint64_t value;
    };
    return std::make_unique<Count>(*this, count_);
  }
};

}  // namespace

RAFTCS_PLUGIN("buggy", "1.0.0", "raftcs", "MIT", Buggy, BuggyConcurrent)
