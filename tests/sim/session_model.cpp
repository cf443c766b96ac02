// session_model.cpp: the rules of sessions, once more and naively.
#include "sim/session_model.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "rsm/decoupled_state.hpp"
#include "rsm/ops.hpp"
#include "rsm/refused_range.hpp"
#include "rsm/replies.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {
namespace {

constexpr rsm::ReplyKind kNoReplyYet{};  // a service apart has the command

uint64_t fnv(uint64_t h, uint64_t v) {
  for (int i = 0; i < 8; ++i, v >>= 8) h = (h ^ (v & 0xff)) * 0x100000001b3ull;
  return h;
}
uint64_t fnv(uint64_t h, const Uuid& id) {
  for (uint8_t b : id.bytes) h = (h ^ b) * 0x100000001b3ull;
  return h;
}

Bytes bytes_of(const std::vector<uint8_t>& bytes) {
  return Bytes::copy(bytes.data(), bytes.size());
}

uint64_t add(uint64_t h, const rsm::SessionInfo& s) {
  h = fnv(fnv(fnv(h, s.num.value), s.id), s.proof);
  h = fnv(fnv(h, s.timeout_ms), static_cast<uint64_t>(s.created.ns));
  h = fnv(fnv(h, static_cast<uint64_t>(s.last_active.ns)), s.highest_request.value);
  h = fnv(fnv(h, s.last_push.value), s.acked_push.value);
  return fnv(fnv(h, s.replies_cached), s.holder.value);
}

}  // namespace

SessionModel::SessionModel(const rsm::Limits& limits)
    : limits_(limits), ledger_at_(1), version_at_(1, 1), expected_(1), digests_{digest_of({})} {}

uint64_t SessionModel::digest_of(const std::vector<rsm::SessionInfo>& sessions) {
  uint64_t h = 0xcbf29ce484222325ull;
  for (const rsm::SessionInfo& s : sessions) h = add(h, s);
  return h;
}

SessionModel::Session* SessionModel::find(SessionNum num) {
  auto it = sessions_.find(num.value);
  return it == sessions_.end() ? nullptr : &it->second;
}

void SessionModel::heard(Session& s) {
  s.info.last_active = now_;
  s.heard_in = term_;
}

bool SessionModel::is_live(const Uuid& id) const {
  for (const auto& [num, s] : sessions_)
    if (s.info.id == id) return true;
  return false;
}

std::string SessionModel::apply(const raft::Entry& entry, const rsm::ApplyOutput* truth) {
  truth_ = truth;
  index_ = entry.index;
  if (index_ != applied().next()) return "the model was given index " + to_string(index_);
  if (entry.time < now_) return "cluster time fell at index " + to_string(index_);
  // D5: time without a leader does not count. A leader's first entry goes on where its log ended.
  if (entry.term != term_ && index_.value > 1 && entry.time != now_)
    return "cluster time went on between two leaders, at index " + to_string(index_);
  now_ = entry.time;
  term_ = entry.term;
  std::erase_if(names_, [this](const auto& named) { return named.second.until <= now_; });
  expected_.emplace_back();
  if (entry.type == raft::EntryType::ops) {
    rsm::OpsReader reader(entry.payload);
    rsm::Op op;
    while (reader.next(&op)) std::visit([this](const auto& o) { on(o); }, op);
    look_at_spares();
    if (reader.failed()) return "entry " + to_string(index_) + " does not decode";
  }
  if (truth_ != nullptr) take_pushes(truth_->pushes);
  uint64_t h = 0xcbf29ce484222325ull;
  for (const auto& [num, s] : sessions_) h = add(h, s.info);
  digests_.push_back(h);
  ledger_at_.push_back(ledger_.size());
  version_at_.push_back(version_);
  return std::exchange(broken_, {});
}

