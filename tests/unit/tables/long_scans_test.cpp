// long_scans_test.cpp: scans and exports return the same pages after their pins have advanced.
#include "base/prng.hpp"
#include "rig.hpp"
#include "rsm/ops.hpp"
#include "tables/admin/tool_reader.hpp"
#include "tables/deploy/deployment_writes.hpp"
#include "tables/rows/index_build.hpp"
#include "tables/rows/index_catalog.hpp"

namespace raftcs::tables::TEST_FILE {
namespace {

using test::V;

class LongScans : public testing::Test, public test::Rig {
 protected:
  void SetUp() override {
    ASSERT_EQ(deploy({"t: int -> {name: str, age: int}", "by_age: index t(age)"}).text(), "");
    write(deployment_writes(store->tree(), code, {}, Occasion::activation).value());
    while (IndexCatalog::of(store->tree()).next_to_build() != nullptr)
      write(index_build_step(store->tree(), {}).writes);
    for (int i = 0; i < 600; ++i) change();
    head_ = store->head();
    ASSERT_EQ(ask(V("[export,1]")).app_code, 0);
  }

  void change() {
    const std::string key = std::to_string(random_.below(500));
    if (random_.chance(0.25)) {
      call([raw = V(key)](raftcs_txn_t* txn) { txn->erase(txn, 0, raw.data(), raw.size()); });
    } else {
      const std::string name(random_.between(1, 4000), 'n');
      const std::string age = std::to_string(random_.below(50));
      ASSERT_EQ(failure_of_put(key, "{name:" + name + ",age:" + age + "}"), "");
    }
    reader_.set_tables(store->pin());
  }
  CallResult ask(const std::string& arguments) {
    return reader_.answer(std::string(kToolMark) + arguments, SessionNum(1), Mono());
  }

  struct Page {
    std::string request, reply;
  };
  // Returns what the page has, and sets the key after it.
  std::string read(const std::string& request, std::optional<std::string>* key) {
    const CallResult result = ask(request);
    EXPECT_EQ(result.app_code, 0) << result.reply.str();
    pages_.push_back({request, result.reply.str()});
    In in(result.reply.view());
    in.array();
    const std::string content(in.value());
    const std::string_view next = in.value();
    *key = next == kNil || result.app_code != 0 ? std::nullopt
                                                : std::optional(std::string(In(next).text()));
    return content;
  }
  void read_export() {
    uint64_t offset = 0;
    for (std::optional<std::string> key = ""; key;) {
      std::string request;
      Out(&request)
          .array(5)
          .text("read_export")
          .natural(1)
          .natural(head_)
          .natural(offset)
          .bytes(*key);
      const std::string content = read(request, &key);
      offset += In(content).text().size();
    }
  }
  void scan(const char* verb, const char* name, bool is_reverse) {
    for (std::optional<std::string> key = ""; key;) {
      std::string request;
      Out out(&request);
      out.array(10).text(verb).natural(1).natural(head_).text(name).raw(kNil).raw(kNil).raw(kNil);
      out.boolean(is_reverse).bytes(*key).natural(20);
      read(request, &key);
    }
  }
  void expect_same_pages(int steps) {
    const std::weak_ptr<const store::Version> first = store->pin();
    for (int step = 0; step < steps; ++step) {
      for (int i = 0; i < 6; ++i) change();
      if (random_.chance(0.5)) store->advance_long_reads(0);
      const Page& page = pages_[random_.below(pages_.size())];
      ASSERT_TRUE(ask(page.request).reply.view() == page.reply) << step;
    }
    EXPECT_TRUE(first.expired());
  }

  Prng random_{1};
  ToolReader reader_;
  uint64_t head_ = 0;
  std::vector<Page> pages_;
};

TEST_F(LongScans, AnExportResumesAtAnyPage) {
  read_export();
  ASSERT_GT(pages_.size(), 3u);
  expect_same_pages(30);
}

TEST_F(LongScans, ReadTablesAndIndexesInBothDirections) {
  for (const bool is_reverse : {false, true}) {
    scan("read", "t", is_reverse);
    scan("read_index", "by_age", is_reverse);
  }
  ASSERT_GT(pages_.size(), 40u);
  expect_same_pages(150);
}

TEST_F(LongScans, TheirSavedRowsCountAsKept) {
  for (int i = 0; i < 300; ++i) change();
  store->advance_long_reads(0);
  EXPECT_GT(reader_.kept_bytes(), 100'000u);
  EXPECT_EQ(reader_.kept_bytes() + reader_.unused_mapped_bytes(), store::Memory::kSegmentBytes);
  EXPECT_EQ(reader_.sessions_with_old_states(), std::vector{SessionNum(1)});
  reader_.end_oldest("no memory");
  EXPECT_EQ(reader_.kept_bytes(), 0u);
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
