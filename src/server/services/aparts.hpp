// aparts.hpp: this member's copies of the services that run apart (rsm/apart.hpp): their work goes
// from the apply lane to their lanes, and their answers into the log.
#pragma once

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/services/early_replies.hpp"
#include "server/services/reply_audit.hpp"
#include "server/services/save_lags.hpp"
#include "server/services/throttle.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class Aparts {
 public:
  Aparts(NodeState& node, Proposals& proposals)
      : early(node, proposals),
        node_(node),
        proposals_(proposals),
        lags_(node),
        log_at_start_(node.raft.last_index()) {}

  EarlyReplies early;

  // What the apply lane has done. Requires: it is told of in order.
  void applied(const ApplyDone& done, Mono now);
  // What the lane of one has done; its queries are for who called.
  void worked(ServiceNum service, ApplyDone& done, Mono now);
  void dissent_received(NodeId from, const wire::PeerDissent& dissent, Mono now);
  void saved(ServiceSaved&& saved);
  void save_lags_at(NodeId follower, const wire::PeerContact& contact, Mono now);
  // A snapshot of the node names the states of the copies in it; from now on, durably.
  void snapshot_begins(const std::map<ServiceNum, Index>& bases) { in_snapshot_ = bases; }
  void snapshot_written();
  // Much of state files waits to be merged, or the last one names files that are gone.
  bool wants_snapshot() const;
  void began_serving();
  void turn();  // proposes the answers that had to wait
  // Queries go through the apply lane because their service may be given work there that they must
  // see. Where there is none, they go to their service at once.
  void ask_at_once();
  // The leader's plugin of a type: no copy of one here may go on with another library.
  void leader_runs(const std::string& type, const plugin::Edition& leaders);
  // What a copy makes may come to nothing: it is not saved meanwhile.
  void hold_saves(bool on);
  // What others are told of this member's plugin; empty: it names no library, or stands itself.
  std::string plugin_of(const std::string& type) const;

  bool is_behind(ServiceNum service) const;  // its copy has yet to begin, or has work left
  // What a copy that cannot go on has to do waits in memory. Not OK: too much.
  Status check_backlog() const;
  void tick(Mono now);
  Mono next() const { return std::min(look_at_, dissent_at_); }

  // For state files on their way to other members (file_copies.hpp) and to clients.
  Result<Index> given(ServiceNum service) const;  // the last entry with work for it
  Index begins_at(ServiceNum service) const;
  // Of each copy that may save: the one state of its files that no save removes or merges over.
  std::map<ServiceNum, Index> staying() const;
  // From its last state with a name. While files come, that is left to files_are_over().
  void begin_again(ServiceNum service);
  void files_come(ServiceNum service);      // its lane takes them from now on, and does no more
  void files_are_over(ServiceNum service);  // they are here, or will not come
  struct State {
    Index at;
    Bytes base;
  };
  // The newest one with a name, of this entry or later. None: there will be one.
  std::optional<State> named_state(ServiceNum service, Index at);
  void keep(std::map<ServiceNum, Index> states) { kept_ = std::move(states); }
  // Of its files: has a later state taken the place of this one?
  bool may_be_merged(ServiceNum service, Index at) const;
  void took_files(ServiceNum service, Index at, Bytes base);
  bool has_much_waiting(ServiceNum service) const;
  // Its work up to this state is forgotten. Requires: it has no files to begin with anyway.
  void begin_later(ServiceNum service, const State& state);

  // For upkeep/checkpoints.hpp. These concern only services whose plugin names a library.
  // Requests checkpoints of all commands up to `index`. Returns whether any is still to come.
  bool checkpoint(Index index);
  bool needs_replay(const std::map<ServiceNum, Index>& checkpoints) const;
  bool may_need_replay() const;            // after the last snapshot
  void pause_until(Mono until, Mono now);  // delays new commands
  uint64_t failed_saves() const { return failed_saves_; }

  Wishes with(Wishes others) const;                                // and those of the copies
  void add_times(std::map<std::string, DurationNs>* times) const;  // that their calls took

  // For skips.hpp.
  Status check_skip(ServiceNum service, Index entry) const;
  void propose_skip(ServiceNum service, Index entry);  // requires: serving, and check_skip()
  wire::PeerSkip::Kind fence_reads(ServiceNum service, Index entry);
  // Before query results leave: withholds those that may show a skipped command.
  void screen(std::vector<QueryDone>& queries);

 private:
  struct Copy {
    uint64_t epoch = 0;
    Index given, applied;                 // the last entry with work for it
    Index answered;                       // up to here the log has what was said
    std::deque<rsm::Answers> made;        // that the log has not taken
    std::deque<rsm::AnswersTaken> taken;  // that are not made here yet
    ReplyAudit audit;
    uint64_t work_bytes = 0;         // since its base
    uint64_t entries = 0;            // likewise
    uint64_t kept_bytes = 0;         // of all work that the node keeps for it ...
    uint64_t kept_saving_bytes = 0;  // ... and of that before the save under way
    State named;                     // where it would begin
    Index durable;                   // a snapshot on the disk has this state's name
    Index oldest;                    // its files came at this state, in the place of all before
    uint64_t changed_bytes = 0;      // of its files ...
    uint64_t unnamed_bytes = 0;      // ... and what has changed from `durable` to `named`
    uint64_t saving_bytes = 0;       // from `named` to what is being saved
    ReplayTime unsaved;              // of its work since the last save began
    DurationNs saving_work_ns = 0;   // that the save under way spares
    bool is_restored = false;
    bool is_asked = false;  // for a later one than `named`
    bool saving = false;
    std::optional<ServiceSaved> base;  // to be taken when the log has all before it
    LogTime next_timer = LogTime::never();
    bool wants_presence = false;
    Status trouble;
    Index failed_at;            // a call failed here: `trouble` stays until a replay passes it
    bool lacks_files = false;   // that is the trouble
    bool is_silent = false;     // or that a call has not come back
    bool begins_again = false;  // soon: what it has done counts no more, and is not named
    bool takes_files = false;   // until then
    uint64_t refusals = 0;      // proposed and not applied: it may have to forget commands
    bool has_unsaid = false;    // some of `made` is not proposed
    bool is_own_type = false;   // one that comes with a release
    Mono worked_at;
    Index last_command;
    Mono paused_until;
    std::deque<std::pair<Index, Mono>> to_do;  // its work: each entry, and since when
    DurationNs spent = 0;
    DurationNs pause_ns = 0;  // of its commands, when its last save began
    bool has_files = false;
    Throttle throttle, for_followers;
    std::deque<wire::ServiceDigest> digests;  // of states that are not settled yet
    uint64_t plugin_mark = 0;                 // 0: its answers were compared, or it has none
    bool is_idle() const { return applied >= given; }
    // The log has all that it answered up to there, so none of that can be refused any more.
    bool is_settled(Index at) const { return made.empty() || made.front().entry > at; }
    uint64_t lag_bytes() const {  // that wait for a save of its files, if they are many
      const bool lags = saving && has_files && trouble.is_ok();
      return lags && kept_bytes > throttle.free_bytes() ? kept_bytes : 0;
    }
  };
  void begin(const rsm::Beginning& from, Mono now);
  void end(ServiceNum service);
  void ask(const std::vector<QueryItem>& items);
  void give(ServiceNum service, Copy& copy, std::vector<raft::Entry> work, Mono now);
  void took(ServiceNum service, const rsm::AnswersTaken& taken);
  void made(Copy& copy, rsm::Answers&& answers);
  bool speaks(const Copy& copy) const;
  void refused_in_vain(ServiceNum service);
  void compare(Copy& copy, const rsm::Answers& made, const rsm::AnswersTaken& taken);
  void pass_trial(Copy& copy) const;
  void judge(ServiceNum service, Copy& copy);
  void send_dissent(Mono now);
  std::string divergence_advice(const Copy& copy) const;
  void offer_digests(ServiceNum service, Copy& copy);
  void save_if_due(ServiceNum service, Copy& copy);
  bool has_library(ServiceNum service) const;
  void not_saved(ServiceNum service, Copy& copy, const Status& why);
  void look(Mono now);
  void tell();
  std::string advice(ServiceNum service, const Copy& copy) const;
  std::string name_of(ServiceNum service) const;
  std::string type_of(ServiceNum service) const;
  PluginFile file_of(const std::string& type) const;

  NodeState& node_;
  Proposals& proposals_;
  SaveLags lags_;
  const Index log_at_start_;  // an earlier process may have executed the entries up to here
  std::map<ServiceNum, Copy> copies_;
  struct Reads {  // these outlive the restarts of a replica
    Index seen;   // the last entry whose effects a query may have returned
    Index fence;  // until the log has its outcome, queries see only commands with logged replies
  };
  std::map<ServiceNum, Reads> reads_;
  std::map<ServiceNum, Index> in_snapshot_, in_last_snapshot_, kept_;
  std::map<ServiceNum, uint64_t> beginnings_asked_;  // that the apply lane has not answered
  std::map<std::string, plugin::Edition> leaders_;   // by type
  uint64_t failed_saves_ = 0;
  bool holds_saves_ = false;
  uint64_t epoch_ = 0;
  Mono look_at_ = Mono::never(), dissent_at_ = Mono::never();
};

}  // namespace raftcs::server