void SessionModel::on(const rsm::CreateSession& op) {
  for (auto& [num, s] : sessions_) {
    if (s.info.id == op.id && s.info.proof != op.proof) {
      // A leader may record a pending bootstrap again before the first record is applied.
      if (op.id != rsm::bootstrap_session_id()) broken_ = "two sessions with one id";
      expected_.back().started.push_back({SessionNum(), op.id, false});
      return;
    }
    if (s.info.proof != op.proof) continue;  // X9
    heard(s);
    ++kinds_["a session was asked for twice"];
    expected_.back().started.push_back({s.info.num, s.info.id, true});
    return;
  }
  if (ended_.contains(op.id)) broken_ = "the id of a session that ended came again";
  Session s;
  s.info.num = SessionNum(next_num_++);
  s.info.id = op.id;
  s.info.proof = op.proof;
  s.info.timeout_ms = op.timeout_ms;
  s.info.created = now_;
  heard(s);
  expected_.back().started.push_back({s.info.num, op.id, false});
  sessions_[s.info.num.value] = std::move(s);
}

void SessionModel::on(const rsm::CloseSession& op) {
  if (find(op.session) != nullptr) end(op.session.value, RAFTCS_SESSION_END_CLOSED);
}

void SessionModel::on(const rsm::Acknowledge& op) {
  Session* s = find(op.session);
  if (s == nullptr) return;
  heard(*s);
  if (op.up_to > s->info.acked_push) s->acknowledged_in = index_;
  s->info.acked_push = std::max(s->info.acked_push, std::min(op.up_to, s->info.last_push));
  s->push_bytes.erase(s->push_bytes.begin(), s->push_bytes.upper_bound(s->info.acked_push));
}

void SessionModel::on(const rsm::Touch& op) {
  for (SessionNum num : op.sessions)
    if (Session* s = find(num)) heard(*s);
}

// X8: a proposal ends only who was silent in the log for the whole timeout of cluster time.
void SessionModel::on(const rsm::Expire& op) {
  for (SessionNum num : op.sessions) {
    Session* s = find(num);
    if (s == nullptr) continue;
    if (now_ - s->info.last_active < static_cast<int64_t>(s->info.timeout_ms) * kNsPerMs) {
      ++kinds_["a proposed expiry came too late"];
      continue;
    }
    ++expired_;
    if (s->heard_in != term_) ++kinds_["a session expired in another term than it was heard in"];
    end(num.value, RAFTCS_SESSION_END_EXPIRED);
  }
}

void SessionModel::end(uint64_t num, int32_t reason) {
  ended_.insert(sessions_[num].info.id);
  ended_at_[SessionNum(num)] = index_;
  sessions_.erase(num);
  expected_.back().ended.push_back({SessionNum(num), reason});
}

void SessionModel::on(const rsm::TakeOver& op) {
  Session* s = find(op.session);
  if (s == nullptr) return;
  if (generation_of(op.holder) > generation_of(s->info.holder)) {
    s->info.holder = op.holder;
    s->overtaken_below = s->info.highest_request.value;
    heard(*s);
    ++kinds_["a new holder took a session"];
  } else {
    ++kinds_["a holder came too late"];
  }
  expected_.back().takeovers.push_back({op.session, s->info.holder});
}

void SessionModel::on(const rsm::CreateService& op) {
  if (has_service(op.name)) return;
  services_.emplace_back();
  services_.back().name = op.name;
  services_.back().type = op.type;
  services_.back().apart = op.apart;
  services_.back().tables = op.tables;
  if (op.exported) begin_import(services_.back(), *op.exported);
  if (op.name == "ledger") version_ = op.apply_version;
}

void SessionModel::on(const rsm::RaiseVersion& op) {
  const Service* s = service(op.service);
  if (s == nullptr || s->name != "ledger" || op.apply_version <= version_) return;
  version_ = op.apply_version;
  ++kinds_["a service got a higher version"];
}

void SessionModel::on(const rsm::RaiseLevel& op) { level_ = std::max(level_, op.level); }

