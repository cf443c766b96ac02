// dev.cpp: `raftcs dev`: a cluster on loopback that follows its plugins, until Ctrl-C.
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/context.hpp"
#include "cli/develop/plugin_watch.hpp"
#include "cli/process/interrupt.hpp"
#include "cli/table/index_builds.hpp"
#include "tools/common/process.hpp"

namespace tools {

namespace {

struct DevOptions {
  std::optional<size_t> nodes;
  uint16_t port = 0;
  std::string plugins, data;
  std::vector<std::string> settings;

  bool sets(std::string_view name) const {
    return std::any_of(settings.begin(), settings.end(),
                       [name](const std::string& each) { return each.starts_with(name); });
  }
};

// A temporary directory, or the one of --data, which is kept.
class DevDirectory {
 public:
  explicit DevDirectory(const std::string& kept) : is_kept_(!kept.empty()), path_(kept) {
    if (is_kept_) {
      std::filesystem::create_directories(path_);
      if (!std::filesystem::is_empty(path_) && !std::filesystem::exists(ports_file()))
        throw Failure(kUsage, path_ + " has other files. Give --data a new or empty directory");
      return;
    }
    path_ = std::filesystem::temp_directory_path() / "raftcs-dev-XXXXXX";
    if (mkdtemp(path_.data()) == nullptr)
      throw Failure(kFailed, "cannot create " + path_ + ": " + std::strerror(errno));
  }
  DevDirectory(const DevDirectory&) = delete;
  ~DevDirectory() {
    std::error_code ignored;
    if (!is_kept_) std::filesystem::remove_all(path_, ignored);
  }
  const std::string& path() const { return path_; }
  std::string ports_file() const { return path_ + "/ports"; }

 private:
  const bool is_kept_;
  std::string path_;
};

// Of a node's informational lines, a developer wants a plugin's output and its deployments.
bool is_routine(const std::string& line) {
  return line.compare(std::min(line.find(' '), line.size()), 6, " info ") == 0 &&
         line.find(" says: ") == std::string::npos && line.find("' runs ") == std::string::npos;
}

// A server or the gateway. Its log is copied to stderr.
class DevProcess {
 public:
  enum class State { starting, ready, exited };

  DevProcess(std::string name, const std::string& directory, const std::vector<std::string>& words,
             bool hides_routine)
      : name_(std::move(name)),
        hides_routine_(hides_routine),
        child_(words, directory + "/" + name_ + ".log"),
        log_(child_.log()) {}

  State poll() {
    if (state_ == State::exited) return state_;
    const bool is_running = child_.running();
    log_.clear();
    for (std::string part; std::getline(log_, part);) {
      line_ += part;
      if (log_.eof()) break;  // the rest of the line comes later
      if (line_.starts_with("ready "))
        state_ = State::ready;
      else if (!hides_routine_ || !is_routine(line_))
        std::fprintf(stderr, "%s: %s\n", name_.c_str(), line_.c_str());
      line_.clear();
    }
    if (is_running || interrupted()) return state_;
    if (state_ == State::starting) throw Failure(kFailed, name_ + " failed to start; see above");
    std::fprintf(stderr, "%s has exited\n", name_.c_str());
    return state_ = State::exited;
  }
  bool is_node() const { return name_.starts_with("node-"); }
  pid_t pid() const { return child_.pid(); }

 private:
  const std::string name_;
  const bool hides_routine_;
  Child child_;
  std::ifstream log_;
  std::string line_;
  State state_ = State::starting;
};

class DevCluster {
 public:
  explicit DevCluster(const DevOptions& options)
      : options_(options), directory_(options.data), watch_(options.plugins) {
    choose_ports();
    std::vector<std::string> endpoints;
    for (size_t i = 0; i < nodes_; ++i) endpoints.push_back(address(kClient, i));
    summary_ = {{"endpoints", join(endpoints, ",")}, {"status_page", url("http", kHttp) + "/"}};
    start_nodes();
    start_gateway(join(endpoints, ","));
    summary_["data"] = directory_.path();
  }

  const Json& summary() const { return summary_; }

  // Copies the logs until all processes are ready. False: interrupted.
  bool wait_until_ready() {
    while (!interrupted() && is_any(DevProcess::State::starting)) usleep(kPollUs);
    return !interrupted();
  }

  // Copies the logs and follows the plugins, until all processes have exited. False: interrupted.
  bool run() {
    constexpr int kPollsPerLook = 6;
    for (int polls = 0; !interrupted(); usleep(kPollUs), polls = (polls + 1) % kPollsPerLook) {
      if (!is_any(DevProcess::State::ready) && !interrupted()) return true;
      if (polls == 0) follow_plugins();
      if (polls == 0 && !table_plugins_.empty()) report_builds();
    }
    return false;
  }

