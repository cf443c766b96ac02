// comparison.hpp: compares two plugin builds on the same state and log.
#pragma once

#include <optional>

#include "replay/entry_description.hpp"

namespace raftcs::replay {

class Comparison {
 public:
  // `earlier` is the build that ran; `later` is the build that is to replace it.
  Comparison(Side& earlier, Side& later, std::string service)
      : earlier_(earlier), later_(later), service_(std::move(service)) {}

  // Returns an error if the earlier build fails, because there is then nothing to compare with.
  Status run(Source& source, Index to, const StepFn& tell, Tally* tally);

 private:
  // In-memory snapshots of both sides at the same entry.
  struct Point {
    Index index;
    std::string earlier, later;  // whole snapshots
  };
  using Difference = std::optional<Step>;

  Result<Difference> apply(const raft::Entry& entry, Tally* tally);
  Difference compare_outputs(const AppliedEntry& earlier, const AppliedEntry& later) const;
  Result<Difference> compare_snapshots(const Side::Hosted& a, const Side::Hosted& b);
  Result<Difference> compare_states(Index index);
  Status find_in_backlog(Source& source, Step* difference, const StepFn& tell);
  Difference compare_digests(const Side::Hosted& earlier, const Side::Hosted& later) const;
  Result<Point> remember(Index index);
  Status go_back(const Point& point);
  Result<Difference> find_first(const Source& source, Point from, Index to, const Step& found);
  // Replays both sides from `from`. Compares the outputs of each entry, and the final states.
  Result<Difference> run_to(const Source& source, const Point& from, Index to);
  void report_context(const Source& source, const Step& difference, const StepFn& tell);
  std::vector<std::string> shared_services() const;

  Side& earlier_;
  Side& later_;
  const std::string service_;
  rsm::ApplyOutput earlier_out_, later_out_;
};

}  // namespace raftcs::replay
