// sql_exchange_test.cpp: SQL from JSON to JSON.
#include "gateway/sql_exchange.hpp"

#include <gtest/gtest.h>

#include <limits>

#include "packed.hpp"
#include "requests.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"

namespace gateway::TEST_FILE {
namespace {

std::string begun(std::string_view body) {
  SqlExchange exchange;
  const auto next = exchange.begin(body, Repetition::doubled);
  if (const auto* answer = std::get_if<Answer>(&next)) return summary(*answer);
  const auto& message = std::get<Message>(next);
  return (message.is_query ? "?" : "") +
         tools::json_of_msgpack(message.payload, tools::BytesAs::object)->at(1).dump();
}

TEST(SqlRequests, BecomeStatementsWithExactParameterValues) {
  EXPECT_EQ(begun(R"!({"sql":"insert into t values (?,?,?,?,?)",
                       "args":[9007199254740993,-1.5,"ä",{"base64":"/wA="},true]})!"),
            R"!([["/*raftcs_counts*/select 0"],["insert into t values (?,?,?,?,?)",)!"
            R"!([9007199254740993,-1.5,"ä",{"base64":"/wA="},1]]])!");
  EXPECT_EQ(begun(R"({"sql":"select :a","args":{"a":null}})"), R"(?[["select :a",{"a":null}]])");
  EXPECT_EQ(begun(R"([{"sql":"delete from t"},{"sql":"select 1"}])"),
            R"([["/*raftcs_counts*/select 0"],["delete from t",[]],["select 1",[]]])");
}

TEST(SqlRequests, EqualRequestsHaveEqualFingerprints) {
  const auto same = [](std::string_view body) {
    SqlExchange exchange;
    return std::get<Message>(exchange.begin(body, Repetition::named)).same;
  };
  EXPECT_EQ(same(R"({"sql":"delete from t"})"), same(R"({"args":[],"sql":"delete from t"})"));
  EXPECT_NE(same(R"({"sql":"delete from t"})"), same(R"({"sql":"delete from u"})"));
}

TEST(SqlRequests, InvalidBodiesAreRejected) {
  for (const char* body :
       {"", "select 1", "[]", "{}", "[1]", R"({"sql":1})", R"({"sql":"select 1","arg":[]})",
        R"({"sql":"select ?","args":1})", R"({"sql":"select ?","args":[[1]]})",
        R"({"sql":"select ?","args":[{"base64":"?"}]})",
        R"({"sql":"select ?","args":[{"x":"/w=="}]})",
        R"({"sql":"select ?","args":[9223372036854775808]})",
        R"({"sql":"select ?","args":[-92233720368547758080]})", R"({"sql":"begin immediate"})",
        R"([{"sql":"savepoint a"},{"sql":"select 1"}])"})
    EXPECT_EQ(begun(body), "400 refused") << body;
  EXPECT_EQ(begun(std::string(40, '[') + std::string(40, ']')), "400 refused");  // kJsonDepthMax
  std::string many = "[";                                                        // kStatementsMax
  for (int i = 0; i < 10'001; ++i) many += R"({"sql":"select 1"},)";
  many.back() = ']';
  EXPECT_EQ(begun(many), "400 refused");
}

// Encodes one result with these rows. `more` is its continuation, if further parts follow.
std::string result(const std::string& rows, const std::string& more = "") {
  std::string all;
  tools::put_array(all, 1);
  tools::put_array(all, more.empty() ? 4 : 5);
  tools::put_array(all, 1);
  tools::put_array(all, 2);
  tools::put_text(all, "n");
  tools::put_nil(all);
  return all + rows + packed(0).substr(1) + packed(0).substr(1) + more;
}

TEST(SqlAnswers, HaveColumnsAndRows) {
  SqlExchange exchange;
  ASSERT_TRUE(std::holds_alternative<Message>(
      exchange.begin(R"({"sql":"select n from t"})", Repetition::doubled)));
  std::string row;
  tools::put_array(row, 1);
  tools::put_array(row, 3);
  tools::put_integer(row, 9007199254740993);
  tools::put_blob(row, "ab");
  tools::put_real(row, -std::numeric_limits<double>::infinity());
  const auto end = exchange.answered({.data = result(row)});
  EXPECT_EQ(
      std::get<Answer>(end).body,
      "{\"columns\":[\"n\"],\"rows\":[[9007199254740993,{\"base64\":\"YWI=\"},\"-Infinity\"]],"
      "\"changes\":0,\"last_id\":0}\n");
}

TEST(SqlAnswers, ALargeResultIsFetchedInPartsUpToALimit) {
  const auto row = [](const std::string& text) {
    std::string rows;
    tools::put_array(rows, 1);
    tools::put_array(rows, 1);
    tools::put_text(rows, text);
    return rows;
  };
  const std::string more = packed(5, 1);
  SqlExchange exchange;
  exchange.begin(R"([{"sql":"select n from t"}])", Repetition::doubled);
  ASSERT_TRUE(std::holds_alternative<Message>(exchange.answered({.data = result(row("a"), more)})));
  ASSERT_TRUE(std::holds_alternative<Message>(exchange.answered({.data = result(row("b"), more)})));
  const auto end = exchange.answered({.data = result(row("c"))});
  EXPECT_EQ(Json::parse(std::get<Answer>(end).body)[0]["rows"].dump(), R"([["a"],["b"],["c"]])");

  SqlExchange endless;
  endless.begin(R"({"sql":"select n from t"})", Repetition::doubled);
  const std::string part = result(row(std::string(6 << 20, 'x')), more);
  EXPECT_EQ(summary(endless.answered({.data = part})), "");
  EXPECT_EQ(summary(endless.answered({.data = part})), "");
  EXPECT_EQ(summary(endless.answered({.data = part})), "413 refused");  // kResultBytesMax
}

TEST(SqlAnswers, EachSqlOutcomeMapsToItsOwnHttpStatus) {
  const auto answered = [](const Reply& reply) {
    SqlExchange exchange;
    exchange.begin(R"({"sql":"delete from t"})", Repetition::doubled);
    return summary(exchange.answered(reply));
  };
  using raftcs::Outcome;
  EXPECT_EQ(answered({.status = RAFTCS_ERR_TIMED_OUT, .outcome = Outcome::kUnknown}),
            "504 unknown");
  EXPECT_EQ(answered({.status = RAFTCS_ERR_NO_LEADER, .outcome = Outcome::kNotApplied}),
            "503 not_applied");
  std::string constraint;
  tools::put_array(constraint, 3);
  tools::put_integer(constraint, 0);
  tools::put_integer(constraint, 2067);
  tools::put_text(constraint, "UNIQUE constraint failed: t.n");
  EXPECT_EQ(answered({.outcome = Outcome::kApplied, .app_code = 1, .data = constraint}),
            "409 refused");
}

}  // namespace
}  // namespace gateway::TEST_FILE
