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
  // `read` returns a message for the log, or "" if nothing has changed. It throws if it refuses
  // a file, and the other parts are still reloaded.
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
