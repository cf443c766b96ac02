// A command with an idempotency key runs once across sessions, until the key's retention expires.
#include "rsm/idempotency_keys.hpp"

#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

constexpr uint64_t kDayMs = 24 * 3600 * 1000;

Command named(Command command, std::string_view name, uint64_t same = 0, uint64_t keep_ms = kDayMs,
              std::string_view owner = "") {
  command.name = std::make_shared<const CommandName>(
      CommandName{Bytes::copy(owner), Bytes::copy(name), keep_ms, same});
  return command;
}

Command of_client(Command command, std::string_view name, std::string_view owner, KeyScope scope) {
  command.name = std::make_shared<const CommandName>(
      CommandName{Bytes::copy(owner), Bytes::copy(name), kDayMs, 0, scope});
  return command;
}

Command fingerprinted(Command command, std::string_view name, uint64_t same, CallFingerprint call) {
  command.name = std::make_shared<const CommandName>(
      CommandName{{}, Bytes::copy(name), kDayMs, same, KeyScope::owner, call});
  return command;
}

struct NamesRig : Rig {
  explicit NamesRig(const Limits& limits = {}) : Rig(limits) {
    apply({RaiseLevel{kLevelNames}});
    begin(3);
  }
  std::string told(const Command& command) {
    const Reply reply = one(command);
    const bool has_run = reply.kind == ReplyKind::applied || reply.kind == ReplyKind::duplicate;
    return has_run ? reply.data.str() : "kind " + std::to_string(static_cast<int>(reply.kind));
  }
  void restart() {
    const std::string bytes = bytes_of(machine);
    ASSERT_TRUE(machine.restore(reader_of(bytes)).is_ok());
    EXPECT_EQ(bytes_of(machine), bytes);
  }
};

const std::string kMisuse = "kind 10", kTooMany = "kind 11";

}  // namespace

TEST(Names, ACommandRunsOncePerKeyAcrossSessions) {
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "pay")), "4:a");
  EXPECT_EQ(rig.told(named(cmd(2, 1, "a"), "pay")), "4:a");
  EXPECT_EQ(rig.told(cmd(1, 2, "b")), "5:b") << "ran once";
  rig.apply({CloseSession{SessionNum(1)}});
  rig.restart();
  EXPECT_EQ(rig.told(named(cmd(3, 1, "a"), "pay")), "4:a");
  EXPECT_EQ(rig.told(named(cmd(3, 1, "a"), "pay")), "4:a") << "a copy of that";
  EXPECT_EQ(rig.told(named(cmd(3, 2, "a"), "pay", 0, kDayMs, "another key")), "7:a");
  rig.apply({CreateService{"more", "org.test.scribe"}});
  EXPECT_EQ(rig.told(named(cmd(3, 3, "a", 1, 2), "pay")), "3:a") << "another service";
}

TEST(Names, AKeyHoldsWhileLeadersOfNeighbouringStagesAlternate) {
  using enum KeyScope;
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "open")), "4:a");
  rig.apply({RaiseLevel{kLevelKeyMatching}});
  EXPECT_EQ(rig.told(of_client(cmd(1, 2, "a"), "open", "shop", securing)), "4:a");
  EXPECT_EQ(rig.told(of_client(cmd(1, 3, "a"), "switch", "shop", securing)), "5:a");
  EXPECT_EQ(rig.told(named(cmd(1, 4, "a"), "switch")), "5:a");
  EXPECT_EQ(rig.told(of_client(cmd(1, 5, "a"), "done", "shop", secured)), "6:a");
  rig.restart();
  EXPECT_EQ(rig.told(of_client(cmd(1, 6, "a"), "done", "shop", securing)), "6:a");
  EXPECT_EQ(rig.told(of_client(cmd(1, 7, "a"), "open", "shop", secured)), "4:a");
  EXPECT_EQ(rig.told(of_client(cmd(1, 8, "a"), "switch", "shop", secured)), "5:a");
  EXPECT_EQ(rig.told(of_client(cmd(1, 9, "a"), "done", "other", secured)), "7:a");

  const std::vector<Command> both = {of_client(cmd(2, 1, "a"), "new", "shop", securing),
                                     of_client(cmd(3, 1, "a"), "new", "shop", secured)};
  rig.apply({both[0], both[1]});
  ASSERT_EQ(rig.out.replies.size(), 2u);
  for (const Reply& reply : rig.out.replies) EXPECT_EQ(reply.data.str(), "8:a");
}

