// table_pins_test.cpp: which entries may change tables in place, and what readers see then.
#include "table_store/store.hpp"
#include "tests/unit/rsm/support.hpp"

namespace raftcs::rsm::TEST_FILE {

constexpr ServiceNum kFirst(1), kSecond(2);

std::string key_of(int row) {
  return store::key_in(store::Space::first_table, std::to_string(row));
}

class TablePins : public ::testing::Test {
 protected:
  TablePins() {
    log.apply({RaiseLevel{kLevelMax},
               CreateService{.name = "a", .type = "org.test.t", .tables = true},
               CreateService{.name = "b", .type = "org.test.t", .tables = true}});
    log.apply({put(key_of(0), "old")});
    log.machine.pin_changed_tables(&pins);
  }

  Transaction put(std::string_view key, const std::string& value) {
    ByteWriter writes;
    store::append_write(&writes, key, value);
    return {.service = kFirst, .number = ++number, .writes = writes.take_bytes()};
  }
  bool is_quick(const std::vector<Op>& ops, uint64_t rows_max = 8) {
    const raft::Entry entry = log.entry_of(ops);
    return !log.machine.quick_writers({&entry, 1}, rows_max).empty();
  }
  const store::Version& write_in_place(const Transaction& transaction) {
    EXPECT_TRUE(is_quick({transaction}));
    pins.clear();
    log.machine.write_in_place({&kFirst, 1}, [&] { log.apply({transaction}); }, &pins);
    return *pins.at(0).second;
  }

  testing::Rig log;
  TableVersions pins;
  uint64_t number = 0;
};

TEST_F(TablePins, OnlyChangedTablesArePinnedAgain) {
  ASSERT_EQ(pins.size(), 2u);
  EXPECT_EQ(pins[1].first, kSecond);
  TableVersions changed;
  log.machine.pin_changed_tables(&changed);
  EXPECT_TRUE(changed.empty());
  log.apply({put(store::kHooksKey, "")});
  log.machine.pin_changed_tables(&changed);
  log.apply({testing::new_session(1)});  // records a hook
  log.machine.pin_changed_tables(&changed);
  ASSERT_EQ(changed.size(), 2u);
  EXPECT_EQ(changed[1].first, kFirst);
  EXPECT_EQ(changed[1].second->rows, changed[0].second->rows + 1);
}

TEST_F(TablePins, WithoutAReaderNoPageIsCopied) {
  const store::Offset root = pins[0].second->root;
  const store::Version& after = write_in_place(put(key_of(0), "new"));
  EXPECT_EQ(after.root, root);
  EXPECT_EQ(after.tree().get(key_of(0)), "new");
}

TEST_F(TablePins, AReaderKeepsItsVersion) {
  const auto reader = pins[0].second;
  for (const char* value : {"one", "two"})
    EXPECT_EQ(write_in_place(put(key_of(0), value)).tree().get(key_of(0)), value);
  EXPECT_EQ(reader->tree().get(key_of(0)), "old");
  EXPECT_TRUE(log.machine.may_need_trim());
}

// As on an apply thread that is too busy to trim.
TEST_F(TablePins, CompactionKeepsPaceWithChangesOfLongKeys) {
  constexpr int kRows = 15'000, kBatchRows = 100;
  const auto change_rows = [&](int step, std::optional<std::string_view> value) {
    for (int first = 0; first < kRows; first += kBatchRows) {
      ByteWriter writes;
      for (int row = first; row < first + kBatchRows; row += step)
        store::append_write(&writes, key_of(kRows + row) + std::string(1020, 'k'), value);
      log.apply(
          {Transaction{.service = kFirst, .number = ++number, .writes = writes.take_bytes()}});
      TableVersions next;
      log.machine.pin_changed_tables(&next);
      pins = std::move(next);
    }
  };
  change_rows(1, "");
  change_rows(2, std::nullopt);
  const store::Version& tables = *pins.at(0).second;
  ASSERT_EQ(tables.rows, 1u + kRows / 2);
  const uint64_t taken_bytes = store::Memory::kSegmentBytes - tables.free_bytes();
  EXPECT_LT(taken_bytes, 2 * tables.data_bytes() + store::kSettledSlackBytes);
}

TEST_F(TablePins, ASnapshotAdvancesWhileItsWriterIsBlocked) {
  constexpr int kRows = 1500;
  for (int row = 0; row < kRows; ++row) log.apply({put(key_of(2 * row), std::string(900, 'a'))});
  pins.clear();
  const std::string expected = testing::bytes_of(log.machine);
  const auto snapshot = log.machine.begin_snapshot().value();
  std::string written;
  int rounds = 0;
  ASSERT_TRUE(snapshot->write([&](const void* data, size_t size) {
    written.append(static_cast<const char*>(data), size);
    const std::weak_ptr<const store::Version> before = log.machine.pin_tables().at(0).second;
    for (int row = ++rounds % 7; row < 2 * kRows; row += 35)
      log.apply({put(key_of(row), std::to_string(rounds))});
    TableVersions changed;
    log.machine.pin_changed_tables(&changed);
    log.machine.advance_long_reads(0);
    EXPECT_TRUE(before.expired());
    return true;
  }));
  EXPECT_GT(rounds, 1);
  EXPECT_TRUE(written == expected);
}

TEST_F(TablePins, OtherOperationsAreNotQuick) {
  EXPECT_FALSE(is_quick({put(key_of(1), ""), testing::new_session(1)}));
  EXPECT_FALSE(is_quick({Tick{}, put(key_of(1), "")}));
  EXPECT_FALSE(is_quick({put(store::kHooksKey, "")}));
  EXPECT_FALSE(is_quick({Transaction{.service = ServiceNum(3)}}));
}

TEST_F(TablePins, MuchWorkIsNotQuick) {
  const Transaction large = put(key_of(0), std::string(9 << 20, 'v'));
  const std::vector<Op> two{put(key_of(1), ""), put(key_of(2), "")};
  EXPECT_TRUE(is_quick(two, 2));
  EXPECT_FALSE(is_quick(two, 1));
  EXPECT_FALSE(is_quick({large}));
  log.apply({large});
  EXPECT_FALSE(is_quick(two));  // each might replace such a row
}

TEST_F(TablePins, ExpiringManyIdempotencyKeysIsNotQuick) {
  log.apply({testing::new_session(1)});
  for (uint64_t id = 1; id <= 2000; ++id) {
    Command command = testing::cmd(1, id, std::to_string(id), id);
    command.name = std::make_shared<CommandName>(
        CommandName{.owner = {}, .name = command.payload, .keep_ms = 1000});
    Transaction keyed = put(key_of(0), "");
    keyed.set_command(command);
    log.apply({keyed});
  }
  const Transaction next = put(key_of(0), "");
  EXPECT_TRUE(is_quick({next}));
  log.now_ms += 1000;
  EXPECT_FALSE(is_quick({next}));
  log.apply({Tick{}});
  EXPECT_TRUE(is_quick({next}));
}

TEST_F(TablePins, AQuickWriteNeedsNoFurtherMemory) {
  const size_t segments = pins[0].second->segments;
  for (int row = 1;; ++row) {
    const Transaction next = put(key_of(row), std::string(7000, 'v'));
    if (!is_quick({next})) break;
    ASSERT_EQ(write_in_place(next).segments, segments);
  }
  EXPECT_GT(number, 1000u);
}

}  // namespace raftcs::rsm::TEST_FILE
