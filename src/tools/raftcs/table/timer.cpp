// timer.cpp: `raftcs timer list`, `cancel`, `pause` and `resume`.
#include <cstdio>
#include <memory>

#include "common/payload.hpp"
#include "raftcs/table/table_client.hpp"

namespace tools {
namespace {

struct TimerArguments {
  std::string service, prefix, name;
  uint64_t limit = 1000;
};

int list_service_timers(const Context& context, const TimerArguments& given) {
  TableClient client(context, given.service);
  Json timers = Json::array(), page;
  for (Json from = ""; !from.is_null(); from = page.at("next")) {
    page = client.query("timers", {packed_text(given.prefix), packed_text(from.get<std::string>()),
                                   packed_number(given.limit - timers.size())});
    timers.insert(timers.end(), page.at("timers").begin(), page.at("timers").end());
    if (timers.size() >= given.limit) break;
  }
  const bool has_more = !page.at("next").is_null();
  if (context.json()) {
    print_json({{"count", page.at("count")},
                {"paused", page.at("paused")},
                {"lateness_ms", page.at("lateness_ms")},
                {"timers", timers},
                {"more", has_more}});
    return kDone;
  }
  std::vector<std::string> columns{"name", "clock", "due_in_ms", "failures", "reason"};
  bool has_tasks = false;
  for (Json& timer : timers) {
    has_tasks = has_tasks || !timer.value("task", "").empty();
    if (timer.value("waiting", false)) timer["reason"] = "waits for code that takes its call";
    timer.erase("waiting");
  }
  for (Json& timer : timers)
    if (!has_tasks) timer.erase("task");
  if (has_tasks) columns.insert(columns.begin() + 1, "task");
  if (!timers.empty()) write_out(table_of(timers, columns));
  std::string summary = "the service has " + cell_of(page.at("count")) + " timers";
  if (page.at("paused") == true) summary += ", which are paused";
  if (page.at("lateness_ms") != 0)
    summary += "; the oldest deadline passed " + cell_of(page.at("lateness_ms")) + " ms ago";
  if (has_more) summary += "; raise --limit to list more";
  std::fprintf(stderr, "%s\n", summary.c_str());
  return kDone;
}

int cancel_service_timer(const Context& context, const TimerArguments& given) {
  const std::string label = "timer '" + escape_controls(given.name) + "'";
  TableClient(context, given.service).command("cancel_timer", {packed_text(given.name)});
  if (context.json())
    print_json({{"cancelled", given.name}}, After::kDoing);
  else
    std::fprintf(stderr, "%s is cancelled\n", label.c_str());
  return kDone;
}

int set_timers_paused(const Context& context, const std::string& service, bool is_paused) {
  TableClient(context, service).command(is_paused ? "pause_timers" : "resume_timers", {});
  if (context.json())
    print_json({{"paused", is_paused}}, After::kDoing);
  else
    std::fprintf(stderr, "the timers of %s are %s\n", service.c_str(),
                 is_paused ? "paused" : "running");
  return kDone;
}

}  // namespace

void add_timer_commands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("timer", "list, cancel and pause a table service's timers");
  group->require_subcommand(1);
  const auto given = std::make_shared<TimerArguments>();
  const auto add = [&](const char* name, const char* help, const std::function<int()>& action) {
    CLI::App* command = group->add_subcommand(name, help);
    command->add_option("SERVICE", given->service, "name of the service")->required();
    command->callback([&context, action] { context.action = action; });
    return command;
  };
  CLI::App* list = add("list", "list the timers by name",
                       [&context, given] { return list_service_timers(context, *given); });
  list->add_option("--prefix", given->prefix, "only names that begin with this");
  add_number(list, "--limit", given->limit, "list at most this many; default: 1000");
  add("cancel", "delete a timer without running it",
      [&context, given] { return cancel_service_timer(context, *given); })
      ->add_option("NAME", given->name, "name of the timer")
      ->required();
  add("pause", "run no timer until resume",
      [&context, given] { return set_timers_paused(context, given->service, true); });
  add("resume", "run the timers again, starting with the overdue ones",
      [&context, given] { return set_timers_paused(context, given->service, false); });
}

}  // namespace tools
