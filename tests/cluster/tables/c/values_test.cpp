// values_test.cpp: the functions of raftcs_value.h and raftcs_method.h, in a method.
#include <malloc.h>

#include <cmath>

#include "packed_int.h"
#include "rig.hpp"

namespace rig::values {

using Keys = std::vector<int64_t>;

constexpr const char* kThings =
    "things: str -> {n: int8, big: uint64 = 18446744073, name: str = \"x\", raw: bytes = \"\", "
    "ok: bool = false, real: float = 0, note: optional[int], list: list[int], set: set[str], "
    "map: map[str, int], at: optional[{city: str, zip: int = 7}], pair: optional[(a: int, b: "
    "str)]}";

class Values : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(service_.command([](Txn txn) { raftcs_set_int(thing(txn), "n", 1); }), "");
  }
  static Value thing(Txn txn) { return row(txn, "things", "a"); }
  void fill_numbers(int64_t count) {
    ASSERT_EQ(service_.command([&](Txn txn) {
      for (int64_t i = 0; i < count; ++i) raftcs_set_int(row(txn, "numbers", i), nullptr, i);
    }),
              "");
  }
  // The command fails with this text, and its earlier write is discarded.
  void expect_error(const std::string& text, const std::function<void(Value)>& use) {
    EXPECT_TRUE(has(service_.command([&](Txn txn) {
      raftcs_set_int(row(txn, "numbers", -1), nullptr, 1);
      use(thing(txn));
    }),
                    text));
    EXPECT_EQ(service_.query(
                  [](Txn txn) { EXPECT_EQ(raftcs_exists(row(txn, "numbers", -1), nullptr), 0); }),
              "");
  }

  Service service_{
      {kThings, "numbers: int -> int", "pairs: (str, int) -> nil", "texts: str -> str"},
      {"query maybe(n: optional[int]) -> int", "query many() -> list[int]",
       "command one() -> {a: int, b: int}", "timer"}};
};

TEST_F(Values, EachKindIsStoredExactly) {
  ASSERT_EQ(service_.command([](Txn txn) {
    raftcs_set_int(thing(txn), "n", -128);
    raftcs_set_uint(thing(txn), "big", UINT64_MAX);
    raftcs_set_str(thing(txn), "name", "é");
    raftcs_set_bytes(thing(txn), "raw", "\0\xff", 2);
    raftcs_set_bool(thing(txn), "ok", 256);
    raftcs_set_float(thing(txn), "real", 0.1);
    raftcs_set_str(thing(txn), "at.city", "Oslo");
    raftcs_set_int(thing(txn), "pair.0", INT64_MIN);
    raftcs_set_str(thing(txn), "pair.b", "");
  }),
            "");
  EXPECT_EQ(service_.query([](Txn txn) {
    EXPECT_EQ(raftcs_get_int(thing(txn), "n"), -128);
    EXPECT_EQ(raftcs_get_uint(thing(txn), "big"), UINT64_MAX);
    EXPECT_EQ(raftcs_get_bool(thing(txn), "ok"), 1);
    EXPECT_EQ(raftcs_get_float(thing(txn), "real"), 0.1);
    EXPECT_STREQ(raftcs_get_str(thing(txn), "name"), "é");
    size_t len = 0;
    const auto* raw = static_cast<const char*>(raftcs_get_bytes(thing(txn), "raw", &len));
    EXPECT_EQ(std::string(raw, len + 1), std::string("\0\xff\0", 3));
    EXPECT_EQ(raftcs_get_int(raftcs_field(thing(txn), "at"), "zip"), 7);
    EXPECT_EQ(raftcs_get_int(thing(txn), "pair.a"), INT64_MIN);
    EXPECT_EQ(raftcs_get_kind(thing(txn), "pair"), RAFTCS_KIND_TUPLE);
    EXPECT_EQ(raftcs_get_kind(thing(txn), "note"), RAFTCS_KIND_NIL);
    EXPECT_EQ(raftcs_get_kind(row(txn, "things", "b"), nullptr), RAFTCS_KIND_ABSENT);
    EXPECT_EQ(raftcs_count(thing(txn), "list") + raftcs_count(thing(txn), "map"), 0u);
  }),
            "");
}

