// service_import_test.cpp: a whole service passes through its export, in pieces of any size.
#include "tables/admin/service_import.hpp"

#include "base/prng.hpp"
#include "rig.hpp"
#include "table_store/imported_keys.hpp"
#include "tables/admin/service_export.hpp"
#include "tables/admin/timers.hpp"
#include "tables/rows/deferred_hooks.hpp"
#include "tables/rows/sweep.hpp"

namespace raftcs::tables::test {
namespace {

using store::TaskKind;

struct DeclaredCode final : Code {
  Result<std::unique_ptr<Worker>> start_worker() override {
    return Status(RAFTCS_ERR_UNSUPPORTED, "an import runs no code");
  }
};

class MovedService : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(source_.deploy({"t: (str, decimal) -> {a: str, b: int = 0}"}).is_ok());
    reset_target();
  }

  void reset_target() {
    target_.store = store::Store::create().value();
    const store::ImportState state{.stage = store::ImportStage::loading, .export_id = 1};
    ASSERT_TRUE(target_.store->put(store::kImportStateKey, state.encode()).is_ok());
    ASSERT_TRUE(
        target_.store
            ->put(store::kSessionAliasesKey, store::SessionAliases::encode(SessionNum(100), {}))
            .is_ok());
  }

  void change_source(const std::function<void(Overlay*)>& change) {
    Overlay rows;
    rows.rebase(source_.store->tree(), 0);
    rows.begin(1);
    change(&rows);
    ByteWriter writes;
    rows.commit(&writes);
    source_.write(writes.take_bytes());
  }

  std::string exported(const SessionKeys& open = {}) const {
    const store::Tree tree = source_.store->tree();
    const rsm::NamesView keys = keys_.view();
    const ServiceExport whole(tree, open, 7000, {.service = ServiceNum(1), .of_cluster = &keys});
    std::string stream;
    for (std::optional<std::string> key = ""; key;) {
      const ExportPage page = whole.read(tree, stream.size(), *key).value();
      stream += page.bytes;
      key = page.next_key;
    }
    return stream;
  }

  int32_t load(uint64_t offset, std::string_view piece) {
    std::string call(kToolMark);
    Out(&call).array(4).text("load").natural(1).natural(offset).bytes(piece);
    DeclaredCode code;
    code.definition = source_.code;
    const CallResult result =
        run_load(target_.store->tree(), call, {.code = &code, .cluster_ms = 9000});
    target_.write(result.writes);
    return -result.app_code;
  }

  static std::map<std::string, std::string> data_of(const Rig& rig) {
    std::map<std::string, std::string> all{{"", rig.schema()}};
    rig.store->tree().for_each_from(
        store::key_in(store::Space::counts),
        [&all](const store::Row& row) { return all.emplace(row.key, row.value).second; });
    return all;
  }

  void add_key(char service, const std::string& name, int64_t until_ms) {
    const uint64_t num = keys_.begin(service + name, 5, LogTime() + until_ms * kNsPerMs);
    keys_.answer(num, 3, Index(1), Bytes::copy(name));
  }

  rsm::Names keys_;
  Rig source_, target_;
};

