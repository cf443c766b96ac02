// call_meter.cpp: see call_meter.hpp.
#include "server/metering/call_meter.hpp"

#include <utility>

#include "plugin/builtin_types.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kServiceRowsMax = 128, kNodeRowsMax = 1024;
// How typed services, and the built-in ones, may refuse an unknown name.
constexpr int32_t kNoSuchMethodCode = 1'000'001;
constexpr int32_t kBuiltinMalformedCode = 4, kBuiltinTooLargeCode = 5;

bool is_method_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '$';
  });
}

}  // namespace

const rsm::ServiceInfo* CallMeter::info_of(ServiceNum num) const {
  for (const auto& [name, info] : node_.services)
    if (info.num == num) return &info;
  return nullptr;
}

CallMeter::Service* CallMeter::find_service() {
  if (const auto known = services_.find(call_.service); known != services_.end())
    return &known->second;
  const rsm::ServiceInfo* info = info_of(call_.service);
  if (info == nullptr) return nullptr;
  std::erase_if(services_, [this](const auto& each) { return info_of(each.first) == nullptr; });
  named_rows_ = 0;
  for (const auto& [num, service] : services_)
    for (const Rows& rows : service.rows) named_rows_ += rows.size() - 1;
  Service& added = services_[call_.service];
  added.type = info->type;
  added.has_tables = info->tables;
  for (Rows& rows : added.rows) rows.try_emplace("");
  return &added;
}

// Only a service that refuses all other names shows by its reply that it declares a name. What an
// untyped command begins with may be data.
bool CallMeter::is_declared(const Service& service) const {
  const int32_t code = ending_.app_code;
  const bool has_failed = ending_.outcome == CallOutcome::failed;
  // The node itself refuses without a code, as when an idempotency key has another command.
  if (!ending_.has_run || (ending_.outcome == CallOutcome::refused && code == 0)) return false;
  if (code == kNoSuchMethodCode) return false;
  if (service.has_tables) {
    const auto is_its_row = [this](const RunFacts& row) { return row.name == call_.method.view(); };
    return !has_failed || std::ranges::any_of(usage_.facts(call_.service, node_.now), is_its_row);
  }
  if (plugin::is_builtin_type(service.type))
    return !has_failed && code != kBuiltinMalformedCode && code != kBuiltinTooLargeCode;
  if (has_failed && node_.service_faults.contains(call_.service))
    return false;  // then every name fails
  return node_.environment.is_typed && node_.environment.is_typed(service.type);
}

bool CallMeter::deserves_row(const Service& service) const {
  const size_t named = service.rows[0].size() + service.rows[1].size() - service.rows.size();
  return named < kServiceRowsMax && named_rows_ < kNodeRowsMax &&
         is_method_name(call_.method.view()) && is_declared(service);
}

WaitedCall CallMeter::waited_call(std::string_view method) const {
  return {.service = call_.service,
          .kind = ending_.is_query ? tables::RunKind::query : tables::RunKind::command,
          .method = method,
          .caller = caller_,
          .since = call_.since};
}

void CallMeter::abandoned(const AdmittedCall& call, SessionNum session) {
  ended(call, {}, Admission::asker(session));
  if (!call.is_of_tool) usage_.waited_in_vain(waited_call(call.method.view()));
}

void CallMeter::live_query_ran(ServiceNum service, const std::string& method, bool has_failed) {
  const FailingCalls::Method key{.service = service, .is_query = true, .name = method};
  if (!has_failed)
    failing_.replied(key);
  else if (!node_.service_faults.contains(service))
    failing_.failed(key, 1, node_.now);
}

