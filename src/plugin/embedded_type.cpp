// embedded_type.cpp: see embedded_type.hpp.
#include "plugin/embedded_type.hpp"

#include <dlfcn.h>
#include <link.h>

#include <filesystem>

#include "raftcs.h"

namespace raftcs::plugin {

// For the executable, dli_fname is argv[0], which is not a path after a search of PATH.
CodeFile code_file_of(const EmbeddedType& embedded) {
  const std::string executable = "/proc/self/exe";
  if (!embedded.program.empty()) return {executable, embedded.program};
  Dl_info info{};
  void* object = nullptr;
  if (dladdr1(reinterpret_cast<void*>(embedded.type->apply), &info, &object, RTLD_DL_LINKMAP) !=
      0) {
    const std::filesystem::path library = static_cast<const link_map*>(object)->l_name;
    if (!library.empty()) return {library, library.filename()};
  }
  std::error_code error;
  return {executable, std::filesystem::read_symlink(executable, error).filename()};
}

std::string context_extension_of(const EmbeddedType& embedded) {
  return std::string(RAFTCS_CONTEXT_EXTENSION) + embedded.type->id;
}

}  // namespace raftcs::plugin
