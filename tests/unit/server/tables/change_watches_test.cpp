// change_watches_test.cpp: a reader learns of each change, by its key or as an unlisted one.
#include "server/tables/change_watches.hpp"

#include <gtest/gtest.h>

#include <utility>

#include "table_store/store.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::server::TEST_FILE {

using Kind = TableChanges::Kind;
using Numbers = std::vector<uint64_t>;

constexpr ServiceNum kWatched(1), kOther(2);
constexpr std::string_view kTwoTables = "table a was old: int -> int\ntable b: int -> int\n";

struct Reader final : ChangeReader {
  bool is_ready() override { return !is_busy; }
  void receive(TableChanges&& changes) override { received.push_back(std::move(changes)); }

  bool is_busy = false;
  std::vector<TableChanges> received;
};

class ChangeWatchesTest : public testing::Test {
 protected:
  ChangeWatchesTest() { set_schema(kTwoTables); }

  void set_schema(std::string_view schema) {
    ASSERT_TRUE(store_->put(store::kSchemaKey, schema).is_ok());
    pinned_ = store_->pin();
    service_.applied = pinned_.get();
    write({std::string(store::kSchemaKey)});
  }
  void start(ChangeFilter filter = {"s"}) {
    watches_.add(reader_, std::move(filter), Index());
    EXPECT_EQ(next_kind(), Kind::unlisted);
  }
  static std::string key(int table, uint64_t number) {
    std::string packed;
    tables::Out(&packed).natural(number);
    const tables::Table of{
        .name = {},
        .key = *tables::type_named("int"),
        .space = static_cast<store::Space>(std::to_underlying(store::Space::first_table) + table)};
    return *tables::encode_key(of, packed, tables::KeyUse::whole);
  }
  void write(const std::vector<std::string>& keys, ServiceNum service = kWatched) {
    rsm::ApplyOutput output;
    std::string& list = output.written_keys.emplace_back(service, "").second;
    for (const std::string& each : keys) store::list_key(&list, each);
    watches_.applied(output);
    applied_ = applied_.next();
  }
  std::optional<Kind> next_kind() {
    reader_->received.clear();
    watches_.report(applied_);
    if (reader_->received.empty()) return std::nullopt;
    EXPECT_EQ(reader_->received.size(), 1U);
    EXPECT_EQ(reader_->received[0].index, applied_);
    return reader_->received[0].kind;
  }
  Numbers keys_of(std::string_view table) const {
    const auto keys = reader_->received.at(0).keys_of(table);
    EXPECT_TRUE(keys) << keys.status().text();
    Numbers numbers;
    if (!keys) return numbers;
    tables::In in(keys->packed);
    for (uint32_t left = in.array(); left > 0; --left) numbers.push_back(in->read_uint("", 1000));
    return numbers;
  }
  raftcs_status_t status_of(std::string_view table) const {
    return reader_->received.at(0).keys_of(table).status().code();
  }

  const std::unique_ptr<store::Store> store_ = store::Store::create().value();
  std::shared_ptr<const store::Version> pinned_;
  NamedService service_{NamedService::Kind::tables, kWatched};
  Index applied_;
  std::vector<std::string> warnings_;
  const std::shared_ptr<Reader> reader_ = std::make_shared<Reader>();
  ChangeWatches watches_{[this](const std::string&) { return service_; },
                         [this](std::string text) { warnings_.push_back(std::move(text)); }};
};

