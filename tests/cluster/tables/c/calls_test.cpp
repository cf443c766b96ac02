// calls_test.cpp: the functions of raftcs_call.h, in a harness and against a node in this process.
#include "on_a_node.hpp"

namespace rig::calls {

void echo(Txn txn) { raftcs_set_value(raftcs_result(txn), nullptr, raftcs_arguments(txn)); }

class Prepared : public testing::Test {
 protected:
  Prepared() {
    service_.body = echo;
    raftcs_set_empty(arguments(call_), "items");
  }
  Service service_{{},
                   {"query echo(a: int, b: int = 5, c: optional[int] = 6, items: list[{n: int8}], "
                    "pair: optional[(str, date)], last: str = \"z\") -> {a: int, b: int, "
                    "c: optional[int], items: list[{n: int8}], pair: optional[(str, date)], "
                    "last: str}"}};
  Call call_ = service_.prepare("echo");
};

TEST_F(Prepared, OmittedArgumentsGetTheirDefaultsAndOthersKeepTheirValues) {
  raftcs_set_int(arguments(call_), "a", 1);
  ASSERT_EQ(invoke(call_), RAFTCS_OK) << text(call_);
  EXPECT_EQ(raftcs_get_int(result(call_), "b"), 5);
  EXPECT_EQ(raftcs_get_int(result(call_), "c"), 6);
  EXPECT_STREQ(raftcs_get_str(result(call_), "last"), "z");
  raftcs_set_nil(arguments(call_), "c");
  raftcs_set_int(raftcs_append(raftcs_field(arguments(call_), "items")), "n", -3);
  raftcs_set_str(arguments(call_), "pair.0", "x");
  raftcs_set_str(arguments(call_), "pair.1", "2026-01-31");
  ASSERT_EQ(invoke(call_), RAFTCS_OK) << text(call_);
  EXPECT_EQ(raftcs_get_int(result(call_), "a"), 1);
  EXPECT_EQ(raftcs_exists(result(call_), "c"), 0);
  EXPECT_EQ(raftcs_get_int(raftcs_at_int(raftcs_field(result(call_), "items"), 0), "n"), -3);
  EXPECT_STREQ(raftcs_get_str(result(call_), "pair.1"), "2026-01-31");

  const Call other = service_.prepare("echo");
  raftcs_set_value(arguments(other), nullptr, result(call_));
  ASSERT_EQ(invoke(other), RAFTCS_OK) << text(other);
  EXPECT_EQ(raftcs_count(result(other), "items"), 1u);
}

TEST_F(Prepared, ACallWithAWrongArgumentIsNotSent) {
  service_.body = [](Txn) { ADD_FAILURE(); };
  EXPECT_EQ(invoke(call_), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(text(call_), "echo.a is not set");
  raftcs_set_int(arguments(call_), "a", 1);
  raftcs_set_str(arguments(call_), "pair.1", "tomorrow");
  EXPECT_EQ(invoke(call_), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_TRUE(has(text(call_), "echo.pair.1 cannot be \"tomorrow\": expected date"));
  EXPECT_EQ(raftcs_call_outcome(call_.get()), RAFTCS_OUTCOME_NOT_APPLIED);
  EXPECT_EQ(raftcs_get_int(result(call_), "a"), 0);

  service_.body = echo;
  raftcs_call_reset(call_.get());
  raftcs_set_int(arguments(call_), "a", 2);
  EXPECT_EQ(invoke(call_), RAFTCS_ERR_NOT_FOUND);
  EXPECT_TRUE(has(text(call_), "echo.items is not set; for an empty one"));
  raftcs_set_empty(arguments(call_), "items");
  EXPECT_EQ(invoke(call_), RAFTCS_OK) << text(call_);
}

TEST_F(Prepared, AWrongReadIsKeptUntilTheNextInvocation) {
  raftcs_set_int(arguments(call_), "a", 1);
  ASSERT_EQ(invoke(call_), RAFTCS_OK);
  Value items = raftcs_field(result(call_), "items");
  EXPECT_EQ(raftcs_get_int(result(call_), "last"), 0);
  EXPECT_EQ(text(call_), "result.last is str, not an integer");
  EXPECT_EQ(raftcs_call_outcome(call_.get()), RAFTCS_OUTCOME_APPLIED);
  ASSERT_EQ(invoke(call_), RAFTCS_OK);
  EXPECT_EQ(raftcs_set_int(result(call_), "a", 2), RAFTCS_ERR_BAD_STATE);
  ASSERT_EQ(invoke(call_), RAFTCS_OK);
  raftcs_count(items, nullptr);
  EXPECT_TRUE(has(text(call_), "a handle has expired"));
}

TEST_F(Prepared, ADeploymentNeverMakesAnOlderCallReadAWrongValue) {
  raftcs_set_int(arguments(call_), "a", 1);
  ASSERT_EQ(service_.deploy({}, {"query echo(a: int, b: int = 8, c: optional[int], items: list[{n: "
                                 "int8}]) -> {extra: int = 0, b: int, a: str}"}),
            "");
  service_.body = [](Txn txn) {
    raftcs_set_str(raftcs_result(txn), "a", "text");
    raftcs_set_int(raftcs_result(txn), "b", raftcs_get_int(raftcs_arguments(txn), "b"));
  };
  EXPECT_EQ(invoke(call_), RAFTCS_ERR_MALFORMED);
  EXPECT_TRUE(has(text(call_), "it lacks the field 'c'"));
  ASSERT_EQ(service_.deploy(
                {}, {"query echo(a: int, b: int = 8, c: optional[int], items: list[{n: "
                     "int8}]) -> {b: int, a: str, c: optional[int], items: list[{n: int8}]}"}),
            "");
  ASSERT_EQ(invoke(call_), RAFTCS_OK) << text(call_);
  EXPECT_EQ(raftcs_get_int(result(call_), "b"), 8);
  raftcs_get_int(result(call_), "a");
  EXPECT_EQ(raftcs_call_status(call_.get()), RAFTCS_ERR_MALFORMED);
  ASSERT_EQ(service_.deploy(
                {}, {"query echo(a: int, b: int = 8, c: optional[int], items: list[{n: int8}]) -> "
                     "{a: int = 0, b: int = 0, renamed: optional[int] = 1}"}),
            "");
  service_.body = [](Txn txn) { raftcs_result(txn); };
  EXPECT_EQ(invoke(call_), RAFTCS_ERR_MALFORMED);
  EXPECT_TRUE(has(text(call_), "may have become 'renamed'"));
}

TEST_F(Prepared, AResultWithNewerFieldsCanBeCopied) {
  ASSERT_EQ(service_.deploy(
                {}, {"query echo(a: int, b: int = 5, c: optional[int], items: list[{n: int8}]) -> "
                     "{items: list[{n: int8, newer: int = 2}]}"}),
            "");
  service_.body = [](Txn txn) {
    raftcs_set_int(raftcs_append(raftcs_field(raftcs_result(txn), "items")), "n", 4);
  };
  raftcs_set_int(arguments(call_), "a", 1);
  ASSERT_EQ(invoke(call_), RAFTCS_OK) << text(call_);
  Value items = raftcs_field(result(call_), "items");
  EXPECT_EQ(raftcs_count(items, nullptr), 1u);
  EXPECT_EQ(raftcs_get_int(raftcs_at_int(raftcs_copy(items), 0), "n"), 4) << text(call_);
}

TEST_F(Prepared, AnUnknownMethodListsTheOthers) {
  const Call call = service_.prepare("eco");
  EXPECT_EQ(raftcs_set_int(arguments(call), "a", 1), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(invoke(call), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(text(call), "the service has no method 'eco'; it has echo, read, write");
}

TEST_F(Prepared, AHarnessRefusesAnIdempotencyKey) {
  const raftcs_call_options_t options = options_with("key");
  EXPECT_EQ(raftcs_call_invoke(service_.prepare("write").get(), &options), RAFTCS_ERR_UNSUPPORTED);
}

TEST(PreparedInHarness, OutlivesIt) {
  const Call call = Service({}).prepare("write");
  EXPECT_EQ(invoke(call), RAFTCS_ERR_CLOSED);
}

TEST_F(Prepared, AnInvocationFreesTheScansOfItsArguments) {
  raftcs_set_int(arguments(call_), "a", 1);
  Value scan = raftcs_scan(raftcs_field(arguments(call_), "items"));
  ASSERT_EQ(invoke(call_), RAFTCS_OK);
  raftcs_next(scan);
  EXPECT_TRUE(has(text(call_), "a handle has expired"));
}

TEST(LostFields, AListInAReplyIsNoRecord) {
  Service service({}, {"query q() -> {x: int}"});
  const Call call = service.prepare("q");
  ASSERT_EQ(service.deploy({}, {"query q() -> list[int]"}), "");
  service.body = [](Txn txn) { raftcs_set_int(raftcs_append(raftcs_result(txn)), nullptr, 7); };
  ASSERT_EQ(invoke(call), RAFTCS_OK);
  raftcs_get_int(result(call), "x");
  EXPECT_EQ(raftcs_call_status(call.get()), RAFTCS_ERR_MALFORMED);
  ASSERT_EQ(invoke(call), RAFTCS_OK);
  raftcs_copy(result(call));
  EXPECT_EQ(raftcs_call_status(call.get()), RAFTCS_ERR_MALFORMED);
}

TEST(LostFields, AnOmittedComputedFieldIsNotLost) {
  Service service({"rows: int -> {id: int = 9}"}, {"command m(r: {id: int computed} = {})"});
  const auto store = [](Txn txn) {
    raftcs_set_value(row(txn, "rows", 1), nullptr, raftcs_field(raftcs_arguments(txn), "r"));
    EXPECT_EQ(raftcs_get_int(row(txn, "rows", 1), "id"), 9);
  };
  EXPECT_EQ(service.run("m", store), "");
}

TEST(LostFields, AnArgumentWithOneIsRefusedByName) {
  Service service({}, {"command m(r: {a: int = 0, b: int})"});
  const Call call = service.prepare("m");
  ASSERT_EQ(service.deploy({}, {"command m(r: {a: int = 0})"}), "");
  raftcs_set_int(arguments(call), "r.b", 1);
  EXPECT_EQ(invoke(call), RAFTCS_ERR_APPLY_REJECTED);
  EXPECT_TRUE(has(text(call), "r: there is no field 'b'"));
}

TEST(LostFields, NeitherTheirPartsNorTheirCopiesReadAsAbsent) {
  Service service({}, {"query q() -> {a: {x: optional[int]}, m: map[int, int], s: set[int]}"});
  const Call call = service.prepare("q");
  ASSERT_EQ(service.deploy({}, {"query q() -> {renamed: int = 1}"}), "");
  service.body = [](Txn txn) { raftcs_result(txn); };
  void (*const uses[])(Value) = {
      [](Value all) { raftcs_exists(all, "a.x"); },
      [](Value all) { raftcs_exists(raftcs_at_int(raftcs_field(all, "m"), 1), nullptr); },
      [](Value all) { raftcs_exists(raftcs_at_int(raftcs_field(all, "s"), 1), nullptr); },
      [](Value all) { raftcs_copy(raftcs_field(all, "s")); }, [](Value all) { raftcs_copy(all); }};
  for (const auto& use : uses) {
    ASSERT_EQ(invoke(call), RAFTCS_OK);
    use(result(call));
    EXPECT_TRUE(has(text(call), "is not in the reply")) << &use - uses;
  }
}

class Redeployed : public testing::Test {
 protected:
  // Returns what the new code has received, or the error.
  std::string invoke_under(const char* declaration, const std::vector<const char*>& names) {
    EXPECT_EQ(service_.deploy({}, {declaration}), "");
    std::string seen;
    service_.body = [&](Txn txn) {
      for (const char* name : names)
        seen += name + std::to_string(raftcs_get_int(raftcs_arguments(txn), name));
    };
    invoke(call_);
    return seen + text(call_);
  }
  Service service_{{}, {"command m(a: int = 0, b: optional[int] = 7, c: int = 0)"}};
  Call call_ = service_.prepare("m");
};

TEST_F(Redeployed, ArgumentsFollowTheirNames) {
  raftcs_set_int(arguments(call_), "a", 1);
  raftcs_set_int(arguments(call_), "c", 3);
  EXPECT_EQ(invoke_under("command m(c: int, b: optional[int] = 8, a: int)", {"a", "b", "c"}),
            "a1b8c3");
  EXPECT_EQ(
      invoke_under("command m(x: int = 9, a: int, c: int, b: optional[int])", {"a", "c", "x"}),
      "a1c3x9");
  EXPECT_TRUE(has(invoke_under("command m(a: int, x: int, c: int, b: optional[int])", {"x"}),
                  "x is missing"));
}

TEST_F(Redeployed, AnArgumentThatIsGoneIsRefusedIfItWasSet) {
  EXPECT_EQ(invoke_under("command m(x: int = 4, b: optional[int])", {"x"}), "x4");
  raftcs_set_int(arguments(call_), "a", 1);
  EXPECT_EQ(invoke_under("command m(force: int = 0)", {"force"}),
            "wrong arguments: there is no argument 'a'; expected m(force: int). If the service has "
            "changed, prepare 'm' again");
  EXPECT_TRUE(has(invoke_under("query m(a: int)", {"a"}), "prepare 'm' again"));
  EXPECT_EQ(invoke_under("command m(y: int = 0, x was a: int, b: optional[int])", {"x", "y"}),
            "x1y0");
}

TEST_F(Redeployed, AnArgumentThatIsGoneMayBeSetToItsEmptyDefault) {
  raftcs_set_int(arguments(call_), "c", 0);
  EXPECT_EQ(invoke_under("command m(a: int = 0, b: optional[int] = 7)", {"a"}), "a0");
  EXPECT_EQ(invoke_under("command m(b: optional[int] = 7, c: int = 5)", {"c"}), "c0");
}

TEST_F(Redeployed, AnOmittedArgumentThatIsGoneIsRefusedIfItsDefaultIsSet) {
  EXPECT_TRUE(has(invoke_under("command m(a: int = 0)", {"a"}), "there is no argument 'b'"));
}

TEST_F(Redeployed, ACorruptCallWithNamesNeverRunsWithOtherValues) {
  using namespace std::string_literals;
  const std::string head = "\x95\xa1m\xd7\x01"s + "argnames";
  int runs = 0;
  service_.body = [&](Txn) { ++runs; };
  const auto send = [&](const std::string& call) {
    int32_t code = 0;
    const void* reply = nullptr;
    size_t len = 0;
    EXPECT_EQ(raftcs_harness_call(service_.harness(), 0, call.data(), call.size(), &code, &reply,
                                  &len, nullptr),
              RAFTCS_OK);
    return std::string(static_cast<const char*>(reply), len);
  };
  const std::string a = "\xa1"s + 'a', c = "\xa1"s + 'c';
  const std::string valid = head + "\x92" + c + a + "\x01\x02";
  for (size_t size = 0; size < valid.size(); ++size) send(valid.substr(0, size));
  EXPECT_TRUE(has(send(head + "\x92" + a + a + "\x01\x02"), "a is given twice"));
  EXPECT_TRUE(has(send(head + "\x92\xa1\xff" + a + "\x01\x02"), "no argument '?'"));
  for (const std::string& bad :
       {head + "\x91" + a + "\x01\x02", head + "\x92\x07" + a + "\x01\x02", valid + "\x03"})
    EXPECT_TRUE(has(send(bad), "the names do not match"));
  EXPECT_EQ(runs, 0);
  send(valid);
  EXPECT_EQ(runs, 1);
}

TEST_F(OnANode, TheLibraryFindsOutWhetherAMethodIsACommand) {
  const Call add = adding(2), total = own(raftcs_call_prepare(client_, "rig", "total"));
  ASSERT_EQ(invoke(add), RAFTCS_OK) << text(add);
  ASSERT_EQ(invoke(total), RAFTCS_OK) << text(total);
  EXPECT_EQ(raftcs_get_int(result(total), nullptr), 2);
  EXPECT_GT(raftcs_call_index(add.get()), 0u);
  const raftcs_call_options_t keyed = options_with("key");
  EXPECT_EQ(raftcs_call_invoke(total.get(), &keyed), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_TRUE(has(text(total), "invalid for a query"));
  EXPECT_TRUE(has(text(own(raftcs_call_prepare(client_, "rug", "add"))), "services: rig"));
}

TEST_F(OnANode, AClientThatSendsNoNamesCanRetryWithTheSameKey) {
  const raftcs_call_options_t keyed = options_with("key");
  const Call first = adding(2);
  raftcs_set_int(arguments(first), "day", 4);
  ASSERT_EQ(raftcs_call_invoke(first.get(), &keyed), RAFTCS_OK);
  const uint8_t by_position[] = {0x94, 0xa3, 'a', 'd', 'd', 2, 3, 4};
  raftcs_event_t* event = nullptr;
  raftcs_client_submit_wait(client_, "rig", by_position, sizeof by_position, &keyed, &event);
  EXPECT_EQ(raftcs_event_status(event), RAFTCS_OK);
  raftcs_event_destroy(event);
  EXPECT_EQ(raftcs_call_invoke(adding(3).get(), &keyed), RAFTCS_ERR_MISUSE);
  const Call total = adding(0);
  invoke(total);
  EXPECT_EQ(raftcs_get_int(result(total), nullptr), 2);
}

TEST_F(OnANode, ACallThatReachesNoMethodLeavesItsKeyUnused) {
  const raftcs_call_options_t keyed = options_with("key");
  for (const uint8_t letter : {uint8_t{'x'}, uint8_t{'d'}}) {
    const uint8_t without_arguments[] = {0x91, 0xa3, 'a', 'd', letter};
    raftcs_event_t* event = nullptr;
    raftcs_client_submit_wait(client_, "rig", without_arguments, sizeof without_arguments, &keyed,
                              &event);
    EXPECT_EQ(raftcs_event_app_code(event), letter == 'x' ? 1'000'001 : 1'000'002);
    raftcs_event_destroy(event);
  }
  EXPECT_EQ(raftcs_call_invoke(adding(-1).get(), &keyed), RAFTCS_ERR_APPLY_REJECTED);
  EXPECT_EQ(raftcs_call_invoke(adding(1).get(), &keyed), RAFTCS_ERR_MISUSE);
}

TEST_F(OnANode, ACallHasThreeOutcomesAndAKeyMakesItsRetrySafe) {
  const Call refused = adding(-1), failed = adding(-2), slow = adding(5);
  EXPECT_EQ(invoke(refused), RAFTCS_ERR_APPLY_REJECTED);
  EXPECT_EQ(raftcs_call_app_code(refused.get()), 7);
  EXPECT_EQ(text(refused), "negative");
  EXPECT_EQ(raftcs_call_outcome(refused.get()), RAFTCS_OUTCOME_APPLIED);
  EXPECT_EQ(invoke(failed), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_TRUE(has(text(failed), "broken"));
  EXPECT_EQ(raftcs_call_outcome(failed.get()), RAFTCS_OUTCOME_NOT_APPLIED);

  is_blocked_ = true;
  const raftcs_call_options_t impatient = options_with("once", 1000),
                              patient = options_with("once");
  EXPECT_EQ(raftcs_call_invoke(slow.get(), &impatient), RAFTCS_ERR_TIMED_OUT);
  EXPECT_EQ(raftcs_call_outcome(slow.get()), RAFTCS_OUTCOME_UNKNOWN);
  EXPECT_EQ(raftcs_call_is_retriable(slow.get()), 0);
  is_blocked_ = false;
  for (int i = 0; i < 2; ++i) {
    ASSERT_EQ(raftcs_call_invoke(slow.get(), &patient), RAFTCS_OK) << text(slow);
    EXPECT_EQ(raftcs_get_int(result(slow), nullptr), 5);
  }
}

TEST_F(OnANode, OneCallHasManyOperationsInFlight) {
  EXPECT_EQ(raftcs_call_submit(adding(1).get(), 1, nullptr, nullptr), RAFTCS_ERR_BAD_STATE);
  raftcs_queue_t* queue = nullptr;
  raftcs_client_t* client = nullptr;
  ASSERT_EQ(raftcs_queue_create(nullptr, &queue), RAFTCS_OK);
  ASSERT_EQ(raftcs_client_create(config_, queue, 0, &client, nullptr), RAFTCS_OK);
  raftcs_client_open(client);
  const Call call = adding(0, client);
  for (uint64_t n = 1; n <= 20; ++n) {
    raftcs_set_uint(arguments(call), "n", n);
    ASSERT_EQ(raftcs_call_submit(call.get(), n, nullptr, nullptr), RAFTCS_OK) << text(call);
  }
  raftcs_set_str(arguments(call), "n", "wrong");  // it does not concern those in flight
  EXPECT_EQ(raftcs_call_submit(call.get(), 21, nullptr, nullptr), RAFTCS_ERR_INVALID_ARGUMENT);
  const Call other = adding(0, client);
  for (int left = 20; left > 0;) {
    raftcs_event_t* event = nullptr;
    raftcs_queue_next(queue, 60'000, &event);
    ASSERT_NE(event, nullptr);
    const uint64_t n = raftcs_event_tag(event);
    EXPECT_EQ(raftcs_call_complete(other.get(), event), RAFTCS_ERR_INVALID_ARGUMENT);
    const raftcs_status_t status = raftcs_call_complete(call.get(), event);
    raftcs_event_destroy(event);
    ASSERT_EQ(status, n != 0 ? RAFTCS_OK : RAFTCS_ERR_INVALID_ARGUMENT);
    EXPECT_EQ(raftcs_get_uint(result(call), nullptr), n * (n + 1) / 2);
    if (n != 0) --left;
  }
  raftcs_disconnect(client);
  raftcs_queue_destroy(queue);
  EXPECT_EQ(raftcs_get_int(result(call), nullptr), 210);
  EXPECT_EQ(invoke(other), RAFTCS_ERR_CLOSED);
}

TEST_F(OnANode, ConnectingSaysWhyItFails) {
  const auto failure = [&](const char* endpoints) {
    raftcs_client_t* client = nullptr;
    raftcs_error_t* error = nullptr;
    EXPECT_NE(raftcs_connect(endpoints, config_, &client, &error), RAFTCS_OK);
    EXPECT_EQ(client, nullptr);
    std::string why = raftcs_error_text(error);
    raftcs_error_destroy(error);
    return why;
  };
  EXPECT_TRUE(has(failure("127.0.0.1:no-port"), "no-port"));
  raftcs_server_destroy(std::exchange(server_, nullptr));
  raftcs_config_set(config_, "client.request.timeout_ms", "100", nullptr);
  EXPECT_TRUE(has(failure(nullptr), "cannot open a session at "));
}

}  // namespace rig::calls
