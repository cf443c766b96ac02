// pickle_test.cpp: RAFTCS_FETCH_PICKLE and RAFTCS_FETCH_ONE.
#include "tables/types/pickle.hpp"

#include "rig.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

using namespace std::string_literals;

std::string pickle_of(std::string_view values) {
  std::string pickle;
  append_pickle(values, &pickle);
  return pickle;
}

TEST(Pickle, EachKindOfValue) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"", ""},
      {"\xc0\xc2\xc3", "N\x89\x88"},
      {V("2147483647"), "J\xff\xff\xff\x7f"},
      {V("-2147483648"), "J\0\0\0\x80"s},
      {V("2147483648"), "\x8a\x09\0\0\0\x80\0\0\0\0\0"s},
      {V("-2147483649"), "\x8a\x09\xff\xff\xff\x7f\xff\xff\xff\xff\xff"},
      {"\xcf" + std::string(8, '\xff'), "\x8a\x09" + std::string(8, '\xff') + '\0'},
      {"\xcb\x3f\xf8\0\0\0\0\0\0"s, "G\x3f\xf8\0\0\0\0\0\0"s},
      {"\xc4\x01x", "B\x01\0\0\0x"s},
      {V("{x:[nil,[]]}"), "}(X\x01\0\0\0x](N](eeu"s}};
  for (const auto& [values, items] : cases)
    EXPECT_EQ(pickle_of(values), "\x80\x03](" + items + "e.");
}

TEST(Pickle, FetchGivesABatchOrOneRow) {
  Rig rig;
  ASSERT_TRUE(rig.deploy({"t: int -> {a: str}"}));
  ASSERT_EQ(rig.failure_of_put("1", "[x]"), "");
  ASSERT_EQ(rig.failure_of_put("3", "[y]"), "");
  const auto fetch = [&rig](uint32_t flags, char key) {
    std::string seen = "none";
    const CallResult result = rig.call([&](raftcs_txn_t* txn) {
      raftcs_row_batch_t batch{sizeof batch, flags, 10, 0, {}, {}, 0, 0, 0};
      if (txn->fetch(txn, 0, nullptr, &key, 1, &batch) == RAFTCS_OK)
        seen.assign(static_cast<const char*>(batch.values.data), batch.values.len);
    });
    return result.has_failed ? "failed" : seen;
  };
  constexpr uint32_t kOneRow = RAFTCS_FETCH_ONE | RAFTCS_FETCH_ROWS;
  EXPECT_EQ(fetch(RAFTCS_FETCH_PICKLE | RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS, 0),
            pickle_of(V("1") + V("[x]") + V("3") + V("[y]")));
  EXPECT_EQ(fetch(kOneRow | RAFTCS_FETCH_PICKLE, 1), pickle_of(V("[x]")));
  EXPECT_EQ(fetch(kOneRow, 3), V("[y]"));
  EXPECT_EQ(fetch(kOneRow, 2), "none");
  EXPECT_EQ(fetch(kOneRow | RAFTCS_FETCH_KEYS, 1), "failed");
  EXPECT_EQ(fetch(RAFTCS_FETCH_PICKLE, 1), "failed");
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
