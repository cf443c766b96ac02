// table_services.cpp: see table_services.hpp.
#include "server/tables/table_services.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {

TableServices::TableServices(NodeState& node, Clients& clients, Sessions& sessions)
    : node_(node), clients_(clients), sessions_(sessions) {
  sessions_.requests.to_tables = [this](Session& session, rsm::Command&& call, bool may_be_known) {
    command(session, std::move(call), may_be_known);
  };
}

const TableService* TableServices::find(ServiceNum service) const {
  const auto found = services_.find(service);
  return found == services_.end() ? nullptr : &found->second;
}

bool TableServices::have_timers() const {
  return std::any_of(services_.begin(), services_.end(),
                     [](const auto& each) { return each.second.has_timers(); });
}

Mono TableServices::next() const {
  Mono at = Mono::never();
  for (const auto& [num, service] : services_) at = std::min(at, service.next());
  if (node_.can_take_part())
    for (const auto& [num, reader] : readers_) at = std::min(at, reader.next());
  return at;
}

// --- events -------------------------------------------------------------------------------------

void TableServices::applied(ApplyDone& done) {
  if (services_.empty() && done.tables.empty()) return;
  for (const rsm::TransactionEnded& ended : done.output.transactions)
    if (const auto at = services_.find(ended.service); at != services_.end())
      if (tables::Evaluator* evaluator = at->second.evaluator())
        if (const auto request = evaluator->transaction_ended(ended, node_.now)) answered(*request);
  const auto info_of = [this](ServiceNum num) {
    return std::find_if(node_.services.begin(), node_.services.end(),
                        [num](const auto& each) { return each.second.num == num; });
  };
  for (auto& [num, applied] : done.tables) {
    if (services_.contains(num) || info_of(num) != node_.services.end())
      readers_[num].set_tables(applied);
    if (const auto at = services_.find(num); at != services_.end()) {
      at->second.set_tables(std::move(applied));
    } else if (const auto info = info_of(num); info != node_.services.end()) {
      TableService& service =
          services_.try_emplace(num, node_, sessions_, info->second, applied).first->second;
      if (is_leading_) service.begin_leading();
    }
  }
  for (const LookedUp& each : done.looked_up)
    if (const auto at = services_.find(each.service); at != services_.end())
      at->second.looked_up(each);
  for (QueryItem& item : done.table_queries) ask(std::move(item));
  if (!done.restored && done.output.services_dropped.empty()) return;
  for (auto next = services_.begin(); next != services_.end();) {
    if (info_of((next++)->first) != node_.services.end()) continue;
    auto dropped = services_.extract(std::prev(next));
    readers_.erase(dropped.key());
    // The log refuses them, or finds that they were applied before.
    const std::vector<tables::Request> unanswered = dropped.mapped().close();
    for (const tables::Request& request : unanswered) sessions_.proposals.add(request.command);
    for (const tables::Request& request : unanswered) answered(request);
  }
}

void TableServices::done(TableDone&& done) {
  const auto at = services_.find(done.service);
  if (at == services_.end()) return;
  if (auto* loaded = std::get_if<CodeLoaded>(&done.what))
    at->second.code_loaded(std::move(*loaded));
  else
    at->second.ran(std::move(std::get<TablesRan>(done.what)));
}

void TableServices::log_failure(ServiceNum service, const std::string& reason) {
  if (const auto at = services_.find(service); at != services_.end())
    at->second.log_failure(reason);
}

void TableServices::began_serving() {
  is_leading_ = true;
  for (auto& [num, service] : services_) service.begin_leading();
}

// Clients send their commands again to the next leader.
void TableServices::lost_leadership() {
  is_leading_ = false;
  for (auto& [num, service] : services_) service.stop_leading();
  for (const auto& [num, order] : std::exchange(orders_, {}))
    if (Session* session = sessions_.table.find(num)) session->has_table_commands = false;
}

// --- commands -----------------------------------------------------------------------------------

void TableServices::command(Session& session, rsm::Command&& call, bool may_be_known) {
  session.has_table_commands = true;
  orders_[session.num].held.push_back(
      {{std::move(call), Bytes::copy(session.key_name), node_.now}, may_be_known});
  release(session.num);
}

void TableServices::release(SessionNum num) {
  SessionOrder& order = orders_.at(num);
  for (; !order.held.empty(); order.held.pop_front()) {
    auto& [request, may_be_known] = order.held.front();
    const ServiceNum to = request.command.service;
    if (order.evaluating > 0 && to != order.service) return;
    const auto service = services_.find(to);
    if (service != services_.end() && service->second.evaluator() != nullptr) {
      order.service = to;
      ++order.evaluating;
      service->second.evaluator()->submit(std::move(request), may_be_known, node_.now);
    } else {
      sessions_.proposals.add(request.command);
      settle(request);
    }
  }
  if (order.evaluating > 0) return;
  orders_.erase(num);
  if (Session* session = sessions_.table.find(num)) session->has_table_commands = false;
}

void TableServices::settle(const tables::Request& request) {
  sessions_.admission.settle(Admission::asker(request.command.session),
                             request.command.payload.size(), request.since, node_.now);
}

void TableServices::answered(const tables::Request& request) {
  settle(request);
  if (--orders_.at(request.command.session).evaluating == 0) release(request.command.session);
}

void TableServices::step_commands() {
  for (auto& [num, service] : services_) service.step_commands();
}

// --- queries ------------------------------------------------------------------------------------

void TableServices::ask(QueryItem&& item) {
  const auto at = services_.find(item.service);
  if (at == services_.end()) {
    std::vector<QueryDone> refusal{
        {std::move(item), {{RAFTCS_ERR_NOT_FOUND, "the service was dropped"}, 0, {}}, {}}};
    return sessions_.requests.answer_queries(refusal);
  }
  if (tables::is_tool_call(item.payload.view())) {
    const tables::CallResult result =
        readers_.at(item.service).answer(item.payload.view(), item.session, node_.now);
    std::vector<QueryDone> answer{
        {std::move(item), {{}, result.app_code, result.reply}, node_.applied}};
    return sessions_.requests.answer_queries(answer);
  }
  const Connection* connection = clients_.find(item.conn);
  Bytes caller = connection ? Bytes::copy(node_.access.name_of(connection->key)) : Bytes();
  at->second.add_query(std::move(item), std::move(caller));
}

// Queries pass through the apply thread only while it has entries that they may need to see.
void TableServices::step_queries() {
  if (services_.empty()) return;
  if (node_.applied >= node_.raft.commit_index()) {
    std::erase_if(node_.out.apply, [this](ApplyJob& job) {
      auto* queries = std::get_if<ApplyQueries>(&job);
      if (queries == nullptr) return false;
      std::erase_if(queries->items, [this](QueryItem& item) {
        return services_.contains(item.service) && (ask(std::move(item)), true);
      });
      return queries->items.empty();
    });
  }
  for (auto& [num, service] : services_) service.step_queries();
  for (auto& [num, reader] : readers_)
    reader.expire(node_.now, [this](SessionNum of) { return sessions_.table.find(of) != nullptr; });
}

}  // namespace raftcs::server
