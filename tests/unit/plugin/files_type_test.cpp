// files_type_test.cpp: a state machine with its state in files, as a host runs it.
#include "plugin/files_type.hpp"

#include <gtest/gtest.h>

#include <array>
#include <set>
#include <string>

#include "checkpoints/home.hpp"
#include "plugin/registry.hpp"
#include "raftcs_plugin.hpp"
#include "rsm/ops.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

// Appends each command to a file, and counts in memory.
class Notes final : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.notes",
                                         .flags = RAFTCS_SM_ON_DISK,
                                         .snapshot_version_write = 2,
                                         .leaps = true};

  void begin() override { at_begin_ = files().open("notes").size(); }
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    raftcs_sm::File notes = files().open("notes");
    notes.write(notes.size(), command.data);
    if (command.data == "undo") files().undo();
    if (command.data == "lose") (void)files().open("other").read(0, 10);
    ++count_;
    answer.reply(0, notes.read(0, 100));
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    raftcs_sm::File notes = files().open("notes");
    notes.write(notes.size(), query.data);
    if (query.data == "throws") throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "as it was asked");
    answer.reply(static_cast<int32_t>(at_begin_), notes.read(0, 100));
  }
  void leap(const raftcs_sm::Leap& to) override {
    files().open("notes").write(0, "above " + std::to_string(to.index));
  }
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    struct Count final : raftcs_sm::Snapshot {
      uint64_t count = 0;
      void write(raftcs_sm::Writer& out) override { out.u64(count); }
    };
    auto count = std::make_unique<Count>();
    count->count = count_;
    return count;
  }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    count_ = in.u64();
    in.end();
  }

 private:
  uint64_t count_ = 0, at_begin_ = 0;
};

class Host final : public rsm::TypeSource {
 public:
  Host() {
    host_.struct_size = sizeof host_;
    host_.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
    host_.ctx = this;
    host_.log = [](const raftcs_host_t*, int32_t, const char*, size_t) {};
    host_.extension = [](const raftcs_host_t* h, const char* id) -> const void* {
      Host& host = *static_cast<Host*>(h->ctx);
      return host.home && std::string_view(id) == files::kHomeExtension ? &*host.home : nullptr;
    };
    install(raftcs_sm::type_of<Notes>());
  }
  void install(const raftcs_sm_type_t* type) { EXPECT_TRUE(registry_.register_type(type).is_ok()); }
  const raftcs_sm_type_t* find(const std::string& id) override { return registry_.find(id); }
  const raftcs_host_t* host() override { return &host_; }
  void give_disk(sim::SimDisk& disk) {
    home.emplace();
    home->fs = &disk;
    home->where = {"/data", "files-1-"};
  }

  std::optional<files::Home> home;

 private:
  Registry registry_{nullptr};
  raftcs_host_t host_{};
};

struct Replica {
  explicit Replica(Host& host) : machine(host, {}) {}
  Status apply(const std::string& text) {
    rsm::OpsWriter ops;
    Uuid id;
    id.bytes[0] = 1;
    if (index == 0) ops.add(rsm::RaiseLevel{level});
    if (index == 0) ops.add(rsm::CreateService{"s", type});
    if (index == 0) ops.add(rsm::CreateSession{id, id, 1000, {}});
    if (!text.empty())
      ops.add_command(SessionNum(1), RequestId(++request), RequestId(1), ServiceNum(1),
                      reinterpret_cast<const uint8_t*>(text.data()), text.size());
    out.clear();
    return machine.apply({Index(++index), Term(1), raft::EntryType::ops, LogTime{5}, ops.take()},
                         &out);
  }
  std::string ask(const std::string& text) {
    const rsm::QueryResult result = machine.query(ServiceNum(1), SessionNum(1), Bytes::copy(text));
    return result.status.is_ok() ? std::to_string(result.app_code) + " " + result.data.str()
                                 : result.status.text();
  }
  std::string save() {
    std::string bytes;
    const auto snapshot = machine.begin_snapshot();
    EXPECT_TRUE(snapshot) << snapshot.status().text();
    EXPECT_TRUE((*snapshot)->concurrent());
    const Status written = (*snapshot)->write([&](const void* data, size_t size) {
      bytes.append(static_cast<const char*>(data), size);
      return true;
    });
    EXPECT_TRUE(written.is_ok()) << written.text();
    return bytes;
  }
  Status restore(const std::string& bytes) {
    size_t at = 0;
    return machine.restore([&](void* to, size_t size) -> Result<size_t> {
      const size_t n = std::min(size, bytes.size() - at);
      std::memcpy(to, bytes.data() + at, n);
      at += n;
      return n;
    });
  }

