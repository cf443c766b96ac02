// Running code that may crash or hang in a child process, and reporting how and where it ended.
#include "tools/common/forked_call.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>

namespace tools::TEST_FILE {
namespace {

TEST(Apart, ReturnsTheExitCodeAndOutput) {
  const Ending ending = run_apart(10'000, [](Whereabouts& place, const Say& say) {
    place.enter("apply", "at entry 7");
    place.leave();
    say(std::string(100'000, 'x'));  // more than a pipe holds
    return 3;
  });
  EXPECT_EQ(ending.exit_code, 3);
  EXPECT_EQ(ending.said.size(), 100'000u);
  EXPECT_EQ(ending.cut_short, "");
}

TEST(Apart, NamesACrashAnExitAndAHang) {
  const auto in = [](const char* function, int64_t timeout_ms, void (*work)()) {
    return run_apart(timeout_ms,
                     [&](Whereabouts& place, const Say&) {
                       place.enter(function, "at entry 7");
                       work();
                       return 0;
                     })
        .cut_short;
  };
  EXPECT_EQ(in("apply", 60'000, [] { std::abort(); }), "crashed (Aborted) in apply at entry 7");
  EXPECT_EQ(in("query", 60'000, [] { _exit(0); }),
            "exited the process with code 0 in query at entry 7");
  EXPECT_EQ(in("timer", 300, [] { pause(); }), "has not returned for 300 ms in timer at entry 7");
}

TEST(Apart, TheTimeoutAppliesOnlyToEachPluginCall) {
  const Ending ending = run_apart(500, [](Whereabouts& place, const Say&) {
    for (int i = 0; i < 6; ++i) {  // together, the calls exceed the timeout
      place.enter("apply", "");
      usleep(100'000);
    }
    place.leave();
    usleep(700'000);
    return 0;
  });
  EXPECT_EQ(ending.cut_short, "");
}

}  // namespace
}  // namespace tools::TEST_FILE
