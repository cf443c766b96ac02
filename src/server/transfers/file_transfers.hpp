// file_transfers.hpp: copies decoupled services' state files to a member whose files are missing,
// corrupt, or too old to catch up from the log.
//
// When a replica reports lost files (ApplyDone::files_lost), this node requests a checkpoint from
// another member and fetches the differing pages in chunks. The service then restarts from that
// checkpoint.
//
// Corrupt pages are first repaired in place (checkpoints/repair.hpp). Meanwhile the member still
// offers its own checkpoint, because the other member may need its intact pages.
//
// Commands that arrive meanwhile queue in memory. If there are many, the node requests a later
// checkpoint and discards the commands before it. Another round fetches the pages changed since.
//
// A directory's checkpoint is instead fetched to its end, from one member and with several pieces
// in flight: an engine that compacts may replace its files faster than they can be sent.
//
// A faulty replica takes no checkpoints, so its backlog grows while the others continue. When it
// overflows, the replica takes over another member's checkpoint in the same way, with or without
// state files.
//
// A snapshot from the leader references checkpoints, and replaces the local state only once their
// files have arrived too. Otherwise only the leader would have the service's full state, and this
// node would hold less than it had acknowledged.
//
// Invariant: the sender merges no layer after the checkpoint it is sending, so the checkpoint
// remains available while it is requested.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "server/decoupled/files_facts.hpp"
#include "server/decoupled/replicas.hpp"
#include "server/transfers/file_holds.hpp"
#include "server/transfers/transfer.hpp"
#include "wire/files_codec.hpp"

namespace raftcs::server {

class FileTransfers {
 public:
  FileTransfers(NodeState& node, Replicas& replicas) : node_(node), replicas_(replicas) {}

  void worked(ServiceNum service, const ServiceDone& done, Mono now);  // a worker thread's result
  void backlog_changed(Mono now);  // call when a backlog may have grown
  void lost(ServiceNum service, bool is_damaged, Mono now);
  // Found by any reader. The replica is unhealthy until its files are repaired.
  void corrupt(ServiceNum service, const Status& found, Mono now);
  // Requires: the caller has checked that the sender's frames are accepted.
  void take(const wire::PeerEnvelope& envelope, wire::PeerFiles&& files, Mono now);
  void read(FilesWereRead&& done, Mono now);            // a result of the snapshot thread
  void write_chunk(raft::Effects::WriteChunk&& write);  // of the leader's snapshot
  // install() holds back the last chunk of a snapshot until the state files that it lacks have
  // arrived. installed() reports the outcome; with `is_restored`, all services restart from that
  // snapshot.
  void install(const SnapshotChunkWritten& held_back, Mono now);
  void installed(const raft::SnapshotMeta& snapshot, bool is_restored);
  // True while the snapshot whose files have arrived is being stored. The log must not reach it
  // meanwhile: it would not be restored, and the services would delete its files.
  bool is_completing_install() const { return install_ && install_->lacking.empty(); }
  // The leader repeats a snapshot's last chunk until the member has the files. This shortens the
  // repetitions, which would fill a slow link.
  raft::Effects::ReadChunk shorten(raft::Effects::ReadChunk read);
  // Holds the checkpoints of a snapshot that is being sent. False: they may be merged already.
  bool chunk_read(NodeId to, const std::map<ServiceNum, Index>& checkpoints, Mono now);
  // Holds or releases those of a backup or export. Fails the part if they may be merged already.
  void backup_read(BackupPart* part, Mono now);
  std::map<ServiceNum, FilesFacts> facts(Mono now) const;
  void tick(Mono now);
  Mono next() const;

 private:
  static constexpr uint64_t kPartBytesMax = 1 << 20;
  using ForSnapshot = Transfer::ForSnapshot;

  struct Install {
    SnapshotWriteChunk last;
    std::map<ServiceNum, files::CheckpointId> states;
    std::map<ServiceNum, files::CheckpointId> lacking;  // the first one is being fetched
    int unanswered = 0;
    bool is_of(const raft::SnapshotMeta& snapshot) const {
      return last.write.chunk.meta == snapshot;
    }
  };
  struct Asker {
    NodeId to;
    wire::PeerFiles answer;
    bool must_exist = false;  // this node has offered the checkpoint
  };
  struct OutgoingTransfer {
    uint64_t bytes_done = 0, bytes_all = 0;
    Mono until;
    std::optional<std::pair<Index, uint64_t>> last_chunk{};  // snapshot and offset, sent meanwhile
  };

  NodeId next_member(NodeId after) const;
  Transfer& add(ServiceNum service, Transfer::Purpose purpose);  // replaces any other
  void stored(ServiceNum service, Transfer& transfer, const FilesTaken& taken, Mono now);
  void complete(ServiceNum service);
  void give_up_install(const std::string& why, Mono now);
  void fetch_next_lacking(NodeId from, Mono now);
  void end_install();
  void drop_snapshot_transfers();
  void begin(ServiceNum service, Transfer& transfer, Mono now);
  void retry(ServiceNum service, Transfer& transfer, Mono now);
  void pass_to_worker(ServiceNum service, Transfer& transfer, ApplyFiles part);
  void ask_for_list(ServiceNum service, Transfer& transfer, wire::FilesPart what, Mono now);
  void ask(ServiceNum service, const Transfer& transfer, wire::FilesPart what, Bytes data = {});
  void answered(ServiceNum service, Transfer& transfer, wire::PeerFiles&& files, Mono now);
  void answered_late(Transfer& transfer, NodeId from, const wire::PeerFiles& files, Mono now);
  void proceed(ServiceNum service, Transfer& transfer, Mono now);
  bool is_queued(ServiceNum service) const;  // requires: it is in incoming_
  uint64_t part_bytes() const;
  std::optional<ServiceNum> repair_due() const;

  // file_sending.cpp
  void asked(const wire::PeerEnvelope& envelope, wire::PeerFiles&& files, Mono now);
  std::optional<Checkpoint> offer(ServiceNum service, Index least);
  bool is_available(const std::map<ServiceNum, Index>& checkpoints) const;
  void read_failed(ServiceNum service, Index at, const Status& why, Mono now);
  void update_pins(Mono now);

  void send(NodeId to, const wire::PeerFiles& files);

  NodeState& node_;
  Replicas& replicas_;
  uint64_t count_ = 0;
  std::map<ServiceNum, Transfer> incoming_;
  std::optional<Install> install_;
  raft::SnapshotMeta snapshot_;   // of the last chunk that went to the snapshot thread
  std::set<ServiceNum> corrupt_;  // until repaired, also if a snapshot interrupts the repair
  TransferWindow pages_window_ = TransferWindow::of_one_part(kPartBytesMax);  // of all services
  FileHolds holds_;
  Mono poll_at_ = Mono::never();      // for the end of a snapshot transfer
  std::map<uint64_t, Asker> askers_;  // reads that the snapshot thread is running
  std::map<std::pair<ServiceNum, NodeId>, OutgoingTransfer>
      outgoing_transfers_;  // the progress of outgoing transfers
};

}  // namespace raftcs::server