TEST(Names, EitherHalfOfAFingerprintIdentifiesTheCall) {
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "old", 9)), "4:a");
  rig.apply({RaiseLevel{kLevelKeyMatching}});
  EXPECT_EQ(rig.told(fingerprinted(cmd(1, 2, "a"), "old", 9, {1, 2})), "4:a");
  EXPECT_EQ(rig.told(fingerprinted(cmd(1, 3, "a"), "new", 9, {1, 2})), "5:a");
  rig.restart();
  EXPECT_EQ(rig.told(fingerprinted(cmd(1, 4, "b"), "new", 8, {1, 3})), "5:a");
  EXPECT_EQ(rig.told(fingerprinted(cmd(1, 5, "c"), "new", 8, {3, 2})), "5:a");
  EXPECT_EQ(rig.told(fingerprinted(cmd(1, 6, "d"), "new", 8, {2, 1})), kMisuse);
  EXPECT_EQ(rig.told(named(cmd(1, 7, "e"), "new", 2)), kMisuse) << "a caller's own hash";
}

TEST(Names, DuplicatesInOneEntryRunOnce) {
  NamesRig rig;
  rig.apply({named(cmd(1, 1, "a"), "pay"), cmd(1, 2, "b"), named(cmd(2, 1, "a"), "pay"),
             named(cmd(1, 3, "no thanks"), "refused"), named(cmd(2, 2, "no thanks"), "refused")});
  std::string all;
  for (const Reply& reply : rig.out.replies)
    all += std::to_string(reply.app_code) + reply.data.str() + " ";
  EXPECT_EQ(all, "04:a 05:b 04:a 7refused 7refused ");
}

TEST(Names, ADifferentCommandWithTheSameKeyIsRefusedPermanently) {
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "pay", 0, 1000)), "4:a");
  EXPECT_EQ(rig.told(named(cmd(2, 1, "b"), "pay")), kMisuse);
  rig.restart();
  rig.now_ms = 2000;
  EXPECT_EQ(rig.told(named(cmd(2, 1, "b"), "pay")), kMisuse) << "a late copy";
  EXPECT_EQ(rig.told(named(cmd(2, 2, "b"), "pay")), "5:b") << "the name is free again";
  EXPECT_EQ(rig.told(named(cmd(1, 2, "c"), "what", 5)), "6:c");
  EXPECT_EQ(rig.told(named(cmd(2, 3, "d"), "what", 5)), "6:c") << "the same in what counts";
  EXPECT_EQ(rig.told(named(cmd(2, 4, "c"), "what", 6)), kMisuse);
}

TEST(Names, KeysExpireAfterTheirRetentionTime) {
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "short", 0, 10)), "4:a");
  EXPECT_EQ(rig.told(named(cmd(1, 2, "b"), "long", 0, UINT64_MAX)), "5:b");
  rig.now_ms = 9;
  EXPECT_EQ(rig.told(named(cmd(1, 3, "a"), "short", 0, 10)), "4:a");
  EXPECT_EQ(rig.machine.names().count, 2u);
  rig.now_ms = 10;
  rig.apply({});
  EXPECT_EQ(rig.machine.names().count, 1u);
  EXPECT_EQ(rig.told(named(cmd(1, 4, "a"), "short", 0, 10)), "6:a");
  rig.now_ms = int64_t{1} << 42;
  EXPECT_EQ(rig.told(named(cmd(1, 5, "b"), "long")), "5:b");
}

// kNamedBytes
TEST(Names, KeysAreLimitedInCountAndBytes) {
  Limits few;
  few.names_max = 2;
  NamesRig rig(few);
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "1", 0, 100)), "4:a");
  EXPECT_EQ(rig.told(named(cmd(1, 2, "a"), "2", 0, 100)), "5:a");
  EXPECT_EQ(rig.told(named(cmd(1, 3, "a"), "3", 0, 100)), kTooMany);
  rig.now_ms = 100;
  EXPECT_EQ(rig.told(named(cmd(1, 3, "a"), "3", 0, 100)), kTooMany) << "told, so it stays so";
  EXPECT_EQ(rig.told(named(cmd(1, 4, "a"), "3", 0, 100)), "6:a");
  EXPECT_EQ(rig.machine.names().bytes, 256 + 3 + 3);  // with the service and the owner's length

  Limits small;
  small.name_bytes_max = 299;
  NamesRig other(small);
  EXPECT_EQ(other.told(named(cmd(1, 1, "large 40"), "1")).size(), 40u);
  EXPECT_EQ(other.told(named(cmd(1, 2, "a"), "2")), kTooMany);
}

