// tree.cpp: see tree.hpp.
#include "table_store/tree.hpp"

namespace raftcs::store {

std::string_view value_of(const Memory& memory, const Cell& cell) {
  if (!cell.is_spilled) return cell.value;
  const Spill spill = cell.spill();
  return {reinterpret_cast<const char*>(memory.at(spill.offset)) + sizeof(uint64_t), spill.size};
}

Row Tree::row(const Page& leaf, size_t i) const {
  const Cell cell = leaf.cell(i);
  return {cell.key, value_of(*memory_, cell)};
}

std::optional<std::string_view> Tree::get(std::string_view key) const {
  if (root_ == 0) return std::nullopt;
  const Page* at = &page(root_);
  while (at->height > 0) at = &page(at->cell(at->route(key)).child());
  const auto [i, is_equal] = at->find(key);
  if (!is_equal) return std::nullopt;
  return row(*at, i).value;
}

std::optional<Row> Tree::first_from(std::string_view key) const {
  return root_ == 0 ? std::nullopt : first_from(page(root_), key);
}

std::optional<Row> Tree::last_before(std::string_view key) const {
  return root_ == 0 ? std::nullopt : last_before(page(root_), key);
}

// No page is empty, so both loops visit at most two children.
std::optional<Row> Tree::first_from(const Page& from, std::string_view key) const {
  if (from.height == 0) {
    const size_t i = from.lower_bound(key);
    return i < from.count ? std::optional(row(from, i)) : std::nullopt;
  }
  for (size_t i = from.route(key); i < from.count; ++i)
    if (const auto found = first_from(page(from.cell(i).child()), key)) return found;
  return std::nullopt;
}

std::optional<Row> Tree::last_before(const Page& from, std::string_view key) const {
  if (from.height == 0) {
    const size_t i = from.lower_bound(key);
    return i > 0 ? std::optional(row(from, i - 1)) : std::nullopt;
  }
  for (size_t i = from.lower_bound(key); i > 0; --i)
    if (const auto found = last_before(page(from.cell(i - 1).child()), key)) return found;
  return std::nullopt;
}

}  // namespace raftcs::store
