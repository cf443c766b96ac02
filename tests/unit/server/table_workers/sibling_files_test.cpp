// sibling_files_test.cpp: which files beside an executable end the protection of its deployments.
#include "server/table_workers/sibling_files.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace raftcs::test::TEST_FILE {

TEST(SiblingFiles, OnlyDataThatTheExecutableNamesCounts) {
  std::string folder = testing::TempDir() + "siblings-XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  for (const char* name :
       {"app.run", "app.run.bak", "kv.so", "main.go", "old/1.1/a", "conf.d/a", "libraftcs.so.0",
        "a.out", "rates.json", "data/mail.txt", "node_modules/index.js"}) {
    const std::filesystem::path path = folder + "/" + name;
    create_directories(path.parent_path());
    std::ofstream{path};
  }
  const std::string program = folder + "/app.run";
  EXPECT_FALSE(server::named_sibling_file(program, "app.run kv.so main.go data index.js a.json"));
  EXPECT_FALSE(server::named_sibling_file(program, "1.1 conf.d libraftcs.so.0 a.out"));
  EXPECT_EQ(server::named_sibling_file(program, "%s/rates.json"), "rates.json");
  EXPECT_TRUE(server::named_sibling_file(program, "datamail.txt"));
  std::filesystem::remove_all(folder);
}

}  // namespace raftcs::test::TEST_FILE