TEST_F(MovedService, RowsAndTimersKeepTheirBytesWhereverTheStreamIsCutOrRepeated) {
  Prng random(1);
  for (const size_t row_bytes : {size_t{10}, size_t{100'000}}) {
    for (int i = 0; i < 12; ++i) {
      const std::string name = std::to_string(i), text(random.between(1, row_bytes), 'x');
      ASSERT_EQ(source_.failure_of_put("[k," + name + "]", "{a:" + text + "}"), "");
      change_source([&](Overlay* rows) { schedule(rows, {.name = name}, i % 2, i); });
    }
    const std::string stream = exported();
    reset_target();
    for (size_t at = 0, size = 0; at < stream.size(); at += size) {
      ASSERT_EQ(store::ImportState::of(target_.store->tree()).stage, store::ImportStage::loading);
      size = random.between(1, row_bytes / 2);
      for (int copy = 0; copy < 2; ++copy) ASSERT_EQ(load(at, stream.substr(at, size)), RAFTCS_OK);
    }
    EXPECT_EQ(data_of(target_), data_of(source_));
    EXPECT_EQ(store::ImportState::of(target_.store->tree()).clock_offset_ms, -2000);
    EXPECT_LT(target_.store->data_bytes(), source_.store->data_bytes() + 200);
  }
}

TEST_F(MovedService, ItsOwnIdempotencyKeysMoveAndAreSweptWhenTheLastHasExpired) {
  add_key(1, "expired", 6000);
  for (int i = 0; i < 60'000; ++i) add_key(i < 45'000 ? 2 : 1, std::to_string(i), 100'000 - i);
  ASSERT_EQ(load(0, exported()), RAFTCS_OK);
  int next = 45'000;
  visit_prefix(target_.store->tree(), store::key_in(store::Space::imported_keys),
               [&next](const store::Row& row) {
                 const auto key = store::ImportedKey::of(row);
                 EXPECT_EQ(key.name, std::to_string(next++));
                 EXPECT_EQ(std::tuple(key.fingerprint, key.app_code, key.reply),
                           std::tuple(5u, 3, key.name));
                 return true;
               });
  EXPECT_EQ(next, 60'000);

  EXPECT_FALSE(have_imported_keys_expired(*target_.store->pin(), 55'001));  // still importing
  ASSERT_TRUE(target_.store->erase(store::kImportStateKey).is_ok());
  EXPECT_FALSE(have_imported_keys_expired(*target_.store->pin(), 55'000));
  EXPECT_TRUE(have_imported_keys_expired(*target_.store->pin(), 55'001));
  ByteWriter writes;
  drop_imported_keys(&writes);
  target_.write(writes.take_bytes());
  while (needs_sweep(target_.store->tree())) target_.write(sweep_step(target_.store->tree(), {}));
  EXPECT_EQ(target_.store->space_bytes(store::Space::imported_keys), 0u);
}

TEST_F(MovedService, DroppedDataIsLeftOutBeforeItsSweep) {
  ASSERT_TRUE(source_.deploy({"gone: str -> str"}).is_ok());
  ASSERT_EQ(source_.failure_of_put("k", "secret"), "");
  ASSERT_TRUE(source_.deploy({"u: str -> {old: str = \"\", n: int}"}).is_ok());
  ASSERT_EQ(source_.failure_of_put("k", "{old:secret,n:4}"), "");
  ASSERT_TRUE(source_.deploy({"u: str -> {n: int}"}).is_ok());
  ASSERT_EQ(source_.drop("gone"), "");
  ASSERT_EQ(source_.drop("u", "old"), "");
  EXPECT_FALSE(has(exported(), "secret"));
  ASSERT_EQ(load(0, exported()), RAFTCS_OK);
  ASSERT_TRUE(target_.deploy({"u: str -> {n: int}"}).is_ok());
  EXPECT_EQ(target_.get("k"), V("{n:4}"));
}

TEST_F(MovedService, ExactlyTheSessionsThatTheServiceHasSeenGetTheirEndHooks) {
  change_source([](Overlay* rows) {
    rows->set(store::kHooksKey, "");
    rows->set(store::hook_key(9, 2, TaskKind::session_end), "");
    schedule_retry(rows, {.kind = TaskKind::session_end, .session = 3}, "failed", 0);
    note_hook_without_end(rows, {.kind = TaskKind::session_end, .session = 4});
    rows->set(store::hook_key(9, 5, TaskKind::session_start), "");
    rows->set(store::hook_key(9, 6, TaskKind::session_start), "");
    rows->set(store::hook_key(10, 6, TaskKind::session_end), "");
    note_hook_without_end(rows, {.kind = TaskKind::session_start, .session = 7});
  });
  EXPECT_EQ(count_timers(source_.store->tree()), 0u);
  ASSERT_EQ(load(0, exported({{SessionNum(1), "ann"}, {SessionNum(5), ""}, {SessionNum(7), ""}})),
            RAFTCS_OK);
  const store::Tree tree = target_.store->tree();
  std::string ended;
  visit_prefix(tree, store::key_in(store::Space::hooks), [&](const store::Row& row) {
    ended += std::to_string(hook_of(row).session) + hook_of(row).name + " ";
    return true;
  });
  EXPECT_EQ(ended, "1ann 2 3 4 ");
  EXPECT_FALSE(have_exported_sessions_ended(tree, store::SessionAliases::of(tree)));
}

TEST_F(MovedService, CodeThatWouldMisreadTheRowsRefusesTheImport) {
  ASSERT_TRUE(source_.deploy({"debts: (a: str, b: str) -> int"}).is_ok());
  for (const char* table : {"table debts: (b: str, a: str) -> int", "table debts: int -> int"}) {
    source_.code = parse_definition(table).value();
    EXPECT_EQ(load(0, exported()), RAFTCS_ERR_VERSION_MISMATCH) << table;
  }
}

// The event loop reads these records, and Rig::write() checks that members could apply the result.
TEST_F(MovedService, AChangedStreamIsRefusedOrGivesAServiceThatExportsAgain) {
  ASSERT_EQ(source_.failure_of_put("[k,1]", "{a:x}"), "");
  change_source([](Overlay* rows) { schedule(rows, {.name = "n"}, 0, 5); });
  add_key(1, "key", 8000);
  const std::string stream = exported();
  Prng random(2);
  for (int round = 0; round < 1000; ++round) {
    std::string changed = stream;
    changed[random.below(changed.size())] = static_cast<char>(random.next());
    reset_target();
    if (load(0, changed) != RAFTCS_OK) continue;
    const store::Tree tree = target_.store->tree();
    EXPECT_TRUE(ServiceExport(tree, {}, 0).read(tree, UINT64_MAX, "").is_ok()) << round;
  }
}

TEST(SessionAliases, NoSessionOfTheClusterHasTheNumberOfAnExportedOne) {
  const store::SessionAliases aliases(Bytes::copy(store::SessionAliases::encode(
      SessionNum(50), {SessionNum(3), SessionNum(8), SessionNum(9)})));
  for (const auto& [own, seen] :
       std::map<uint64_t, uint64_t>{{0, 0}, {3, 50}, {8, 51}, {9, 52}, {53, 53}}) {
    EXPECT_EQ(aliases.in_service(SessionNum(own)).value, seen);
    EXPECT_EQ(aliases.in_cluster(SessionNum(seen)).value, own);
  }
  EXPECT_FALSE(aliases.in_cluster(SessionNum(8)));
}

}  // namespace
}  // namespace raftcs::tables::test
