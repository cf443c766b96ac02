// top.cpp: `raftcs top`: the members, and who uses the workers of the table services.
#include <sys/ioctl.h>
#include <unistd.h>

#include <cmath>
#include <cstdio>
#include <map>

#include "cli/cluster/health_check.hpp"
#include "cli/cluster/status_poll.hpp"
#include "cli/cluster/usage_poll.hpp"
#include "cli/cluster/usage_view.hpp"
#include "cli/context.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

struct TopOptions {
  std::string service;
  uint32_t interval_s = 2;
  std::optional<uint32_t> times;
};

std::string top_cell(const Json& row, const char* name) {
  const std::string text = row.contains(name) ? escape_controls(cell_of(row[name])) : "";
  return text.empty() ? "-" : text;
}

std::string mean_time_cell(const Json& row, const char* name) {
  if (real_field(row, "calls") == 0) return "-";
  const double ms = real_field(row, name) / real_field(row, "calls");
  char text[32];
  std::snprintf(text, sizeof text, "%.*f ms", ms < 1 ? 3 : ms < 100 ? 1 : 0, ms);
  return text;
}

// Of a counter since the last look; a server that was restarted counts from 0.
std::string counter_rate_cell(const Json& now, const Json& before, const char* name,
                              double seconds) {
  if (!before.contains("counters") || !now.contains("counters")) return "-";
  const double gain = real_field(now["counters"], name) - real_field(before["counters"], name);
  return gain < 0 ? "-" : std::to_string(std::llround(gain / seconds));
}

class MemberTable {
 public:
  std::string text(const std::vector<NodeAnswer>& nodes) {
    const double seconds = static_cast<double>(std::max<int64_t>(mono_ms() - looked_ms_, 1)) / 1000;
    looked_ms_ = mono_ms();
    Table table({"ID", "ENDPOINT", "ROLE", "TERM", "COMMIT", "APPLIED", "SESSIONS", "COMMANDS/S",
                 "QUERIES/S", "HEALTH"});
    for (const NodeAnswer& node : nodes) {
      const Json& s = node.status;
      const Json last = std::exchange(before_[node.endpoint], s);
      if (!node.reachable) {
        table.row({"-", escape_controls(node.endpoint), node.is_denied ? "denied" : "no answer"});
        continue;
      }
      table.row({top_cell(s, "id"), escape_controls(node.endpoint),
                 field_or(s, "witness", false) ? "witness" : top_cell(s, "role"),
                 top_cell(s, "term"), top_cell(s, "commit"), top_cell(s, "applied"),
                 top_cell(s, "sessions"), counter_rate_cell(s, last, "requests", seconds),
                 counter_rate_cell(s, last, "queries", seconds), top_cell(s, "health")});
    }
    return table.text();
  }

 private:
  std::map<std::string, Json> before_;  // by endpoint
  int64_t looked_ms_ = mono_ms();
};

template <class Cells>
std::string top_section(const char* title, std::vector<std::string> header, const Json& rows,
                        size_t rows_max, const Cells& cells_of) {
  if (rows.empty()) return {};
  Table table(std::move(header));
  for (size_t i = 0; i < std::min(rows.size(), rows_max); ++i) table.row(cells_of(rows[i]));
  std::string text = std::string("\n") + title + "\n" + table.text();
  if (rows.size() > rows_max) text += "and " + std::to_string(rows.size() - rows_max) + " more\n";
  return text;
}

std::string usage_tables(const Json& merged, size_t rows_max) {
  using Cells = std::vector<std::string>;
  const auto method = [](const Json& m) -> Cells {
    return {top_cell(m, "service"),
            top_cell(m, "name"),
            top_cell(m, "kind"),
            top_cell(m, "calls"),
            top_cell(m, "failed"),
            top_cell(m, "shed"),
            percent_text(real_field(m, "share")),
            mean_time_cell(m, "run_ms"),
            mean_time_cell(m, "wait_ms")};
  };
  const auto caller = [](const Json& c) -> Cells {
    return {top_cell(c, "service"),
            top_cell(c, "member"),
            caller_text(c),
            top_cell(c, "name"),
            top_cell(c, "key"),
            top_cell(c, "calls"),
            percent_text(real_field(c, "share"))};
  };
  const auto worker = [](const Json& w) -> Cells {
    return {top_cell(w, "service"), top_cell(w, "member"), top_cell(w, "role"), top_cell(w, "pid"),
            std::to_string(std::llround(real_field(w, "memory_bytes") / (1 << 20))) + " MiB"};
  };
  return top_section("Methods in the last half minute",
                     {"SERVICE", "METHOD", "KIND", "CALLS", "FAILED", "SHED", "SHARE", "MEAN RUN",
                      "MEAN WAIT"},
                     merged["methods"], rows_max, method) +
         top_section("Busiest callers",
                     {"SERVICE", "MEMBER", "CALLER", "NAME", "KEY", "CALLS", "SHARE"},
                     merged["callers"], rows_max, caller) +
         top_section("Workers", {"SERVICE", "MEMBER", "ROLE", "PID", "MEMORY"}, merged["workers"],
                     rows_max, worker);
}

