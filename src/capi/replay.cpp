// replay.cpp: the C API for replaying a stopped node's log through a plugin.
#include "replay/replay.hpp"

#include "capi/checked_files.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "raftcs.h"

using raftcs::capi::fail;
using raftcs::capi::guard;

namespace {

raftcs_replay_step_t c_step(const raftcs::replay::Step& step) {
  raftcs_replay_step_t out{};
  out.struct_size = sizeof out;
  out.kind = static_cast<int32_t>(step.kind);
  out.index = step.index.value;
  out.cluster_time_ns = step.time.ns;
  out.session = step.session.value;
  out.number = step.number;
  out.service = step.service.c_str();
  out.text = step.text.c_str();
  out.plugin = step.plugin.c_str();
  out.data = step.data.data();
  out.len = step.data.size();
  out.reply = step.reply.data();
  out.reply_len = step.reply.size();
  out.earlier = step.earlier.data();
  out.earlier_len = step.earlier.size();
  out.apply_version = step.apply_version;
  out.app_code = step.app_code;
  out.earlier_code = step.earlier_code;
  return out;
}

std::string text_or_empty(const char* text) { return text == nullptr ? "" : text; }

}  // namespace

raftcs_status_t raftcs_replay(const raftcs_replay_options_t* options, raftcs_replay_fn step,
                              uint64_t user_data, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    raftcs_replay_options_t given;
    if (!options || !step) return RAFTCS_ERR_INVALID_ARGUMENT;
    const raftcs_status_t read =
        raftcs::capi::read_struct(options, raftcs::capi::kReplayOptionsFirst, &given);
    if (read != RAFTCS_OK) return read;
    if (!given.data || !given.plugin || given.flags != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    raftcs::replay::Options wanted;
    wanted.data = given.data;
    wanted.plugin = given.plugin;
    wanted.against = text_or_empty(given.against);
    wanted.service = text_or_empty(given.service);
    wanted.to = raftcs::Index(given.to_index);
    const raftcs::capi::CheckedFiles files;
    const auto report = [&](const raftcs::replay::Step& s) {
      const raftcs_replay_step_t one = c_step(s);
      step(user_data, &one);
    };
    return fail(files.result(raftcs::replay::run(*files, wanted, report)), out_error);
  });
}