TEST_F(Values, AWrongNameOrTypeFailsTheCallAndNamesTheField) {
  expect_error("things[\"a\"] has no field 'm'; it has n, big, name",
               [](Value v) { raftcs_get_int(v, "m"); });
  expect_error("things[\"a\"].n is int8, not a string", [](Value v) { raftcs_get_str(v, "n"); });
  expect_error(".n is int8, not a float", [](Value v) { raftcs_get_float(v, "n"); });
  expect_error(".real is float, not an integer", [](Value v) { raftcs_get_int(v, "real"); });
  expect_error(".ok is bool, not an integer", [](Value v) { raftcs_get_int(v, "ok"); });
  expect_error(".n is int8, not a float", [](Value v) { raftcs_set_float(v, "n", 1); });
  expect_error(".n cannot be 128: expected int8", [](Value v) { raftcs_set_int(v, "n", 128); });
  expect_error(".big cannot be -1", [](Value v) { raftcs_set_int(v, "big", -1); });
  expect_error(".real cannot be nan", [](Value v) { raftcs_set_float(v, "real", NAN); });
  expect_error(".name cannot be \"\\xe9\"", [](Value v) { raftcs_set_str(v, "name", "\xe9"); });
  expect_error(".name cannot be set: the string is NULL",
               [](Value v) { raftcs_set_str(v, "name", nullptr); });
  expect_error(".n is int8, not an optional", [](Value v) { raftcs_set_nil(v, "n"); });
  expect_error(".note is nil; test it", [](Value v) { raftcs_get_int(v, "note"); });
  expect_error("things[\"a\"].at is nil", [](Value v) { raftcs_get_int(v, "at.zip"); });
  expect_error("things[\"a\"].at.city is not set", [](Value v) { raftcs_set_int(v, "at.zip", 1); });
  expect_error(".list[0] is not set", [](Value v) { raftcs_append(raftcs_field(v, "list")); });
  expect_error(".list has 0 items, and none at position -1",
               [](Value v) { raftcs_at_int(raftcs_field(v, "list"), -1); });
  expect_error(".map[\"k\"] does not exist", [](Value v) {
    raftcs_get_int(raftcs_at_str(raftcs_field(v, "map"), "k"), nullptr);
  });
  expect_error("an item of things[\"a\"].set is str, not an integer",
               [](Value v) { raftcs_at_int(raftcs_field(v, "set"), 0); });
  expect_error("add one with raftcs_append", [](Value v) {
    raftcs_set_str(raftcs_at_str(raftcs_field(v, "set"), "a"), nullptr, "a");
  });
  expect_error("NULL as a handle", [](Value) { raftcs_set_int(nullptr, "n", 1); });
  expect_error("NULL as a handle", [](Value) { raftcs_get_int(nullptr, "n"); });
  expect_error("is not a scan", [](Value v) { raftcs_next(v); });
  expect_error("the key of things[\"a\"] is read-only",
               [](Value v) { raftcs_set_str(raftcs_key(v), nullptr, "b"); });
  expect_error(".big is 18446744073709551615, which does not fit int64_t", [](Value v) {
    raftcs_set_uint(v, "big", UINT64_MAX);
    raftcs_get_int(v, "big");
  });
  expect_error(".n is -1, which does not fit uint64_t", [](Value v) {
    raftcs_set_int(v, "n", -1);
    raftcs_get_uint(v, "n");
  });
  expect_error(".name contains a NUL", [](Value v) {
    raftcs_set_bytes(v, "name", "a\0b", 3);
    raftcs_get_str(v, "name");
  });
  expect_error("field 'city' would be lost",
               [](Value v) { raftcs_set_value(v, nullptr, raftcs_field(v, "at")); });
}

