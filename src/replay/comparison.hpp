// comparison.hpp: compares two plugin builds on the same state and log.
#pragma once

#include <optional>

#include "replay/entry_description.hpp"

namespace raftcs::replay {

class Comparison {
 public:
  // `earlier` is what ran, `later` what is to take its place.
  Comparison(Side& earlier, Side& later, std::string service)
      : earlier_(earlier), later_(later), service_(std::move(service)) {}

  // Not OK: the earlier file cannot go on, so there is nothing to compare with.
  Status run(Source& source, Index to, const StepFn& tell, Tally* tally);

 private:
  // Both at the same entry, in memory.
  struct Point {
    Index index;
    std::string earlier, later;  // whole snapshots
  };
  using Difference = std::optional<Step>;

  Result<Difference> apply(const raft::Entry& entry, Tally* tally);
  Difference compare_outputs(const Told& earlier, const Told& later) const;
  Result<Difference> compare_states(Index index);
  Status find_in_work(Source& source, Step* difference, const StepFn& tell);
  Difference compare_digests(const Side::Hosted& earlier, const Side::Hosted& later) const;
  Result<Point> remember(Index index);
  Status go_back(const Point& point);
  Result<Difference> find_first(const Source& source, Point from, Index to, const Step& found);
  // Both from that point on, each entry compared, and the states at the end.
  Result<Difference> run_to(const Source& source, const Point& from, Index to);
  void tell_context(const Source& source, const Step& difference, const StepFn& tell);
  std::vector<std::string> shared_services() const;

  Side& earlier_;
  Side& later_;
  const std::string service_;
  rsm::ApplyOutput earlier_out_, later_out_;
};

}  // namespace raftcs::replay
