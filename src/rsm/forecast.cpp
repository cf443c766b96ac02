// forecast.cpp: see forecast.hpp.
#include "rsm/forecast.hpp"

#include <algorithm>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "rsm/applier.hpp"
#include "rsm/moved_keys.hpp"

namespace raftcs::rsm {
namespace {

// A session's reply cache, as the commands so far would leave it.
class SessionForecast {
 public:
  explicit SessionForecast(Session& session)
      : replies_(session.replies),
        refused_(session.refused),
        overtaken_below_(session.overtaken_below),
        floor_(session.replies.floor()),
        bytes_(session.replies.bytes()) {}

  bool admits(const State& state, const Command& command) {
    raise_floor(std::min(command.lowest_pending, command.id));
    const auto has_reply = [this](RequestId id) {
      return replies_.find(id) != nullptr || admitted_.contains(id);
    };
    const RequestId lowest = std::max(floor_, overtaken_below_);
    if (command.id < lowest || has_reply(command.id)) return false;
    if (refused_.holds_back(command.id, lowest, has_reply) || !has_room(state, command.id)) {
      if (state.level >= kLevelOrder) refused_.add(command.id);
      return false;
    }
    admitted_.insert(command.id);
    return true;
  }

 private:
  void raise_floor(RequestId lowest) {
    for (; floor_ < lowest && bytes_ > 0; ++floor_)
      if (const CachedReply* released = replies_.find(floor_)) bytes_ -= released->data.size();
    floor_ = std::max(floor_, lowest);
  }

  bool has_room(const State& state, RequestId id) const {
    if (id == floor_) return true;
    return id - floor_ < state.limits.replies_max && bytes_ < state.limits.reply_bytes_max &&
           (state.reply_bytes < state.all_reply_bytes_max() || state.is_within_allowance(bytes_));
  }

  ReplyCache& replies_;
  RefusedRange refused_;
  RequestId overtaken_below_;
  RequestId floor_;
  uint64_t bytes_;
  std::unordered_set<RequestId> admitted_;
};

bool admits_key(const State& state, const Command& command,
                std::unordered_set<std::string>* admitted) {
  std::string key = Applier::stored_key(command.service, *command.name);
  const Service* service = state.service(command.service);
  const auto is_used = [&](const std::string& form) {
    return admitted->contains(form) || state.names.find(form) != 0 ||
           (service != nullptr && find_stored_key(state, *service, form, state.time));
  };
  const std::optional<std::string> other = Applier::other_key(command.service, *command.name);
  if (is_used(key) || (other && is_used(*other))) return false;
  return state.has_room_for_key(command.service, admitted->size()) &&
         admitted->insert(std::move(key)).second;
}

}  // namespace

std::vector<bool> forecast_runs(State& state, std::span<const Command> commands) {
  std::unordered_map<SessionNum, SessionForecast> sessions;
  std::unordered_set<std::string> keys;
  std::vector<bool> runs;
  runs.reserve(commands.size());
  for (const Command& command : commands) {
    Session* session = state.sessions.find(command.session);
    bool will_run =
        session != nullptr &&
        sessions.try_emplace(command.session, *session).first->second.admits(state, command);
    if (will_run && command.name != nullptr) will_run = admits_key(state, command, &keys);
    runs.push_back(will_run);
  }
  return runs;
}

}  // namespace raftcs::rsm
