// text_encoding.cpp: see text_encoding.hpp.
#include "raftcs/csv/text_encoding.hpp"

#include <iconv.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>
#include <utility>

#include "common/api.hpp"
#include "common/payload.hpp"

namespace tools {

namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

// What the bytes of a file reveal about its encoding.
struct ByteSurvey {
  std::string start;  // the first bytes
  size_t size = 0, line = 1;
  size_t valid = 0, invalid = 0;  // non-ASCII characters of UTF-8, and other non-ASCII bytes
  size_t first_invalid_line = 0;
  bool has_zero = false, has_line_feed = false;

  // Counts the first character of `bytes`, and returns its size.
  size_t add(std::string_view bytes) {
    if (bytes[0] == '\0') has_zero = true;
    if (bytes[0] == '\n') has_line_feed = true;
    if (bytes[0] == '\n' || (bytes[0] == '\r' && !bytes.starts_with("\r\n"))) ++line;
    if ((bytes[0] & 0x80) == 0) return 1;
    for (size_t length = 2; length <= 4; ++length) {
      if (!is_utf8(bytes.substr(0, length))) continue;
      ++valid;
      return length;
    }
    if (invalid++ == 0) first_invalid_line = line;
    return 1;
  }
};

ByteSurvey survey_bytes(const FileBlocks& blocks) {
  size_t number = 0;
  TextWindow bytes([&](std::string& out) {
    const std::string block = blocks(number++);
    out += block;
    return !block.empty();
  });
  ByteSurvey survey{.start = std::string(bytes.substr(0, kUtf8Mark.size()))};
  if (survey.start == kUtf8Mark) bytes.drop(kUtf8Mark.size());
  while (bytes.has(0)) {
    const size_t size = survey.add(bytes.substr(0, 4));
    survey.size += size;
    bytes.drop(size);
  }
  return survey;
}

// Without a byte order mark, UTF-16 is recognized by the zero byte in a leading ASCII character.
std::string wide_encoding(std::string_view start, size_t size) {
  if (start.starts_with("\xff\xfe")) return "UTF-16LE";
  if (start.starts_with("\xfe\xff")) return "UTF-16BE";
  if (size < 2 || size % 2 != 0) return {};
  if (start[0] == '\0' && start[1] != '\0') return "UTF-16BE";
  return start[0] != '\0' && start[1] == '\0' ? "UTF-16LE" : "";
}

// Shows the word with the first non-ASCII character, so that the user can check the guess.
std::string guessed_encoding_note(TextPieces pieces) {
  constexpr std::string_view kWordEnds = " \t\n\r,;\"'|";
  TextWindow text(std::move(pieces));
  size_t size = 0;
  for (bool is_ascii = true; text.has(size);) {
    if (kWordEnds.find(text[size]) == std::string_view::npos) {
      if ((text[size++] & 0x80) != 0) is_ascii = false;
    } else if (is_ascii) {
      text.drop(std::exchange(size, 0) + 1);
    } else {
      break;
    }
  }
  return "the input is not UTF-8 and was read as Windows-1252, so line " +
         std::to_string(text.line()) + " has \"" + terminal_text(text.substr(0, size)) +
         "\". If that is wrong, save it as UTF-8";
}

}  // namespace

class EncodedText::Converter {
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

  // Returns false if some bytes are invalid in this encoding. Sets `at` to the number of converted
  // bytes, which leaves out an incomplete character at the end.
  bool convert(std::string_view bytes, std::string& out, size_t& at) {
    char part[1 << 14];
    char* in = const_cast<char*>(bytes.data());  // iconv only reads it
    for (size_t left = bytes.size(); left > 0;) {
      char* to = part;
      size_t room = sizeof part;
      const bool is_done = iconv(handle_, &in, &left, &to, &room) != static_cast<size_t>(-1);
      out.append(part, sizeof part - room);
      at = bytes.size() - left;
      if (!is_done && errno != E2BIG) return errno == EINVAL;
    }
    return true;
  }

 private:
  // NOLINTNEXTLINE(performance-no-int-to-ptr): iconv_open says it so
  bool is_open() const { return handle_ != reinterpret_cast<iconv_t>(-1); }
  iconv_t handle_;
};

class EncodedText::Decoder {
 public:
  explicit Decoder(const EncodedText& source) : source_(source) {
    if (!source.encoding_.empty()) converter_.emplace(source.encoding_);
  }

  bool append_to(std::string& out) {
    const bool is_first = number_ == 0;
    const std::string block = source_.blocks_(number_++);
    pending_ += block;
    // A mark of UTF-8 may precede text that turns out to be Windows-1252.
    if (is_first && !source_.advice_.empty()) remove_mark(pending_);
    std::string text = converter_ ? "" : pending_;
    size_t converted = text.size();
    const bool is_valid = !converter_ || converter_->convert(pending_, text, converted);
    pending_.erase(0, converted);
    if (is_first) remove_mark(text);
    if (!source_.has_line_feeds_) std::ranges::replace(text, '\r', '\n');
    line_ += static_cast<size_t>(std::ranges::count(text, '\n'));
    if (!is_valid || (block.empty() && !pending_.empty()))
      throw Failure(kUsage, "line " + std::to_string(line_) + " is not " + source_.encoding_ +
                                " text" + source_.advice_);
    out += text;
    return !block.empty();
  }

 private:
  static void remove_mark(std::string& text) {
    if (text.starts_with(kUtf8Mark)) text.erase(0, kUtf8Mark.size());
  }

  const EncodedText& source_;
  std::optional<Converter> converter_;
  std::string pending_;  // a character that continues in the next block
  size_t number_ = 0, line_ = 1;
};

EncodedText::EncodedText(FileBlocks blocks, const EncodingOption& encoding)
    : blocks_(std::move(blocks)) {
  const ByteSurvey survey = survey_bytes(blocks_);
  has_line_feeds_ = survey.has_line_feed;
  encoding_ = encoding.value_or("");
  if (encoding_.empty()) encoding_ = wide_encoding(survey.start, survey.size);
  if (!encoding_.empty() || survey.invalid == 0) return;
  if (survey.has_zero)
    throw Failure(kUsage,
                  "the input is not text: save a spreadsheet as CSV, decompress a compressed file, "
                  "and copy an encrypted database without encryption");
  const std::string or_option = encoding ? ", or import it with --encoding" : "";
  // Valid UTF-8 is rare in other encodings.
  if (survey.valid > survey.invalid)
    throw Failure(kUsage, "line " + std::to_string(survey.first_invalid_line) +
                              " has a byte that is not UTF-8, and the rest is: correct the file" +
                              or_option);
  encoding_ = "WINDOWS-1252";
  advice_ = ", nor UTF-8: save it as UTF-8" + or_option;
  note_ = guessed_encoding_note(open()) + or_option;
}

TextPieces EncodedText::open() const {
  return [decoder = std::make_shared<Decoder>(*this)](std::string& out) {
    return decoder->append_to(out);
  };
}

std::string utf8_of(std::string_view bytes, const EncodingOption& encoding, std::string* note) {
  const auto blocks = [bytes](size_t number) {
    constexpr size_t kSize = 1 << 16;
    return std::string(bytes.substr(std::min(number * kSize, bytes.size()), kSize));
  };
  const EncodedText encoded(blocks, encoding);
  std::string text;
  text.reserve(bytes.size());
  const TextPieces append = encoded.open();
  for (bool has_more = true; has_more;) has_more = append(text);
  if (!encoded.note().empty()) *note = encoded.note();
  return text;
}

}  // namespace tools
