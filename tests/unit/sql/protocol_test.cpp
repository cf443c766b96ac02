// The messages that an SQL connection sends to the service, and how it handles the replies.
#include "sql/protocol.hpp"

#include <gtest/gtest.h>

#include <functional>

#include "shown.hpp"

namespace raftcs::sql::TEST_FILE {
namespace {

Message& empty_result(Message& out, int64_t changes = 0, int64_t last_id = 0) {
  return out.array(4).array(0).array(0).number(changes).number(last_id);
}

struct Talk : testing::Test {
  Protocol protocol{"me", {1000, 500}};
  Moment now{5, 7};

  Turn run(std::string_view sql) {
    return protocol.run(Message().array(1).array(2).text(sql).array(0).take(), now);
  }
  Turn reply(Bytes data, int32_t app_code = 0) {
    return protocol.answer({RAFTCS_OK, RAFTCS_OUTCOME_APPLIED, app_code, std::move(data), ""}, now);
  }
  Turn reply(int32_t app_code, const std::function<void(Message&)>& write) {
    Message out;
    write(out);
    return reply(out.take(), app_code);
  }
  Turn forgotten() { return reply(Message().array(0).take(), kForgotten); }
  // Answers one new step of a transaction with one column and `rows` rows.
  Turn tried(int rows, int64_t changes = 0, int64_t last_id = 0) {
    Message out;
    out.array(1).array(2).array(4).array(rows > 0 ? 1 : 0);
    if (rows > 0) out.array(2).text("n").nil();
    out.array(static_cast<size_t>(rows));
    for (int i = 0; i < rows; ++i) out.array(1).number(i);
    std::string digests = "columns.";
    for (int i = 0; i < rows; ++i) digests += "digest " + std::to_string(i);
    return reply(out.number(changes).number(last_id).blob(digests).take());
  }
};

TEST_F(Talk, AReadOnlyStatementIsSentAsAQuery) {
  const Turn turn = run("select 1;");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_QUERY);
  EXPECT_EQ(shown(turn.data), "['run',[['select 1',[]]],nil,5,7]");
  const Turn end = reply(0, [](Message& out) {
    out.array(1).array(4).array(1).array(2).text("1").nil().array(1).array(1).number(1).number(0);
    out.number(0);
  });
  EXPECT_EQ(end.next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_EQ(end.count, 1u);
  EXPECT_EQ(shown(end.data), "[[['1',nil]],[[1]],0,0]");
}

TEST_F(Talk, APeekAsksForAShortFirstPart) {
  const Bytes select = Message().array(1).array(2).text("select 1").array(0).take();
  EXPECT_EQ(shown(protocol.run(select, now, RAFTCS_SQL_MODE_PEEK).data),
            "['run',[['select 1',[]]],[1,0],5,7]");
}

TEST_F(Talk, ALargeResultInATransactionIsAskedForInParts) {
  const auto too_large = [](Message& out) { out.array(1).text("too large"); };
  const auto part = [this](std::string_view digests, bool has_more) {
    Message out;
    out.array(1).array(2).array(has_more ? 5 : 4).array(1).array(2).text("n").nil();
    out.array(1).array(1).number(7).number(0).number(0);
    if (has_more) out.array(1).number(1);
    return reply(out.blob(digests).take());
  };
  run("begin");
  run("select n from t");
  EXPECT_EQ(reply(kTooLarge, too_large).next, RAFTCS_SQL_NEXT_QUERY);
  const Turn refused = reply(kMalformed, [](Message& out) { out.array(1).text("unknown"); });
  EXPECT_EQ(refused.text, "too large") << "an earlier plugin";

  run("select n from t");
  reply(kTooLarge, too_large);
  const uint64_t result = part("columns.digest 1", true).result;
  const std::string next = protocol.more(result).data.str();
  EXPECT_TRUE(next.ends_with(std::string("\x93\x00\x01\xc4\x08", 5) + "digest 1"));
  EXPECT_EQ(part("digest 1digest 2", false).count, 1u);
  EXPECT_EQ(protocol.more(result).code, RAFTCS_SQL_MISUSE);
  protocol.saw(result, 2, RAFTCS_SQL_SAW_END);
  run("delete from t");
  EXPECT_NE(forgotten().data.view().find("digest 2"), std::string::npos);
}

TEST_F(Talk, StepsOfAConnectionNeverShareASeed) {
  for (const char* time_and_seed : {",5,7,", ",5,8,"}) {
    run("begin");
    EXPECT_NE(shown(run("select random()").data).find(time_and_seed), std::string::npos);
    tried(1);
    run("rollback");
  }
}

TEST_F(Talk, BusyTimeoutIsHowLongItWaitsForTheLock) {
  EXPECT_EQ(shown(run("PRAGMA busy_timeout = 30").data), "[[['timeout',nil]],[[30]],0,0]");
  Protocol other{"other", {1000, 500}};
  other.begin_like(protocol);
  EXPECT_EQ(other.waits().for_lock_ms, 30);
  EXPECT_NE(shown(run("begin immediate").data).find(",30,500]"), std::string::npos);
}

TEST_F(Talk, AConnectionKeepsItsSettingsAndItsLastId) {
  EXPECT_EQ(run("pragma foreign_keys = off").next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_EQ(shown(run("insert into t values (1)").data),
            "['run',[['pragma foreign_keys = off'],['insert into t values (1)',[]]],nil,5,7]");
  const Turn end = reply(0, [](Message& out) { empty_result(empty_result(out.array(2)), 1, 42); });
  EXPECT_EQ(shown(end.data), "[[],[],1,42]");
  EXPECT_EQ(shown(run("select LAST_insert_rowid()").data),
            "['run',[['pragma foreign_keys = off'],['PRAGMA last_insert_rowid = 42'],"
            "['select LAST_insert_rowid()',[]]],nil,5,7]");
}

TEST_F(Talk, TheIdempotencyFingerprintIgnoresConnectionSettings) {
  const std::string same = shown(run("insert into t values (1)").same);
  EXPECT_EQ(same, "['insert into t values (1)',[]]");
  reply(0, [](Message& out) { empty_result(out.array(1), 1, 42); });
  run("pragma foreign_keys = off");
  EXPECT_EQ(shown(run(" insert into t values (1);").same), same);
  // The reply is that of the first command, which had no settings.
  const Turn end = reply(0, [](Message& out) { empty_result(out.array(1), 1, 42); });
  EXPECT_EQ(shown(end.data), "[[],[],1,42]");
}

TEST_F(Talk, TheFingerprintIgnoresHowValuesAreEncoded) {
  const auto same = [this](const std::string& values) {
    const std::string sql = "insert into t values (?)";
    const Turn turn =
        protocol.run(Message().array(1).array(2).text(sql).packed(values).take(), now);
    reply(0, [](Message& out) { empty_result(out.array(1)); });
    return std::string(turn.same.view().substr(2 + sql.size()));
  };
  using namespace std::string_literals;
  const std::string shortest =
      "\x97\x05\xd1\xff\x38\xcd\x01\x00\xa3tea"
      "\xc4\x01\x00\xcb\x40\x00\x00\x00\x00\x00\x00\x00\xc0"s;
  EXPECT_EQ(same(shortest), shortest);
  EXPECT_EQ(same("\xdd\x00\x00\x00\x07\xd3\x00\x00\x00\x00\x00\x00\x00\x05"
                 "\xd3\xff\xff\xff\xff\xff\xff\xff\x38\xd2\x00\x00\x01\x00\xd9\x03tea"
                 "\xc5\x00\x01\x00\xcb\x40\x00\x00\x00\x00\x00\x00\x00\xc0"s),
            shortest);
  EXPECT_EQ(same("\xdf\x00\x00\x00\x01\xd9\x01n\xcf\xff\xff\xff\xff\xff\xff\xff\xff"s),
            "\x81\xa1n\xcf\xff\xff\xff\xff\xff\xff\xff\xff"s);
  EXPECT_EQ(Message().real(2).take().view(), "\xcb\x40\x00\x00\x00\x00\x00\x00\x00"s);
}

TEST_F(Talk, SeveralStatementsInAStringAreOneCommand) {
  const Turn turn = run("BEGIN; delete from a; select 1; COMMIT;");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_COMMAND);
  EXPECT_EQ(shown(turn.data), "['run',[['delete from a; select 1']],nil,5,7]");
  reply(0, [](Message& out) { empty_result(out.array(1)); });
  EXPECT_EQ(run("delete from a; BEGIN; select 1").code, RAFTCS_SQL_MISUSE);
  EXPECT_EQ(run(" ; -- nothing").next, RAFTCS_SQL_NEXT_DONE);
}

TEST_F(Talk, ALargeResultIsAskedForUntilItEnds) {
  run("select * from big");
  const auto part = [](bool has_more) {
    return [has_more](Message& out) {
      out.array(1).array(has_more ? 5 : 4).array(1).array(2).text("n").nil();
      out.array(1).array(1).number(1).number(0).number(0);
      if (has_more) out.array(2).number(9).number(1);
    };
  };
  const Turn first = reply(0, part(true));
  now = {100, 100};  // later parts keep the original time and seed
  EXPECT_EQ(shown(protocol.more(first.result).data),
            "['run',[['select * from big',[]]],[9,1],5,7]");
  const Turn second = reply(0, part(false));
  EXPECT_EQ(second.result, first.result);
  EXPECT_EQ(protocol.more(first.result).code, RAFTCS_SQL_MISUSE);

  run("select * from big");
  const Turn other = reply(0, part(true));
  protocol.more(other.result);
  EXPECT_EQ(reply(3, [](Message& out) { out.array(0); }).code, RAFTCS_SQL_CONFLICT);
  protocol.saw(other.result, 1, RAFTCS_SQL_SAW_ENOUGH);
  EXPECT_EQ(protocol.more(other.result).code, RAFTCS_SQL_MISUSE);
}

TEST_F(Talk, ManyLargeResultsThatNobodyClosesAreForgotten) {  // more than kOpenMax
  std::vector<uint64_t> results;
  for (int n = 0; n < 1'025; ++n) {
    run("select * from big");
    results.push_back(reply(0, [](Message& out) {
                        out.array(1).array(5).array(0).array(0).number(0).number(0);
                        out.array(2).number(9).number(1);
                      }).result);
  }
  EXPECT_EQ(protocol.more(results[0]).code, RAFTCS_SQL_MISUSE);
  EXPECT_EQ(protocol.more(results[1]).next, RAFTCS_SQL_NEXT_QUERY);
}

TEST_F(Talk, ATransactionSendsDigestsOfTheRowsThatWereRead) {
  EXPECT_EQ(run("begin").next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_TRUE(protocol.in_transaction());
  Turn turn = run("select n from t");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_QUERY);
  EXPECT_EQ(shown(turn.data), "['try',[['select n from t',[],5,7,nil]],[<me>,0,1]]");
  turn = tried(3);
  protocol.saw(turn.result, 2, 0);
  run("insert into t values (1)");
  turn = forgotten();
  EXPECT_EQ(shown(turn.data),
            "['try',[['select n from t',[],5,7,[2,false,<digest 1>]],"
            "['insert into t values (1)',[],5,8,nil]],[<me>,0,1,true]]");
  tried(0, 1, 17);
  // The last id is read after a SELECT, so it still belongs to the earlier insert.
  run("select n from t");
  turn = tried(1, 0, 38);  // other inserts have changed the row's id
  protocol.saw(turn.result, 1, RAFTCS_SQL_SAW_END | RAFTCS_SQL_SAW_LAST_ID);
  turn = run("commit");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_COMMAND);
  EXPECT_EQ(shown(turn.data),
            "['commit',[['select n from t',[],5,7,[2,false,<digest 1>]],"
            "['insert into t values (1)',[],5,8,[0,false,<columns.>,38,nil]],"
            "['select n from t',[],5,9,[1,true,<digest 0>]]],<me>]");
  EXPECT_FALSE(protocol.in_transaction());
  turn = reply(0, [](Message& out) { out.array(2).number(1).number(18); });
  EXPECT_EQ(turn.code, RAFTCS_SQL_OK);
  EXPECT_EQ(shown(turn.data), "[[],[],0,18]");
}

TEST_F(Talk, AReadOnlyTransactionSendsNoCommit) {
  run("begin");
  run("select n from t");
  tried(1);
  EXPECT_EQ(run("commit").next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_EQ(run("commit").text, "cannot commit - no transaction is active");
}

TEST_F(Talk, AMemberThatKeepsTheStepsGetsTheNewOnesOnly) {
  const std::string large = "insert into t values ('" + std::string(5000, 'x') + "')";
  run("begin");
  const std::string query = run(large).data.str();
  Message out;
  const Bytes result = empty_result(out.array(1).array(2), 1, 1).blob("columns.").take();
  reply(result);
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : query + result.str())
    hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  const Bytes next = run("select 1").data;
  EXPECT_TRUE(shown(next).starts_with("['try',[['select 1',[],5,"));
  EXPECT_NE(shown(next).find("nil]],[<me>,1,"), std::string::npos);
  EXPECT_TRUE(next.view().ends_with(
      Message().flag(false).number(static_cast<int64_t>(hash)).take().view()));
  const Turn again = reply(kForgotten, [](Message& refusal) { refusal.array(0); });
  EXPECT_EQ(again.next, RAFTCS_SQL_NEXT_QUERY);
  EXPECT_TRUE(shown(again.data).starts_with("['try',[['" + large + "',[],5,"));
  EXPECT_NE(shown(again.data).find("nil]],[<me>,0,"), std::string::npos);
  tried(1);
  EXPECT_EQ(shown(run("select 2").data).find("xxx"), std::string::npos);
  tried(1);
  run("rollback");
}

TEST_F(Talk, EachMissInARowDoublesThePauseUntilTheNextContinuation) {
  run("begin");
  std::vector<int> continued;
  for (int step = 0; step < 23; ++step) {
    // Only a continuation has one step.
    const bool has_all = !run("select 1").data.view().starts_with("\x93\xa3try\x91");
    if (step > 0 && !has_all) continued.push_back(step);
    if (step > 0 && !has_all && step != 16) forgotten();
    tried(1);
  }
  EXPECT_EQ(continued, (std::vector{1, 2, 4, 8, 16, 17, 18, 20}));
}

TEST_F(Talk, ARefusedStatementStaysInTheTransaction) {
  run("begin");
  run("insert into t values (1)");
  Turn turn = reply(1, [](Message& out) { out.array(3).number(0).number(2067).text("UNIQUE"); });
  EXPECT_EQ(turn.code, 2067);
  EXPECT_EQ(turn.text, "UNIQUE");
  EXPECT_EQ(turn.outcome, RAFTCS_OUTCOME_NOT_APPLIED);
  EXPECT_TRUE(protocol.in_transaction());
  run("select 1");
  EXPECT_EQ(
      shown(forgotten().data),
      "['try',[['insert into t values (1)',[],5,7,[2067]],['select 1',[],5,8,nil]],[<me>,0,1]]");
}

TEST_F(Talk, SqliteMayEndATransaction) {
  run("begin");
  run("insert or rollback into t values (1)");
  reply(1, [](Message& out) { out.array(4).number(0).number(2067).text("UNIQUE").flag(true); });
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, AfterAConflictNothingMoreIsDone) {
  run("begin");
  run("select n from t");
  tried(1);
  run("insert into t values (1)");
  EXPECT_EQ(reply(2, [](Message& out) { out.array(1).number(0); }).code, RAFTCS_SQL_CONFLICT);
  EXPECT_EQ(run("insert into t values (2)").code, RAFTCS_SQL_CONFLICT);
  EXPECT_TRUE(protocol.in_transaction());
  const Turn turn = run("commit");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_EQ(turn.code, RAFTCS_SQL_CONFLICT);
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, AnUnansweredStatementIsNotAppliedAndCanBeRetried) {
  run("begin");
  run("insert into t values (1)");
  const Turn lost = protocol.answer(
      {RAFTCS_ERR_TIMED_OUT, RAFTCS_OUTCOME_UNKNOWN, 0, {}, "the deadline passed"}, now);
  EXPECT_EQ(lost.code, RAFTCS_ERR_TIMED_OUT);
  EXPECT_EQ(lost.outcome, RAFTCS_OUTCOME_NOT_APPLIED);
  EXPECT_EQ(shown(run("select 1").data), "['try',[['select 1',[],5,8,nil]],[<me>,0,1]]");
}

TEST_F(Talk, ATransactionIsSpentOnceCommitIsSent) {
  run("begin");
  run("insert into t values (1)");
  tried(0, 1, 1);
  run("commit");
  const Turn turn = protocol.answer(
      {RAFTCS_ERR_TIMED_OUT, RAFTCS_OUTCOME_UNKNOWN, 0, {}, "the deadline passed"}, now);
  EXPECT_EQ(turn.outcome, RAFTCS_OUTCOME_UNKNOWN);
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, SavepointsNestAndTheOutermostReleaseCommits) {
  EXPECT_EQ(run("release a").text, "no such savepoint: a");
  run("savepoint a");
  EXPECT_TRUE(protocol.in_transaction());
  EXPECT_EQ(shown(run("delete from t").data),
            "['try',[['savepoint a',[],5,7,nil],['delete from t',[],5,8,nil]],[<me>,0,1]]");
  const Turn turn = reply(0, [](Message& out) {
    empty_result(out.array(2).array(2)).blob("columns.").array(2);
    empty_result(out, 3).blob("columns.");
  });
  EXPECT_EQ(turn.count, 1u);
  EXPECT_EQ(shown(turn.data), "[[],[],3,0]");
  run("savepoint \"B b\"");
  run("rollback to savepoint [b B]");
  EXPECT_EQ(run("release a").next, RAFTCS_SQL_NEXT_COMMAND);  // the outermost one
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, BeginImmediateWaitsForItsTurn) {
  Turn turn = run("begin immediate");
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_COMMAND);
  EXPECT_EQ(shown(turn.data), "['write_lock',<me>,1000,500]");
  const auto held = [](bool is_ours, int64_t ms) {
    return [=](Message& out) { out.array(2).flag(is_ours).number(ms); };
  };
  turn = reply(0, held(false, 100));
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_QUERY);
  EXPECT_GT(turn.wait_ms, 0);
  EXPECT_EQ(shown(turn.data), "['lock',<me>]");
  now.time_ms += 50;
  EXPECT_EQ(reply(0, held(false, 100)).next, RAFTCS_SQL_NEXT_QUERY);
  now.time_ms += 60;  // the holder's lease has expired, and a command advances cluster time
  turn = reply(0, held(false, 100));
  EXPECT_EQ(shown(turn.data), "['write_lock',<me>,890,500]");
  turn = reply(0, held(true, 500));
  EXPECT_EQ(turn.next, RAFTCS_SQL_NEXT_DONE);
  EXPECT_TRUE(protocol.in_transaction());
  turn = run("rollback");
  EXPECT_EQ(shown(turn.data), "['unlock',<me>]");
  turn = reply(0, [](Message& out) { out.array(0); });
  EXPECT_EQ(turn.code, RAFTCS_SQL_OK);
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, BeginImmediateGivesUp) {
  run("begin immediate");
  now.time_ms += 1000;
  Turn turn = reply(0, [](Message& out) { out.array(2).flag(false).number(5000); });
  EXPECT_EQ(shown(turn.data), "['unlock',<me>]");
  turn = reply(0, [](Message& out) { out.array(0); });
  EXPECT_EQ(turn.code, RAFTCS_SQL_BUSY);
  EXPECT_FALSE(protocol.in_transaction());
}

