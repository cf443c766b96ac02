// ops.cpp: operations to bytes and back.
//
// kind(u8) length(varint) body; a body is read to its last byte or refused, so that two
// replicas never read the same bytes differently. README.md lists the kinds of the log.
//
//  In the work of a service apart only:
// 200 MeetSessions    are_all(u8) count (session connected(u8) pushes count (name value)*)*
// 201 PartSession     session reason
// 202 TakePushes      session count
// 203 LeapNumbers     index
//
// Integers are varints, texts are length-prefixed. The reader does not judge values: what is
// allowed is decided in one place, the applier.
#include "rsm/ops.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "table_store/layout.hpp"

namespace raftcs::rsm {
namespace {

constexpr uint8_t kResultHasAfter = 128;
constexpr uint8_t kResultReliesOnSession = 64;
constexpr uint8_t kCommandIsLate = 1, kCommandIsKeyed = 2, kCommandHasKeyOptions = 4;
constexpr uint8_t kKeyScopeMask = 3, kKeyHasFingerprint = 4, kKeyHasUser = 8;

enum class Kind : uint8_t {  // stored: do not renumber
  create_session = 1,
  close_session = 2,
  command = 3,
  acknowledge = 4,
  touch = 5,
  expire = 6,
  create_service = 7,
  raise_version = 8,
  tick = 9,
  presence = 10,
  take_over = 11,
  raise_level = 12,
  drop_service = 13,
  rename_service = 14,
  create_apart = 15,
  answers = 16,
  named_command = 17,
  create_early = 18,
  set_reply_mode = 19,
  change_engine = 20,
  create_tables = 24,
  transaction = 25,
  set_quota = 26,
  set_memory_limit = 27,
  create_imported = 28,
  note_writer = 29,
  set_memory_budget = 30,
  set_key_retention = 31,
  ordered_command = 32,
  release_replies = 33,
  set_time_of_day = 34,
  meet_sessions = 200,
  part_session = 201,
  take_pushes = 202,
  leap_numbers = 203,
};

size_t varint_size(uint64_t v) {
  size_t n = 1;
  for (; v >= 0x80; v >>= 7) ++n;
  return n;
}

void put_sessions(const std::vector<SessionNum>& sessions, ByteWriter* out) {
  out->varint(sessions.size());
  for (SessionNum s : sessions) out->varint(s.value);
}

std::vector<SessionNum> get_sessions(ByteReader* in, bool* ok) {
  std::vector<SessionNum> sessions;
  const uint64_t n = in->varint();
  if (n > in->remaining()) *ok = false;  // each takes a byte at least
  for (uint64_t i = 0; *ok && i < n && !in->failed(); ++i) sessions.emplace_back(in->varint());
  return sessions;
}

Uuid get_uuid(ByteReader* in) {
  Uuid u;
  const Bytes b = in->raw(u.bytes.size());
  if (b.size() == u.bytes.size()) std::memcpy(u.bytes.data(), b.data(), b.size());
  return u;
}

uint32_t get_u32(ByteReader* in, bool* ok) {
  const uint64_t v = in->varint();
  if (v > UINT32_MAX) *ok = false;
  return static_cast<uint32_t>(v);
}

void put_capabilities(const Capabilities& capabilities, ByteWriter* out) {
  out->varint(capabilities.size());
  for (const auto& [name, value] : capabilities) {
    out->text(name);
    out->text(value);
  }
}

Capabilities get_capabilities(ByteReader* in, bool* ok) {
  Capabilities capabilities;
  const uint64_t n = in->varint();
  if (n > in->remaining()) *ok = false;
  for (uint64_t i = 0; *ok && i < n && !in->failed(); ++i) {
    std::string name = in->text();
    capabilities.emplace_back(std::move(name), in->text());
  }
  return capabilities;
}

// These end the body, if the operation has any.
void put_declared(const std::optional<ServiceCapabilities>& declared, ByteWriter* out) {
  if (!declared) return;
  out->varint(declared->flags);
  out->varint(static_cast<uint32_t>(declared->retry_code));
  out->text(declared->retry_prefix);
}

std::optional<ServiceCapabilities> get_declared(ByteReader* in, bool* ok) {
  if (in->remaining() == 0) return std::nullopt;
  ServiceCapabilities declared{get_u32(in, ok), static_cast<int32_t>(get_u32(in, ok)), in->text()};
  if (!declared.is_valid()) *ok = false;
  return declared;
}

Kind body_of(const CreateSession& op, ByteWriter* out) {
  out->raw(op.id.bytes.data(), op.id.bytes.size());
  out->raw(op.proof.bytes.data(), op.proof.bytes.size());
  out->varint(op.timeout_ms);
  put_capabilities(op.capabilities, out);
  return Kind::create_session;
}
Kind body_of(const CloseSession& op, ByteWriter* out) {
  out->varint(op.session.value);
  return Kind::close_session;
}
Kind body_of(const Acknowledge& op, ByteWriter* out) {
  out->varint(op.session.value);
  out->varint(op.up_to.value);
  return Kind::acknowledge;
}
Kind body_of(const Touch& op, ByteWriter* out) {
  put_sessions(op.sessions, out);
  return Kind::touch;
}
Kind body_of(const Expire& op, ByteWriter* out) {
  put_sessions(op.sessions, out);
  return Kind::expire;
}
Kind body_of(const CreateService& op, ByteWriter* out) {
  out->text(op.name);
  out->text(op.type);
  out->varint(op.apply_version);
  if (op.exported) {
    out->varint(op.exported->id);
    out->varint(op.exported->head);
    out->varint(op.exported->next_session.value);
    return Kind::create_imported;
  }
  put_declared(op.capabilities, out);
  if (op.tables) return Kind::create_tables;
  if (!op.apart) return Kind::create_service;
  return op.early_replies ? Kind::create_early : Kind::create_apart;
}
Kind body_of(const SetReplyMode& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->u8(op.early_replies ? 1 : 0);
  return Kind::set_reply_mode;
}
Kind body_of(const RaiseVersion& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->varint(op.apply_version);
  put_declared(op.capabilities, out);
  return Kind::raise_version;
}
Kind body_of(const ChangeEngine& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->varint(op.apply_version);
  out->text(op.plugin);
  return Kind::change_engine;
}
Kind body_of(const TakeOver& op, ByteWriter* out) {
  out->varint(op.session.value);
  out->varint(op.holder.value);
  return Kind::take_over;
}
Kind body_of(const NoteWriter& op, ByteWriter* out) {
  out->varint(op.session.value);
  out->varint(op.service.value);
  out->text(op.name);
  return Kind::note_writer;
}
Kind body_of(const RaiseLevel& op, ByteWriter* out) {
  out->varint(op.level);
  return Kind::raise_level;
}
Kind body_of(const DropService& op, ByteWriter* out) {
  out->varint(op.service.value);
  return Kind::drop_service;
}
Kind body_of(const RenameService& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->text(op.name);
  return Kind::rename_service;
}
Kind body_of(const Answers& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->varint(op.entry.value);
  out->varint(op.part);
  out->u8(static_cast<uint8_t>((op.last ? 1 : 0) | (op.refused ? 2 : 0)));
  out->varint(op.replies.size());
  for (const Answers::Reply& reply : op.replies) {
    out->varint(static_cast<uint32_t>(reply.app_code));
    out->blob(reply.data.data(), reply.data.size());
  }
  out->varint(op.pushes.size());
  for (const Answers::Push& push : op.pushes) {
    out->varint(push.session.value);
    out->blob(push.payload.data(), push.payload.size());
  }
  return Kind::answers;
}
uint8_t key_options_of(const CommandName& name) {
  return static_cast<uint8_t>(name.scope) | (name.fingerprint ? kKeyHasFingerprint : 0) |
         (name.user ? kKeyHasUser : 0);
}
void put_name(const CommandName& name, ByteWriter* out) {
  out->varint(name.keep_ms);
  out->u64(name.same);
  out->blob(name.owner);
  out->blob(name.name);
  if (key_options_of(name) != 0) out->u8(key_options_of(name));
  if (name.fingerprint) out->u64(name.fingerprint->stored());
  if (name.user) out->u64(*name.user);
}
void put_head(const Transaction& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->varint(op.number);
  out->blob(op.writes);
}
void put_tail(const Transaction& op, ByteWriter* out) {
  out->varint(op.pushes.size());
  for (const Answers::Push& push : op.pushes) {
    out->varint(push.session.value);
    out->blob(push.payload);
  }
  out->varint(op.command.session.value);
  if (!op.command.session) return;
  out->varint(op.command.id.value);
  out->varint(op.command.lowest_pending.value);
  out->u64(op.digest);
  out->u8(static_cast<uint8_t>(op.result) | (op.command.after ? kResultHasAfter : 0) |
          (op.relies_on_session ? kResultReliesOnSession : 0));
  if (op.command.after) out->varint(op.command.after.value);
  out->varint(static_cast<uint32_t>(op.app_code));
  out->blob(op.reply);
  if (op.command.name != nullptr) put_name(*op.command.name, out);
}
Kind body_of(const Transaction& op, ByteWriter* out) {
  put_head(op, out);
  put_tail(op, out);
  return Kind::transaction;
}
Kind body_of(const ReleaseReplies& op, ByteWriter* out) {
  out->varint(op.lowest_pending.size());
  for (const auto& [session, id] : op.lowest_pending) {
    out->varint(session.value);
    out->varint(id.value);
  }
  return Kind::release_replies;
}
Kind body_of(const SetQuota& op, ByteWriter* out) {
  const int share = op.share ? static_cast<int>(*op.share) : 0;
  out->u8(static_cast<uint8_t>(share << 4 | static_cast<int>(op.setting.mode)));
  out->varint(op.setting.fixed_bytes);
  return Kind::set_quota;
}
Kind body_of(const SetMemoryLimit& op, ByteWriter* out) {
  out->varint(op.member.value);
  out->varint(op.bytes);
  return Kind::set_memory_limit;
}
Kind body_of(const SetMemoryBudget& op, ByteWriter* out) {
  out->varint(op.budget.key_bytes);
  out->varint(op.budget.reply_bytes);
  out->varint(op.budget.push_bytes);
  return Kind::set_memory_budget;
}
Kind body_of(const SetKeyRetention& op, ByteWriter* out) {
  out->varint(op.service.value);
  out->varint(op.keep_ms);
  return Kind::set_key_retention;
}
Kind body_of(const SetTimeOfDay& op, ByteWriter* out) {
  out->u64(static_cast<uint64_t>(op.time.epoch_ms));
  out->u64(static_cast<uint64_t>(op.time.floor_ms));
  return Kind::set_time_of_day;
}
Kind body_of(const MeetSessions& op, ByteWriter* out) {
  out->u8(op.are_all ? 1 : 0);
  out->varint(op.sessions.size());
  for (const MeetSessions::Met& met : op.sessions) {
    out->varint(met.session.value);
    out->u8(met.connected ? 1 : 0);
    out->varint(met.pushes);
    put_capabilities(met.capabilities, out);
  }
  return Kind::meet_sessions;
}
Kind body_of(const PartSession& op, ByteWriter* out) {
  out->varint(op.session.value);
  out->varint(static_cast<uint32_t>(op.reason));
  return Kind::part_session;
}
Kind body_of(const TakePushes& op, ByteWriter* out) {
  out->varint(op.session.value);
  out->varint(op.count);
  return Kind::take_pushes;
}

Kind body_of(const LeapNumbers& op, ByteWriter* out) {
  out->varint(op.to.value);
  return Kind::leap_numbers;
}

Kind body_of(const Tick&, ByteWriter*) { return Kind::tick; }
Kind body_of(const Presence& op, ByteWriter* out) {
  put_sessions(op.connected, out);
  put_sessions(op.gone, out);
  return Kind::presence;
}

CreateSession get_create_session(ByteReader* in, bool* ok) {
  CreateSession op;
  op.id = get_uuid(in);
  op.proof = get_uuid(in);
  op.timeout_ms = in->varint();
  op.capabilities = get_capabilities(in, ok);
  return op;
}

Answers get_answers(ByteReader* in, bool* ok) {
  Answers op;
  op.service = ServiceNum(in->varint());
  op.entry = Index(in->varint());
  op.part = get_u32(in, ok);
  const uint8_t flags = in->u8();
  op.last = (flags & 1) != 0;
  op.refused = (flags & 2) != 0;
  const uint64_t replies = in->varint();
  if (replies > in->remaining()) *ok = false;
  for (uint64_t i = 0; *ok && i < replies && !in->failed(); ++i) {
    const auto app_code = static_cast<int32_t>(get_u32(in, ok));
    op.replies.push_back({app_code, in->blob()});
  }
  const uint64_t pushes = in->varint();
  if (pushes > in->remaining()) *ok = false;
  for (uint64_t i = 0; *ok && i < pushes && !in->failed(); ++i) {
    const SessionNum session(in->varint());
    op.pushes.push_back({session, in->blob()});
  }
  return op;
}

MeetSessions get_meeting(ByteReader* in, bool* ok) {
  MeetSessions op;
  op.are_all = in->u8() != 0;
  const uint64_t n = in->varint();
  if (n > in->remaining()) *ok = false;
  for (uint64_t i = 0; *ok && i < n && !in->failed(); ++i) {
    MeetSessions::Met met;
    met.session = SessionNum(in->varint());
    met.connected = in->u8() != 0;
    met.pushes = in->varint();
    met.capabilities = get_capabilities(in, ok);
    op.sessions.push_back(std::move(met));
  }
  return op;
}

std::shared_ptr<CommandName> get_name(ByteReader* in) {
  auto name = std::make_shared<CommandName>();
  name->keep_ms = in->varint();
  name->same = in->u64();
  name->owner = in->blob();
  name->name = in->blob();
  return name;
}

bool get_key_options(ByteReader* in, CommandName* name) {
  const uint8_t options = in->u8();
  name->scope = static_cast<KeyScope>(options & kKeyScopeMask);
  if ((options & kKeyHasFingerprint) != 0) {
    const uint64_t stored = in->u64();
    name->fingerprint = CallFingerprint::of(stored, stored);
  }
  if ((options & kKeyHasUser) != 0) name->user = in->u64();
  return options != 0 && options == key_options_of(*name) && name->scope <= KeyScope::secured;
}

// Overwrites an earlier one, which is cheaper than constructing and moving a new one.
void get_transaction(ByteReader* in, Transaction& op, bool* ok) {
  op.service = ServiceNum(in->varint());
  op.number = in->varint();
  op.writes = in->blob();
  op.pushes.clear();
  for (uint64_t n = in->varint(); n > 0 && !in->failed(); --n)
    op.pushes.push_back({SessionNum(in->varint()), in->blob()});
  op.command.session = SessionNum(in->varint());
  if (op.command.session) {
    op.command.id = RequestId(in->varint());
    op.command.lowest_pending = RequestId(in->varint());
    op.digest = in->u64();
    const uint8_t result = in->u8();
    op.result =
        static_cast<Transaction::Result>(result & ~(kResultHasAfter | kResultReliesOnSession));
    op.relies_on_session = (result & kResultReliesOnSession) != 0;
    op.command.after = RequestId((result & kResultHasAfter) != 0 ? in->varint() : 0);
    op.app_code = static_cast<int32_t>(get_u32(in, ok));
    op.reply = in->blob();
    std::shared_ptr<CommandName> name = in->remaining() != 0 ? get_name(in) : nullptr;
    if (name != nullptr && in->remaining() != 0 && !get_key_options(in, name.get())) *ok = false;
    op.command.name = std::move(name);
  } else {
    op = {.service = op.service, .number = op.number, .writes = op.writes, .pushes = op.pushes};
  }
  // Release 0.5 could commit a schema that no member can store, and halted there. Without a number
  // it is ignored, so such a cluster resumes after an upgrade.
  if (!op.command.session && op.writes.size() > store::kValueBytesMax &&
      !store::are_valid_writes(op.writes))
    op = {.service = op.service};
  *ok = *ok && op.result <= Transaction::Result::not_run && op.app_code >= 0 &&
        store::are_valid_writes(op.writes);
}

bool decode(Kind kind, Bytes body, Op* op) {
  ByteReader in(std::move(body));
  bool ok = true;
  switch (kind) {
    case Kind::create_session:
      *op = get_create_session(&in, &ok);
      break;
    case Kind::close_session:
      *op = CloseSession{SessionNum(in.varint())};
      break;
    case Kind::release_replies: {
      auto& released = op->emplace<ReleaseReplies>().lowest_pending;
      for (uint64_t n = in.varint(); n > 0 && !in.failed(); --n)
        released.push_back({SessionNum(in.varint()), RequestId(in.varint())});
      break;
    }
    case Kind::ordered_command:
    case Kind::named_command:
    case Kind::command: {
      Command c;
      uint8_t flags = kind == Kind::named_command ? kCommandIsKeyed : 0;
      if (kind == Kind::ordered_command) {
        c.after = RequestId(in.varint());
        flags = in.u8();
        ok = flags <= (kCommandIsLate | kCommandIsKeyed) ||
             (flags & ~kCommandIsLate) == (kCommandIsKeyed | kCommandHasKeyOptions);
      }
      c.is_late = (flags & kCommandIsLate) != 0;
      if ((flags & kCommandIsKeyed) != 0) {
        std::shared_ptr<CommandName> name = get_name(&in);
        if ((flags & kCommandHasKeyOptions) != 0 && !get_key_options(&in, name.get())) ok = false;
        c.name = std::move(name);
      }
      c.session = SessionNum(in.varint());
      c.id = RequestId(in.varint());
      c.lowest_pending = RequestId(in.varint());
      c.service = ServiceNum(in.varint());
      c.payload = in.raw(in.remaining());
      *op = std::move(c);
      break;
    }
    case Kind::acknowledge: {
      const SessionNum session(in.varint());
      *op = Acknowledge{session, PushId(in.varint())};
      break;
    }
    case Kind::touch:
      *op = Touch{get_sessions(&in, &ok)};
      break;
    case Kind::expire:
      *op = Expire{get_sessions(&in, &ok)};
      break;
    case Kind::set_reply_mode: {
      const ServiceNum service(in.varint());
      const uint8_t mode = in.u8();
      ok = mode <= 1;
      *op = SetReplyMode{service, mode == 1};
      break;
    }
    case Kind::transaction:
      get_transaction(&in, op->emplace<Transaction>(), &ok);
      break;
    case Kind::set_quota: {
      const uint8_t mode = in.u8();
      SetQuota set{.setting = {static_cast<QuotaMode>(mode & 15), in.varint()}};
      if (mode >> 4 != 0) set.share = static_cast<QuotaShare>(mode >> 4);
      ok = set.setting.is_valid() && set.share.value_or(QuotaShare::third) <= QuotaShare::third;
      *op = set;
      break;
    }
    case Kind::set_memory_limit:
      *op = SetMemoryLimit{NodeId(in.varint()), in.varint()};
      break;
    case Kind::set_memory_budget:
      *op = SetMemoryBudget{{in.varint(), in.varint(), in.varint()}};
      break;
    case Kind::set_key_retention:
      *op = SetKeyRetention{ServiceNum(in.varint()), in.varint()};
      break;
    case Kind::set_time_of_day: {
      const TimeOfDay time{static_cast<int64_t>(in.u64()), static_cast<int64_t>(in.u64())};
      ok = time.is_valid();
      *op = SetTimeOfDay{time};
      break;
    }
    case Kind::create_imported:
      *op = CreateService{.name = in.text(),
                          .type = in.text(),
                          .apply_version = get_u32(&in, &ok),
                          .tables = true,
                          .exported = ExportedService{.id = in.varint(),
                                                      .head = in.varint(),
                                                      .next_session = SessionNum(in.varint())}};
      break;
    case Kind::create_tables:
    case Kind::create_early:
    case Kind::create_apart:
    case Kind::create_service: {
      CreateService c;
      c.tables = kind == Kind::create_tables;
      c.apart = kind != Kind::create_service && !c.tables;
      c.early_replies = kind == Kind::create_early;
      c.name = in.text();
      c.type = in.text();
      c.apply_version = get_u32(&in, &ok);
      c.capabilities = get_declared(&in, &ok);
      *op = std::move(c);
      break;
    }
    case Kind::raise_version: {
      const ServiceNum service(in.varint());
      *op = RaiseVersion{service, get_u32(&in, &ok), get_declared(&in, &ok)};
      break;
    }
    case Kind::change_engine:
      *op = ChangeEngine{ServiceNum(in.varint()), get_u32(&in, &ok), in.text()};
      break;
    case Kind::tick:
      *op = Tick{};
      break;
    case Kind::presence: {
      Presence p;
      p.connected = get_sessions(&in, &ok);
      p.gone = get_sessions(&in, &ok);
      *op = std::move(p);
      break;
    }
    case Kind::take_over: {
      const SessionNum session(in.varint());
      *op = TakeOver{session, HolderId(in.varint())};
      break;
    }
    case Kind::note_writer:
      *op = NoteWriter{SessionNum(in.varint()), ServiceNum(in.varint()), in.text()};
      break;
    case Kind::raise_level:
      *op = RaiseLevel{get_u32(&in, &ok)};
      break;
    case Kind::drop_service:
      *op = DropService{ServiceNum(in.varint())};
      break;
    case Kind::rename_service: {
      const ServiceNum service(in.varint());
      *op = RenameService{service, in.text()};
      break;
    }
    case Kind::answers:
      *op = get_answers(&in, &ok);
      break;
    case Kind::meet_sessions:
      *op = get_meeting(&in, &ok);
      break;
    case Kind::part_session: {
      const SessionNum session(in.varint());
      *op = PartSession{session, static_cast<int32_t>(get_u32(&in, &ok))};
      break;
    }
    case Kind::leap_numbers:
      *op = LeapNumbers{Index(in.varint())};
      break;
    case Kind::take_pushes: {
      const SessionNum session(in.varint());
      *op = TakePushes{session, in.varint()};
      break;
    }
    default:
      return false;  // RC-08: never guess
  }
  return ok && in.at_end();
}

}  // namespace

Uuid bootstrap_session_id() {
  Uuid id;
  std::ranges::copy(std::string_view("raftcs.bootstrap"), id.bytes.begin());
  return id;
}

std::optional<EngineChange> engine_change_of(Index at, const Bytes& work) {
  if (work.empty() || *work.data() != static_cast<uint8_t>(Kind::change_engine))
    return std::nullopt;
  Op op;
  if (!OpsReader(work).next(&op)) return std::nullopt;
  const auto& change = std::get<ChangeEngine>(op);
  return EngineChange{at, change.apply_version, change.plugin};
}

// The hashes stand for the payload, as in commands.cpp and idempotent_commands.cpp.
void Transaction::set_command(const Command& whole) {
  const Bytes& payload = whole.payload;
  command = {whole.session, whole.id, whole.lowest_pending, whole.service, {}, whole.name};
  command.after = whole.after;
  digest = hash64(whole.service.value, payload.data(), payload.size());
  if (whole.name == nullptr || whole.name->same != 0) return;
  const auto name = std::make_shared<CommandName>(*whole.name);
  name->same = hash64(0, payload.data(), payload.size());
  command.name = name;
}

void OpsWriter::add(const Op& op) {
  if (const auto* c = std::get_if<Command>(&op)) {
    if (c->name != nullptr || c->after || c->is_late) return add_extended(*c);
    add_command(c->session, c->id, c->lowest_pending, c->service, c->payload.data(),
                c->payload.size());
    return;
  }
  ByteWriter body;
  Kind kind = Kind::command;
  std::visit(
      [&](const auto& o) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(o)>, Command>) kind = body_of(o, &body);
      },
      op);
  out_.u8(static_cast<uint8_t>(kind));
  out_.blob(body.data(), body.size());
}

