// replica_health.cpp: the part of ServiceReplica that detects divergence and describes faults.
#include <algorithm>
#include <format>
#include <string_view>
#include <utility>

#include "server/core/digest_schedule.hpp"
#include "server/core/resource_limit.hpp"
#include "server/decoupled/service_replica.hpp"
#include "server/memory/memory_advice.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kStallTimeoutNs = 10 * kNsPerSecond;  // without progress, a replica is stalled

// How advice refers to a service's code.
struct CodeTerms {
  std::string_view noun, replace, listing;
};
constexpr CodeTerms kPluginFile{"plugin file",
                                ". Rename a file of its plugin that can run it over the old one",
                                "'raftcs plugin list --here'"};
constexpr CodeTerms kProgram{
    "program", ". Correct the program that embeds this node, and restart it", "the programs"};

std::string list_entries(const ReplyAudit::Mismatch& report) {
  std::string text;
  for (const Index entry : report.entries) text += (text.empty() ? "" : ", ") + to_string(entry);
  if (const uint64_t more = report.unreported - report.entries.size(); more > 0)
    text += " and " + std::to_string(more) + " more up to " + to_string(report.last);
  return text;
}

const char* call_name(ServiceCall::Kind kind) {
  switch (kind) {
    case ServiceCall::Kind::timer:
      return "a timer";
    case ServiceCall::Kind::session_hook:
      return "a session hook";
    case ServiceCall::Kind::query:
      return "a query";
    case ServiceCall::Kind::digest:
      return "the digest of its state";
    case ServiceCall::Kind::command:
    case ServiceCall::Kind::other:
      break;
  }
  return "a call that is not a command";
}

}  // namespace

// --- divergence ---------------------------------------------------------------------------------

void ServiceReplica::dissent_received(NodeId from, const wire::PeerDissent& dissent) {
  replies_.audit.receive(from, dissent);
}

void ServiceReplica::judge() {
  if (phase() == ReplicaPhase::fetching_files) return;
  if (replies_.has_matched()) pass_trial();
  ReplyAudit& audit = replies_.audit;
  audit.count_votes(node_.identity.node, node_.raft.membership());
  if (auto record = audit.take_record(checkpoints_.latest().at)) {
    post(StoreAudit{std::move(*record)});
    dissent_at_ = node_.now;
  }
  const bool has_diverged = condemned_at_ || audit.divergence() != nullptr;
  if (has_diverged == (phase() == ReplicaPhase::diverged)) return;
  if (has_diverged) return enter(Diverged{has_instance()});
  if (has_instance()) return enter(Running{});
  restore({backlog_.last(), node_.now}, true);
}

void ServiceReplica::pass_trial() {
  if (instance_.plugin_on_trial != 0)
    node_.environment.calls->agreed(std::exchange(instance_.plugin_on_trial, 0));
}

// Verdicts are repeated for good: a member that joins later replays the overruled replies too.
Mono ServiceReplica::send_dissent() {
  if (replies_.audit.is_clean() || !node_.can_take_part()) return Mono::never();
  if (node_.now < dissent_at_) return dissent_at_;
  const std::optional<wire::PeerDissent> dissent = replies_.audit.dissent(service_);
  if (!dissent) return Mono::never();
  for (const NodeId peer : node_.peers_with_state())
    node_.out.peer_frames.push_back({peer, encode_peer_dissent(node_.envelope(peer), *dissent)});
  for (const ReplyAudit::Mismatch& report : replies_.audit.take_reports()) {
    pass_trial();
    node_.log_line(RAFTCS_LOG_ERROR,
                   label() + ": the leader of term " + to_string(report.expected.term) +
                       " diverged from the majority. Clients received wrong replies at log index " +
                       list_entries(report) + ". This member's replica agrees with the majority");
  }
  return dissent_at_ = node_.now + kReportIntervalNs;
}

// For upkeep/comparison.cpp. A replica with a wrong reply needs no second verdict.
void ServiceReplica::offer_digests() {
  std::deque<wire::ServiceDigest>& digests = instance_.digests;
  if (replies_.audit.divergence() != nullptr) {
    digests.clear();
    node_.edit(Owner<ServiceReplica>()).digests.erase(service_);
  }
  for (; !digests.empty() && replies_.is_settled(digests.front().index); digests.pop_front()) {
    std::vector<wire::ServiceDigest>& offered =
        node_.edit(Owner<ServiceReplica>()).digests[service_];
    const auto same =
        std::ranges::find(offered, digests.front().index, &wire::ServiceDigest::index);
    if (same != offered.end())  // a replay
      *same = digests.front();
    else if (offered.empty() || offered.back().index < digests.front().index)
      offered.push_back(digests.front());
    if (offered.size() > kDigestsKept) offered.erase(offered.begin());
  }
}

