// sim_feed.hpp: a subscriber keeps a copy of the first table service through its change feed (T32).
//
// It borrows the session of any client, and keeps its copy and position when that client dies.
#pragma once

#include <optional>
#include <string>

#include "client/engine.hpp"
#include "sim/table_oracle.hpp"

namespace raftcs::sim {

class Cluster;

class SimFeed {
 public:
  SimFeed(Cluster& cluster, TableOracle& oracle, ChainWorld& world)
      : cluster_(cluster), oracle_(oracle), world_(world) {}

  Bytes draw_command();               // it sets the feed, or repairs a row
  void step();                        // repeats until stop()
  bool take(const client::Event& e);  // false: it does not end a call of the subscriber
  std::string unfinished();           // empty: the copy has every change, or there is no feed
  void stop();

 private:
  enum class Phase : uint8_t { listing, reading_last, reading_slots, releasing, following };
  struct Call {
    uint64_t op_id = 0;
    uint32_t client = 0;
    uint64_t life = 0;
    client::SessionHandle handle = 0;
  };

  std::optional<ServiceNum> service() const;
  bool is_waiting() const;
  void ask();
  std::string next_query() const;
  void listed(tables::In* reply);
  void read_rows(tables::In* reply);
  void read_changes(tables::In* reply);
  void set_row(std::string_view table, std::string_view key, std::string_view row);
  void check_copy();

  Cluster& cluster_;
  TableOracle& oracle_;
  ChainWorld& world_;
  Phase phase_ = Phase::listing;
  std::optional<Call> call_;
  std::set<uint64_t> operations_;  // that have not ended
  ChainState copy_;
  std::string position_;
  uint64_t number_ = 0;  // of the last transaction in the copy
  bool is_stopped_ = false;
};

}  // namespace raftcs::sim
