// options.cpp: see options.hpp. A flag is only another way to write a setting: its name, range
// and meaning are those of the table in the library.
#include "daemon/server/options.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "tools/common/process.hpp"
#include "daemon/server/log.hpp"

namespace tools {

namespace {

struct Flag {
  const char* flag;
  const char* setting;
  const char* what;
  const char* text;
};

constexpr Flag kFlags[] = {
    {"--id", "server.id", "N", "this node's id, from 1, unique in the cluster"},
    {"--data", "server.data", "DIR", "data directory; created if missing"},
    {"--client-listen", "server.client_listen", "tcp://HOST:PORT", "listen address for clients"},
    {"--peer-listen", "server.peer_listen", "tcp://HOST:PORT", "listen address for other nodes"},
    {"--client-advertise", "server.client_advertise", "tcp://HOST:PORT",
     "address advertised to clients, if not the listen address"},
    {"--peer-advertise", "server.peer_advertise", "tcp://HOST:PORT",
     "address advertised to other nodes, if not the listen address"},
    {"--http-listen", "server.http_listen", "HOST:PORT",
     "listen address for metrics, probes and the status page; default: off"},
    {"--plugins", "server.plugins", "DIR",
     "plugin directory (*.so, *.run); default: the installed plugins"},
    {"--log-level", "server.log_level", "LEVEL", "debug, info, warning or error"},
    {"--log-format", "server.log_format", "FORMAT", "text or json"},
    {"--cluster", "server.cluster", "ID=PEER/CLIENT,...",
     "initial members; one may end in /witness. Default: an empty data directory bootstraps a "
     "single-node cluster"},
    {"--join", "server.join", "ENDPOINTS", "client addresses of a running cluster to join"},
    {"--restore", "server.restore", "FILE|DIR",
     "restore a backup as a new cluster; the data directory must be empty"},
    {"--until", "server.restore_until", "TIME|INDEX",
     "restore the archive in --restore up to this time or log index"},
    {"--import", "server.import", "DIR",
     "copy a closed database into a service of a new cluster; the data directory must be empty"},
    {"--import-service", "server.import_service", "NAME", "with --import: the service's name"},
    {"--import-type", "server.import_type", "TYPE", "with --import: its state machine type"},
    {"--import-into", "server.import_into", "SUBDIR",
     "with --import: the database's path within the service's directory, such as db"},
};

// A cell of a markdown table: a bar would end it.
std::string cell(const char* text) {
  std::string out;
  for (const char* c = text == nullptr ? "" : text; *c != '\0'; ++c) {
    if (*c == '|') out += '\\';
    out += *c;
  }
  return out;
}

// What a missing setting of the command line is, before the library says so in its own words.
void check_needed(const raftcs::Config& config) {
  if (const std::string id = config.get("server.id"); id.empty() || id == "0") {
    throw Failure(kUsage, "the node id is missing: pass --id N (from 1, unique in the cluster)");
  }
  if (config.get("server.data").empty()) {
    throw Failure(kUsage,
                  "the data directory is missing: pass --data DIR (it is created if necessary)");
  }
}

// The plugins that were installed with this program; in a build folder there are none.
std::string installed_plugins() {
  std::error_code problem;
  const std::filesystem::path program = self_path();
  const auto folder = (program.parent_path() / RAFTCS_PLUGINS_FROM_BIN).lexically_normal();
  return std::filesystem::is_directory(folder, problem) ? folder.string() : std::string();
}

// A stray argument is not quoted, because it may be the secret value of a --set.
std::string unexpected_argument(const std::string& word, int argc, char** argv) {
  if (word.starts_with("--")) return "unknown option " + word.substr(0, word.find_first_of("= "));
  return "argument " + std::to_string(std::find(argv + 1, argv + argc, word) - argv) +
         " belongs to no option; put a value with spaces in quotes";
}

}  // namespace

bool parse_command_line(int argc, char** argv, ServerOptions& options, int& exit_code) {
  CLI::App app("raftcs-server: one node of a raftcs cluster");
  app.footer(
      "Example, a single-node cluster:\n"
      "  raftcs-server --id 1 --data ./n1 --client-listen tcp://127.0.0.1:7001 --plugins "
      "./plugins\n"
      "All settings: raftcs-server --print-settings");
  std::vector<std::string> values(std::size(kFlags));
  for (size_t i = 0; i < std::size(kFlags); ++i) {
    app.add_option(kFlags[i].flag, values[i], kFlags[i].text)->type_name(kFlags[i].what);
  }
  app.add_option("--config", options.config_file, "settings file (TOML)")->type_name("FILE");
  app.add_option("--set", options.pairs, "one setting; may be repeated")
      ->type_name("KEY=VALUE")
      ->expected(1)
      ->take_all();
  app.add_flag("--check-config", options.check_config,
               "validate the settings, report what a start would do, and exit");
  app.add_flag("--print-settings", options.print_settings, "print all settings (markdown)");
  bool witness = false;
  app.add_flag("--witness", witness, "run as a witness, which votes but stores no data");
  bool pauses_timers = false;
  app.add_flag("--pause-timers", pauses_timers, "the default: a restore pauses all timers");
  bool version = false;
  app.add_flag("--version", version, "print the version");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    bool fine = error.get_exit_code() == 0;
    if (fine) {
      app.exit(error);
    } else {
      const std::vector<std::string> stray = app.remaining();
      log_failure((stray.empty() ? error.what() : unexpected_argument(stray[0], argc, argv)) +
                  "; raftcs-server --help explains.");
    }
    exit_code = fine ? kDone : kUsage;
    return false;
  }
  if (version) {
    std::printf("raftcs-server %s\n", version_text().c_str());
    exit_code = kDone;
    return false;
  }
  if (witness) options.settings.emplace_back("server.witness", "true");
  if (pauses_timers) options.settings.emplace_back("server.restore_pauses_timers", "true");
  for (size_t i = 0; i < std::size(kFlags); ++i) {
    if (app.count(kFlags[i].flag) == 0) continue;
    if (std::string(kFlags[i].flag) == "--join") values[i] = join(parse_endpoints(values[i]), ",");
    options.settings.emplace_back(kFlags[i].setting, values[i]);
  }
  return true;
}

