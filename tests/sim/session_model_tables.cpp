// session_model_tables.cpp: the model's rules for the transactions of table services.
#include <algorithm>

#include "sim/session_model.hpp"

namespace raftcs::sim {

void SessionModel::on(const rsm::Transaction& op) {
  if (level_ < rsm::kLevelTables) broken_ = "an operation came before its level";
  Service* const asked = service(op.service);
  if (asked == nullptr) return;
  rsm::Command command = op.command;
  command.service = op.service;
  const bool is_next = op.number == asked->head + 1;
  const size_t replies = expected_.back().replies.size();
  if (is_next && is_too_early(command))
    ++kinds_["a transaction was ignored with its predecessor"];
  else if (is_next && !pushes_fit(op))
    ++kinds_["a transaction's pushes found no room"];
  else if (is_next && op.command.session)
    answer(command, &op);
  else if (is_next)
    write_tables(*asked, op);
  const bool is_applied = is_next && asked->head == op.number;
  const bool is_answered = expected_.back().replies.size() > replies;
  auto fate = is_answered ? rsm::TransactionFate::rejected : rsm::TransactionFate::ignored;
  if (is_applied || (is_answered && op.writes.empty())) {
    fate = rsm::TransactionFate::accepted;
    asked->head = op.number;
  }
  if (fate == rsm::TransactionFate::rejected) ++kinds_["a transaction was rejected"];
  if (!is_next) ++kinds_["a transaction had read writes that were discarded"];
  expected_.back().transactions.push_back(fate);
  if (is_applied) {
    if (const std::optional<LedgerOp> ran = observer_->applied(op, term_))
      order_.emplace_back(op.command.session, *ran);
  } else if (is_next) {
    observer_->rejected(op, term_);
  }
}

void SessionModel::begin_import(Service& tables, const rsm::ExportedService& exported) {
  if (level_ < rsm::kLevelImports) broken_ = "an operation came before its level";
  tables.head = exported.head;
  next_num_ = std::max(next_num_, exported.next_session.value);
  Aliases& aliases = aliases_[ServiceNum(services_.size())];
  for (const auto& [num, s] : sessions_) aliases.sessions[SessionNum(next_num_++)] = s.info.num;
  aliases.end = SessionNum(next_num_);
}

SessionNum SessionModel::session_seen_as(ServiceNum service, SessionNum seen) const {
  if (!is_imported(service) || seen >= aliases_.at(service).end) return seen;
  const std::map<SessionNum, SessionNum>& sessions = aliases_.at(service).sessions;
  return sessions.contains(seen) ? sessions.at(seen) : SessionNum();
}

bool SessionModel::pushes_fit(const rsm::Transaction& op) {
  std::map<SessionNum, std::vector<uint64_t>> added;
  for (const rsm::Answers::Push& push : op.pushes)
    added[push.session].push_back(push.payload.size());
  for (auto& [num, sizes] : added) {
    const Session* s = find(num);
    if (s == nullptr) continue;
    for (const auto& [id, size] : s->push_bytes) sizes.push_back(size);
    uint64_t bytes = 0;
    for (const uint64_t size : sizes) bytes += size;
    if (sizes.size() > limits_.pushes_max || bytes > limits_.push_bytes_max) return false;
  }
  return true;
}

void SessionModel::write_tables(Service& tables, const rsm::Transaction& op) {
  tables.head = op.number;
  for (const rsm::Answers::Push& push : op.pushes) {
    Session* s = find(push.session);
    if (s == nullptr) continue;
    ++s->info.last_push;
    s->push_bytes[s->info.last_push] = push.payload.size();
    expected_.back().pushes.push_back({push.session, s->info.last_push, push.payload, now_});
  }
}

std::map<ServiceNum, std::string> SessionModel::table_services() const {
  std::map<ServiceNum, std::string> names;
  for (size_t i = 0; i < services_.size(); ++i)
    if (services_[i].tables && !services_[i].name.empty())
      names[ServiceNum(i + 1)] = services_[i].name;
  return names;
}

std::vector<rsm::SessionInfo> SessionModel::live_sessions() const {
  std::vector<rsm::SessionInfo> all;
  all.reserve(sessions_.size());
  for (const auto& [num, s] : sessions_) all.push_back(s.info);
  return all;
}

std::optional<Index> SessionModel::ended_at(SessionNum num) const {
  const auto ended = ended_at_.find(num);
  if (ended == ended_at_.end()) return std::nullopt;
  return ended->second;
}

std::optional<Index> SessionModel::window_empty_since(SessionNum num) const {
  const auto s = sessions_.find(num.value);
  if (s == sessions_.end() || !s->second.push_bytes.empty()) return std::nullopt;
  return s->second.acknowledged_in;
}

}  // namespace raftcs::sim