void CallMeter::flush() {
  const uint64_t count = std::exchange(count_, 0);
  if (count == 0) return;
  if (ending_.is_shed) {
    if (!call_.is_of_tool) {
      usage_.count_without_worker(waited_call(call_.method.view()), {.shed = count});
      usage_.waited_in_vain(waited_call(call_.method.view()));
    }
    return were_late(call_.service, count);
  }
  const DurationNs took = node_.now - call_.since;
  (ending_.is_query ? node_.timings.queries : node_.timings.commands).add(took, count);
  Service* service = call_.is_of_tool ? nullptr : find_service();
  if (service == nullptr) return;
  Rows& rows = service->rows[ending_.is_query ? 1 : 0];
  auto row = rows.find(call_.method.view());
  if (row == rows.end() && deserves_row(*service)) {
    row = rows.try_emplace(std::string(call_.method.view())).first;
    ++named_rows_;
  }
  if (row == rows.end()) row = rows.begin();
  row->second.calls.outcomes[static_cast<size_t>(ending_.outcome)] += count;
  row->second.calls.latency.add(took, count);
  track_failures(row->first, count);
  // Health already reports why the calls of an unhealthy service wait.
  if (took >= tables::kSlowCallNs && !node_.service_faults.contains(call_.service))
    log_slow(row->first, &row->second, count);
}

// A full quota and an unhealthy service have their own health conditions, with other advice.
void CallMeter::track_failures(const std::string& method, uint64_t count) {
  const bool has_failed = ending_.outcome == CallOutcome::failed;
  if (!ending_.has_run || (!has_failed && failing_.empty())) return;
  const FailingCalls::Method key{
      .service = call_.service, .is_query = ending_.is_query, .name = method};
  if (!has_failed)
    failing_.replied(key);
  else if (!ending_.has_other_warning && !node_.service_faults.contains(call_.service))
    failing_.failed(key, count, node_.now);
}

void CallMeter::update_health(const std::function<std::string(ServiceNum)>& code_of) {
  const auto find =
      [&](const FailingCalls::Method& method) -> std::optional<FailingCalls::Service> {
    const rsm::ServiceInfo* info = info_of(method.service);
    if (info == nullptr || (!method.is_query && !node_.leads())) return std::nullopt;
    return FailingCalls::Service{.name = info->name, .code = code_of(method.service)};
  };
  node_.set_warning(Trouble::failing_calls, failing_.review(find, node_.now),
                    "the warning about failing calls has cleared");
  std::string names, advice;
  overloaded_ = overload_.review(node_.now);
  for (const ServiceNum service : overloaded_)
    if (const rsm::ServiceInfo* info = info_of(service)) {
      names += (names.empty() ? "'" : ", '") + info->name + "'";
      advice += usage_.shared_client_advice(service);
    }
  const Status warning(RAFTCS_ERR_BUSY,
                       "overloaded for more than 10 s: service " + names +
                           ". Calls fail because they cannot start in time." + advice +
                           " Send fewer, or make the methods faster; see: raftcs top");
  node_.set_warning(Trouble::overload, names.empty() ? Status() : warning,
                    "the overload has ended");
}

void CallMeter::log_slow(const std::string& method, Row* row, uint64_t count) {
  if (usage_.has_logged_run(waited_call(call_.method.view()))) return;
  row->unlogged += count;
  if (node_.now < row->quiet_until) return;
  const rsm::ServiceInfo* info = info_of(call_.service);
  if (info == nullptr) return;
  row->quiet_until = node_.now + kSlowLinePauseNs;
  std::string line = ending_.is_query ? "slow query" : "slow command";
  line += ": service '" + info->name + "'" + (method.empty() ? "" : ", method '" + method + "'") +
          ": " + text_of(ending_.outcome) + " after " +
          std::to_string((node_.now - call_.since) / kNsPerMs) + " ms" +
          usage_.explain_reply(waited_call(method));
  if (const uint64_t more = std::exchange(row->unlogged, 0) - 1; more > 0)
    line += " (and " + std::to_string(more) + " more since the last such line)";
  node_.log_line(RAFTCS_LOG_INFO, std::move(line));
}

std::vector<MethodFacts> CallMeter::facts(ServiceNum service) const {
  const auto found = services_.find(service);
  if (found == services_.end()) return {{"", false, {}}, {"", true, {}}};
  std::vector<MethodFacts> all;
  for (const bool is_query : {false, true})
    for (const auto& [name, row] : found->second.rows[is_query ? 1 : 0])
      all.push_back({name, is_query, row.calls});
  return all;
}

}  // namespace raftcs::server