[[gnu::flatten]] void OpsWriter::add(const Transaction& op) {
  constexpr size_t kTailBytesKept = 64 << 10;
  tail_.clear();
  put_tail(op, &tail_);
  out_.u8(static_cast<uint8_t>(Kind::transaction));
  out_.varint(varint_size(op.service.value) + varint_size(op.number) +
              varint_size(op.writes.size()) + op.writes.size() + tail_.size());
  put_head(op, &out_);
  out_.raw(tail_.data(), tail_.size());
  if (tail_.size() > kTailBytesKept) tail_ = ByteWriter();
}

void OpsWriter::add_command(SessionNum session, RequestId id, RequestId lowest_pending,
                            ServiceNum service, const void* payload, size_t size) {
  // One append for the header: each costs about as much as a small payload's.
  uint8_t head[1 + 5 * 10] = {static_cast<uint8_t>(Kind::command)};
  size_t used = 1;
  const uint64_t length = varint_size(session.value) + varint_size(id.value) +
                          varint_size(lowest_pending.value) + varint_size(service.value) + size;
  for (uint64_t value : {length, session.value, id.value, lowest_pending.value, service.value}) {
    for (; value >= 0x80; value >>= 7) head[used++] = static_cast<uint8_t>(value) | 0x80;
    head[used++] = static_cast<uint8_t>(value);
  }
  out_.raw(head, used);
  out_.raw(payload, size);
}

