// queries.cpp: counts its commands in a file. Queries run concurrently with commands, and the query
// "hang" never returns. A long query is echoed. The query "slow" returns how often it has run.
#include <unistd.h>

#include <atomic>

#include "raftcs_plugin.hpp"

class Queries : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.queries",
                                         .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const uint64_t count = read() + 1;
    files().open("count").write(0, {reinterpret_cast<const char*>(&count), sizeof count});
    answer.reply(0, std::to_string(count));
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    while (query.data == "hang") usleep(10'000);
    if (query.data == "slow") {
      static std::atomic<int> runs{0};
      usleep(5'000);
      return answer.reply(0, std::to_string(++runs));
    }
    if (query.data.size() > 1000) return answer.reply(0, query.data);
    for (uint64_t first = read(); query.data == "read";)  // until the host cancels it
      if (read() != first) return answer.reply(1, "it has changed");
    answer.reply(0, std::to_string(read()));
  }

 private:
  uint64_t read() const {
    uint64_t count = 0;
    files().open("count").read(0, &count, sizeof count);
    return count;
  }
};
RAFTCS_PLUGIN("queries", "1.0.0", "example.org", "MIT", Queries)
