// lists.cpp: see lists.hpp.
#include "server/services/lists.hpp"

#include "server/core/admin_json.hpp"
#include "server/sessions/session_rows.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kListsWaitingMax = 256;               // calls that wait for the apply thread
constexpr DurationNs kOffersTimeoutNs = kNsPerSecond;  // for members to report their versions

}  // namespace

Lists::Lists(NodeState& node, Clients& clients, SessionTable& sessions, Offers& offers)
    : node_(node),
      clients_(clients),
      sessions_(sessions),
      offers_(offers),
      lists_(clients, AnsweredBy::apply_lane, kListsWaitingMax,
             "too many list requests are in progress") {}

void Lists::ask(const AdminOrigin& origin, ApplyList::What what, const json& args) {
  if (const Status& stands = node_.standstill(); !stands.is_ok())
    return clients_.answer(origin, stands);
  ApplyList job{what, 0, {}, 0};
  if (what == ApplyList::What::sessions) {
    job.after = SessionNum(number_arg(args, "after"));
    job.rows_max = number_arg(args, "limit");
  }
  job.token =
      lists_.add(origin, {what, job.rows_max == 0, flag_arg(args, "members"), origin.local});
  if (job.token == 0) return;
  // A user who has bootstrapped a cluster often lists its services as soon as it has a leader. The
  // list waits, so that it includes the initial services.
  if (what == ApplyList::What::services && node_.is_creating_services())
    early_.push_back(job);
  else
    node_.out.apply.push_back(job);
}

void Lists::turn() {
  if (early_.empty() || node_.is_creating_services()) return;
  for (const ApplyList& job : std::exchange(early_, {})) node_.out.apply.push_back(job);
}

void Lists::listed(const Listed& listed) {
  List* list = lists_.find(listed.token);
  if (list == nullptr) return;
  if (list->what == ApplyList::What::sessions) return sessions_listed(listed, list);
  if (!list->members || listed.services.empty())
    return services_listed(listed.token, listed.services, {});
  std::set<std::string> types;
  for (const rsm::ServiceInfo& s : listed.services) types.insert(s.type);
  offers_.ask(
      {types.begin(), types.end()}, kOffersTimeoutNs, Offers::Absent::skip_soon,
      [this, token = listed.token, services = listed.services](const OffersByType& offers, Mono) {
        if (lists_.find(token) != nullptr) services_listed(token, services, offers);
      });
}

void Lists::services_listed(uint64_t token, const std::vector<rsm::ServiceInfo>& services,
                            const OffersByType& offers) {
  json reply = json::array();
  std::map<std::string, json> here;
  for (const ServiceFacts& service : service_facts()) here[service.name] = service_json(service);
  for (const rsm::ServiceInfo& s : services) {
    json one{
        {"number", s.num.value}, {"name", s.name}, {"type", s.type}, {"version", s.apply_version}};
    if (here.contains(s.name)) one.update(here[s.name]);
    if (s.apart) one["apart"] = true;
    if (s.tables) one["tables"] = true;
    one["replies"] = !s.apart && !s.tables ? "inline" : s.early_replies ? "early" : "logged";
    if (s.stands) one["stands"] = true;
    if (const auto files = node_.state_files.find(s.num);
        files != node_.state_files.end() && files->second.bytes > 0)
      one["files_bytes"] = files->second.bytes;
    if (const auto found = offers.find(s.type); found != offers.end())
      one["members"] = offers_json(found->second);
    reply.push_back(std::move(one));
  }
  clients_.answer(lists_.take(token)->origin, Status::ok(), text_of(reply));
}

void Lists::sessions_listed(const Listed& listed, List* list) {
  for (const SessionRow& row : listed.sessions) {
    const Session* session = sessions_.find(row.num);
    append_row(row, session != nullptr && session->bound, &list->json);
  }
  Status status;
  if (!list->is_local && list->json.size() >= node_.wire_limits.payload_bytes_max)
    status = {RAFTCS_ERR_TOO_LARGE,
              "the list is too long for one answer: ask for it in pages, with \"after\" and "
              "\"limit\""};
  if (status.is_ok() && list->whole && listed.more)
    return node_.out.apply.push_back(
        ApplyList{ApplyList::What::sessions, listed.token, listed.sessions.back().num, 0});
  const auto call = lists_.take(listed.token);
  clients_.answer(call->origin, status, call->about.json + "]");
}

}  // namespace raftcs::server
