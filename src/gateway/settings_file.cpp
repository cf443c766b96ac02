// settings_file.cpp: see settings_file.hpp.
#include "gateway/settings_file.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "raftcs_detail/byte_order_mark.hpp"
#include "raftcs_detail/toml_depth.hpp"

namespace gateway {

namespace {

// Returns false for a type that no option takes.
bool append_values(const toml::node& node, std::vector<std::string>& values) {
  if (const auto* list = node.as_array())
    return std::all_of(list->begin(), list->end(),
                       [&values](const toml::node& item) { return append_values(item, values); });
  if (const auto* text = node.as_string()) values.push_back(text->get());
  if (const auto* number = node.as_integer()) values.push_back(std::to_string(number->get()));
  return node.is_string() || node.is_integer();
}

// A value of the wrong type becomes an item without inputs.
void flatten_table(const toml::table& table, const std::string& prefix,
                   std::vector<CLI::ConfigItem>& settings) {
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    if (node.is_table() && (name == "gateway" || !node.as_table()->empty())) {
      flatten_table(*node.as_table(), name + ".", settings);
      continue;
    }
    CLI::ConfigItem& item = settings.emplace_back();
    item.name = name;
    // For any other setting, a boolean is a mistake: tokens = false must not name a file.
    if (node.is_boolean() && (key.str() == "vouch" || key.str() == "plain-http"))
      item.inputs.emplace_back(node.as_boolean()->get() ? "true" : "false");
    else if (!append_values(node, item.inputs))
      item.inputs.clear();
    else if (item.inputs.empty())
      item.inputs.emplace_back();
  }
}

}  // namespace

void SettingsFile::fail(const std::string& reason) const {
  throw CLI::ConfigError(app_.get_config_ptr()->as<std::string>() + ": " + reason);
}

std::vector<CLI::ConfigItem> SettingsFile::parse(std::string text) const {
  if (text.find('\0') != std::string::npos) fail("the file is not UTF-8 text; save it as UTF-8");
  text = std::string(raftcs::detail::without_utf8_mark(text));
  if (const auto line = raftcs::detail::toml_line_too_deep(text))
    fail("line " + std::to_string(*line) + ": " + raftcs::detail::kTomlTooDeep);
  std::vector<CLI::ConfigItem> settings;
  try {
    flatten_table(toml::parse(text), "", settings);
  } catch (const toml::parse_error& error) {
    fail("line " + std::to_string(error.source().begin.line) + ": " +
         std::string(error.description()) + ". The file must be TOML, with strings in quotes");
  }
  return settings;
}

std::vector<CLI::ConfigItem> SettingsFile::from_config(std::istream& input) const {
  std::vector<CLI::ConfigItem> settings = parse({std::istreambuf_iterator<char>(input), {}});
  std::set<const CLI::Option*> seen;
  for (CLI::ConfigItem& item : settings) {
    const std::string key = item.fullname();
    item.name = key.starts_with("gateway.") ? key.substr(key.find('.') + 1) : key;
    const auto* option = app_.get_option_no_throw((item.name.size() == 1 ? "-" : "--") + item.name);
    if (option == nullptr)
      fail("unknown setting '" + key + "'; use the name of a command-line option without '--'");
    if (!seen.insert(option).second) fail("'" + item.name + "' is set twice; remove one of them");
    if (item.inputs.empty()) fail("'" + key + "' must be a string, an integer or a list of them");
    // As in the server's file, an array stands for a comma-separated list.
    item.inputs = {CLI::detail::join(item.inputs, ",")};
  }
  return settings;
}

}  // namespace gateway