raftcs::Config settings_of(const ServerOptions& options) {
  raftcs::Config config = raftcs::Config::defaults();
  set(config, "server.plugins", installed_plugins());
  // A program that has a server in it may expect no other processes.
  set(config, "plugins.in_node", "");
  if (!options.config_file.empty()) load_file(config, options.config_file);
  check_pairs(options.pairs);
  for (const std::string& pair : options.pairs) set_pair(config, pair);
  for (const auto& [name, value] : options.settings) set(config, name, value);
  check_needed(config);
  return config;
}

std::string log_format_of(const ServerOptions& options) {
  raftcs::Config config = raftcs::Config::defaults();
  const auto attempt = [](const auto& setting) {
    try {
      setting();
    } catch (const Failure&) {  // told by settings_of()
    }
  };
  if (!options.config_file.empty())
    attempt([&] { load_file(config, options.config_file); });
  for (const std::string& pair : options.pairs) attempt([&] { set_pair(config, pair); });
  for (const auto& [name, value] : options.settings)
    attempt([&, &name = name, &value = value] { set(config, name, value); });
  return config.get("server.log_format");
}

// The same text as docs/operate/settings.md, which a test of the library compares with its table.
std::string settings_markdown() {
  std::string out =
      "# Settings\n\n"
      "Printed from the table in `src/config/settings.cpp`; a test compares the two.\n\n"
      "A setting is given by `raftcs_config_set`, by `--set NAME=VALUE` of the programs, or in a "
      "TOML file, where a\ntable `[client.request]` with the key `timeout_ms` is the setting "
      "`client.request.timeout_ms`. Sizes may end in\n`KiB`, `MiB` or `GiB`.\n\n"
      "| name | type | default | range | unit | meaning |\n"
      "|---|---|---|---|---|---|\n";
  for (uint32_t i = 0;; ++i) {
    raftcs_setting_t setting{};
    setting.struct_size = sizeof setting;
    if (raftcs_setting_at(i, &setting) != RAFTCS_OK) return out;
    std::string value = *setting.default_value == '\0'
                            ? std::string()
                            : "`" + std::string(setting.default_value) + "`";
    out += "| `" + std::string(setting.name) + "` | " + setting.type + " | " + value + " | " +
           cell(setting.range) + " | " + setting.unit + " | " + setting.text + " |\n";
  }
}

}  // namespace tools
