// shared_library.hpp: makes a program load the node's libraftcs instead of a copy that it brings.
//
// The library checks arguments, rows and quotas in the worker, so it must be upgraded with the
// node.
#pragma once

#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "raftcs.h"

namespace tools {

// What a native program asks of the dynamic linker. It is empty for any other file.
struct Linkage {
  std::string linker;
  std::vector<std::string> libraries;
  bool has_search_path = false;
};

template <class T>
std::vector<T> read_array(int file, uint64_t offset, uint64_t count) {
  constexpr uint64_t kCountMax = 4096;
  std::vector<T> items(std::min(count, kCountMax));
  const ssize_t size =
      ::pread(file, items.data(), items.size() * sizeof(T), static_cast<off_t>(offset));
  items.resize(size < 0 ? 0 : static_cast<size_t>(size) / sizeof(T));
  return items;
}

inline std::string read_string(int file, uint64_t offset) {
  const std::vector<char> bytes = read_array<char>(file, offset, 256);
  return {bytes.begin(), std::find(bytes.begin(), bytes.end(), '\0')};
}

inline Linkage linkage_of(int file) {
  const auto header = read_array<ElfW(Ehdr)>(file, 0, 1);
  if (header.empty() || std::memcmp(header[0].e_ident, ELFMAG, SELFMAG) != 0) return {};
  const auto segments = read_array<ElfW(Phdr)>(file, header[0].e_phoff, header[0].e_phnum);
  Linkage linkage;
  std::vector<ElfW(Dyn)> entries;
  for (const auto& segment : segments) {
    if (segment.p_type == PT_INTERP) linkage.linker = read_string(file, segment.p_offset);
    if (segment.p_type == PT_DYNAMIC)
      entries = read_array<ElfW(Dyn)>(file, segment.p_offset, segment.p_filesz / sizeof entries[0]);
  }
  uint64_t strings = 0;
  for (const auto& entry : entries)
    for (const auto& segment : segments)
      if (entry.d_tag == DT_STRTAB && segment.p_type == PT_LOAD &&
          entry.d_un.d_ptr - segment.p_vaddr < segment.p_filesz)
        strings = entry.d_un.d_ptr - segment.p_vaddr + segment.p_offset;
  for (const auto& entry : entries) {
    if (entry.d_tag == DT_RPATH || entry.d_tag == DT_RUNPATH) linkage.has_search_path = true;
    if (entry.d_tag == DT_NEEDED)
      linkage.libraries.push_back(read_string(file, strings + entry.d_un.d_val));
  }
  return linkage;
}

// Only preloading overrides an rpath and leaves the program's other libraries alone. But a private
// dynamic linker may not find the library's dependencies, and AddressSanitizer must load first.
inline bool needs_preloading(const Linkage& linkage) {
  const auto links = [&](const std::string& part) {
    return std::any_of(linkage.libraries.begin(), linkage.libraries.end(),
                       [&](const std::string& name) { return name.find(part) != name.npos; });
  };
  return linkage.has_search_path && linkage.linker.starts_with("/lib") && !links("asan") &&
         links("libraftcs.so." + std::to_string(RAFTCS_VERSION_MAJOR));
}

// Sets the environment for the program in `file`. A library that the operator has named wins.
inline void share_library_with(int file) {
  for (const char* sanitizer : {"__asan_init", "__tsan_init"})
    if (::dlsym(RTLD_DEFAULT, sanitizer) != nullptr) return;  // other programs cannot load it
  Dl_info own{};
  if (::dladdr(::dlsym(RTLD_NEXT, "raftcs_version"), &own) == 0) return;
  const char* named = std::getenv("RAFTCS_LIBRARY");
  const std::string library = named != nullptr && *named != '\0' ? named : own.dli_fname;
  ::setenv("RAFTCS_LIBRARY", library.c_str(), 1);  // for Python, Node.js and Java
  const bool has_separator = library.find_first_of(" :") != library.npos;
  if (has_separator || !needs_preloading(linkage_of(file))) return;
  const char* others = std::getenv("LD_PRELOAD");
  ::setenv("LD_PRELOAD", (others != nullptr ? others + (":" + library) : library).c_str(), 1);
}

}  // namespace tools