TEST_F(Talk, ACancelledLockWaitSendsAnUnlock) {
  run("begin immediate");
  Turn turn = protocol.answer(
      {RAFTCS_ERR_CANCELLED, RAFTCS_OUTCOME_UNKNOWN, 0, {}, "the program has given up"}, now);
  EXPECT_EQ(shown(turn.data), "['unlock',<me>]");
  turn = reply(0, [](Message& out) { out.array(0); });
  EXPECT_EQ(turn.code, RAFTCS_ERR_CANCELLED);
  EXPECT_EQ(turn.outcome, RAFTCS_OUTCOME_NOT_APPLIED);
}

TEST_F(Talk, BeginImmediateSucceedsOnAServiceWithoutLocks) {
  run("begin immediate");
  const auto unknown = [](Message& out) { out.array(1).text("there is no such command"); };
  EXPECT_EQ(shown(reply(4, unknown).data), "['lock',<me>,1000,500]");
  const Turn turn = reply(4, unknown);
  EXPECT_EQ(turn.code, RAFTCS_SQL_OK);
  EXPECT_TRUE(protocol.in_transaction());
}

TEST_F(Talk, AStatementRenewsTheLease) {
  const auto held = [](Message& out) { out.array(2).flag(true).number(500); };
  run("begin immediate");
  reply(0, held);
  now.time_ms += 100;
  EXPECT_EQ(shown(run("delete from t").data), "['write_lock',<me>,1000,500]");
  EXPECT_TRUE(shown(reply(0, held).data).starts_with("['try',"));
}

