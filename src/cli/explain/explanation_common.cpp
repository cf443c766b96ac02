// explanation_common.cpp: see explanation_common.hpp.
#include "cli/explain/explanation_common.hpp"

#include <cmath>

namespace tools {

using Json = nlohmann::ordered_json;

namespace {

std::string list_of_nodes(const std::vector<const NodeAnswer*>& nodes) {
  std::string names;
  for (const NodeAnswer* node : nodes)
    names += say(names.empty() ? "" : ", ", id_of(node->status), " at ", node->endpoint);
  return names;
}

// "1.2 of 5.0 GB"
std::string part_text(const Json& part) {
  const uint64_t all = number(part, "bytes"), done = std::min(number(part, "done"), all);
  const auto [unit, name] = all >= 1'000'000'000 ? std::pair(1'000'000'000, "GB")
                            : all >= 1'000'000   ? std::pair(1'000'000, "MB")
                                                 : std::pair(1'000, "kB");
  const auto tenths = [&, tenth = static_cast<uint64_t>(unit) / 10](uint64_t bytes) {
    return say(bytes / tenth / 10, ".", bytes / tenth % 10);
  };
  return say(tenths(done), " of ", tenths(all), " ", name);
}

// Visits each service that has state files, with its name and their status.
template <class F>
void for_each_files(const NodeAnswer& node, F&& look) {
  const auto services = node.status.find("services");
  if (services == node.status.end()) return;
  for (const Json& service : *services)
    if (const auto files = service.find("files"); files != service.end())
      look(field_or<std::string>(service, "name", ""), *files);
}

// Describes the state-file transfers in direction `way` between this node and member `id`.
std::string copies_text(const NodeAnswer& node, const char* way, uint64_t id,
                        const MemberView& to) {
  std::string text;
  for_each_files(node, [&](const std::string& service, const Json& files) {
    const auto copies = files.find("copies");
    if (copies == files.end()) return;
    for (const Json& copy : *copies)
      if (copy.contains(way) && (id == 0 || number(copy, way) == id))
        text += say(text.empty() ? "" : "; ", to.name(), " is fetching the state files of service ",
                    service, ": ", part_text(copy));
  });
  return text;
}

}  // namespace

std::string seconds_text(uint64_t ms) {
  return ms < 10'000 ? say(ms, " ms") : say(ms / 1'000, " s");
}

std::string host_and_port(const std::string& endpoint) {
  std::string target = endpoint.starts_with("tcp://") ? endpoint.substr(6) : endpoint;
  if (const size_t colon = target.rfind(':'); colon != std::string::npos) target[colon] = ' ';
  return target;
}

const NodeAnswer* find_before(const Facts& facts, const NodeAnswer& node) {
  for (const NodeAnswer& each : facts.before)
    if (each.reachable && each.endpoint == node.endpoint) return &each;
  return nullptr;
}

uint64_t per_second(const Facts& facts, const NodeAnswer& node, const char* name) {
  const NodeAnswer* before = find_before(facts, node);
  if (before == nullptr || facts.seconds <= 0) return 0;
  const uint64_t now = number(node.status, name), then = number(before->status, name);
  return now <= then
             ? 0
             : static_cast<uint64_t>(std::llround(static_cast<double>(now - then) / facts.seconds));
}

Explanation explain_silence(const Facts& facts) {
  Explanation e;
  e.answer = say("no server is reachable: ", facts.nodes.size(), " of ", facts.nodes.size(),
                 facts.nodes.size() == 1 ? " address gives" : " addresses give", " no answer");
  const bool is_denied = has_denial(facts.nodes);
  if (is_denied) e.answer = kStatusDenied;
  for (const NodeAnswer& node : facts.nodes) {
    e.facts.push_back(say(cause_of(node, Others::silent)));
    if (node.is_denied || !is_denied) suggest_for_silence(e, node, Others::silent, node.endpoint);
  }
  return e;
}

void add_foreign_servers(Explanation& e, const ClusterView& view) {
  if (view.foreign.empty()) return;
  e.facts.push_back(say(list_of_nodes(view.foreign), view.foreign.size() == 1 ? " is" : " are",
                        " of another cluster than ", list_of_nodes(view.here),
                        ": started on an empty directory without --cluster? Then stop it, move "
                        "its directory away, and start it with the list that the others have"));
  suggest(e, "systemctl stop raftcs-server", view.foreign.front()->endpoint);
}

void add_reported_faults(Explanation& e, const ClusterView& view, const MemberView& member,
                         int level_min) {
  if (!member.answers()) return;
  for (const NodeFault& fault : faults_of(*member.asked)) {
    if (fault.level < level_min) continue;
    std::string fact = say(member.name(), ": ", fault.text);
    if (std::find(e.facts.begin(), e.facts.end(), fact) == e.facts.end())
      e.facts.push_back(std::move(fact));
    suggest_for(e, fault, view, member.id);
  }
}

std::string incoming_files_text(const ClusterView& view, const MemberView& member) {
  if (member.answers()) return copies_text(*member.asked, "from", 0, member);
  std::string text;
  for (const NodeAnswer* node : view.here)
    if (text.empty()) text = copies_text(*node, "to", member.id, member);
  return text;
}

void add_merges(Explanation& e, const MemberView& member) {
  if (!member.answers()) return;
  for_each_files(*member.asked, [&](const std::string& service, const Json& files) {
    if (const auto merge = files.find("merge"); merge != files.end())
      e.facts.push_back(
          say("its disk also merges state files of service ", service, ": ", part_text(*merge)));
  });
}

}  // namespace tools
