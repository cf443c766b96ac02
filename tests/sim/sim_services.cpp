// sim_services.cpp: creates, drops and renames spare services next to the ledger, while other
// faults occur and clients use the services.
#include "raftcs.h"
#include "sim/sim_world.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kSpareNames = 6;  // few: new services get the names of old ones

std::string spare_name(uint64_t number) { return "spare-" + std::to_string(number); }

}  // namespace

void Cluster::change_services() {
  SimNode* const lead = leading_node();
  if (lead == nullptr || lead->paused_until > now_) return;
  const std::vector<std::string> spares = model_.spares();
  const auto any = [&] { return "\"" + spares[faults_.below(spares.size())] + "\""; };
  const auto fresh = [&] { return "\"" + spare_name(faults_.below(kSpareNames)) + "\""; };
  const uint64_t what = faults_.below(spares.empty() ? 4 : 10);
  if (what == 0) return ask(*lead, "level_raise", "{}");
  std::string type = what == 1 ? kSpareType : kOwnSpareType;
  if (p_.engines && what != 1) type = engine_for(faults_.below(std::size(kEngineTypes)));
  if (what < 4)
    return ask(*lead, "service_create", "{\"name\":" + fresh() + ",\"type\":\"" + type + "\"}");
  if (what < 6) {
    const std::string mode = what == 4 ? "early" : "logged";
    return ask(*lead, "service_set", "{\"name\":" + any() + ",\"replies\":\"" + mode + "\"}");
  }
  if (what < 9)
    return ask(*lead, "service_rename", "{\"name\":" + any() + ",\"to\":" + fresh() + "}");
  ask(*lead, "service_drop",
      "{\"name\":" + any() + ",\"dry_run\":" + (faults_.chance(0.3) ? "true" : "false") + "}");
}

// An operator skips a command of a slow or failing replica, at any time or just before it resumes.
void Cluster::refuse_later(ServiceNum service, DurationNs ends_in) {
  if (!faults_.chance(0.5)) return;
  const auto before = faults_.chance(0.5) ? ends_in : std::min(ends_in, 4 * p_.disk_mean_ns);
  after(ends_in - static_cast<DurationNs>(faults_.below(before + 1)), [this, service] {
    SimNode* const lead = leading_node();
    const auto open = model_.next_open(service);
    if (!faulty_ || lead == nullptr || lead->paused_until > now_ || !open) return;
    const uint64_t entry = open->second.value + (faults_.chance(0.2) ? 1 : 0);
    ask(*lead, "service_refuse",
        "{\"name\":\"" + open->first + "\",\"index\":" + std::to_string(entry) + "}");
  });
}

void Cluster::services_changed(const std::string& verb, const server::AdminResult& result) {
  hit(result.status.is_ok() ? "a change of services was done"
                            : "a change of services was refused or failed");
  note(verb + ": " + (result.status.is_ok() ? result.json : result.status.text()));
}

// Redirects some operations to a spare service, which may be dropped already or not exist yet.
void Cluster::for_spare(OpRecord* r) {
  const double share = p_.replicas ? 0.8 : p_.engines ? 0.6 : 0.2;
  if (!(p_.services || p_.replicas) || r->plugin || !rng_.chance(share)) return;
  const std::vector<std::string> spares = model_.spares();
  r->spare = spares.empty() || rng_.chance(0.2) ? spare_name(rng_.below(kSpareNames))
                                                : spares[rng_.below(spares.size())];
}

// The model compares the reply's content. This checks the outcome that the client was given.
void Cluster::spare_replied(OpRecord& r, const client::Event& e) {
  r.said.assign(e.data.data(), e.data.data() + e.data.size());
  if (r.is_query) {
    if (e.status == RAFTCS_OK && r.said.find(':') == std::string::npos)
      fail("a query of a spare was answered: " + r.said);
    return;
  }
  if (r.outcome == RAFTCS_OUTCOME_APPLIED && !model_.ran_on_spare(r.op)) {
    if (!model_.was_given_to_spare(r.op)) fail("a command that no spare has was acknowledged");
    hit("a reply left before the log had it");
  }
  hit(e.status == RAFTCS_OK ? "a spare answered" : "a spare was not there");
}

void Cluster::check_spares() {
  for (const OpRecord& r : records_) {
    if (r.spare.empty() || r.is_query) continue;
    if (r.outcome == RAFTCS_OUTCOME_NOT_APPLIED && model_.ran_on_spare(r.op))
      fail("a command of a spare that was reported as not applied was applied");
    if (r.outcome == RAFTCS_OUTCOME_APPLIED && model_.was_given_to_spare(r.op) &&
        model_.spare_said(r.op) != r.said)
      fail("a spare's client has the reply '" + r.said + "', and the log has not");
  }
}

}  // namespace raftcs::sim
