// crash_rule.hpp: when a call that crashes the node's process is refused, and how that is reported.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.hpp"
#include "storage/call_note.hpp"

namespace raftcs::server {

constexpr uint32_t kProcessCrashesMax = 2;  // consecutive crashes in the same call
// For long calls without an entry. By default, systemd gives up after five starts.
constexpr uint32_t kLongCallCrashesMax = 4;

inline std::string code_text(const std::string& type, const std::string& file,
                             const std::string& version) {
  std::string text = type;
  if (!file.empty()) text += ", " + file;
  if (!version.empty()) text += " " + version;
  return "(" + text + ")";
}

inline std::string call_text(const storage::NotedCall& call) {
  return "service '" + call.service + "' " + code_text(call.type, call.file, call.version) +
         " was running " + call.function + (call.entry ? " at entry " + to_string(call.entry) : "");
}

// Describes the call in which the previous process exited. Empty if there is none.
inline std::string crash_report(const storage::CallNote& note) {
  if (note.ends() == 0) return {};
  const std::string times =
      note.ends() == 1 ? "" : ", " + std::to_string(note.ends()) + " times in a row";
  return "the process exited while " + call_text(note.ended_in()) + times +
         ": unless it was killed, the plugin crashed it";
}

inline Status crash_refusal(uint32_t crashes, const std::string& until) {
  return {RAFTCS_ERR_PLUGIN_FAILED,
          "the process crashed " + std::to_string(crashes) +
              " times in a row while it ran, so it is not run again until " + until};
}

inline Status crash_refusal(const storage::NotedCall& call) {
  return crash_refusal(kProcessCrashesMax,
                       (call.file.empty() ? "the plugin" : call.file) + " is replaced or touched");
}

inline Status long_call_refusal() {
  return crash_refusal(kLongCallCrashesMax, "this member is restarted");
}

}  // namespace raftcs::server
