// embedded_type.hpp: a state machine type that the embedding program registers.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::plugin {

struct EmbeddedType {
  const raftcs_sm_type_t* type = nullptr;
  void* context = nullptr;
  std::string version{};
  std::string program{};  // name of the program that serves it over channels; empty: native code
};

// The path of this process's executable. Without /proc, it is the path that exec was given.
std::string executable_path();

struct CodeFile {
  std::string path;  // for stat
  std::string name;  // for messages
};
// The executable or shared library that implements the type.
CodeFile code_file_of(const EmbeddedType& embedded);

// The host extension that returns the type's context.
std::string context_extension_of(const EmbeddedType& embedded);

}  // namespace raftcs::plugin
