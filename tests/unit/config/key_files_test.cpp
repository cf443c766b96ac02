// key_files_test.cpp: a key pair is written completely or not at all, and an unreadable key is
// reported with a remedy.
#include "config/key_files.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace raftcs::config::TEST_FILE {
namespace {

TEST(KeyFiles, AreWrittenAsAPairOrNotAtAll) {
  const std::string path = testing::TempDir() + "key_files_" + std::to_string(::getpid());
  std::filesystem::create_symlink("nowhere", path + ".pub");  // a dangling link
  EXPECT_FALSE(write_keys(path, {}, {}).is_ok());
  EXPECT_FALSE(std::filesystem::exists(path + ".key"));
  std::filesystem::remove(path + ".pub");
  EXPECT_TRUE(write_keys(path, {}, {}).is_ok());
  EXPECT_EQ(write_keys(path, {}, {}).code(), RAFTCS_ERR_ALREADY_EXISTS);
  EXPECT_TRUE(std::filesystem::remove(path + ".key") && std::filesystem::remove(path + ".pub"));
}

// This happens when root creates a key for a service that runs as another user.
TEST(KeyFiles, AnUnreadableKeyIsReportedWithARemedy) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can be somebody else";
  std::string folder = testing::TempDir() + "key_files_XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  ::chmod(folder.c_str(), 0755);
  const std::string path = folder + "/node";
  ASSERT_TRUE(write_keys(path, {}, {}).is_ok());
  const auto said_to_nobody = [&](const std::string& file) {
    constexpr uid_t kNobody = 65534;
    EXPECT_TRUE(::setegid(kNobody) == 0 && ::seteuid(kNobody) == 0);
    std::string said = read_secret_key(file).status().text();
    EXPECT_TRUE(::seteuid(0) == 0 && ::setegid(0) == 0);
    return said;
  };
  const std::string key = path + ".key";
  EXPECT_EQ(said_to_nobody(key), key + ": the user 'nobody' may not read it. As root: chgrp " +
                                     "nogroup " + key + " && chmod 640 " + key);
  ::chmod(folder.c_str(), 0700);
  EXPECT_NE(said_to_nobody(key).find("may not access a parent directory"), std::string::npos);
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace raftcs::config::TEST_FILE
