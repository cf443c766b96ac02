// scrubbing.cpp: the running node reads its files again and mends what it finds damaged (PS-06).
//
//   core                          log lane                       snapshot lane
//   a pass begins --------------> which segments are there?
//   slice after slice ----------------------------------------> read and verify
//   a finding in a segment -----> is it part of the log still?
//                                 then leave it
//   a snapshot of all applied (as always) -------------------->
//   cut the log up to it -------> remove the segment
//
// When, and what follows from a finding, is decided in scrub_plan.cpp. Consensus is not touched:
// what the node has promised is in its memory, and goes to another place of the disk. Only a
// restart before that is done finds the damage, and is dealt with as any (damage.hpp).
#include "server/scrubbing/scrubbing.hpp"

#include <nlohmann/json.hpp>

#include "checkpoints/paths.hpp"

namespace raftcs::server {

bool Scrubbing::tick(Mono now) {
  if (!node_.can_take_part()) return false;
  if (now >= scrub_.next()) {
    const ScrubPlan::Ask ask = scrub_.turn(now);
    if (ask.read) {
      node_.out.snapshot.push_back(ScrubRead{*ask.read, ask.bytes});
    } else {
      LogJob job;
      job.list_segments = true;
      node_.out.log.push_back(std::move(job));
    }
  }
  return now >= mend_.next() && mend(now);
}

Mono Scrubbing::next() const {
  return node_.can_take_part() ? std::min(scrub_.next(), mend_.next()) : Mono::never();
}

bool Scrubbing::scrubbed(const Scrubbed& done, Mono now) {
  scrub_.slice_read(done.slice, now);
  return done.slice.found && found(*done.slice.found, now);
}

bool Scrubbing::found(const storage::ScrubFinding& finding, Mono now) {
  if (!mend_.found(finding)) return false;
  if (finding.segment == 0) {
    if (finding.snapshot < node_.snapshot_index) {
      mend_.snapshot_published(node_.snapshot_index, false);  // another one has come meanwhile
      return false;
    }
    damage_is_known(finding);
  }
  return mend(now);
}

void Scrubbing::damage_is_known(const storage::ScrubFinding& found) {
  ++found_;
  std::string text = "corruption: scrubbing found: " + found.text;
  text += node_.options.heal_damage ? "; it is rewritten from this node's state in memory"
                                    : "; nothing is done about it (storage.on_damage is refuse)";
  node_.log_line(RAFTCS_LOG_ERROR, std::move(text));
  update_health();
}

void Scrubbing::files_corrupt(ServiceNum service, const std::string& text) {
  if (!corrupt_files_.emplace(service, text).second) return;
  ++found_;
  node_.log_line(RAFTCS_LOG_ERROR, "corruption: scrubbing found: " + text + files_remedy());
  update_health();
}

void Scrubbing::files_repaired(ServiceNum service) {
  mended_ += corrupt_files_.erase(service);
  update_health();
}

std::string Scrubbing::files_remedy() const {
  if (!node_.is_alone()) return "; fetching the state files from another member";
  return std::string("; no other member has these state files: restore a backup") +
         rsm::legacy::kSalvageRemedy;
}

void Scrubbing::update_health() {
  node_.set(Trouble::damaged);
  if (!corrupt_files_.empty())
    node_.set(Trouble::damaged,
              {RAFTCS_ERR_CORRUPT,
               "corruption on the disk: " + corrupt_files_.begin()->second + files_remedy()});
  if (const MendPlan::Damage* damage = mend_.first_known())
    node_.set(Trouble::damaged,
              {RAFTCS_ERR_CORRUPT,
               "corruption on the disk: " + damage->found.text + "; the node stays in service" +
                   (node_.options.heal_damage ? ", and a new snapshot will replace the corrupt "
                                                "data: do not restart the node before that"
                                              : "; it is not repaired (storage.on_damage is "
                                                "refuse), and the next start is refused")});
  node_.update_health();
}

bool Scrubbing::log_done(const LogDone& done, Mono now) {
  scrub_.log_begins_at(done.first_segment);
  if (done.listed) scrub_.listed(*done.listed, now);
  if (mend_.empty()) return false;
  if (done.asked_about) {
    if (const MendPlan::Damage* damage =
            mend_.answered(*done.asked_about, done.first_segment, done.open_segment))
      damage_is_known(damage->found);
  }
  mended(mend_.log_begins_at(done.first_segment));
  return mend(now);
}

bool Scrubbing::snapshot_published(Index index, bool written, Mono now) {
  if (mend_.empty()) return false;
  mended(mend_.snapshot_published(index, written));
  return mend(now);
}

void Scrubbing::mended(const std::vector<MendPlan::Damage>& gone) {
  for (const MendPlan::Damage& d : gone) {
    ++mended_;
    node_.log_line(RAFTCS_LOG_WARNING,
                   "the corruption of " + d.found.file + " is repaired: the snapshot at entry " +
                       to_string(node_.snapshot_index) + " has taken its place");
  }
  if (!gone.empty()) update_health();
}

MendPlan::View Scrubbing::view() const {
  return {node_.applied, node_.raft.last_index(), node_.snapshot_index};
}

bool Scrubbing::wants_snapshot() const {
  return !mend_.empty() && node_.options.heal_damage && mend_.wants_snapshot(view());
}

bool Scrubbing::mend(Mono now) {
  if (mend_.empty() || !node_.can_take_part()) return false;
  const MendPlan::Steps steps = mend_.steps(view(), now);
  for (const uint64_t segment : steps.ask) {
    LogJob job;
    job.ask_about = segment;
    job.leave = node_.options.heal_damage;
    node_.out.log.push_back(std::move(job));
  }
  if (!node_.options.heal_damage) return false;
  if (steps.cut) {
    LogJob job;
    job.compact_to = node_.snapshot_index;
    node_.out.log.push_back(std::move(job));
  }
  return steps.snapshot;
}

nlohmann::json Scrubbing::to_json() const {
  nlohmann::json damage = nlohmann::json::array();
  for (const MendPlan::Damage& d : mend_.damages()) {
    if (!d.known) continue;
    damage.push_back({{"file", d.found.file},
                      {"offset", d.found.offset},
                      {"last_good", d.found.last_good.value},
                      {"text", d.found.text}});
  }
  for (const auto& [service, text] : corrupt_files_)
    damage.push_back({{"file", files::of_service({}, service.value).prefix + "*"},
                      {"offset", 0},
                      {"last_good", 0},
                      {"text", text}});
  return {{"passes", scrub_.passes()},
          {"bytes", scrub_.bytes()},
          {"found", found_},
          {"mended", mended_},
          {"damage", damage}};
}

}  // namespace raftcs::server
