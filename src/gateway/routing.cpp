// routing.cpp: see routing.hpp.
#include "gateway/routing.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "gateway/outcome.hpp"

namespace gateway {

namespace {

constexpr int64_t kListedMax = 10'000;  // the service's own limit

int digit_of(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// Nothing: a percent sign is not followed by two hexadecimal digits.
std::optional<std::string> decode(std::string_view text, bool plus_is_blank = false) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+' && plus_is_blank) {
      out += ' ';
    } else if (text[i] != '%') {
      out += text[i];
    } else {
      const int high = i + 2 < text.size() ? digit_of(text[i + 1]) : -1;
      const int low = high < 0 ? -1 : digit_of(text[i + 2]);
      if (low < 0) return std::nullopt;
      out += static_cast<char>(high << 4 | low);
      i += 2;
    }
  }
  return out;
}

template <class Number>
bool read_number(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

Answer bad_escape() {
  return problem(
      400, "In a URL, % must be followed by two hexadecimal digits, as in %2F; % itself is %25.");
}
Answer wrong_method(std::string_view allow) {
  Answer answer = problem(405, "This path allows " + std::string(allow) + ".");
  answer.allow = allow;
  return answer;
}

bool is_service(std::string_view name) {
  return !name.empty() && name.find('\0') == std::string_view::npos;
}

// False: there is no such parameter here, or not with this value.
bool take_parameter(Route& route, std::string_view name, const std::string& value) {
  const bool is_list = route.action == Action::list, is_watch = route.action == Action::watch;
  const bool is_live = route.action == Action::live_query;
  const bool is_query = route.action == Action::query || route.action == Action::invoke || is_live;
  const bool reads = route.action == Action::get || is_list || is_query;
  if (name == "max_age_ms" && reads) {
    return read_number(value, route.bounds.max_age_ms) && route.bounds.max_age_ms > 0;
  } else if (name == "min_index" && reads) {
    return read_number(value, route.bounds.min_index);
  } else if (name == "service" && !is_query) {
    route.service = value;
    return is_service(value);
  } else if (name == "watch" && (value == "1" || value == "0")) {
    return route.is_stream() || value == "0";
  } else if (name == "args" && is_live) {
    route.arguments = value;
  } else if (name == "from" && is_watch) {
    return read_number(value, route.from.emplace()) && *route.from <= INT64_MAX;
  } else if (name == "limit" && is_list) {
    return read_number(value, route.limit) && route.limit > 0 && route.limit <= kListedMax;
  } else if (name == "after" && is_list) {
    route.after = value;
  } else if (name == "by" && route.action == Action::increment) {
    return read_number(value, route.by);
  } else {
    return false;
  }
  return true;
}

std::optional<Answer> take_parameters(Route& route, std::string_view query) {
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    const std::string_view name = pair.substr(0, pair.find('='));
    const auto value = decode(pair.substr(std::min(name.size() + 1, pair.size())), true);
    if (!value) return bad_escape();
    if (!pair.empty() && !take_parameter(route, name, *value))
      return problem(400, "The parameter " + std::string(pair.substr(0, 80)) +
                              " is unknown or has an invalid value; see /openapi.yaml.");
  }
  return std::nullopt;
}

bool asks_to_watch(std::string_view query) {
  return query == "watch=1" || query.starts_with("watch=1&") ||
         query.find("&watch=1") != std::string_view::npos;
}

std::variant<Route, Answer> key_route(Method method, std::string_view path,
                                      std::string_view query) {
  Route route;
  route.service = "kv";
  if (method == Method::post) {
    constexpr std::string_view kIncrement = "/incr";
    if (!path.ends_with(kIncrement)) return wrong_method("GET, HEAD, PUT, DELETE");
    path.remove_suffix(kIncrement.size());
    route.action = Action::increment;
  } else {
    route.is_prefix = path.empty() || path.ends_with('/');
    if (method == Method::get || method == Method::head) {
      const bool is_stream = method == Method::get && asks_to_watch(query);
      route.action = is_stream ? Action::watch : route.is_prefix ? Action::list : Action::get;
    } else if (method == Method::put || method == Method::erase) {
      if (route.is_prefix)
        return problem(400, "A key is required. Write a trailing slash in a key as %2F.");
      route.action = method == Method::put ? Action::put : Action::erase;
    } else {
      return wrong_method("GET, HEAD, PUT, DELETE");
    }
  }
  auto key = decode(path);
  if (!key) return bad_escape();
  route.key = std::move(*key);
  if (auto refused = take_parameters(route, query)) return std::move(*refused);
  return route;
}

std::variant<Route, Answer> service_route(Method method, Action action, std::string_view name,
                                          std::string_view query) {
  if (method != Method::post) return wrong_method("POST");
  Route route;
  route.action = action;
  auto service = decode(name);
  if (!service) return bad_escape();
  if (!is_service(*service)) return problem(404, "The path must end with a service name.");
  route.service = std::move(*service);
  if (!query.empty() && action != Action::query)
    return problem(400, "This path takes no parameters.");
  if (auto refused = take_parameters(route, query)) return std::move(*refused);
  return route;
}

std::variant<Route, Answer> typed_route(Method method, std::string_view path,
                                        std::string_view query) {
  const size_t slash = path.find('/');
  const bool has_name = slash != std::string_view::npos;
  const bool describes = !has_name || path.substr(slash) == "/openapi.json";
  const bool is_live = !describes && method == Method::get && asks_to_watch(query);
  if (describes ? method != Method::get && method != Method::head
                : method != Method::post && !is_live)
    return wrong_method(describes ? "GET, HEAD" : "POST");
  auto service = decode(path.substr(0, slash));
  auto name = decode(describes ? "" : path.substr(slash + 1));
  if (!service || !name) return bad_escape();
  if (!is_service(*service)) return problem(404, "Name a service: /v1/services/SERVICE.");
  if (describes && !query.empty()) return problem(400, "This path takes no parameters.");
  Route route;
  route.action = !describes ? Action::invoke : has_name ? Action::openapi : Action::methods;
  if (is_live) route.action = Action::live_query;
  route.service = std::move(*service);
  route.key = std::move(*name);
  if (auto refused = take_parameters(route, query)) return std::move(*refused);
  return route;
}

}  // namespace

bool Route::writes() const {
  return action == Action::put || action == Action::erase || action == Action::increment ||
         action == Action::command;
}

std::variant<Route, Answer> route_of(Method method, std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  const std::string_view query = target.substr(std::min(path.size() + 1, target.size()));
  const auto behind = [path](std::string_view start) { return path.substr(start.size()); };
  if (path.starts_with("/v1/kv/")) return key_route(method, behind("/v1/kv/"), query);
  if (path.starts_with("/v1/sql/"))
    return service_route(method, Action::sql, behind("/v1/sql/"), query);
  if (path.starts_with("/v1/call/"))
    return service_route(method, Action::command, behind("/v1/call/"), query);
  if (path.starts_with("/v1/query/"))
    return service_route(method, Action::query, behind("/v1/query/"), query);
  if (path.starts_with("/v1/services/")) return typed_route(method, behind("/v1/services/"), query);
  if (path != "/openapi.yaml" && path != "/health")
    return problem(404, "No such path; see /openapi.yaml.");
  if (method != Method::get && method != Method::head) return wrong_method("GET, HEAD");
  Route route;
  route.action = path == "/health" ? Action::health : Action::description;
  return route;
}

}  // namespace gateway
