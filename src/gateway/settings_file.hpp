// settings_file.hpp: the format of the file that --config names.
//
// CLI11's own reader skips whatever it does not understand, so a typo could turn authentication
// off. This one uses the server's TOML parser and accepts a file whole or not at all.
#pragma once

#include <CLI/CLI.hpp>
#include <istream>
#include <string>
#include <vector>

namespace gateway {

class SettingsFile : public CLI::ConfigBase {
 public:
  // The keys are the options of `app`, at the top level or in the table [gateway].
  explicit SettingsFile(const CLI::App& app) : app_(app) {}

  // Throws CLI::ConfigError.
  std::vector<CLI::ConfigItem> from_config(std::istream& input) const override;

 private:
  std::vector<CLI::ConfigItem> parse(std::string text) const;
  [[noreturn]] void fail(const std::string& reason) const;

  const CLI::App& app_;
};

}  // namespace gateway
