// context.hpp: what all commands of the CLI share: the global options, and how results are
// printed. Each file of this folder adds its commands to the CLI11 tree; choosing one sets
// `action`, which main runs after parsing.
#pragma once

#include <CLI/CLI.hpp>
#include <charconv>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/api.hpp"

namespace tools {

using Json = nlohmann::ordered_json;

struct Context {
  std::string endpoints;  // -e, else RAFTCS_ENDPOINTS
  std::string output = "table";
  int64_t timeout_ms = 10'000;
  bool has_timeout = false;  // the user gave --timeout
  std::function<int()> action;
  // Set by a command that needs more than its first request does, because the server's denial
  // names only the role for that request.
  std::string needed_role;

  // What is left of the timeout, for commands that ask several servers one after another. It runs
  // from the first call on: reading the input before takes as long as it takes.
  int64_t left_ms() const;
  void restart_timeout() const { end_ms_ = 0; }  // a person was asked, and thought about it

  bool json() const { return output == "json"; }
  std::vector<std::string> endpoint_list() const { return parse_endpoints(endpoints); }

 private:
  mutable int64_t end_ms_ = 0;
};

void add_admin_commands(CLI::App& app, Context& context);
void add_backup_commands(CLI::App& app, Context& context);
void add_call_command(CLI::App& app, Context& context);
void add_deployment_commands(CLI::App& app, Context& context);
void add_dev_command(CLI::App& app, Context& context);
void add_invoke_command(CLI::App& app, Context& context);
void add_new_command(CLI::App& app, Context& context);
void add_explain_command(CLI::App& app, Context& context);
void add_init_cluster_command(CLI::App& app, Context& context);
void add_keygen_command(CLI::App& app, Context& context);
void add_kv_commands(CLI::App& app, Context& context);
void add_kv_bulk_commands(CLI::App& kv, Context& context);
void add_kv_watch_command(CLI::App& kv, Context& context);
void add_lock_command(CLI::App& app, Context& context);
void add_level_commands(CLI::App& app, Context& context);
void add_log_commands(CLI::App& app, Context& context);
void add_member_commands(CLI::App& app, Context& context);
void add_recover_command(CLI::App& app, Context& context);
void add_queue_commands(CLI::App& app, Context& context);
void add_replay_command(CLI::App& app, Context& context);
void add_service_change_commands(CLI::App& service, Context& context);
void add_service_describe_command(CLI::App& service, Context& context);
void add_service_list_command(CLI::App& service, Context& context);
void add_service_skip_command(CLI::App& service, Context& context);
void add_service_transfer_commands(CLI::App& service, Context& context);
void add_service_upgrade_command(CLI::App& service, Context& context);
void add_queue_work_command(CLI::App& queue, Context& context);
void add_sql_command(CLI::App& app, Context& context);
void add_status_command(CLI::App& app, Context& context);
void add_top_command(CLI::App& app, Context& context);
void add_timer_commands(CLI::App& app, Context& context);
void add_table_commands(CLI::App& app, Context& context);

// A number on the command line is decimal and in range: CLI11 reads 010 as 8, and makes what is too
// large the largest there is.
template <class T>
CLI::Validator decimal() {
  return CLI::Validator(
      [](std::string& text) -> std::string {
        T number{};
        const char* end = text.data() + text.size();
        const auto [stop, error] = std::from_chars(text.data(), end, number);
        const size_t first = text.front() == '-' ? 1 : 0;
        const bool octal = text.size() > first + 1 && text[first] == '0';
        if (error == std::errc() && stop == end && !octal) return {};
        return "\"" + text + "\" is not a whole decimal number that fits";
      },
      std::string());
}
template <class T>
CLI::Option* add_number(CLI::App* command, const std::string& name, T& target,
                        const std::string& text = {}) {
  return command->add_option(name, target, text)->check(decimal<T>());
}

template <class T>
CLI::Option* add_number(CLI::App* command, const std::string& name, std::optional<T>& target,
                        const std::string& text = {}) {
  return command->add_option(name, target, text)->check(decimal<T>());
}

// For commands that change something: --name.
void add_name(CLI::App* command, std::string* name);
// --stale, --max-age and --min-index, of what reads.
void add_freshness(CLI::App* command, Freshness* fresh);

// What was asked of the cluster when its answer is written: if that cannot be written, a script
// must not take for failed what was done.
enum class After { kAsking, kDoing };

// What cannot be undone is confirmed first.
bool is_wanted(const std::string& question);

// One document on stdout, with a line feed.
void print_json(const Json& document, After after = After::kAsking);
// As expect_ok. With -o json, a failure that has a code also prints a document.
void expect_reply(const Context& context, const raftcs::Event& reply, const std::string& what);
// `name`: the bytes as text when they are UTF-8, else `name_hex`.
void put_bytes(Json& document, const std::string& name, std::string_view bytes);
// A JSON document out of a reply; Failure when the server sent something else.
Json parse_reply(const raftcs::Event& reply, const std::string& what);
// A value as a table cell.
std::string cell_of(const Json& value);
// A list of objects as a table; `columns` come first, in this order, when any object has them;
// without `only` the remaining keys follow.
std::string table_of(const Json& list, const std::vector<std::string>& columns, bool only = false);
// Writes bytes to stdout; a broken pipe or a full disk is a Failure, after kDoing with kUnknown.
void write_out(std::string_view bytes, After after = After::kAsking);
// All of standard input; a read that fails is a Failure, as half of a value must not pass for one.
std::string read_in();

}  // namespace tools
