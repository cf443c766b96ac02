// packed_items.hpp: finds an item of an encoded list or map by its position or key.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "tables/types/type.hpp"

namespace raftcs::tables::values {

class PackedItems {
 public:
  struct Item {
    std::string_view key;  // empty in a list
    std::string_view value;
  };

  // Returns nothing if `packed` is malformed or has a key twice. The arguments are not copied.
  static std::optional<PackedItems> index(const Type& type, std::string_view packed);

  std::string_view packed() const { return packed_; }
  size_t size() const { return size_; }
  Item at(size_t position) const;  // fastest for the position after the previous one
  std::optional<size_t> find(std::string_view ordered_key) const;  // as append_key() writes it

 private:
  struct Mark {
    uint32_t position;
    uint32_t offset;
  };

  Item take_item(In* in) const;
  std::string_view bytes_from(size_t position) const;
  std::optional<std::string> ordered_key_at(size_t position) const;
  bool index_keys();

  const Type* key_type_ = nullptr;  // null for a list
  std::string_view packed_;
  uint32_t size_ = 0;
  mutable Mark next_{};      // of the item after the one that at() has returned
  std::vector<Mark> marks_;  // an offset for every item could be larger than the items
  std::vector<std::pair<uint32_t, uint32_t>> keys_;  // hashes and positions, sorted
};

}  // namespace raftcs::tables::values
