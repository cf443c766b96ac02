// kv_requests.cpp: see kv_requests.hpp.
#include "gateway/kv_requests.hpp"

#include <charconv>
#include <tuple>
#include <utility>
#include <vector>

#include "gateway/json_values.hpp"
#include "gateway/kv_commands.hpp"
#include "raftcs_detail/kv_codes.h"

namespace gateway {

namespace {

struct ListedKey {
  std::string key, value;
  uint64_t version = 0;
  auto fields() { return std::tie(key, value, version); }
};

// A version as an ETag: "1234".
std::optional<int64_t> version_of(std::string_view tag) {
  if (tag.size() < 3 || tag.front() != '"' || tag.back() != '"') return std::nullopt;
  int64_t version = 0;
  const auto [end, error] = std::from_chars(tag.data() + 1, tag.data() + tag.size() - 1, version);
  if (error != std::errc() || end != tag.data() + tag.size() - 1 || version <= 0)
    return std::nullopt;
  return version;
}

std::variant<Message, Answer> change(const Route& route, const Conditions& conditions,
                                     std::string_view body) {
  if (needs_current_version(route, conditions))
    return problem(400,
                   "With an Idempotency-Key, the condition must be either If-Match with one ETag "
                   "of this key, or If-None-Match: * on a PUT.");
  if (const auto version = version_of(conditions.if_match.value_or("")))
    return Message{change_if_version(route, *version, body)};
  if (conditions.if_none_match) return Message{kv::cas(route.key, std::nullopt, body)};
  return Message{route.action == Action::erase ? kv::erase(route.key) : kv::put(route.key, body)};
}

Answer json_answer(const Json& json, std::optional<uint64_t> version = std::nullopt) {
  return {.type = kJsonType, .body = text_of(json) + "\n", .version = version};
}

Answer value_answer(const Route& route, const Reply& reply, bool as_json) {
  auto [value, version] = raftcs::unpack<std::string, uint64_t>(reply.data);
  if (!as_json) return {.body = std::move(value), .version = version};
  Json json;
  put_bytes(json, "key", route.key);
  put_bytes(json, "value", value);
  json["version"] = version;
  return json_answer(json, version);
}

Answer list_answer(const Reply& reply) {
  const auto [more, rows] = raftcs::unpack<bool, std::vector<ListedKey>>(reply.data);
  Json json;
  json["keys"] = Json::array();
  for (const ListedKey& row : rows) {
    Json& entry = json["keys"].emplace_back();
    put_bytes(entry, "key", row.key);
    put_bytes(entry, "value", row.value);
    entry["version"] = row.version;
  }
  json["more"] = more;
  return json_answer(json);
}

Answer version_answer(uint64_t version, bool as_json) {
  if (as_json) return json_answer({{"version", version}}, version);
  return {.status = 204, .version = version};
}

Answer number_answer(const Reply& reply, bool as_json) {
  const auto [number, version] = raftcs::unpack<int64_t, uint64_t>(reply.data);
  if (as_json) return json_answer({{"number", number}, {"version", version}}, version);
  return {.type = kTextType, .body = std::to_string(number), .version = version};
}

Answer kv_refusal(const Reply& reply) {
  const auto status = [&reply] {
    switch (reply.app_code) {
      case RAFTCS_KV_CODE_NOT_FOUND:
        return 404;
      case RAFTCS_KV_CODE_COMPARE_FAILED:
        return 412;
      case RAFTCS_KV_CODE_TOO_LARGE:
        return 413;
      default:
        return 409;
    }
  }();
  std::string sentence = raftcs_kv_code_text(reply.app_code);
  if (sentence.empty()) sentence = "the service refused it";
  if (reply.app_code == RAFTCS_KV_CODE_MALFORMED) sentence += ": is it a kv service?";
  return refusal(static_cast<unsigned>(status), sentence, reply.app_code);
}

std::string first_of(const Route& route) {
  return route.after.empty() ? route.key : std::max(route.key, route.after + '\0');
}

}  // namespace

bool needs_current_version(const Route& route, const Conditions& conditions) {
  if (!route.writes() || !conditions.any()) return false;
  if (conditions.if_match) return conditions.if_none_match || !version_of(*conditions.if_match);
  return conditions.if_none_match != "*" || route.action == Action::erase;
}

std::string change_if_version(const Route& route, int64_t version, std::string_view body) {
  const auto comparisons = std::make_tuple(std::make_tuple("version", route.key, version));
  if (route.action == Action::erase)
    return kv::transact(comparisons, std::make_tuple(std::make_tuple("del", route.key)));
  return kv::transact(comparisons, std::make_tuple(std::make_tuple("put", route.key, body)));
}

std::optional<std::string> end_of_prefix(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return std::nullopt;
  ++end.back();
  return end;
}

std::variant<Message, Answer> kv_message(const Route& route, const Conditions& conditions,
                                         std::string_view body) {
  switch (route.action) {
    case Action::get:
      return Message{kv::get(route.key), true};
    case Action::list:
      return Message{kv::range(first_of(route), end_of_prefix(route.key), route.limit), true};
    case Action::increment:
      return Message{kv::incr(route.key, route.by)};
    default:
      return change(route, conditions, body);
  }
}

Answer kv_answer(const Route& route, const Reply& reply, bool as_json) {
  if (reply.app_code != 0) return kv_refusal(reply);
  try {
    switch (route.action) {
      case Action::get:
        return value_answer(route, reply, as_json);
      case Action::list:
        return list_answer(reply);
      case Action::increment:
        return number_answer(reply, as_json);
      default:
        return version_answer(std::get<0>(raftcs::unpack<uint64_t>(reply.data)), as_json);
    }
  } catch (const raftcs::Error&) {  // the reply has an unexpected form
    return problem(500, "The request ran, but the reply is not from a kv service.", "done");
  }
}

}  // namespace gateway
