// timer.cpp: `raftcs timer list`, `cancel`, `pause` and `resume`.
#include <cstdio>
#include <memory>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "cli/table/table_client.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

constexpr uint64_t kTimersPerPage = 2000;
constexpr size_t kCancelledNamesMax = 1000, kCancelledNameBytesMax = 32 << 10;  // in one command

struct TimerArguments {
  std::string service, prefix, task;
  std::optional<std::string> name;  // an empty name is valid
  uint64_t limit = 1000;
};

// The leader filters only by prefix, so the tasks are filtered here.
Json timer_page(TableClient& client, const TimerArguments& given, const Json& from,
                uint64_t limit) {
  if (interrupted()) throw Failure(kFailed, "interrupted");
  Json page = client.query("timers", {packed_text(given.prefix),
                                      packed_text(from.get<std::string>()), packed_number(limit)});
  if (!given.task.empty())
    std::erase_if(page.at("timers").get_ref<Json::array_t&>(),
                  [&given](const Json& timer) { return timer.value("task", "") != given.task; });
  return page;
}

int list_service_timers(const Context& context, const TimerArguments& given) {
  TableClient client(context, given.service);
  Json timers = Json::array(), page;
  const bool is_filtered = !given.task.empty();
  bool has_more = false;
  for (Json from = ""; !from.is_null() && !has_more; from = page.at("next")) {
    page =
        timer_page(client, given, from, is_filtered ? kTimersPerPage : given.limit - timers.size());
    timers.insert(timers.end(), page.at("timers").begin(), page.at("timers").end());
    has_more = is_filtered ? timers.size() > given.limit
                           : timers.size() >= given.limit && !page.at("next").is_null();
  }
  if (has_more) timers.get_ref<Json::array_t&>().resize(given.limit);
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
  if (is_filtered && timers.empty())
    summary += "; found none of task '" + escape_controls(given.task) + "'";
  if (has_more) summary += "; raise --limit to list more";
  std::fprintf(stderr, "%s\n", summary.c_str());
  return kDone;
}

// Queries find the timers, because each command may have to wait for a run of the failing task.
int cancel_task_timers(const Context& context, const TimerArguments& given) {
  TableClient client(context, given.service);
  uint64_t cancelled = 0;
  size_t count = 0;
  std::string names;
  const auto cancel_names = [&] {
    std::string array;
    put_array(array, std::exchange(count, 0));
    array += std::exchange(names, {});
    cancelled += client.command("cancel_calls", {packed_text(given.task), array}).get<uint64_t>();
  };
  bool is_periodic = false;
  for (Json from = "", page; !from.is_null(); from = page.at("next")) {
    page = timer_page(client, given, from, kTimersPerPage);
    for (const Json& timer : page.at("timers")) {
      const auto name = timer.at("name").get<std::string>();
      is_periodic = is_periodic || name == "$every:" + given.task;
      names += packed_text(name);
      if (++count == kCancelledNamesMax || names.size() >= kCancelledNameBytesMax) cancel_names();
    }
  }
  if (count > 0) cancel_names();
  if (context.json())
    print_json({{"task", given.task}, {"count", cancelled}}, After::kDoing);
  else
    std::fprintf(stderr, "cancelled %s timers of task '%s'%s\n", std::to_string(cancelled).c_str(),
                 escape_controls(given.task).c_str(),
                 is_periodic ? "; its periodic timer cannot be cancelled" : "");
  return kDone;
}

int cancel_service_timer(const Context& context, const TimerArguments& given) {
  if (!given.task.empty()) return cancel_task_timers(context, given);
  if (!given.name) throw Failure(kUsage, "give the NAME of a timer, or --task");
  const std::string label = "timer '" + escape_controls(*given.name) + "'";
  TableClient(context, given.service).command("cancel_timer", {packed_text(*given.name)});
  if (context.json())
    print_json({{"cancelled", *given.name}}, After::kDoing);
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
  const auto add_task = [&given](CLI::App* command, const char* help) {
    return command->add_option("--task", given->task, help)->check([](const std::string& task) {
      return std::string(task.empty() ? "the name of a task cannot be empty" : "");
    });
  };
  add_task(list, "only the timers that run this task");
  CLI::App* cancel = add("cancel", "delete a timer, or those of a task, without running them",
                         [&context, given] { return cancel_service_timer(context, *given); });
  CLI::Option* name = cancel->add_option_function<std::string>(
      "NAME", [given](const std::string& text) { given->name = text; }, "name of the timer");
  add_task(cancel, "instead of NAME: all timers that run this task")->excludes(name);
  add("pause", "run no timer until resume",
      [&context, given] { return set_timers_paused(context, given->service, true); });
  add("resume", "run the timers again, starting with the overdue ones",
      [&context, given] { return set_timers_paused(context, given->service, false); });
}

}  // namespace tools
