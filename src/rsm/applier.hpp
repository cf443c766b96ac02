// applier.hpp: how committed entries change the State.
//
// Commands to one service that follow each other go to the plugin as one batch. A batch is
// run (flush) before anything that depends on its results: another service, a session or
// service operation, a duplicate of an id that is in it, the count of a session's replies (see
// replies.hpp), the end of the entry. Replies keep the order of the operations: each takes its
// place in the output when it is read and is filled in when its batch ran.
//
// No decision may depend on where batches are cut: a later version may cut otherwise.
//
// Two kinds of halt. Resumable: the failing operation changed nothing (a type is missing, an
// operation is not understood); the same entry goes on from there. Final: a state machine
// failed in apply or in a hook, so its state is in doubt; nothing more is applied, asked or
// saved until restore (RC-05). For a decoupled service every failed call is final: the server
// discards the instance, restores its checkpoint and replays the backlog.
#pragma once

#include <array>
#include <span>
#include <string>
#include <vector>

#include "base/small_copies.hpp"
#include "rsm/machine.hpp"
#include "rsm/ops.hpp"
#include "rsm/state.hpp"

namespace raftcs::rsm {

class Applier {
 public:
  Applier(TypeSource& types, State& state) : types_(types), s_(state) {}

  Status apply(const raft::Entry& entry, ApplyOutput* out);
  const Status& failed() const { return failed_; }
  // Not OK: failed(), or BAD_STATE within an entry.
  Status between_entries() const;
  void reset();  // after restore
  // The form under which a command's idempotency key is stored, and the other one to look up.
  static std::string stored_key(ServiceNum service, const CommandName& name);
  static std::optional<std::string> other_key(ServiceNum service, const CommandName& name);

  // Pushes that the call of this sink can still make to any sessions without a refusal. None for
  // other sinks, or if finding out would mean looking at more than `sessions_max` sessions.
  struct PushRoom {
    uint64_t pushes = 0, bytes = 0;
  };
  static PushRoom push_room(const raftcs_sink_t* sink, uint64_t sessions_max);

 private:
  static constexpr size_t kReadAheadMax = 32;  // commands that are read and hashed together

  struct Waiting {  // a command of the batch
    Waiting(Session* of, uint64_t named, size_t at) : session(of), name(named), reply_at(at) {}
    Session* session;
    uint64_t name;    // its number, or 0
    size_t reply_at;  // its place in out_->replies
    bool replied = false;
  };
  struct Call;  // what the sink of one call into a plugin needs

  // applier.cpp
  Status apply_ops(const raft::Entry& entry);
  Status stop_at(size_t at, Status why);
  Status apply_op(const Op& op, const uint8_t* bytes, size_t size);
  [[gnu::flatten]] void hash_replies();
  void hash_op(const uint8_t* bytes, size_t size, uint64_t outcome);

  // commands.cpp
  // In one piece, since calls would be a fifth of its cost; what is seldom needed is noinline.
  [[gnu::flatten]] Status commands(std::span<CommandView> all);
  Session* heard_from(SessionNum num);
  Status command(const CommandView& op, Session* session);
  [[gnu::noinline]] void answer_again(const CachedReply& cached, const CommandView& op);
  bool has_room(const ReplyCache& replies, RequestId id) const;
  Status single_command(const Command& op);
  bool is_too_early(const Command& op);
  void fail_as_late(const CommandView& op, Session* session);
  bool are_all_caches_full() const { return reply_bytes_before_ >= s_.all_reply_bytes_max(); }
  [[gnu::noinline]] static bool is_held_back(RequestId id, Session* session);
  [[gnu::noinline]] void refuse_for_now(const CommandView& op, Session* session);
  Status count(ReplyCache& replies);
  bool is_copy(const CachedReply& cached, const CommandView& op) const;
  [[gnu::noinline]] void add_reply(const CommandView& op, ReplyKind kind, int32_t app_code,
                                   Bytes data, Index index);
  Status enqueue(const CommandView& op, Session* session, Service* service, uint64_t name);
  [[gnu::noinline]] Status flush();
  void publish_batch();
  void publish_skipped();

  // idempotent_commands.cpp
  [[gnu::noinline]] Result<bool> knows(const CommandView& op, Session* session, uint64_t* name);
  void give(const NamedReply& known, const CommandView& op, Session* session);
  void refuse_for_ever(const CommandView& op, Session* session, ReplyKind kind);
  void wait_for(uint64_t name, const CommandView& op, Session* session);
  std::vector<Apart::Command> settle_name(uint64_t name, Index entry, ReplyKind kind,
                                          int32_t app_code, const Bytes& data);

  // hooks.cpp
  [[gnu::flatten]] static raftcs_status_t sink_reply(const raftcs_sink_t* sink, uint32_t entry,
                                                     int32_t app_code, const void* data,
                                                     size_t len);
  void take_reply(Waiting* waiting, int32_t app_code, Bytes&& data);
  static raftcs_status_t sink_push(const raftcs_sink_t* sink, uint64_t session, const void* data,
                                   size_t len);
  static raftcs_status_t sink_next_session(const raftcs_sink_t* sink, uint64_t after,
                                           const char* name, const char* value,
                                           raftcs_live_session_t* out);
  void store_push(Service& service, Session& to, Bytes payload);
  void forget_pushes(const Session& session, PushId up_to);
  raftcs_status_t push(Service* service, SessionNum to, const void* data, size_t len);
  void drop_pushes_from(size_t first);
  void hash_pushes_from(size_t first);
  using Hook = decltype(raftcs_sm_type_t::session_started);
  template <class F>
  Status hook_call(Service* service, const char* function, F&& run);
  Status session_hook(Service* service, const char* function, Hook hook, const Session& session,
                      int32_t end_reason);
  Result<LogTime> timer_of(const Service& service);
  Status run_timer(Service* service);

