// upkeep.cpp: dispatches node events to the components.
#include "server/upkeep/upkeep.hpp"

#include <algorithm>

#include "base/earliest.hpp"

namespace raftcs::server {

Upkeep::Wishes Upkeep::tick(Mono now) {
  Wishes wishes;
  if (now >= comparison.next()) comparison.tick(now);
  if (now >= scrubbing.next()) wishes.snapshot = scrubbing.tick(now);
  if (now >= stalls.next()) wishes.lane_stands = stalls.tick(now);
  if (now >= disk_space.next()) disk_space.tick(now);
  if (now >= memory.next()) memory.tick(now);
  if (now >= backups.next()) backups.tick(now);
  if (now >= snapshots.again_at()) {  // retry even if nothing was applied
    snapshots.forget_again();
    wishes.snapshot = true;
  }
  return wishes;
}

Mono Upkeep::next() const {
  return earliest(comparison.next(), scrubbing.next(), snapshots.again_at(), disk_space.next(),
                  memory.next(), stalls.next(), throttle.next(), backups.next());
}

}  // namespace raftcs::server
