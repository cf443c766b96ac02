// Operations survive the way to bytes and back; anything else is refused where it stands.
#include "rsm/ops.hpp"

#include <gtest/gtest.h>

#include "support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {
namespace {

Command with_name(Command command) {
  command.name = std::make_shared<const CommandName>(
      CommandName{Bytes::copy("key"), Bytes::copy("order-4711-pay"), 86'400'000, 17});
  return command;
}

Command with_key_options(Command command, KeyScope scope, std::optional<CallFingerprint> call) {
  command.name = std::make_shared<const CommandName>(
      CommandName{Bytes::copy("o"), Bytes::copy("k"), 1, 17, scope, call});
  return command;
}

std::vector<Op> all_kinds() {
  return {CreateSession{uuid_of(1), uuid_of(2), 30'000, {{"a", "1"}, {"b", ""}}},
          CloseSession{SessionNum(300)},
          cmd(70'000, 1ull << 40, "payload", 9, 2),
          Acknowledge{SessionNum(1), PushId(500)},
          Touch{{SessionNum(1), SessionNum(200)}},
          Expire{{SessionNum(3)}},
          CreateService{"notes", "org.test.scribe", 2},
          RaiseVersion{ServiceNum(1), 3},
          Tick{},
          Presence{{SessionNum(1), SessionNum(300)}, {SessionNum(2)}},
          TakeOver{SessionNum(7), HolderId(uint64_t{3} << 32 | 9)},
          RaiseLevel{2},
          SetQuota{{QuotaMode::fixed, 1 << 30}},
          SetQuota{{QuotaMode::automatic}, QuotaShare::third},
          SetMemoryLimit{NodeId(2), 1 << 20},
          SetMemoryBudget{{1, 2, 3}},
          SetKeyRetention{ServiceNum(2), 1000},
          ReleaseReplies{{{SessionNum(3), RequestId(300)}}},
          SetTimeOfDay{{-5, 1'800'000'000'000}},
          NoteWriter{SessionNum(3), ServiceNum(1), "kv"},
          DropService{ServiceNum(300)},
          RenameService{ServiceNum(2), "other"},
          CreateService{"alone", "org.test.scribe", 1, true},
          CreateService{"early", "org.test.scribe", 1, true, true},
          SetReplyMode{ServiceNum(4), true},
          Answers{ServiceNum(3),
                  Index(70'000),
                  2,
                  false,
                  false,
                  {{7, Bytes::copy("reply")}},
                  {{SessionNum(9), Bytes::copy("push")}}},
          Answers{ServiceNum(3), Index(1), 0, true, true, {}, {}},
          MeetSessions{{{SessionNum(300), false, {{"a", "1"}}, 5}}, true},
          PartSession{SessionNum(3), 2},
          TakePushes{SessionNum(3), 300},
          ChangeEngine{ServiceNum(3), 6, "1.4.0 (SQLite 3.46.1)"},
          LeapNumbers{Index(1'000'000'000'000)},
          with_key_options(cmd(3, 4, "payload"), KeyScope::securing, {}),
          with_key_options(cmd(3, 4, "payload"), KeyScope::owner, CallFingerprint{1, 2}),
          with_name(cmd(3, 4, "payload", 2, 1))};
}

Bytes encode_all(const std::vector<Op>& ops) {
  OpsWriter w;
  for (const Op& op : ops) w.add(op);
  return w.take();
}

// The bytes are a sample of the stored format.
TEST(Ops, TheOptionsOfAKeyKeepTheirBytes) {
  using namespace std::string_literals;
  const std::string stored = "\x20\x1d\0\6\1\x11\0\0\0\0\0\0\0\1o\1k\6\2\0\0\0\1\0\0\0\3\4\2\1p"s;
  Op op;
  ASSERT_TRUE(OpsReader(Bytes::copy(stored)).next(&op));
  const CommandName& key = *std::get<Command>(op).name;
  EXPECT_EQ(key.scope, KeyScope::secured);
  ASSERT_TRUE(key.fingerprint);
  EXPECT_EQ(key.fingerprint->bytes, 1u);
  EXPECT_EQ(key.fingerprint->values, 2u);
  EXPECT_EQ(encode_all({op}).str(), stored);
}

TEST(Ops, TheUserOfAKeyKeepsItsBytes) {
  using namespace std::string_literals;
  const std::string stored = "\x20\x1d\0\6\1\x11\0\0\0\0\0\0\0\1o\1k\x08\2\0\0\0\0\0\0\0\3\4\2\1p"s;
  Op op;
  ASSERT_TRUE(OpsReader(Bytes::copy(stored)).next(&op));
  EXPECT_EQ(std::get<Command>(op).name->user, 2u);
  EXPECT_EQ(encode_all({op}).str(), stored);
}

// Also with any one byte changed, and cut anywhere.
TEST(Ops, PlainCommandsReadAlikeOnTheQuickWay) {  // kHeadBytesMax
  size_t quick_ones = 0;
  const auto compare = [&](const std::string& bytes) {
    OpsReader quick(Bytes::copy(bytes)), usual(Bytes::copy(bytes));
    CommandView plain;
    if (quick.next_plain({&plain, 1}).empty()) {
      ASSERT_TRUE(quick.position() == 0 && !quick.failed());
      return;
    }
    ++quick_ones;
    Op op;
    ASSERT_TRUE(usual.next(&op));
    const Command& c = std::get<Command>(op);
    ASSERT_TRUE(c.session == plain.session && c.id == plain.id && c.service == plain.service &&
                c.lowest_pending == plain.lowest_pending && !c.name);
    ASSERT_TRUE(std::ranges::equal(c.payload, plain.payload));
    ASSERT_EQ(quick.position(), usual.position());
  };
  for (const uint64_t n : {uint64_t{1}, uint64_t{300}, UINT64_MAX >> 1, UINT64_MAX}) {
    OpsWriter writer;
    writer.add(Command{SessionNum(n), RequestId(n), RequestId(n - 1), ServiceNum(n),
                       Bytes::copy(std::string(130, '\xff'))});
    const std::string whole = writer.take().str();
    for (size_t at = 0; at < whole.size(); ++at) {
      compare(whole.substr(0, at));
      for (const char byte : {'\x00', '\x01', '\x11', '\x7f', '\x80', '\xff'})
        compare(std::string(whole).replace(at, 1, 1, byte));
    }
  }
  EXPECT_GT(quick_ones, 2000u);
}

// An entry that has stopped goes on at such a place.
TEST(Ops, PlainCommandsAreReadFromAnOffset) {
  OpsWriter writer;
  std::vector<size_t> places;
  for (uint64_t n = 1; n <= 6; ++n) {
    places.push_back(writer.size());
    writer.add(Command{SessionNum(1), RequestId(n), RequestId(1), ServiceNum(1),
                       Bytes::copy(std::string(50 * n, 'x'))});
  }
  const size_t end = writer.size();
  writer.add(Touch{std::vector<SessionNum>(100, SessionNum(1))});
  OpsReader reader(writer.take(), places[1]);
  CommandView room[3];
  size_t next = 1;
  for (const size_t count : {3, 2, 0}) {
    const std::span<CommandView> read = reader.next_plain(room);
    ASSERT_EQ(read.size(), count);
    for (const CommandView& each : read) EXPECT_EQ(each.id, RequestId(++next));
  }
  EXPECT_EQ(reader.position(), end);
}

}  // namespace

TEST(Ops, T_M17_EveryKindRoundTrips) {
  const Bytes bytes = encode_all(all_kinds());
  OpsReader r(bytes);
  Op op;
  std::vector<Op> back;
  while (r.next(&op)) back.push_back(op);
  EXPECT_FALSE(r.failed());
  EXPECT_EQ(r.position(), bytes.size());
  ASSERT_EQ(back.size(), all_kinds().size());
  EXPECT_EQ(encode_all(back), bytes);
  const auto& c = std::get<Command>(back[2]);
  EXPECT_EQ(c.session, SessionNum(70'000));
  EXPECT_EQ(c.id, RequestId(1ull << 40));
  EXPECT_EQ(c.lowest_pending, RequestId(9));
  EXPECT_EQ(c.payload.view(), "payload");
  EXPECT_EQ(c.payload.owner(), bytes.owner());  // no copy
  EXPECT_EQ(std::get<CreateSession>(back[0]).capabilities[1].first, "b");
}

TEST(Ops, EveryTruncationFailsAtItsOperation) {
  const std::vector<Op> ops = all_kinds();
  for (size_t k = 0; k < ops.size(); ++k) {
    const Bytes before = encode_all(std::vector<Op>(ops.begin(), ops.begin() + k));
    const Bytes with = encode_all(std::vector<Op>(ops.begin(), ops.begin() + k + 1));
    for (size_t n = before.size() + 1; n < with.size(); ++n) {
      OpsReader r(with.slice(0, n));
      Op op;
      while (r.next(&op)) {
      }
      EXPECT_TRUE(r.failed()) << k << " " << n;
      EXPECT_EQ(r.position(), before.size());
    }
  }
}

TEST(Ops, UnknownKindAndTrailingBytesFail) {
  ByteWriter w;
  w.u8(99);
  w.blob("x", 1);
  OpsReader unknown(w.take_bytes());
  Op op;
  EXPECT_FALSE(unknown.next(&op));
  EXPECT_TRUE(unknown.failed());

  ByteWriter longer;
  longer.u8(2);  // close, with a byte too many
  longer.blob("\x01\x02", 2);
  OpsReader r(longer.take_bytes());
  EXPECT_FALSE(r.next(&op));
  EXPECT_TRUE(r.failed());
}

TEST(Ops, ReaderBeginsAtAnOffset) {
  const std::vector<Op> ops = all_kinds();
  const size_t offset = encode_all({ops[0]}).size();
  OpsReader r(encode_all(ops), offset);
  Op op;
  ASSERT_TRUE(r.next(&op));
  EXPECT_EQ(std::get<CloseSession>(op).session, SessionNum(300));
  OpsReader past(encode_all(ops), 1'000'000);
  EXPECT_FALSE(past.next(&op));
  EXPECT_TRUE(past.failed());
}

}  // namespace raftcs::rsm::testing::TEST_FILE
