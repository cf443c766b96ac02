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
  // `read` returns a message for the log, or "" if nothing has changed. If it throws, the previous
  // configuration must remain in force.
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
