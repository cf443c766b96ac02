// import_table.hpp: redirects the calls that one shared library makes to a function of another.
//
// Unlike a symbol that overrides the function, this leaves the rest of the process alone, and it
// also works in a library that was loaded with dlopen().
//
// Threads: one at a time. Other threads may call the function meanwhile.
#pragma once

#include <optional>
#include <string_view>

namespace raftcs::sys {

// The place where a shared library keeps the address of a function that it imports.
class ImportSlot {
 public:
  // `inside` is any address in the library's code or constants. Returns nullopt if that is not a
  // shared library, or if it does not import `name`.
  static std::optional<ImportSlot> find(const void* inside, std::string_view name);
  bool set(void* function) const;  // false: the system forbids it, and nothing has changed

 private:
  ImportSlot(void** slot, char* protected_page) : slot_(slot), protected_page_(protected_page) {}

  void** slot_;
  char* protected_page_;  // null if the slot is writable
};

}  // namespace raftcs::sys
