// large_reply_test.cpp: a reply that is read in place behaves as a tree with all its nodes.
#include "tables/c_values/large_reply.hpp"

#include <gtest/gtest.h>

#include <random>

#include "tables/c_values/value_tree.hpp"

namespace raftcs::tables::values::TEST_FILE {
namespace {

const raftcs_value_functions_t& with = kValueFunctions;

Type type_from(const std::string& text) {
  return parse_message("m(a: " + text + ")").value().arguments[0].type;
}

// Inner maps and sets have duplicates, and a few values are not of their type.
void write_random(const Type& type, size_t count, std::mt19937& random, Out* out) {
  const auto write = [&](const Type& part) {
    write_random(part, count > 1000 && random() % 400 == 0 ? 900 : random() % 4, random, out);
  };
  if (count < 4 && random() % 100 == 0) {
    out->boolean(true);
  } else if (type.kind == Type::Kind::optional) {
    if (random() % 3 == 0)
      out->raw(kNil);
    else
      write(type.parts[0]);
  } else if (type.kind == Type::Kind::integer) {
    out->natural(random() % 8);
  } else if (type.kind == Type::Kind::text) {
    out->text(std::string(random() % 40, static_cast<char>('a' + random() % 26)));
  } else if (type.kind == Type::Kind::record) {
    out->map(type.fields.size());
    for (const Field& field : type.fields) {
      out->text(field.name);
      write_random(field.type, count, random, out);
    }
  } else {
    const bool is_map = type.kind == Type::Kind::map;
    is_map ? out->map(count) : out->array(count);
    for (size_t i = 0; i < count; ++i) {
      if (is_map) out->text(std::to_string(count > 1000 ? i : random() % 8));
      write(type.parts.back());
    }
  }
}

struct Reader {
  explicit Reader(const Type& type)
      : root(pool.make_root(&type, std::make_unique<Root>("result", Root::Access::read_only))) {}

  std::string name_of(raftcs_value_t* handle) {
    if (!pool.status().is_ok()) return "";
    const auto [known, is_new] = numbers.try_emplace(handle, handles.size());
    if (is_new) handles.push_back(handle);
    return std::to_string(known->second);
  }

  std::string call_any() {
    const auto pick = [&] {
      const size_t among = random() % 2 == 0 ? handles.size() : std::min<size_t>(handles.size(), 3);
      const size_t i = random() % among;
      return handles[random() % 4 == 0 ? i : handles.size() - 1 - i];
    };
    raftcs_value_t *value = pick(), *other = pick();
    const char* name = std::array<const char*, 4>{"a", "b"}[random() % 4];
    const size_t keys = random() % 2 == 0 ? 4 : 1600, key = random() % keys;
    switch (random() % 13) {
      case 0:
        return std::to_string(with.get_kind(value, name));
      case 1:
        return std::to_string(with.get_int(value, name));
      case 2:
        return strings.emplace_back(with.get_str(value, name));
      case 3:
        return std::to_string(with.count(value, name));
      case 4:
        return name_of(with.field(value, name));
      case 5:
        return name_of(with.at_uint(value, key));
      case 6:
        return name_of(with.at_str(value, std::to_string(key).c_str()));
      case 7:
        return name_of(with.at_value(value, other));
      case 8:
        return name_of(with.key(value));
      case 9:
        return name_of(with.scan_range(value, nullptr, nullptr, key % 2 == 0 ? 0 : 1));
      case 10:
        return std::to_string(with.set_empty(value, name));
      case 11:
        return key < 1500 ? "" : name_of(with.copy(value));
      default:
        return std::to_string(with.next(value));
    }
  }

  std::string step() {
    pool.clear_failure();
    const std::string result = call_any();
    return result + " " + std::to_string(pool.status().code()) + " " + pool.status().text();
  }

