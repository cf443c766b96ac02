// The change feed and the repairs of `raftcs table`, on a store without a log.
#include "table_store/feed.hpp"

#include "base/prng.hpp"
#include "rig.hpp"
#include "rsm/ops.hpp"
#include "tables/admin/tool_feed.hpp"
#include "tables/admin/tool_reader.hpp"
#include "tables/admin/tool_repair.hpp"
#include "tables/rows/sweep.hpp"

namespace raftcs::tables::TEST_FILE {
namespace {

using test::has;
using test::V;

std::string tool(const std::string& call) { return std::string(kToolMark) + V(call); }

struct Page {
  int32_t refusal = 0;
  std::vector<std::string> changes{};  // each without its number
  std::string position{};
  uint64_t part = 0;
  bool has_more = false;
};

struct Fed : test::Rig {
  explicit Fed(uint64_t keep_bytes, const char* table = "t: int -> str") {
    EXPECT_TRUE(deploy({table, "other: int -> int"}));
    keep(keep_bytes);
  }
  void commit(const Bytes& writes) {
    EXPECT_TRUE(store::write_with_feed(*store, store->head() + 1, writes));
    store->set_head(store->head() + 1);
  }
  uint64_t keep(uint64_t bytes) {
    const std::string call = tool("[feed," + std::to_string(bytes) + "]");
    const CallResult result = run_feed_command(*store->pin(), call, 1);
    EXPECT_EQ(result.app_code, 0);
    commit(result.writes);
    return result.growth_bytes;
  }
  void renew_id() { commit(store::renew_feed_id(*store->pin(), 1)); }
  void run(const Body& body) {
    const Bytes writes = propose(body, Call::Kind::command, V("[run]")).writes;
    discard();
    commit(writes);
  }
  void set(const std::string& key, const std::string& row) {
    run([&](raftcs_txn_t* txn) { put(txn, V(key), V(row)); });
  }
  Page read(const std::string& position, uint64_t part = 0, const std::string& table = "nil") {
    std::string call(kToolMark);
    Out out(&call);
    out.array(4).text("changes");
    (position.empty() ? out.raw(kNil) : out.text(position)).natural(part).raw(V(table));
    ToolReader reader;
    reader.set_tables(store->pin());
    ToolReader::Surroundings cluster{};
    cluster.level = level;
    const CallResult result = reader.answer(call, SessionNum(1), Mono(), cluster);
    Page page{.refusal = -result.app_code};
    if (result.app_code != 0) return page;
    In in(result.reply.view());
    in.map(), in.text();
    for (const std::string_view change : in.values(in.array())) {
      In fields(change);
      fields.array(), fields.value();
      page.changes.push_back(std::string("\x94").append(fields.rest()));
    }
    page.position = (in.text(), in.text());
    page.part = (in.text(), in->read_uint("", UINT64_MAX));
    page.has_more = (in.text(), in->read_bool(""));
    return page;
  }
  uint64_t used_bytes() const { return store->space_data_bytes(store::Space::feed); }
  void free_excess() {
    while (store::has_feed_excess(*store->pin()))
      commit(store::free_feed_excess(*store->pin(), 1 << 20));
  }
  std::string repair(const std::string& table_and_key, const std::string& fields) {
    std::string call(kToolMark);
    Out(&call).array(5).text("set").raw(V(table_and_key).substr(1)).boolean(false).raw(V(fields));
    const CallResult result = run_repair(store->tree(), call, {}).result;
    commit(result.writes);
    return result.reply.str();
  }