void SessionModel::on(const rsm::DropService& op) {
  if (level_ < rsm::kLevelServices) broken_ = "an operation came before its level";
  Service* s = service(op.service);
  if (s == nullptr) return;
  std::erase_if(names_, [&op](const auto& named) { return named.first.first == op.service.value; });
  for (const Service::Open& open : std::exchange(s->open, {}))
    for (rsm::Reply reply : open.replies) {
      s->said[{reply.session, reply.id}] = reply.data.str();  // an early reply may have left
      reply.kind = rsm::ReplyKind::unknown_service;
      reply.data = Bytes();
      spare_answers(reply);
    }
  s->name.clear();
  ++service_changes_;
  ++kinds_["a service was dropped"];
}

void SessionModel::on(const rsm::RenameService& op) {
  if (level_ < rsm::kLevelServices) broken_ = "an operation came before its level";
  Service* s = service(op.service);
  if (s == nullptr || has_service(op.name)) return;
  s->name = op.name;
  ++service_changes_;
  ++kinds_["a service got another name"];
}

void SessionModel::on(const rsm::SetReplyMode&) {
  if (level_ < rsm::kLevelReplyModes) broken_ = "an operation came before its level";
}

SessionModel::Service* SessionModel::service(ServiceNum num) {
  const bool there = num && num.value <= services_.size() && !services_[num.value - 1].name.empty();
  return there ? &services_[num.value - 1] : nullptr;
}

bool SessionModel::has_service(const std::string& name) const {
  return std::any_of(services_.begin(), services_.end(),
                     [&](const Service& s) { return s.name == name; });
}

std::vector<ServiceNum> SessionModel::services_apart() const {
  std::vector<ServiceNum> numbers;
  for (size_t i = 0; i < services_.size(); ++i)
    if (!services_[i].name.empty() && services_[i].apart) numbers.emplace_back(i + 1);
  return numbers;
}

uint64_t SessionModel::commands_through(ServiceNum service, Index index) const {
  uint64_t commands = 0;
  for (const auto& [entry, count] : services_.at(service.value - 1).commands_at)
    commands += entry <= index ? count : 0;
  return commands;
}

std::vector<std::string> SessionModel::spares() const {
  std::vector<std::string> names;
  for (const Service& s : services_)
    if (!s.name.empty() && is_spare(s.type)) names.push_back(s.name);
  return names;
}

// The ledger's timers and what it makes of presence answer nothing.
void SessionModel::on(const rsm::Tick&) {}
void SessionModel::on(const rsm::Presence&) {}

void SessionModel::on(const rsm::Command& op) {
  if (is_too_early(op))
    ++kinds_["a command was ignored with its predecessor"];
  else
    answer(op, nullptr);
}

void SessionModel::answer(const rsm::Command& op, const rsm::Transaction* done) {
  rsm::Reply reply;
  if (Session* s = find(op.session))
    reply = decide(*s, op, done);
  else
    reply.kind = rsm::ReplyKind::unknown_session;  // X5
  if (reply.kind == kNoReplyYet) return;
  reply.session = op.session;
  reply.id = op.id;
  if (!reply.index) reply.index = index_;
  constexpr const char* kNames[] = {
      "",
      "",
      "a duplicate got its reply",
      "a command was evicted",
      "a command of no session",
      "an id came with another payload",
      "a command for no service",
      "a session held too many replies",
      "a command for a service that stood",
      "a copy of a command for a service that stood",
      "a name came with another command",
      "too many commands had a name",
      "",
  };
  const char* name = kNames[static_cast<size_t>(reply.kind)];
  // The leader asks again with the payload, and the client gets that answer.
  const bool is_undecided =
      reply.kind == rsm::ReplyKind::misuse && done != nullptr && service_changes_ > 0;
  if (*name != '\0' && !is_undecided) ++kinds_[name];
  expected_.back().replies.push_back(std::move(reply));
}

