// dev.cpp: `raftcs dev`: a throwaway cluster on loopback, until Ctrl-C.
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/process.hpp"
#include "raftcs/context.hpp"
#include "raftcs/process/interrupt.hpp"

namespace tools {

namespace {

struct DevOptions {
  size_t nodes = 3;
  uint16_t port = 0;
  std::string plugins;
  std::vector<std::string> settings;
};

class DevDirectory {
 public:
  DevDirectory() : path_(std::filesystem::temp_directory_path() / "raftcs-dev-XXXXXX") {
    if (mkdtemp(path_.data()) == nullptr)
      throw Failure(kFailed, "cannot create " + path_ + ": " + std::strerror(errno));
  }
  DevDirectory(const DevDirectory&) = delete;
  ~DevDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// A server or the gateway. Its log is copied to stderr.
class DevProcess {
 public:
  enum class State { starting, ready, exited };

  DevProcess(std::string name, const std::string& directory, const std::vector<std::string>& words)
      : name_(std::move(name)),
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
      else
        std::fprintf(stderr, "%s: %s\n", name_.c_str(), line_.c_str());
      line_.clear();
    }
    if (is_running || interrupted()) return state_;
    if (state_ == State::starting) throw Failure(kFailed, name_ + " failed to start; see above");
    std::fprintf(stderr, "%s has exited\n", name_.c_str());
    return state_ = State::exited;
  }
  pid_t pid() const { return child_.pid(); }

 private:
  const std::string name_;
  Child child_;
  std::ifstream log_;
  std::string line_;
  State state_ = State::starting;
};

class DevCluster {
 public:
  explicit DevCluster(const DevOptions& options)
      : options_(options), ports_(free_ports(kGateway * options.nodes + 1)) {
    if (options.port != 0)
      for (size_t i = 0; i < ports_.size(); ++i)
        ports_[i] = static_cast<uint16_t>(options.port + i);
    std::vector<std::string> members, endpoints;
    for (size_t i = 0; i < options.nodes; ++i) {
      members.push_back(std::to_string(i + 1) + "=" + url("tcp", kPeer, i) + "/" +
                        url("tcp", kClient, i));
      endpoints.push_back(address(kClient, i));
    }
    summary_ = {{"endpoints", join(endpoints, ",")}, {"status_page", url("http", kHttp) + "/"}};
    for (size_t i = 0; i < options.nodes; ++i) start_node(i, join(members, ","));
    start_gateway(join(endpoints, ","));
    summary_["data"] = directory_.path();
  }

  const Json& summary() const { return summary_; }

  // Copies the logs until no process is in this state. False: interrupted.
  bool wait_while(DevProcess::State state) {
    constexpr useconds_t kPollUs = 50'000;
    for (; !interrupted(); usleep(kPollUs)) {
      size_t count = 0;
      for (DevProcess& process : processes_) count += process.poll() == state ? 1 : 0;
      if (count == 0) return true;
    }
    return false;
  }

 private:
  enum Listener : size_t { kClient, kPeer, kHttp, kGateway };

  static std::string program(const char* name) {
    return std::filesystem::path(self_path()).replace_filename(name);
  }
  std::string address(Listener listener, size_t node = 0) const {
    return std::string("127.0.0.1:")
        .append(std::to_string(ports_[listener * options_.nodes + node]));
  }
  std::string url(const std::string& scheme, Listener listener, size_t node = 0) const {
    return scheme + "://" + address(listener, node);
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
    add("--set", "server.log_level=warning");
    add("--set", "log.segment_bytes=4MiB");
    if (!options_.plugins.empty()) add("--plugins", options_.plugins);
    for (const std::string& setting : options_.settings) add("--set", setting);
    summary_["pids"].push_back(processes_.emplace_back(name, directory_.path(), words).pid());
  }

  void start_gateway(const std::string& endpoints) {
    const std::vector<std::string> words = {program("raftcs-gateway"), "--endpoints", endpoints,
                                            "--listen", address(kGateway)};
    if (access(words[0].c_str(), X_OK) != 0) return;                // it is an optional package
    processes_.emplace_front("gateway", directory_.path(), words);  // so that it stops first
    summary_["gateway"] = url("http", kGateway);
  }

  const DevOptions& options_;
  std::vector<uint16_t> ports_;
  Json summary_;
  const DevDirectory directory_;
  std::list<DevProcess> processes_;
};

void print_dev_summary(const Json& summary) {
  std::string text;
  for (const auto& [key, label] : {std::pair{"status_page", "# Status page:  "},
                                   {"gateway", "# HTTP gateway: "},
                                   {"pids", "# Node PIDs:    "},
                                   {"data", "# Ctrl-C stops the cluster and deletes "},
                                   {"endpoints", "export RAFTCS_ENDPOINTS="}})
    if (summary.contains(key)) text.append(label).append(cell_of(summary[key])).append("\n");
  write_out(text);
}

int run_dev_cluster(const Context& context, const DevOptions& options) {
  catch_interrupts();
  DevCluster cluster(options);
  if (!cluster.wait_while(DevProcess::State::starting)) return kDone;
  context.json() ? print_json(cluster.summary()) : print_dev_summary(cluster.summary());
  return cluster.wait_while(DevProcess::State::ready) ? kFailed : kDone;
}

}  // namespace

void add_dev_command(CLI::App& app, Context& context) {
  CLI::App* command =
      app.add_subcommand("dev", "run a throwaway cluster on this machine until Ctrl-C");
  auto options = std::make_shared<DevOptions>();
  command->add_option("--plugins", options->plugins, "directory of plugins; default: the built-in")
      ->check(CLI::ExistingDirectory);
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
