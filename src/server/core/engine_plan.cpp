// engine_plan.cpp: see engine_plan.hpp.
#include "server/core/engine_plan.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

// Whether a replica with the newest engine cannot reach the last change from its own checkpoint.
bool lacks_checkpoint(const EnginePlan& plan, const std::optional<plugin::Edition>& record) {
  if (plan.barrier) return true;
  // A new member may have replayed earlier commands before it received the change.
  const rsm::EngineChange& first = plan.changes.front();
  return plan.checkpoint && plan.checkpoint < first.at && record &&
         has_engine(record->version, first);
}

EngineVerdict engine_mismatch(const std::string& reason) {
  return {EngineVerdict::Kind::mismatch,
          reason + ", so the members could come to different results"};
}

}  // namespace

const rsm::EngineChange* EnginePlan::in_force() const {
  const rsm::EngineChange* found = nullptr;
  for (const rsm::EngineChange& change : changes)
    if (!barrier || change.at < barrier) found = &change;
  return found;
}

EngineTally count_engine_votes(const std::vector<EngineVote>& votes, uint32_t apply_version) {
  EngineTally tally;
  std::pair<size_t, size_t> best;
  for (const EngineVote& candidate : votes) {
    const std::string engine = library_of(candidate.plugin, apply_version);
    if (engine.empty()) continue;
    std::pair<size_t, size_t> score;
    for (const EngineVote& vote : votes) {
      const std::string other = library_of(vote.plugin, apply_version);
      if (other.empty() || plugin::libraries_differ(engine, other)) continue;
      score.first += vote.has_written;
      ++score.second;
    }
    if (score > best)
      tally = {{candidate.plugin, score.first > 0}, score.second};
    else if (score == best &&
             plugin::libraries_differ(engine, library_of(tally.winner.plugin, apply_version)))
      tally.votes = 0;
    best = std::max(best, score);
  }
  return tally;
}

std::string engine_of(const rsm::EngineChange& change, uint32_t apply_version) {
  return plugin::library_of({change.plugin, UINT32_MAX},
                            std::max(apply_version, change.apply_version));
}

// A plugin without a fingerprint may be too old to rebuild indexes.
bool has_engine(const std::string& plugin_version, const rsm::EngineChange& change) {
  return plugin::has_fingerprint(plugin_version) &&
         plugin::library_of({plugin_version, UINT32_MAX}, change.apply_version) ==
             engine_of(change, change.apply_version);
}

EngineVerdict judge_engine(const EnginePlan& plan, uint32_t apply_version,
                           const plugin::Edition& own, const plugin::Edition& leaders,
                           const std::optional<plugin::Edition>& record) {
  const bool has_changed = !plan.changes.empty();
  if (has_changed && has_engine(own.version, plan.changes.back()) && lacks_checkpoint(plan, record))
    return {EngineVerdict::Kind::needs_checkpoint,
            "it needs a checkpoint of the commands before log index " +
                to_string(plan.changes.back().at) + ", which only the previous engine can run"};
  const std::string engine = library_of(own, apply_version);
  const rsm::EngineChange* change = plan.in_force();
  // A plugin with two engines switches at a behaviour version, without a change in the log.
  const bool has_switched =
      change != nullptr && apply_version > change->apply_version &&
      plugin::libraries_differ(engine, library_of(own, change->apply_version));
  const std::string writers = library_of(plan.writer, apply_version);
  if (const std::string theirs = library_of(leaders, apply_version);
      (has_changed ? has_switched : writers.empty()) && plugin::libraries_differ(engine, theirs))
    return engine_mismatch("the leader runs it with " + theirs);
  if (change != nullptr) {
    const std::string logged = engine_of(*change, apply_version);
    if (has_engine(own.version, *change) &&
        (has_switched || !plugin::libraries_differ(engine, logged)))
      return {};
    return engine_mismatch("the service has moved to " + logged + " at log index " +
                           to_string(change->at));
  }
  if (has_changed && !record)
    return engine_mismatch("the service has moved to " + engine_of(plan.changes.back(), 0));
  const std::string recorded = record ? library_of(*record, apply_version) : "";
  if (plugin::libraries_differ(engine, recorded))
    return engine_mismatch("its state here was made with " + recorded);
  if (!has_changed && plugin::libraries_differ(engine, writers))
    return engine_mismatch("the other members run it with " + writers);
  return {};
}

}  // namespace raftcs::server
