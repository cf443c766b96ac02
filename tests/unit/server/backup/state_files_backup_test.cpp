// State files in backups, and in a cluster that starts from the data of one member.
#include "server/backup/backup_check.hpp"
#include "server/backup/recovery.hpp"
#include "tests/unit/server/backup_files.hpp"
#include "tests/unit/server/state_files_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr char kFile[] = "/kept/backup";

class FilesBackupTest : public StateFilesTest {
 protected:
  json begin(uint64_t id) {
    const server::AdminResult begun = c().admin(id, "backup");
    EXPECT_TRUE(begun.status.is_ok()) << begun.status.text();
    return json::parse(begun.json, nullptr, false);
  }
  // A new cluster that begins with this backup, and with the same plugins.
  std::unique_ptr<NodeHarness> restored(const std::string& bytes) {
    auto fresh = std::make_unique<NodeHarness>(1, nullptr, types());
    fresh->kill(1);
    fresh->wipe(1);
    put(fresh->disk(1), kFile, bytes);
    fresh->options(1).cluster.clear();
    fresh->options(1).restore = kFile;
    fresh->start(1);
    EXPECT_EQ(fresh->wait_for_leader(), 1u);
    fresh->run(kNsPerSecond);
    return fresh;
  }
};

TEST_F(FilesBackupTest, ABackupIsConsistentWhileTheServiceKeepsWriting) {
  for (int i = 0; i < 4; ++i) {  // so that some pages are merged
    note(12);
    snapshots();
  }
  const uint64_t from = follower();
  ASSERT_TRUE(c().admin(from, "snapshot").status.is_ok());
  const std::string then = notes(c(), from);
  const json begun = begin(from);
  std::string bytes = decoded(begun["head"]);
  for (uint64_t at = 0; at < begun["size"];) {
    c().run(300 * kNsPerSecond);  // kHeldNs: a slow reader
    note(10);                     // checkpoints and merges run during the backup
    snapshots();
    const server::AdminResult part =
        c().admin(from, "backup_read", json{{"index", begun["index"]}, {"offset", at}}.dump());
    ASSERT_TRUE(part.status.is_ok()) << part.status.text();
    const std::string data = decoded(json::parse(part.json)["data"]);
    EXPECT_EQ(json::parse(part.json)["last"], at + data.size() == begun["size"]);
    bytes += data;
    at += data.size();
  }
  sim::SimDisk disk;
  put(disk, kFile, bytes);
  const auto checked = server::check_backup(disk, kFile);
  ASSERT_TRUE(checked) << checked.status().text();
  EXPECT_GT(checked->file.files.bytes, 10 * kNoteBytes);
  EXPECT_EQ(notes(*restored(bytes), 1), then);
}

// The test exports the fixture's file `notes`, which is listed first.
TEST_F(FilesBackupTest, AnExportOfOneServiceIncludesAllEarlierCommands) {
  note(3);
  const uint64_t from = follower();
  const auto ask = [&](const char* verb, const json& args) {
    const server::AdminResult told = c().admin(from, verb, args.dump());
    EXPECT_TRUE(told.status.is_ok()) << told.status.text();
    return json::parse(told.json, nullptr, false);
  };
  const auto files_at = [&](json args) {
    json told = ask("service_files", args);
    for (int i = 0; i < 50 && !told.contains("files"); ++i) {
      EXPECT_GT(told["index"], 0);
      args["index"] = told["index"];
      note(1);  // later commands do not delay the export
      told = ask("service_files", args);
    }
    return told;
  };
  const std::string then = all_;
  const json begun = files_at({{"name", "apart"}});
  ASSERT_TRUE(begun.contains("files")) << begun;
  EXPECT_EQ(files_at({{"name", "apart"}, {"index", begun["index"]}})["index"], begun["index"]);
  const json& first = begun["files"].at(0);
  ASSERT_EQ(first["name"], "notes");
  std::string bytes;
  while (bytes.size() < first["bytes"]) {
    note(10);  // checkpoints and merges run during the export
    snapshots();
    const json part = ask("service_files_read",
                          {{"name", "apart"}, {"index", begun["index"]}, {"offset", bytes.size()}});
    const std::string data = decoded(part["data"]);
    ASSERT_FALSE(data.empty());
    bytes += data;
  }
  std::string texts;
  for (size_t at = 0; at < bytes.size(); at += kNoteBytes)
    texts += bytes.substr(at, bytes.find('.', at) - at) + ";";
  EXPECT_EQ(texts.substr(0, then.size()), then);
  EXPECT_LT(texts.size(), all_.size());
}

TEST_F(FilesBackupTest, AnUnknownServiceOrExportIsNotFound) {
  const auto code = [&](const char* args) {
    return c().admin(follower(), "service_files", args).status.code();
  };
  EXPECT_EQ(code(R"({"name":"nobody"})"), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(code(R"({"name":"apart"})"), RAFTCS_OK);
  EXPECT_EQ(
      c().admin(follower(), "service_files_read", R"({"name":"apart","index":700})").status.code(),
      RAFTCS_ERR_NOT_FOUND);
}

TEST_F(FilesBackupTest, AnAbandonedBackupExpires) {
  note(48);
  const uint64_t from = follower();
  ASSERT_TRUE(c().admin(from, "snapshot").status.is_ok());
  const json begun = begin(from);
  const std::string next = json{{"index", begun["index"]}, {"offset", 0}}.dump();
  EXPECT_TRUE(c().admin(from, "backup_read", next).status.is_ok());
  for (int i = 0; i < 3; ++i) {  // kHeldNs
    c().run(250 * kNsPerSecond);
    note(20);
    snapshots();
  }
  const Status late = c().admin(from, "backup_read", next).status;
  EXPECT_EQ(late.code(), RAFTCS_ERR_BAD_STATE) << late.text();
}

TEST_F(FilesBackupTest, CorruptionOfStateFilesInABackupIsDetected) {
  note(45);
  const uint64_t from = follower();
  ASSERT_TRUE(c().admin(from, "snapshot").status.is_ok());
  const std::string bytes = read_backup(c(), from, begin(from));
  sim::SimDisk disk;
  put(disk, kFile, bytes);
  ASSERT_TRUE(server::check_backup(disk, kFile));
  for (size_t at = 0; at < bytes.size(); at += 997) {
    ASSERT_TRUE(disk.flip(kFile, at, 1));
    ASSERT_EQ(server::check_backup(disk, kFile).status().code(), RAFTCS_ERR_CORRUPT) << at;
    ASSERT_TRUE(disk.flip(kFile, at, 1));
  }
  put(disk, "/kept/cut", bytes.substr(0, bytes.size() - 1));
  EXPECT_EQ(server::check_backup(disk, "/kept/cut").status().code(), RAFTCS_ERR_CORRUPT);
}

TEST_F(FilesBackupTest, ForceNewClusterKeepsTheStateFiles) {
  note(45);
  snapshots();
  note(5);
  c().run(kNsPerSecond);
  const std::string then = notes(c(), 1);
  for (uint64_t id = 1; id <= 3; ++id) c().kill(id);
  SeededRandom random(7);
  const auto forced = server::force_new_cluster(c().disk(1), "/data", random, true);
  ASSERT_TRUE(forced) << forced.status().text();
  c().start(1);
  ASSERT_EQ(c().wait_for_leader(), 1u);
  c().run(kNsPerSecond);
  EXPECT_EQ(notes(c(), 1), then);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
