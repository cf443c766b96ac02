// session_model.hpp: what the committed log says, told again as simply as the rules.
//
// Fed with each committed entry once, in order; knows maps and nothing of rsm but its codec.
// For every index it keeps what the entry had to bring about and a digest of the table of
// sessions, so that each node is compared at whatever index it stands, also after a restore.
// This is how X1..X7, X9, X10 and X12 of the test plan are checked on every seed: a node that
// differs from the model in one reply, push, beginning or end fails the run.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "sim/ledger_machine.hpp"

namespace raftcs::sim {

struct Expected {  // of one entry
  struct Started {
    SessionNum num;
    Uuid id;
    bool existed = false;
  };
  std::vector<rsm::Reply> replies;
  std::vector<rsm::SessionEnded> ended;
  std::vector<Started> started;
  std::vector<rsm::Push> pushes;
  std::vector<rsm::TakenOver> takeovers;
  std::vector<rsm::TransactionFate> transactions;
};

// Learns what the log decides about each transaction whose number follows its service's head.
class TransactionObserver {
 public:
  virtual ~TransactionObserver() = default;
  // Returns the command that has taken effect, if any.
  virtual std::optional<LedgerOp> applied(const rsm::Transaction& op, Term term) = 0;
  virtual void rejected(const rsm::Transaction& op, Term term) = 0;
};

class SessionModel {
 public:
  explicit SessionModel(const rsm::Limits& limits);

  Index applied() const { return Index(expected_.size() - 1); }
  // Empty, or which rule the entry breaks. What services other than the ledger answer and push
  // is not known here: it is taken from `truth`, the outcome of the same entry elsewhere.
  std::string apply(const raft::Entry& entry, const rsm::ApplyOutput* truth = nullptr);
  // Empty, or how the outcome of the entries (from, to] differs from what they say.
  std::string compare(const rsm::ApplyOutput& output, Index from, Index to) const;
  // Of the table of sessions after an entry; equal to digest_of of a machine at that index.
  uint64_t digest_at(Index index) const { return digests_[index.value]; }
  static uint64_t digest_of(const std::vector<rsm::SessionInfo>& sessions);
  // Whether a session with this id has begun and ended.
  bool has_ended(const Uuid& id) const { return ended_.contains(id); }
  uint64_t expired() const { return expired_; }
  size_t sessions() const { return sessions_.size(); }
  bool is_live(const Uuid& id) const;
  LogTime time() const { return now_; }
  const std::vector<LedgerOp>& ledger() const { return ledger_; }
  // How long that was after an entry.
  uint64_t ledger_at(Index index) const { return ledger_at_[index.value]; }
  // The behaviour version of the ledger after an entry.
  bool has_service(const std::string& name) const;
  uint32_t version_at(Index index) const { return version_at_[index.value]; }
  const std::map<std::string, uint64_t>& kinds() const { return kinds_; }
  // The names of the services beside the ledger (spare_machine.hpp).
  std::vector<std::string> spares() const;
  std::vector<ServiceNum> services_apart() const;
  uint64_t commands_through(ServiceNum service, Index index) const;  // without skipped ones
  bool ran_on_spare(const LedgerOp& op) const { return spare_ops_.contains({op.who, op.what}); }
  bool was_given_to_spare(const LedgerOp& op) const { return given_.contains({op.who, op.what}); }
  // What a spare apart says to a command, by the log so far; none: it is refused.
  std::optional<std::string> spare_said(const LedgerOp& op) const;
  // The name of a service apart, and the entry that it has to answer next.
  std::optional<std::pair<std::string, Index>> next_open(ServiceNum num) const;
  // The commands of all services, in the order in which they took effect.
  const std::vector<std::pair<SessionNum, LedgerOp>>& order() const { return order_; }
  // The sessions in which a command ran after one with a higher request id.
  const std::set<Uuid>& reordered() const { return reordered_; }

  // For table services (session_model_tables.cpp).
  void set_observer(TransactionObserver* observer) { observer_ = observer; }
  std::map<ServiceNum, std::string> table_services() const;
  std::vector<rsm::SessionInfo> live_sessions() const;
  bool is_imported(ServiceNum service) const { return aliases_.contains(service); }
  // The session that the service knows by this number; 0 if it is an exported one.
  SessionNum session_seen_as(ServiceNum service, SessionNum seen) const;
  std::optional<Index> ended_at(SessionNum num) const;
  std::optional<Index> window_empty_since(SessionNum num) const;  // of its pushes

 private:
  struct CachedReply {
    std::string payload;  // see identity_of()
    rsm::Reply reply;
    Bytes command;
  };
  struct Session {
    rsm::SessionInfo info;
    Term heard_in;  // the term of last_active
    uint64_t floor = 1;
    uint64_t refused_from = 1, refused_to = 0;  // ids that later ones must not overtake
    uint64_t overtaken_below = 0;               // ids that a new holder cannot run any more
    std::map<uint64_t, CachedReply> replies;
    std::map<PushId, uint64_t> push_bytes;  // of those that are not acknowledged
    Index acknowledged_in;                  // the last entry that removed one of them
    Index made_in;  // the entry for which these three are kept: see has_place
    uint64_t made = 0, counted = 0, uncounted = 0;
  };