void OpsWriter::add_extended(const Command& op) {
  const bool is_keyed = op.name != nullptr;
  const bool has_key_options = is_keyed && key_options_of(*op.name) != 0;
  const bool is_ordered = op.after || op.is_late || has_key_options;
  ByteWriter body(op.payload.size() + (is_keyed ? op.name->name.size() : 0) + 64);
  if (is_ordered) {
    body.varint(op.after.value);
    body.u8((op.is_late ? kCommandIsLate : 0) | (is_keyed ? kCommandIsKeyed : 0) |
            (has_key_options ? kCommandHasKeyOptions : 0));
  }
  if (is_keyed) put_name(*op.name, &body);
  body.varint(op.session.value);
  body.varint(op.id.value);
  body.varint(op.lowest_pending.value);
  body.varint(op.service.value);
  body.raw(op.payload.data(), op.payload.size());
  out_.u8(static_cast<uint8_t>(is_ordered ? Kind::ordered_command : Kind::named_command));
  out_.blob(body.data(), body.size());
}

OpsReader::OpsReader(Bytes payload, size_t offset)
    : in_(offset <= payload.size() ? payload.slice(offset, payload.size() - offset) : Bytes()),
      base_(offset),
      failed_(offset > payload.size()) {}

// Five numbers follow the kind. Where each may take nine bytes, none needs a bound of its own.
std::span<CommandView> OpsReader::next_plain(std::span<CommandView> room) {
  constexpr ptrdiff_t kHeadBytesMax = 1 + 5 * kShortVarintBytesMax;
  if (failed_) return {};
  const uint8_t* const first = in_.peek();
  const uint8_t* const end = first + in_.remaining();
  const uint8_t* begin = first;
  auto next = room.begin();
  for (; next != room.end(); ++next) {
    if (end - begin < kHeadBytesMax || *begin != static_cast<uint8_t>(Kind::command)) break;
    const uint8_t* body = begin + 1;
    uint64_t size = 0;
    if (!read_short_varint(&body, &size) || size > static_cast<size_t>(end - body)) break;
    const uint8_t* at = body;
    if (!read_short_varint(&at, &next->session.value) || !read_short_varint(&at, &next->id.value) ||
        !read_short_varint(&at, &next->lowest_pending.value) ||
        !read_short_varint(&at, &next->service.value) || at > body + size)
      break;
    next->payload = {at, body + size};
    begin = body + size;
  }
  in_.skip(static_cast<size_t>(begin - first));
  return {room.begin(), next};
}

