// explanation_workers.cpp: which method and caller keep the worker of a table service busy?
#include <cmath>

#include "cli/cluster/usage_view.hpp"
#include "cli/explain/explanation_common.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

constexpr double kNotableShare = 0.5;

// " for session 12 ('importer')", or nothing if `caller` names none.
std::string for_caller_text(const Json& service, const Json& caller) {
  if (!caller.contains("session") && !caller.contains("connection")) return {};
  std::string text = " for " + caller_text(caller);
  for (const Json& known : service.value("callers", Json::array())) {
    if (caller_text(known) != caller_text(caller)) continue;
    if (const auto name = field_or<std::string>(known, "name", ""); !name.empty())
      text += " ('" + name + "')";
    if (const auto key = field_or<std::string>(known, "key", ""); !key.empty())
      text += " with the key '" + key + "'";
  }
  return text;
}

std::string delay_fact(const Json& service, const Json& delay) {
  const Json cause = delay.value("cause", Json::object());
  const auto name = field_or<std::string>(service, "name", "");
  const auto delayed = field_or<std::string>(delay, "service", "");
  return say("the worker of service '", name, "' on member ", number(service, "member"),
             " mostly ran ", method_text(cause), for_caller_text(service, cause), ", while ",
             method_text(delay),
             delayed == name ? "" : say(" of service '", delayed, "' from the same client"),
             " waited for ", seconds_text(number(delay, "wait_ms")), ", ",
             number(delay, "age_ms") / 1000, " s ago");
}

// Empty unless one method takes a notable share of a worker.
std::string busy_fact(const Json& service) {
  const Json merged = merge_usage(Json::array({service}));
  if (merged["methods"].empty()) return {};
  const Json& busiest = merged["methods"].front();
  const double share = real_field(busiest, "share");
  if (share < kNotableShare) return {};
  std::string fact =
      say(method_text(busiest), " of service '", field_or<std::string>(service, "name", ""),
          "' takes ", percent_text(share), " of a worker on member ", number(service, "member"));
  if (const Json& callers = merged["callers"];
      !callers.empty() && 2 * real_field(callers.front(), "share") > share)
    fact += say("; ", percent_text(real_field(callers.front(), "share")), " is used",
                for_caller_text(service, callers.front()));
  return fact;
}

}  // namespace

void add_worker_usage(Explanation& e, const Facts& facts) {
  const ClusterView view(facts.nodes);
  for (const Json& service : facts.usage) {
    if (!service.contains("delay")) continue;
    const auto name = field_or<std::string>(service, "name", "");
    if (std::exchange(e.is_healthy, false))
      e.answer = say("calls wait for the worker of service '", name, "'");
    e.facts.push_back(delay_fact(service, service["delay"]));
    suggest(e, command_at(view, "top " + name));
  }
  for (const Json& service : facts.usage)
    if (std::string fact = busy_fact(service); !fact.empty()) e.facts.push_back(std::move(fact));
}

}  // namespace tools
