// views.cpp: see views.hpp.
#include "checkpoints/views.hpp"

#include <iterator>

#include "base/check.hpp"

namespace raftcs::files {

// The previous view may need this view's pages, so it inherits them.
void Views::end(Place moment) {
  RCS_CHECK(pages_ >= moment->kept.size());
  pages_ -= moment->kept.size();
  if (moment != moments_.begin() && std::prev(moment)->ended.is_ok()) {
    Moment& before = *std::prev(moment);
    pages_ -= before.kept.size();
    before.kept.merge(moment->kept);
    pages_ += before.kept.size();
  }
  moments_.erase(moment);
  RCS_CHECK(!moments_.empty() || pages_ == 0);
}

void Views::end_all(const Status& why) {
  for (Moment& moment : moments_) {
    if (moment.ended.is_ok()) moment.ended = why;
    moment.kept.clear();
  }
  pages_ = 0;
}

bool Views::want(uint32_t file, uint64_t page) const {
  if (is_empty()) return false;
  const Moment& newest = moments_.back();
  return file < newest.files.size() && page < pages_of(newest.files[file].size) &&
         !newest.kept.contains(key(file, page));
}

void Views::keep(uint32_t file, uint64_t page, const Page& contents) {
  if (!want(file, page)) return;
  moments_.back().kept.emplace(key(file, page), std::make_unique<Page>(contents));
  ++pages_;
  for (auto oldest = moments_.begin(); pages_ > pages_max_ && oldest != moments_.end(); ++oldest) {
    if (!oldest->ended.is_ok()) continue;
    oldest->ended = {RAFTCS_ERR_CANCELLED,
                     "the query was aborted: " + std::to_string(pages_max_ * kPageBytes >> 20) +
                         " MiB have changed since it began"};
    pages_ -= oldest->kept.size();
    oldest->kept.clear();
  }
}

const Page* Views::find(Place moment, uint32_t file, uint64_t page) const {
  for (std::list<Moment>::const_iterator each = moment; each != moments_.end(); ++each)
    if (const auto found = each->kept.find(key(file, page)); found != each->kept.end())
      return found->second.get();
  return nullptr;
}

}  // namespace raftcs::files
