// reload.hpp: reloading on SIGHUP.
//
// Register anything that can be reloaded at run time in main.cpp. The outcome is logged; a reload
// never terminates the daemon.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace tools {

class Reload {
 public:
  // `read` gives a sentence for the log; empty: nothing has changed. When it throws, what was in
  // force before must still be so.
  void add(std::string what, std::function<std::string()> read);
  void run() const;

 private:
  struct Part {
    std::string what;
    std::function<std::string()> read;
  };
  std::vector<Part> parts_;
};

}  // namespace tools
