// toml_file.cpp: settings from a TOML file.
//
// The only place that knows the TOML parser. Tables become the dotted part of a name; an array is
// the list with commas that the setting takes as text. The file is taken whole or not at all, and
// every complaint begins with "file:line".
#include <toml++/toml.h>

#include <algorithm>
#include <set>

#include "config/settings.hpp"
#include "config/text_file.hpp"
#include "raftcs_detail/byte_order_mark.hpp"
#include "raftcs_detail/toml_depth.hpp"

namespace raftcs::config {
namespace {

class TomlReader {
 public:
  TomlReader(const std::string& path, std::string_view text, Config& config)
      : path_(path), config_(config) {
    // The parser's columns count characters, so each keeps only its first byte.
    for (const char c : raftcs::detail::without_utf8_mark(text)) {
      if ((c & 0xc0) != 0x80) characters_ += c;
      if (c == '\n') line_starts_.push_back(characters_.size());
    }
  }

  Status read(const toml::table& table) {
    const size_t prefix_size = name_.size();
    for (const auto& [key, node] : table) {
      name_.resize(prefix_size);
      name_ += key.str();
      if (is_group(node)) {
        name_ += '.';
        RCS_TRY(read(*node.as_table()));
      } else {
        RCS_TRY(set(node).with_context(path_ + ":" + std::to_string(node.source().begin.line)));
      }
    }
    return {};
  }

 private:
  // In a service's table, `options = {a = 1}` is a value, and not the service `NAME.options`.
  bool is_group(const toml::node& node) const {
    if (!node.is_table() || find(name_) != nullptr) return false;
    return !node.as_table()->is_inline() || !is_of_service() || std::ranges::count(name_, '.') == 1;
  }
  bool is_of_service() const { return name_.starts_with("services."); }

  Status set(const toml::node& node) {
    if (!seen_.insert(name_).second) return refuse("it is set twice; remove one of them");
    RCS_ASSIGN(value, node.is_array() ? list_text(*node.as_array()) : scalar_text(node));
    return config_.set(name_, value);
  }

  // The node's own lists ignore how items are grouped. A service may count them.
  Result<std::string> list_text(const toml::array& list) const {
    std::string text;
    for (size_t i = 0; i < list.size(); ++i) {
      RCS_ASSIGN(item, scalar_text(list[i]));
      if (is_of_service() && (item.contains(',') || (item.empty() && list.size() == 1))) {
        return refuse("a list is joined with commas, which would lose item " +
                      std::to_string(i + 1) + " because it " +
                      (item.empty() ? "is empty and alone" : "has a comma") +
                      "; write the whole value as one string");
      }
      text += (i == 0 ? "" : ",") + item;
    }
    return text;
  }

  Result<std::string> scalar_text(const toml::node& node) const {
    if (node.is_table() || node.is_array())
      return refuse("a value cannot be a table or a nested list; write it as a string");
    if (node.is_string()) return node.as_string()->get();
    if (node.is_integer()) return std::to_string(node.as_integer()->get());
    if (node.is_boolean()) return std::string(node.as_boolean()->get() ? "true" : "false");
    // A float, date or time stays as it was written: printing it would turn 1.10 into 1.1.
    const toml::source_region& source = node.source();
    std::string text = characters_.substr(offset_of(source.begin),
                                          offset_of(source.end) - offset_of(source.begin));
    std::erase(text, '_');
    return text;
  }

  size_t offset_of(toml::source_position position) const {
    return line_starts_.at(position.line - 1) + position.column - 1;
  }
  Status refuse(const std::string& reason) const {
    return {RAFTCS_ERR_INVALID_ARGUMENT, name_ + ": " + reason};
  }

  const std::string& path_;
  Config& config_;
  std::string characters_;
  std::vector<size_t> line_starts_{0};
  std::string name_;  // of the current setting
  std::set<std::string> seen_;
};

}  // namespace

Status Config::load_file(const std::string& path) {
  RCS_ASSIGN(text, read_file(path));
  const auto malformed = [&](size_t line, std::string_view reason) {
    return Status(RAFTCS_ERR_MALFORMED,
                  path + ":" + std::to_string(line) + ": " + std::string(reason));
  };
  if (raftcs::detail::has_utf16_mark(text))
    return malformed(1, "the file is UTF-16: save it as UTF-8");
  if (const auto line = raftcs::detail::toml_line_too_deep(text))
    return malformed(*line, raftcs::detail::kTomlTooDeep);
  toml::table parsed;
  try {
    parsed = toml::parse(std::string_view(text));
  } catch (const toml::parse_error& e) {
    // The parser's description quotes the text, which may be a secret.
    return malformed(e.source().begin.line,
                     "invalid TOML at column " + std::to_string(e.source().begin.column) +
                         "; the file must be utf-8, with strings in quotes and no name twice");
  }
  Config next = *this;
  RCS_TRY(TomlReader(path, text, next).read(parsed));
  *this = std::move(next);
  return {};
}

}  // namespace raftcs::config
