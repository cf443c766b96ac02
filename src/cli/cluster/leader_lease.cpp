// leader_lease.cpp: see leader_lease.hpp.
#include "cli/cluster/leader_lease.hpp"

#include <charconv>
#include <cstdio>
#include <memory>

#include "cli/cluster/node_answer.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

uint64_t lease_ms_of(const std::string& text) {
  if (text == "off") return 0;
  uint32_t count = 0;
  const char* end = text.data() + text.size();
  const std::string_view unit(std::from_chars(text.data(), end, count).ptr, end);
  if (count != 0 && (unit == "ms" || unit == "s"))
    return uint64_t{count} * (unit == "s" ? 1000 : 1);
  throw Failure(kUsage, "'" + escape_controls(text) +
                            "' is not a lease: give off, or a whole time such as 200ms or 1s");
}

void print_lease_warning(const Json& lease) {
  if (const auto warning = field_or<std::string>(lease, "warning", ""); !warning.empty())
    std::fprintf(stderr, "raftcs: warning: %s\n", escape_controls(warning).c_str());
}

Json ask_about_lease(const Context& context, const std::string& verb, const Json& args) {
  Session session(context.endpoint_list(), context.left_ms());
  return parse_reply(session.admin({}, verb, args.dump()), verb);
}

int show_lease(const Context& context) {
  const Json lease = ask_about_lease(context, "status", Json::object()).at("lease");
  if (context.json()) {
    print_json(lease);
    return kDone;
  }
  const auto duration_ms = field_or(lease, "duration_ms", uint64_t{0});
  write_out(duration_ms == 0 ? "off\n" : std::to_string(duration_ms) + "ms\n");
  print_lease_warning(lease);
  return kDone;
}

int set_lease(const Context& context, uint64_t duration_ms) {
  const Json lease = ask_about_lease(context, "leader_lease", {{"duration_ms", duration_ms}});
  if (context.json()) {
    print_json(lease, After::kDoing);
  } else if (duration_ms == 0) {
    std::fputs("the leader lease is off\n", stderr);
  } else {
    std::fprintf(stderr,
                 "the leader lease is %s ms; a failover can pause commands for 1.1 times as long.\n"
                 "Reads are linearizable only while no member's clock runs more than 1.2 times as "
                 "fast as another's. Pausing a virtual machine can break that.\n",
                 std::to_string(duration_ms).c_str());
    print_lease_warning(lease);
  }
  return kDone;
}

}  // namespace

void add_leader_lease_command(CLI::App& leader, Context& context) {
  CLI::App* command = leader.add_subcommand(
      "lease", "show or set the lease that lets the leader serve reads without a round trip");
  auto duration = std::make_shared<std::string>();
  const CLI::Option* given = command->add_option(
      "DURATION", *duration, "such as 200ms, and at most the election timeout; or off");
  command->callback([&context, duration, given] {
    context.action = [&context, duration, is_given = given->count() != 0] {
      return is_given ? set_lease(context, lease_ms_of(*duration)) : show_lease(context);
    };
  });
}

void print_lease_of_leader(const Json& status) {
  const Json lease = status.value("lease", Json::object());
  const auto duration_ms = field_or(lease, "duration_ms", uint64_t{0});
  if (duration_ms == 0 || field_or<std::string>(status, "role", "") != "leader") return;
  std::fprintf(stderr, "raftcs: member %s has served %s reads by the leader lease of %s ms\n",
               cell_of(status.value("id", Json())).c_str(),
               cell_of(lease.value("reads", Json())).c_str(), std::to_string(duration_ms).c_str());
  print_lease_warning(lease);
}

}  // namespace tools
