// The memory quota: how growth is measured, what a worker refuses, and what the ledger admits.
#include "tables/rows/quota.hpp"

#include "base/prng.hpp"
#include "rig.hpp"
#include "tables/rows/growth_meter.hpp"
#include "tables/rows/tasks.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

constexpr Allowance kFull{.room_bytes = 0, .reserved_bytes = 0};

void put_text(raftcs_txn_t* txn, uint64_t key, size_t bytes) {
  Rig::put(txn, V(std::to_string(key)), V(std::string(bytes, 'x')));
}

void set_timer(raftcs_txn_t* txn, const std::string& name) {
  txn->set_timer(txn, name.data(), name.size(), RAFTCS_TIMER_AFTER, 1);
}

// Returns the number of timers that have failed.
size_t run_timers(Rig* rig, const Rig::Body& body) {
  rig->now.cluster_ms += 100'000;
  size_t failed = 0;
  for (const std::string& key : due_tasks(rig->store->tree(), rig->now, 1000)) {
    if (rig->propose(body, Call::Kind::task, key).has_failed) ++failed;
  }
  rig->apply();
  return failed;
}

TEST(Quota, GrowthIsWhatTheStoreGains) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  Prng random(1);
  const auto change = [&](raftcs_txn_t* txn) {
    for (uint64_t n = random.below(6); n > 0; --n) {
      const std::string name = std::to_string(random.below(8));
      const std::string key = V(name);
      const uint64_t what = random.below(4);
      if (what == 0) put_text(txn, random.below(8), 1 + random.below(3000));
      if (what == 1) txn->erase(txn, 0, key.data(), key.size());
      if (what == 2) set_timer(txn, name);
      if (what == 3) txn->cancel_timer(txn, name.data(), name.size());
    }
  };
  for (int round = 0; round < 300; ++round) {
    const auto before = rig.store->pin();
    const CallResult result = rig.call(change);
    const uint64_t after_bytes = std::max(rig.store->data_bytes(), before->data_bytes());
    ASSERT_EQ(result.growth_bytes, after_bytes - before->data_bytes());
    ASSERT_EQ(result.growth_bytes, growth_bytes_of(result.writes, before->tree()));
  }
}

TEST(Quota, OnlyNetGrowthIsRefused) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  rig.call([](raftcs_txn_t* txn) { put_text(txn, 1, 100); });
  rig.allowance = kFull;
  const CallResult refused = rig.call([](raftcs_txn_t* txn) {
    put_text(txn, 2, 1);
    txn->push(txn, 7, "x", 1);
  });
  EXPECT_TRUE(refused.has_failed && refused.writes.empty() && refused.pushes.empty());
  const CallResult moved = rig.call([](raftcs_txn_t* txn) {
    put_text(txn, 2, 100);
    txn->erase(txn, 0, V("1").data(), 1);
  });
  EXPECT_FALSE(moved.has_failed);
  // The evaluator judges a call that adds no row.
  const CallResult updated = rig.call([](raftcs_txn_t* txn) { put_text(txn, 2, 101); });
  EXPECT_FALSE(updated.has_failed);
  EXPECT_EQ(updated.growth_bytes, 1u);
}

TEST(Quota, ABatchContinuesAfterARefusalAndEndsBeyondItsReservation) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  rig.allowance = {.room_bytes = 1000, .reserved_bytes = 300};
  const std::vector<size_t> sizes{100, 900, 100, 100, 1};
  const std::vector<CallResult> results = rig.run_batch(
      [&](raftcs_txn_t* txn) { put_text(txn, txn->index, sizes.at(txn->index)); }, sizes.size());
  ASSERT_EQ(results.size(), 4u);
  for (size_t i = 0; i < results.size(); ++i) EXPECT_EQ(results[i].has_failed, i == 1);
}

TEST(Quota, ARetriedTimerCannotSpendTheRecordOfItsFailure) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  const auto tick = [](uint64_t rows) {
    return [rows](raftcs_txn_t* txn) {
      // The first row shrinks, so that a second one adds less than the record of a failure.
      put_text(txn, 1, rows == 1 ? 20 : 1);
      if (rows == 2) put_text(txn, 2, 9);
      set_timer(txn, "tick");
    };
  };
  rig.call(tick(1));
  rig.allowance = kFull;
  for (int attempt = 0; attempt < 3; ++attempt) EXPECT_EQ(run_timers(&rig, tick(2)), 1u);
  EXPECT_EQ(run_timers(&rig, tick(1)), 0u);
}

