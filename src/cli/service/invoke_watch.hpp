// invoke_watch.hpp: `raftcs invoke --watch`.
#pragma once

#include <functional>
#include <string>

#include "cli/context.hpp"
#include "tools/common/methods.hpp"

namespace tools {

struct WatchedQuery {
  std::string service, method;
  Freshness fresh;
  std::function<std::string(const ServiceMethod* method_or_null)> encode;  // throws Failure
};

// Prints each result, until an interrupt or until the reader of standard output has gone.
int watch_query(const Context& context, const WatchedQuery& query);

}  // namespace tools