rsm::Reply SessionModel::decide(Session& s, const rsm::Command& op, const rsm::Transaction* done) {
  rsm::Reply reply;
  heard(s);
  raise_floor(s, std::min(op.lowest_pending, op.id));  // W-M6
  if (op.id.value < s.floor) {  // X4
    reply.kind = rsm::ReplyKind::evicted;
    return reply;
  }
  std::string payload = identity_of(op, done);
  if (const Service* of = service(op.service); op.is_late && of != nullptr && of->tables) {
    rsm::Transaction copy;  // a resent table command arrives in this form
    copy.set_command(op);
    payload = identity_of(op, &copy);
  }
  if (auto it = s.replies.find(op.id.value); it != s.replies.end()) {
    if (!is_copy(it->second, op, payload)) {  // X12
      reply.kind = rsm::ReplyKind::misuse;
      return reply;
    }
    reply = it->second.reply;  // X2
    if (reply.kind == kNoReplyYet) {
      const Service* asked = service(op.service);
      if (asked != nullptr && asked->stands) reply.kind = rsm::ReplyKind::in_doubt;
      return reply;
    }
    if (reply.kind == rsm::ReplyKind::applied) reply.kind = rsm::ReplyKind::duplicate;
    return reply;
  }
  if (op.id.value < s.overtaken_below) {  // X11
    reply.kind = rsm::ReplyKind::failed;
    reply.data = Bytes::copy(rsm::kOvertakenText);
    return reply;
  }
  const bool fits = has_place(s, op.id);
  if (overtakes(s, op.id) || !fits) return refuse_for_now(s, op.id);
  reply.index = index_;
  Service* const asked = service(op.service);
  if (asked == nullptr) {
    reply.kind = rsm::ReplyKind::unknown_service;
  } else if (op.is_late) {
    if (level_ < rsm::kLevelPipelining) broken_ = "an operation came before its level";
    ++kinds_["a held command was shed"];
    s.info.highest_request = std::max(s.info.highest_request, op.id);
    reply.kind = rsm::ReplyKind::failed;
    reply.app_code = op.name != nullptr ? rsm::kFailedAsLateCopy : rsm::kFailedAsLate;
  } else if (op.name != nullptr && knows_name(op, &reply)) {
    if (reply.kind == rsm::ReplyKind::duplicate) {
      s.info.highest_request = std::max(s.info.highest_request, op.id);
      if (reply.index == index_) {
        ++s.uncounted;
        s.made += reply.data.size();
      }
      s.replies[op.id.value] = {std::move(payload), reply, op.payload};
      s.replies[op.id.value].reply.kind = rsm::ReplyKind::applied;
      s.info.replies_cached = s.replies.size();
      return reply;
    }
  } else if (asked->apart) {
    give_to_spare(*asked, op, &reply);
  } else if (done != nullptr && done->result == rsm::Transaction::Result::not_run) {
    return refuse_for_now(s, op.id);
  } else {
    if (!ran_.insert({op.session.value, op.id.value}).second) broken_ = "an id ran twice";  // X1
    if (op.id < s.info.highest_request) reordered_.insert(s.info.id);
    s.info.highest_request = std::max(s.info.highest_request, op.id);
    const size_t at = expected_.back().replies.size();
    if (done != nullptr) {
      if (done->result == rsm::Transaction::Result::failed) reply.kind = rsm::ReplyKind::failed;
      reply.app_code = done->app_code;
      reply.data = done->reply;
      write_tables(*asked, *done);
    } else if (asked->tables) {
      broken_ = "the log has a command of a table service without its transaction";
    } else if (asked->name == "ledger") {
      run_ledger(s, op, &reply);
    } else if (is_spare(asked->type)) {
      run_spare(*asked, op, &reply);
    } else if (truth_ != nullptr && at < truth_->replies.size()) {
      reply.app_code = truth_->replies[at].app_code;
      reply.data = truth_->replies[at].data;
    }
    ++s.uncounted;
    s.made += reply.data.size();
    if (op.name != nullptr && reply.kind != rsm::ReplyKind::failed) {
      const LogTime until = now_ + static_cast<DurationNs>(op.name->keep_ms) * kNsPerMs;
      names_[{op.service.value, op.name->name.str()}] = {op.payload.str(), reply, until};
    }
  }
  s.replies[op.id.value] = {std::move(payload), reply, op.payload};
  if (reply.kind == rsm::ReplyKind::service_stands)  // remembered so
    s.replies[op.id.value].reply.kind = rsm::ReplyKind::unknown_service;
  s.info.replies_cached = s.replies.size();
  return reply;
}

