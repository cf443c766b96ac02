// The replicated settings of the tables' quota, and what snapshot format 8 adds.
#include "rsm/snapshot_format.hpp"
#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

TEST(QuotaOps, OnlyANewClusterEnforcesTheQuota) {
  Rig fresh;
  fresh.apply({RaiseLevel{kLevelQuota}});
  EXPECT_EQ(fresh.machine.table_quota().setting.mode, QuotaMode::automatic);
  fresh.apply({SetQuota{{.mode = QuotaMode::off}}, RaiseLevel{kLevelQuota}});
  EXPECT_EQ(fresh.machine.table_quota().setting.mode, QuotaMode::off);
  Rig upgraded;
  upgraded.begin(1);
  upgraded.apply({SetQuota{{.mode = QuotaMode::off}}, RaiseLevel{kLevelQuota}});
  EXPECT_EQ(upgraded.machine.table_quota().setting.mode, QuotaMode::warn);
}

TEST(QuotaOps, OnlyANewClusterGetsAThirdWithoutAsking) {
  const SetQuota third{.setting = {.mode = QuotaMode::automatic}, .share = QuotaShare::third};
  Rig fresh;
  fresh.apply({RaiseLevel{kLevelQuotaShare}, SetQuota{{.mode = QuotaMode::off}}});
  EXPECT_EQ(fresh.machine.table_quota().share, QuotaShare::third);

  Rig mixed;  // bootstrapped with a member of 0.8
  mixed.apply({RaiseLevel{kLevelQuotaShare - 1}, third, RaiseLevel{kLevelQuotaShare},
               SetQuota{third.setting}});
  EXPECT_EQ(mixed.machine.table_quota().share, QuotaShare::fifth);
  mixed.apply({third});
  EXPECT_EQ(mixed.machine.table_quota().share, QuotaShare::third);

  Rig upgraded;
  upgraded.begin(1);
  upgraded.apply({RaiseLevel{kLevelQuotaShare}});
  EXPECT_EQ(upgraded.machine.table_quota().share, QuotaShare::fifth);
}

TEST(QuotaOps, ASnapshotHasTheShare) {
  for (const QuotaShare share : {QuotaShare::fifth, QuotaShare::third}) {
    Rig rig, restored;
    rig.apply({RaiseLevel{kLevelQuotaShare}, SetQuota{{.mode = QuotaMode::warn}, share}});
    ASSERT_TRUE(restored.machine.restore(reader_of(bytes_of(rig.machine))).is_ok());
    EXPECT_EQ(restored.machine.table_quota().share, share);
    EXPECT_FALSE(restored.machine.table_quota().is_shared);
  }
}

TEST(QuotaOps, Format8HasTheQuotaAndTheRefusedRequests) {
  SnapshotHead head;
  head.level = kLevelQuota;
  head.next_session = SessionNum(2);
  head.table_quota = {.setting = {.mode = QuotaMode::fixed, .fixed_bytes = 1 << 30},
                      .limits = {{NodeId(1), 500}, {NodeId(4), 700}}};
  Session session;
  session.num = SessionNum(1);
  session.id = uuid_of(1);
  session.proof = uuid_of(2);
  session.timeout_ms = 1000;
  session.refused = {.first = RequestId(3), .last = RequestId(900)};
  std::string bytes;
  const WriteFn write = [&](const void* data, size_t size) {
    bytes.append(static_cast<const char*>(data), size);
    return true;
  };
  ChunkWriter out(write, head.version());
  ByteWriter piece;
  encode(head, &piece);
  encode(session, head.version(), &piece);
  out.add(piece);
  out.end_section();

  const ReadFn read = reader_of(bytes);
  ChunkReader in(read);
  EXPECT_EQ(decode_head(&in).table_quota, head.table_quota);
  const std::unique_ptr<Session> decoded = decode_session(&in, head);
  ASSERT_NE(decoded, nullptr);
  EXPECT_EQ(decoded->refused.first, session.refused.first);
  EXPECT_EQ(decoded->refused.last, session.refused.last);
}

}  // namespace
}  // namespace raftcs::rsm::testing::TEST_FILE
