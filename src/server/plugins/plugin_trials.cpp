// plugin_trials.cpp: see plugin_trials.hpp.
#include "server/plugins/plugin_trials.hpp"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "storage/record.hpp"
#include "storage/text_file.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kPassedMax = 1000;  // at this size the list is cleared and trials repeat

}  // namespace

PluginTrials::PluginTrials(sys::FileSystem& fs, const std::string& directory)
    : fs_(fs), path_(storage::join_path(directory, kPassedName)) {
  const auto file = storage::read_text_file(fs, path_);
  if (!file) return;
  const std::string_view text = file->text;
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at < end;) {
    uint64_t mark = 0;
    const auto read = std::from_chars(at, end, mark, 16);
    if (read.ec != std::errc() || read.ptr == end || *read.ptr != '\n') return;
    passed_.insert(mark);
    at = read.ptr + 1;
  }
}

void PluginTrials::runs(uint64_t mark, std::optional<Index> entry) {
  if (mark == 0 || passed_.contains(mark)) return;
  Trial& trial = open_[mark];
  if (trial.first || !entry) return;
  trial = {entry, false};
}

bool PluginTrials::any() const {
  return std::any_of(open_.begin(), open_.end(),
                     [](const auto& each) { return !each.second.waits; });
}

void PluginTrials::agreed_at(Index index) {
  std::vector<uint64_t> passed;
  for (auto& [mark, trial] : open_) {
    trial.waits = !trial.first;
    if (trial.first && *trial.first <= index) passed.push_back(mark);
  }
  std::for_each(passed.begin(), passed.end(), [this](uint64_t mark) { pass(mark); });
}

void PluginTrials::agreed(uint64_t mark) {
  if (open_.contains(mark)) pass(mark);
}

void PluginTrials::pass(uint64_t mark) {
  open_.erase(mark);
  if (passed_.size() >= kPassedMax) passed_.clear();
  changed_ = passed_.insert(mark).second || changed_;
}

// Best effort: the file is not synced. If it is lost, the trials repeat after the next start.
void PluginTrials::save() {
  if (!std::exchange(changed_, false)) return;
  std::string text;
  for (const uint64_t mark : passed_) {
    char digits[16];
    text.append(digits, std::to_chars(digits, digits + sizeof digits, mark, 16).ptr) += '\n';
  }
  (void)storage::write_text_file(fs_, path_, text);
}

}  // namespace raftcs::server
