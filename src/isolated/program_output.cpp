// program_output.cpp: see program_output.hpp.
#include "isolated/program_output.hpp"

#include <unistd.h>

#include <algorithm>

#include "raftcs_plugin.h"

namespace raftcs::isolated {
namespace {

constexpr size_t kOutputLineBytesMax = 4096;  // longer lines are passed on in parts
constexpr size_t kKeptLineBytes = 300;
constexpr size_t kErrorLinesMax = 4, kLinesAfterErrorMax = 2;
constexpr size_t kLinesUntilStale = 12;  // a program that prints more has survived its error
constexpr int kOutputReadsMax = 64;      // per call, in case a program never stops writing

constexpr std::string_view kLevelMark =
    "\x1e"
    "raftcs ";  // one digit and a space follow
constexpr std::string_view kPythonPlace = "File \"";
// What Node.js, Python, Java, Go and Rust print around an error.
constexpr std::string_view kBoilerplate[] = {
    "Node.js v", "node:",      "(Use `node",   "Traceback (most", "During handling of the above",
    "at ",       "goroutine ", "exit status ", "note: run with",  "The above exception was",
    "}",         "... "};
constexpr std::string_view kErrorWords[] = {"Error", "Exception", "error:", "panic"};

bool is_boilerplate(std::string_view text) {
  return std::any_of(std::begin(kBoilerplate), std::end(kBoilerplate),
                     [text](std::string_view start) { return text.starts_with(start); });
}

bool names_error(std::string_view text) {
  return std::any_of(std::begin(kErrorWords), std::end(kErrorWords),
                     [text](std::string_view word) { return text.find(word) != text.npos; });
}

// Node.js writes "/plugins/shop.run:12" above the source line.
bool is_node_place(std::string_view line) {
  const size_t colon = line.find_last_not_of("0123456789");
  return (line.starts_with('/') || line.starts_with("file://")) && colon + 1 < line.size() &&
         line[colon] == ':';
}

}  // namespace

std::string with_level(int level, std::string_view text) {
  const int known = std::clamp<int>(level, RAFTCS_LOG_DEBUG, RAFTCS_LOG_ERROR);
  return std::string(kLevelMark) + std::to_string(known) + " " + std::string(text);
}

void ProgramOutput::add(std::string_view bytes) {
  for (const char byte : bytes) {
    if (byte == '\n' || line_.size() == kOutputLineBytesMax) end_line();
    if (byte != '\n') line_ += byte;
  }
}

void ProgramOutput::end_line() {
  level_ = RAFTCS_LOG_INFO;
  if (line_.starts_with(kLevelMark) && line_.size() >= kLevelMark.size() + 2) {
    level_ = std::clamp<int>(line_[kLevelMark.size()] - '0', RAFTCS_LOG_DEBUG, RAFTCS_LOG_ERROR);
    line_.erase(0, kLevelMark.size() + 2);
  }
  if (line_.empty()) return;
  on_line_(line_);
  choose(std::string_view(line_).substr(0, line_.find_last_not_of('\r') + 1));
  line_.clear();
}

void ProgramOutput::forget() {
  errors_.clear();
  others_.clear();
  follows_place_ = false;
}

void ProgramOutput::choose(std::string_view line) {
  const size_t indent = std::min(line.find_first_not_of(" \t^~"), line.size());
  const std::string_view text = line.substr(indent, kKeptLineBytes);
  // Go writes each function of a stack on one line, and its file on the next.
  if (line.starts_with("\t/") && !others_.empty()) return others_.pop_back();
  if (text.empty() || is_boilerplate(text)) return;
  const bool is_python_place = indent > 0 && text.starts_with(kPythonPlace);
  const bool is_place = is_python_place || is_node_place(line);
  if (is_place || (indent == 0 && (follows_place_ || names_error(text)))) {
    if (is_python_place && follows_place_) errors_.pop_back();  // keeps the innermost frame
    errors_.emplace_back(text);
    if (errors_.size() > kErrorLinesMax) errors_.pop_front();
    others_.clear();
    others_seen_ = 0;
    follows_place_ = is_place;
  } else if (follows_place_) {  // the source text at that place
    if (errors_.back().size() < kKeptLineBytes) errors_.back().append(" | ").append(text);
  } else if (indent == 0 || errors_.empty()) {  // else it is a detail of the error
    others_.emplace_back(text);
    if (++others_seen_ > kLinesUntilStale) errors_.clear();
    while (others_.size() > (errors_.empty() ? 1 : kLinesAfterErrorMax)) others_.pop_front();
  }
}

std::string ProgramOutput::summary() const {
  std::string text;
  for (const auto* lines : {&errors_, &others_})
    for (const std::string& line : *lines)
      text.append(text.empty() ? "; last output: " : " | ").append(line);
  return text;
}

bool read_output(int fd, ProgramOutput* output) {
  char bytes[kOutputLineBytesMax];
  for (int reads = 0; reads < kOutputReadsMax; ++reads) {
    const ssize_t n = ::read(fd, bytes, sizeof bytes);
    if (n <= 0) return n != 0;
    output->add({bytes, static_cast<size_t>(n)});
  }
  return true;
}

}  // namespace raftcs::isolated
