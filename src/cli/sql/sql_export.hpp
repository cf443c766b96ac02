// sql_export.hpp: exports a service's database as an SQLite file.
#pragma once

#include <string>

#include "cli/context.hpp"

namespace tools {

struct ExportOptions {
  std::string file;
  bool replaces = false;          // overwrite an existing file
  bool takes_checkpoint = false;  // use the last checkpoint, even if it lacks acknowledged commands
  bool salvages = false;          // export only the readable rows of the last checkpoint
};

// Exports the database at one log index that covers all acknowledged commands. The file gets its
// final name only when it is complete.
int export_service(const Context& context, const std::string& service,
                   const ExportOptions& options);

}  // namespace tools
