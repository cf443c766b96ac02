#include "rsm/legacy.hpp"

namespace raftcs::rsm::legacy {

// Not inline: one source could initialise the strings at compile time and another at run time.
const ServiceCapabilities& capabilities(std::string_view type_id) {
  static const ServiceCapabilities none;
  static const ServiceCapabilities implied{
      ServiceCapabilities::kOwnSessions | ServiceCapabilities::kEngine, 1, {"\x93\x00\x05", 3}};
  return type_id == kEngineType ? implied : none;
}

}  // namespace raftcs::rsm::legacy
