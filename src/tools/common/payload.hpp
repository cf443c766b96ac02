// payload.hpp: renders command and reply bytes in readable form.
#pragma once

#include <string>
#include <string_view>

namespace tools {

bool is_utf8(std::string_view bytes);
// Whether this is UTF-8 without control characters or bidirectional marks.
bool is_harmless(std::string_view bytes);

// Renders one line: plain text unchanged, text with control characters quoted and escaped,
// MessagePack as JSON, and anything else in hex. A long payload is truncated, and its size shown.
std::string payload_text(std::string_view bytes);

// A sentence, of any length: as it is, or escaped when a terminal would act on it.
std::string terminal_text(std::string_view text);

// Replaces what a terminal would act on, line feeds included, with JSON's escapes, and bytes that
// are not UTF-8 with \xHH. A second call changes nothing, and compact JSON keeps its meaning.
std::string escape_controls(std::string_view text);

}  // namespace tools
