// program_output.hpp: splits what a plugin's process prints into lines, and keeps the few that say
// why it ended.
//
// A runtime reports an error with a stack, source excerpts and its own version around it, so the
// very last line rarely is the reason. The class is pure logic; only read_output() does I/O.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace raftcs::isolated {

class ProgramOutput {
 public:
  using OnLine = std::function<void(const std::string& line)>;
  explicit ProgramOutput(OnLine on_line) : on_line_(std::move(on_line)) {}

  void add(std::string_view bytes);
  void end_line();  // at the end of the output, where a line feed may be missing
  void forget();    // the lines so far cannot explain a later failure

  // "; last output: A | B", or nothing if it has printed nothing of use.
  std::string summary() const;

 private:
  void choose(std::string_view line);

  const OnLine on_line_;
  std::string line_;
  std::deque<std::string> errors_;  // the latest error messages and their places
  std::deque<std::string> others_;  // the latest other lines after those
  size_t others_seen_ = 0;
  bool follows_place_ = false;
};

// Reads what is there, from a descriptor that does not block. False: the process has closed it.
bool read_output(int fd, ProgramOutput* output);

}  // namespace raftcs::isolated
