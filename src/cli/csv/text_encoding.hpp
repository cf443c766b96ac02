// text_encoding.hpp: reads a text file as UTF-8, or converts it from the encoding the user names.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cli/csv/text_window.hpp"

namespace tools {

// Returns a block of a file by its number, or an empty string after the last block. A byte order
// mark must fit into the first block.
using FileBlocks = std::function<std::string(size_t number)>;
FileBlocks blocks_of(std::string_view bytes, size_t block_bytes = 1 << 16);

// The value of --encoding, which is an iconv name or empty. It is nullopt for a command without
// that option.
using EncodingOption = std::optional<std::string>;

// The text has no byte order mark. Throws Failure(kUsage) for an unknown encoding.
TextPieces decoded_text(FileBlocks blocks, const EncodingOption& encoding);
// Returns the whole text. Throws Failure(kUsage) with the line of the first invalid byte.
std::string utf8_of(std::string_view bytes, const EncodingOption& encoding);

}  // namespace tools