// --- health -------------------------------------------------------------------------------------

Mono ServiceReplica::stalls_at() const {
  return has_instance() && backlog_.lag() > 0 ? instance_.progress_at + kStallTimeoutNs
                                              : Mono::never();
}

// A long command whose plugin reports progress is not a stall.
void ServiceReplica::check_heartbeats() {
  const auto files = node_.state_files.find(service_);
  if (files == node_.state_files.end() || files->second.activity == nullptr) return;
  const uint64_t heartbeats = files->second.activity->heartbeats;
  if (heartbeats != instance_.heartbeats) instance_.progress_at = node_.now;
  instance_.heartbeats = heartbeats;
}

std::optional<ServiceFault> ServiceReplica::fault() const {
  if (const auto* halted = std::get_if<Halted>(&phase_)) return halted->fault;
  if (phase() == ReplicaPhase::diverged) return divergence();
  if (phase() == ReplicaPhase::fetching_files)
    return ServiceFault{FaultCode::files_in_transfer,
                        {RAFTCS_ERR_BUSY, "fetching its state files from another member"}};
  if (const auto* restoring = std::get_if<Restoring>(&phase_); restoring && restoring->fault)
    return restoring->fault;
  if (node_.now < stalls_at()) return std::nullopt;
  const Index entry = backlog_.next()->entry.index;
  return ServiceFault{
      FaultCode::stalled,
      {RAFTCS_ERR_PLUGIN_FAILED, "a call has not returned for " +
                                     std::to_string(kStallTimeoutNs / kNsPerSecond) +
                                     " s at entry " + to_string(entry) + " or later"},
      entry,
      instance_.call->get()};
}

ServiceFault ServiceReplica::divergence() const {
  const ReplyAudit::Mismatch* first = replies_.audit.divergence();
  if (first == nullptr)
    return {
        FaultCode::diverged,
        {RAFTCS_ERR_CORRUPT, "the state of this node has diverged from the majority's at index " +
                                 to_string(condemned_at_) + " in " + label()},
        condemned_at_};
  std::string text = "replica diverged at log index " + to_string(first->expected.entry) + ": ";
  if (replies_.audit.is_outvoted())
    text +=
        "a majority of the voters computed another reply. Clients may have received wrong replies "
        "from that index to the end of term " +
        to_string(first->expected.term) + "; the other members log the affected indexes";
  else
    text +=
        "its reply differs from the leader's. Either the two run different plugin builds or the "
        "plugin is not deterministic";
  return {FaultCode::diverged, {RAFTCS_ERR_VERSION_MISMATCH, text}, first->expected.entry};
}

// What is wrong with a replica that may still serve, the worst first.
std::optional<ServiceFault> ServiceReplica::serving_fault() const {
  if (!corruption_.is_ok()) return ServiceFault{FaultCode::files_corrupt, corruption_};
  if (is_engine_corrupt())
    return ServiceFault{FaultCode::engine_corrupt, {RAFTCS_ERR_CORRUPT, "an earlier call failed"}};
  if (!checkpoints_.failure().is_ok())
    return ServiceFault{FaultCode::checkpoint_failed,
                        checkpoints_.failure().with_context("its checkpoints keep failing")};
  if (!backlog_failure_.is_ok())
    return ServiceFault{FaultCode::backlog_unwritten,
                        backlog_failure_.with_context("its backlog cannot be written to disk")};
  if (!hard_links_.is_ok()) return ServiceFault{FaultCode::no_hard_links, hard_links_};
  if (node_.now < checkpoints_.slow_at()) return std::nullopt;
  return ServiceFault{
      FaultCode::checkpoint_slow,
      {RAFTCS_ERR_TIMED_OUT, "a checkpoint has been running for more than " +
                                 std::to_string(checkpoints_.slow_ns() / kNsPerSecond) + " s"}};
}

// The node repairs nothing itself: all members may have the same file, and would stop serving.
std::string ServiceReplica::corruption_advice() const {
  return ". Its storage engine has reported corrupt data, here or on the member that sent these "
         "files. If another member is healthy, run 'raftcs member reseed " +
         to_string(node_.identity.node) +
         "' and restart this member. If none is, restore a backup from before the fault" +
         (is_engine_corrupt() ? ". If the data is intact, delete " + engine_marker_ : "");
}

