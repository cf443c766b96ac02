// plugin_watch.hpp: notices changes of the plugins in a directory, and of the modules beside them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace tools {

class PluginWatch {
 public:
  explicit PluginWatch(std::string directory);  // empty: it watches nothing

  // Relative paths. A change counts once two calls have seen it, so a build can finish first.
  std::vector<std::string> take_changed();
  // The modules that no node will run, because the directory has no program that could load them.
  std::vector<std::string> unused_modules() const;

 private:
  using Files = std::map<std::string, std::pair<std::filesystem::file_time_type, uintmax_t>>;
  Files look() const;

  const std::string directory_;
  Files reported_, seen_;
};

}  // namespace tools
