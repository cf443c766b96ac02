// library.hpp: parses a plugin's version string for the library that determines its results:
//
//   1.1.0 (engine Lua 5.4.6)
//   1.1.0 (engine Lua 5.4.8), before version 3 1.1.0 (engine Lua 5.4.6)
//   1.4.0 (engine Lua 5.4.6) fingerprint 0123abcd
//
// The rest of the string is ignored, so members whose plugins differ only there can run together.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftcs::plugin {

// Describes a plugin file to other members.
struct Edition {
  std::string version;
  uint32_t apply_version_max = 0;
};

// "Lua 5.4.6" or "Lua 5.4.6 fingerprint 0123abcd". Empty if the plugin names no library or
// lacks this behaviour version.
std::string library_of(const Edition& plugin, uint32_t apply_version);

// Returns whether the version string names a library. An overlong string never does.
bool names_library(std::string_view plugin_version);

bool has_fingerprint(std::string_view text);

// Returns whether both name a library and these differ. Fingerprints are compared only if both have
// one.
bool libraries_differ(std::string_view library, std::string_view other);

}  // namespace raftcs::plugin
