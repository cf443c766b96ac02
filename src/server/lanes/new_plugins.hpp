// new_plugins.hpp: finds the types of files that appear in the plugins directory of a running node.
//
// The result serves only for advice. A file is inspected in another process and is not loaded,
// because a node keeps loaded code: the file may still be replaced before its service is created.
//
// Threads: list() any. The work has a thread of its own, rcs-plugins, because a file can be slow.
#pragma once

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "isolated/loader.hpp"
#include "server/core/effects.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

class NewPlugins {
 public:
  using List = std::function<std::vector<PluginFile>()>;
  // `loaded` gives the files that the node has loaded or refused.
  NewPlugins(const Options& options, List loaded);

  ~NewPlugins() { stop(); }

  void start();
  void stop();
  // Each file has its types, or the reason why it would be refused.
  std::vector<PluginFile> list() const;

 private:
  enum class Stage : uint8_t {
    changed,    // since the last look, so it may still be being written
    inspected,  // or refused when the node started
    loaded      // by the node, which handles its replacements
  };
  struct Seen {
    plugin::FileMark mark{};
    std::filesystem::perms permissions{};
    Stage stage = Stage::changed;
    PluginFile found{};  // without a file name, there is nothing to report
  };

  void run();
  void look(bool is_first);
  PluginFile inspect(const std::string& path);

  const std::string directory_;
  const List loaded_;
  isolated::Loader loader_;
  std::map<std::string, Seen> seen_;  // by path
  std::thread thread_;
  mutable std::mutex mutex_;  // guards the members below
  std::condition_variable stopped_;
  bool is_stopped_ = false;
  std::vector<PluginFile> list_;
};

}  // namespace raftcs::server
