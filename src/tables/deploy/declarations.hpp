// declarations.hpp: identifies what code declares, so that an admin can accept its hazards.
//
// A digest cannot do that for embedded or unprotected code, which can change under the same digest.
#pragma once

#include <string>
#include <string_view>

namespace raftcs::tables {

struct Definition;

constexpr std::string_view kDeclarationsPrefix = "decl-";
constexpr size_t kDeclarationsIdBytes = kDeclarationsPrefix.size() + 16;

// It covers the names, former names, positions, types and members in tables, indexes and methods,
// and is the same in every process and cluster. Requires: the code is not bound.
std::string declarations_id(const Definition& code);
bool is_declarations_id(std::string_view text);

}  // namespace raftcs::tables