std::string ServiceReplica::advice(const ServiceFault& found) const {
  if (found.code == FaultCode::files_in_transfer || found.code == FaultCode::disk_error ||
      found.code == FaultCode::no_hard_links)
    return {};
  // Corrupt data can also make a good command crash or hang, so none is to be skipped.
  const bool is_of_call = found.code == FaultCode::stalled ||
                          found.code == FaultCode::process_crashed ||
                          found.code == FaultCode::process_killed;
  if (found.code == FaultCode::engine_corrupt || (is_engine_corrupt() && is_of_call))
    return corruption_advice();
  const PluginFile plugin = context_.plugin_file(type_);
  const CodeTerms& code = plugin.file.empty() && !plugin.types.empty() ? kProgram : kPluginFile;
  if (found.code == FaultCode::backlog_unwritten)
    return ". The commands stay in memory instead. Check the disk, and free space on it";
  if (found.code == FaultCode::checkpoint_slow)
    return ". Its backlog grows meanwhile. If the disk is idle, the engine hangs: correct the "
           "plugin and restart this member";
  if (found.code == FaultCode::checkpoint_failed && found.status.code() == RAFTCS_ERR_NO_SPACE)
    return ". Its backlog grows until commands are refused. Free disk space; the node keeps trying";
  if ((found.code == FaultCode::plugin_unavailable || found.code == FaultCode::call_failed) &&
      is_resource_limit(found.status))
    return ". The node keeps trying";
  if (checkpoints_.has_directory() && found.code == FaultCode::call_failed &&
      node_.has(Trouble::no_space))
    return ". This member's disk is nearly full: free space. The node keeps trying";
  if (found.code == FaultCode::checkpoint_failed)
    return std::format(
        ". Its backlog grows until commands are refused. Remove the cause, or install a "
        "corrected {} and restart this member",
        code.noun);
  if (found.code == FaultCode::files_missing && instance_.barrier && node_.is_alone())
    return std::format(". Run the previous {} until the service halts, and then this one again",
                       code.noun);
  if (found.needs_files())
    return node_.is_alone() ? ". No other member has its state files: restore a backup"
                            : ". Other members are asked for its state files";
  if (found.code == FaultCode::diverged) {  // replacing the plugin does not correct the state
    if (node_.is_alone())
      return std::format(". Install the {} that ran before, and restart this member", code.noun);
    if (!condemned_at_ && !replies_.audit.is_outvoted())
      return std::format(
          ". Compare {} of all members, and start those that are down: "
          "a majority can overrule the leader. If the wrong file is here, replace it and "
          "restart this member",
          code.listing);
    const std::string install =
        std::format(". Install the {} that the other members have, ", code.noun);
    if (!condemned_at_ && !replies_.audit.is_tainted()) return install + "and restart this member";
    return install + "run 'raftcs member reseed " + to_string(node_.identity.node) +
           "' because the checkpoint is wrong too, and restart this member";
  }
  std::string replace(code.replace);
  if (is_out_of_memory(found.status))
    replace.insert(0,
                   ". Raise plugins.memory_bytes or the node's memory, and restart this member. If "
                   "the plugin should not need that much, correct it");
  if (found.code == FaultCode::engine_mismatch)
    return type_ == rsm::legacy::kEngineType ? replace + rsm::legacy::kEngineRemedy : replace;
  // A skip discards commands and nothing else, so it is no remedy for any other call.
  const bool is_stalled = found.code == FaultCode::stalled;
  const auto [kind, entry] = found.call;
  if (kind != ServiceCall::Kind::command && is_stalled)
    return std::string(". The service is busy with ") + call_name(kind) +
           ", and the commands wait for it. If it never returns, correct the plugin and restart "
           "this member";
  // If the log has replies, another member has executed the command.
  if (kind != ServiceCall::Kind::command || entry <= replies_.answered() ||
      found.code == FaultCode::plugin_unavailable)
    return replace;
  const std::string skip =
      "raftcs service skip " + context_.info(service_).name + " " + to_string(entry);
  if (!is_stalled) return replace + ". If no file can run its command, skip it: " + skip;
  if (check_skip(entry).is_ok()) return ". If the command never returns, skip it: " + skip;
  return ". The slow command is at entry " + to_string(entry) +
         ", and cannot be discarded while earlier ones have no replies. Wait until "
         "plugins.timeout_ms ends it, or correct the plugin and restart this member";
}

void ServiceReplica::publish_health() {
  std::optional<ServiceFault> found = fault();
  if (!found || (found->is_warning() && is_engine_corrupt())) found = serving_fault();
  if (found)
    found->status = {found->status.code(), label() + " is unhealthy on this node: " +
                                               found->status.text() + advice(*found)};
  if (!node_.set_service_fault(Owner<ServiceReplica>(), service_, found)) return;
  node_.log_line(found ? RAFTCS_LOG_ERROR : RAFTCS_LOG_INFO,
                 found ? found->status.text() : label() + " is healthy again");
}

}  // namespace raftcs::server
