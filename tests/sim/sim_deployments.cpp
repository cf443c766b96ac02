// sim_deployments.cpp: the operator who deploys code, and the members' files and copies of it.
#include "sim/sim_world.hpp"
#include "tables/deploy/declarations.hpp"

namespace raftcs::sim {

// A machine that has had no deployment starts from the first image.
SimTables::Machine& SimTables::machine_of(const SimNode& n) {
  Machine& machine = machines_[n.id];
  if (std::exchange(machine.incarnation, n.incarnation) != n.incarnation) machine.copies.clear();
  return machine;
}

std::shared_ptr<tables::Code> SimTables::build(const SimNode& n, size_t release) {
  std::shared_ptr<tables::Code> code = make_chain_code(world_, releases_.at(release));
  code->digest = "release-" + std::to_string(release) + ".";
  if (packaging_ == Packaging::own_builds) code->digest += to_string(n.id);
  code->is_identified = packaging_ != Packaging::several_files;
  code->is_embedded = packaging_ == Packaging::embedded;
  return code;
}

void SimTables::report_code(SimNode& n, ServiceNum service, const server::CodeEvent& event) {
  cluster_.report(n, &hosts_[n.id].services[service].told, [this, &n, service, event] {
    n.node->table_done({service, event}, n.clock.local(cluster_.now_));
  });
}

void SimTables::load_code(SimNode& n, ServiceNum service) {
  server::CodeLoaded loaded;
  if (const std::optional<size_t> release = machine_of(n).release) {
    loaded.code = build(n, *release);
  } else {
    cluster_.hit("a table service's code did not load");
    loaded.status = {RAFTCS_ERR_PLUGIN_LOAD, "the simulated file is corrupt"};
  }
  if (cluster_.p_.slow_starts) {
    Mono& told = hosts_[n.id].services[service].told;
    told = std::max(told, cluster_.priorities_.code_loads_at(n));
  }
  report_code(n, service, loaded);
}

// Nothing that has ever been deployed can make it refused or held.
bool SimTables::is_surely_usable(size_t release) const {
  return !world_.has_jobs && !cluster_.p_.field_drops &&
         std::ranges::all_of(releases_, [&](const ChainVersion& other) {
           return other.purge == releases_.at(release).purge;
         });
}

void SimTables::keep_code(SimNode& n, ServiceNum service, const server::KeepCode& request) {
  server::KeepCode& copy = machine_of(n).copies[service];
  server::CodeKept done{.token = request.token};
  if (!request.wants_copy) return report_code(n, service, done);
  if (world_.random.chance(world_.start_failure_chance)) {
    done.status = {RAFTCS_ERR_IO, "the simulated copy has failed"};
  } else if (request.code != nullptr) {
    if (request.number > copy.number) copy = request;
  } else if (copy.digest == request.digest) {
    const std::optional<size_t> file = machine_of(n).release;
    if (file && is_surely_usable(*file) && !hosts_[n.id].has_new_file &&
        !request.is_restored)  // T27
      cluster_.fail("a member that started with a usable file loaded its copy of the active code");
    cluster_.hit("a member ran its copy of the active code");
    done.code = copy.code;
  } else {
    done.status = {RAFTCS_ERR_NOT_FOUND, "there is no simulated copy"};
  }
  report_code(n, service, done);
}

void SimTables::install(SimNode& n, std::optional<size_t> release) {
  if (std::exchange(machine_of(n).release, release) != release && release)
    oracle_.deployed(build(n, *release)->digest);
  if (!n.up) return;
  hosts_[n.id].has_new_file = true;
  for (const auto& [service, hosted] : hosts_[n.id].services) {
    cluster_.hit("a table service got other code");
    report_code(n, service, server::CodeLoading{});
    load_code(n, service);
  }
}

// A rollout of a new or an earlier release reaches some members, and is continued or abandoned.
void SimTables::roll_out(SimNode& n) {
  Prng& random = world_.random;
  if (random.chance(0.15)) return install(n, std::nullopt);
  if (random.chance(0.4)) {
    wanted_ = releases_.size();
    releases_.push_back({.has_hooks = cluster_.p_.hooks && random.chance(0.85),
                         .has_extra_field = random.chance(0.5),
                         .purge = random.chance(0.2) ? Purge::reordered : Purge::first,
                         .indexes = draw_indexes(),
                         .has_task = wanted_ % 2 == 0,
                         .has_periodic_task = wanted_ % 3 != 0});
  } else if (random.chance(0.4)) {
    wanted_ = random.between(0, releases_.size() - 1);
  }
  install(n, wanted_);
  for (const auto& [id, machine] : machines_)
    if (id != n.id && random.chance(0.4)) install(cluster_.node(id), wanted_);
  SimNode* const leader = cluster_.serving_leader();
  if (leader == nullptr || !random.chance(0.3)) return;
  const size_t release = machine_of(*leader).release.value_or(wanted_);
  const std::shared_ptr<tables::Code> code = build(*leader, release);
  const bool accepts_declarations = packaging_ != Packaging::one_file && release % 2 == 1;
  const std::string digest =
      accepts_declarations ? tables::declarations_id(code->definition) : code->digest;
  oracle_.accepted(digest);
  cluster_.ask(*leader, "deployment_accept",
               R"({"name":")" + chain_name(0) + R"(","digest":")" + digest + "\"}");
}

