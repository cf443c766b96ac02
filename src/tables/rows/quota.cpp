// quota.cpp: see quota.hpp.
#include "tables/rows/quota.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::tables {
namespace {

// For the log, requests in flight, workers and other services.
constexpr uint64_t kNodeReserveBytes = 512 << 20;

// Running batches reserve little, so that a slow method cannot take the room of other services.
constexpr uint64_t kReservedBytesMax = 4 << 20;
constexpr uint64_t kRoomPerReservedByte = 4;

constexpr uint64_t kQuotaPerUpdateByte = 16, kQuotaPerHeadroomByte = 8;

}  // namespace

// A store takes up to twice its data, and the rest is for the rows that pins keep.
uint64_t automatic_quota_bytes(uint64_t memory_limit_bytes, rsm::QuotaShare share) {
  const uint64_t reserve_bytes = std::min(kNodeReserveBytes, memory_limit_bytes / 2);
  return (memory_limit_bytes - reserve_bytes) / (share == rsm::QuotaShare::third ? 3 : 5);
}

uint64_t QuotaLedger::room_bytes(uint64_t extra_bytes) const {
  const uint64_t bytes = room_beyond(extra_bytes);
  return bytes - std::min(bytes, key_bytes_ + imported_key_bytes());
}

// The tables must fit into the quota, and together with all keys into one and a half times that.
uint64_t QuotaLedger::import_room_bytes(uint64_t key_growth_bytes) const {
  const uint64_t key_room_bytes = quota_bytes_ / 2 - imported_key_bytes();
  return std::min(room_beyond(std::min(key_growth_bytes, key_room_bytes)),
                  room_bytes(quota_bytes_ / 2));
}

uint64_t QuotaLedger::headroom_bytes() const {
  return room_beyond(std::max(headroom_bytes_min_, quota_bytes_ / kQuotaPerHeadroomByte));
}

uint64_t QuotaLedger::room_beyond(uint64_t extra_bytes) const {
  const uint64_t limit_bytes = quota_bytes_ + std::min(extra_bytes, kNoQuota - quota_bytes_);
  const uint64_t table_bytes = held_bytes_ - std::min(held_bytes_, imported_key_bytes());
  return limit_bytes - std::min(limit_bytes, table_bytes);
}

QuotaAccount::QuotaAccount(QuotaLedger& ledger) : ledger_(ledger) { ++ledger_.accounts_; }

QuotaAccount::~QuotaAccount() {
  set_importing(false);
  set_imported_keys(0);
  ledger_.held_bytes_ -= held_bytes();
  --ledger_.accounts_;
}

void QuotaAccount::set_part(uint64_t* part, uint64_t bytes) {
  RCS_CHECK(*part <= ledger_.held_bytes_);
  ledger_.held_bytes_ = ledger_.held_bytes_ - *part + bytes;
  if (is_importing_) ledger_.importing_bytes_ = ledger_.importing_bytes_ - *part + bytes;
  *part = bytes;
}

void QuotaAccount::set_importing(bool is_importing) {
  if (is_importing_) ledger_.importing_bytes_ -= held_bytes();
  is_importing_ = is_importing;
  if (is_importing_) ledger_.importing_bytes_ += held_bytes();
}

uint64_t QuotaAccount::room_bytes() const {
  if (is_importing_) return ledger_.import_room_bytes(0);
  if (ledger_.importing_bytes_ == 0) return ledger_.room_bytes(0);
  return std::min(ledger_.room_bytes(ledger_.importing_bytes_),
                  ledger_.room_beyond(ledger_.quota_bytes_ / kQuotaPerUpdateByte));
}

void QuotaAccount::set_imported_keys(uint64_t data_bytes) {
  ledger_.imported_key_bytes_ = ledger_.imported_key_bytes_ - imported_key_bytes_ + data_bytes;
  imported_key_bytes_ = data_bytes;
}

void QuotaAccount::set_applied(uint64_t data_bytes) { set_part(&applied_bytes_, data_bytes); }

Allowance QuotaAccount::begin_batch() {
  RCS_CHECK(reserved_bytes_ == 0);
  const uint64_t free_bytes = room_bytes();
  const uint64_t share_bytes = free_bytes / (kRoomPerReservedByte * ledger_.accounts_);
  set_part(&reserved_bytes_, std::min(share_bytes, kReservedBytesMax));
  return {.room_bytes = free_bytes, .reserved_bytes = reserved_bytes_};
}

void QuotaAccount::end_batch() { set_part(&reserved_bytes_, 0); }

bool QuotaAccount::admits(const CallResult& result) const {
  return result.has_failed || result.growth_bytes <= reserved_bytes_ + room_bytes();
}

bool QuotaAccount::admits_load(const CallResult& result, uint64_t key_growth_bytes) const {
  return result.growth_bytes <= ledger_.import_room_bytes(key_growth_bytes);
}

bool QuotaAccount::admits_update(const CallResult& result) const {
  return result.growth_bytes <=
         reserved_bytes_ + ledger_.room_beyond(ledger_.quota_bytes_ / kQuotaPerUpdateByte);
}

bool QuotaAccount::admits_start_hook(const CallResult& result) const {
  return admits(result) || result.growth_bytes <= ledger_.headroom_bytes();
}

void QuotaAccount::proposed(const CallResult& result) {
  set_part(&reserved_bytes_, reserved_bytes_ - std::min(reserved_bytes_, result.growth_bytes));
  proposals_.push_back(RCS_MUTANT("T13") ? 0 : result.growth_bytes);
  set_part(&proposed_bytes_, proposed_bytes_ + proposals_.back());
}

void QuotaAccount::oldest_proposal_ended() {
  RCS_CHECK(!proposals_.empty());
  if (proposals_.empty()) return;
  set_part(&proposed_bytes_, proposed_bytes_ - proposals_.front());
  proposals_.pop_front();
}

}  // namespace raftcs::tables
