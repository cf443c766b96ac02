// snapshot_format.cpp: what the sections of a snapshot say. Reading believes nothing that it
// can check: a snapshot comes from a disk or from another node.
#include "rsm/snapshot_format.hpp"

#include "base/mutant.hpp"
#include "rsm/evicted_reply.hpp"
#include "rsm/key_store_format.hpp"

namespace raftcs::rsm {
namespace {

constexpr uint32_t kOpenIdsMax = 1 << 20;

void put_uuid(const Uuid& u, ByteWriter* out) { out->raw(u.bytes.data(), u.bytes.size()); }

uint32_t get_u32(ChunkReader* in) {
  const uint64_t v = in->varint();
  if (v > UINT32_MAX) in->fail("a number is out of range");
  return static_cast<uint32_t>(v);
}

bool is_refusal(CachedReply::State state, uint32_t version) {
  if (state == CachedReply::State::unknown_service) return true;
  if (state == CachedReply::State::failed) return version >= 7;
  return version >= 4 && (state == CachedReply::State::name_misuse ||
                          state == CachedReply::State::too_many_names);
}

void put_command(const Apart::Command& command, uint32_t version, ByteWriter* out) {
  out->varint(command.session.value);
  out->varint(command.id.value);
  out->u64(command.digest);
  if (version >= 4) out->varint(command.name);
}

Apart::Command get_command(ChunkReader* in) {
  Apart::Command command;
  command.session = SessionNum(in->varint());
  command.id = RequestId(in->varint());
  command.digest = in->u64();
  if (in->version() >= 4) command.name = in->varint();
  return command;
}

void put_replies(const ReplyCache& replies, ByteWriter* out) {
  out->varint(replies.floor().value);
  out->varint(replies.count());
  replies.for_each([&](RequestId id, const CachedReply& r) {
    out->varint(id - replies.floor());
    out->u8(static_cast<uint8_t>(r.state));
    out->varint(static_cast<uint32_t>(r.app_code));
    out->u64(r.digest);
    out->varint(r.index.value);
    out->blob(r.data);
  });
}

void get_replies(ChunkReader* in, const SnapshotHead& head, ReplyCache* replies) {
  const RequestId floor(in->varint());
  if (!floor) return in->fail("a session's floor is invalid");  // any other can be asked for
  replies->set_floor(floor);
  const uint64_t n = in->varint();
  uint64_t least = 0;
  for (uint64_t i = 0; i < n && in->ok(); ++i) {
    const uint64_t at = in->varint();
    CachedReply r;
    r.state = static_cast<CachedReply::State>(in->u8());
    r.app_code = static_cast<int32_t>(get_u32(in));
    r.digest = in->u64();
    r.index = Index(in->varint());
    r.data = in->blob();
    if (at < least || at >= head.limits.replies_max || at > UINT64_MAX - floor.value ||
        r.index > head.applied || !is_stored_app_code(r.app_code) ||
        (r.state != CachedReply::State::applied && !is_refusal(r.state, in->version()) &&
         (r.state != CachedReply::State::waiting || in->version() < 3)))
      return in->fail("a cached reply is invalid");
    least = at + 1;
    if (!in->ok()) return;
    replies->reserve(floor + at);
    replies->store(floor + at, std::move(r));
  }
}

void get_pushes(ChunkReader* in, const SnapshotHead& head, Session* session) {
  session->acked_push = PushId(in->varint());
  const uint64_t n = in->varint();
  // Each service apart has as much room as the others together.
  if (n / (1 + head.services) > head.limits.pushes_max)
    return in->fail("a session has too many pushes");
  for (uint64_t i = 0; i < n && in->ok(); ++i) {
    StoredPush p;
    p.service = ServiceNum(in->varint());
    p.created = LogTime{static_cast<int64_t>(in->u64())};
    p.payload = in->blob();
    if (!p.service || p.service.value > head.services_made)
      return in->fail("a push belongs to an unknown service");
    if (p.created < LogTime() || p.created > head.time)
      return in->fail("a push has an invalid time");
    session->push_bytes += p.payload.size();
    session->pushes.push_back(std::move(p));
  }
}

constexpr uint8_t kHasWriters = 1, kHasEngines = 2, kHasReplyMode = 4;
constexpr uint8_t kHasCapabilities = 4;  // added to the kind of a service
constexpr uint8_t kHasOvertaken = 2;  // in a session's presence byte

void put_engines(const std::vector<EngineChange>& engines, ByteWriter* out) {
  if (engines.empty()) return;
  out->varint(engines.size());
  for (const EngineChange& change : engines) {
    out->varint(change.at.value);
    out->varint(change.apply_version);
    out->text(change.plugin);
  }
}

std::vector<EngineChange> get_engines(ChunkReader* in, const SnapshotHead& head) {
  std::vector<EngineChange> engines;
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    const Index before = engines.empty() ? Index() : engines.back().at;
    engines.push_back({Index(in->varint()), get_u32(in), in->blob().str()});
    if (engines.back().at <= before || engines.back().at > head.applied)
      in->fail("the engine changes of a service are not in order");
  }
  return engines;
}

void put_writers(const std::optional<Writers>& writers, ByteWriter* out) {
  if (!writers) return;
  out->u64(static_cast<uint64_t>(writers->tick_at.ns));
  out->varint(writers->sessions.size());
  for (const SessionNum session : writers->sessions) out->varint(session.value);
}

Writers get_writers(ChunkReader* in, const SnapshotHead& head) {
  Writers writers;
  writers.tick_at = LogTime{static_cast<int64_t>(in->u64())};
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    const SessionNum session(in->varint());
    if (session >= head.next_session || !writers.sessions.insert(session).second)
      in->fail("a service lists an invalid session");
  }
  return writers;
}