TEST(Names, NearTheLimitAShorterRetentionAlsoFreesStoredKeys) {
  for (const uint32_t level : {kLevelKeyRetention - 1, kLevelKeyRetention})
    for (const uint64_t stored : {7u, 8u, 10u}) {
      NamesRig rig(Limits{.names_max = 10});
      rig.apply({RaiseLevel{level}});
      for (uint64_t i = 1; i <= stored; ++i)
        rig.told(named(cmd(1, i, "a"), std::to_string(i), 0, 86'400'000));
      rig.told(named(cmd(1, stored + 1, "a"), "new", 0, 100));
      rig.now_ms = 99;
      rig.apply({});
      EXPECT_GE(rig.machine.names().count, stored);
      rig.now_ms = 100;
      rig.apply({});
      EXPECT_EQ(rig.machine.names().count == 0, level == kLevelKeyRetention && stored >= 8);
    }
}

TEST(Names, KeysOfLowerLevelsStillAnswerAndExpire) {
  NamesRig rig;
  EXPECT_EQ(rig.told(named(cmd(1, 1, "a"), "old", 0, 100)), "4:a");
  rig.apply({CreateService{"apart", "org.test.scribe", 1, true}});
  rig.apply({named(cmd(3, 1, "w", 1, 2), "waits")});
  const Index waiting_at = rig.machine.applied();
  rig.apply({RaiseLevel{kLevelKeyStore}});
  rig.apply({named(cmd(3, 2, "w", 1, 2), "waits")});
  rig.restart();
  rig.apply({Answers{ServiceNum(2), waiting_at, 0, true, false, {{0, Bytes::copy("r")}}, {}}});
  EXPECT_EQ(rig.out.replies.size(), 2u);
  EXPECT_EQ(rig.told(named(cmd(3, 3, "w", 1, 2), "waits")), "r");
  EXPECT_EQ(rig.told(named(cmd(2, 1, "a"), "old")), "4:a");
  EXPECT_EQ(rig.told(named(cmd(2, 2, "b"), "old")), kMisuse);
  EXPECT_FALSE(rig.machine.table_quota().is_shared);
  rig.now_ms = 100;
  EXPECT_EQ(rig.told(named(cmd(2, 3, "b"), "old")), "5:b");
}

TEST(Names, ARetentionAppliesToStoredKeysAndNoKeyWaitsForAnOlderOne) {
  NamesRig rig;
  rig.apply({RaiseLevel{kLevelKeyStore}});
  rig.told(named(cmd(1, 1, "a"), std::string(36, 'k')));
  EXPECT_LE(rig.machine.names().bytes, 80u);
  rig.told(named(cmd(1, 2, "a"), "short", 0, 10));
  rig.now_ms = 50;
  EXPECT_EQ(rig.told(named(cmd(1, 3, "a"), "new")), "6:a");
  EXPECT_EQ(rig.machine.names().count, 2u);
  rig.apply({SetKeyRetention{ServiceNum(1), 50}});
  EXPECT_EQ(rig.out.retentions_set.at(0).second, 1u);
  rig.restart();
  EXPECT_EQ(rig.told(named(cmd(1, 4, "a"), "new")), "6:a");
  rig.told(named(cmd(1, 5, "a"), "later"));
  rig.now_ms = 100;
  rig.apply({});
  EXPECT_EQ(rig.machine.names().bytes, 0u);
}

