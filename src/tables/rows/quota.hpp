// quota.hpp: decides on the leader whether a transaction fits the memory quota of all tables.
//
// Each service's evaluator has an account in one ledger. The account holds the service's applied
// data, the growth of its proposals, and a reservation for its running batch. A deletion makes room
// only once it is applied, because the log may still ignore it. No I/O, clock or thread.
//
// An import may fill the whole quota, and keeps its rows if it stops there. So the other services
// may exceed the quota by what unfinished imports hold, up to the room that updates have anyway.
//
// Idempotency keys get half of the quota even if the tables are full. An import may reach any such
// state, or a service's own export would not fit. Its keys are rows, but count as other keys do.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "rsm/table_quota.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

// The default quota if the smallest member may use this much memory.
uint64_t automatic_quota_bytes(uint64_t memory_limit_bytes, rsm::QuotaShare share);

class QuotaLedger {
 public:
  explicit QuotaLedger(uint64_t headroom_bytes_min = 1 << 20)
      : headroom_bytes_min_(headroom_bytes_min) {}
  void set_quota(uint64_t bytes) { quota_bytes_ = bytes; }  // kNoQuota: nothing is refused
  // Idempotency keys take from the room, but not from what lies beyond it. Users cannot delete
  // them, so they must not keep a full service from recovering.
  void set_key_bytes(uint64_t bytes) { key_bytes_ = bytes; }
  // Those beyond half of the quota count as other rows do.
  uint64_t imported_key_bytes() const { return std::min(imported_key_bytes_, quota_bytes_ / 2); }
  // What imported keys hold beyond the quota. New keys must get that much less.
  uint64_t imported_key_excess_bytes() const {
    return std::min(imported_key_bytes(), held_bytes_ - std::min(held_bytes_, quota_bytes_));
  }

 private:
  friend class QuotaAccount;

  uint64_t room_bytes(uint64_t extra_bytes) const;
  uint64_t room_beyond(uint64_t extra_bytes) const;
  uint64_t import_room_bytes(uint64_t key_growth_bytes) const;
  uint64_t headroom_bytes() const;  // the room, and what start hooks may add beyond it

  const uint64_t headroom_bytes_min_;
  uint64_t quota_bytes_ = kNoQuota;
  uint64_t held_bytes_ = 0;       // by all accounts
  uint64_t importing_bytes_ = 0;  // the part of those that unfinished imports hold
  uint64_t key_bytes_ = 0;
  uint64_t imported_key_bytes_ = 0;  // a part of `held_bytes_`
  uint64_t accounts_ = 0;
};

class QuotaAccount {
 public:
  explicit QuotaAccount(QuotaLedger& ledger);  // which must outlive the account
  ~QuotaAccount();
  QuotaAccount(const QuotaAccount&) = delete;
  QuotaAccount& operator=(const QuotaAccount&) = delete;

  void set_applied(uint64_t data_bytes);
  void set_imported_keys(uint64_t data_bytes);  // a part of the applied data
  void set_importing(bool is_importing);
  bool is_importing() const { return is_importing_; }

  Allowance begin_batch();
  void end_batch();  // after its results are proposed or discarded

  // Whether the result may be proposed now. A failure always may, so that a task can be retried.
  bool admits(const CallResult& result) const;
  // For a piece of an import, of whose growth this much is for idempotency keys.
  bool admits_load(const CallResult& result, uint64_t key_growth_bytes) const;
  // For a call that adds no table row, such as one that claims a job in order to finish it.
  bool admits_update(const CallResult& result) const;
  // Start hooks get still more room, so that a new client can still connect and delete rows.
  bool admits_start_hook(const CallResult& result) const;
  bool is_beyond_headroom() const { return ledger_.headroom_bytes() == 0; }
  void proposed(const CallResult& result);
  void oldest_proposal_ended();

 private:
  void set_part(uint64_t* part, uint64_t bytes);
  uint64_t held_bytes() const { return applied_bytes_ + reserved_bytes_ + proposed_bytes_; }
  uint64_t room_bytes() const;

  QuotaLedger& ledger_;
  bool is_importing_ = false;
  uint64_t applied_bytes_ = 0;
  uint64_t imported_key_bytes_ = 0;
  uint64_t reserved_bytes_ = 0;
  uint64_t proposed_bytes_ = 0;     // the sum of `proposals_`
  std::deque<uint64_t> proposals_;  // the growth of each, oldest first
};

}  // namespace raftcs::tables