void put_logged(const std::vector<AnswersTaken>& logged, ByteWriter* out) {
  out->varint(logged.size());
  for (const AnswersTaken& taken : logged) {
    out->varint(taken.entry.value);
    out->varint(taken.part);
    out->u8(taken.last ? 1 : 0);
    out->u64(taken.digest);
    out->varint(taken.logged_at.value);
    out->varint(taken.term.value);
  }
}

void get_logged(ChunkReader* in, const SnapshotHead& head, ServiceNum service, Apart* apart) {
  std::pair<Index, uint32_t> before{apart->base_at, UINT32_MAX};
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    AnswersTaken taken;
    taken.service = service;
    taken.entry = Index(in->varint());
    taken.part = get_u32(in);
    taken.last = in->u8() != 0;
    taken.digest = in->u64();
    taken.logged_at = Index(in->varint());
    taken.term = Term(in->varint());
    if (std::pair(taken.entry, taken.part) <= before || taken.logged_at > head.applied)
      in->fail("the reply digests of a service are not in order");
    before = {taken.entry, taken.part};
    apart->logged.push_back(taken);
  }
}

constexpr uint8_t kIsQuotaShared = 1, kIsQuotaThird = 2, kHasTimeOfDay = 4;

void put_quota(const TableQuota& quota, ByteWriter* out) {
  out->u8(static_cast<uint8_t>(quota.setting.mode));
  out->varint(quota.setting.fixed_bytes);
  out->varint(quota.limits.size());
  for (const auto& [member, bytes] : quota.limits) {
    out->varint(member.value);
    out->varint(bytes);
  }
}

TableQuota get_quota(ChunkReader* in) {
  TableQuota quota;
  quota.setting.mode = static_cast<QuotaMode>(in->u8());
  quota.setting.fixed_bytes = in->varint();
  if (!quota.setting.is_valid()) in->fail("the quota of tables is invalid");
  NodeId before;
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    const NodeId member(in->varint());
    if (member <= before) in->fail("the memory limits of members are not in order");
    quota.limits[member] = in->varint();
    before = member;
  }
  return quota;
}

RefusedRange get_refused(ChunkReader* in) {
  RefusedRange refused;
  refused.first = RequestId(in->varint());
  refused.last = RequestId(in->varint());
  if (refused.first > refused.last) in->fail("a session's refused requests are invalid");
  return refused;
}

}  // namespace

