// jobs.hpp: the service of test_jobs.py, in the version JOBS_VERSION.
#pragma once

#include <raftcs_table_service.hpp>

struct Job {
  std::string name, state;
  int64_t due = 0;
  std::optional<std::string> owner;
  bool urgent = false;
  RAFTCS_FIELDS(name, state, due, owner, urgent)
};

struct Jobs {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.jobs"};
  raftcs::Table<int64_t, Job> jobs;

  void put(raftcs::Context&, int64_t id, const std::string& name, const std::string& state,
           int64_t due, const std::optional<std::string>& owner, bool is_urgent) {
    jobs.put(id, {name, state, due, owner, is_urgent});
  }
  void remove(raftcs::Context&, int64_t id) { jobs.erase(id); }
  int64_t whoami(const raftcs::Context& ctx) const { return static_cast<int64_t>(ctx.session); }

  static constexpr std::tuple kFirstMethods{
      raftcs::Method<&Jobs::put>("put", "id", "name", "state", "due", "owner", "urgent"),
      raftcs::Method<&Jobs::remove>("remove", "id"), raftcs::Method<&Jobs::whoami>("whoami")};

#if JOBS_VERSION == 1
  RAFTCS_TABLES(jobs)
  static constexpr auto kMethods = kFirstMethods;
#else
  raftcs::UniqueTableIndex<&Jobs::jobs, "name"> by_name;
  raftcs::TableIndex<&Jobs::jobs, "state", "due"> by_state;
  raftcs::UniqueTableIndex<&Jobs::jobs, "owner"> by_owner;
  raftcs::TableIndex<&Jobs::jobs, "urgent", "$key"> by_urgent;
  RAFTCS_TABLES(jobs, by_name, by_state, by_owner, by_urgent)

  using Ids = std::vector<int64_t>;
  static Ids ids_of(const auto& scan) {
    Ids ids;
    for (const auto& [id, job] : scan) ids.push_back(id);
    return ids;
  }

  int64_t find(const std::string& name) const {
    if (const auto found = by_name.get(name)) return found->first;
    throw raftcs::Refused(1, "no such job");
  }
  Ids owned(const std::optional<std::string>& owner) const {
    return ids_of(by_owner.scan().prefix(owner));
  }
  Ids urgent() const { return ids_of(by_urgent.scan().prefix(true)); }
  std::vector<std::string> next_up(int64_t count) const {
    std::vector<std::string> names;
    for (const auto& [id, job] : by_state.scan().prefix("ready")) {
      if (count-- <= 0) break;
      names.push_back(job.name);
    }
    return names;
  }
  Ids between(const std::string& state, int64_t low, int64_t high, bool reverse) const {
    const auto scan = by_state.scan().from(state, low).until(state, high);
    return ids_of(reverse ? scan.reversed() : scan);
  }
  int64_t postpone(raftcs::Context&, int64_t delay) {
    int64_t count = 0;
    for (const auto& [id, job] : by_state.scan().prefix("ready")) {
      jobs.at(id).due += delay;
      ++count;
    }
    return count;
  }
  void swap(raftcs::Context&, int64_t first, int64_t second) {
    std::swap(jobs.at(first).name, jobs.at(second).name);
  }
  int64_t rename(raftcs::Context&, int64_t id, const std::string& name) {
    jobs.at(id).name = name;
    ++jobs.at(by_name.get(name)->first).due;
    return jobs.at(id).due;
  }

  static constexpr auto kMethods = std::tuple_cat(
      kFirstMethods,
      std::tuple{raftcs::Method<&Jobs::find>("find", "name"),
                 raftcs::Method<&Jobs::owned>("owned", "owner"),
                 raftcs::Method<&Jobs::urgent>("urgent"),
                 raftcs::Method<&Jobs::next_up>("next_up", "count"),
                 raftcs::Method<&Jobs::between>("between", "state", "low", "high", "reverse"),
                 raftcs::Method<&Jobs::postpone>("postpone", "delay"),
                 raftcs::Method<&Jobs::swap>("swap", "first", "second"),
                 raftcs::Method<&Jobs::rename>("rename", "id", "name")});
#endif
};