TEST_F(Values, AWrongTableOrKeyFailsTheCall) {
  const auto error = [&](const std::function<void(Txn)>& use) { return service_.command(use); };
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_table(txn, "thing"); }), "the service has things, "));
  EXPECT_TRUE(has(error([](Txn txn) { row(txn, "things", 1); }),
                  "the key of table 'things' is str, not an integer"));
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_at_str(row(txn, "pairs", "a"), "b"); }),
                  "element 1 of the key of table 'pairs' is int"));
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_exists(row(txn, "pairs", "a"), nullptr); }),
                  "pairs[\"a\"] is not a row"));
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_erase(row(txn, "pairs", "a")); }), "is not a row"));
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_get_int(row(txn, "things", "b"), "big"); }),
                  "things[\"b\"] does not exist"));
  EXPECT_TRUE(has(error([](Txn txn) { raftcs_set_int(row(txn, "things", "b"), "big", 1); }),
                  "things[\"b\"].n is not set"));
  EXPECT_TRUE(has(service_.query([](Txn txn) { raftcs_set_int(thing(txn), "n", 2); }),
                  "a query cannot change things[\"a\"]"));
}

TEST_F(Values, AfterAnErrorNothingRunsAndARefusalDoesNotHideIt) {
  EXPECT_TRUE(has(service_.command([](Txn txn) {
    Value scan = raftcs_scan(raftcs_table(txn, "things"));
    EXPECT_EQ(raftcs_get_int(thing(txn), "wrong"), 0);
    EXPECT_EQ(raftcs_value_status(scan), RAFTCS_ERR_INVALID_ARGUMENT);
    EXPECT_EQ(raftcs_next(scan), 0);
    EXPECT_STREQ(raftcs_get_str(thing(txn), "name"), "");
    EXPECT_NE(raftcs_field(thing(txn), "list"), nullptr);
    raftcs_refuse(txn, 1, "no funds");
  }),
                  "no field 'wrong'"));
}

TEST_F(Values, AnOmittedOptionalIsNotANumber) {
  EXPECT_TRUE(has(service_.run("maybe",
                               [](Txn txn) {
                                 EXPECT_EQ(raftcs_exists(raftcs_arguments(txn), "n"), 0);
                                 raftcs_get_int(raftcs_arguments(txn), "n");
                               }),
                  "arguments.n is nil"));
}

TEST_F(Values, AResultMustBeSetUnlessItStartsEmpty) {
  EXPECT_EQ(service_.run("many", [](Txn txn) { raftcs_arguments(txn); }), "");
  EXPECT_TRUE(
      has(service_.run("maybe", [](Txn txn) { raftcs_arguments(txn); }), "result is not set"));
  EXPECT_TRUE(has(service_.run("one", [](Txn txn) { raftcs_set_int(raftcs_result(txn), "a", 1); }),
                  "result.b is not set"));
}

TEST_F(Values, AStatusWithoutAReasonIsNamedInWords) {
  service_.returned = RAFTCS_ERR_NOT_FOUND;
  EXPECT_TRUE(has(service_.command([](Txn) {}),
                  "it returned NOT_FOUND (status -9: the requested item does not exist)"));
  service_.returned = 1;
  EXPECT_TRUE(has(service_.command([](Txn) {}), "it returned 1 (not a status"));
}

TEST_F(Values, Int64IsAnotherNameOfInt) {
  EXPECT_EQ(service_.deploy({"numbers: int64 -> int64"}), "");
  EXPECT_TRUE(has(service_.deploy({"numbers: int64_t -> int"}), "write 'int64'"));
}

TEST_F(Values, RowsAndStringsStayValidForTheWholeCall) {
  EXPECT_EQ(service_.command([](Txn txn) {
    const char* name = raftcs_get_str(thing(txn), "name");
    Value first = thing(txn);
    raftcs_set_str(first, "name", "changed");
    for (int64_t i = 0; i < 2000; ++i) raftcs_set_int(row(txn, "numbers", i), nullptr, i);
    Value scan = raftcs_scan(raftcs_table(txn, "things"));
    while (raftcs_next(scan) != 0) raftcs_get_str(scan, "name");
    EXPECT_STREQ(name, "x");
    EXPECT_STREQ(raftcs_get_str(first, "name"), "changed");
  }),
            "");
}

