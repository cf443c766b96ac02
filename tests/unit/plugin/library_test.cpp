// library_test.cpp: which library a plugin's version names.
#include "plugin/library.hpp"

#include <gtest/gtest.h>

namespace raftcs::plugin::TEST_FILE {
namespace {

std::string library(const std::string& version, uint32_t apply_version = 2, uint32_t max = 3) {
  return std::string(library_of({version, max}, apply_version));
}

TEST(Library, IsNamedInTheVersion) {
  EXPECT_EQ(library("1.1.0 (SQLite 3.40.1)"), "SQLite 3.40.1");
  for (const char* none : {"", "1.1.0", "1.1.0 (build 7)", "SQLite 3.40.1", "1.1.0 (SQLite 3.40.1"})
    EXPECT_EQ(library(none), "") << none;
  EXPECT_EQ(library("1.1.0 (SQLite 3.40.1)", 4), "") << "it does not have this behaviour version";
}

TEST(Library, CanDependOnTheBehaviourVersion) {  // plugins/sql/two_engines.cpp
  const std::string moving = "1.1.0 (SQLite 3.53.2), before version 3 1.0.0 (SQLite 3.40.1)";
  EXPECT_EQ(library(moving, 1), "SQLite 3.40.1");
  EXPECT_EQ(library(moving, 2), "SQLite 3.40.1");
  EXPECT_EQ(library(moving, 3), "SQLite 3.53.2");
}

TEST(Library, HasAFingerprintFromVersion6On) {
  const std::string version = "1.4.0 (SQLite 3.40.1) fingerprint 0123abcd";
  EXPECT_EQ(library(version, 5, 6), "SQLite 3.40.1");
  EXPECT_EQ(library(version, 6, 6), "SQLite 3.40.1 fingerprint 0123abcd");
  EXPECT_TRUE(libraries_differ(library(version, 6, 6), "SQLite 3.40.1 fingerprint 0123abce"));
  EXPECT_FALSE(libraries_differ(library(version, 6, 6), "SQLite 3.40.1"));
  EXPECT_TRUE(libraries_differ(library(version, 6, 6), "SQLite 3.40.11"));
}

TEST(Library, DiffersOnlyIfBothVersionsNameOne) {
  EXPECT_TRUE(libraries_differ("SQLite 3.40.1", "SQLite 3.53.2"));
  EXPECT_FALSE(libraries_differ("SQLite 3.40.1", "SQLite 3.40.1"));
  EXPECT_FALSE(libraries_differ("", "SQLite 3.40.1"));
  EXPECT_FALSE(libraries_differ("SQLite 3.40.1", ""));
}

TEST(Library, OnlyAWellFormedVersionNamesALibrary) {  // kVersionBytesMax
  EXPECT_TRUE(names_library("1.1.0 (SQLite 3.40.1)"));
  EXPECT_FALSE(names_library("1.1.0"));
  EXPECT_FALSE(names_library("1.1.0 (SQLite 3.40.1)" + std::string(300, ' ')));
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
