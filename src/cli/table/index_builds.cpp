// index_builds.cpp: see index_builds.hpp.
#include "cli/table/index_builds.hpp"

#include <algorithm>
#include <cstdio>

#include "tools/common/payload.hpp"

namespace tools {

Json indexes_in(const Json& service_or_listing) {
  return service_or_listing.value("indexes", Json::array());
}

Json indexes_of_service(const Json& status, const std::string& service) {
  for (const Json& each : status.value("services", Json::array()))
    if (each.value("name", "") == service) return indexes_in(each);
  return Json::array();
}

const Json* find_index(const Json& indexes, const char* declared_by, const char* state) {
  for (const Json& index : indexes)
    if (index.at("declared_by") == declared_by && index.at("state") == state) return &index;
  return nullptr;
}

std::string describe_index_state(const std::string& service, const Json& index) {
  const std::string name =
      escape_controls("index " + index.value("name", "") + " of service " + service);
  if (index.at("state") == "failed") {
    const std::string failure = escape_controls(index.value("failure", ""));
    return name + " cannot be built" +
           (failure.empty() ? "; 'raftcs explain' says why" : ": " + failure) +
           ". Repair that, and then run: raftcs deployment retry " + escape_controls(service);
  }
  if (index.at("state") != "building")
    return name + " is " + escape_controls(index.value("state", ""));
  const auto done = index.at("rows_done").get<uint64_t>(), rows = index.at("rows").get<uint64_t>();
  return name + " is building: " + std::to_string(done) + " of " + std::to_string(rows) +
         " rows (" + std::to_string(100 * done / std::max<uint64_t>(rows, 1)) + " %)";
}

std::string describe_index_builds(const std::string& service, const Json& indexes,
                                  const char* line_start) {
  // The other indexes of a refused deployment are not built until it is retried.
  const bool is_refused = find_index(indexes, "pending", "failed") != nullptr;
  std::string text;
  for (const Json& index : indexes) {
    if (index.at("state") == "ready") continue;
    text.append(line_start).append(describe_index_state(service, index));
    if (is_refused && index.at("state") == "building" && index.at("declared_by") == "pending")
      text += ", paused until the deployment is retried";
    text += '\n';
  }
  return text;
}

bool BuildReporter::update(const Json& indexes) {
  constexpr int64_t kLineEveryMs = 2000;
  std::map<std::string, Seen> all;
  bool has_progress = false;
  for (const Json& index : indexes) {
    std::string key = index.value("name", "");
    if (all.contains(key)) key += " (new)";  // it is to replace an index of the same name
    const Seen before = seen_[key];
    Seen& now = all[key] = {.state = index.value("state", ""),
                            .rows_done = index.at("rows_done").get<uint64_t>(),
                            .printed_ms = before.printed_ms};
    // An earlier failure of pending code may belong to another file.
    const bool is_old_news =
        is_first_ &&
        (now.state == "ready" || (now.state == "failed" && index.at("declared_by") == "pending"));
    const bool has_changed = now.state != before.state && !is_old_news;
    const bool has_advanced = now.state == "building" && now.rows_done != before.rows_done;
    has_progress = has_progress || has_changed || has_advanced;
    if (!has_changed && (!has_advanced || mono_ms() - now.printed_ms < kLineEveryMs)) continue;
    now.printed_ms = mono_ms();
    std::fprintf(stderr, "%s\n", describe_index_state(service_, index).c_str());
  }
  seen_ = std::move(all);
  is_first_ = false;
  return has_progress;
}

}  // namespace tools
