// help.cpp: see help.hpp.
#include "cli/help.hpp"

#include <algorithm>
#include <memory>
#include <numeric>

namespace tools {
namespace {

struct CommandExample {
  const char* command;
  const char* arguments;
};

struct CommandGroup {
  const char* task;
  std::vector<CommandExample> commands;
};

std::vector<CommandGroup> command_groups() {
  return {{"develop a service",
           {{"new", "bank --language python"},
            {"dev", "--plugins . --nodes 1"},
            {"invoke", "bank deposit ann 500"},
            {"help", "table import"}}},
          {"manage services and their data",
           {{"service", "create bank org.example.bank"},
            {"deployment", "wait bank bank.run"},
            {"table", "scan bank accounts --limit 10"},
            {"timer", "list bank"},
            {"plugin", "list"}}},
          {"inspect a cluster",
           {{"status", "-e 127.0.0.1:7001"},
            {"top", "bank"},
            {"explain", "member 2"},
            {"session", "list"}}},
          {"operate a cluster",
           {{"init-cluster", "cluster node1 node2 node3 --admin alice"},
            {"member", "add 4 node4:7101 node4:7001"},
            {"leader", "transfer 2"},
            {"drain", "-e node1:7001"},
            {"level", "raise --dry-run"},
            {"keygen", "alice"}}},
          {"back up and recover",
           {{"backup", "monday.backup"},
            {"snapshot", "-e node1:7001"},
            {"log", "verify --data node1"},
            {"replay", "--data node1 --plugin tickets.so"},
            {"force-new-cluster", "--data node1"}}},
          {"use built-in and untyped services",
           {{"kv", "put colour blue"},
            {"sql", "'select count(*) from orders'"},
            {"queue", "put mail 'hello'"},
            {"lock", "nightly -- ./report.sh"},
            {"call", "kv --query --json '[\"get\", \"colour\"]'"}}}};
}

// CLI11 appends each validator to the type, as in "UINT:INT in [1 - 9]" or "TEXT:{a,b}". A range is
// left to the error for a value outside it.
std::string plain_value_name(const std::string& type) {
  const size_t colon = type.find(':');
  if (type.starts_with("TEXT:")) return type.substr(colon + 1);
  const std::string name = type.substr(0, colon);
  return name == "INT" || name == "UINT" ? "N" : name;
}

class HelpFormatter final : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    std::string text = Formatter::make_option_opts(option);
    const std::string type = option->get_type_name();
    if (const size_t at = text.find(type); at != std::string::npos)
      text.replace(at, type.size(), plain_value_name(type));
    return text;
  }

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent() != nullptr) return Formatter::make_subcommands(app, mode);
    std::string text;
    for (const CommandGroup& group : command_groups()) {
      text.append("\nCommands to ").append(group.task).append(":\n");
      for (const CommandExample& each : group.commands)
        text += make_subcommand(app->get_subcommand(each.command));
    }
    return text;
  }
};

void use_formatter(CLI::App& app, const std::shared_ptr<HelpFormatter>& formatter) {
  app.formatter(formatter);
  for (CLI::App* command : app.get_subcommands({})) use_formatter(*command, formatter);
}

std::string command_path(const CLI::App& command) {
  const CLI::App* parent = command.get_parent();
  return parent == nullptr ? "raftcs" : command_path(*parent) + " " + command.get_name();
}

// The Levenshtein distance.
size_t typing_distance(std::string_view typed, std::string_view name) {
  std::vector<size_t> costs(name.size() + 1);
  std::iota(costs.begin(), costs.end(), size_t{0});
  for (const char letter : typed) {
    const std::vector<size_t> before = costs;
    ++costs[0];
    for (size_t i = 0; i < name.size(); ++i)
      costs[i + 1] =
          letter == name[i] ? before[i] : 1 + std::min({before[i], before[i + 1], costs[i]});
  }
  return costs.back();
}

std::string no_such_command(const CLI::App& parent, const std::string& word) {
  constexpr size_t kTyposMax = 2;
  std::string suggestion;
  size_t best = kTyposMax + 1;
  for (const CLI::App* command : parent.get_subcommands({})) {
    const std::string& name = command->get_name();
    const size_t distance = name.starts_with(word) ? 0 : typing_distance(word, name);
    if (distance >= best) continue;
    best = distance;
    suggestion = " Did you mean '" + name + "'?";
  }
  if (parent.get_option_no_throw("--" + word) != nullptr)
    suggestion = " Did you mean '--" + word + "'?";
  for (const CLI::App* command : parent.get_subcommands({}))
    for (const CLI::App* inner : command->get_subcommands({}))
      if (inner->get_name() == word && best > 0) {
        best = 0;
        suggestion = " Did you mean '" + command->get_name() + " " + word + "'?";
      }
  return "'" + word + "' is not a command of " + command_path(parent) + "." + suggestion;
}

int print_help(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  for (const std::string& word : words) {
    const std::vector<const CLI::App*> named =
        command->get_subcommands([&word](const CLI::App* each) { return each->check_name(word); });
    if (named.empty()) throw Failure(kUsage, no_such_command(*command, word));
    command = named.front();
  }
  write_out(HelpFormatter().make_help(command, command_path(*command), CLI::AppFormatMode::Normal));
  return kDone;
}

}  // namespace

void add_help(CLI::App& app, Context& context) {
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* help = app.add_subcommand("help", "show the options of a command, and an example");
  help->add_option("COMMAND", *words, "a command, and its subcommand");
  help->callback([&app, &context, words] {
    context.action = [&app, words] { return print_help(app, *words); };
  });
  for (const CommandGroup& group : command_groups())
    for (const CommandExample& each : group.commands) {
      CLI::App* command = app.get_subcommand(each.command);
      command->group(group.task);
      command->footer("Example: " + command_path(*command) + " " + each.arguments + "\n\n" +
                      command->get_footer());
    }
  for (const CLI::App* command : app.get_subcommands({}))
    if (command->get_group() == app.get_group())
      throw std::logic_error("--help does not list the command " + command->get_name());
  use_formatter(app, std::make_shared<HelpFormatter>());
}

std::string usage_error(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  const bool needs_command = command == &app || command->get_require_subcommand_min() > 0;
  const std::vector<std::string> unknown = app.remaining(true);
  const bool is_mistyped = needs_command && !unknown.empty() && !unknown.front().starts_with('-');
  const std::string text = is_mistyped ? no_such_command(*command, unknown.front()) : error.what();
  return text + (text.ends_with('.') || text.ends_with('?') ? " " : "; ") + command_path(*command) +
         (needs_command ? " --help lists the commands." : " --help lists the options.");
}

}  // namespace tools
