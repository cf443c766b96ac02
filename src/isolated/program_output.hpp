// program_output.hpp: splits a plugin process's output into lines, and keeps the few that explain
// why it exited.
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

// What a plugin's own threads log travels in the output. This marks it with its level.
std::string with_level(int level, std::string_view text);

class ProgramOutput {
 public:
  using OnLine = std::function<void(const std::string& line)>;
  explicit ProgramOutput(OnLine on_line) : on_line_(std::move(on_line)) {}
  int level() const { return level_; }  // of the line that `on_line` is given

  void add(std::string_view bytes);
  void end_line();  // at the end of the output, where a line feed may be missing
  void forget();    // the lines so far cannot explain a later failure

  // Returns "; last output: A | B", or an empty string if no line was kept.
  std::string summary() const;

 private:
  void choose(std::string_view line);

  const OnLine on_line_;
  std::string line_;
  int level_ = 0;
  std::deque<std::string> errors_;  // the latest error messages and source locations
  std::deque<std::string> others_;  // the latest other lines after those
  size_t others_seen_ = 0;
  bool follows_place_ = false;
};

// Reads the available output from a non-blocking descriptor. Returns false at end of file.
bool read_output(int fd, ProgramOutput* output);

}  // namespace raftcs::isolated
