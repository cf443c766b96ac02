// log_output.hpp: writes lines to a descriptor without blocking.
//
// A pipe blocks when its reader stalls. The server continues: output that does not fit is dropped,
// and the caller can report that later.
#pragma once

#include <string_view>

namespace tools {

class LogOutput {
 public:
  explicit LogOutput(int fd) : fd_(fd) {}
  // False: the line is lost, or its end is.
  bool write(std::string_view line);
  bool has_room() const { return waits_for_room(0); }

 private:
  bool waits_for_room(int wait_ms) const;

  const int fd_;
  bool is_stuck_ = false;   // the last line found no room, so the next does not wait
  bool is_broken_ = false;  // the output stopped in the middle of a line
};

}  // namespace tools
