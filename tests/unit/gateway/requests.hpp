// requests.hpp: helpers for the gateway's tests that turn responses into strings to compare.
#pragma once

#include <string>
#include <variant>

#include "gateway/json_values.hpp"
#include "gateway/message.hpp"

namespace gateway {

// Returns "404 refused" for a problem response, and otherwise only the status.
inline std::string summary(const Answer& answer) {
  const std::string status = std::to_string(answer.status);
  if (answer.type != kProblemType) return status;
  return status + " " + Json::parse(answer.body).at("outcome").get<std::string>();
}
// As above, but returns "" if the variant does not hold a response.
template <class Other>
std::string summary(const std::variant<Other, Answer>& either) {
  const auto* answer = std::get_if<Answer>(&either);
  return answer == nullptr ? "" : summary(*answer);
}

}  // namespace gateway