 private:
  enum Listener : size_t { kClient, kPeer, kHttp, kGateway };
  static constexpr useconds_t kPollUs = 50'000;
  static constexpr int kServiceLooks = 100;

  bool is_any(DevProcess::State state) {
    size_t count = 0;
    for (DevProcess& process : processes_) count += process.poll() == state ? 1 : 0;
    return count != 0;
  }

  // The members' addresses are part of the data, so a kept cluster keeps its ports.
  void choose_ports() {
    std::ifstream saved(directory_.ports_file());
    for (uint16_t port = 0; saved >> port;) ports_.push_back(port);
    is_new_ = ports_.size() <= kGateway;
    nodes_ = is_new_ ? options_.nodes.value_or(3) : ports_.size() / kGateway;
    if (options_.nodes.value_or(nodes_) != nodes_)
      throw Failure(kUsage, directory_.path() + " has a cluster of " + std::to_string(nodes_) +
                                " node(s). Omit --nodes, or use another directory");
    if (is_new_) ports_ = free_ports(kGateway * nodes_ + 1);
    std::ofstream out(directory_.ports_file());
    for (size_t i = 0; i < ports_.size(); ++i) {
      if (options_.port != 0) ports_[i] = static_cast<uint16_t>(options_.port + i);
      out << ports_[i] << '\n';
    }
  }

  // A node reloads the file of a table service by itself. Anything else needs a restart: a module
  // that a plugin imports, a deterministic service, or a plugin that has not loaded yet.
  void follow_plugins() {
    if (looks_left_ > 0 && !options_.plugins.empty())
      looks_left_ = look_at_services() ? 0 : looks_left_ - 1;
    for (const std::string& file : watch_.take_changed()) {
      if (table_plugins_.contains(file)) continue;
      std::fprintf(stderr, "%s has changed: restarting the nodes\n", file.c_str());
      for (const DevProcess& process : processes_)
        if (process.is_node() && process.pid() > 0) kill(process.pid(), SIGTERM);
      processes_.remove_if([](const DevProcess& process) { return process.is_node(); });
      is_new_ = false;
      looks_left_ = kServiceLooks;
      start_nodes();
      if (wait_until_ready()) std::fputs("the nodes have restarted\n", stderr);
      return;
    }
  }

  void report_builds() {
    try {
      if (!status_session_)
        status_session_.emplace(parse_endpoints(summary_["endpoints"].get<std::string>()), 300);
      const Json status = parse_reply(status_session_->admin({}, "status"), "status");
      for (const Json& service : status.value("services", Json::array())) {
        const std::string name = service.value("name", "");
        builds_.try_emplace(name, name).first->second.update(indexes_in(service));
      }
    } catch (const Failure&) {
      status_session_.reset();  // The nodes are busy or restarting.
    }
  }

  // Finds the files of table services, and creates the services that only a new cluster would get.
  // False: the cluster is not ready for that.
  bool look_at_services() {
    try {
      Session session(parse_endpoints(summary_["endpoints"].get<std::string>()), 2000);
      const auto ask = [&session](const char* verb, const Json& arguments = Json::object()) {
        return parse_reply(session.admin({}, verb, arguments.dump()), verb);
      };
      const Json services = ask("services");
      bool is_done = !services.empty();
      for (const Json& plugin : ask("plugins"))
        for (const Json& type : plugin.at("types")) {
          const std::string id = type.get<std::string>(), name = id.substr(id.rfind('.') + 1);
          const auto found = std::find_if(services.begin(), services.end(), [&](const Json& each) {
            return each.at("type") == type || each.at("name") == name;
          });
          if (found != services.end() && found->value("tables", false))
            table_plugins_.insert(plugin.value("file", ""));
          if (found != services.end() || options_.sets("server.auto_services")) continue;
          is_done = false;
          if (is_new_) continue;
          ask("service_create", Json::object({{"name", name}, {"type", id}}));
          std::fprintf(stderr, "created the service %s\n", name.c_str());
        }
      return is_done;
    } catch (const Failure&) {
      return false;
    }
  }

  static std::string program(const char* name) {
    return std::filesystem::path(self_path()).replace_filename(name);
  }
  std::string address(Listener listener, size_t node = 0) const {
    return std::string("127.0.0.1:").append(std::to_string(ports_[listener * nodes_ + node]));
  }
  std::string url(const std::string& scheme, Listener listener, size_t node = 0) const {
    return scheme + "://" + address(listener, node);
  }

  void warn_of_ignored_files() const {
    for (const std::string& file : watch_.unused_modules())
      std::fprintf(stderr,
                   "raftcs: %s is not a plugin, so the nodes ignore it. To run it as a service, "
                   "install it, or a script that starts it, as the executable file %s.run\n",
                   file.c_str(), std::filesystem::path(file).stem().c_str());
  }

