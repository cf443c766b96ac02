// key_map.hpp: the ordered map in which a call of a table service finds its rows.
//
// Used by raftcs_table_service.hpp. Each plugin would compile std::map again for each type of
// value. Here all types share one small tree, which needs no removal because it lives for one call.
#ifndef RAFTCS_KEY_MAP_HPP
#define RAFTCS_KEY_MAP_HPP

#include <new>
#include <string_view>

namespace raftcs::detail::typed {

// An AA tree, which is a balanced search tree. Its nodes are also linked in the order of the keys.
class KeyTree {
 public:
  struct Node {
    std::string_view key;
    Node *left = nullptr, *right = nullptr, *next = nullptr;
    size_t level = 1;
  };

  Node* first() const { return first_; }
  [[gnu::noinline]] Node* find(std::string_view key) const {
    Node* node = root_;
    while (node != nullptr) {
      const int order = key.compare(node->key);
      if (order == 0) break;
      node = order < 0 ? node->left : node->right;
    }
    return node;
  }
  // If the key is new, this adds the node that make(key) returns.
  [[gnu::noinline]] Node* find_or_add(std::string_view key, Node* (*make)(std::string_view)) {
    Node** path[kDepthMax];
    size_t depth = 0;
    Node **place = &root_, **link = &first_;
    while (Node* const node = *place) {
      const int order = key.compare(node->key);
      if (order == 0) return node;
      if (order > 0) link = &node->next;
      path[depth++] = place;
      place = order < 0 ? &node->left : &node->right;
    }
    Node* const added = make(key);
    added->next = *link;
    *place = *link = added;
    // A node's balance depends on its children and grandchildren only.
    for (int unchanged = 0; depth != 0 && unchanged < 2;)
      unchanged = rebalance(*path[--depth]) ? 0 : unchanged + 1;
    return added;
  }

 private:
  static constexpr size_t kDepthMax = 128;  // twice the logarithm of the number of nodes

  // Returns whether it has rotated the subtree.
  static bool rebalance(Node*& top) {
    Node* const node = top;
    if (Node* const left = node->left; left != nullptr && left->level == node->level) {
      node->left = left->right;
      left->right = node;
      top = left;
    }
    Node* const right = top->right;
    if (right == nullptr || right->right == nullptr || right->right->level != top->level)
      return top != node;
    top->right = right->left;
    right->left = top;
    ++right->level;
    top = right;
    return true;
  }

  Node *root_ = nullptr, *first_ = nullptr;
};

// It copies the keys. A value keeps its address.
template <class Value>
class KeyMap {
 public:
  struct Entry : KeyTree::Node {
    Value value{};

    Entry* following() const { return static_cast<Entry*>(next); }
  };

  KeyMap() = default;
  KeyMap(const KeyMap&) = delete;
  KeyMap& operator=(const KeyMap&) = delete;
  ~KeyMap() {
    if (!empty()) destroy(first());
  }

  bool empty() const { return first() == nullptr; }
  Entry* first() const { return static_cast<Entry*>(tree_.first()); }
  // Null if there is no such key.
  Value* find(std::string_view key) const {
    Entry* const entry = empty() ? nullptr : static_cast<Entry*>(tree_.find(key));
    return entry == nullptr ? nullptr : &entry->value;
  }
  Value& operator[](std::string_view key) {
    return static_cast<Entry*>(tree_.find_or_add(key, &make))->value;
  }

 private:
  // The key follows the entry in one allocation.
  static KeyTree::Node* make(std::string_view key) {
    static_assert(noexcept(Value{}));
    char* const memory = static_cast<char*>(::operator new(sizeof(Entry) + key.size()));
    Entry* const entry = new (memory) Entry;
    std::char_traits<char>::copy(memory + sizeof(Entry), key.data(), key.size());
    entry->key = {memory + sizeof(Entry), key.size()};
    return entry;
  }
  [[gnu::noinline]] static void destroy(Entry* entry) {
    while (entry != nullptr) {
      Entry* const next = entry->following();
      entry->~Entry();
      ::operator delete(entry);
      entry = next;
    }
  }

  KeyTree tree_;
};

// The key of an object's identity. It points into its argument.
inline std::string_view address_key(const void* const& address) {
  return {reinterpret_cast<const char*>(&address), sizeof address};
}

}  // namespace raftcs::detail::typed

#endif