void encode(const SnapshotHead& head, ByteWriter* out) {
  out->varint(head.limits.replies_max);
  out->varint(head.limits.reply_bytes_max);
  out->varint(head.limits.pushes_max);
  out->varint(head.limits.push_bytes_max);
  out->varint(head.limits.sessions_max);
  out->varint(head.applied.value);
  out->varint(head.term.value);
  out->u64(static_cast<uint64_t>(head.time.ns));
  out->u64(head.ops_hash);
  out->u64(head.pushes_hash);
  out->varint(head.pushes_dropped);
  out->varint(head.next_session.value);
  out->varint(head.sessions);
  out->varint(head.services);
  if (head.version() < 3) return;
  out->varint(head.services_made);
  out->varint(head.service_changes);
  out->varint(head.level);
  if (head.version() >= 8) put_quota(head.table_quota, out);
  if (head.version() < 9) return;
  const MemoryBudget& budget = head.table_quota.budget;
  out->u8(static_cast<uint8_t>((head.table_quota.is_shared ? kIsQuotaShared : 0) |
                               (head.table_quota.share == QuotaShare::third ? kIsQuotaThird : 0) |
                               (head.time_of_day ? kHasTimeOfDay : 0)));
  for (const uint64_t bytes : {budget.key_bytes, budget.reply_bytes, budget.push_bytes})
    out->varint(bytes);
  if (!head.time_of_day) return;
  out->u64(static_cast<uint64_t>(head.time_of_day->epoch_ms));
  out->u64(static_cast<uint64_t>(head.time_of_day->floor_ms));
}

SnapshotHead decode_head(ChunkReader* in) {
  SnapshotHead h;
  h.limits.replies_max = get_u32(in);
  h.limits.reply_bytes_max = in->varint();
  h.limits.pushes_max = get_u32(in);
  h.limits.push_bytes_max = in->varint();
  h.limits.sessions_max = get_u32(in);
  h.applied = Index(in->varint());
  h.term = Term(in->varint());
  h.time = LogTime{static_cast<int64_t>(in->u64())};
  h.ops_hash = in->u64();
  h.pushes_hash = in->u64();
  h.pushes_dropped = in->varint();
  h.next_session = SessionNum(in->varint());
  h.sessions = in->varint();
  h.services = in->varint();
  h.services_made = in->version() >= 3 ? in->varint() : h.services;
  h.service_changes = in->version() >= 3 ? in->varint() : 0;
  h.level = in->version() >= 3 ? get_u32(in) : 1;
  if (in->version() >= 8) h.table_quota = get_quota(in);
  if (in->version() >= 9) {
    const uint8_t flags = in->u8();
    h.table_quota.is_shared = (flags & kIsQuotaShared) != 0;
    if ((flags & kIsQuotaThird) != 0) h.table_quota.share = QuotaShare::third;
    h.table_quota.budget = {in->varint(), in->varint(), in->varint()};
    if ((flags & kHasTimeOfDay) != 0)
      h.time_of_day = {static_cast<int64_t>(in->u64()), static_cast<int64_t>(in->u64())};
  }
  if (h.time_of_day && (h.level < kLevelTimeOfDay || !h.time_of_day->is_valid()))
    in->fail("its time of day is invalid");
  if (in->ok() && in->version() >= 3 && (h.level < kLevelServices || h.level > kLevelMax))
    in->fail("its level is invalid");
  if (in->ok() && (h.services > kServicesMax || h.services > h.services_made ||
                   h.sessions >= h.next_session.value))
    in->fail("its counts are invalid");
  if (in->ok() && h.time < LogTime()) in->fail("its time is invalid");
  // A session takes memory for all ids from its floor to the highest, answered or not.
  if (in->ok() && (h.limits.replies_max > kOpenIdsMax || h.limits.pushes_max > kOpenIdsMax))
    in->fail("its limits are invalid");
  return h;
}

