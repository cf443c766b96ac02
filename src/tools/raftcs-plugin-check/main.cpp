// main.cpp: raftcs-plugin-check FILE.so: loads a plugin as a server would and tries to break it.
//
// Each check runs in a process of its own: a crash or a hang is a finding, and the others still
// run. With --against the plugin runs beside the file before it over what a cluster has stored.
// Exit codes: 0 all passed, 1 something failed, 2 usage.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>

#include "calls.hpp"
#include "checks.hpp"
#include "tools/common/forked_call.hpp"
#include "tools/common/api.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/replay_process.hpp"
#include "tools/common/text.hpp"
#include "raftcs.h"
#include "table_checks.hpp"

namespace {

constexpr char kUsage[] =
    "usage: raftcs-plugin-check [--seed N] [--count N] [--commands FILE] [--capability N=V]...\n"
    "                           [--timeout MS] PLUGIN.so\n"
    "       raftcs-plugin-check --against OLD.so NEW.so --data DIR [--timeout MS]\n"
    "       raftcs-plugin-check --against OLD NEW      (table services)\n"
    "  --seed N         seed for the random commands (default: 1)\n"
    "  --count N        number of commands (default: 2000)\n"
    "  --commands FILE  sample commands to run and mutate, one per line in hexadecimal\n"
    "  --capability N=V a capability of the test sessions\n"
    "  --timeout MS     time after which a call counts as hung (default: 10000)\n"
    "  --against FILE   the previous plugin file: report the first entry that diverges,\n"
    "                   or the first change of a table that a node would refuse\n"
    "  --data DIR       data directory of a stopped node, or a backup\n";

int digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

bool read_samples(const char* path, std::vector<std::string>* out) {
  std::ifstream in(path);
  if (!in) return false;
  for (std::string line; std::getline(in, line);) {
    std::string bytes;
    if (line.size() % 2 != 0) return false;
    for (size_t i = 0; i < line.size(); i += 2) {
      const int hi = digit(line[i]), lo = digit(line[i + 1]);
      if (hi < 0 || lo < 0) return false;
      bytes += static_cast<char>(hi * 16 + lo);
    }
    if (!line.empty()) out->push_back(bytes);
  }
  return true;
}

struct Arguments {
  plugin_check::Options options;
  tools::Rehearsal rehearsal;  // its plugin is the file to check
};

bool parse_number(const char* text, uint64_t max, uint64_t* out) {
  char* end = nullptr;
  errno = 0;
  *out = std::strtoull(text, &end, 10);
  return text[0] >= '0' && text[0] <= '9' && *end == '\0' && errno == 0 && *out <= max;
}

bool parse_option(const std::string& name, const char* value, Arguments* out) {
  uint64_t number = 0;
  if (name == "--seed") return parse_number(value, UINT64_MAX, &out->options.seed);
  if (name == "--count") {
    if (!parse_number(value, UINT32_MAX, &number)) return false;
    out->options.commands = static_cast<uint32_t>(number);
  } else if (name == "--timeout") {
    if (!parse_number(value, 86'400'000, &number) || number == 0) return false;
    out->rehearsal.call_timeout_ms = static_cast<int64_t>(number);
  } else if (name == "--against") {
    out->rehearsal.against = value;
  } else if (name == "--data") {
    out->rehearsal.data = value;
  } else if (name == "--commands") {
    if (read_samples(value, &out->options.samples)) return true;
    std::fprintf(stderr, "%s: not a file of hexadecimal lines\n", value);
    return false;
  } else if (name == "--capability") {
    const std::string pair = value;
    const size_t at = pair.find('=');
    if (at == std::string::npos) return false;
    out->options.capabilities.emplace_back(pair.substr(0, at), pair.substr(at + 1));
  } else {
    return false;
  }
  return true;
}

bool parse(int argc, char** argv, Arguments* out) {
  for (int i = 1; i < argc; ++i) {
    const std::string arg = argv[i];
    if (arg.empty() || arg[0] != '-') {
      if (!out->rehearsal.plugin.empty()) return false;
      out->rehearsal.plugin = arg;
    } else if (i + 1 == argc || !parse_option(arg, argv[++i], out)) {
      return false;
    }
  }
  std::sort(out->options.capabilities.begin(), out->options.capabilities.end());
  const std::string& file = out->rehearsal.plugin;
  out->options.in_process = file.size() < 4 || file.compare(file.size() - 4, 4, ".run") != 0;
  return !out->rehearsal.plugin.empty() &&
         (out->rehearsal.data.empty() || !out->rehearsal.against.empty());
}

// The first byte that the child says is whether it passed.
plugin_check::Finding run_check(const plugin_check::Check& check, int64_t timeout_ms) {
  const tools::Ending ending =
      tools::run_apart(timeout_ms, [&](tools::Whereabouts& place, const tools::Say& say) {
        const auto f = check([&](const char* function, const std::string& where) {
          function[0] == '\0' ? place.leave() : place.enter(function, where);
        });
        say((!f.passed ? "-" : f.doubtful ? "?" : "+") + f.text);
        return 0;
      });
  if (!ending.cut_short.empty()) return {"", false, "the plugin " + ending.cut_short, true};
  if (ending.said.empty()) return {"", false, "the check produced no result", true};
  return {"", ending.said[0] != '-', ending.said.substr(1), false, ending.said[0] == '?'};
}

using PluginCheck =
    std::function<plugin_check::Finding(const raftcs_plugin_t*, const plugin_check::OnCall&)>;

// Only child processes load the plugin: threads that it starts while it is loaded, such as those
// of Go's runtime, would not survive a fork.
plugin_check::Finding run_loaded(const Arguments& arguments, const PluginCheck& check) {
  return run_check(
      [&](const plugin_check::OnCall& on_call) -> plugin_check::Finding {
        raftcs_plugin_t* plugin = nullptr;
        raftcs_error_t* error = nullptr;
        on_call("startup", {});
        const auto status = raftcs_plugin_open(arguments.rehearsal.plugin.c_str(), &plugin, &error);
        on_call("", {});
        if (status != RAFTCS_OK) return {"", false, raftcs_error_text(error)};
        return check(plugin, on_call);
      },
      arguments.rehearsal.call_timeout_ms);
}

// A child reports byte strings as lines of hexadecimal digits.
plugin_check::Finding report(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += tools::to_hex(item) + "\n";
  return {"", true, text};
}

std::vector<std::string> reported(const plugin_check::Finding& finding) {
  std::vector<std::string> items;
  std::istringstream in(finding.passed ? finding.text : "");
  for (std::string line; std::getline(in, line);) items.push_back(tools::from_hex(line).value());
  return items;
}

raftcs_sm_type_t copy_of_type(const raftcs_plugin_t* plugin, uint32_t i) {
  const raftcs_sm_type_t* type = raftcs_plugin_type(plugin, i);
  raftcs_sm_type_t copy{};
  std::memcpy(&copy, type, std::min<size_t>(type->struct_size, sizeof copy));
  return copy;
}

// The plugin's name and version, then the id and the descriptor of each type.
plugin_check::Finding list_types(const raftcs_plugin_t* plugin, const plugin_check::OnCall&) {
  std::vector<std::string> items = {raftcs_plugin_name(plugin), raftcs_plugin_version(plugin)};
  for (uint32_t i = 0; i < raftcs_plugin_type_count(plugin); ++i) {
    const raftcs_sm_type_t type = copy_of_type(plugin, i);
    items.emplace_back(type.id);
    items.emplace_back(reinterpret_cast<const char*>(&type), sizeof type);
  }
  return report(items);
}

// Adds generated calls to the samples. A plugin that fails here fails in the checks too.
plugin_check::Options options_for_type(const Arguments& arguments, uint32_t i) {
  plugin_check::Options options = arguments.options;
  const auto calls = reported(run_loaded(arguments, [&](const auto* plugin, const auto& on_call) {
    return report(plugin_check::generate_calls(raftcs_plugin_type(plugin, i), options, on_call));
  }));
  if (!calls.empty()) std::printf("ok   description: generated %zu calls\n", calls.size());
  if (!calls.empty()) options.refusing_method = plugin_check::refusing_method;
  const auto& given = arguments.options.samples;  // half of the commands, however few they are
  while (!given.empty() && options.samples.size() < calls.size())
    options.samples.insert(options.samples.end(), given.begin(), given.end());
  options.samples.insert(options.samples.end(), calls.begin(), calls.end());
  return options;
}

// Returns 1 for a failure.
int print_finding(const plugin_check::Finding& f) {
  std::printf("%s %s: %s\n", !f.passed ? "FAIL" : f.doubtful ? "warn" : "ok  ", f.check.c_str(),
              f.text.c_str());
  std::fflush(stdout);
  return f.passed ? 0 : 1;
}

// The child prints the findings. Workers have deadlines of their own.
int check_tables(const Arguments& arguments, const std::function<plugin_check::Findings(
                                                 const raftcs_plugin_t*)>& findings_of) {
  plugin_check::Finding ended = run_loaded(arguments, [&](const auto* plugin, const auto&) {
    int failed = 0;
    for (const auto& finding : findings_of(plugin)) failed |= print_finding(finding);
    return plugin_check::Finding{"", failed == 0, ""};
  });
  ended.check = "load";
  ended.text = tools::escape_controls(ended.text);
  return !ended.text.empty() ? print_finding(ended) : ended.passed ? 0 : 1;
}

// Table services need no data for this, and the others need nothing else.
int check_against(const Arguments& arguments) {
  Arguments old = arguments;
  old.rehearsal.plugin = arguments.rehearsal.against;
  const std::vector<std::string> items = reported(run_loaded(old, list_types));
  size_t with_tables = 0;
  for (size_t i = 3; i < items.size(); i += 2) {
    raftcs_sm_type_t type{};
    items[i].copy(reinterpret_cast<char*>(&type), sizeof type);
    with_tables += (type.flags & RAFTCS_SM_TABLES) != 0 ? 1 : 0;
  }
  const bool has_data = !arguments.rehearsal.data.empty();
  const bool has_others = items.empty() || with_tables + 1 < items.size() / 2;
  if (with_tables == 0 && !has_data && !items.empty()) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  int failed = 0;
  if (with_tables != 0 || !has_data)
    failed = check_tables(arguments, [&](const raftcs_plugin_t* plugin) {
      return plugin_check::check_schemas(arguments.rehearsal.against, plugin);
    });
  if (!has_data) return failed;
  if (has_others) return failed | tools::rehearse(arguments.rehearsal, tools::print_step);
  print_finding({.check = "data",
                 .passed = true,
                 .text = "--data is not used for a table service. Only the two files were "
                         "compared, so the stored schema can still conflict with the new file",
                 .doubtful = true});
  return failed;
}

int check(const Arguments& arguments) {
  const plugin_check::Finding loaded = run_loaded(arguments, list_types);
  if (!loaded.passed) {
    std::printf("FAIL load: %s\n", tools::terminal_text(loaded.text).c_str());
    return 1;
  }
  const std::vector<std::string> items = reported(loaded);
  std::printf("plugin %s %s\n", items.at(0).c_str(), items.at(1).c_str());
  int failed = 0;
  for (uint32_t i = 0; i + 1 < items.size() / 2; ++i) {
    // Its functions cannot be called in this process. Each child replaces them with its own.
    raftcs_sm_type_t type{};
    items[2 * i + 3].copy(reinterpret_cast<char*>(&type), sizeof type);
    type.id = items[2 * i + 2].c_str();
    if ((type.flags & RAFTCS_SM_TABLES) != 0) {
      std::printf("ok   kind: %s is a table service, which need not be deterministic\n", type.id);
      failed |= check_tables(arguments, [&](const raftcs_plugin_t* plugin) {
        return plugin_check::check_table_service(raftcs_plugin_type(plugin, i), arguments.options);
      });
      continue;
    }
    plugin_check::check_type(
        &type, options_for_type(arguments, i),
        [&](const plugin_check::Check& one) {
          return run_loaded(arguments, [&](const auto* plugin, const auto& on_call) {
            type = copy_of_type(plugin, i);
            return one(on_call);
          });
        },
        [&](const plugin_check::Finding& f) { failed |= print_finding(f); });
  }
  return failed;
}

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments;
  if (!parse(argc, argv, &arguments)) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  std::signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, the exit status of children would be lost
  std::signal(SIGPIPE, SIG_IGN);  // else who stops reading would look like a crash of the plugin
  int code = 1;
  try {
    code = arguments.rehearsal.against.empty() ? check(arguments) : check_against(arguments);
  } catch (const std::exception& error) {
    std::printf("FAIL %s\n", error.what());
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) code = 1;
  _exit(code);  // what the plugin would do at an exit is not to change the answer
}
