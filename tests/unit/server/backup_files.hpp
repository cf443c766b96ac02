// backup_files.hpp: helpers that read a backup as a client does.
#pragma once

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "support/node_harness.hpp"

namespace raftcs::test {

// Decodes the output of to_base64.
inline std::string decoded(const std::string& text) {
  static const std::string digits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string out;
  uint32_t bits = 0;
  int held = 0;
  for (const char c : text) {
    if (c == '=') break;
    bits = bits << 6 | static_cast<uint32_t>(digits.find(c));
    if ((held += 6) >= 8) out += static_cast<char>(bits >> (held -= 8));
  }
  return out;
}

inline void put(sim::SimDisk& disk, const std::string& path, const std::string& bytes) {
  ASSERT_TRUE(disk.make_directories("/kept").is_ok());
  auto file = disk.open(path, sys::OpenMode::create);
  ASSERT_TRUE(file.is_ok()) << file.status().text();
  ASSERT_TRUE((*file)->write_at(0, bytes.data(), bytes.size()).is_ok());
  ASSERT_TRUE((*file)->sync_data().is_ok());
  ASSERT_TRUE(disk.sync_directory("/kept").is_ok());
}

// Reads a whole backup, as a client does.
inline std::string read_backup(NodeHarness& cluster, uint64_t id, const nlohmann::json& begun) {
  std::string bytes = decoded(begun["head"]);
  for (uint64_t at = 0; at < begun["size"];) {
    const server::AdminResult part = cluster.admin(
        id, "backup_read", nlohmann::json{{"index", begun["index"]}, {"offset", at}}.dump());
    EXPECT_TRUE(part.status.is_ok()) << part.status.text();
    if (!part.status.is_ok()) return {};
    const std::string data = decoded(nlohmann::json::parse(part.json)["data"]);
    EXPECT_LE(data.size(), cluster.options(id).bounds.snapshot_chunk_bytes);
    bytes += data;
    at += data.size();
  }
  return bytes;
}

}  // namespace raftcs::test
