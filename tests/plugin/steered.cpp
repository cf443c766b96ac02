// steered.cpp: counts its commands in a state file. A test steers it by making files in the folder
// that RAFTCS_TEST_STEERING names.
#include <unistd.h>

#include <cstdlib>

#include "raftcs_plugin.hpp"

namespace {

bool is_told(const std::string& order) {
  const char* folder = std::getenv("RAFTCS_TEST_STEERING");
  return folder != nullptr && access((folder + ("/" + order)).c_str(), F_OK) == 0;
}

// Is not complete while there is a file "hold-COUNT".
class Held final : public raftcs_sm::Snapshot {
 public:
  explicit Held(uint64_t count) : count_(count) {}
  void write(raftcs_sm::Writer& /*out*/) override {
    while (is_told("hold-" + std::to_string(count_))) usleep(1'000);
  }

 private:
  const uint64_t count_;
};

}  // namespace

class Steered : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.steered",
      .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_CONCURRENT_QUERY};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (is_told("fail")) throw raftcs_sm::Error(RAFTCS_ERR_IO, "the disk is away");
    if (is_told("push")) answer.push(command.session, "news");
    files().open("pages").write(count() * kPageBytes, std::string(kPageBytes, 'x'));
    answer.reply(is_told("other-code") ? 1 : 0,
                 is_told("other-reply") ? "?" : std::to_string(count()));
  }
  void query(const raftcs_sm::Query& /*query*/, raftcs_sm::Answer& answer) override {
    files().open("scratch").write(0, std::string(100 * kPageBytes, 'x'));  // the host undoes it
    answer.reply(0, std::to_string(count()));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<Held>(count());
  }

 private:
  static constexpr uint64_t kPageBytes = 4096;
  uint64_t count() const { return files().open("pages").size() / kPageBytes; }
};
RAFTCS_PLUGIN("steered", "1.0.0", "example.org", "MIT", Steered)
