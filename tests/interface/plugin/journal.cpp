// journal.cpp: a copy of the plugin in "State files" in docs/extend/plugin-guide.md.
#include "raftcs_plugin.hpp"

class Journal : public raftcs_sm::FilesMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.example.journal",
                                         .flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    raftcs_sm::File text = files().open("text"), ends = files().open("ends");
    text.write(text.size(), command.data);
    const uint64_t end = text.size();
    ends.write(ends.size(), {reinterpret_cast<const char*>(&end), sizeof end});
    answer.reply(0, std::to_string(ends.size() / sizeof end - 1));
  }

  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    raftcs_sm::File text = files().open("text"), ends = files().open("ends");
    const uint64_t at = std::strtoull(std::string(query.data).c_str(), nullptr, 10) * sizeof at;
    if (at >= ends.size()) return answer.reply(1, "");
    uint64_t begin = 0, end = 0;
    if (at > 0) ends.read(at - sizeof at, &begin, sizeof begin);
    ends.read(at, &end, sizeof end);
    answer.reply(0, text.read(begin, end - begin));
  }
};
RAFTCS_PLUGIN("journal", "1.0.0", "example.org", "MIT", Journal)
