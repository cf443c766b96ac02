// library.hpp: the library that decides results of a plugin, as the plugin's version names it:
//
//   1.1.0 (SQLite 3.40.1)
//   1.1.0 (SQLite 3.53.2), before version 3 1.1.0 (SQLite 3.40.1)
//   1.4.0 (SQLite 3.40.1) fingerprint 0123abcd
//
// A fingerprint counts from behaviour version 6 on: earlier versions were released without it.
// Other words in a version say nothing: members whose plugins differ in them run together.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs::plugin {

// A file of a plugin, as others know it.
struct Edition {
  std::string version;
  uint32_t apply_version_max = 0;
};

// "SQLite 3.40.1" or "SQLite 3.40.1 fingerprint 0123abcd". Empty if the plugin names no library or
// lacks this behaviour version.
std::string library_of(const Edition& plugin, uint32_t apply_version);

// Does the version of a plugin name any? What is longer is no version.
bool names_library(std::string_view plugin_version);

bool has_fingerprint(std::string_view text);

// Do both name one, and not the same? Fingerprints are compared only if both have one.
bool are_unlike(std::string_view library, std::string_view other);

}  // namespace raftcs::plugin