void encode(const Session& session, uint32_t version, ByteWriter* out) {
  out->varint(session.num.value);
  put_uuid(session.id, out);
  put_uuid(session.proof, out);
  out->varint(session.holder.value);
  out->varint(session.timeout_ms);
  out->u64(static_cast<uint64_t>(session.created.ns));
  const LogTime last_active = RCS_MUTANT("SE-02") ? session.created : session.last_active;
  out->u64(static_cast<uint64_t>(last_active.ns));
  const bool has_overtaken = session.overtaken_below > session.replies.floor();
  out->u8(static_cast<uint8_t>((session.connected ? 1 : 0) | (has_overtaken ? kHasOvertaken : 0)));
  if (has_overtaken) out->varint(session.overtaken_below.value);
  out->varint(session.highest_request.value);
  out->varint(session.capabilities.size());
  for (const auto& [name, value] : session.capabilities) {
    out->text(name);
    out->text(value);
  }
  ReplyCache none;
  none.set_floor(session.replies.floor());
  put_replies(RCS_MUTANT("SE-01") ? none : session.replies, out);
  out->varint(session.acked_push.value);
  out->varint(session.pushes.size());
  for (size_t i = 0; i < session.pushes.size(); ++i) {
    const StoredPush& p = session.pushes[i];
    out->varint(p.service.value);
    out->u64(static_cast<uint64_t>(p.created.ns));
    out->blob(p.payload);
  }
  if (version < 8) return;
  out->varint(session.refused.first.value);
  out->varint(session.refused.last.value);
  if (version < 9) return;
  out->varint(session.writes_to.size());
  for (const auto& [service, name] : session.writes_to) {
    out->varint(service.value);
    out->text(name);
  }
  if (version < 10) return;
  out->varint(session.table_services.size() + (session.is_relied_on ? 1 : 0));
  if (session.is_relied_on) out->varint(0);  // no service has this number
  for (const ServiceNum service : session.table_services) out->varint(service.value);
}

std::unique_ptr<Session> decode_session(ChunkReader* in, const SnapshotHead& head) {
  auto session = std::make_unique<Session>();
  CreateSession as_asked;
  session->num = SessionNum(in->varint());
  session->id = as_asked.id = in->uuid();
  session->proof = as_asked.proof = in->uuid();
  if (in->version() >= 2) session->holder = HolderId(in->varint());
  session->timeout_ms = as_asked.timeout_ms = in->varint();
  session->created = LogTime{static_cast<int64_t>(in->u64())};
  session->last_active = LogTime{static_cast<int64_t>(in->u64())};
  // Time is subtracted later: nothing before its beginning, nothing that is still to come.
  if (in->ok() && (session->created < LogTime() || session->last_active < session->created ||
                   session->last_active > head.time))
    in->fail("a session's times are invalid");
  if (in->version() >= 2) {
    const uint8_t flags = in->u8();
    if (flags > (in->version() >= 8 ? kHasOvertaken | 1 : 1))
      in->fail("a session's presence is invalid");
    session->connected = (flags & 1) != 0;
    if ((flags & kHasOvertaken) != 0) session->overtaken_below = RequestId(in->varint());
  }
  session->highest_request = RequestId(in->varint());
  const uint64_t capabilities = in->varint();
  if (capabilities > kCapabilitiesMax) in->fail("a session has too many capabilities");
  for (uint64_t i = 0; i < capabilities && in->ok(); ++i) {
    std::string name = in->blob().str();
    as_asked.capabilities.emplace_back(std::move(name), in->blob().str());
  }
  if (in->ok() && !refusal_of(as_asked).empty()) in->fail("a session is invalid");
  session->capabilities = std::move(as_asked.capabilities);
  if (in->ok()) get_replies(in, head, &session->replies);
  if (in->ok()) get_pushes(in, head, session.get());
  if (in->version() >= 8) session->refused = get_refused(in);
  for (uint64_t n = in->version() >= 9 ? in->varint() : 0; n > 0 && in->ok(); --n)
    session->writes_to.insert({ServiceNum(in->varint()), in->blob().str()});
  for (uint64_t n = in->version() >= 10 ? in->varint() : 0; n > 0 && in->ok(); --n)
    session->table_services.emplace(in->varint());
  session->is_relied_on = session->table_services.erase(ServiceNum()) != 0;
  if (in->ok() && session->num >= head.next_session) in->fail("a session's number is invalid");
  return in->ok() ? std::move(session) : nullptr;
}

void encode(const SnapshotService& service, uint32_t version, ByteWriter* out) {
  out->varint(service.num);
  out->text(service.name);
  out->text(service.type);
  out->varint(service.apply_version);
  out->varint(service.snapshot_version);
  if (version < 3) return;
  const int kind = service.apart ? 1 : service.tables ? 2 : 0;
  out->u8(static_cast<uint8_t>(kind | (service.capabilities ? kHasCapabilities : 0)));
  if (!service.capabilities) return;
  out->varint(service.capabilities->flags);
  out->varint(static_cast<uint32_t>(service.capabilities->retry_code));
  out->text(service.capabilities->retry_prefix);
  if (!service.callers) return;
  out->varint(service.callers->size());
  for (const SessionNum session : *service.callers) out->varint(session.value);
}