  Pool pool;
  Value* root;
  std::mt19937 random{1};
  std::vector<raftcs_value_t*> handles{handle_of(root)};
  std::map<raftcs_value_t*, size_t> numbers;
  std::vector<const char*> strings;
};

TEST(LargeReply, GivesTheValuesHandlesAndErrorsOfAWholeTree) {
  std::mt19937 random(1);
  for (const char* text :
       {"list[optional[str]]", "list[list[str]]", "list[{a: set[int], b: map[str, str]}]",
        "map[str, {a: list[str], b: optional[{a: int, b: map[str, int]}]}]",
        "{a: list[int], b: map[str, map[str, list[str]]]}"}) {
    const Type type = type_from(text);
    std::string packed;
    Out out(&packed);
    write_random(type, 1500, random, &out);
    Reader whole(type), lazy(type);
    ASSERT_TRUE(replace(whole.root, packed).is_ok());
    ASSERT_TRUE(LargeReply::load(lazy.root, Bytes::copy(packed)).is_ok());
    ASSERT_NE(lazy.pool.large_reply, nullptr) << text;
    for (int i = 0; i < 20'000; ++i) ASSERT_EQ(lazy.step(), whole.step()) << text << ", step " << i;
    for (size_t i = 0; i < whole.strings.size(); ++i)
      ASSERT_STREQ(lazy.strings[i], whole.strings[i]);
  }
}

TEST(LargeReply, AScanOfNumbersBuildsNoNodes) {
  const Type type = type_from("list[optional[int]]");
  std::vector<int64_t> numbers;
  for (int i = 0; i < 9000; ++i) numbers.push_back((i % 2 == 0 ? 1 : -1) * (int64_t{1} << i % 63));
  std::string packed;
  Out out(&packed);
  out.array(numbers.size() + 1);
  for (const int64_t number : numbers) out.integer(number);
  out.raw(kNil);
  Reader reader(type);
  ASSERT_TRUE(LargeReply::load(reader.root, Bytes::copy(packed)).is_ok());
  raftcs_value_t* forward = with.scan_range(reader.handles[0], nullptr, nullptr, 0);
  raftcs_value_t* back = with.scan_range(reader.handles[0], nullptr, nullptr, RAFTCS_SCAN_REVERSE);
  with.next(back);
  for (size_t i = 0; i < numbers.size(); ++i) {
    ASSERT_EQ(with.next(forward) + with.next(back), 2);
    ASSERT_EQ(with.get_int(forward, nullptr), numbers[i]);
    ASSERT_EQ(with.get_int(back, nullptr), numbers[numbers.size() - 1 - i]);
  }
  EXPECT_LT(reader.pool.next_serial(), 10U);
  with.get_float(back, nullptr);
  EXPECT_EQ(reader.pool.status().text(), "result[0] is optional[int], not a float");
  reader.pool.clear_failure();
  with.next(forward);
  with.get_int(forward, nullptr);
  EXPECT_EQ(reader.pool.status().code(), RAFTCS_ERR_NOT_FOUND);
}

TEST(LargeReply, ReadingAMatrixByColumnsBuildsALinearNumberOfNodes) {
  constexpr uint64_t kSide = 200;
  const Type type = type_from("list[list[int]]");
  std::string packed;
  Out out(&packed);
  out.array(kSide);
  for (uint64_t i = 0; i < kSide * kSide; ++i) (i % kSide == 0 ? out.array(kSide) : out).natural(i);
  Reader reader(type);
  ASSERT_TRUE(LargeReply::load(reader.root, Bytes::copy(packed)).is_ok());
  for (uint64_t column = 0; column < kSide; ++column) {
    for (uint64_t row = 0; row < kSide; ++row) {
      raftcs_value_t* cell = with.at_uint(with.at_uint(reader.handles[0], row), column);
      ASSERT_EQ(with.get_uint(cell, nullptr), row * kSide + column);
    }
  }
  EXPECT_LT(reader.pool.next_serial(), 10 * kSide * kSide);
}

}  // namespace
}  // namespace raftcs::tables::values::TEST_FILE