  uint32_t level = rsm::kLevelMax;
};

std::string id_of(const std::string& position) { return position.substr(0, 16); }
std::string later(const std::string& position, uint64_t transactions) {
  return position.substr(0, 17) + std::to_string(std::stoull(position.substr(17)) + transactions);
}

TEST(Feed, HasTheNetChangesOfEachTransaction) {
  Fed fed(1 << 20);
  const std::string start = fed.read("").position;
  fed.set("1", "a");
  fed.run([](raftcs_txn_t* txn) {
    test::Rig::put(txn, V("1"), V("b"));
    test::Rig::put(txn, V("1"), V("c"));
    test::Rig::put(txn, V("2"), V("brief"));
    txn->erase(txn, 0, "\2", 1);
    txn->put(txn, 1, "\5", 1, "\6", 1);
  });
  fed.run([](raftcs_txn_t* txn) { txn->erase(txn, 0, "\1", 1); });
  const Page all = fed.read(start);
  EXPECT_EQ(all.changes, (std::vector{V("[insert,t,1,a]"), V("[update,t,1,c]"),
                                      V("[insert,other,5,6]"), V("[delete,t,1,nil]")}));
  EXPECT_EQ(fed.read(start, 0, "other").changes, std::vector{V("[insert,other,5,6]")});
  EXPECT_TRUE(fed.read(all.position).changes.empty());
  EXPECT_EQ(fed.read(all.position + "0").refusal, RAFTCS_ERR_EVICTED);
  fed.level = rsm::kLevelFeedHistory - 1;
  for (const std::string& wrong : {all.position + "0", start.substr(1), start + "x", V("[1]")})
    EXPECT_EQ(fed.read(wrong).refusal, RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(fed.read(start, 1000).refusal, RAFTCS_ERR_INVALID_ARGUMENT);
}

TEST(Feed, AnEarlierIdContinuesUpToItsEnd) {
  Fed fed(1 << 20);
  const std::string start = fed.read("").position;
  fed.set("1", "a");
  fed.commit({});
  const std::string end = fed.read("").position;
  fed.renew_id();
  fed.renew_id();
  fed.set("2", "b");
  const std::string second_end = fed.read("").position;
  fed.renew_id();
  const std::string newest = fed.read("").position;
  EXPECT_NE(id_of(second_end), id_of(end));
  EXPECT_NE(id_of(newest), id_of(second_end));

  const Page first = fed.read(start), second = fed.read(end), third = fed.read(second_end);
  EXPECT_EQ(first.changes, std::vector{V("[insert,t,1,a]")});
  EXPECT_EQ(first.position, end);
  EXPECT_EQ(second.changes, std::vector{V("[insert,t,2,b]")});
  EXPECT_EQ(second.position, second_end);
  EXPECT_TRUE(first.has_more && second.has_more);
  EXPECT_TRUE(third.changes.empty() && !third.has_more);
  EXPECT_EQ(third.position, newest);
  EXPECT_EQ(fed.read(id_of(newest) + start.substr(16)).changes, first.changes);

  EXPECT_EQ(fed.read(later(end, 1)).refusal, RAFTCS_ERR_EVICTED);
  EXPECT_EQ(fed.read(end, 1).refusal, RAFTCS_ERR_EVICTED) << "it has a part of a lost transaction";
  EXPECT_EQ(fed.read(newest, 1).refusal, RAFTCS_ERR_EVICTED);
  EXPECT_EQ(fed.read("0123456789abcdef" + end.substr(16)).refusal, RAFTCS_ERR_EVICTED);
}

TEST(Feed, ARestartedFeedInheritsNoId) {
  Fed fed(1 << 20);
  const std::string first = fed.read("").position;
  fed.renew_id();
  const std::string second = fed.read("").position;
  Bytes writes;
  restart_feed(*fed.store->pin(), 1, &writes);
  fed.commit(writes);
  fed.renew_id();
  for (const std::string& position : {first, second, later(first, 2), later(second, 1)})
    EXPECT_EQ(fed.read(position).refusal, RAFTCS_ERR_EVICTED);
  fed.keep(0);
  EXPECT_FALSE(fed.store->tree().get(store::kEndedFeedIdsKey));
}

TEST(Feed, IdsTakeNoRoomFromChangesAndAreBounded) {
  Fed fed(4096);
  const auto stored_ids = [&fed] {
    return fed.store->tree().get(store::kEndedFeedIdsKey).value_or("").size() / 16;
  };
  const std::string start = fed.read("").position;
  fed.set("1", "a");
  const uint64_t used_bytes = fed.used_bytes();
  fed.renew_id();
  const std::string second = fed.read("").position;
  // Thousands of further leaderships, in one step.
  std::string ids(fed.store->tree().get(store::kEndedFeedIdsKey).value_or(""));
  for (uint64_t id = 2; id < store::kEndedFeedIdsMax; ++id) {
    store::append_number(&ids, id);
    store::append_number(&ids, fed.store->head());
  }
  ASSERT_TRUE(fed.store->put(store::kEndedFeedIdsKey, ids).is_ok());
  fed.renew_id();
  EXPECT_EQ(fed.read(start).changes, std::vector{V("[insert,t,1,a]")});
  EXPECT_EQ(fed.used_bytes(), used_bytes);
  fed.renew_id();
  EXPECT_EQ(stored_ids(), store::kEndedFeedIdsMax);
  EXPECT_EQ(fed.read(start).refusal, RAFTCS_ERR_EVICTED);
  EXPECT_EQ(fed.read(second).refusal, 0);

  for (int i = 0; i < 10; ++i) fed.set("1", std::string(1000, 'a'));
  fed.renew_id();
  EXPECT_EQ(stored_ids(), 1u);
}

TEST(Feed, ALargeTransactionSpansPages) {
  Fed fed(8 << 20);
  Page page{.position = fed.read("").position, .has_more = true};
  const std::string start = page.position;
  fed.run([](raftcs_txn_t* txn) {
    for (int i = 0; i < 5000; ++i)
      test::Rig::put(txn, V(std::to_string(i)), V(std::string(i == 7 ? 300'000 : 9, 'x')));
  });
  size_t pages = 0, changes = 0;
  for (; page.has_more; ++pages, changes += page.changes.size()) {
    EXPECT_EQ(page.position, start);
    page = fed.read(page.position, page.part);
    EXPECT_EQ(page.part != 0, page.has_more);
  }
  EXPECT_GT(pages, 2u);
  EXPECT_EQ(changes, 5000u);

  const std::string end = page.position;
  page = fed.read(start);
  for (changes = page.changes.size(); page.part != 0; changes += page.changes.size()) {
    EXPECT_EQ(page.position, start);
    fed.renew_id();
    page = fed.read(page.position, page.part);
  }
  EXPECT_EQ(page.position, end) << "a failover must not rename a transaction that is being read";
  EXPECT_EQ(changes, 5000u);
}

TEST(Feed, LargeDefaultsSplitEvenOnePart) {
  Fed fed(1 << 20, "t: int -> {a: int}");
  Page page{.position = fed.read("").position, .has_more = true};
  fed.run([](raftcs_txn_t* txn) {
    for (int i = 0; i < 20; ++i) test::Rig::put(txn, V(std::to_string(i)), V("{a:1}"));
  });
  const std::string table = "t: int -> {a: int, b: str = \"" + std::string(100'000, 'x') + "\"}";
  ASSERT_TRUE(fed.deploy({table.c_str()}));
  int key = 0;
  while (page.has_more) {
    page = fed.read(page.position, page.part);
    EXPECT_LE(page.changes.size(), 3u);
    for (const std::string& change : page.changes)
      EXPECT_TRUE(
          change.starts_with(V("[insert,t," + std::to_string(key++) + ",0]").substr(0, 11)));
  }
  EXPECT_EQ(key, 20);
}

TEST(Feed, AnyPositionGivesAllLaterChangesOrIsGone) {
  Prng random(5);
  uint64_t keep_bytes = 16 << 10;
  Fed fed(keep_bytes);
  std::vector<std::string> positions, rows;
  for (int i = 0; i < 400; ++i) {
    if (random.chance(0.02)) {
      fed.keep(keep_bytes = 4096 * random.between(1, 8));
      fed.free_excess();
    }
    positions.push_back(fed.read("").position);
    rows.emplace_back(random.between(1, random.chance(0.05) ? 20'000 : 300), 'a' + i % 26);
    fed.set("1", rows.back());
    ASSERT_LE(fed.used_bytes(), keep_bytes);
    const size_t from = positions.size() - 1 - random.below(std::min<size_t>(positions.size(), 60));
    const Page page = fed.read(positions[from]);
    uint64_t bytes = 0;
    for (size_t n = from; n < rows.size(); ++n) bytes += rows[n].size() + 40;
    if (page.refusal != 0) {
      ASSERT_EQ(page.refusal, RAFTCS_ERR_EVICTED);
      ASSERT_GT(bytes, 3500u) << "it has dropped more than the smallest size requires";
      continue;
    }
    ASSERT_EQ(page.changes.size(), rows.size() - from);
    for (size_t n = from; n < rows.size(); ++n)
      ASSERT_TRUE(page.changes[n - from].ends_with(V(rows[n])));
  }
}

TEST(Feed, ItsSizeIsChargedUntilItsRecordsAreFreed) {
  Fed fed(8192);
  fed.set("1", std::string(100, 'a'));
  const uint64_t charged = store::charged_bytes(*fed.store->pin());
  for (int i = 0; i < 100; ++i) fed.set("1", std::string(100, 'a'));
  EXPECT_EQ(store::charged_bytes(*fed.store->pin()), charged);
  const std::string position = fed.read("").position;
  EXPECT_EQ(fed.keep(10'000), 10'000u - 8192);
  EXPECT_EQ(fed.read(position).refusal, 0);
  fed.keep(0);
  EXPECT_EQ(fed.read(position).refusal, RAFTCS_ERR_EVICTED);
  EXPECT_EQ(fed.read("").refusal, RAFTCS_ERR_BAD_STATE);
  EXPECT_GT(store::charged_feed_bytes(*fed.store->pin()), 4096u);
  fed.free_excess();
  EXPECT_EQ(store::charged_bytes(*fed.store->pin()), charged - 8192);
  fed.keep(8192);
  EXPECT_EQ(fed.read(position).refusal, RAFTCS_ERR_EVICTED);
}

TEST(Feed, ADropBeginsAnotherFeedThatItsSweepDoesNotFill) {
  Fed fed(1 << 20, "t: int -> {a: int, b: int = 0}");
  fed.set("1", "{a:1,b:2}");
  const std::string before = fed.read("").position;
  ASSERT_TRUE(fed.deploy({"t: int -> {a: int}"}));
  Bytes writes = run_drop(fed.store->tree(), test::drop_call("t", "b"), {.code = &fed.code}).writes;
  restart_feed(*fed.store->pin(), 1, &writes);
  fed.commit(writes);
  const std::string after = fed.read("").position;
  ASSERT_TRUE(needs_sweep(fed.store->tree()));
  while (needs_sweep(fed.store->tree())) fed.commit(sweep_step(fed.store->tree(), {}));
  EXPECT_EQ(fed.read(before).refusal, RAFTCS_ERR_EVICTED);
  EXPECT_TRUE(store::has_feed_excess(*fed.store->pin()));
  fed.free_excess();
  fed.set("1", "{a:3}");
  EXPECT_EQ(fed.read(after).changes, std::vector{V("[update,t,1,{a:3}]")});
}

TEST(Repair, ChangesOnlyTheGivenFieldsAtAnyDepth) {
  Fed fed(1 << 20, "t: int -> {n: int, at: optional[{zip: int = 0, city: str}], tags: list[int]}");
  const std::string first = "{n:1,at:{zip:2,city:x},tags:[1,2]}";
  fed.set("1", first);
  EXPECT_EQ(fed.repair("[t,1]", "{tags:[3],at:{city:y}}"), V(first));
  const std::string second = V("{n:1,at:{zip:2,city:y},tags:[3]}");
  EXPECT_TRUE(has(fed.repair("[t,1]", "{at:{town:z}}"), "field 'at': there is no field 'town'"));
  EXPECT_TRUE(has(fed.repair("[t,1]", "{n:x}"), "field 'n'"));
  EXPECT_TRUE(has(fed.repair("[t,1]", "{n:1,n:2}"), "two values"));
  EXPECT_TRUE(has(fed.repair("[t,2]", "{n:1}"), "no row"));
  EXPECT_EQ(fed.repair("[t,1]", "{at:nil}"), second);
  EXPECT_TRUE(has(fed.repair("[t,1]", "{at:{zip:3}}"), "city"));
  EXPECT_EQ(fed.repair("[t,1]", "{}"), V("{n:1,at:nil,tags:[3]}"));
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
