// apart_divergence.cpp: the part of Aparts that acts on each replica's ReplyAudit: it takes a
// diverged replica out of service, exchanges votes, and reports overruled replies.
#include <utility>

#include "server/services/aparts.hpp"

namespace raftcs::server {
namespace {

Status describe_divergence(const ReplyAudit& audit) {
  const wire::ReplyDigest& first = audit.divergence()->expected;
  const std::string text = "replica diverged at log index " + to_string(first.entry) + ": ";
  if (!audit.is_outvoted())
    return {RAFTCS_ERR_VERSION_MISMATCH,
            text +
                "its reply differs from the leader's. Either the two run different plugin "
                "builds or the plugin is not deterministic"};
  return {RAFTCS_ERR_VERSION_MISMATCH,
          text +
              "a majority of the voters computed another reply. Clients may have received wrong "
              "replies from that index to the end of term " +
              to_string(first.term) + "; the other members log the affected indexes"};
}

std::string list_entries(const ReplyAudit::Mismatch& report) {
  std::string text;
  for (const Index entry : report.entries) text += (text.empty() ? "" : ", ") + to_string(entry);
  if (const uint64_t more = report.unreported - report.entries.size(); more > 0)
    text += " and " + std::to_string(more) + " more up to " + to_string(report.last);
  return text;
}

}  // namespace

void Aparts::compare(Copy& copy, const rsm::Answers& made, const rsm::AnswersTaken& taken) {
  if (copy.audit.compare(made, taken, taken.logged_at > log_at_start_)) pass_trial(copy);
}

void Aparts::pass_trial(Copy& copy) const {
  if (copy.plugin_mark != 0) node_.environment.calls->agreed(std::exchange(copy.plugin_mark, 0));
}

void Aparts::dissent_received(NodeId from, const wire::PeerDissent& dissent, Mono now) {
  const auto copy = copies_.find(dissent.service);
  if (copy == copies_.end()) return;
  copy->second.audit.receive(from, dissent);
  judge(copy->first, copy->second);
  look(now);
}

void Aparts::judge(ServiceNum service, Copy& copy) {
  ReplyAudit& audit = copy.audit;
  audit.count_votes(node_.identity.node, node_.raft.membership());
  if (auto record = audit.take_record(copy.named.at)) {
    node_.out.apart.push_back({service, ApplyDiffers{std::move(*record)}});
    dissent_at_ = node_.now;
  }
  if (audit.is_clean()) return;
  if (dissent_at_ == Mono::never()) dissent_at_ = node_.now;
  if (audit.divergence() == nullptr) {
    if (node_.differing.erase(service) != 0) copy.trouble = Status::ok();
    return;
  }
  copy.trouble = describe_divergence(audit);
  if (!node_.differing.insert(service).second) return;
  node_.digests.erase(service);
  node_.log_line(RAFTCS_LOG_ERROR, "service '" + name_of(service) + "': " + copy.trouble.text());
}

// Verdicts are repeated for good: a member that joins later replays the overruled replies too.
void Aparts::send_dissent(Mono now) {
  dissent_at_ = Mono::never();
  if (!node_.can_take_part()) return;
  for (auto& [service, copy] : copies_) {
    const std::optional<wire::PeerDissent> dissent = copy.audit.dissent(service);
    if (!dissent) continue;
    dissent_at_ = now + kSayAgainNs;
    for (const NodeId peer : node_.peers_with_state())
      node_.out.peer_frames.push_back({peer, encode_peer_dissent(node_.envelope(peer), *dissent)});
    for (const ReplyAudit::Mismatch& report : copy.audit.take_reports()) {
      pass_trial(copy);
      node_.log_line(
          RAFTCS_LOG_ERROR,
          "service '" + name_of(service) + "': the leader of term " +
              to_string(report.expected.term) +
              " diverged from the majority. Clients received wrong replies at log index " +
              list_entries(report) + ". This member's replica agrees with the majority");
    }
  }
}

// Its state is wrong, so a plugin file that is renamed into place does not help by itself.
std::string Aparts::divergence_advice(const Copy& copy) const {
  if (node_.is_alone()) return ". Install the plugin file that ran before, and restart this member";
  if (!copy.audit.is_outvoted())
    return ". Compare 'raftcs plugin list --here' of all members, and start those that are down: a "
           "majority can overrule the leader. If the wrong file is here, replace it and restart "
           "this member";
  const std::string install = ". Install the plugin file that the other members have, ";
  if (!copy.audit.is_tainted()) return install + "and restart this member";
  return install + "run 'raftcs member reseed " + to_string(node_.identity.node) +
         "' because the checkpoint is wrong too, and restart this member";
}

}  // namespace raftcs::server