bool SessionModel::has_room_for_name(ServiceNum num) const {
  if (key_bytes_max_ == 0) return names_.size() < limits_.names_max;
  uint64_t all = 0, own = 0;
  for (const auto& [key, named] : names_) {
    ByteWriter rest;
    rest.varint(named.reply.index.value);
    rest.varint(static_cast<uint32_t>(named.reply.app_code));
    rest.blob(named.reply.data);
    all += 48 + rest.size();
    if (key.first == num.value) own += 48 + rest.size();
  }
  return all + own / 16 < key_bytes_max_;
}

// The commands of spares have no names here.
bool SessionModel::knows_name(const rsm::Command& op, rsm::Reply* reply) {
  if (level_ < rsm::kLevelNames) broken_ = "a command had a name before its level";
  const auto known = names_.find({op.service.value, op.name->name.str()});
  if (known == names_.end() && has_room_for_name(op.service)) return false;
  if (known == names_.end()) {
    reply->kind = rsm::ReplyKind::too_many_names;
  } else if (known->second.payload != op.payload.str()) {
    reply->kind = rsm::ReplyKind::name_misuse;
  } else {
    *reply = known->second.reply;
    reply->kind = rsm::ReplyKind::duplicate;
  }
  return true;
}

void SessionModel::run_spare(Service& spare, const rsm::Command& op, rsm::Reply* reply) {
  reply->data = spare_data(spare.name, ++spare.commands);
  if (const auto command = decode_command(op.payload.data(), op.payload.size())) {
    spare_ops_.insert({command->op.who, command->op.what});
    order_.emplace_back(op.session, command->op);
  }
}

// It answers through the log, and what it will say is known now.
void SessionModel::give_to_spare(Service& spare, const rsm::Command& op, rsm::Reply* reply) {
  if (spare.stands) {
    reply->kind = rsm::ReplyKind::service_stands;
    return;
  }
  Session& s = *find(op.session);
  s.info.highest_request = std::max(s.info.highest_request, op.id);
  rsm::Reply answer;
  answer.session = op.session;
  answer.id = op.id;
  answer.index = index_;
  answer.data = spare_data(spare.name, ++spare.commands);
  if (spare.open.empty() || spare.open.back().entry != index_)
    spare.open.push_back({index_, now_, {}, {}});
  spare.open.back().replies.push_back(std::move(answer));
  spare.open.back().names.push_back(spare.name);
  ++spare.commands_at[index_];
  if (const auto command = decode_command(op.payload.data(), op.payload.size())) {
    given_[{command->op.who, command->op.what}] = {op.service, index_, op.session, op.id};
    order_.emplace_back(op.session, command->op);
  }
  reply->kind = kNoReplyYet;
}

Bytes SessionModel::spare_data(const std::string& name, uint64_t number) const {
  const std::string text = spare_reply(name, number);
  return text.size() <= limits_.reply_bytes_max ? Bytes::copy(text.data(), text.size()) : Bytes();
}

// The commands behind it get lower numbers than they would have had.
void SessionModel::refuse(Service& spare) {
  for (const Service::Open& open : spare.open) spare.commands -= open.replies.size();
  const Service::Open refused = std::move(spare.open.front());
  spare.open.pop_front();
  spare.answered = refused.entry;
  spare.refused.insert(refused.entry);
  spare.commands_at.erase(refused.entry);
  for (rsm::Reply reply : refused.replies) {
    reply.kind = rsm::ReplyKind::unknown_service;
    reply.data = Bytes();
    spare_answers(reply);
  }
  for (Service::Open& open : spare.open)
    for (size_t i = 0; i < open.replies.size(); ++i)
      open.replies[i].data = spare_data(open.names[i], ++spare.commands);
  if (spare.open.empty()) spare.stands = false;
  ++kinds_["commands of a service apart were refused"];
}

