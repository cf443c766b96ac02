// worker_usage.hpp: who uses the workers of this member's table services, and who waits for whom.
//
// It owns the meter of each service. From those it writes the slow-call log, finds lasting delay
// for health, and answers the verb `usage`. Only that verb has the names of callers, because health
// and the HTTP port are public.
//
// Threads: none.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/admission/admission.hpp"
#include "server/core/clients.hpp"
#include "server/core/usage_facts.hpp"
#include "tables/scheduler/run_meter.hpp"

namespace raftcs::server {

// At most one line about a method's slow calls is logged in this time.
constexpr DurationNs kSlowLinePauseNs = 10 * kNsPerSecond;

// A client's call to any service. Its caller is an Admission::Asker.
struct WaitedCall {
  ServiceNum service{};
  tables::RunKind kind = tables::RunKind::command;
  std::string_view method{};
  tables::CallerId caller = tables::kNoCaller;
  Mono since{};
};

class WorkerUsage {
 public:
  struct SessionNames {  // empty if the session has ended
    std::string_view client{}, key{};
  };
  using NameSession = std::function<SessionNames(SessionNum session)>;

  WorkerUsage(NodeState& node, Clients& clients, NameSession name_session)
      : node_(node), clients_(clients), name_session_(std::move(name_session)) {}

  tables::RunMeter& open(ServiceNum service);  // valid until close()
  void close(ServiceNum service) { services_.erase(service); }

  void take_events(ServiceNum service);  // after a batch, if the meter has any
  // These two ignore the calls of other than table services.
  void count_without_worker(const WaitedCall& call, const tables::RunCounts& counts);
  void waited_in_vain(const WaitedCall& call);  // it was shed, or its caller has left

  // For a slow reply. Its line is left to take_events() if the run was slow too.
  bool has_logged_run(const WaitedCall& call);
  std::string explain_reply(const WaitedCall& call);  // continues its line; may be empty

  bool has_lasting_delay(ServiceNum service) const;
  std::string delay_warning(ServiceNum service) const;  // requires a lasting delay
  std::string hang_warning(ServiceNum service, const std::set<tables::RunMeter::RowId>& rows) const;
  std::string shared_client_advice(ServiceNum service) const;  // a further sentence, or empty

  std::vector<RunFacts> facts(ServiceNum service, Mono now);
  Result<std::string> report(const std::string& only_service);  // worker_usage_report.cpp

 private:
  using RowId = tables::RunMeter::RowId;

  struct Cause {
    ServiceNum service{};  // another than the call's if its session has waited there
    tables::RunMeter::Blocker blocker{};
  };
  struct Delay {  // that a service's worker has caused
    Mono at{};
    DurationNs wait_ns = 0;
    ServiceNum service{};  // of the call that has waited
    tables::RunKind kind = tables::RunKind::command;
    std::string method{};
    tables::RunMeter::Blocker blocker{};
  };
  struct Spell {  // of delays that follow each other
    Mono first{}, last{};
    RowId suspect{};         // the blocker of most of the waiting, if there is such a one
    DurationNs lead_ns = 0;  // of the suspect over all other blockers
  };
  struct WaitBehind {  // of commands, for those that their sessions have sent to another service
    ServiceNum service{};
    Mono until{};
  };
  struct SlowLine {
    Mono quiet_until{};
    uint64_t slow_runs = 0;  // at the last line
  };
  struct CallerName {
    tables::CallerId id = tables::kNoCaller;
    std::string client{}, key{};
  };
  struct Service {
    explicit Service(Mono now) : meter(now) {}
    tables::RunMeter meter;
    std::map<RowId, SlowLine> lines;
    std::map<size_t, CallerName> names;  // by the place in the meter's callers
    std::optional<Delay> delay;          // the longest of the last seconds
    std::optional<Spell> spell;
    Mono samples_vain_wait_at;
  };

  Service* find(ServiceNum service);
  std::string name_of(ServiceNum service) const;
  void name_caller(Service& service, size_t place);
  std::optional<Cause> find_cause(const WaitedCall& call, const tables::RunMeter::Run* own);
  std::string cause_text(const WaitedCall& call, const Cause& cause) const;
  void note_delay(const WaitedCall& call, DurationNs wait_ns, const Cause& cause);
  void extend_spell(Service& service, const WaitedCall& call, RowId blocker);
  void slow_run(ServiceNum num, const tables::RunMeter::Run& run);
  nlohmann::json callers_json(Service& service, double total_share);
  nlohmann::json delay_json(const Service& service) const;

  NodeState& node_;
  Clients& clients_;
  NameSession name_session_;
  std::map<ServiceNum, Service> services_;
  std::map<ServiceNum, WaitBehind> waits_behind_;  // by the service whose commands wait
};

}  // namespace raftcs::server
