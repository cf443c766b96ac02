// file_copies.hpp: state files of services apart go from member to member: to one that has none, an
// older state than the log still leads on from, or damaged ones.
//
// A copy of a service that finds its files lost says so (ApplyDone::files_lost). This node then
// asks another member for a state that it has named, and gets the pages that differ, one part after
// the other. When all are here the service begins anew, from that state.
//
// Commands come meanwhile, and wait in memory. When they are many, the node asks for the name of a
// later state and forgets those before it. The pages that have changed by then come in another
// round.
//
// A snapshot that comes from the leader names states of files. It is complete, and takes the place
// of what this node has, only when these are here too. Else the leader would be the only one to
// have all of a service, and this node would have less than it once said.
//
// What must hold: a member that gives files merges nothing behind the state that it gives. So it
// keeps it for as long as somebody asks.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "server/services/aparts.hpp"
#include "server/services/files_facts.hpp"
#include "wire/files_codec.hpp"

namespace raftcs::server {

class FileCopies {
 public:
  FileCopies(NodeState& node, Aparts& aparts) : node_(node), aparts_(aparts) {}

  void worked(ServiceNum service, const ServiceDone& done, Mono now);  // by its lane
  void work_came(Mono now);                                            // for any service
  void lost(ServiceNum service, bool is_damaged, Mono now);
  // Requires: the frames of who sent it are taken.
  void take(const wire::PeerEnvelope& envelope, wire::PeerFiles&& files, Mono now);
  void read(FilesWereRead&& done);                      // by the snapshot lane
  void write_chunk(raft::Effects::WriteChunk&& write);  // of the leader's snapshot
  // A snapshot that lacks files, and what became of it when its last chunk was written: with
  // `is_restored` all services begin anew from it.
  void install(SnapshotWriteChunk&& last, const std::map<ServiceNum, Index>& lacks, Mono now);
  void installed(const raft::SnapshotMeta& snapshot, bool is_restored);
  // A client reads them for a backup, and may be slow. Not OK: it was too slow, and what it has
  // read may be of a later state.
  Status hold(const std::map<ServiceNum, Index>& states, Mono now);
  std::map<ServiceNum, FilesFacts> facts(Mono now) const;
  void tick(Mono now);
  Mono next() const;

 private:
  struct Wanted {
    NodeId from;
    uint64_t round = 0;
    bool doubts = false;
    bool is_exact = false;          // `at` is the one that a snapshot needs
    Mono again_at = Mono::never();  // asks anew; never: the lane has what came
    Index at;
    Bytes list;
    std::vector<uint8_t> rest;  // what the state machine has beside the files
    uint64_t rest_bytes = 0;
    uint64_t bytes_done = 0, bytes_all = 0;  // 0: the list has not come
    std::unique_ptr<Wanted> later;           // of which only `at` and `rest` are wanted ...
    bool is_later = false;                   // ... as this one
  };
  struct Install {
    SnapshotWriteChunk last;
    std::map<ServiceNum, Index> states;
    size_t lacking = 0;
    int unanswered = 0;
    bool is_of(const raft::SnapshotMeta& snapshot) const {
      return last.write.chunk.meta == snapshot;
    }
  };
  struct Given {
    Bytes rest;
    Mono until;
  };
  struct Asker {
    NodeId to;
    wire::PeerFiles answer;
  };
  struct Giving {
    uint64_t bytes_done = 0, bytes_all = 0;
    Mono until;
  };

  NodeId next_member(NodeId after) const;
  void took(ServiceNum service, Wanted&& wanted);
  void give_up_install(const std::string& why, Mono now);
  void end_install();
  void begin(ServiceNum service, Wanted& wanted, Mono now);
  void ask(ServiceNum service, Wanted& wanted, wire::FilesPart what, Bytes data, Mono now);
  void answered(ServiceNum service, Wanted& wanted, wire::PeerFiles&& files, Mono now);
  void go_on(ServiceNum service, Wanted& wanted, Mono now);
  void asked(const wire::PeerEnvelope& envelope, wire::PeerFiles&& files, Mono now);
  void keep_states(Mono now);
  void send(NodeId to, const wire::PeerFiles& files);

  NodeState& node_;
  Aparts& aparts_;
  uint64_t count_ = 0;
  std::map<ServiceNum, Wanted> wanted_;
  std::optional<Install> install_;
  std::map<std::pair<ServiceNum, Index>, Given> given_;
  std::map<std::pair<ServiceNum, Index>, Mono> held_;       // and until when
  std::map<uint64_t, Asker> askers_;                        // the snapshot lane reads for them
  std::map<std::pair<ServiceNum, NodeId>, Giving> giving_;  // how far they are
};

}  // namespace raftcs::server
