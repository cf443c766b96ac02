// usage_view.cpp: see usage_view.hpp.
#include "cli/cluster/usage_view.hpp"

#include <cmath>
#include <map>
#include <tuple>

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

constexpr size_t kShownCallersMax = 10;

void add_method_counts(Json& sum, const Json& more) {
  for (const char* name : {"calls", "failed", "shed"})
    sum[name] = field_or(sum, name, uint64_t{0}) + field_or(more, name, uint64_t{0});
  for (const char* name : {"share", "run_ms", "wait_ms"})
    sum[name] = real_field(sum, name) + real_field(more, name);
}

void sort_largest_first(std::vector<Json>* rows, const char* field) {
  std::ranges::stable_sort(*rows, std::greater(),
                           [field](const Json& row) { return real_field(row, field); });
}

}  // namespace

double real_field(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number() ? found->get<double>() : 0;
}

std::string percent_text(double share) {
  const long long tenths = std::llround(share * 1000);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + "%";
}

std::string method_text(const Json& method) {
  std::string kind = field_or<std::string>(method, "kind", "");
  std::ranges::replace(kind, '_', ' ');
  return kind + " '" + field_or<std::string>(method, "name", "") + "'";
}

std::string caller_text(const Json& caller) {
  const char* kind = caller.contains("session") ? "session" : "connection";
  return kind + (" " + std::to_string(field_or(caller, kind, uint64_t{0})));
}

Json merge_usage(const Json& usage) {
  std::map<std::tuple<std::string, std::string, std::string>, size_t> places;
  std::vector<Json> methods, callers, workers;
  for (const Json& service : usage) {
    const auto name = field_or<std::string>(service, "name", "");
    const Json origin{{"service", name}, {"member", field_or(service, "member", uint64_t{0})}};
    for (const Json& method : service.value("methods", Json::array())) {
      const auto kind = field_or<std::string>(method, "kind", "");
      const auto label = field_or<std::string>(method, "name", "");
      const auto [place, is_new] = places.try_emplace({name, kind, label}, methods.size());
      if (is_new) methods.push_back({{"service", name}, {"name", label}, {"kind", kind}});
      add_method_counts(methods[place->second], method);
    }
    for (const Json& caller : service.value("callers", Json::array()))
      callers.emplace_back(origin).update(caller);
    for (const Json& worker : service.value("workers", Json::array()))
      workers.emplace_back(origin).update(worker);
  }
  sort_largest_first(&methods, "share");
  sort_largest_first(&callers, "share");
  sort_largest_first(&workers, "memory_bytes");
  callers.resize(std::min(callers.size(), kShownCallersMax));
  return {{"methods", methods}, {"callers", callers}, {"workers", workers}};
}

}  // namespace tools
