// part_fixture.hpp: the shared state that a component of a node needs, without the node. It is that
// of a follower, or of the leader of a cluster of one.
#pragma once

#include <type_traits>

#include "raft/membership.hpp"
#include "server/core/clients.hpp"
#include "tests/support/node_process.hpp"

namespace raftcs::server {

inline raft::BootImage image_of_one() {
  raft::Membership members;
  raft::Member self;
  self.id = NodeId(1);
  self.peer_address = "tcp://10.0.0.1:7101";
  members.members.push_back(self);
  raft::Entry first;
  first.index = Index(1);
  first.term = Term(1);
  first.type = raft::EntryType::config;
  first.payload = raft::encode_membership(members);
  raft::BootImage image;
  image.hard_state.term = Term(1);
  image.entries.push_back(std::move(first));
  return image;
}

static_assert(!std::is_default_constructible_v<Owner<Node>>, "only an owner can make its key");

struct TestOwner {
  template <class Class>
  static Owner<Class> key() {
    return {};
  }
};

struct Part {
  explicit Part(const Options& options = {})
      : node(options, {.cluster = {}, .node = NodeId(1), .incarnation = {}}, image_of_one(),
             environment(), now),
        clients(node) {}

  template <class Class = Node>
  FieldsOf<Class>& edit() {
    return node.edit(TestOwner::key<Class>());
  }

  void set_time(Mono at) { node.set_now(TestOwner::key<Node>(), at); }

  // Completes writes and applies entries at once, in place of the log and apply threads.
  void settle() {
    for (raft::Effects e = node.raft.take_effects(now); e.write_seq != 0;
         e = node.raft.take_effects(now))
      node.raft.persisted(e.write_seq, now);
    edit().applied = node.raft.commit_index();
  }
  void lead() {
    while (node.raft.role() != raft::Role::leader) {
      now = std::max(now + 1, node.raft.next_deadline());
      node.raft.tick(now);
      settle();
    }
  }

  NodeEnvironment environment() {
    NodeEnvironment with_random;
    with_random.random = &random;
    return with_random;
  }

  test::SeededRandom random{1};
  Mono now{kNsPerSecond};
  NodeState node;
  Clients clients;
};

}  // namespace raftcs::server
