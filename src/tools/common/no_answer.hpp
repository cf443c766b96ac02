// no_answer.hpp: why an admin call has timed out without an answer, as the library reports it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tools {

struct NoAnswer {
  // See docs/extend/administration.md.
  enum class Cause : uint8_t {
    no_answer,
    name_not_resolved,
    key_not_allowed,
    key_mismatch,
    handshake_aborted,
    other_protocol,
  };

  Cause cause = Cause::no_answer;
  std::string reason;  // a sentence that names the endpoint
};

// `data` is that of a failed admin call. Returns nothing if it names no cause.
std::optional<NoAnswer> parse_no_answer(std::string_view data);

}  // namespace tools
