// replay.cpp: `raftcs replay`: a plugin steps through the log of a stopped node.
#include "cli/context.hpp"
#include "tools/common/replay_process.hpp"

namespace tools {

namespace {

std::string_view bytes_of(const void* data, size_t size) {
  return {static_cast<const char*>(data), size};
}

void print_json_step(const raftcs_replay_step_t& s) {
  static constexpr const char* kKinds[] = {"",     "begin", "command",    "push", "event",
                                           "note", "call",  "difference", "end"};
  if (s.kind < 1 || s.kind >= static_cast<int32_t>(std::size(kKinds))) return;
  Json line = {{"step", kKinds[s.kind]}, {"index", s.index}};
  if (s.cluster_time_ns != 0) line["cluster_time_ns"] = s.cluster_time_ns;
  if (s.service[0] != '\0') line["service"] = s.service;
  if (s.apply_version != 0) line["version"] = s.apply_version;
  if (s.session != 0) line["session"] = s.session;
  if (s.number != 0) line["number"] = s.number;
  const bool compares =
      s.kind == RAFTCS_REPLAY_DIFFERENCE &&
      (s.earlier != nullptr || s.reply != nullptr || s.app_code != s.earlier_code);
  if (s.kind == RAFTCS_REPLAY_COMMAND || s.kind == RAFTCS_REPLAY_PUSH || s.len != 0)
    put_bytes(line, "data", bytes_of(s.data, s.len));
  if (s.kind == RAFTCS_REPLAY_COMMAND || compares) {
    line["app_code"] = s.app_code;
    put_bytes(line, "reply", bytes_of(s.reply, s.reply_len));
  }
  if (compares) {
    line["earlier_app_code"] = s.earlier_code;
    put_bytes(line, "earlier_reply", bytes_of(s.earlier, s.earlier_len));
  }
  if (s.text[0] != '\0') line["text"] = s.text;
  const std::string text = line.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
  std::fwrite(text.data(), 1, text.size(), stdout);
}

}  // namespace

void add_replay_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "replay", "replay the log of a stopped node with a plugin; --timeout limits each call");
  auto what = std::make_shared<Rehearsal>();
  command->add_option("--data", what->data, "data directory of a stopped node, or a backup")
      ->required()
      ->type_name("DIR");
  command->add_option("--plugin", what->plugin, "the file to run")->required()->type_name("FILE");
  command
      ->add_option("--against", what->against,
                   "the previous plugin file: print only the first entry at which the two diverge")
      ->type_name("FILE");
  add_number(command, "--to", what->to, "last log index to replay")->type_name("INDEX");
  command->add_option("-s,--service", what->service, "print only this service's commands")
      ->type_name("NAME");
  command->callback([&context, what] {
    context.action = [&context, what] {
      what->call_timeout_ms = context.timeout_ms;
      return rehearse(*what, context.json() ? print_json_step : print_step);
    };
  });
}

}  // namespace tools
