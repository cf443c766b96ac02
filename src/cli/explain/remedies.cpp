// remedies.cpp: see remedies.hpp.
#include "cli/explain/remedies.hpp"

#include <algorithm>
#include <string_view>

#include "cli/table/index_builds.hpp"

namespace tools {

namespace {

using nlohmann::ordered_json;

constexpr const char* kStart = "systemctl start raftcs-server";
constexpr const char* kRestart = "systemctl restart raftcs-server";
constexpr const char* kReplacePlugin = "mv PLUGIN.so PLUGINS_DIRECTORY/";
constexpr const char* kDeploy = "install CORRECTED_FILE PLUGINS_DIRECTORY/  # on every member";
constexpr const char* kInstallActive =
    "install ACTIVE_FILE PLUGINS_DIRECTORY/  # or deploy this code on every member";
constexpr const char* kRestoreActive =
    "install ACTIVE_FILE PLUGINS_DIRECTORY/  # after its modules, if it has any";
constexpr const char* kAddMemory = "systemctl restart raftcs-server  # with a higher memory limit";
constexpr std::string_view kOtherDisk = "other_disk";

struct Remedy {
  std::string_view kind;        // a fault's kind, or the code of a service's fault
  const char* there;            // a command to run on the member's machine
  const char* here;             // otherwise a raftcs subcommand; N is the member's id
  std::string_view cause = {};  // applies only to this cause; empty: to any
};
// Faults that are not listed either give advice in their own text or clear by themselves.
constexpr Remedy kRemedies[] = {
    {"no_space", "df -h", nullptr},
    {"halted", "apt install raftcs-server  # or the plugin: the version that the others run",
     nullptr, "version_mismatch"},
    {"halted", "mv PLUGIN.so PLUGINS_DIRECTORY/ && systemctl restart raftcs-server", nullptr,
     "plugin_failed"},
    {"halted", kReplacePlugin, nullptr, "plugin_unavailable"},
    {"stalled", kRestart, nullptr},
    {"failed", kRestart, nullptr},
    {"contradicted", "raftcs force-new-cluster --data DIR", nullptr},
    {"quarantined", nullptr, "member reseed N"},
    {"engine_corrupt", nullptr, "member reseed N"},
    {"diverged", nullptr, "plugin list --here"},
    {"call_failed", kReplacePlugin, nullptr},
    {"process_crashed", kReplacePlugin, nullptr},
    {"plugin_unavailable", kReplacePlugin, nullptr},
    {"deployment_refused", kDeploy, nullptr},
    {"deployment_pending",
     "install ACTIVE_FILE PLUGINS_DIRECTORY/  # or the new file on every member", nullptr},
    {"files_differ", kInstallActive, nullptr},
    {"code_inactive", kInstallActive, nullptr},
    {"code_superseded", kInstallActive, nullptr},
    {"timer_failing", kDeploy, nullptr},
    {"engine_mismatch", kReplacePlugin, nullptr},
    {"no_newcomers", "systemctl edit raftcs-server  # [Service] LimitNOFILE=65536", nullptr},
    {"other_cluster", nullptr, "status --check"},
    {"overload", nullptr, "top"},
    {"failing_calls", kDeploy, nullptr},
    {"low_memory", kAddMemory, nullptr},
    {"slow_readers", nullptr, "session list"},
    {"slow_snapshot", kAddMemory, nullptr},
    {"table_quota", nullptr, "table quota"},
    {"idempotency_keys", nullptr, "table quota"},
    {"reply_cache", nullptr, "session list"},
    {"slow_disk", "iostat -x 1 5", nullptr},
    {"standing", nullptr, "member replace N N", kOtherDisk},
};

bool is_caused_by_index(const NodeAnswer& node, const NodeFault& fault) {
  if (fault.code != "deployment_refused" && fault.code != "plugin_unavailable")
    return fault.code == "index_failed";
  return find_index(indexes_of_service(node.status, fault.service), "pending", "failed") != nullptr;
}

// Null unless it is a table service, whose file need not be a library.
const char* remedy_for_table_code(const MemberView* member, const std::string& service) {
  if (member == nullptr || !member->answers()) return nullptr;
  for (const ordered_json& each : member->asked->status.value("services", ordered_json::array())) {
    if (each.value("name", "") != service || !each.contains("code")) continue;
    const std::string state = each["code"].value("state", "");
    if (state == "held") return kRestoreActive;
    return state == "refused" ? kDeploy : kInstallActive;
  }
  return nullptr;
}

std::string bare(const std::string& endpoint) {
  return endpoint.starts_with("tcp://") ? endpoint.substr(6) : endpoint;
}

std::string host_name_of(const std::string& endpoint) {
  const std::string address = bare(endpoint);
  return address.substr(0, address.rfind(':'));
}

}  // namespace

std::vector<NodeFault> faults_of(const NodeAnswer& node) {
  std::vector<NodeFault> faults;
  const auto list = node.status.find("troubles");
  if (list != node.status.end() && list->is_array()) {
    for (const ordered_json& each : *list)
      faults.push_back({.kind = field_or<std::string>(each, "kind", ""),
                        .level = field_or(each, "level", 1),
                        .text = field_or<std::string>(each, "text", ""),
                        .code = field_or<std::string>(each, "code", ""),
                        .is_out_of_memory = field_or(each, "out_of_memory", false),
                        .service = field_or<std::string>(each, "service", ""),
                        .is_resource_limit = field_or(each, "resource_limit", false),
                        .cause = field_or<std::string>(each, "cause", "")});
    for (NodeFault& fault : faults) fault.is_of_index = is_caused_by_index(node, fault);
    std::reverse(faults.begin(), faults.end());
    std::stable_sort(faults.begin(), faults.end(),
                     [](const auto& a, const auto& b) { return a.level > b.level; });
  }
  return faults;
}

bool has_lost_data(const NodeAnswer& node) {
  if (field_or<std::string>(node.status, "standing", "") == "healing") return true;
  return std::ranges::any_of(faults_of(node), [](const NodeFault& fault) {
    return fault.kind == "standing" && fault.cause == kOtherDisk;
  });
}

std::string command_at(const ClusterView& view, const std::string& rest) {
  const NodeAnswer* asked = view.leader;
  for (const NodeAnswer* node : view.here)
    if (asked == nullptr || asked->relayed) asked = node;
  return "raftcs " + (asked == nullptr ? "" : "-e " + bare(asked->endpoint) + " ") + rest;
}

void suggest(Explanation& explanation, const std::string& command, const std::string& where) {
  if (!explanation.command.empty()) return;
  explanation.command = command;
  explanation.where = where;
}

void suggest_for(Explanation& explanation, const NodeFault& fault, const ClusterView& view,
                 uint64_t member) {
  // A restart would replay a command that hangs. The fault's text has the right advice.
  if (fault.code == "stalled") return;
  if (fault.is_out_of_memory)
    return suggest(explanation, kAddMemory, "member " + std::to_string(member));
  // Other code would not help. The fault's text names the limit.
  if (fault.is_resource_limit && !fault.service.empty()) return;
  if (fault.is_of_index)
    return suggest(explanation,
                   command_at(view, "deployment retry " + fault.service + "  # after the repair"));
  if (fault.code == "calls_delayed" || fault.code == "worker_killed" ||
      fault.code == "worker_memory")
    return suggest(explanation, command_at(view, "top " + fault.service));
  if (fault.code == "plugin_unavailable")
    if (const char* command = remedy_for_table_code(view.find(member), fault.service))
      return suggest(explanation, command, "member " + std::to_string(member));
  if (fault.kind == "standing" && view.leader == nullptr) return;  // a replacement needs a leader
  for (const Remedy& remedy : kRemedies) {
    if (remedy.kind != (fault.code.empty() ? fault.kind : fault.code)) continue;
    if (!remedy.cause.empty() && remedy.cause != fault.cause) continue;
    if (remedy.there != nullptr)
      return suggest(explanation, remedy.there, "member " + std::to_string(member));
    std::string rest = remedy.here;
    for (size_t at; (at = rest.find('N')) != std::string::npos;)
      rest.replace(at, 1, std::to_string(member));
    return suggest(explanation, command_at(view, rest));
  }
}

std::string cause_of(const NodeAnswer& silent, Others others) {
  if (!silent.no_answer) return silent.endpoint + ": " + silent.error;
  // The library's reason guesses that a key is missing, which the other servers disprove.
  if (silent.no_answer->cause == NoAnswer::Cause::handshake_aborted && others == Others::answer)
    return silent.endpoint + " cannot be reached: the server aborted the handshake";
  return silent.no_answer->reason;
}

void suggest_for_silence(Explanation& explanation, const NodeAnswer& silent, Others others,
                         const std::string& where) {
  using Cause = NoAnswer::Cause;
  constexpr const char* kUseKeys = "raftcs --key FILE --server-key FILE,... status";
  if (silent.is_denied)
    return suggest(explanation,
                   "systemctl reload raftcs-server  # after the role `read` for this key", where);
  switch (silent.no_answer ? silent.no_answer->cause : Cause::no_answer) {
    case Cause::name_not_resolved:
      return suggest(explanation, "getent hosts " + host_name_of(silent.endpoint));
    case Cause::key_not_allowed:
      return suggest(explanation, "systemctl reload raftcs-server  # after a line for this key",
                     where);
    case Cause::key_mismatch:
      return suggest(explanation, kUseKeys);
    case Cause::handshake_aborted:
      if (others == Others::silent) return suggest(explanation, kUseKeys);
      break;
    case Cause::other_protocol:
      return suggest(explanation, "ss -ltnp", where);
    case Cause::no_answer:
      break;
  }
  suggest(explanation, kStart, where);
}

}  // namespace tools
