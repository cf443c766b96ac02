// large_replies_test.cpp: the memory, handles and strings of a call with a large result.
#include <malloc.h>

#include "on_a_node.hpp"

namespace rig::calls {
namespace {

class LargeReplies : public testing::Test {
 protected:
  static std::string name_at(int i) { return "user" + std::to_string(i); }

  // The method returns `count` records: "list" as a list, and "map" by their names.
  Call fetch(const std::string& method, int count) {
    service_.body = [=](Txn txn) {
      for (int i = 0; i < count; ++i) {
        Value all = raftcs_result(txn);
        Value each = method == "map" ? raftcs_at_str(all, name_at(i).c_str()) : raftcs_append(all);
        raftcs_set_int(each, "id", i);
        raftcs_set_str(each, "name", name_at(i).c_str());
        raftcs_set_int(raftcs_append(raftcs_field(each, "tags")), nullptr, i);
      }
    };
    Call call = service_.prepare(method.c_str());
    EXPECT_EQ(invoke(call), RAFTCS_OK) << text(call);
    return call;
  }

  size_t reply_bytes(const std::string& method) {
    const std::string call = std::string{'\x91', static_cast<char>(0xa0 + method.size())} + method;
    int32_t code = 0;
    const void* reply = nullptr;
    size_t len = 0;
    raftcs_harness_call(service_.harness(), 0, call.data(), call.size(), &code, &reply, &len,
                        nullptr);
    return len;
  }

  Service service_{{},
                   {"command list() -> list[{id: int, name: str, tags: list[int]}]",
                    "command map() -> map[str, {id: int, name: str, tags: list[int]}]",
                    "command take(one: {id: int, name: str, tags: list[int]})"}};
};

#ifndef __SANITIZE_ADDRESS__  // its allocator reports no sizes through mallinfo2
TEST_F(LargeReplies, ReadingEveryFieldTakesAtMostThreeTimesTheReply) {
  constexpr int kCount = 20'000;
  for (const std::string method : {"list", "map"}) {
    Call call = fetch(method, kCount);
    int count = 0;
    for (Value scan = raftcs_scan(result(call)); raftcs_next(scan) != 0; ++count) {
      const auto id = static_cast<int>(raftcs_get_int(scan, "id"));
      Value same = method == "map"
                       ? raftcs_at_str(result(call), raftcs_get_str(raftcs_key(scan), nullptr))
                       : raftcs_at_int(result(call), id);
      ASSERT_EQ(raftcs_get_str(same, "name"), name_at(id));
      ASSERT_EQ(raftcs_get_int(raftcs_at_int(raftcs_field(same, "tags"), 0), nullptr), id);
    }
    EXPECT_EQ(count, kCount);
    // The service shares this process, so count what destroying the call frees.
    const auto used_bytes = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
    const size_t before = used_bytes();
    call.reset();
    const size_t after = used_bytes(), bytes = reply_bytes(method);
    EXPECT_LE(before, after + 3 * bytes) << method << ": " << before - after << " for " << bytes;
  }
}
#endif

TEST_F(LargeReplies, HandlesAndStringsLastUntilTheNextResult) {
  const Call call = fetch("list", 1000), other = service_.prepare("take");
  Value item = raftcs_at_int(result(call), 7), tags = raftcs_scan(raftcs_field(item, "tags"));
  const char* name = raftcs_get_str(item, "name");
  for (Value scan = raftcs_scan(result(call)); raftcs_next(scan) != 0;)
    raftcs_get_str(scan, "name");
  EXPECT_STREQ(name, "user7");
  EXPECT_EQ(raftcs_set_value(arguments(other), "one", item), RAFTCS_OK);
  EXPECT_EQ(raftcs_at_int(result(call), 7), item);
  EXPECT_EQ(raftcs_next(tags), 1);
  EXPECT_EQ(raftcs_get_int(tags, nullptr), 7);
  EXPECT_EQ(raftcs_set_int(item, "id", 1), RAFTCS_ERR_BAD_STATE);
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(invoke(call), RAFTCS_OK);
    EXPECT_EQ(name[0], '\xff');
    EXPECT_EQ(raftcs_get_int(raftcs_at_int(result(call), 7), "id"), 7);
    EXPECT_EQ(raftcs_get_int(item, "id"), 0);
    EXPECT_TRUE(has(text(call), "a handle has expired"));
  }
  EXPECT_STREQ(raftcs_get_str(arguments(other), "one.name"), "user7");
}

}  // namespace
}  // namespace rig::calls