  void start_nodes() {
    warn_of_ignored_files();
    std::vector<std::string> members;
    for (size_t i = 0; i < nodes_; ++i)
      members.push_back(std::to_string(i + 1) + "=" + url("tcp", kPeer, i) + "/" +
                        url("tcp", kClient, i));
    summary_["pids"] = Json::array();
    for (size_t i = 0; i < nodes_; ++i) start_node(i, join(members, ","));
  }

  void start_node(size_t i, const std::string& members) {
    const std::string id = std::to_string(i + 1), name = "node-" + id;
    std::vector<std::string> words = {program("raftcs-server")};
    if (access(words[0].c_str(), X_OK) != 0)
      throw Failure(kFailed, "cannot run " + words[0] + "; install the package raftcs-server");
    const auto add = [&words](const char* flag, const std::string& value) {
      words.insert(words.end(), {flag, value});
    };
    add("--id", id);
    add("--data", directory_.path() + "/" + name);
    add("--cluster", members);
    add("--client-listen", url("tcp", kClient, i));
    add("--peer-listen", url("tcp", kPeer, i));
    add("--http-listen", address(kHttp, i));
    add("--set", "server.log_level=info");
    add("--set", "log.segment_bytes=4MiB");
    add("--set", "plugins.hold_deployments=false");
    add("--set", "plugins.wait_for_debugger=true");
    if (!options_.plugins.empty()) add("--plugins", options_.plugins);
    for (const std::string& setting : options_.settings) add("--set", setting);
    const bool is_quiet = !options_.sets("server.log_level");
    summary_["pids"].push_back(
        processes_.emplace_back(name, directory_.path(), words, is_quiet).pid());
  }

  void start_gateway(const std::string& endpoints) {
    const std::vector<std::string> words = {program("raftcs-gateway"), "--endpoints", endpoints,
                                            "--listen", address(kGateway)};
    if (access(words[0].c_str(), X_OK) != 0) return;  // it is an optional package
    processes_.emplace_front("gateway", directory_.path(), words, false);  // so that it stops first
    summary_["gateway"] = url("http", kGateway);
  }

  const DevOptions& options_;
  size_t nodes_ = 0;
  bool is_new_ = true;  // then the cluster creates its services by itself
  std::vector<uint16_t> ports_;
  Json summary_;
  const DevDirectory directory_;
  PluginWatch watch_;
  std::set<std::string> table_plugins_;
  int looks_left_ = kServiceLooks;
  std::list<DevProcess> processes_;
  std::optional<Session> status_session_;
  std::map<std::string, BuildReporter> builds_;
};

void print_dev_summary(const Json& summary, bool keeps_data) {
  const char* at_end = keeps_data ? "# Ctrl-C stops the cluster and keeps "
                                  : "# Ctrl-C stops the cluster and deletes ";
  std::string text;
  for (const auto& [key, label] : {std::pair{"status_page", "# Status page:  "},
                                   {"gateway", "# HTTP gateway: "},
                                   {"pids", "# Node PIDs:    "},
                                   {"data", at_end},
                                   {"endpoints", "export RAFTCS_ENDPOINTS="}})
    if (summary.contains(key)) text.append(label).append(cell_of(summary[key])).append("\n");
  write_out(text);
}

int run_dev_cluster(const Context& context, const DevOptions& options) {
  // The workers inherit it. Python's then run checks that are too slow for production.
  setenv("RAFTCS_DEV", "1", 1);
  check_pairs(options.settings);  // A node would count this command's own settings too.
  catch_interrupts();
  DevCluster cluster(options);
  if (!cluster.wait_until_ready()) return kDone;
  context.json() ? print_json(cluster.summary())
                 : print_dev_summary(cluster.summary(), !options.data.empty());
  return cluster.run() ? kFailed : kDone;
}

}  // namespace

void add_dev_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "dev", "run a cluster on this machine until Ctrl-C, and reload its plugins");
  auto options = std::make_shared<DevOptions>();
  command->add_option("--plugins", options->plugins, "directory of plugins; default: the built-in")
      ->check(CLI::ExistingDirectory);
  command->add_option("--data", options->data, "keep the data here; default: delete it at the end")
      ->type_name("DIR");
  add_number(command, "--nodes", options->nodes, "number of nodes; default: 3")
      ->check(CLI::Range(1, 9));
  add_number(command, "--port", options->port, "first of consecutive ports; default: any free ones")
      ->check(CLI::Range(1, 65'500));
  command->add_option("--set", options->settings, "a setting of all nodes; may be repeated")
      ->type_name("KEY=VALUE");
  command->callback([&context, options] {
    context.action = [&context, options] { return run_dev_cluster(context, *options); };
  });
}

}  // namespace tools