std::optional<std::string> SessionModel::spare_said(const LedgerOp& op) const {
  const auto given = given_.find({op.who, op.what});
  if (given == given_.end()) return std::nullopt;
  const Given& where = given->second;
  const Service& spare = services_.at(where.service.value - 1);
  if (spare.refused.contains(where.entry)) return std::nullopt;
  const auto said = spare.said.find({where.session, where.id});
  if (said != spare.said.end()) return said->second;
  for (const Service::Open& open : spare.open)
    for (const rsm::Reply& reply : open.replies)
      if (reply.session == where.session && reply.id == where.id) return reply.data.str();
  return std::nullopt;
}

std::optional<std::pair<std::string, Index>> SessionModel::next_open(ServiceNum num) const {
  if (!num || num.value > services_.size()) return std::nullopt;
  const Service& spare = services_[num.value - 1];
  if (spare.open.empty()) return std::nullopt;
  return std::pair(spare.name, spare.open.front().entry);
}

void SessionModel::spare_answers(const rsm::Reply& reply) {
  Session* s = find(reply.session);
  if (s == nullptr) return;
  if (const auto cached = s->replies.find(reply.id.value); cached != s->replies.end()) {
    const auto command =
        decode_command(cached->second.command.data(), cached->second.command.size());
    if (reply.kind == rsm::ReplyKind::applied && command &&
        !spare_ops_.insert({command->op.who, command->op.what}).second)
      broken_ = "a spare answered a command twice";
    cached->second.reply = reply;
  }
  expected_.back().replies.push_back(reply);
}

void SessionModel::on(const rsm::Answers& op) {
  Service* spare = service(op.service);
  if (spare == nullptr || op.entry <= spare->answered) return;
  if ((!op.pushes.empty() && !is_engine(spare->type)) || op.part != 0 || !op.last)
    broken_ = "a spare said what no spare says";
  if (spare->open.empty() || spare->open.front().entry != op.entry) return;
  if (op.refused) return refuse(*spare);
  const std::vector<rsm::Reply> replies = std::move(spare->open.front().replies);
  if (replies.size() != op.replies.size()) {
    broken_ = "a spare answered another number of commands than it was given";
    return;
  }
  spare->open.pop_front();
  spare->answered = op.entry;
  for (size_t i = 0; i < replies.size(); ++i) {
    if (replies[i].data.str() != op.replies[i].data.str()) broken_ = "a spare gave another answer";
    spare->said[{replies[i].session, replies[i].id}] = replies[i].data.str();
    spare_answers(replies[i]);
  }
  auto cause = replies.begin();
  for (const rsm::Answers::Push& push : op.pushes) {
    cause = std::find_if(cause, replies.end(), [&](const rsm::Reply& reply) {
      return reply.session == push.session &&
             std::string(kEnginePush) + reply.data.str() == push.payload.str();
    });
    if (cause == replies.end())
      broken_ = "an engine pushed what none of its commands did";
    else
      ++cause;
    if (Session* s = find(push.session)) {
      s->push_bytes[++s->info.last_push] = push.payload.size();
      expected_.back().pushes.push_back({push.session, s->info.last_push, push.payload, now_});
      ++kinds_["an engine pushed"];
    }
  }
  if (spare->open.empty()) spare->stands = false;
  ++kinds_["a service apart answered"];
}

void SessionModel::look_at_spares() {
  for (Service& spare : services_) {
    if (spare.name.empty() || spare.stands || spare.open.empty() ||
        now_ - spare.open.front().time < rsm::kStandsAfterNs)
      continue;
    spare.stands = true;
    ++kinds_["a service apart stood"];
    for (const Service::Open& open : spare.open)
      for (rsm::Reply reply : open.replies) {
        reply.kind = rsm::ReplyKind::in_doubt;
        reply.data = Bytes();
        expected_.back().replies.push_back(std::move(reply));
      }
  }
}

