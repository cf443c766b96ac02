// library.cpp: see library.hpp.
#include "plugin/library.hpp"

#include <charconv>

#include "rsm/legacy.hpp"

namespace raftcs::plugin {
namespace {

constexpr std::string_view kEnginePrefix = "(engine ";
constexpr std::string_view kBefore = ", before version ";
constexpr std::string_view kFingerprint = " fingerprint ";
constexpr size_t kFingerprintDigits = 8;
constexpr size_t kVersionBytesMax = 256;

}  // namespace

std::string library_of(const Edition& plugin, uint32_t apply_version) {
  if (apply_version > plugin.apply_version_max) return {};
  std::string_view text = plugin.version;
  if (const size_t other = text.find(kBefore); other != std::string_view::npos) {
    const std::string_view older = text.substr(other + kBefore.size());
    uint32_t from = 0;
    (void)std::from_chars(older.data(), older.data() + older.size(), from);
    text = apply_version < from ? older : text.substr(0, other);
  }
  const size_t legacy_at = text.find(rsm::legacy::kEngineVersionPrefix);
  const bool is_legacy = legacy_at != std::string_view::npos;
  const size_t begin = is_legacy ? legacy_at : text.find(kEnginePrefix);
  const size_t end = text.find(')', begin);
  if (begin == std::string_view::npos || end == std::string_view::npos) return {};
  const size_t name = begin + (is_legacy ? 1 : kEnginePrefix.size());
  std::string library(text.substr(name, end - name));
  if ((!is_legacy || apply_version >= rsm::legacy::kFingerprintFrom) &&
      text.substr(end + 1).starts_with(kFingerprint))
    library += text.substr(end + 1, kFingerprint.size() + kFingerprintDigits);
  return library;
}

bool has_fingerprint(std::string_view text) {
  return text.find(kFingerprint) != std::string_view::npos;
}

bool libraries_differ(std::string_view library, std::string_view other) {
  if (library.empty() || other.empty()) return false;
  if (has_fingerprint(library) && has_fingerprint(other)) return library != other;
  return library.substr(0, library.find(kFingerprint)) != other.substr(0, other.find(kFingerprint));
}

bool names_library(std::string_view plugin_version) {
  return plugin_version.size() <= kVersionBytesMax &&
         (plugin_version.find(kEnginePrefix) != std::string_view::npos ||
          plugin_version.find(rsm::legacy::kEngineVersionPrefix) != std::string_view::npos);
}

}  // namespace raftcs::plugin
