// tree.hpp: reads one version of a store: an ordered map from key bytes to value bytes.
#pragma once

#include <optional>
#include <string_view>

#include "table_store/page.hpp"

namespace raftcs::store {

struct Row {
  std::string_view key, value;
};

// What it returns is valid as long as the version is pinned.
class Tree {
 public:
  Tree(const Memory& memory, Offset root) : memory_(&memory), root_(root) {}

  std::optional<std::string_view> get(std::string_view key) const;
  std::optional<Row> first_from(std::string_view key) const;   // the lowest key that is not less
  std::optional<Row> last_before(std::string_view key) const;  // the highest key that is less

  // In order, until `visit` returns false. Returns whether it saw all rows.
  template <class Visit>
  bool for_each(const Visit& visit) const {
    return root_ == 0 || walk(page(root_), visit);
  }
  // The same for the keys that are not less than `key`.
  template <class Visit>
  bool for_each_from(std::string_view key, const Visit& visit) const {
    return root_ == 0 || walk_from(page(root_), key, visit);
  }
  // The same for the keys that are less than `key`, from the highest down.
  template <class Visit>
  bool for_each_before(std::string_view key, const Visit& visit) const {
    return root_ == 0 || walk_before(page(root_), key, visit);
  }

 private:
  const Page& page(Offset offset) const {
    return *reinterpret_cast<const Page*>(memory_->at(offset));
  }
  Row row(const Page& leaf, size_t i) const;
  std::optional<Row> first_from(const Page& from, std::string_view key) const;
  std::optional<Row> last_before(const Page& from, std::string_view key) const;

  template <class Visit>
  bool walk_before(const Page& from, std::string_view key, const Visit& visit) const {
    for (size_t i = from.lower_bound(key); i-- > 0;)
      if (!(from.height == 0 ? visit(row(from, i))
                             : walk_before(page(from.cell(i).child()), key, visit)))
        return false;
    return true;
  }
  template <class Visit>
  bool walk_from(const Page& from, std::string_view key, const Visit& visit) const {
    if (from.height == 0) return walk(from, visit, from.lower_bound(key));
    const size_t i = from.route(key);
    return walk_from(page(from.cell(i).child()), key, visit) && walk(from, visit, i + 1);
  }
  template <class Visit>
  bool walk(const Page& from, const Visit& visit, size_t first = 0) const {
    for (size_t i = first; i < from.count; ++i)
      if (!(from.height == 0 ? visit(row(from, i)) : walk(page(from.cell(i).child()), visit)))
        return false;
    return true;
  }

  const Memory* memory_;
  Offset root_;
};

std::string_view value_of(const Memory& memory, const Cell& cell);

}  // namespace raftcs::store
