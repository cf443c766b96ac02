// text_encoding.hpp: converts a text file from its encoding to UTF-8.
#pragma once

#include <string>
#include <string_view>

namespace tools {

// Decodes the bytes as `encoding`, which is an iconv name. Without one, it detects UTF-8 and
// UTF-16, and otherwise assumes Windows-1252 (a superset of Latin-1) and sets `note`. If all lines
// end in a carriage return, they get line feeds instead. Throws Failure(kUsage) if the bytes are
// invalid in the encoding.
std::string utf8_of(std::string_view bytes, const std::string& encoding, std::string* note);

}  // namespace tools