TEST_F(Values, ARowOfTheMessagePackInterfaceSurvivesTheNextGet) {
  fill_numbers(3);
  EXPECT_EQ(service_.query([](Txn txn) {
    raftcs_packed_t one{}, two{};
    txn->get(txn, 1, "\x01", 1, &one);
    txn->get(txn, 1, "\x02", 1, &two);
    EXPECT_EQ(unpack_int(one), 1);
    EXPECT_EQ(unpack_int(two), 2);
  }),
            "");
}

TEST_F(Values, OneTableCannotBeUsedThroughBothInterfaces) {
  EXPECT_TRUE(has(service_.command([](Txn txn) {
    raftcs_set_int(row(txn, "numbers", 1), nullptr, 1);
    txn->put(txn, 1, "\x01", 1, "\x02", 1);
  }),
                  "table 'numbers' through both"));
}

TEST_F(Values, WhatATransientScanGaveOutExpiresVisibly) {
  ASSERT_EQ(service_.command([](Txn txn) {
    for (int i = 0; i < 1000; ++i)
      raftcs_set_str(row(txn, "texts", std::to_string(i).c_str()), nullptr, "text");
  }),
            "");
  const auto after_first_row = [&](const std::function<void(Txn, Value, const char*)>& use) {
    return service_.command([&](Txn txn) {
      Value scan =
          raftcs_scan_range(raftcs_table(txn, "texts"), nullptr, nullptr, RAFTCS_SCAN_TRANSIENT);
      raftcs_next(scan);
      Value key = raftcs_key(scan);
      const char* text = raftcs_get_str(scan, nullptr);
      while (raftcs_next(scan) != 0) raftcs_get_str(scan, nullptr);
      use(txn, key, text);
    });
  };
  EXPECT_TRUE(
      has(after_first_row([](Txn, Value key, const char*) { raftcs_get_str(key, nullptr); }),
          "a handle has expired"));
  EXPECT_TRUE(
      has(after_first_row([](Txn txn, Value, const char* text) { row(txn, "texts", text); }),
          "freed by raftcs_release, a transient scan"));
  EXPECT_TRUE(has(service_.query([](Txn txn) {
    Value scan = raftcs_scan(raftcs_table(txn, "texts"));
    while (raftcs_next(scan) != 0) continue;
    raftcs_get_str(scan, nullptr);
  }),
                  "has no current item"));
}

#ifndef __SANITIZE_ADDRESS__  // its allocator reports no sizes through mallinfo2
TEST_F(Values, AScanKeepsBoundedMemory) {
  for (int part = 0; part < 10; ++part) {
    ASSERT_EQ(service_.command([&](Txn txn) {
      for (int i = 0; i < 5000; ++i) {
        Value each = row(txn, "things", std::to_string(part * 5000 + i).c_str());
        raftcs_set_int(each, "n", 1);
        raftcs_set_int(raftcs_append(raftcs_field(each, "list")), nullptr, i);
      }
    }),
              "");
  }
  const auto scan_all = [](Txn txn) {
    const auto used_bytes = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
    const size_t before = used_bytes();
    Value scan = raftcs_scan(raftcs_table(txn, "things"));
    while (raftcs_next(scan) != 0) {
      Value same = raftcs_at_value(raftcs_table(txn, "things"), raftcs_key(scan));
      raftcs_get_str(same, "name");
      raftcs_next(raftcs_scan(raftcs_field(scan, "list")));
      raftcs_release(same);
    }
    EXPECT_LT(used_bytes(), before + (1 << 20));
  };
  EXPECT_EQ(service_.query(scan_all), "");
  EXPECT_EQ(service_.command(scan_all), "");
}
#endif

