// forked_call.hpp: runs plugin code in a child process.
//
// A plugin may crash, exit or hang. The child records each call in shared memory before making it,
// so the parent can report which call failed and continue. The child dies with its parent.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace tools {

// The plugin call that the child is in. It lives in shared memory, so it has no pointers.
class Whereabouts {
 public:
  // Records the plugin's `function` and its context, such as "at entry 12 of service 'sum'".
  void enter(std::string_view function, std::string_view where);
  void leave();  // time spent after this is not blamed on the plugin

  std::string text() const;  // " in apply at entry 12 ..."; "" outside of the plugin
  uint64_t moves() const { return moves_.load(std::memory_order_acquire); }
  bool inside() const { return function_[0] != '\0'; }

 private:
  std::atomic<uint64_t> moves_{0};
  char function_[32] = {};
  char where_[480] = {};
};

struct Ending {
  int exit_code = 0;      // what the work returned
  std::string said;       // what it gave to `say`
  std::string cut_short;  // "crashed (Segmentation fault) in apply ..."; "": it finished
};

using Say = std::function<void(std::string_view)>;
using Work = std::function<int(Whereabouts&, const Say&)>;

// A call into the plugin that takes longer than `call_timeout_ms` counts as hung.
Ending run_apart(int64_t call_timeout_ms, const Work& work);

}  // namespace tools
