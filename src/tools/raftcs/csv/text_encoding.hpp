// text_encoding.hpp: converts a text file from its encoding to UTF-8.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs/csv/text_window.hpp"

namespace tools {

// Decodes the bytes as `encoding`, which is an iconv name. Without one, it detects UTF-8 and
// UTF-16, and otherwise assumes Windows-1252 (a superset of Latin-1) and sets `note`. If all lines
// end in a carriage return, they get line feeds instead. Throws Failure(kUsage) if the bytes are
// invalid in the encoding. A command without the option --encoding passes nullopt.
using EncodingOption = std::optional<std::string>;
std::string utf8_of(std::string_view bytes, const EncodingOption& encoding, std::string* note);

// Returns a block of a file by its number, or an empty string after the last block. A byte order
// mark must fit into the first block.
using FileBlocks = std::function<std::string(size_t number)>;

// Like utf8_of, with one block in memory. The constructor reads all blocks to detect the encoding.
class EncodedText {
 public:
  EncodedText(FileBlocks blocks, const EncodingOption& encoding);

  TextPieces open() const;  // starts at the beginning, and refers to this object
  const std::string& note() const { return note_; }

 private:
  class Converter;
  class Decoder;

  FileBlocks blocks_;
  std::string encoding_;  // empty: valid UTF-8
  std::string advice_, note_;
  bool has_line_feeds_ = false;
};

}  // namespace tools
