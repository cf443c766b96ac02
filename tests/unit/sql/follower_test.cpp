// The requests of a change feed subscriber, and how it handles the replies.
#include "sql/follower.hpp"

#include <gtest/gtest.h>

#include "shown.hpp"
#include "sql/steps.hpp"

namespace raftcs::sql::TEST_FILE {
namespace {

constexpr int64_t kMinuteMs = 60'000;

struct Changed {
  int64_t version = 0, last = 0;
  const char* kind = "insert";
  int64_t id = 0;
};

struct Follow : testing::Test {
  Follower follower{"shop", {"orders"}, -1};
  int64_t now_ms = 1'000'000;
  Follower::Step step;

  std::string next() {
    step = follower.next(now_ms);
    now_ms += step.next == RAFTCS_SQL_FOLLOWER_NEWS ? 0 : step.wait_ms;
    switch (step.next) {
      case RAFTCS_SQL_FOLLOWER_COMMAND:
      case RAFTCS_SQL_FOLLOWER_QUERY:
      case RAFTCS_SQL_FOLLOWER_CHANGES:
        return shown(step.data);
      case RAFTCS_SQL_FOLLOWER_NEWS:
        return "wait " + std::to_string(step.wait_ms);
      default:
        return std::to_string(step.code) + " " + step.text;
    }
  }
  void answer(Bytes data, int32_t app_code = 0) {
    follower.answer({RAFTCS_OK, RAFTCS_OUTCOME_APPLIED, app_code, std::move(data), ""}, now_ms);
  }
  void fail(raftcs_status_t status) {
    follower.answer({status, RAFTCS_OUTCOME_UNKNOWN, 0, {}, "why"}, now_ms);
  }
  void begin(int64_t version, bool has_more = false) {
    answer(Message().array(2).number(version).flag(has_more).take());
  }
  // Answers with changes of the table orders(id, item).
  void changes(int64_t version, bool has_more, const std::vector<Changed>& changed) {
    Message out;
    out.array(3).number(version).flag(has_more).array(changed.empty() ? 0 : 1);
    if (!changed.empty()) {
      out.array(4).text("orders").array(2).text("id").text("item").array(1).text("id");
      out.array(changed.size());
    }
    for (const Changed& one : changed) {
      const bool is_gone = std::string_view(one.kind) == "delete";
      out.array(4).number(one.version).number(one.last).text(one.kind);
      out.array(is_gone ? 1 : 2).number(one.id);
      if (!is_gone) out.text("tea");
    }
    answer(out.take());
  }
};

TEST_F(Follow, StartsAtTheCurrentVersionAndReadsChangesWhenNotified) {
  EXPECT_EQ(next(), "['follow',['orders']]");
  EXPECT_FALSE(follower.has_begun());
  EXPECT_EQ(follower.version(), -1);
  begin(7);
  EXPECT_TRUE(follower.has_begun());
  EXPECT_EQ(next(), "wait 60000");
  now_ms += 1000;
  EXPECT_EQ(next(), "wait 59000");
  follower.heard();
  EXPECT_EQ(next(), "['changes',['orders'],7]");
  EXPECT_EQ(step.next, RAFTCS_SQL_FOLLOWER_QUERY);
  changes(12, false, {{9, 10, "insert", 1}, {10, 10, "delete", 2}});
  EXPECT_EQ(next(), "[[1,'orders',9,10,['id','item'],[1,'tea']],[3,'orders',10,10,['id'],[2]]]");
  EXPECT_EQ(follower.version(), 12);
  EXPECT_EQ(next(), "['follow',['orders'],12]");
  begin(12);
  EXPECT_EQ(next(), "wait 60000");
}

TEST_F(Follow, ResumesFromAVersion) {
  Follower all("shop", {}, 3);
  EXPECT_EQ(shown(all.next(now_ms).data), "['follow',nil,3]");
  EXPECT_EQ(all.version(), 3);
  all.answer(
      {RAFTCS_OK, RAFTCS_OUTCOME_APPLIED, 0, Message().array(2).number(3).flag(true).take(), ""},
      now_ms);
  EXPECT_EQ(shown(all.next(now_ms).data), "['changes',nil,3]");
}

TEST_F(Follow, ReadsOnWhileThereIsMore) {
  next();
  begin(1);
  follower.heard();
  next();
  changes(2, true, {{2, 2}});
  next();
  EXPECT_EQ(next(), "['changes',['orders'],2]");
  EXPECT_EQ(step.wait_ms, 0);
  changes(5, false, {});  // of another table
  EXPECT_EQ(next(), "['follow',['orders'],5]");
}

TEST_F(Follow, PausesBetweenCommands) {  // kPauseMs
  next();
  begin(1);
  for (int i = 0; i < 3; ++i) {
    follower.heard();
    next();
    changes(2 + i, false, {});
    EXPECT_EQ(next(), "['follow',['orders']," + std::to_string(2 + i) + "]");
    EXPECT_EQ(step.wait_ms, 50);
    begin(2 + i);
  }
}

TEST_F(Follow, AsksAgainAfterAMinuteWithoutNews) {  // kAskAgainMs
  next();
  begin(1);
  now_ms += kMinuteMs;
  EXPECT_EQ(next(), "['follow',['orders'],1]");
  begin(1, true);  // the notification was lost
  EXPECT_EQ(next(), "['changes',['orders'],1]");
}

TEST_F(Follow, HandlesANotificationThatOvertakesTheReply) {
  next();
  follower.heard();  // overtakes the reply
  begin(1);
  EXPECT_EQ(next(), "['changes',['orders'],1]");
  follower.heard();  // the next read covers this notification
  changes(2, false, {});
  EXPECT_EQ(next(), "['follow',['orders'],2]");
  begin(2);
  EXPECT_EQ(next(), "wait 60000");
}

TEST_F(Follow, ResubscribesSilentlyAfterALostSession) {
  next();
  begin(1);
  follower.lost();
  EXPECT_EQ(next(), "['follow',['orders'],1]");
  follower.lost();  // again, before the answer
  begin(1);
  EXPECT_EQ(next(), "['follow',['orders'],1]");
  begin(1);
  EXPECT_EQ(next(), "wait 60000");
}

TEST_F(Follow, ReportsALossBeforeAnyLaterChange) {
  next();
  begin(1);
  follower.heard();
  next();
  answer(Message().array(0).take(), kLost);
  EXPECT_EQ(follower.version(), -1);
  EXPECT_EQ(next(), "['follow',['orders']]");
  begin(20);
  EXPECT_EQ(next(), "[[4,'',20,20,[],[]]]");
  EXPECT_EQ(next(), "wait 60000");
  follower.heard();
  next();
  // The service can report a loss too, as after ALTER TABLE.
  Message out;
  out.array(3).number(21).flag(false).array(1).array(4).nil().array(0).array(0).array(1);
  out.array(4).number(21).number(21).text("lost").array(0);
  answer(out.take());
  EXPECT_EQ(next(), "[[4,'',21,21,[],[]]]");
}

TEST_F(Follow, RetriesAfterTransientErrors) {
  const std::string asked = next();
  EXPECT_EQ(next(), asked);  // no answer has come
  EXPECT_EQ(step.wait_ms, 50);
  for (const raftcs_status_t status : {RAFTCS_ERR_TIMED_OUT, RAFTCS_ERR_NO_LEADER,
                                       RAFTCS_ERR_NO_SPACE, RAFTCS_ERR_SESSION_EXPIRED}) {
    fail(status);
    EXPECT_EQ(next(), asked);
    EXPECT_EQ(step.wait_ms, 50);
  }
  begin(1);
  begin(9);  // an unexpected reply
  EXPECT_EQ(follower.version(), 1);
}

TEST_F(Follow, ReportsPermanentErrorsAndRetries) {
  const std::string asked = next();
  fail(RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(next(), "-9 why");
  EXPECT_EQ(next(), asked);
  answer(Message().array(3).number(0).number(1).text("no such table: orders").take(), kRefused);
  EXPECT_EQ(next(), "1 no such table: orders");
  next();
  answer(Message().array(1).text("follow is no command").take(), kMalformed);
  EXPECT_EQ(next(),
            "-6 tables can be followed since version 2 of the service: see raftcs service upgrade "
            "shop");
  next();
  answer({}, kMalformed);  // of a service of another type
  EXPECT_EQ(next(), "-403 cannot decode the reply: is the service of type org.raftcs.sql?");
  next();
  answer(Message().array(1).text("what?").take());
  EXPECT_EQ(next(), "-403 cannot decode the reply: is the service of type org.raftcs.sql?");
}

TEST_F(Follow, InvalidTableNamesReturnTheServicesError) {  // more than kTablesMax
  Follower many("shop", std::vector<std::string>(101, "t"), -1);
  many.next(now_ms);
  many.answer({RAFTCS_OK, RAFTCS_OUTCOME_APPLIED, kMalformed,
               Message().array(1).text("1 to 100 tables").take(), ""},
              now_ms);
  EXPECT_EQ(many.next(now_ms).text, "1 to 100 tables");
}

TEST_F(Follow, AnAnswerThatCannotBeReadLosesNothing) {
  next();
  begin(1);
  follower.heard();
  next();
  changes(3, false, {{2, 3}, {3, 3, "?"}});
  EXPECT_EQ(next(), "-403 cannot decode the reply: is the service of type org.raftcs.sql?");
  EXPECT_EQ(follower.version(), 1);
  EXPECT_EQ(next(), "['follow',['orders'],1]");
}

TEST_F(Follow, ManyChangesComeInPieces) {  // of about kPieceBytes
  constexpr int64_t kCount = 100'000;
  next();
  begin(0);
  follower.heard();
  next();
  std::vector<Changed> many;
  for (int64_t i = 1; i <= kCount; ++i) many.push_back({i, kCount, "insert", i});
  changes(kCount + 5, false, many);
  int64_t told = 0, pieces = 0;
  while (follower.next(now_ms).next == RAFTCS_SQL_FOLLOWER_CHANGES) {
    ++pieces;
    EXPECT_GT(follower.version(), told);
    told = follower.version();
  }
  EXPECT_GT(pieces, 2);
  EXPECT_EQ(told, kCount + 5);
}

}  // namespace
}  // namespace raftcs::sql::TEST_FILE
