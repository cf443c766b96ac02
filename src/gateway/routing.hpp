// routing.hpp: what a method and a path ask for.
//
//   /v1/kv/KEY                GET, PUT, DELETE
//   /v1/kv/PREFIX/            GET: all keys that begin so. A slash of a key itself is %2F there
//   /v1/kv/KEY/incr           POST
//   /v1/sql/SERVICE           POST
//   /v1/call/SERVICE          POST: a command;  /v1/query/SERVICE: what only reads
//   /v1/services/SERVICE      GET: its methods;  /v1/services/SERVICE/METHOD: POST
//   /v1/services/SERVICE/QUERY?watch=1  GET
//   /v1/services/SERVICE/openapi.json   GET
//   /openapi.yaml             GET
//   /health                   GET
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "gateway/message.hpp"

namespace gateway {

enum class Action : uint8_t {
  get,
  list,
  watch,
  put,
  erase,
  increment,
  sql,
  command,
  query,
  methods,
  openapi,
  invoke,
  live_query,
  description,
  health,
};

struct Route {
  Action action = Action::get;
  std::string service;
  std::string key;  // or a prefix, where is_prefix says so; invoke: the method
  bool is_prefix = false;
  int64_t by = 1;                // increment
  int64_t limit = 0;             // list; 0: as many as one answer has
  std::string after;             // list: the last key of the answer before
  std::optional<uint64_t> from;  // watch: the version
  ReadBounds bounds;             // get, list, query, invoke, live_query
  std::string arguments = "{}";  // live_query: JSON

  // May it change anything? SQL is known only when its text is, and a method by its description.
  bool writes() const;
  bool is_stream() const { return action == Action::watch || action == Action::live_query; }
};

// Returns an error response if no route matches.
std::variant<Route, Answer> route_of(Method method, std::string_view target);

}  // namespace gateway
