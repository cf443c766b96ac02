// old_tree.hpp: reads an old state of a store from a newer version and the rows that were saved.
//
// The saved rows are a store of their own, with two kinds of entries:
//   - the old value of a row that has changed or gone since
//   - a hidden range of keys, in which the newer version is ignored. It covers new rows, so a run
//     of them costs one entry. The old rows within it are all saved. Ranges do not overlap.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "table_store/tree.hpp"

namespace raftcs::store {

inline std::string key_after(std::string_view key) { return std::string(key) + '\0'; }

struct HiddenRange {
  std::string_view first, last;  // both are within it
};

class SavedRows {
 public:
  // Each key begins with its kind. A range has its last key there. Its value is the first key with
  // the same mark, or empty if the two are equal.
  enum class Kind : char { row = 'r', range = 'h' };
  static constexpr size_t kKindBytes = 1;
  static std::string key_of(Kind kind, std::string_view key) {
    return std::string(kKindBytes, static_cast<char>(kind)).append(key);
  }

  SavedRows() = default;
  explicit SavedRows(Tree entries) : entries_(entries) {}

  std::optional<std::string_view> get(std::string_view key) const;
  std::optional<Row> first_from(std::string_view key) const { return first_of(Kind::row, key); }
  std::optional<Row> last_before(std::string_view key) const;
  std::optional<HiddenRange> range_from(std::string_view key) const;  // the first not below it
  std::optional<HiddenRange> range_with(std::string_view key) const;

 private:
  std::optional<Row> first_of(Kind kind, std::string_view key) const;

  std::optional<Tree> entries_;
};

// Its functions are those of Tree. Both versions must stay pinned.
class OldTree {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): a tree is its own old state.
  OldTree(Tree newer, SavedRows saved = {}) : newer_(newer), saved_(saved) {}

  std::optional<std::string_view> get(std::string_view key) const;
  std::optional<Row> first_from(std::string_view key) const;
  std::optional<Row> last_before(std::string_view key) const;

  template <class Visit>
  bool for_each_from(std::string_view key, const Visit& visit) const {
    for (std::string from(key);;) {
      const std::optional<std::string_view> changed = first_change_from(from);
      bool has_stopped = false;
      newer_.for_each_from(from, [&](const Row& row) {
        if (changed && !is_before(row.key, *changed)) return false;
        has_stopped = !visit(row);
        return !has_stopped;
      });
      if (has_stopped) return false;
      const std::optional<Row> row = changed ? first_from(*changed) : std::nullopt;
      if (!row) return true;
      if (!visit(*row)) return false;
      from = key_after(row->key);
    }
  }

 private:
  // From `key` up to the result, the newer version has exactly the old rows.
  std::optional<std::string_view> first_change_from(std::string_view key) const;

  Tree newer_;
  SavedRows saved_;
};

}  // namespace raftcs::store
