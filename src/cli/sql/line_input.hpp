// line_input.hpp: reads interactive input, with line editing and history.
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
  std::string history_file_;
};

}  // namespace tools
