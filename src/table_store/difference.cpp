// difference.cpp: see difference.hpp.
#include "table_store/difference.hpp"

#include <utility>
#include <vector>

namespace raftcs::store {
namespace {

// Is at a cell, which is a row or a whole subtree. All earlier rows are passed.
class CellCursor {
 public:
  static constexpr int kEnded = -1;

  CellCursor(const Version& version, std::string_view from) : memory_(*version.memory) {
    if (version.root == 0) return;
    for (push(version.root); at_.page->height > 0; enter()) at_.cell = at_.page->route(from);
    at_.cell = at_.page->lower_bound(from);
    leave_finished_pages();
  }

  int height() const { return at_.page == nullptr ? kEnded : at_.page->height; }
  Cell cell() const { return at_.page->cell(at_.cell); }
  const void* child() const { return memory_.at(cell().child()); }
  std::string_view value(const Cell& row) const {
    return row.is_spilled ? value_of(memory_, row) : row.value;
  }
  void enter() { push(cell().child()); }
  void skip() {
    ++at_.cell;
    leave_finished_pages();
  }

 private:
  struct Place {
    const Page* page = nullptr;
    size_t cell = 0;
  };

  void push(Offset offset) {
    above_.push_back(at_);
    at_ = {.page = reinterpret_cast<const Page*>(memory_.at(offset)), .cell = 0};
  }
  void leave_finished_pages() {
    while (at_.page != nullptr && at_.cell == at_.page->count) {
      at_ = above_.back();
      above_.pop_back();
      ++at_.cell;
    }
  }

  const Memory& memory_;
  Place at_;
  std::vector<Place> above_;
};

// Returns true if both cursors were at one subtree. Otherwise the higher one descends.
bool skip_shared_or_descend(CellCursor& a, CellCursor& b) {
  const int a_height = a.height();
  const int b_height = b.height();
  if (a_height == b_height && a.child() == b.child()) {
    a.skip();
    b.skip();
    return true;
  }
  if (a_height >= b_height) a.enter();
  if (b_height >= a_height) b.enter();
  return false;
}

// Passes the lower of the two keys. Requires: each cursor is at a row, or one has ended.
std::optional<Difference> pass_row(CellCursor& older, CellCursor& newer) {
  const bool has_old = older.height() == 0;
  const bool has_new = newer.height() == 0;
  const Cell was = has_old ? older.cell() : Cell();
  const Cell is = has_new ? newer.cell() : Cell();
  const int order = has_old && has_new ? was.key.compare(is.key) : (has_old ? -1 : 1);
  if (order <= 0) older.skip();
  if (order >= 0) newer.skip();
  if (order > 0) return Difference{.key = is.key};
  const std::string_view old_value = older.value(was);
  if (order == 0) {
    const std::string_view value = newer.value(is);
    const bool is_shared_block = is.is_spilled && value.data() == old_value.data();
    if (is_shared_block || value == old_value) return std::nullopt;
  }
  return Difference{.key = was.key, .old_value = old_value};
}

}  // namespace

Status for_each_difference(const Version& older, const Version& newer, std::string_view from,
                           const std::function<Status(const Difference&)>& visit) {
  CellCursor a(older, from);
  CellCursor b(newer, from);
  bool has_passed_equal = false;
  while (a.height() != CellCursor::kEnded || b.height() != CellCursor::kEnded) {
    if (a.height() > 0 || b.height() > 0) {
      if (skip_shared_or_descend(a, b)) has_passed_equal = true;
    } else if (std::optional<Difference> difference = pass_row(a, b)) {
      difference->follows_equal_row = std::exchange(has_passed_equal, false);
      RCS_TRY(visit(*difference));
    } else {
      has_passed_equal = true;
    }
  }
  return Status::ok();
}

}  // namespace raftcs::store
