// services.hpp: one table of jobs, with declared indexes, with hand-written ones, and without any.
#pragma once

#include <raftcs_table_service.hpp>

namespace bench {

struct Job {
  std::string name;
  int64_t state = 0, due = 0;
  RAFTCS_FIELDS(name, state, due)
};

// Another due time changes the entries of both indexes.
inline Job job_of(int64_t id, int64_t due) {
  return {std::to_string(due).append("-").append(std::to_string(id)), due % 4, due};
}

struct NoIndex {
  raftcs::Table<int64_t, Job> jobs;
  RAFTCS_TABLES(jobs)

  void store(int64_t id, const Job& job) { jobs.put(id, job); }
};

struct OneIndex : NoIndex {
  raftcs::TableIndex<&OneIndex::jobs, "state", "due"> by_state;
  RAFTCS_TABLES(jobs, by_state)
};

struct TwoIndexes : OneIndex {
  raftcs::UniqueTableIndex<&TwoIndexes::jobs, "name"> by_name;
  RAFTCS_TABLES(jobs, by_state, by_name)
};

struct TwoByHand : NoIndex {
  raftcs::Table<std::tuple<int64_t, int64_t, int64_t>, bool> by_state;
  raftcs::Table<std::string, int64_t> by_name;
  RAFTCS_TABLES(jobs, by_state, by_name)

  void store(int64_t id, const Job& job) {
    const std::optional<Job> old = std::as_const(jobs).get(id);
    if (!old || old->name != job.name) {
      if (by_name.contains(job.name)) throw raftcs::Refused(1, "the name is taken");
      if (old) by_name.erase(old->name);
      by_name.put(job.name, id);
    }
    if (!old || old->state != job.state || old->due != job.due) {
      if (old) by_state.erase({old->state, old->due, id});
      by_state.put({job.state, job.due, id}, true);
    }
    jobs.put(id, job);
  }
};

template <class Tables>
struct Jobs : Tables {
  static constexpr raftcs::ServiceInfo kService{.id = "org.bench.jobs"};

  void put(raftcs::Context&, int64_t id, const Job& job) { this->store(id, job); }
  // The due times are scattered, so that a build does not merely append entries.
  void fill(raftcs::Context&, int64_t first, int64_t end) {
    for (int64_t id = first; id < end; ++id)
      this->store(id, job_of(id, id * 1'327'217'885 % INT32_MAX));
  }
  Job get(int64_t id) const { return this->jobs.get(id).value_or(Job{}); }

  static constexpr std::tuple kMethods{raftcs::Method<&Jobs::put>("put", "id", "job"),
                                       raftcs::Method<&Jobs::fill>("fill", "first", "end"),
                                       raftcs::Method<&Jobs::get>("get", "id")};
};

}  // namespace bench