TEST(Names, TheLargestServiceIsRefusedFirstAndADropFreesItsKeys) {
  NamesRig rig;
  rig.apply({RaiseLevel{kLevelKeyStore}, SetMemoryBudget{{.key_bytes = 10'000}},
             CreateService{"small", "org.test.scribe"}});
  uint64_t id = 1;
  while (rig.told(named(cmd(1, id, "a"), std::to_string(id))) != kTooMany) ASSERT_LT(++id, 200u);
  EXPECT_GT(rig.machine.names().bytes, 9000u);
  rig.restart();
  EXPECT_EQ(rig.told(named(cmd(2, 1, "a"), "1")), "4:a");
  EXPECT_EQ(rig.told(named(cmd(2, 2, "a"), "new")), kTooMany);
  EXPECT_EQ(rig.one(named(cmd(2, 3, "a", 1, 2), "new")).kind, ReplyKind::applied);
  rig.apply({DropService{ServiceNum(1)}});
  EXPECT_EQ(rig.machine.names().count, 1u);
}

TEST(KeyQueues, FindExactlyWhatTheyHoldWhileTheyGrowAndShrink) {
  KeyQueue queue;
  uint64_t first = 0, next = 0;
  const auto hash = [](uint64_t n) { return hash_of_key(std::to_string(n)); };
  const auto reply = [](uint64_t n) { return std::string(n % 997 == 0 ? 70'000 : n % 9, 'r'); };
  for (const auto& [added, removed] : {std::pair(5000, 100), {10, 4900}, {50, 60}, {2000, 1}}) {
    const KeyRecords before = queue.copy();
    uint64_t copied = first;
    for (int i = 0; i < added; ++i, ++next)
      queue.push_back({.hash = hash(next), .fingerprint = next, .reply = reply(next)});
    for (int i = 0; i < removed; ++i, ++first) queue.pop_front();
    for (uint64_t at = before.begin; at < before.end;)
      ASSERT_EQ(before.read(&at).fingerprint, copied++);
    for (uint64_t n = 0; n <= next; ++n) {
      const std::optional<KeyRecord> found = queue.find(hash(n));
      ASSERT_EQ(found.has_value(), n >= first && n < next);
      ASSERT_TRUE(!found || (found->fingerprint == n && found->reply == reply(n)));
    }
  }
}

// kNamesBlock
TEST(Names, ASnapshotHasWhatWasKnownWhenItBegan) {
  NamesRig rig;
  const auto add = [&](uint64_t from, uint64_t to) {
    std::vector<Op> ops;
    for (uint64_t i = from; i < to; ++i)
      ops.emplace_back(named(cmd(1, i, "no thanks", i), std::to_string(i), 0, 1000 + i));
    rig.apply(ops);
  };
  add(1, 3 * kNamesBlock);
  const std::string before = bytes_of(rig.machine);
  auto snapshot = rig.machine.begin_snapshot();
  ASSERT_TRUE(snapshot.is_ok());
  rig.now_ms = 1000 + static_cast<int64_t>(kNamesBlock) + 500;
  add(3 * kNamesBlock, 4 * kNamesBlock);
  EXPECT_EQ(rig.machine.names().count, 3 * kNamesBlock - 501);
  std::string bytes;
  ASSERT_TRUE((*snapshot)
                  ->write([&](const void* data, size_t size) {
                    bytes.append(static_cast<const char*>(data), size);
                    return true;
                  })
                  .is_ok());
  EXPECT_EQ(bytes, before);
  rig.restart();
  EXPECT_EQ(rig.machine.names().count, 3 * kNamesBlock - 501);
  EXPECT_EQ(rig.one(named(cmd(2, 1, "no thanks"), std::to_string(3 * kNamesBlock))).kind,
            ReplyKind::duplicate);
}

TEST(Names, ARefusedCommandDoesNotConsumeItsKey) {
  NamesRig rig;
  EXPECT_EQ(rig.one(named(cmd(1, 1, "a", 1, 9), "pay")).kind, ReplyKind::unknown_service);
  EXPECT_EQ(rig.machine.names().count, 0u);
  EXPECT_EQ(rig.told(named(cmd(1, 2, "a"), "pay")), "4:a");
}

TEST(Names, ACommandForAStalledServiceDoesNotConsumeItsKey) {
  NamesRig rig;
  rig.apply({CreateService{"apart", "org.test.scribe", 1, true}});
  rig.apply({cmd(1, 1, "a", 1, 2)});
  rig.now_ms = kStandsAfterNs / kNsPerMs;
  rig.apply({});
  EXPECT_EQ(rig.one(named(cmd(1, 2, "b", 1, 2), "pay")).kind, ReplyKind::service_stands);
  EXPECT_EQ(rig.machine.names().count, 0u);
}

}  // namespace raftcs::rsm::testing::TEST_FILE