void SessionModel::run_ledger(Session& s, const rsm::Command& op, rsm::Reply* reply) {
  const auto command = decode_command(op.payload.data(), op.payload.size());
  if (!command) {
    broken_ = "a command was committed that nobody sent";
    return;
  }
  const auto& [line, load] = *command;
  ledger_.push_back(line);
  order_.emplace_back(op.session, line);
  const uint64_t position = ledger_.size();
  if (load.reply > limits_.reply_bytes_max) ++kinds_["a reply was too large"];
  reply->app_code = app_code_of(line, version_);
  reply->data =
      bytes_of(answer_of(position, load.reply > limits_.reply_bytes_max ? 0 : load.reply));
  if ((line.kind != 2 && line.kind != 4) || truth_ != nullptr) return;
  const Bytes push = bytes_of(answer_of(position, line.kind == 4 ? kLargePush : load.push));
  uint64_t held = push.size();
  for (const auto& [id, size] : s.push_bytes) held += size;
  if (held > limits_.push_bytes_max || s.push_bytes.size() >= limits_.pushes_max) {
    ++kinds_["a push found no room"];
    return;
  }
  ++s.info.last_push;  // X10
  s.push_bytes[s.info.last_push] = push.size();
  expected_.back().pushes.push_back({op.session, s.info.last_push, push, now_});
}

void SessionModel::take_pushes(const std::vector<rsm::Push>& pushes) {
  expected_.back().pushes = pushes;
  for (const rsm::Push& p : pushes)
    if (Session* s = find(p.session); s != nullptr && p.id != ++s->info.last_push)
      broken_ = "pushes have a gap or a repeat";  // X10
}

std::string SessionModel::compare(const rsm::ApplyOutput& output, Index from, Index to) const {
  if (to > applied()) return "a node applied index " + to_string(to) + ", which nobody committed";
  size_t reply = 0, ended = 0, started = 0, push = 0, taken = 0, transaction = 0;
  for (uint64_t i = from.value + 1; i <= to.value; ++i) {
    const Expected& e = expected_[i];
    const std::string where = " at index " + std::to_string(i);
    for (const rsm::Reply& r : e.replies) {
      if (reply == output.replies.size()) return "a reply is missing" + where;
      const rsm::Reply& o = output.replies[reply++];
      if (o.session != r.session || o.id != r.id || o.kind != r.kind || o.index != r.index ||
          o.app_code != r.app_code || o.data.str() != r.data.str())
        return "session " + to_string(r.session) + " request " + to_string(r.id) +
               " has another reply" + where + ": kind " + std::to_string(static_cast<int>(o.kind)) +
               ", expected " + std::to_string(static_cast<int>(r.kind));
    }
    for (const rsm::SessionEnded& r : e.ended) {
      if (ended == output.sessions_ended.size()) return "a session did not end" + where;
      const rsm::SessionEnded& o = output.sessions_ended[ended++];
      if (o.num != r.num || o.reason != r.reason) return "another session ended" + where;
    }
    for (const Expected::Started& r : e.started) {
      if (started == output.sessions_started.size()) return "a session did not begin" + where;
      const rsm::SessionStarted& o = output.sessions_started[started++];
      if (o.num != r.num || o.id != r.id || o.existed != r.existed)
        return "another session began" + where;
    }
    for (const rsm::TakenOver& r : e.takeovers) {
      if (taken == output.takeovers.size()) return "a session was not taken over" + where;
      const rsm::TakenOver& o = output.takeovers[taken++];
      if (o.session != r.session || o.holder != r.holder)
        return "another holder has a session" + where;
    }
    for (const rsm::TransactionFate fate : e.transactions) {
      if (transaction == output.transactions.size()) return "a transaction is missing" + where;
      if (output.transactions[transaction++].fate != fate)
        return "a transaction has another fate" + where;
    }
    for (const rsm::Push& r : e.pushes) {
      if (push == output.pushes.size()) return "a push is missing" + where;
      const rsm::Push& o = output.pushes[push++];
      if (o.session != r.session || o.id != r.id || o.payload.str() != r.payload.str())
        return "another push" + where;
    }
  }
  if (reply != output.replies.size() || ended != output.sessions_ended.size() ||
      started != output.sessions_started.size() || taken != output.takeovers.size() ||
      push != output.pushes.size() || transaction != output.transactions.size())
    return "more came of the entries up to index " + to_string(to) + " than they say";
  return {};
}

}  // namespace raftcs::sim