TEST_F(Values, ScansHaveBoundsAndPrefixes) {
  fill_numbers(10);
  EXPECT_EQ(service_.command([](Txn txn) {
    Value numbers = raftcs_table(txn, "numbers");
    Value low = row(txn, "numbers", 3), high = row(txn, "numbers", 6);
    EXPECT_EQ(keys_of(raftcs_scan_range(numbers, low, high, 0)), (Keys{3, 4, 5}));
    EXPECT_EQ(keys_of(raftcs_scan_range(numbers, nullptr, low, RAFTCS_SCAN_REVERSE)),
              (Keys{2, 1, 0}));
    for (const char* name : {"a", "ab", "b"}) {
      for (int64_t i = 0; i < 3; ++i)
        raftcs_set_nil(raftcs_at_int(row(txn, "pairs", name), i), nullptr);
      raftcs_set_str(row(txn, "texts", name), nullptr, name);
    }
    Value of_a = row(txn, "pairs", "a");
    EXPECT_EQ(raftcs_count(of_a, nullptr), 3u);
    EXPECT_EQ(keys_of(raftcs_scan_range(of_a, raftcs_at_int(of_a, 1), nullptr, 0), "1"),
              (Keys{1, 2}));
    EXPECT_EQ(raftcs_count(of_a, nullptr), 3u);
    EXPECT_EQ(raftcs_exists(raftcs_at_int(of_a, 2), nullptr), 1);
    std::string found;
    Value text = raftcs_scan_range(row(txn, "texts", "a"), nullptr, nullptr, RAFTCS_SCAN_PREFIX);
    while (raftcs_next(text) != 0) found += raftcs_get_str(text, nullptr) + std::string(" ");
    EXPECT_EQ(found, "a ab ");
  }),
            "");
  EXPECT_TRUE(has(service_.query([](Txn txn) {
    raftcs_scan_range(raftcs_table(txn, "numbers"), thing(txn), nullptr, 0);
  }),
                  "a bound of a scan is a row or a partial key of table 'numbers'"));
}

TEST_F(Values, ASetHasEachItemOnceAndInOrder) {
  EXPECT_EQ(service_.command([](Txn txn) {
    Value set = raftcs_field(thing(txn), "set");
    for (const char* item : {"b", "a", "b"}) raftcs_set_str(raftcs_append(set), nullptr, item);
    EXPECT_EQ(raftcs_count(set, nullptr), 2u);
    EXPECT_EQ(raftcs_exists(raftcs_at_str(set, "c"), nullptr), 0);
    Value first = raftcs_scan(set);
    raftcs_next(first);
    EXPECT_STREQ(raftcs_get_str(first, nullptr), "a");
  }),
            "");
}

TEST_F(Values, ErasingFromASetKeepsItsScan) {
  EXPECT_EQ(service_.command([](Txn txn) {
    Value set = raftcs_field(thing(txn), "set");
    for (const char* item : {"a", "b", "c", "d"}) raftcs_set_str(raftcs_append(set), nullptr, item);
    Value item = raftcs_scan(set);
    while (raftcs_next(item) != 0 && raftcs_count(set, nullptr) > 2) raftcs_erase(item);
    EXPECT_STREQ(raftcs_get_str(item, nullptr), "c");
  }),
            "");
}

TEST_F(Values, ALookupDecidesNothingAboutALaterEntry) {
  ASSERT_EQ(service_.deploy({"prices: int -> map[decimal, int]"}), "");
  EXPECT_EQ(service_.command([](Txn txn) {
    Value map = row(txn, "prices", 1);
    raftcs_exists(raftcs_at_str(map, "1.50"), nullptr);
    raftcs_set_int(raftcs_at_str(map, "2"), nullptr, 0);
    std::string keys;
    Value entry = raftcs_scan(map);
    while (raftcs_next(entry) != 0) {
      raftcs_set_int(raftcs_at_str(map, "1.5"), nullptr, 0);
      keys += raftcs_get_str(raftcs_key(entry), nullptr) + std::string(" ");
    }
    EXPECT_EQ(keys, "2 1.5 ");
  }),
            "");
}

TEST_F(Values, APartialKeyHasOneHandle) {
  EXPECT_EQ(service_.query([](Txn txn) {
    Value first = row(txn, "pairs", "a");
    EXPECT_EQ(row(txn, "pairs", "a"), first);
    raftcs_release(first);
    EXPECT_EQ(raftcs_count(first, nullptr), 0u);
  }),
            "");
}