// Whatever has happened, the same file on every member must become active by itself. Forgotten and
// new members have the first release already, so they do not vote for it.
void SimTables::deploy_everywhere() {
  if (!cluster_.p_.code_changes || cluster_.p_.tables == 0) return;
  wanted_ = is_surely_usable(0) && packaging_ != Packaging::own_builds ? 0 : releases_.size();
  const bool has_indexes = world_.has_jobs && cluster_.p_.quota_bytes == 0;  // that cannot fail
  releases_.push_back({.has_hooks = cluster_.p_.hooks,
                       .has_extra_field = !cluster_.p_.field_drops,
                       .indexes = {.by_due = has_indexes, .by_rank = has_indexes},
                       .has_task = true});
  for (const auto& n : cluster_.nodes_) install(*n, wanted_);
}

void SimTables::deploy_hooks() {
  releases_.push_back(releases_.at(wanted_));
  releases_.back().has_hooks = true;
  wanted_ = releases_.size() - 1;
  for (const auto& n : cluster_.nodes_) install(*n, wanted_);
}

size_t SimTables::add_periodic_release() {
  releases_.push_back(releases_.at(wanted_));
  releases_.back().has_periodic_task = true;
  return releases_.size() - 1;
}

size_t SimTables::deploy(size_t release) {
  for (const auto& n : cluster_.nodes_) install(*n, release);
  return std::exchange(wanted_, release);
}

// A frozen node reports no file, and the others may be no majority of changed files. The operator
// then accepts the code, as for a hotfix.
void SimTables::accept_without_frozen_nodes() {
  if (!cluster_.anybody_frozen() || cluster_.now_ < next_accept_at_) return;
  const std::string prefix = "release-" + std::to_string(wanted_) + ".";
  for (const auto& [service, name] : cluster_.model_.table_services()) {
    const std::string active = oracle_.active_code(service);
    SimNode* const leader = cluster_.serving_leader();
    if (active.empty() || active.starts_with(prefix) || leader == nullptr) continue;
    next_accept_at_ = cluster_.now_ + kNsPerSecond;
    const std::string digest = build(*leader, wanted_)->digest;
    oracle_.accepted(digest);
    cluster_.ask(*leader, "deployment_accept",
                 std::string(R"({"name":")")
                     .append(name)
                     .append(R"(","digest":")")
                     .append(digest)
                     .append("\"}"));
  }
}

// T16
std::string SimTables::undeployed() {
  const std::string prefix = "release-" + std::to_string(wanted_) + ".";
  for (const auto& [service, name] : cluster_.model_.table_services())
    if (const std::string active = oracle_.active_code(service);
        !active.empty() && !active.starts_with(prefix))
      return " the active code is still " + active + ";";
  return {};
}

}  // namespace raftcs::sim