// The first number, how many, and each; then who else waits for a service apart.
bool write(const NamesView& names, uint32_t level, ChunkWriter* out) {
  ByteWriter piece;
  piece.varint(names.first);
  piece.varint(names.next - names.first);
  for (uint64_t num = names.first; num < names.next; ++num) {
    const auto& block = names.blocks[num / kNamesBlock - names.first / kNamesBlock];
    const NamedReply& named = (*block)[num % kNamesBlock];
    piece.u8(static_cast<uint8_t>(named.state));
    if (named.state != NamedReply::State::gone) {
      piece.varint(static_cast<uint32_t>(named.app_code));
      piece.u64(named.same);
      piece.u64(static_cast<uint64_t>(named.until.ns));
      piece.varint(named.index.value);
      piece.text(*named.key);
      piece.blob(named.data);
    }
    if (!out->add(piece)) return false;
    piece.clear();
  }
  if (level >= kLevelKeyStore) {
    if (!out->add(piece) || !write_key_store(names, out)) return false;
    piece.clear();
  }
  piece.varint(names.others.size());
  for (const auto& [num, others] : names.others) {
    piece.varint(num);
    piece.varint(others.size());
    for (const Apart::Command& other : others) put_command(other, 4, &piece);
  }
  return out->add(piece);
}

Names decode_names(ChunkReader* in, const SnapshotHead& head) {
  Names names;
  const uint64_t first = in->varint(), count = in->varint();
  if (first == 0 || first > UINT64_MAX / 2)
    in->fail("the number of the first idempotency key is invalid");
  names.set_first(first);
  for (uint64_t i = 0; i < count && in->ok(); ++i) {
    NamedReply named;
    named.state = static_cast<NamedReply::State>(in->u8());
    if (named.state != NamedReply::State::gone) {
      named.app_code = static_cast<int32_t>(get_u32(in));
      named.same = in->u64();
      named.until = LogTime{static_cast<int64_t>(in->u64())};
      named.index = Index(in->varint());
      named.key = std::make_shared<const std::string>(in->blob().str());
      named.data = in->blob();
      const bool has_state = named.state == NamedReply::State::answered ||
                             named.state == NamedReply::State::waiting;
      if (!has_state || named.index > head.applied || named.until < LogTime() ||
          named.app_code < 0 || names.find(*named.key) != 0)
        in->fail("an idempotency key is invalid");
    }
    if (in->ok()) names.restore(std::move(named));
  }
  if (head.level >= kLevelKeyStore && count != 0) in->fail("its idempotency keys are not hashed");
  if (head.level >= kLevelKeyStore && in->ok()) read_key_store(in, head, first, &names);
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    const uint64_t num = in->varint();
    if ((num < first || num - first >= count) && !names.is_open(num))
      in->fail("a request waits for an unknown idempotency key");
    for (uint64_t i = in->varint(); i > 0 && in->ok(); --i) names.add_other(num, get_command(in));
  }
  in->end_section();
  return names;
}

SnapshotService decode_service(ChunkReader* in) {
  SnapshotService s;
  s.num = in->varint();
  s.name = in->blob().str();
  s.type = in->blob().str();
  s.apply_version = get_u32(in);
  s.snapshot_version = get_u32(in);
  const uint8_t kind = in->version() >= 3 ? in->u8() : 0;
  s.tables = kind == 2 && in->version() >= 7;
  const bool has_capabilities = (kind & ~1) == kHasCapabilities && in->version() >= 7;
  s.apart = has_capabilities ? kind != kHasCapabilities : kind != 0 && !s.tables;
  if (has_capabilities) {
    s.capabilities =
        ServiceCapabilities{get_u32(in), static_cast<int32_t>(get_u32(in)), in->blob().str()};
    if (!s.capabilities->is_valid()) in->fail("a service's capabilities are invalid");
    if (!s.apart && s.capabilities->has(ServiceCapabilities::kOwnSessions)) {
      s.callers.emplace();
      for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) s.callers->emplace(in->varint());
    }
  }
  if (in->ok() && (!is_service_name(s.name) || !is_type_id(s.type)))
    in->fail("a service's name or type is invalid");
  return s;
}

