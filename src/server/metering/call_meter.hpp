// call_meter.hpp: counts and times calls by service and method, and logs the slow ones.
//
// A client can send any name, and the HTTP port is public. So a method gets its own row only when
// the service declares it and has run it, and the rows are limited. All other calls share a row
// without a name. The calls of tools reach no method, so they count only for the node.
//
// Threads: none.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/admission/admission.hpp"
#include "server/admission/overload.hpp"
#include "server/core/node_state.hpp"
#include "server/core/usage_facts.hpp"
#include "server/metering/failing_calls.hpp"
#include "server/metering/pending_calls.hpp"
#include "server/metering/worker_usage.hpp"

namespace raftcs::server {

struct CallEnding {
  bool is_query = false;
  CallOutcome outcome = CallOutcome::failed;
  int32_t app_code = 0;
  bool has_run = false;            // the service's code has replied, or has failed
  bool has_other_warning = false;  // the cause is a full quota or an import, not the code
  bool is_shed = false;
  bool operator==(const CallEnding&) const = default;

  static CallEnding replied(bool query, int32_t code) {
    return {query, code == 0 ? CallOutcome::ok : CallOutcome::refused, code, true};
  }
};

class CallMeter {
 public:
  CallMeter(NodeState& node, WorkerUsage& usage) : node_(node), usage_(usage) {}

  // Equal calls in a row are counted together. flush() must follow before the time changes.
  void ended(const AdmittedCall& call, const CallEnding& ending, Admission::Asker caller,
             uint64_t times = 1) {
    if (count_ == 0 || call != call_ || ending != ending_) {
      flush();
      call_ = call;
      ending_ = ending;
      caller_ = caller;
    }
    count_ += times;
  }
  void flush();
  void abandoned(const AdmittedCall& call, SessionNum session);  // which has ended
  // The results of live queries are no replies, but their failures count for health.
  bool wants_live_result(bool has_failed) const { return has_failed || !failing_.empty(); }
  void live_query_ran(ServiceNum service, const std::string& method, bool has_failed);
  // Notes a sign of overload. `count` calls are known to have failed for it.
  void were_late(ServiceNum service, uint64_t count) {
    node_.counters.calls_shed += count;
    overload_.call_was_late(service, node_.now);
  }
  // The server cannot see whether a call that it refuses shortly before its deadline then fails.
  void was_refused(Verdict verdict, ServiceNum service, Deadline deadline) {
    if (verdict != Verdict::rate && deadline.is_set() &&
        deadline.at - deadline.since < 4 * kReplyMarginNs)
      were_late(service, 0);
  }

  std::vector<MethodFacts> facts(ServiceNum service) const;

  // Sets or clears the warnings about calls. `code_of` identifies a service's running code.
  void update_health(const std::function<std::string(ServiceNum)>& code_of);
  bool is_overloaded(ServiceNum service) const {
    return std::ranges::count(overloaded_, service) > 0;
  }
  Mono next() const { return std::min(failing_.next(), overload_.next()); }

 private:
  struct Row {
    CallCounts calls{};
    Mono quiet_until{};     // no slow call is logged before this
    uint64_t unlogged = 0;  // slow calls since the last line
  };
  using Rows = std::map<std::string, Row, std::less<>>;
  struct Service {
    std::string type{};
    bool has_tables = false;
    std::array<Rows, 2> rows{};  // of commands and of queries
  };

  const rsm::ServiceInfo* info_of(ServiceNum num) const;
  Service* find_service();
  bool is_declared(const Service& service) const;
  bool deserves_row(const Service& service) const;
  void track_failures(const std::string& method, uint64_t count);
  WaitedCall waited_call(std::string_view method) const;
  void log_slow(const std::string& method, Row* row, uint64_t count);

  NodeState& node_;
  WorkerUsage& usage_;
  std::map<ServiceNum, Service> services_;
  size_t named_rows_ = 0;  // of all services
  FailingCalls failing_;
  Overload overload_;
  std::vector<ServiceNum> overloaded_;  // as in the warning
  AdmittedCall call_;
  CallEnding ending_;
  Admission::Asker caller_ = 0;  // of the first of those calls
  uint64_t count_ = 0;
};

}  // namespace raftcs::server