TEST_F(ChangeWatchesTest, ListsOnlyTheRowsOfWatchedTables) {
  start({"s", {{"old", "later"}}});
  EXPECT_EQ(status_of("a"), RAFTCS_ERR_BAD_STATE);
  write({key(1, 1), store::key_in(store::Space::counts, "x"), std::string(store::kHooksKey),
         store::key_in(store::Space::index_entries, "x")});
  write({key(0, 1)}, kOther);
  EXPECT_EQ(next_kind(), std::nullopt);

  write({key(0, 300), key(1, 5), key(0, 2)});
  write({key(0, 300)});
  ASSERT_EQ(next_kind(), Kind::listed);
  EXPECT_EQ(keys_of("a"), (Numbers{2, 300}));
  EXPECT_EQ(keys_of("old"), (Numbers{2, 300}));
  EXPECT_EQ(keys_of("later"), Numbers{});
  EXPECT_EQ(status_of("b"), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(status_of("other"), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(next_kind(), std::nullopt);

  watches_.restored();
  EXPECT_EQ(next_kind(), Kind::unlisted);
  ASSERT_EQ(warnings_.size(), 1U);
  EXPECT_TRUE(warnings_[0].contains("table 'later' of service 's'"));
  watches_.remove(reader_.get());
  EXPECT_TRUE(watches_.empty());
}

TEST_F(ChangeWatchesTest, MergesForABusyReaderAndLosesNothingAroundAnOverflow) {
  start({.service = "s", .key_bytes_max = 12});  // two keys
  for (const uint64_t count : {2U, 3U, 100U}) {
    reader_->is_busy = true;
    for (uint64_t number = 1; number <= count; ++number) {
      write({key(0, number)});
      EXPECT_EQ(next_kind(), std::nullopt);
    }
    reader_->is_busy = false;
    ASSERT_EQ(next_kind(), count == 2 ? Kind::listed : Kind::unlisted);
    if (count == 2) {
      EXPECT_EQ(keys_of("a"), (Numbers{1, 2}));
    }
    write({key(1, 7)});
    ASSERT_EQ(next_kind(), Kind::listed);
    EXPECT_EQ(keys_of("a"), Numbers{});
    EXPECT_EQ(keys_of("b"), Numbers{7});
  }
}

TEST_F(ChangeWatchesTest, FollowsTheSchemaAndTheNamesOfTheLocalCode) {
  start({"s", {{"new"}}});
  service_.code = std::make_shared<tables::Definition>(
      tables::Definition{{{.name = "new", .other_names = {"b"}}}, {}});
  EXPECT_EQ(next_kind(), Kind::unlisted);
  write({key(1, 4)});
  ASSERT_EQ(next_kind(), Kind::listed);
  EXPECT_EQ(keys_of("new"), Numbers{4});

  set_schema("table a: int -> int\ntable -b: int -> int\ntable new: int -> int\n");
  EXPECT_EQ(next_kind(), Kind::unlisted);
  write({key(1, 4), key(2, 5)});
  ASSERT_EQ(next_kind(), Kind::listed);
  EXPECT_EQ(keys_of("new"), Numbers{5});
}

TEST_F(ChangeWatchesTest, FollowsTheNameOfTheService) {
  const NamedService with_tables = std::exchange(service_, {NamedService::Kind::not_known});
  watches_.add(reader_, {"s"}, Index());
  EXPECT_EQ(next_kind(), std::nullopt);
  const std::pair<NamedService, Kind> steps[] = {
      {{NamedService::Kind::missing}, Kind::unlisted},
      {{NamedService::Kind::deterministic, kOther}, Kind::unsupported},
      {with_tables, Kind::unlisted},
      {{NamedService::Kind::not_known}, Kind::unlisted}};
  for (const auto& [service, kind] : steps) {
    service_ = service;
    EXPECT_EQ(next_kind(), kind);
    EXPECT_EQ(next_kind(), std::nullopt);
  }
  ASSERT_EQ(warnings_.size(), 1U);
  EXPECT_TRUE(warnings_[0].contains("service 's', which does not exist"));
}

TEST_F(ChangeWatchesTest, WaitsUntilTheReplicaCanBeRead) {
  watches_.add(reader_, {"s"}, applied_.next());
  EXPECT_EQ(next_kind(), std::nullopt);
  write({key(0, 1)});
  EXPECT_EQ(next_kind(), Kind::unlisted);

  const NamedService readable = std::exchange(service_, {});
  write({key(0, 2)});
  EXPECT_EQ(next_kind(), std::nullopt);
  service_ = readable;
  ASSERT_EQ(next_kind(), Kind::listed);
  EXPECT_EQ(keys_of("a"), Numbers{2});
}

}  // namespace raftcs::server::TEST_FILE
