// text_encoding.cpp: see text_encoding.hpp.
#include "raftcs/sql/text_encoding.hpp"

#include <iconv.h>

#include <algorithm>
#include <cerrno>

#include "common/api.hpp"
#include "common/payload.hpp"

namespace tools {

namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

class Converter {
 public:
  explicit Converter(const std::string& from) : handle_(iconv_open("UTF-8", from.c_str())) {
    if (!is_open())
      throw Failure(kUsage, "the encoding \"" + from + "\" is not known here; iconv -l lists them");
  }
  ~Converter() {
    if (is_open()) iconv_close(handle_);
  }
  Converter(const Converter&) = delete;
  Converter& operator=(const Converter&) = delete;

  // Returns false, and sets `at`, if some bytes are invalid in this encoding.
  bool convert(std::string_view bytes, std::string& out, size_t& at) {
    char part[1 << 14];
    char* in = const_cast<char*>(bytes.data());  // iconv only reads it
    for (size_t left = bytes.size(); left > 0;) {
      char* to = part;
      size_t room = sizeof part;
      const bool is_done = iconv(handle_, &in, &left, &to, &room) != static_cast<size_t>(-1);
      out.append(part, sizeof part - room);
      at = bytes.size() - left;
      if (!is_done && errno != E2BIG) return false;
    }
    return true;
  }

 private:
  // NOLINTNEXTLINE(performance-no-int-to-ptr): iconv_open says it so
  bool is_open() const { return handle_ != reinterpret_cast<iconv_t>(-1); }
  iconv_t handle_;
};

size_t line_at(std::string_view text, size_t at) {
  return 1 + static_cast<size_t>(
                 std::count(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(at), '\n'));
}

std::string converted(std::string_view bytes, const std::string& from, const std::string& advice) {
  std::string out;
  size_t at = 0;
  if (!Converter(from).convert(bytes, out, at))
    throw Failure(kUsage, "line " + std::to_string(line_at(bytes, at)) + " is not " + from +
                              " text" + advice);
  return out.starts_with(kUtf8Mark) ? out.substr(kUtf8Mark.size()) : out;
}

// Without a byte order mark, UTF-16 is recognized by the zero byte in a leading ASCII character.
std::string wide_encoding(std::string_view bytes) {
  if (bytes.starts_with("\xff\xfe")) return "UTF-16LE";
  if (bytes.starts_with("\xfe\xff")) return "UTF-16BE";
  if (bytes.size() < 2 || bytes.size() % 2 != 0) return {};
  if (bytes[0] == '\0' && bytes[1] != '\0') return "UTF-16BE";
  return bytes[0] != '\0' && bytes[1] == '\0' ? "UTF-16LE" : "";
}

// Finds the first invalid byte in text whose non-ASCII characters are mostly valid UTF-8, which is
// rare in other encodings. Returns the size if the text is not corrupt UTF-8.
size_t first_corrupt_byte(std::string_view bytes) {
  size_t good = 0, bad = 0, first = bytes.size();
  for (size_t at = 0; at < bytes.size(); ++at) {
    if ((bytes[at] & 0x80) == 0) continue;
    size_t size = 2;
    while (size <= 4 && !is_utf8(bytes.substr(at, size))) ++size;
    if (size <= 4 && at + size <= bytes.size()) {
      ++good;
      at += size - 1;
    } else if (bad++ == 0) {
      first = at;
    }
  }
  return good > bad ? first : bytes.size();
}

}  // namespace

std::string utf8_of(std::string_view bytes, const std::string& encoding, std::string* note) {
  std::string with_line_feeds;
  if (bytes.find('\n') == std::string_view::npos && bytes.find('\r') != std::string_view::npos) {
    with_line_feeds = bytes;
    std::replace(with_line_feeds.begin(), with_line_feeds.end(), '\r', '\n');
    bytes = with_line_feeds;
  }
  if (!encoding.empty()) return converted(bytes, encoding, "");
  const std::string wide = wide_encoding(bytes);
  if (!wide.empty()) return converted(bytes, wide, "");
  if (bytes.starts_with(kUtf8Mark)) bytes.remove_prefix(kUtf8Mark.size());
  if (is_utf8(bytes)) return std::string(bytes);
  if (bytes.find('\0') != std::string_view::npos)
    throw Failure(kUsage,
                  "the input is not text: save a spreadsheet as CSV, decompress a compressed file, "
                  "and copy an encrypted database without encryption");
  if (const size_t at = first_corrupt_byte(bytes); at < bytes.size())
    throw Failure(kUsage, "line " + std::to_string(line_at(bytes, at)) +
                              " has a byte that is not UTF-8, and the rest is: correct it, or "
                              "import the file with --encoding");
  std::string text = converted(bytes, "WINDOWS-1252",
                               ", nor UTF-8: save it as UTF-8, or import it with --encoding");
  const size_t at = static_cast<size_t>(
      std::find_if(text.begin(), text.end(), [](char c) { return (c & 0x80) != 0; }) -
      text.begin());
  // Show the word with the first non-ASCII character, so that the user can check the guess.
  const size_t begin = text.find_last_of(" \t\n\r,;\"'|", at) + 1;
  const size_t end = std::min(text.find_first_of(" \t\n\r,;\"'|", at), text.size());
  *note = "the input is not UTF-8 and was read as Windows-1252, so line " +
          std::to_string(line_at(text, at)) + " has \"" +
          terminal_text(std::string_view(text).substr(begin, end - begin)) +
          "\". If that is wrong, save it as UTF-8, or import it with --encoding";
  return text;
}

}  // namespace tools
