// sim_bounds.cpp: draws small values for the internal limits that have no setting.
//
// Each limit has its default in most seeds. In one seed of six it is so small that it is reached
// all the time. The limits are drawn independently, and the profile lists the small ones.
#include "sim/sim_cluster.hpp"

namespace raftcs::sim {
namespace {

constexpr double kSmall = 0.16;
constexpr size_t kFirstFields = 23;  // the others came later, and are drawn last

template <auto Part, auto Field>
BoundField bound(const char* name, uint64_t least, uint64_t most) {
  return {name, [](const Profile& p) -> uint64_t { return p.*Part.*Field; },
          [](Profile* p, uint64_t value) {
            auto& field = p->*Part.*Field;
            field = static_cast<std::remove_reference_t<decltype(field)>>(value);
          },
          least, most};
}

template <auto Field>
constexpr auto node = bound<&Profile::bounds, Field>;
template <auto Field>
constexpr auto lane = bound<&Profile::lane_bounds, Field>;
template <auto Field>
constexpr auto files = bound<&Profile::storage_bounds, Field>;

}  // namespace

const std::vector<BoundField>& bound_fields() {
  using server::Bounds;
  using server::LaneBounds;
  static const std::vector<BoundField> fields = {
      node<&Bounds::inflight_bytes_max>("unanswered_bytes", 1, 2'000),
      node<&Bounds::trailing_bytes>("trailing_bytes", 1, 2'000),
      node<&Bounds::pipelined_batches>("pipelined_batches", 1, 6),
      node<&Bounds::peer_frame_bytes>("peer_frame_bytes", 1, 2'000),
      node<&Bounds::return_lag_max>("return_lag", 5, 50),
      node<&Bounds::late_checks>("late_checks", 0, 3),
      node<&Bounds::continues_max>("continues_max", 1, 2),
      node<&Bounds::creates_max>("creates_max", 1, 2),
      node<&Bounds::push_window>("push_window", 1, 4),
      node<&Bounds::push_window_bytes>("push_window_bytes", 1, 500),
      node<&Bounds::presence_max>("presence_max", 1, 2),
      node<&Bounds::many_sessions>("many_sessions", 1, 4),
      lane<&LaneBounds::merged_bytes>("merged_bytes", 1, 500),
      lane<&LaneBounds::push_fetch_count>("push_fetch_count", 1, 4),
      lane<&LaneBounds::push_fetch_bytes>("push_fetch_bytes", 1, 500),
      lane<&LaneBounds::silent_max>("silent_max", 1, 2),
      lane<&LaneBounds::past_hashes>("past_hashes", 2, 100),
      lane<&LaneBounds::mark_every>("mark_every", 1, 60),
      lane<&LaneBounds::marks>("marks", 1, 10),
      files<&storage::Bounds::prepare_bytes>("prepare_bytes", 512, 8'192),
      files<&storage::Bounds::sync_every_bytes>("sync_every_bytes", 1, 2'000),
      files<&storage::Bounds::sending_max>("sending_max", 1, 2),
      // Not 0, or a transfer that takes longer than the next snapshot would never finish.
      files<&storage::Bounds::idle_publications>("idle_publications", 1, 3),
      files<&storage::Bounds::history_entries>("history_entries", 1, 300),
      node<&Bounds::gather_min>("gather_min", 1, 4),
      node<&Bounds::gather_max>("gather_max", 1, 20),
      node<&Bounds::gather_ns>("gather_ns", 0, 100 * kNsPerMs),
      node<&Bounds::gather_pause>("gather_pause", 0, 4),
      node<&Bounds::apart_work_bytes>("apart_work", 1, 5'000),
      node<&Bounds::changed_bytes>("changed_bytes", 1, 100'000),
      lane<&LaneBounds::measured_bytes>("measured_bytes", 1, 16),
      node<&Bounds::replied_wait_ns>("replied_wait_ns", 0, 400 * kNsPerMs),
      node<&Bounds::held_bytes>("held_bytes", 1, 2'000),
      node<&Bounds::waiting_work_bytes>("waiting_work", 1, 2'000),
      node<&Bounds::log_memory_bytes>("log_memory_bytes", 0, 2'000),
      node<&Bounds::apply_window_bytes>("apply_window", 200, 4'000),
      node<&Bounds::directory_window_bytes>("directory_window", 4'000, 100'000),
      node<&Bounds::absent_entries>("absent_entries", 1, 200),
      node<&Bounds::backlog_memory_bytes>("backlog_memory", 1, 2'000),
      node<&Bounds::small_snapshot_bytes>("small_snapshot", 0, 4'000),
      node<&Bounds::proposal_budget_bytes_min>("proposal_budget", 1, 2'000),
  };
  return fields;
}

// Uses its own generator, so that the other random choices of a seed do not change.
void draw_bounds(Profile* p) {
  Prng r(p->seed * 5113 + 41);
  const std::vector<BoundField>& fields = bound_fields();
  const auto draw = [&](size_t from, size_t to) {
    for (size_t i = from; i < to; ++i)
      if (r.chance(kSmall)) fields[i].set(p, r.between(fields[i].least, fields[i].most));
  };
  draw(0, kFirstFields);
  if (r.chance(kSmall)) p->pushes_max = r.between(2, 12);
  p->quiet_work = r.chance(0.5);
  if (r.chance(kSmall)) p->batch_commands = static_cast<uint32_t>(r.between(1, 6));
  draw(kFirstFields, fields.size());
}

}  // namespace raftcs::sim
