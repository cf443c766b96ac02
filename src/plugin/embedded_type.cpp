// embedded_type.cpp: see embedded_type.hpp.
#include "plugin/embedded_type.hpp"

#include <dlfcn.h>
#include <sys/auxv.h>

#include <filesystem>

#include "raftcs.h"

namespace raftcs::plugin {

std::string executable_path() {
  std::error_code error;
  const std::filesystem::path link = std::filesystem::read_symlink("/proc/self/exe", error);
  if (!error) return link;
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  const auto* started_as = reinterpret_cast<const char*>(getauxval(AT_EXECFN));
  return std::filesystem::canonical(started_as != nullptr ? started_as : "", error);
}

// For the executable, dli_fname is argv[0], which is not a path after a search of PATH.
CodeFile code_file_of(const EmbeddedType& embedded) {
  std::error_code error;
  std::string executable = "/proc/self/exe";  // still the running file after a deployment
  if (!std::filesystem::exists(executable, error)) executable = executable_path();
  if (!embedded.program.empty()) return {executable, embedded.program};
  Dl_info code{};
  Dl_info program{};
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  dladdr(reinterpret_cast<void*>(getauxval(AT_ENTRY)), &program);
  if (dladdr(reinterpret_cast<void*>(embedded.type->apply), &code) != 0 &&
      code.dli_fbase != program.dli_fbase) {
    const std::filesystem::path library = code.dli_fname;
    return {library, library.filename()};
  }
  return {executable, std::filesystem::path(executable_path()).filename()};
}

std::string context_extension_of(const EmbeddedType& embedded) {
  return std::string(RAFTCS_CONTEXT_EXTENSION) + embedded.type->id;
}

}  // namespace raftcs::plugin
