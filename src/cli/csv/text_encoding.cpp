// text_encoding.cpp: see text_encoding.hpp.
#include "cli/csv/text_encoding.hpp"

#include <iconv.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include "raftcs_detail/byte_order_mark.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

class TextDecoder {
 public:
  TextDecoder(FileBlocks blocks, const EncodingOption& encoding)
      : blocks_(std::move(blocks)),
        has_option_(encoding.has_value()),
        is_named_(!encoding.value_or("").empty()),
        name_(is_named_ ? encoding.value_or("") : "UTF-8") {
    iconv_t handle = iconv_open("UTF-8", name_.c_str());
    if (reinterpret_cast<intptr_t>(handle) == -1)
      throw Failure(kUsage, "the encoding \"" + name_ + "\" is unknown; iconv -l lists the names");
    converter_.reset(handle, iconv_close);
  }

  bool operator()(std::string& out) {
    if (is_invalid_)
      throw BadText("is not " + name_ + " text. Save the file as UTF-8" +
                    (has_option_ ? ", or name its encoding, as in --encoding windows-1252 or "
                                   "--encoding utf-16"
                                 : "") +
                    ". Save a spreadsheet as CSV, and decompress a compressed file");
    const std::string block = blocks_(number_++);
    pending_ += block;
    std::string text = convert(block.empty());
    if (number_ == 1) {
      using raftcs::detail::without_utf8_mark;
      if (without_utf8_mark(block) != block && without_utf8_mark(text) == text)
        throw BadText("begins with the byte order mark of UTF-8. Omit --encoding");
      text = std::string(without_utf8_mark(text));
      // The ASCII characters of UTF-16 are valid UTF-8 too, each next to a zero byte.
      const bool may_be_wide = !is_named_ || raftcs::detail::has_utf16_mark(block);
      if (may_be_wide && text.find('\0') < text.find_first_of("\r\n")) reject(text, 0);
    }
    // iconv lets code points above U+10FFFF pass.
    if (!is_utf8(text)) {
      size_t line = 0;
      while (is_utf8(text.substr(line, text.find('\n', line) - line)))
        line = text.find('\n', line) + 1;
      reject(text, line);
    }
    out += text;
    return is_invalid_ || !block.empty();
  }

 private:
  std::string convert(bool is_last) {
    std::string text;
    char* in = pending_.data();
    size_t left = pending_.size();
    for (int error = E2BIG; error == E2BIG;) {
      char part[1 << 14];
      char* to = part;
      size_t room = sizeof part;
      // The call without input flushes a letter that waits for its accent, as in Windows-1258.
      char** from = is_last && left == 0 ? nullptr : &in;
      error = iconv(converter_.get(), from, &left, &to, &room) == SIZE_MAX ? errno : 0;
      text.append(part, to);
      is_invalid_ = error == EILSEQ || (error == EINVAL && is_last);
    }
    pending_.erase(0, pending_.size() - left);
    return text;
  }

  void reject(std::string& text, size_t from) {
    text.resize(from);
    is_invalid_ = true;
  }

  FileBlocks blocks_;
  bool has_option_, is_named_;
  std::string name_;
  std::shared_ptr<void> converter_;
  std::string pending_;  // a character that continues in the next block
  size_t number_ = 0;
  bool is_invalid_ = false;  // after the text so far
};

}  // namespace

FileBlocks blocks_of(std::string_view bytes, size_t block_bytes) {
  return [=](size_t number) {
    return std::string(bytes.substr(std::min(number * block_bytes, bytes.size()), block_bytes));
  };
}

TextPieces decoded_text(FileBlocks blocks, const EncodingOption& encoding) {
  return TextDecoder(std::move(blocks), encoding);
}

std::string utf8_of(std::string_view bytes, const EncodingOption& encoding) {
  TextWindow window(decoded_text(blocks_of(bytes), encoding));
  std::string text;
  while (window.has(0)) {
    const std::string_view part = window.substr(0, 1 << 16);
    text += part;
    window.drop(part.size());
  }
  // An SQL comment ends only at a line feed.
  if (text.find('\n') == std::string::npos) std::ranges::replace(text, '\r', '\n');
  return text;
}

}  // namespace tools
