// word_count.cpp: a table service in C++ that counts words. scripts/run.sh builds and runs it, and
// then deploys a second version, which is built with -DFOLDS_CASE=true.
#include <cctype>
#include <raftcs_table_service.hpp>

#ifndef FOLDS_CASE
#define FOLDS_CASE false
#endif

namespace {

struct WordCount {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.wordcount"};
  raftcs::Table<std::string, int64_t> words, totals;
  RAFTCS_TABLES(words, totals)

  // Returns the number of words counted so far. A word is a run of ASCII letters.
  int64_t add(raftcs::Context&, const std::string& line) {
    std::string word;
    for (const unsigned char c : line + " ") {
      if (std::isalpha(c) != 0) {
        word += static_cast<char>(FOLDS_CASE ? std::tolower(c) : c);
      } else if (!word.empty()) {
        ++words[std::exchange(word, {})];
        ++totals["words"];
      }
    }
    return totals["words"];
  }
  std::map<std::string, int64_t> counts(const std::string& prefix) const {
    std::map<std::string, int64_t> found;
    for (const auto& [word, count] : words.scan().prefix(prefix)) found[word] = count;
    return found;
  }
  bool folds_case() const { return FOLDS_CASE; }

  static constexpr std::tuple kMethods{
      raftcs::Method<&WordCount::add>("add", "line"),
      raftcs::Method<&WordCount::counts>("counts", "prefix = \"\""),
      raftcs::Method<&WordCount::folds_case>("folds_case")};
};

}  // namespace

RAFTCS_PLUGIN("word_count", "1.0.0", "example.org", "same as raftcs",
              raftcs::TableService<WordCount>)
