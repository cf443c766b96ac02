// no_answer.cpp: reads the cause from the JSON data of an admin call's timeout.
#include "tools/common/no_answer.hpp"

#include <nlohmann/json.hpp>

namespace tools {

namespace {

NoAnswer::Cause no_answer_cause_named(const std::string& name) {
  using Cause = NoAnswer::Cause;
  if (name == "name_not_resolved") return Cause::name_not_resolved;
  if (name == "key_not_allowed") return Cause::key_not_allowed;
  if (name == "key_mismatch") return Cause::key_mismatch;
  if (name == "handshake_aborted") return Cause::handshake_aborted;
  if (name == "other_protocol") return Cause::other_protocol;
  return Cause::no_answer;
}

}  // namespace

std::optional<NoAnswer> parse_no_answer(std::string_view data) {
  const auto json = nlohmann::ordered_json::parse(data, nullptr, false);
  if (!json.contains("cause")) return std::nullopt;
  return NoAnswer{no_answer_cause_named(json.value("cause", "")), json.value("reason", "")};
}

}  // namespace tools
