// sequences_test.cpp: calls the functions of raftcs_value.h in random order, on any handles.
// For other seeds, pass --gtest_random_seed=N; for a longer run, also --gtest_repeat=N.
#include <algorithm>
#include <random>

#include "rig.hpp"

namespace rig::sequences {

// Each record has the fields a, b and c, and each tuple two elements, so random names often fit.
const std::string kInner = "{a: int = 1, b: set[int] = #920102, c: optional[str]}";
const std::vector<std::string> kFields = {
    "a: set[(int, int)], b: (int, int) = #920102, c: optional[set[int]]",
    "a: list[" + kInner + "], b: map[int, " + kInner + "], c: optional[" + kInner + "]",
    "a: map[str, set[str]] = #81a16191a162, b: list[list[uint8]] = #91920102, c: str = \"a\"",
    "a: optional[(bool, list[float])], b: map[int, optional[bytes]], c: optional[int] = 2",
    "a: int, b: set[int], c: optional[{a: int, b: optional[map[int, int]], c: " + kInner + "}]"};
constexpr const char* kNames[] = {"a", "b", "c", "a", "b", "c", "0", "1", "b.0", "c.a", "c.c.b"};
constexpr const char* kTexts[] = {"", "a", "b", "a string that is too long to be stored inline"};
constexpr size_t kSteps = 60, kPrograms = 5;

using Handles = std::vector<Value>;
using Program = std::vector<uint32_t>;  // the seed of each step

// Returns the handle that the step has obtained, if any. `call` is null in a method.
Value take_step(uint32_t seed, const Handles& all, raftcs_call_t* call) {
  std::minstd_rand random(seed);
  const auto below = [&](size_t end) { return static_cast<uint32_t>(random() % end); };
  const auto pick = [&] { return all.rbegin()[below(below(2) ? all.size() : 3)]; };
  const Value v = pick(), other = pick(), bound = below(2) ? pick() : nullptr;
  const char* name = below(2) ? kNames[below(std::size(kNames))] : nullptr;
  const uint32_t n = below(4);
  size_t len = 0;
  // clang-format off
  switch (below(64)) {  // functions that rarely succeed have several cases
    case 0: n < 2 ? raftcs_exists(v, name) : raftcs_get_kind(v, name); break;
    case 1: raftcs_get_bool(v, name); break;
    case 2: raftcs_get_int(v, name); break;
    case 3: raftcs_get_uint(v, name); break;
    case 4: raftcs_get_float(v, name); break;
    case 5: EXPECT_NE(*raftcs_get_str(v, name), '\xff'); break;
    case 6: raftcs_get_bytes(v, name, &len); break;
    case 7: raftcs_count(v, name); break;
    case 8: raftcs_set_bool(v, name, n < 2); break;
    case 9: case 10: case 11: case 12: case 13: raftcs_set_int(v, name, n); break;
    case 14: case 15: case 16: raftcs_set_uint(v, name, n); break;
    case 17: raftcs_set_float(v, name, n); break;
    case 18: case 19: case 20: raftcs_set_str(v, name, kTexts[n]); break;
    case 21: raftcs_set_bytes(v, name, "a\0b", n); break;
    case 22: raftcs_set_nil(v, name); break;
    case 23: raftcs_set_empty(v, name); break;
    case 24: case 25: case 26: case 27: raftcs_set_value(v, name, other); break;
    case 28: case 29: case 30: case 31: return raftcs_field(v, name);
    case 32: case 33: case 34: return raftcs_at_int(v, n);
    case 35: return raftcs_at_uint(v, n);
    case 36: case 37: return raftcs_at_str(v, kTexts[n]);
    case 38: return raftcs_at_bytes(v, "a\0b", n);
    case 39: case 40: case 41: case 42: return raftcs_at_value(v, other);
    case 43: case 44: case 45: case 46: return raftcs_append(v);
    case 47: return raftcs_key(v);
    case 48: return raftcs_copy(v);
    case 49: case 50: case 51: raftcs_erase(v); break;
    case 52: raftcs_release(v); break;
    case 53: case 54: return raftcs_scan(v);
    case 55: return raftcs_scan_range(v, n == 0 ? other : nullptr, bound, below(8));
    case 56: if (call != nullptr) raftcs_call_invoke(call, nullptr); break;
    default: raftcs_next(v);
  }
  // clang-format on
  return nullptr;
}

bool run(const Program& program, Handles all, raftcs_call_t* call = nullptr) {
  const Value record = all.back();
  for (const char* name : {"c", "b", "a"}) all.push_back(raftcs_field(record, name));
  for (const uint32_t seed : program) {
    const Value made = take_step(seed, all, call);
    if (made != nullptr && std::ranges::count(all, made) == 0) all.push_back(made);
  }
  return (call != nullptr ? raftcs_call_status(call) : raftcs_value_status(all[0])) == RAFTCS_OK;
}

// The first error ends a call, so a program keeps only the steps that succeed.
Program grow(const std::function<bool(const Program&)>& succeeds) {
  static std::mt19937 random(static_cast<uint32_t>(GTEST_FLAG_GET(random_seed)));
  Program program;
  for (size_t tries = 0; tries < 20 * kSteps && program.size() < kSteps; ++tries) {
    program.push_back(static_cast<uint32_t>(random()));
    if (!succeeds(program)) program.pop_back();
  }
  return program;
}

std::string text_of(Value value);

std::string items_of(Value container, bool has_keys) {
  std::vector<std::string> items;
  const uint64_t count = raftcs_count(container, nullptr);
  for (Value item = raftcs_scan(container); raftcs_next(item) != 0;)
    items.push_back((has_keys ? text_of(raftcs_key(item)) + ": " : "") + text_of(item));
  EXPECT_TRUE(items.size() == count || raftcs_value_status(container) != RAFTCS_OK);
  if (has_keys) std::ranges::sort(items);
  std::string text = "[";
  for (const std::string& item : items) text += item + " ";
  return text + "]";
}

// Fails the call if a part of the value is not set.
std::string text_of(Value value) {
  const auto part = [&](const char* name) { return text_of(raftcs_field(value, name)) + " "; };
  const int32_t kind = raftcs_get_kind(value, nullptr);
  if (kind == RAFTCS_KIND_NIL) return "nil";
  if (kind == RAFTCS_KIND_BOOL) return std::to_string(raftcs_get_bool(value, nullptr));
  if (kind == RAFTCS_KIND_INT) return std::to_string(raftcs_get_int(value, nullptr));
  if (kind == RAFTCS_KIND_FLOAT) return std::to_string(raftcs_get_float(value, nullptr));
  if (kind == RAFTCS_KIND_LIST) return items_of(value, false);
  if (kind == RAFTCS_KIND_MAP) return items_of(value, true);
  if (kind == RAFTCS_KIND_RECORD) return "{" + part("a") + part("b") + part("c") + "}";
  if (kind == RAFTCS_KIND_TUPLE) return "(" + part("0") + part("1") + ")";
  size_t len = 0;
  const void* bytes = raftcs_get_bytes(value, nullptr, &len);
  return "'" + std::string(static_cast<const char*>(bytes), len) + "'";
}

Handles roots_of(Txn txn) {
  return {raftcs_table(txn, "one"), raftcs_table(txn, "two"), row(txn, "one", "a")};
}

std::string tables_of(Txn txn) {
  return items_of(raftcs_table(txn, "one"), true) + items_of(raftcs_table(txn, "two"), true);
}

TEST(Sequences, TheNextCallReadsWhatAMethodReadAtItsEnd) {
  for (const std::string& fields : kFields) {
    const std::string one = "one: str -> {" + fields + "}", two = "two: (int, int)" + one.substr(8);
    Service service({one.c_str(), two.c_str()});
    const auto rehearse = [&](const Program& program, std::string* tables = nullptr) {
      bool is_ok = false;
      service.command([&](Txn txn) {
        if (run(program, roots_of(txn)) && tables != nullptr) *tables = tables_of(txn);
        is_ok = raftcs_value_status(raftcs_arguments(txn)) == RAFTCS_OK;
        raftcs_fail(txn, "discard the writes");
      });
      return is_ok;
    };
    for (size_t i = 0; i < kPrograms; ++i) {
      Program program = grow(rehearse);
      std::string expected;
      while (!rehearse(program, &expected) && !program.empty()) program.pop_back();
      // Reading sorts sets and stores new rows, so the command that commits omits it.
      ASSERT_EQ(service.command([&](Txn txn) { run(program, roots_of(txn)); }), "") << fields;
      ASSERT_EQ(service.query([&](Txn txn) { EXPECT_EQ(tables_of(txn), expected) << fields; }), "");
      service.query([&](Txn txn) { run(program, roots_of(txn)); });
    }
  }
}

TEST(Sequences, AMethodReadsWhatItsClientRead) {
  for (const std::string& fields : kFields) {
    const std::string echo = "query echo(" + fields + ") -> {" + fields + "}";
    const std::string partial = "query partial() -> {" + fields + "}";
    Service service({}, {echo.c_str(), partial.c_str()});
    const Call call = service.prepare("echo"), stale = service.prepare("partial");
    ASSERT_EQ(service.deploy({}, {echo.c_str(), "query partial() -> {c: nil}"}), "");
    const Value arguments = raftcs_call_arguments(call.get());
    const Value result = raftcs_call_result(call.get());
    const auto rehearse = [&](const Program& program) {
      service.body = [](Txn txn) { raftcs_result(txn); };
      EXPECT_EQ(raftcs_call_invoke(stale.get(), nullptr), RAFTCS_OK);  // its reply lacks fields
      service.body = [](Txn txn) {
        raftcs_set_value(raftcs_result(txn), nullptr, raftcs_arguments(txn));
      };
      raftcs_call_reset(call.get());
      return run(program, {raftcs_call_result(stale.get()), result, arguments}, call.get()) &&
             raftcs_call_status(stale.get()) == RAFTCS_OK;
    };
    for (size_t i = 0; i < kPrograms; ++i)
      for (Program program = grow(rehearse); !program.empty(); program.pop_back()) {
        ASSERT_TRUE(rehearse(program));
        if (raftcs_call_invoke(call.get(), nullptr) == RAFTCS_ERR_NOT_FOUND) continue;  // unset
        ASSERT_EQ(text_of(result), text_of(arguments)) << fields;
        ASSERT_STREQ(raftcs_call_text(call.get()), "") << fields;
      }
  }
}

}  // namespace rig::sequences
