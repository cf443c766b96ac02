// replay_process.cpp: see replay_process.hpp.
#include "tools/common/replay_process.hpp"

#include <cstdio>

#include "tools/common/api.hpp"
#include "tools/common/forked_call.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

struct ReplayRunner {
  const PrintStep& print;
  Whereabouts& place;
  bool differs = false;
};

ReplayRunner* child = nullptr;  // the process has only this one thing to do

void on_step(uint64_t, const raftcs_replay_step_t* step) {
  if (step->kind == RAFTCS_REPLAY_CALL) {
    if (step->text[0] == '\0') return child->place.leave();
    std::fflush(stdout);  // what was printed is not lost if this is the last call
    std::string where;
    if (step->service[0] != '\0')
      where = "at entry " + std::to_string(step->index) + " of service '" + step->service + "' ";
    return child->place.enter(step->text, where + "(" + step->plugin + ")");
  }
  if (step->kind == RAFTCS_REPLAY_DIFFERENCE) child->differs = true;
  child->print(*step);
}

const char* or_null(const std::string& text) { return text.empty() ? nullptr : text.c_str(); }

std::string_view view(const void* data, size_t size) {
  return {static_cast<const char*>(data), size};
}

std::string answer(int32_t app_code, const void* data, size_t size) {
  if (app_code == 0) return payload_text(view(data, size));
  const std::string text = "refused with " + std::to_string(app_code);
  return size == 0 ? text : text + ": " + payload_text(view(data, size));
}

std::string place_of(const raftcs_replay_step_t& s) {
  std::string text = "entry " + std::to_string(s.index);
  if (s.service[0] != '\0') text += std::string("  ") + s.service;
  if (s.session != 0) text += "  session " + std::to_string(s.session);
  if (s.number != 0) text += " #" + std::to_string(s.number);
  return text;
}

std::string difference_text(const raftcs_replay_step_t& s) {
  std::string text = "DIFFERENT at " + place_of(s) + ": " + terminal_text(s.text) + "\n";
  if (s.earlier == nullptr && s.reply == nullptr && s.app_code == s.earlier_code) return text;
  if (s.len != 0) text += "  command  " + payload_text(view(s.data, s.len)) + "\n";
  text += "  before   " + answer(s.earlier_code, s.earlier, s.earlier_len) + "\n";
  return text + "  now      " + answer(s.app_code, s.reply, s.reply_len) + "\n";
}

}  // namespace

int rehearse(const Rehearsal& what, const PrintStep& print) {
  const Ending ending = run_apart(what.call_timeout_ms, [&](Whereabouts& place, const Say& say) {
    ReplayRunner only{print, place};
    child = &only;
    raftcs_replay_options_t options{};
    options.struct_size = sizeof options;
    options.data = what.data.c_str();
    options.plugin = what.plugin.c_str();
    options.against = or_null(what.against);
    options.service = or_null(what.service);
    options.to_index = what.to;
    raftcs_error_t* error = nullptr;
    const raftcs_status_t status = raftcs_replay(&options, on_step, 0, &error);
    if (status != RAFTCS_OK) {
      say(take_error(error, status));
      return static_cast<int>(kFailed);
    }
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
      say("cannot write to standard output");
      return static_cast<int>(kFailed);
    }
    return static_cast<int>(only.differs ? kFailed : kDone);
  });
  if (!ending.cut_short.empty()) throw Failure(kFailed, "the plugin " + ending.cut_short);
  if (!ending.said.empty()) throw Failure(kFailed, terminal_text(ending.said));
  return ending.exit_code;
}

void print_step(const raftcs_replay_step_t& s) {
  std::string line;
  switch (s.kind) {
    case RAFTCS_REPLAY_BEGIN:
      line = "from entry " + std::to_string(s.index) + ": " + s.text;
      break;
    case RAFTCS_REPLAY_COMMAND:
      line = place_of(s) + "  " + payload_text(view(s.data, s.len)) + "  ->  " +
             (s.text[0] != '\0' ? std::string(s.text) : answer(s.app_code, s.reply, s.reply_len));
      break;
    case RAFTCS_REPLAY_PUSH:
      line = place_of(s) + "  is sent  " + payload_text(view(s.data, s.len));
      break;
    case RAFTCS_REPLAY_EVENT:
      line = place_of(s) + "  " + s.text;
      break;
    case RAFTCS_REPLAY_NOTE:
      line =
          std::string("note: ") + (s.index != 0 ? place_of(s) + ": " : "") + terminal_text(s.text);
      break;
    case RAFTCS_REPLAY_DIFFERENCE:
      line = difference_text(s);
      line.pop_back();
      break;
    case RAFTCS_REPLAY_END:
      line = std::string("done: ") + s.text;
      break;
    default:
      return;
  }
  line += '\n';
  std::fwrite(line.data(), 1, line.size(), stdout);
}

}  // namespace tools
