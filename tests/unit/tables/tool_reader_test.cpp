// The pins of `raftcs table`, and the stored progress of an import.
#include "tables/admin/tool_reader.hpp"

#include "rig.hpp"
#include "tables/admin/tool_import.hpp"

namespace raftcs::tables::TEST_FILE {
namespace {

using test::V;

std::string tool(const std::string& call) { return std::string(kToolMark) + V(call); }

TEST(ToolReader, PinsAreLimitedAndOutlastTheirSessionsOnlyForAWhile) {
  test::Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ToolReader reader;
  std::weak_ptr<const store::Version> first;
  const Mono start;
  const auto list = [&](uint64_t holder) {
    rig.failure_of_put("1", std::to_string(holder));
    reader.set_tables(rig.store->pin());
    if (holder == 1) first = rig.store->pin();
    const std::string call = std::string("[list,").append(std::to_string(holder)).append("]");
    return reader.answer(tool(call), SessionNum(holder), start).app_code;
  };
  for (uint64_t holder = 1; holder <= ToolReader::kPinsMax; ++holder) EXPECT_EQ(list(holder), 0);
  EXPECT_EQ(list(9), -RAFTCS_ERR_RESOURCE_LIMIT);
  reader.expire(start, [](SessionNum session) { return session.value != 2; });
  EXPECT_EQ(list(9), 0);

  const Mono later = start + 10 * ToolReader::kKeptForNs;
  const auto none = [](SessionNum) { return false; };
  reader.expire(later, [](SessionNum) { return true; });
  reader.expire(later + ToolReader::kKeptForNs / 2, none);
  EXPECT_FALSE(first.expired());
  reader.expire(later + ToolReader::kKeptForNs, none);
  EXPECT_TRUE(first.expired());
  EXPECT_TRUE(reader.next() == Mono::never());
}

TEST(ToolReader, CountsEachKeptPageOnceAndAllOfAReplacedStore) {
  test::Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ToolReader reader;
  const auto write = [&] {
    rig.failure_of_put("1", std::to_string(rig.store->head()));
    rig.store->set_head(rig.store->head() + 1);
    reader.set_tables(rig.store->pin());
  };
  const auto list = [&](const char* call) {
    ASSERT_EQ(reader.answer(tool(call), SessionNum(1), Mono()).app_code, 0);
  };
  write();
  list("[list,1]");
  list("[list,2]");
  EXPECT_EQ(reader.kept_bytes(), 0u);
  write();
  EXPECT_EQ(reader.kept_bytes(), store::kPageBytes);
  list("[list,3]");
  write();
  write();
  EXPECT_EQ(reader.kept_bytes(), 2 * store::kPageBytes);
  EXPECT_EQ(reader.end_oldest("no memory").size(), 2u);
  EXPECT_EQ(reader.kept_bytes(), store::kPageBytes);

  list("[list,4]");
  reader.set_tables(test::Rig().store->pin());
  EXPECT_EQ(reader.kept_bytes(), rig.store->pin()->resident_bytes());
}

TEST(ToolReader, NamesAReaderWhoseStateIsBeingReplaced) {
  test::Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ToolReader reader;
  reader.set_tables(rig.store->pin());
  ASSERT_EQ(reader.answer(tool("[list,1]"), SessionNum(7), Mono()).app_code, 0);
  EXPECT_TRUE(reader.sessions_with_old_states().empty());
  ASSERT_TRUE(rig.store->put("a", "b").is_ok());
  EXPECT_EQ(reader.sessions_with_old_states(), std::vector{SessionNum(7)});
}

TEST(ToolReader, AnEndedPinStopsTheFirstSessionThatAsksAndRestartsLaterOnes) {
  test::Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ToolReader reader;
  reader.set_tables(rig.store->pin());
  ASSERT_EQ(reader.answer(tool("[list,1]"), SessionNum(1), Mono()).app_code, 0);
  reader.end_oldest("no memory");
  const std::string read = tool("[read_next,1," + std::to_string(rig.store->head()) + ",t]");
  EXPECT_EQ(reader.answer(read, SessionNum(2), Mono()).app_code, -RAFTCS_ERR_NO_MEMORY);
  EXPECT_EQ(reader.answer(read, SessionNum(3), Mono()).app_code, -RAFTCS_ERR_EVICTED);
}

TEST(ToolImport, ContinuesAfterStoredProgress) {
  test::Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> int"}));
  ASSERT_TRUE(rig.store->put({"\0\0imports", 9}, {"\0\0\0\0\0\0\0\7\0\0\0\0\0\0\1\0", 16}));
  const auto run = [&](const char* call) {
    return run_tool_command(rig.store->tree(), tool(call), {});
  };
  const CallResult repeated = run("[import,7,0,[[t,1,1]]]");
  EXPECT_EQ(repeated.app_code, -RAFTCS_ERR_BAD_STATE);
  EXPECT_TRUE(repeated.reply.view().starts_with("\x92" + V("256")));
  EXPECT_FALSE(run("[import,7,256,[[t,1,1]]]").writes.empty());
  for (const char* wrong : {"[import,7,256,[[t,1,1],[t,2,x]]]", "[import,7,256,[[t]]]", "[]", "1"})
    EXPECT_TRUE(run(wrong).app_code != 0 && run(wrong).writes.empty()) << wrong;
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
