// line_input.hpp: reads interactive input, with line editing and history if libedit is installed.
#pragma once

#include <optional>
#include <string>

namespace tools {

class LineInput {
 public:
  explicit LineInput(std::string history_file);

  // Returns nullopt at the end of the input. Sets `interrupted` if Ctrl-C discarded the line.
  std::optional<std::string> read(const std::string& prompt, bool* interrupted);

 private:
  using ReadLine = char* (*)(const char* prompt);
  using Remember = int (*)(const char* line);

  std::string history_file_;
  ReadLine read_line_ = nullptr;
  Remember add_ = nullptr;
  Remember save_ = nullptr;
};

}  // namespace tools
