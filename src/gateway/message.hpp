// message.hpp: value types for HTTP requests and responses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/conditions.hpp"

namespace gateway {

enum class Method : uint8_t { get, head, put, post, erase, other };

// The parts of a request head that the gateway uses. Absent fields are empty. The views point into
// the connection.
struct Head {
  Method method = Method::other;
  std::string_view target{};
  std::string_view accept{}, authorization{}, host{}, origin{}, fetch_site{};
  std::string_view last_event_id{};
  Conditions conditions{};
  std::optional<std::string_view> idempotency_key{};
  bool repeats_idempotency_key = false;  // the header occurs more than once

  bool wants_json() const { return accept.find("application/json") != std::string_view::npos; }
};

inline constexpr std::string_view kBytesType = "application/octet-stream";
inline constexpr std::string_view kJsonType = "application/json";
inline constexpr std::string_view kProblemType = "application/problem+json";
inline constexpr std::string_view kTextType = "text/plain; charset=utf-8";

// The staleness bounds of a query, as in raftcs_call_options_t. 0 means no bound.
struct ReadBounds {
  int64_t max_age_ms = 0;
  uint64_t min_index = 0;
};

struct Answer {
  unsigned status = 200;
  std::string_view type = kBytesType;  // static
  std::string body{};
  std::optional<uint64_t> version{};  // a key's version, sent as its ETag
  int retry_after_s = 0;              // 0 omits the Retry-After header
  std::string_view allow{};           // with 405; static
  uint64_t log_index = 0;             // 0 omits the Raftcs-Index header
};

// The current time for the Date header; valid until the next call.
std::string_view http_date();

// With `keeps`, further requests may come on this connection.
std::string head_text(const Answer& answer, bool keeps);

}  // namespace gateway
