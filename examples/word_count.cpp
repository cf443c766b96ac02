// word_count.cpp: a plugin in C++ that counts words. scripts/run.sh builds and runs it.
//
// A command is any text; its reply is the number of words counted so far. A word is a run of ASCII
// letters. A query is a prefix; its reply has a line "WORD COUNT" for each word with that prefix.
#include <map>
#include <memory>
#include <raftcs_plugin.hpp>
#include <string>
#include <string_view>
#include <utility>

namespace {

// Ordered, so that all replicas produce the same replies and snapshots.
using Counts = std::map<std::string, uint64_t, std::less<>>;

// Not isalpha(), which depends on the locale of each replica.
constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

class CountsSnapshot : public raftcs_sm::Snapshot {
 public:
  explicit CountsSnapshot(Counts counts) : counts_(std::move(counts)) {}

  void write(raftcs_sm::Writer& out) override {
    out.u64(counts_.size());
    for (const auto& [word, count] : counts_) {
      out.bytes(word);
      out.u64(count);
    }
  }

 private:
  Counts counts_;
};

class WordCount : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.example.wordcount"};

  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    const std::string_view text = command.data;
    size_t begin = text.find_first_of(kLetters);
    while (begin != std::string_view::npos) {
      const size_t end = text.find_first_not_of(kLetters, begin);
      ++counts_[std::string(text.substr(begin, end - begin))];
      ++total_;
      begin = text.find_first_of(kLetters, end);
    }
    answer.reply(0, std::to_string(total_));
  }

  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    std::string lines;
    for (auto at = counts_.lower_bound(query.data);
         at != counts_.end() && at->first.starts_with(query.data); ++at)
      lines += at->first + " " + std::to_string(at->second) + "\n";
    answer.reply(0, lines);
  }

  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override {
    return std::make_unique<CountsSnapshot>(counts_);
  }

  void restore(uint32_t /*snapshot_version*/, raftcs_sm::Reader& in) override {
    for (uint64_t left = in.u64(); left > 0; --left) {
      std::string word = in.bytes();
      const uint64_t count = in.u64();
      counts_.emplace(std::move(word), count);
      total_ += count;
    }
    in.end();
  }

 private:
  Counts counts_;
  uint64_t total_ = 0;
};

}  // namespace

RAFTCS_PLUGIN("word_count", "1.0.0", "example.org", "same as raftcs", WordCount)