TEST(Quota, FailingTimersStoreOnlyOneReason) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> str"}));
  rig.call([](raftcs_txn_t* txn) {
    for (int i = 0; i < 100; ++i) set_timer(txn, std::to_string(i));
  });
  rig.allowance = kFull;
  const uint64_t before_bytes = rig.store->data_bytes();
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_EQ(run_timers(&rig, [](raftcs_txn_t* txn) { put_text(txn, 1, 100); }), 100u);
    EXPECT_LT(rig.store->data_bytes() - before_bytes, 1000u);
    EXPECT_TRUE(has(first_failure(rig.store->tree()), kOverQuotaReason));
  }
}

TEST(Quota, TheLedgerCountsProposalsAndReservationsOfAllServices) {
  QuotaLedger ledger;
  ledger.set_quota(1000);
  QuotaAccount slow(ledger);
  {
    QuotaAccount fast(ledger);
    fast.set_applied(200);
    EXPECT_EQ(slow.begin_batch().reserved_bytes, 100u);
    EXPECT_EQ(fast.begin_batch().room_bytes, 700u);
    EXPECT_TRUE(fast.admits({.growth_bytes = 700}));
    EXPECT_FALSE(fast.admits({.growth_bytes = 701}));
    fast.proposed({.growth_bytes = 700});
    fast.end_batch();
    EXPECT_TRUE(slow.admits({.growth_bytes = 100}));
    EXPECT_FALSE(slow.admits({.growth_bytes = 101}));
    fast.oldest_proposal_ended();  // the log has ignored it
    EXPECT_TRUE(slow.admits({.growth_bytes = 800}));
  }
  EXPECT_TRUE(slow.admits({.growth_bytes = 1000}));
  ledger.set_quota(1);
  EXPECT_TRUE(slow.admits({.growth_bytes = 100}));  // later calls may have read its writes
  slow.end_batch();
  EXPECT_FALSE(slow.admits({.growth_bytes = 2}));
}

TEST(Quota, AnUnfinishedImportLeavesRoomForOtherServices) {
  QuotaLedger ledger;
  ledger.set_quota(1600);
  QuotaAccount live(ledger);
  const auto has_room = [](const QuotaAccount& account, uint64_t bytes) {
    return account.admits({.growth_bytes = bytes}) && !account.admits({.growth_bytes = bytes + 1});
  };
  live.set_applied(1000);
  {
    QuotaAccount imported(ledger);
    imported.set_applied(30);
    imported.set_importing(true);
    EXPECT_TRUE(has_room(live, 600));  // never more than without the import
    EXPECT_TRUE(has_room(imported, 570));
    imported.proposed({.growth_bytes = 570});
    EXPECT_TRUE(has_room(live, 100));
    EXPECT_TRUE(has_room(imported, 0));
    imported.set_importing(false);
    EXPECT_TRUE(has_room(live, 0));
    imported.set_importing(true);
  }
  EXPECT_TRUE(has_room(live, 600));
}

TEST(Quota, ImportedKeysGetTheRoomOfLiveOnes) {
  QuotaLedger ledger;
  ledger.set_quota(1600);
  ledger.set_key_bytes(100);
  QuotaAccount imported(ledger);
  const auto loads = [&](uint64_t bytes, uint64_t key_bytes) {
    return imported.admits_load({.growth_bytes = bytes}, key_bytes) &&
           !imported.admits_load({.growth_bytes = bytes + 1}, key_bytes);
  };
  imported.set_importing(true);
  EXPECT_TRUE(loads(1600, 0));
  EXPECT_TRUE(loads(2100, 500));
  EXPECT_TRUE(loads(2300, 2000));
  imported.set_applied(2100);
  imported.set_imported_keys(500);
  EXPECT_TRUE(loads(0, 0));
  EXPECT_EQ(ledger.imported_key_excess_bytes(), 500u);
  imported.set_importing(false);
  EXPECT_TRUE(imported.admits_update({.growth_bytes = 100}));
  EXPECT_FALSE(imported.admits_update({.growth_bytes = 101}));
  imported.set_applied(1500);
  EXPECT_FALSE(imported.admits({.growth_bytes = 1}));
  EXPECT_EQ(ledger.imported_key_excess_bytes(), 0u);
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