  rsm::Machine machine;
  rsm::ApplyOutput out;
  uint64_t index = 0, request = 0;
  std::string type = "org.test.notes";
  uint32_t level = 1;
};

TEST(FilesType, WritesOfAQueryAreDiscarded) {
  Host host;
  Replica one(host);
  ASSERT_TRUE(one.apply("").is_ok());
  ASSERT_TRUE(one.apply("a").is_ok());
  ASSERT_TRUE(one.apply("undo").is_ok());
  ASSERT_TRUE(one.apply("b").is_ok());
  EXPECT_EQ(one.out.replies.at(0).data.str(), "ab");
  EXPECT_EQ(one.ask("?"), "0 ab?");
  EXPECT_NE(one.ask("throws").find("failed in query"), std::string::npos);
  EXPECT_EQ(one.ask(""), "0 ab");
}

TEST(FilesType, ForwardsAnIndexJumpToTheStateMachine) {
  Host host;
  const raftcs_sm_type_t* type = host.find("org.test.notes");
  raftcs_sm_args_t args{};
  args.struct_size = sizeof args;
  args.apply_version = 1;
  args.service = "s";
  void* sm = nullptr;
  ASSERT_EQ(type->create(host.host(), &args, &sm), RAFTCS_OK);
  const auto* functions =
      static_cast<const raftcs_leap_functions_t*>(type->extension(sm, RAFTCS_SM_LEAP_EXTENSION));
  ASSERT_NE(functions, nullptr);
  EXPECT_EQ(type->extension(sm, "org.test.unknown"), nullptr);
  const uint64_t before = type->digest(sm);
  const raftcs_leap_t leap{sizeof leap, 1, 1000};
  EXPECT_EQ(functions->leap(sm, &leap), RAFTCS_OK);
  EXPECT_NE(type->digest(sm), before);
  type->destroy(sm);
}

TEST(FilesType, WithoutADirectoryTheSnapshotContainsTheFiles) {
  Host host;
  Replica one(host), two(host);
  ASSERT_TRUE(one.apply("").is_ok());
  const std::string text(3 * files::kPageBytes + 1, 'x');
  ASSERT_TRUE(one.apply("a").is_ok());
  ASSERT_TRUE(one.apply(text).is_ok());
  const std::string bytes = one.save();
  EXPECT_GT(bytes.size(), text.size());
  const Status restored = two.restore(bytes);
  ASSERT_TRUE(restored.is_ok()) << restored.text();
  EXPECT_EQ(two.machine.digest(), one.machine.digest());
  const std::string size = std::to_string(1 + text.size());  // the files exist when begin() runs
  EXPECT_EQ(two.ask(""), size + one.ask("").substr(1));
}

