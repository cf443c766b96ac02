// context.cpp: see context.hpp.
#include "cli/context.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

int64_t Context::left_ms() const {
  const int64_t now = mono_ms();
  if (end_ms_ == 0) end_ms_ = now + timeout_ms;
  return std::max<int64_t>(end_ms_ - now, 1);
}

void write_out(std::string_view bytes, After after) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), stdout) == bytes.size() &&
      std::fflush(stdout) == 0) {
    return;
  }
  const std::string text = std::string("cannot write to standard output: ") + strerror(errno);
  if (after == After::kAsking) throw Failure(kFailed, text);
  throw Failure(kUnknown,
                "it was done, so do not repeat it, but the reply could not be printed: " + text);
}

void print_json(const Json& document, After after) {
  const std::string text = document.dump(-1, ' ', false, Json::error_handler_t::replace);
  write_out(escape_controls(text) + "\n", after);
}

std::string read_in() {
  std::string all;
  char part[1 << 16];
  for (size_t n; (n = std::fread(part, 1, sizeof part, stdin)) > 0;) all.append(part, n);
  if (std::ferror(stdin) != 0) {
    throw Failure(kFailed, std::string("cannot read standard input: ") + strerror(errno));
  }
  return all;
}

void expect_reply(const Context& context, const raftcs::Event& reply, const std::string& what) {
  if (context.json() && reply.status() == RAFTCS_ERR_PLUGIN_FAILED && reply.app_code() != 0)
    print_json({{"app_code", reply.app_code()}, {"error", describe(reply.status(), reply.text())}});
  expect_ok(reply, what);
}

void put_bytes(Json& document, const std::string& name, std::string_view bytes) {
  if (is_utf8(bytes)) {
    document[name] = std::string(bytes);
  } else {
    document[name + "_hex"] = to_hex(bytes);
  }
}

Json parse_reply(const raftcs::Event& reply, const std::string& what) {
  expect_ok(reply, what);
  Json document = Json::parse(reply.data(), nullptr, false);
  if (document.is_discarded()) {
    throw Failure(kFailed, what +
                               ": the server's answer is not JSON; are its version and this "
                               "program's the same?");
  }
  return document;
}

std::string cell_of(const Json& value) {
  if (value.is_null()) return "-";
  if (value.is_string()) return escape_controls(value.get_ref<const std::string&>());
  if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
  return escape_controls(value.dump(-1, ' ', false, Json::error_handler_t::replace));
}

// Shows a list as "a, b" and an object as "a=1, b=2".
static std::string flat_cell_of(const Json& value) {
  if (!value.is_structured()) return cell_of(value);
  std::vector<std::string> parts;
  for (const auto& item : value.items()) {
    const std::string label = value.is_object() ? escape_controls(item.key()) + "=" : "";
    parts.push_back(label + flat_cell_of(item.value()));
  }
  return parts.empty() ? "-" : join(parts, ", ");
}

std::string table_of(const Json& list, const std::vector<std::string>& columns, bool only) {
  std::vector<std::string> keys;
  auto known = [&](const std::string& key) {
    return std::find(keys.begin(), keys.end(), key) != keys.end();
  };
  for (const std::string& column : columns) {
    for (const Json& object : list) {
      if (object.is_object() && object.contains(column) && !known(column)) keys.push_back(column);
    }
  }
  for (const Json& object : list) {
    if (only || !object.is_object()) continue;
    for (const auto& [key, value] : object.items()) {
      if (!known(key)) keys.push_back(key);
    }
  }
  std::vector<std::string> header;
  for (std::string key : keys) {
    std::transform(key.begin(), key.end(), key.begin(), [](unsigned char c) {
      return c == '_' ? ' ' : static_cast<char>(std::toupper(c));
    });
    header.push_back(key);
  }
  Table table(header);
  for (const Json& object : list) {
    std::vector<std::string> cells;
    for (const std::string& key : keys) {
      bool has = object.is_object() && object.contains(key);
      cells.push_back(has ? flat_cell_of(object[key]) : "-");
    }
    table.row(std::move(cells));
  }
  return table.text();
}

void add_name(CLI::App* command, std::string* name) {
  command
      ->add_option(
          "--name", *name,
          "idempotency key, such as order-4711-pay: a retry with the same key gets the first reply")
      ->check(CLI::Validator(
          [](const std::string& text) {
            return text.empty() || text.size() > 128 ? "an idempotency key has 1 to 128 bytes" : "";
          },
          std::string()));
}

void add_freshness(CLI::App* command, Freshness* fresh) {
  command->add_flag("--stale", fresh->stale, "allow a stale read from any server");
  add_number(command, "--max-age", fresh->max_age_ms,
             "allow a stale read that is at most this many milliseconds old")
      ->check(CLI::Range(int64_t{1}, int64_t{1} << 40));
  add_number(command, "--min-index", fresh->min_index,
             "allow a stale read that includes this log index or version");
}

}  // namespace tools
