// text_window.hpp: the part of a long text that a parser is working on.
#pragma once

#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "tools/common/api.hpp"

namespace tools {

// Appends the next piece of a text to its argument. Returns false at the end.
using TextPieces = std::function<bool(std::string&)>;
using TextSource = std::function<TextPieces()>;  // each call starts the text again

// TextPieces throws it once it has returned all text before the fault.
// what() continues "line 7 ".
struct BadText : std::runtime_error {
  using std::runtime_error::runtime_error;
};

[[noreturn]] inline void refuse_line(size_t line, const std::string& why) {
  throw Failure(kUsage, "line " + std::to_string(line) + why);
}

class TextWindow {
 public:
  explicit TextWindow(TextPieces pieces) : pieces_(std::move(pieces)) {}
  TextWindow(const TextWindow&) = delete;
  TextWindow& operator=(const TextWindow&) = delete;

  // Reads as far as `at`, which invalidates earlier views. Returns false if the text is shorter.
  bool has(size_t at) {
    while (at >= text_.size() && pieces_) read_piece();
    return at < text_.size();
  }
  char operator[](size_t at) const { return text_[at]; }  // requires has(at)
  std::string_view substr(size_t at, size_t size) {
    has(at + size);
    return text_.substr(at, size);
  }

  // Afterwards, positions count from the end of the dropped text.
  void drop(size_t size) {
    for (const char each : text_.substr(0, size)) {
      if (each == '\r' || (each == '\n' && last_dropped_ != '\r')) ++line_;
      last_dropped_ = each;
    }
    text_.remove_prefix(size);
  }
  size_t line() const { return line_; }  // of position 0

 private:
  void read_piece() {
    // The largest payload has 64 MiB, and JSON needs up to six characters for a byte.
    constexpr size_t kRowBytesMax = size_t{400} << 20;
    if (text_.size() > kRowBytesMax)
      refuse_line(line_, ": the row does not end within 400 MiB; a quote or a brace is missing");
    buffer_.erase(0, buffer_.size() - text_.size());
    try {
      if (!pieces_(buffer_)) pieces_ = nullptr;
    } catch (const BadText& bad) {
      text_ = buffer_;
      drop(text_.size());
      refuse_line(line_, std::string(" ") + bad.what());
    }
    text_ = buffer_;
  }

  TextPieces pieces_;
  std::string buffer_;
  std::string_view text_;
  size_t line_ = 1;
  char last_dropped_ = '\0';
};

}  // namespace tools
