// key_files.hpp: the files that the settings security.* name.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/curve_key.hpp"
#include "base/result.hpp"
#include "config/allow_list.hpp"

namespace raftcs::config {

// Reads a file that must contain exactly one key, and that others may not read.
Result<CurveKey> read_secret_key(const std::string& path);
Result<AllowList> read_allow_list(const std::string& path);
// Refuses a file that others may write. Such a list must grant nothing.
Status check_allow_list_mode(const std::string& path);

// The keys of a list KEY_OR_PATH[,KEY_OR_PATH...], for a program that runs while they are rotated.
// A file may contain several keys, one per line.
class KeyList {
 public:
  static Result<KeyList> read(std::string_view list);
  // A file that is missing or malformed keeps its keys, because it may be in the middle of a
  // change. Returns the errors of such files.
  std::vector<Status> read_again();
  std::vector<CurveKey> keys() const;

 private:
  struct Item {
    std::string path;  // empty: the list has the key itself
    std::vector<CurveKey> keys;
  };

  std::vector<Item> items_;
};

// Creates PATH.key, which only its owner can read, and PATH.pub. Fails if either exists.
Status write_keys(const std::string& path, const CurveKey& public_key, const CurveKey& secret_key);

}  // namespace raftcs::config