TEST_F(Talk, AnOlderServiceRefusesALargeStatementAsBefore) {
  run("begin");
  run("delete from t");
  const Turn lock = reply(kTooMuchWork, [](Message& out) { out.array(2).number(0).text("much"); });
  EXPECT_EQ(shown(lock.data), "['write_lock',<me>,1000,60000]");
  EXPECT_EQ(reply(kMalformed, [](Message& out) { out.array(1).text("unknown"); }).text, "much");
  EXPECT_EQ(run("commit").next, RAFTCS_SQL_NEXT_DONE);
}

TEST_F(Talk, ARepeatedStatementIsSentOnce) {
  const Turn turn = protocol.run(Message()
                                     .array(2)
                                     .array(2)
                                     .text("insert into t values (?)")
                                     .array(1)
                                     .number(1)
                                     .array(2)
                                     .text("insert into t values (?)")
                                     .array(1)
                                     .number(2)
                                     .take(),
                                 now);
  EXPECT_EQ(shown(turn.data), "['run',[['insert into t values (?)',[1]],[nil,[2]]],nil,5,7]");
}

TEST_F(Talk, RepliesOfAnotherServiceTypeAreMalformed) {
  for (const char* sql : {"select 1", "insert into t values (1)"}) {
    run(sql);
    EXPECT_EQ(reply(Bytes::copy("hello")).code, RAFTCS_ERR_MALFORMED);
    run(sql);
    EXPECT_EQ(reply(Bytes::copy("hello"), 1).code, RAFTCS_ERR_MALFORMED);
  }
  run("begin");
  run("select 1");
  EXPECT_EQ(reply(Bytes()).code, RAFTCS_ERR_MALFORMED);
  EXPECT_EQ(protocol.run(Bytes::copy("\xff"), now).code, RAFTCS_SQL_MISUSE);
  EXPECT_EQ(protocol.answer({}, now).code, RAFTCS_SQL_MISUSE);
}

}  // namespace
}  // namespace raftcs::sql::TEST_FILE