bool skim_transaction(ByteReader* in, ServiceNum* service, Bytes* writes) {
  if (static_cast<Kind>(in->u8()) != Kind::transaction) return false;
  ByteReader body(in->blob());
  *service = ServiceNum(body.varint());
  body.varint();  // its number
  *writes = body.blob();
  return !body.failed();
}

[[gnu::flatten]] bool OpsReader::next_transaction(Transaction* op) {
  if (failed_ || in_.remaining() == 0 || static_cast<Kind>(*in_.peek()) != Kind::transaction)
    return false;
  ByteReader rest(Bytes::borrow(in_.peek() + 1, in_.remaining() - 1));
  ByteReader body(rest.blob());
  bool ok = true;
  get_transaction(&body, *op, &ok);
  if (!ok || rest.failed() || !body.at_end()) return false;
  in_.skip(1 + rest.position());
  return true;
}

bool OpsReader::next(Op* op) {
  if (failed_ || in_.remaining() == 0) return false;
  const size_t start = in_.position();
  const auto kind = static_cast<Kind>(in_.u8());
  Bytes body = in_.blob();
  if (in_.failed() || !decode(kind, std::move(body), op)) {
    failed_ = true;
    failed_at_ = start;
    return false;
  }
  return true;
}

}  // namespace raftcs::rsm
