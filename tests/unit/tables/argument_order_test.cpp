// argument_order_test.cpp: which calls an idempotency key takes for the same across deployments.
#include "tables/deploy/argument_order.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "rsm/hash.hpp"
#include "table_store/store.hpp"
#include "tables/deploy/call_fingerprint.hpp"
#include "tables/types/arguments.hpp"
#include "wire/comparable.hpp"
#include "wire/named_call.hpp"

namespace raftcs::test::TEST_FILE {

class ArgumentOrder : public testing::Test {
 protected:
  void deploy(const std::string& declaration) {
    const tables::Definition code = tables::parse_definition(declaration).value();
    const tables::Review review = tables::review_deployment({}, interface_, code);
    interface_ = review.interface;
    code_ = code;
    ByteWriter writes;
    tables::append_argument_orders(rows_->tree(), code, review, &writes);
    EXPECT_TRUE(store::for_each_write(writes.take_bytes(), [&](auto key, auto value) {
      return rows_->put(key, *value).is_ok();
    }));
  }

  static rsm::Command command_of(const std::string& call, uint64_t callers_own = 0) {
    rsm::Command command;
    command.payload = Bytes::copy(call);
    const std::string plain =
        *wire::comparable(wire::without_argument_names(command.payload).value_or(command.payload));
    const auto sent = std::make_shared<rsm::CommandName>();
    sent->same = callers_own != 0 ? callers_own : rsm::hash64(0, plain.data(), plain.size());
    command.name = sent;
    return command;
  }

  rsm::CommandName logged_key(const rsm::Command& command) {
    const auto key = tables::key_in_first_order(rows_->tree(), command, &code_);
    return key != nullptr ? *key : *command.name;
  }

  // As below rsm::kLevelKeyMatching.
  uint64_t hash_of(const std::string& call, uint64_t callers_own = 0) {
    return logged_key(command_of(call, callers_own)).same;
  }

  rsm::CallFingerprint fingerprint_of(const std::string& call) {
    rsm::Command command = command_of(call);
    command.name = tables::with_fingerprint(command.name, command.payload);
    const rsm::CommandName key = logged_key(command);
    EXPECT_EQ(key.same, hash_of(call)) << "a key of a lower level must still match";
    return key.fingerprint.value();
  }

  tables::Definition code_;
  std::unique_ptr<store::Store> rows_ = std::move(store::Store::create().value());
  std::string interface_;
};

// Each character is an argument's name or value.
std::string declare(const std::string& names) {
  std::string text;
  for (const char name : names) text += std::string(text.empty() ? "" : ", ") + name + ": int";
  return "command f(" + text + ")";
}

std::string call_of(const std::string& values, const std::string& names = {}) {
  std::string call;
  tables::Out out(&call);
  out.array(values.size() + (names.empty() ? 1 : 3)).text("f");
  if (!names.empty()) out.raw(wire::kArgumentNamesMark).array(names.size());
  for (const char name : names) out.text({&name, 1});
  return call + values;
}

TEST_F(ArgumentOrder, CallsAreTheSameExactlyIfTheMethodGetsTheSameValues) {
  Prng random(79);
  const auto shuffled = [&random] {
    std::string letters = "abc";
    for (size_t i = 1; i < 3; ++i) std::swap(letters[i], letters[random.below(i + 1)]);
    return letters;
  };
  deploy(declare("abc"));
  const uint64_t first = hash_of(call_of("abc"));
  deploy(declare("bca"));
  for (int round = 0; round < 200; ++round) {
    const std::string active = shuffled(), of_client = shuffled(), values = shuffled();
    deploy(declare(active));
    EXPECT_EQ(hash_of(call_of(values)) == first, values == active);
    EXPECT_EQ(hash_of(call_of(values, of_client)) == first, values == of_client);
    EXPECT_EQ(hash_of(tables::with_declaration(call_of(values), declare(of_client))) == first,
              values == of_client);
    EXPECT_EQ(hash_of(call_of(values), 5), 5u);
  }
}

TEST_F(ArgumentOrder, FollowsRenamedAndRemovedArguments) {
  deploy(declare("ab"));
  const uint64_t both = hash_of(call_of("12")), only_a = hash_of(call_of("1"));
  deploy("command f(y was b: int, x was a: int)");
  EXPECT_EQ(hash_of(call_of("12", "ab")), both);
  deploy(declare("yz"));
  EXPECT_EQ(hash_of(call_of("21")), both);
  deploy(declare("y"));
  EXPECT_NE(hash_of(call_of("1")), only_a);
  deploy(declare("zy"));
  EXPECT_EQ(hash_of(call_of("12")), both);
}

TEST_F(ArgumentOrder, TheSameBytesMatchAfterAnyDeployment) {
  deploy("command f(a: int, b: int = 5)");
  const uint64_t omitted = fingerprint_of(call_of("1")).stored();
  const uint64_t both = fingerprint_of(call_of("12")).stored();
  const uint64_t named = fingerprint_of(call_of("12", "ab")).stored();
  EXPECT_TRUE(fingerprint_of(call_of("1\5")).matches(omitted));
  for (const char* next : {"command f(a: int, b: int = 6, c: int = 7)", "command f(b: int, a: int)",
                           "command f(a: str)", "command g()"}) {
    deploy(next);
    EXPECT_TRUE(fingerprint_of(call_of("1")).matches(omitted)) << next;
    EXPECT_TRUE(fingerprint_of(call_of("12")).matches(both)) << next;
    EXPECT_TRUE(fingerprint_of(call_of("12", "ab")).matches(named)) << next;
    EXPECT_FALSE(fingerprint_of(call_of("13")).matches(both)) << next;
    EXPECT_FALSE(fingerprint_of(call_of("1\6")).matches(omitted)) << next;
  }
}

TEST_F(ArgumentOrder, EqualValuesMatchAfterAMove) {
  deploy("command f(a: float, b: int)");
  const uint64_t first = fingerprint_of(call_of("12")).stored();
  deploy("command f(b: int, a: float)");
  EXPECT_TRUE(fingerprint_of(call_of("21")).matches(first));
  EXPECT_TRUE(fingerprint_of(call_of("21", "ba")).matches(first));
  EXPECT_FALSE(fingerprint_of(call_of("12", "ba")).matches(first));
}

// The bytes are a sample of the stored format.
TEST_F(ArgumentOrder, ReadsAStoredRow) {
  using namespace std::string_view_literals;
  const uint64_t first = hash_of(call_of("12"));
  ASSERT_TRUE(rows_->put("\0\0deployment.order.f"sv, "\0\2\1y\1\1\1b\1a\0\0"sv).is_ok());
  EXPECT_EQ(hash_of(call_of("21")), first);
  EXPECT_EQ(hash_of(call_of("12", "ab")), first);
}

TEST_F(ArgumentOrder, NoCallEqualsOneFromBeforeTheElementsOfItsTupleMoved) {
  const std::string call = "\x92\xa1\x66\x92\x01\x02";
  deploy("command f(p: (x: int, y: int)) -> (a: int, b: int)");
  const uint64_t before = hash_of(call);
  deploy("command f(p: (x: int, y: int)) -> (b: int, a: int)");
  EXPECT_EQ(hash_of(call), before);
  deploy("command f(p: (y: int, x: int))");
  const uint64_t after = hash_of(call);
  EXPECT_NE(after, before);
  deploy("command f(p: (y: int, x: int))\ncommand g()");
  EXPECT_EQ(hash_of(call), after);
}

}  // namespace raftcs::test::TEST_FILE