TEST(FilesType, WithADirectoryTheSnapshotReferencesACheckpoint) {
  sim::SimDisk disk;
  Host host;
  host.give_disk(disk);
  std::string bytes;
  uint64_t digest = 0;
  {
    Replica one(host);
    ASSERT_TRUE(one.apply("").is_ok());
    ASSERT_TRUE(one.apply(std::string(20 * files::kPageBytes, 'x')).is_ok());
    host.home->next = {one.index};
    bytes = one.save();
    digest = one.machine.digest()->value;
    EXPECT_LT(bytes.size(), 1000u);
    ASSERT_TRUE(one.apply("more").is_ok());
  }
  EXPECT_EQ(host.home->at, files::Label{2});
  {
    Replica again(host);
    const Status restored = again.restore(bytes);
    ASSERT_TRUE(restored.is_ok()) << restored.text();
    EXPECT_EQ(again.machine.digest()->value, digest);
    EXPECT_EQ(again.ask("").substr(0, 7), "81920 x");
  }
  host.home->at = {7};
  Replica other(host);
  const Status lost = other.restore(bytes);
  EXPECT_EQ(lost.code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_NE(lost.text().find("are not those of entry 7"), std::string::npos) << lost.text();
  EXPECT_EQ(host.home->lost, files::Lost::absent);
}

TEST(FilesType, ACorruptPageFailsTheCall) {
  sim::SimDisk disk;
  Host host;
  host.give_disk(disk);
  Replica one(host);
  ASSERT_TRUE(one.apply("").is_ok());
  ASSERT_TRUE(one.apply(std::string(files::kPageBytes, 'x')).is_ok());
  host.home->next = {one.index};
  const std::string bytes = one.save();
  ASSERT_TRUE(disk.flip("/data/files-1-layer-1", 5, 1));
  const Status failed = one.apply("a");
  EXPECT_EQ(failed.code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_NE(failed.text().find("page 0 of the file 'notes'"), std::string::npos) << failed.text();
  EXPECT_EQ(host.home->lost, files::Lost::damaged);
}

// A snapshot from before the type had state files reaches its restore() unchanged.
TEST(FilesType, RestoresASnapshotFromBeforeTheTypeHadFiles) {
  Host host;
  const raftcs_sm_type_t* type = host.find("org.test.notes");
  void* sm = nullptr;
  raftcs_sm_args_t args{};
  args.struct_size = sizeof args;
  args.service = "s";
  args.apply_version = 1;
  ASSERT_EQ(type->create(host.host(), &args, &sm), RAFTCS_OK);
  for (const size_t size : {size_t{8}, size_t{3}}) {
    struct Source {
      size_t left;
    } source{size};
    raftcs_reader_t reader{};
    reader.struct_size = sizeof reader;
    reader.ctx = &source;
    reader.read = [](const raftcs_reader_t* r, void* out, size_t most, size_t* n) {
      size_t& left = static_cast<Source*>(r->ctx)->left;
      *n = std::min<size_t>({most, left, 5});
      std::memset(out, 1, *n);
      left -= *n;
      return raftcs_status_t{RAFTCS_OK};
    };
    raftcs_snapshot_info_t info{};
    info.struct_size = sizeof info;
    for (const uint32_t version : {2, 1}) {
      info.snapshot_version = version;
      source.left = size;
      EXPECT_EQ(type->restore(sm, &info, &reader) == RAFTCS_OK, size == 8 && version == 1) << size;
    }
  }
  type->destroy(sm);
}

// Uses the number of a removed file after other files have taken its place.
class KeepsNumbers final : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.numbers", .flags = RAFTCS_SM_ON_DISK};

  void apply(const raftcs_sm::Command&, raftcs_sm::Answer& answer) override {
    const raftcs_files_t* api = files().c();
    std::set<uint32_t> numbers;
    uint32_t first = 0, last = 0;
    for (int n = 0; n < 1100; ++n) {
      EXPECT_TRUE(n == 0 || api->remove(api, last) == RAFTCS_OK);
      ASSERT_EQ(api->open(api, std::to_string(n).c_str(), 1, &last), RAFTCS_OK);
      EXPECT_EQ(api->write(api, last, 0, "new", 3), RAFTCS_OK);
      EXPECT_TRUE(numbers.insert(last).second);
      if (n == 0) first = last;
    }
    raftcs_sm::File removed(api, first);
    EXPECT_EQ(removed.size(), 0u);
    EXPECT_EQ(removed.read(0, 3), "");
    EXPECT_EQ(api->write(api, first, 0, "old", 3), RAFTCS_ERR_NOT_FOUND);
    EXPECT_EQ(api->truncate(api, first, 0), RAFTCS_ERR_NOT_FOUND);
    EXPECT_EQ(api->remove(api, first), RAFTCS_ERR_NOT_FOUND);
    EXPECT_EQ(api->remove(api, UINT32_MAX), RAFTCS_ERR_INVALID_ARGUMENT);
    files().open("0").write(0, "again");
    answer.reply(0, removed.read(0, 5) + " " + files().open("1099").read(0, 5));
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer&) override {}
};

TEST(FilesType, ANumberStaysWithItsName) {
  Host host;
  host.install(raftcs_sm::type_of<KeepsNumbers>());
  Replica one(host);
  one.type = "org.test.numbers";
  one.level = 11;
  ASSERT_TRUE(one.apply("go").is_ok());
  EXPECT_EQ(one.out.replies.at(0).data.str(), "again new");
}

TEST(FilesType, AtMost256TypesHaveStateFiles) {  // kTypesWithFilesMax
  static std::array<raftcs_sm_type_t, 257> types;
  types.fill(*raftcs_sm::type_of<Notes>());
  size_t taken = 0;
  for (const raftcs_sm_type_t& type : types) {
    const auto wrapped = with_files(&type);
    if (wrapped) {
      ++taken;
    } else {
      EXPECT_EQ(wrapped.status().text(),
                "this process already has the maximum of 256 types with state files");
    }
  }
  EXPECT_GE(taken, 250u);  // the other tests have registered some
  EXPECT_LE(taken, 256u);
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
