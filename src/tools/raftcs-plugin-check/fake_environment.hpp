// fake_environment.hpp: simulates another machine's environment for a plugin.
//
// The program interposes the libc functions for the time, process, host and environment, and for
// opening files. A plugin call that runs "elsewhere" gets different results from them, as it would
// on another node. All other callers get the real results.
#pragma once

#include <set>
#include <string>

namespace plugin_check {

enum class Machine { here, elsewhere };

struct Asked {
  std::set<std::string> answers;  // "time() in apply": what differs from one machine to the next
  std::set<std::string> files;    // "'/tmp/sums' in create": opened for writing
};

// While one lives, this thread runs code of the plugin.
class Surroundings {
 public:
  Surroundings(Machine machine, const char* function, Asked* asked);
  ~Surroundings();
  Surroundings(const Surroundings&) = delete;
  Surroundings& operator=(const Surroundings&) = delete;

  // Records the call, such as "getenv(HOME)", and returns whether it should get a fake result.
  static bool elsewhere(const std::string& what);
  static void opens(const char* path);

 private:
  const Machine machine_;
  const char* const function_;
  Asked* const asked_;
};

}  // namespace plugin_check
