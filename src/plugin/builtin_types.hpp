// builtin_types.hpp: the built-in state machine types, which a node trusts.
#pragma once

#include <string_view>

namespace raftcs::plugin {

inline bool is_builtin_type(std::string_view type_id) { return type_id.starts_with("org.raftcs."); }

}  // namespace raftcs::plugin
