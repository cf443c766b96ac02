// membership_state.cpp: see membership_state.hpp.
#include "server/members/membership_state.hpp"

#include <format>

#include "raft/membership.hpp"

namespace raftcs::server {

Standing::Standing(NodeState& node, const raft::BootImage& image) : node_(node) {
  // Distinguish a removed node from one that has only begun to receive the log.
  const NodeId id = node.identity.node;
  was_member_ = image.snapshot && raft::find_member(image.snapshot->membership, id);
  for (const raft::Entry& e : image.entries) {
    if (was_member_ || e.type != raft::EntryType::config) continue;
    auto membership = raft::decode_membership(e.payload);
    was_member_ = membership && raft::find_member(*membership, id) != nullptr;
  }
}

void Standing::refused(const wire::PeerContact& contact, std::string text) {
  if (text == refused_text_) return;
  refused_as_ = contact.reason;
  refused_by_ = contact.index;
  refused_text_ = std::move(text);
  update();
}

void Standing::look_at(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  const auto* chunk = std::get_if<raft::SnapshotChunk>(&message.body);
  const bool gets_data =
      (append != nullptr && !append->entries.empty()) || (chunk != nullptr && chunk->meta.size > 0);
  const bool gets_position = chunk != nullptr && chunk->meta.size == 0;
  const bool is_witness = node_.identity.witness;
  if (!(is_witness ? gets_data : gets_position)) return;
  wire::PeerContact contact;
  contact.index = node_.raft.status().membership_index;
  const std::string id = to_string(node_.identity.node);
  const std::string as_it_runs = is_witness ? "with --witness" : "without --witness";
  refused(contact, std::string("the cluster has this node ") +
                       (is_witness ? "as a member with the data, and it runs as a witness"
                                   : "as a witness, and it was started without --witness") +
                       ". Start it with an empty directory and " +
                       (is_witness ? "without --witness" : "--witness") +
                       ", and then: raftcs member replace " + id + " " + id +
                       ". Or remove it (raftcs member remove " + id + "), and add it again " +
                       as_it_runs);
}

// Returns voter, learner, leaving, waiting (never a member yet), removed, refused (rejected by its
// peers) or healing (its data was corrupt, and it has not been readmitted yet).
const char* Standing::find() const {
  const raft::Member* self = node_.self();
  const bool removed = self == nullptr && was_member_;
  if (node_.is_healing() && !removed) return "healing";
  if (!refused_text_.empty()) return "refused";
  if (self != nullptr)
    return self->role == raft::MemberRole::voter     ? "voter"
           : self->role == raft::MemberRole::learner ? "learner"
                                                     : "leaving";
  return was_member_ ? "removed" : "waiting";
}

// A rejection ends when a newer configuration lists this node with its current incarnation.
bool Standing::refusal_is_over() const {
  if (refused_as_ == wire::ContactReason::other_cluster)
    return static_cast<bool>(node_.raft.leader());
  const raft::Member* self = node_.self();
  if (self == nullptr) return false;
  // The frames of a former disk are rejected at this member's address, and do not concern it.
  if (refused_as_ == wire::ContactReason::other_disk &&
      self->incarnation == node_.identity.incarnation && node_.raft.commit_index() >= refused_by_)
    return true;
  if (node_.raft.status().membership_index <= refused_by_) return false;
  return self->incarnation.is_zero() || self->incarnation == node_.identity.incarnation;
}

void Standing::update() {
  if (!refused_text_.empty() && refusal_is_over()) refused_text_.clear();
  was_member_ = was_member_ || node_.self() != nullptr;
  const std::string now_is = find();
  const bool told = now_is == "healing"   ? node_.why(Trouble::standing).text() == healing_text()
                    : now_is == "refused" ? node_.why(Trouble::standing).text() == refused_text_
                                          : true;
  if (now_is == name_ && told) return;
  name_ = now_is;
  node_.set(Trouble::standing);
  if (now_is == "waiting")
    node_.set(Trouble::standing,
              {RAFTCS_ERR_NOT_MEMBER,
               "this node waits to be added, or for 'member replace' if it is a member that has "
               "lost its disk. To add it: raftcs -e ENDPOINTS member add " +
                   to_string(node_.identity.node) + " " + node_.own.peer_address + " " +
                   node_.own.client_address + (node_.identity.witness ? " --witness" : "")});
  if (now_is == "removed")
    node_.set(Trouble::standing,
              {RAFTCS_ERR_NOT_MEMBER,
               "this node was removed from the cluster by the configuration at index " +
                   to_string(node_.raft.status().membership_index) + "; stop it, or add it again"});
  if (now_is == "healing") node_.set(Trouble::standing, {RAFTCS_ERR_NOT_MEMBER, healing_text()});
  if (now_is == "refused") node_.set(Trouble::standing, {RAFTCS_ERR_NOT_MEMBER, refused_text_});
  if (node_.has(Trouble::standing))
    node_.log_line(RAFTCS_LOG_WARNING, node_.why(Trouble::standing).text());
  else
    node_.log_line(
        RAFTCS_LOG_INFO,
        "this node is a " + (node_.identity.witness ? "witness" : now_is) + " of the cluster");
  node_.update_health();
}

// A new disk lacks the entries of the former one, which its rejection reports.
void Standing::report_lost_entries() {
  const std::optional<Index> lost = node_.raft.lost_entry();
  Status condition;
  if (lost && node_.raft.disk_is_named())
    condition = {RAFTCS_ERR_CORRUPT,
                 std::format("this node has lost entries that it had acknowledged, up to {}: its "
                             "data directory is an earlier copy, or its disk has lost synced "
                             "writes. The leader sends them again. Until then this node votes "
                             "only for a member that has them, so keep it running",
                             lost->value)};
  node_.set_warning(Trouble::lost_entries, condition, "this node has the lost entries again");
}

// --- rejoining after corruption -----------------------------------------------------------------

void Standing::ask_to_be_taken_in(NodeId peer) {
  node_.send_contact(peer, peer,
                     {node_.own.peer_address, wire::ContactReason::heal, Index(),
                      node_.environment.healing->damage});
}

void Standing::taken_in(const wire::PeerEnvelope& e) {
  if (e.cluster != node_.identity.cluster || !node_.is_healing() || is_readmitted_) return;
  is_readmitted_ = true;
  node_.log_line(RAFTCS_LOG_INFO, "node " + to_string(e.from) +
                                      " has readmitted this node; the data comes from the leader");
  update();
}

std::string Standing::healing_text() const {
  std::string text = "the data of this node was corrupt (" + node_.environment.healing->damage +
                     ") and is set aside; ";
  if (is_readmitted_) return text + "it was readmitted and gets its data from the leader";
  text +=
      "it does not vote until the leader readmits it, which needs a majority of the voters without "
      "it";
  return refused_text_.empty() ? text : text + ". " + refused_text_;
}

}  // namespace raftcs::server