  // session_ops.cpp
  Status on(const CreateSession& op, uint64_t* outcome);
  Status on(const CloseSession& op, uint64_t* outcome);
  Status on(const Acknowledge& op, uint64_t* outcome);
  Status on(const Touch& op, uint64_t* outcome);
  Status on(const Expire& op, uint64_t* outcome);
  Status on(const Tick& op, uint64_t* outcome);
  Status on(const SetTimeOfDay& op, uint64_t* outcome);
  Status pass_time_of_day(Service& service);
  Status on(const Presence& op, uint64_t* outcome);
  Status set_connected(SessionNum num, bool connected, uint64_t* outcome);
  Status on(const TakeOver& op, uint64_t* outcome);
  Status on(const ReleaseReplies& op, uint64_t* outcome);
  Status on(const NoteWriter& op, uint64_t* outcome);
  Status on(const Command&, uint64_t*) { return Status::ok(); }  // goes to commands()
  Status end_session(SessionNum num, int32_t reason);

  // service_ops.cpp
  Status on(const CreateService& op, uint64_t* outcome);
  Status on(const RaiseVersion& op, uint64_t* outcome);
  Status on(const RaiseLevel& op, uint64_t* outcome);
  Status on(const DropService& op, uint64_t* outcome);
  Status on(const RenameService& op, uint64_t* outcome);
  Status on(const SetReplyMode& op, uint64_t* outcome);
  Service* named(const std::string& name) const;
  void replace(std::shared_ptr<Service> service);
  const ServiceCapabilities& capabilities_of(const Service& service) const;
  Status track_callers(Service& service);
  [[gnu::noinline]] Status meet_caller(Service& service, const Session& session);

  // quota_ops.cpp
  void introduce_quota(uint32_t level);
  Status on(const SetMemoryBudget& op, uint64_t* outcome);
  Status on(const SetKeyRetention& op, uint64_t* outcome);  // idempotent_commands.cpp
  Status on(const SetQuota& op, uint64_t* outcome);
  Status on(const SetMemoryLimit& op, uint64_t* outcome);

  // table_ops.cpp
  Status on(const Transaction& op, uint64_t* outcome);
  std::vector<SessionNum> full_sessions(const Service& service, const Transaction& op) const;
  [[gnu::noinline]] Status commit(const CommandView& op, Session* session, Service& service,
                                  uint64_t name);
  Status write_tables(Service& service, const Transaction& op);
  Status begin_import(Service& service, const ExportedService& exported);
  Status record_hook(Service& service, const Session& session, bool has_ended);

  // decoupled_ops.cpp
  void begin_apart(Service& service);
  void give(Service& service, const Op& op);
  void tell(Service& service, const Op& news);
  void track_writers(Service& service);
  MeetSessions all_sessions(const Service& service) const;
  Status meet(const MeetSessions::Met& met);
  Status part(SessionNum num, int32_t reason);
  [[gnu::noinline]] void give_command(const CommandView& op, Session* session, Service& service,
                                      uint64_t name);
  void tell_in_doubt(const Apart& apart);
  void tell_taken(const Session& session, PushId up_to);
  void hand_out_work(const raft::Entry& entry);
  void answer(const Service& service, const Apart::Command& command, Index entry, ReplyKind kind,
              int32_t app_code, const Bytes& data);
  void answer_one(const Apart::Command& command, Index entry, ReplyKind kind, int32_t app_code,
                  const Bytes& data);
  void replay_answers(const Service& service, const Answers& op,
                      std::span<const Apart::Command> commands);
  static void forget_commands(Apart& apart, Index entry);
  void refuse_open(Service& service);
  Status on(const Answers& op, uint64_t* outcome);
  Status on(const MeetSessions& op, uint64_t* outcome);
  Status on(const PartSession& op, uint64_t* outcome);
  Status on(const TakePushes& op, uint64_t* outcome);
  Status on(const LeapNumbers& op, uint64_t* outcome);
  Status on(const ChangeEngine& op, uint64_t* outcome);

  TypeSource& types_;
  State& s_;
  Status failed_;
  size_t resume_at_ = 0;

  // Of the entry at hand.
  Index index_;
  Term term_;
  LogTime now_;
  uint64_t reply_bytes_before_ = 0;  // in all caches when it began
  ApplyOutput* out_ = nullptr;
  size_t replies_hashed_ = 0;  // places of out_->replies that are in the hash
  std::array<CommandView, kReadAheadMax> read_ahead_;
  // The batch.
  Service* batch_service_ = nullptr;
  size_t batch_reply_first_ = 0;
  size_t batch_push_first_ = 0;
  std::vector<Waiting> waiting_;
  std::vector<raftcs_command_t> commands_;
  SmallCopies reply_copies_;
};

// What a sink points at during one call into a plugin.
struct Applier::Call {
  Call(Applier* owner, Service* from, bool replies);
  // A reply that needs an allocation.
  [[gnu::noinline]] raftcs_status_t reply_anew(Waiting* waiting, int32_t app_code, const void* data,
                                               size_t len);
  raftcs_sink_t sink{};
  Applier* applier;
  Service* service;
  bool out_of_memory = false;
  std::vector<const char*> names, values;  // of the session that next_session gave last
};

}  // namespace raftcs::rsm