  void on(const rsm::CreateSession& op);
  void on(const rsm::CloseSession& op);
  void on(const rsm::Tick& op);
  void on(const rsm::Presence& op);
  void on(const rsm::Command& op);
  void on(const rsm::Acknowledge& op);
  void on(const rsm::Touch& op);
  void on(const rsm::Expire& op);
  void on(const rsm::CreateService& op);
  void on(const rsm::RaiseVersion& op);
  void on(const rsm::RaiseLevel& op);
  void on(const rsm::DropService& op);
  void on(const rsm::RenameService& op);
  void on(const rsm::SetReplyMode& op);
  void on(const rsm::Answers& op);
  void on(const rsm::Transaction& op);
  void on(const rsm::MeetSessions&) { broken_ = "the log has work of a service apart"; }
  void on(const rsm::PartSession&) { broken_ = "the log has work of a service apart"; }
  void on(const rsm::TakePushes&) { broken_ = "the log has work of a service apart"; }
  void on(const rsm::ChangeEngine&) { broken_ = "no simulated operator changes an engine"; }
  void on(const rsm::LeapNumbers&) { broken_ = "the log has work of a service apart"; }
  void on(const rsm::TakeOver& op);
  void on(const rsm::SetQuota&) {}  // only the leader enforces the quota
  void on(const rsm::SetMemoryLimit&) {}
  void on(const rsm::SetTimeOfDay&) {}
  void on(const rsm::ReleaseReplies& op);
  bool is_too_early(const rsm::Command& op);
  static void raise_floor(Session& s, RequestId lowest);
  void on(const rsm::NoteWriter&) {}
  void on(const rsm::SetMemoryBudget& op) { key_bytes_max_ = op.budget.key_bytes; }
  void on(const rsm::SetKeyRetention&) { broken_ = "a retention was set that nobody asked for"; }
  bool has_room_for_name(ServiceNum service) const;
  // `done` is the command's transaction, if it has one.
  void answer(const rsm::Command& op, const rsm::Transaction* done);
  rsm::Reply decide(Session& s, const rsm::Command& op, const rsm::Transaction* done);
  static std::string identity_of(const rsm::Command& op, const rsm::Transaction* done);
  bool is_copy(const CachedReply& cached, const rsm::Command& op,
               const std::string& identity) const;
  bool pushes_fit(const rsm::Transaction& op);
  bool knows_name(const rsm::Command& op, rsm::Reply* reply);
  static bool overtakes(Session& s, RequestId id);
  rsm::Reply refuse_for_now(Session& s, RequestId id);
  bool has_place(Session& s, RequestId id);
  struct Service;
  Service* service(ServiceNum num);
  void begin_import(Service& tables, const rsm::ExportedService& exported);
  void write_tables(Service& tables, const rsm::Transaction& op);
  void run_spare(Service& spare, const rsm::Command& op, rsm::Reply* reply);
  void give_to_spare(Service& spare, const rsm::Command& op, rsm::Reply* reply);
  void spare_answers(const rsm::Reply& reply);
  void run_ledger(Session& s, const rsm::Command& op, rsm::Reply* reply);
  void take_pushes(const std::vector<rsm::Push>& pushes);
  void end(uint64_t num, int32_t reason);
  void heard(Session& s);
  Session* find(SessionNum num);

  rsm::Limits limits_;
  std::map<uint64_t, Session> sessions_;
  std::set<Uuid> ended_;
  std::map<SessionNum, Index> ended_at_;
  TransactionObserver* observer_ = nullptr;
  std::vector<std::pair<SessionNum, LedgerOp>> order_;
  std::set<Uuid> reordered_;
  struct Service {
    std::string name;  // empty: it was dropped
    std::string type;
    uint64_t commands = 0;
    bool tables = false;
    uint64_t head = 0;   // the number of its last accepted transaction
    bool apart = false;  // a spare made at level 1 runs with the others
    // Of one apart: what it has to answer, by entry.
    struct Open {
      Index entry;
      LogTime time;
      std::vector<rsm::Reply> replies;  // as they are to be
      std::vector<std::string> names;   // of the service, for each
    };
    std::deque<Open> open;
    Index answered;
    bool stands = false;
    std::set<Index> refused;
    std::map<Index, uint64_t> commands_at;  // of the other entries
    std::map<std::pair<SessionNum, RequestId>, std::string> said;
  };
  struct Given {  // a command, to a spare apart
    ServiceNum service;
    Index entry;
    SessionNum session;
    RequestId id;
  };
  std::map<std::pair<uint32_t, uint64_t>, Given> given_;
  Bytes spare_data(const std::string& name, uint64_t number) const;
  void refuse(Service& spare);
  void look_at_spares();
  std::vector<Service> services_;                      // by number, from 1
  std::set<std::pair<uint32_t, uint64_t>> spare_ops_;  // that ran on one
  uint64_t service_changes_ = 0;
  struct Named {
    std::string payload;
    rsm::Reply reply;
    LogTime until;
  };
  std::map<std::pair<uint64_t, std::string>, Named> names_;  // by service and name
  // When each place for a name becomes free, oldest first. A command that fails leaves its name
  // unused, but its place is free only after all earlier ones.
  uint64_t key_bytes_max_ = 0;
  uint32_t level_ = 1;
  const rsm::ApplyOutput* truth_ = nullptr;
  std::set<std::pair<uint64_t, uint64_t>> ran_;
  std::vector<LedgerOp> ledger_;
  std::vector<uint64_t> ledger_at_;   // [index]
  std::vector<uint32_t> version_at_;  // [index]
  uint32_t version_ = 1;
  std::vector<Expected> expected_;  // [index]
  std::vector<uint64_t> digests_;
  std::map<std::string, uint64_t> kinds_;  // what happened how often
  std::string broken_;
  uint64_t next_num_ = 1;
  struct Aliases {
    std::map<SessionNum, SessionNum> sessions;  // by alias
    SessionNum end;
  };
  std::map<ServiceNum, Aliases> aliases_;
  uint64_t expired_ = 0;
  Index index_;
  LogTime now_;
  Term term_;
};

}  // namespace raftcs::sim