TEST_F(Values, RecordsInsideAListAreCopiedByTheRulesOfFields) {
  ASSERT_EQ(service_.deploy({"from: int -> map[str, list[{n: int}]]",
                             "to: int -> map[str, list[{tags: list[str], n: int8}]]"}),
            "");
  const auto first = [](Value map) { return raftcs_at_int(raftcs_at_str(map, "k"), 0); };
  EXPECT_EQ(service_.command([&](Txn txn) {
    raftcs_set_int(raftcs_append(raftcs_at_str(row(txn, "from", 1), "k")), "n", 5);
    raftcs_set_value(row(txn, "to", 1), nullptr, row(txn, "from", 1));
    EXPECT_EQ(raftcs_get_int(first(row(txn, "to", 1)), "n"), 5);
  }),
            "");
  EXPECT_TRUE(has(service_.command([&](Txn txn) {
    raftcs_set_int(first(row(txn, "from", 1)), "n", 500);
    raftcs_set_value(row(txn, "to", 1), nullptr, row(txn, "from", 1));
  }),
                  "to[1][\"k\"][0].n: expected int8"));
}

TEST_F(Values, AListThatIsReplacedDuringItsScanIsAnError) {
  expect_error("replaced or sorted during its scan", [](Value v) {
    raftcs_set_int(raftcs_append(raftcs_field(v, "list")), nullptr, 1);
    Value scan = raftcs_scan(raftcs_field(v, "list"));
    raftcs_set_empty(v, "list");
    raftcs_next(scan);
  });
}

TEST_F(Values, ATimerPushesATypedMessage) {
  ASSERT_EQ(service_.command([](Txn txn) { raftcs_set_timer(txn, "t", RAFTCS_TIMER_AFTER, 5); }),
            "");
  service_.body = [](Txn txn) {
    Value message = raftcs_message(txn, "fired(name: str, at: {city: str, zip: int})");
    raftcs_set_str(message, "name", raftcs_get_str(raftcs_arguments(txn), "name"));
    raftcs_set_str(thing(txn), "at.city", "Oslo");
    raftcs_set_value(message, "at", raftcs_field(thing(txn), "at"));
    EXPECT_EQ(raftcs_push(txn, 1, message), RAFTCS_OK);
  };
  ASSERT_EQ(raftcs_harness_advance(service_.harness(), 5, nullptr), RAFTCS_OK);
  uint64_t session = 0;
  const void* data = nullptr;
  size_t len = 0;
  ASSERT_EQ(raftcs_harness_next_push(service_.harness(), &session, &data, &len), RAFTCS_OK);
  EXPECT_EQ(std::string(static_cast<const char*>(data), len),
            "\x93\xa5"
            "fired\xa1t\x82\xa4"
            "city\xa4Oslo\xa3zip\x07");
  const auto read = [&](const char* declaration) {
    return own(raftcs_call_from_push(declaration, data, len));
  };
  const Call push = read("fired(name: str, at: {city: str, zip: int}, later: int = 3)");
  EXPECT_STREQ(raftcs_get_str(raftcs_call_arguments(push.get()), "at.city"), "Oslo");
  EXPECT_EQ(raftcs_get_int(raftcs_call_arguments(push.get()), "later"), 3);
  EXPECT_EQ(raftcs_call_invoke(push.get(), nullptr), RAFTCS_ERR_BAD_STATE);
  EXPECT_EQ(raftcs_call_status(read("fired(name: str)").get()), RAFTCS_OK);
  EXPECT_EQ(raftcs_call_status(read("other()").get()), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(raftcs_call_status(read("fired(name: int)").get()), RAFTCS_ERR_MALFORMED);
  EXPECT_EQ(raftcs_call_status(read("fired").get()), RAFTCS_ERR_INVALID_ARGUMENT);
}

TEST(NullHandles, AreHarmless) {
  size_t len = 1;
  EXPECT_STREQ(static_cast<const char*>(raftcs_get_bytes(nullptr, "a", &len)), "");
  EXPECT_EQ(len, 0u);
  EXPECT_EQ(raftcs_set_int(raftcs_table(nullptr, "t"), "a", 1), RAFTCS_ERR_BAD_HANDLE);
  EXPECT_EQ(raftcs_next(raftcs_scan(nullptr)), 0);
  EXPECT_EQ(raftcs_call_invoke(nullptr, nullptr), RAFTCS_ERR_NO_MEMORY);
  EXPECT_EQ(raftcs_call_arguments(nullptr), nullptr);
}

}  // namespace rig::values
