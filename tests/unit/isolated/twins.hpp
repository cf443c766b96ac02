// twins.hpp: an rsm::Machine whose plugin runs in-process or isolated, so that tests can apply the
// same log to both.
#pragma once

#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "checkpoints/home.hpp"
#include "isolated/loader.hpp"
#include "plugin/host_with.hpp"
#include "plugin/registry.hpp"
#include "rsm/machine.hpp"

namespace raftcs::isolated {

inline std::string built(const std::string& name) {
  return std::string(RAFTCS_BINARY_DIR) + "/" + name;
}

inline std::vector<pid_t> children() {
  std::vector<pid_t> found;
  for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
    std::ifstream in(entry.path() / "stat");
    std::string line;
    if (!std::getline(in, line)) continue;
    std::istringstream rest(line.substr(line.rfind(')') + 1));
    std::string state;
    pid_t parent = 0;
    if (rest >> state >> parent && parent == getpid() && state != "Z")
      found.push_back(std::stoi(entry.path().filename()));
  }
  return found;
}
inline void kill_children() {
  for (const pid_t child : children()) kill(child, SIGKILL);
}

// With a home, as for a decoupled service. Without one, as for an inline service: state files are
// in memory, and an instance recovers from its journal.
class RegistryWithHome final : public plugin::Registry {
 public:
  RegistryWithHome(LogFn log, files::Home* home)
      : Registry(std::move(log)),
        supervised_(Registry::host(), rsm::kSupervisionExtension, home ? &supervision : nullptr),
        with_home_(supervised_.get(), files::kHomeExtension, home) {}
  const raftcs_host_t* host() override { return with_home_.get(); }
  rsm::Supervision supervision;

 private:
  const plugin::HostWith supervised_, with_home_;
};

struct Node {
  explicit Node(const std::string& file, Options options = {}, bool apart = true,
                bool alone = false, files::Home* home = nullptr)
      : loader(std::move(options)),
        registry([this](int, std::string_view line) { log += std::string(line) + "\n"; }, home),
        machine(registry, {}, alone) {
    // raftcs-plugin-host is found there.
    setenv("PATH", (built("bin") + ":/usr/bin:/bin").c_str(), 1);
    if (apart) registry.set_apart(&loader);
    const auto loaded = registry.load_file(file);
    EXPECT_TRUE(loaded.is_ok()) << loaded.status().text();
  }
  Status apply(const std::vector<rsm::Op>& list) {
    rsm::OpsWriter ops;
    for (const auto& op : list) ops.add(op);
    out.clear();
    time_ns += kNsPerSecond / 10;
    return machine.apply(
        {machine.applied().next(), Term(1), raft::EntryType::ops, LogTime{time_ns}, ops.take()},
        &out);
  }
  void begin(const std::string& type, const rsm::Capabilities& capabilities = {}) {
    EXPECT_TRUE(apply({rsm::CreateService{"s", type}}).is_ok());
    for (uint8_t i = 1; i <= 3; ++i) {
      Uuid id;
      id.bytes[0] = i;
      EXPECT_TRUE(apply({rsm::CreateSession{id, id, 1000, capabilities}}).is_ok());
    }
  }
  rsm::Command command(std::string_view payload, uint64_t session = 1) {
    const RequestId id(++next_id);
    return {SessionNum(session), id, id, ServiceNum(1), Bytes::copy(payload)};
  }
  std::string call(std::string_view payload) {
    const Status status = apply({command(payload)});
    return status.is_ok() ? out.replies.at(0).data.str() : status.text();
  }
  static Status write(rsm::Snapshot& snapshot, std::string* bytes) {
    return snapshot.write([&](const void* data, size_t size) {
      bytes->append(static_cast<const char*>(data), size);
      return true;
    });
  }
  // Killing the process loses the snapshot in progress, but no call. Retries `kills_max` times.
  std::string snapshot(int kills_max = 0) {
    std::string bytes;
    for (int i = 0; i <= kills_max; ++i, bytes.clear()) {
      const auto s = machine.begin_snapshot();
      EXPECT_TRUE(s.is_ok()) << s.status().text();
      const Status written = write(**s, &bytes);
      if (written.is_ok()) return bytes;
      EXPECT_NE(written.text().find("wrote an incomplete snapshot"), std::string::npos)
          << written.text();
    }
    ADD_FAILURE() << "no snapshot";
    return bytes;
  }
  Status restore(std::string_view bytes) {
    return machine.restore([&](void* to, size_t size) -> Result<size_t> {
      const size_t n = std::min(size, bytes.size());
      std::memcpy(to, bytes.data(), n);
      bytes.remove_prefix(n);
      return n;
    });
  }

  std::string log;
  Loader loader;
  RegistryWithHome registry;
  rsm::Machine machine;
  rsm::ApplyOutput out;
  int64_t time_ns = 0;
  uint64_t next_id = 0;
};

}  // namespace raftcs::isolated
