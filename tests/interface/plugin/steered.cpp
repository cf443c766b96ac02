// steered.cpp: counts its commands in a state file. A test steers it by making files in the folder
// that RAFTCS_TEST_STEERING names.
#include <unistd.h>

#include <cstdlib>
#include <fstream>

#include "raftcs_plugin.hpp"

namespace {

std::string path_of(const std::string& name) {
  const char* folder = std::getenv("RAFTCS_TEST_STEERING");
  return folder == nullptr ? "" : folder + ("/" + name);
}

bool is_told(const std::string& order) { return access(path_of(order).c_str(), F_OK) == 0; }

// The file "hangs" shows that a call has reached this point.
void hang_while(const std::string& order) {
  if (is_told(order)) std::ofstream(path_of("hangs")).flush();
  while (is_told(order)) usleep(1'000);
}

// The snapshot does not complete while a file "hold-COUNT" exists.
class Held final : public raftcs_sm::Snapshot {
 public:
  explicit Held(uint64_t count) : count_(count) {}
  void write(raftcs_sm::Writer& /*out*/) override { hang_while("hold-" + std::to_string(count_)); }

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
    if (command.data == "hang") hang_while("hang");
    if (is_told("fail")) throw raftcs_sm::Error(RAFTCS_ERR_IO, "the disk is away");
    if (is_told("push")) answer.push(command.session, "news");
    files().open("pages").write(count() * kPageBytes, std::string(kPageBytes, 'x'));
    answer.reply(is_told("other-code") ? 1 : 0,
                 is_told("other-reply") ? "?" : std::to_string(count()));
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    if (query.data == "crash") std::abort();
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
