// sql_functions_test.cpp: the functions that the sql plugin adds to SQLite's own.
#include <gtest/gtest.h>

#include "sql_rig.hpp"

namespace raftcs::plugin::TEST_FILE {
namespace {

using sql_rig::Database;

TEST(SqlFunctions, ReturnTheExpectedValues) {
  Database db;
  const std::pair<const char*, const char*> all[] = {
      {"'green tea' regexp '^g.*\\bt[aeiou]+$'", "1"},
      {"'Tea' regexp 'tea', 'Tea' regexp '(?i)tea', 'tea' regexp null", "0, 1, nil"},
      {"'aXb' regexp 'a[^a-z]b', 'a1' regexp '^\\w\\d$', 'aab' regexp '^a{2}b?$'", "1, 1, 1"},
      {"lpad('7', 3, '0'), rpad('ab', 5, 'xy'), repeat('ab', 3), reverse('añb')",
       "'007', 'abxyx', 'ababab', 'bña'"},
      {"bitxor(5, 1), typeof(rand()), rand() between 0 and 1", "4, 'real', 1"},
      {"md5('a'), length(sha256('')), sha1('abc')",
       "'0cc175b9c0f1b6a831c399e269772661', 64, 'a9993e364706816aba3e25717850c26c9cd0d89d'"},
      {"(select var_pop(column1) from (values (1), (3)))", "1.000000"},
      {"(select stddev_samp(column1) from (values (1)))", "nil"},
      {"django_date_extract('week', '2026-12-21')", "52"},
      {"django_datetime_trunc('hour', '2026-12-21 20:45:10', 'UTC', 'UTC')",
       "'2026-12-21 20:00:00'"},
      {"django_datetime_cast_date('2026-03-29 00:59:59', '@0:3600,1774746000:7200', 'UTC')",
       "'2026-03-29'"},
  };
  for (const auto& [call, value] : all)
    EXPECT_EQ(db.rows(std::string("select ") + call), "[[" + std::string(value) + "]]") << call;
}

TEST(SqlFunctions, PatternsHaveBounds) {  // kStepsMax, kDepthMax, kRepeatsMax, kWorkMax
  Database db;
  const auto groups = [](int depth) {
    return "'a' regexp '" + std::string(static_cast<size_t>(depth), '(') + "a" +
           std::string(static_cast<size_t>(depth), ')') + "'";
  };
  EXPECT_EQ(db.rows("select " + groups(50)), "[[1]]");
  const std::string refused[] = {
      groups(51),
      "'a' regexp 'a{1001}'",
      "'a' regexp '(abc){500}'",
      "'a' regexp '('",
      "'a' regexp '(?=a)'",
      "printf('%0300000d', 0) regexp '^(0?){300}(0?){300}1$'",
  };
  for (const std::string& call : refused)
    EXPECT_EQ(db.rows("select " + call).substr(0, 21), "1 [0, 1, 'the pattern") << call;
}

}  // namespace
}  // namespace raftcs::plugin::TEST_FILE