// The lists share the lines below the members, and the terminal cuts off long lines.
std::string top_screen(const std::string& head, const Json& merged) {
  constexpr size_t kLists = 3, kLinesAroundList = 4, kListRowsMin = 3, kDefaultLines = 24;
  winsize size{};
  ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  const size_t lines = size.ws_row != 0 ? size.ws_row : kDefaultLines;
  const size_t taken =
      static_cast<size_t>(std::ranges::count(head, '\n')) + kLists * kLinesAroundList;
  std::string text =
      head +
      usage_tables(merged, std::max(kListRowsMin, (lines - std::min(lines, taken)) / kLists));
  size_t end = 0;
  for (size_t line = 1; line < lines && end < text.size(); ++line) end = text.find('\n', end) + 1;
  return "\x1b[H\x1b[J\x1b[?7l" + text.substr(0, end) + "\x1b[?7h";
}

void require_an_answer(const std::vector<NodeAnswer>& nodes) {
  if (std::ranges::any_of(nodes, &NodeAnswer::reachable)) return;
  if (has_denial(nodes)) throw Denied(kUnavailable, kStatusDenied);
  throw Failure(kUnavailable, "no server answers; see: raftcs status");
}

int run_top(const Context& context, const TopOptions& options) {
  catch_interrupts();
  Session session(context.endpoint_list(), context.timeout_ms);
  const bool is_screen = isatty(STDOUT_FILENO) != 0 && !context.json();
  // Scripts rely on a plain `top` to continue in a pipe.
  const uint32_t times = options.times.value_or(is_screen || options.service.empty() ? 0 : 1);
  const int64_t each_ms = std::min<int64_t>(context.timeout_ms, times == 1 ? 2'000 : 1'000);
  MemberTable members;
  for (uint32_t n = 1; !interrupted(); ++n) {
    const std::vector<NodeAnswer> nodes = ask_all(session, context.endpoint_list(), each_ms);
    const Json usage = ask_usage(session, nodes, each_ms, options.service);
    const bool awaits_cluster =
        times == 0 && !has_denial(nodes) && std::ranges::none_of(nodes, &NodeAnswer::reachable);
    if (n == 1 && usage.empty() && !options.service.empty() && !awaits_cluster) {
      if (has_denial(nodes)) throw Denied(kUnavailable, kStatusDenied);
      require_an_answer(nodes);
      throw Failure(kFailed, "no member reports a table service '" + options.service +
                                 "'; see: raftcs service list");
    }
    Json merged = merge_usage(usage);
    if (context.json()) {
      merged["health"] = judge(nodes).line();
      print_json(merged);
    } else {
      const std::string head = judge(nodes).line() + "\n\n" + members.text(nodes);
      write_out(is_screen ? top_screen(head, merged) : head + usage_tables(merged, SIZE_MAX));
    }
    if (n == times) {
      require_an_answer(nodes);
      break;
    }
    const int64_t end_ms = mono_ms() + int64_t{options.interval_s} * 1'000;
    while (mono_ms() < end_ms && !interrupted()) usleep(50'000);
  }
  return kDone;
}

}  // namespace

void add_top_command(CLI::App& app, Context& context) {
  auto options = std::make_shared<TopOptions>();
  CLI::App* command =
      app.add_subcommand("top", "show the members, and the busiest methods, callers and workers");
  command->add_option("SERVICE", options->service, "only this table service; default: all");
  add_number(command, "--interval", options->interval_s, "seconds between refreshes")
      ->check(CLI::Range(1, 3'600));
  add_number(command, "--times", options->times,
             "number of refreshes; 0: until interrupted; default: 0, or 1 for a SERVICE in a pipe");
  command->callback([&context, options] {
    context.action = [&context, options] { return run_top(context, *options); };
  });
}

}  // namespace tools