Status write(const SnapshotApart& apart, uint32_t version, ChunkWriter* out) {
  ByteWriter piece;
  piece.varint(apart.answered.value);
  piece.varint(apart.at.value);
  piece.varint(apart.part);
  piece.varint(apart.commands);
  piece.u8(apart.stands ? 1 : 0);
  piece.varint(apart.open.size());
  for (const Apart::Open& open : apart.open) {
    piece.varint(open.entry.value);
    piece.u64(static_cast<uint64_t>(open.time.ns));
    piece.varint(open.commands.size());
    for (const Apart::Command& command : open.commands) put_command(command, version, &piece);
  }
  if (version >= 6) {
    piece.u8(static_cast<uint8_t>((apart.writers ? kHasWriters : 0) |
                                  (apart.engines.empty() ? 0 : kHasEngines) |
                                  (apart.early_until ? kHasReplyMode : 0)));
    put_writers(apart.writers, &piece);
    put_engines(apart.engines, &piece);
    if (apart.early_until) piece.u64(apart.early_until->value);
  }
  piece.varint(apart.base_at.value);
  piece.varint(apart.base.size());
  if (!out->add(piece) || !out->raw(apart.base.data(), apart.base.size())) return Status::ok();
  piece.clear();
  piece.varint(apart.work.size());
  for (const BacklogEntry& entry : apart.work) {
    RCS_ASSIGN(work, entry.load());
    piece.varint(work.index.value);
    piece.varint(work.term.value);
    piece.u64(static_cast<uint64_t>(work.time.ns));
    piece.blob(work.payload);
    if (!out->add(piece)) return Status::ok();
    piece.clear();
  }
  if (version >= 7) put_logged(apart.logged, &piece);
  out->add(piece);
  return Status::ok();
}

std::unique_ptr<Apart> decode_before_base(ChunkReader* in, const SnapshotHead& head) {
  auto apart = std::make_unique<Apart>();
  apart->answered = Index(in->varint());
  apart->at = Index(in->varint());
  apart->part = get_u32(in);
  apart->commands = in->varint();
  apart->stands = in->u8() != 0;
  Index before;
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    Apart::Open open;
    open.entry = Index(in->varint());
    open.time = LogTime{static_cast<int64_t>(in->u64())};
    for (uint64_t c = in->varint(); c > 0 && in->ok(); --c)
      open.commands.push_back(get_command(in));
    if (open.entry <= before || open.entry > head.applied || open.time < LogTime() ||
        open.time > head.time)
      in->fail("a service's pending replies are invalid");
    before = open.entry;
    apart->open.push_back(std::move(open));
  }
  const uint8_t flags = in->version() >= 6 ? in->u8() : 0;
  if ((flags & kHasWriters) != 0) apart->writers = get_writers(in, head);
  if ((flags & kHasEngines) != 0) apart->engines = get_engines(in, head);
  if ((flags & kHasReplyMode) != 0) apart->early_until = Index(in->u64());
  if (flags > (kHasWriters | kHasEngines | kHasReplyMode)) in->fail("a service has unknown parts");
  apart->base_at = Index(in->varint());
  return apart;
}

std::unique_ptr<Apart> decode_apart(ChunkReader* in, const SnapshotHead& head, ServiceNum service,
                                    BacklogStore* store) {
  std::unique_ptr<Apart> apart = decode_before_base(in, head);
  apart->base = in->blob();
  if (store != nullptr && in->ok()) store->restoring(service, apart->base);
  Index before = apart->base_at;
  for (uint64_t n = in->varint(); n > 0 && in->ok(); --n) {
    raft::Entry work;
    work.index = Index(in->varint());
    work.term = Term(in->varint());
    work.type = raft::EntryType::ops;
    work.time = LogTime{static_cast<int64_t>(in->u64())};
    work.payload = in->blob();
    if (work.index <= before || work.index > head.applied)
      in->fail("the backlog of a service is not in order");
    before = work.index;
    if (in->ok()) apart->add_work(std::move(work), service, store);
  }
  if (in->version() >= 7) get_logged(in, head, service, apart.get());
  return apart;
}

}  // namespace raftcs::rsm
