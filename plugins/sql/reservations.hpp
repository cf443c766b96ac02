// reservations.hpp: ranges of row ids that open transactions have reserved ("Row ids" in
// README.md).
//
// This is replicated state, in the file "reserved-ids" (docs/internals/storage-format.md). The
// database is not touched, so a range that no other writer had to skip leaves no gap. Losing a
// range is safe, and costs a conflict at worst.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs_plugin.hpp"

namespace sql {

struct Reservation {
  static constexpr int64_t kMoved = -1;
  static constexpr size_t kTableBytesMax = 256;

  std::string owner;  // the connection's name
  std::string table;  // as the schema spells it
  int64_t first = 0, last = 0;
  int64_t last_change = kMoved;  // of the database, if the range begins where the owner asked
  int64_t until_ns = 0;
  uint64_t session = 0;  // 0: reserved under an earlier behaviour version

  bool contains(int64_t id, int64_t count) const { return id >= first && id <= last - count + 1; }
};

class Reservations {
 public:
  static constexpr int64_t kLeaseNs = 600'000'000'000;

  Reservations() = default;
  explicit Reservations(raftcs_sm::Files files);

  const std::vector<Reservation>& all() const { return all_; }  // the oldest is the first
  void add(Reservation range);
  void release(std::string_view owner);  // ends its leases; expire() removes the ranges
  void release_all_of(uint64_t session);
  void expire(int64_t now_ns);
  void store(raftcs_sm::Files files);

 private:
  std::vector<Reservation> all_;
  bool is_stored_ = true;
};

}  // namespace sql
