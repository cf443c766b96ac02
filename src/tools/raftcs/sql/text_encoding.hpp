// text_encoding.hpp: a text file as UTF-8, however people, Windows and spreadsheets saved it.
#pragma once

#include <string>
#include <string_view>

namespace tools {

// What is marked or certain is decoded, and lines end in a line feed where they all ended in a
// carriage return. Bytes that are no UTF-8 are read as Windows-1252, of which Latin-1 is a part;
// `note` says so then. `encoding`, when it is given, is one that iconv knows. Throws
// Failure(kUsage) when the bytes are not in that encoding.
std::string utf8_of(std::string_view bytes, const std::string& encoding, std::string* note);

}  // namespace tools
