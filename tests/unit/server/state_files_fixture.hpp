// state_files_fixture.hpp: three members with a decoupled service that has state files.
#pragma once

#include <gtest/gtest.h>

#include "membership_fixture.hpp"
#include "plugin/files_type.hpp"
#include "raftcs_plugin.hpp"

namespace raftcs::test {

constexpr size_t kNoteBytes = 5000;

// Appends each command to a file as one block, and counts the commands in memory.
class Pages : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.apart", .flags = RAFTCS_SM_ON_DISK};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& answer) override {
    raftcs_sm::File file = files().open("notes");
    std::string block(c.data);
    block.resize(kNoteBytes, '.');
    file.write(file.size(), block);
    if (count_ % 60 == 0) files().open("sometimes").write(0, block);
    answer.reply(0, std::to_string(++count_) + " " + std::to_string(file.size() / kNoteBytes));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    const raftcs_sm::File file = files().open("notes");
    std::string all = std::to_string(count_) + ": ";
    for (uint64_t at = 0; at < file.size(); at += kNoteBytes) {
      const std::string block = file.read(at, kNoteBytes);
      all += block.substr(0, block.find('.')) + ";";
    }
    answer.reply(0, all);
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Count : raftcs_sm::Snapshot {
      uint64_t count = 0;
      void write(raftcs_sm::Writer& out) override { out.u64(count); }
    };
    auto copy = std::make_unique<Count>();
    copy->count = count_;
    return copy;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    count_ = in.u64();
    in.end();
  }

 private:
  uint64_t count_ = 0;
};

class StateFilesTest : public MembershipTest {
 public:
  static NodeHarness::Types types() { return {*plugin::with_files(raftcs_sm::type_of<Pages>())}; }

 protected:
  void SetUp() override {
    cluster_.emplace(
        3,
        [](server::Options& o) {
          o.bounds.apart_work_bytes = 200;
          o.trailing_entries = 5;
          o.bounds.snapshot_chunk_bytes = 40'000;
          o.bounds.trailing_bytes = 100;
        },
        types());
    ASSERT_NE(leader(), 0u);
    c().run(kNsPerSecond);
    connect(leader());
    ASSERT_TRUE(client_->create(1, 7, 600'000));
  }
  void connect(uint64_t id) { client_ = std::make_unique<TestClient>(c(), id); }
  void note(int count, DurationNs every_ns = 50 * kMs, size_t dots = 0) {
    for (int i = 0; i < count; ++i) {
      const std::string text = "n" + std::to_string(++id_);
      client_->send(wire::Request{1, RequestId(id_), RequestId(id_), "apart",
                                  Bytes::copy(text + std::string(dots, '.'))});
      all_ += text + ";";
      c().run(every_ns);
    }
    const auto last = client_->last<wire::Response>();
    ASSERT_TRUE(last && last->id == RequestId(id_));
    EXPECT_EQ(last->result.str(), std::to_string(id_) + " " + std::to_string(id_));
  }
  std::string notes(uint64_t node) { return notes(c(), node); }
  static std::string notes(NodeHarness& cluster, uint64_t node) {
    TestClient client(cluster, node);
    client.send(wire::Query{0, 1, "apart", {}, wire::Consistency::stale});
    cluster.run(50 * kMs);
    const auto found = client.last<wire::QueryResponse>();
    return found ? found->result.str() : "no answer";
  }
  void snapshots() {
    for (uint64_t id = 1; id <= c().size(); ++id)
      if (c().up(id)) c().admin(id, "snapshot", R"({"checkpoint":false})");
  }
  void expect_all_the_same() {
    for (uint64_t id = 1; id <= c().size(); ++id) {
      const std::string expected = std::to_string(id_) + ": " + all_;
      EXPECT_TRUE(c().run_until([&] { return notes(id) == expected; }, 30 * kNsPerSecond))
          << "node " << id << " has " << notes(id) << ": " << status(id)["health"];
    }
  }
  std::vector<std::string> file_names(uint64_t id) {
    std::vector<std::string> names = *c().disk(id).list("/data");
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("files-"); });
    return names;
  }

  std::unique_ptr<TestClient> client_;
  uint64_t id_ = 0;
  std::string all_;
};

}  // namespace raftcs::test
