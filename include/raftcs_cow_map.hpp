// raftcs_cow_map.hpp: an ordered copy-on-write map that is copied in constant time.
//
// For state machines: snapshot() copies the map, and the copy is written concurrently with apply.
// It is a B+tree with reference-counted nodes. A copy shares the root. An update copies the shared
// nodes on its path and changes unshared ones in place: without copies it is a plain B+tree.
//
// Keys and values must be default constructible and hold nothing when moved from. Threads: as a
// standard container; maps that share nodes count as different ones.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <numeric>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace raftcs_sm {

namespace detail {

// Prefetches all cache lines at once, so that a search does not wait for each in turn.
template <size_t kBytes>
void prefetch_bytes(const void* from) {
  if constexpr (kBytes <= 2048) {
#pragma GCC unroll 32
    for (size_t at = 0; at < kBytes; at += 64)
      __builtin_prefetch(static_cast<const char*>(from) + at);
  }
}
template <class T>
void prefetch(const T& all) {
  prefetch_bytes<sizeof all>(&all);
}

// Frees the position `at` among the first `count` elements, by shifting the later ones up.
template <class Array>
void open_gap(Array& all, size_t count, size_t at) {
  std::move_backward(all.begin() + at, all.begin() + count, all.begin() + count + 1);
}

// Other types keep their own order, even if they convert to strings.
template <class T>
constexpr bool is_text = std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>;

// The position of a key in a node, or where it would be inserted.
struct Place {
  size_t at;
  size_t is_there;  // 1 or 0: an integer is faster to add than a bool
};

// Searches the sorted keys of a node, which are key_at(0) to key_at(count - 1). The node must
// report every change of its keys.
template <class Key, size_t kMax, bool = is_text<Key>>
class Finder {
 public:
  template <class K, class KeyAt>
  Place find(const K& key, size_t count, KeyAt key_at) const {
    size_t low = 0;
    for (size_t high = count; low < high;) {
      const size_t middle = (low + high) / 2;
      if (key_at(middle) < key)
        low = middle + 1;
      else
        high = middle;
    }
    return {low, low < count && !(key < key_at(low))};
  }
  template <class KeyAt>
  void changed(size_t /*count*/, KeyAt) {}
  template <class KeyAt>
  void inserted(size_t /*at*/, size_t /*count*/, KeyAt) {}
  void erased(size_t /*at*/) {}
};

// The first eight bytes, padded with zeros, as an integer that sorts as they do.
inline uint64_t first_word(std::string_view text) {
  const auto four_at = [&text](size_t at) -> uint64_t {
    uint32_t number = 0;
    std::memcpy(&number, text.data() + at, sizeof number);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? __builtin_bswap32(number) : number;
  };
  const size_t size = text.size();
  if (size >= 8) return four_at(0) << 32 | four_at(4);
  if (size >= 4) return four_at(0) << 32 | four_at(size - 4) << (64 - 8 * size);
  uint64_t word = 0;
  for (size_t i = 0; i < size; ++i) word |= uint64_t{static_cast<uint8_t>(text[i])} << (56 - 8 * i);
  return word;
}

// A string key during a search. It caches its first word, which nodes near the root compare.
struct SoughtText {
  std::string_view text;
  uint64_t word = 0;
};
template <class Key, class K>
decltype(auto) sought(const K& key) {
  if constexpr (is_text<Key> && is_text<K>)
    return SoughtText{key, first_word(key)};
  else
    return key;
}

// Comparing strings is slow, and long ones are elsewhere in memory. So this finder stores an
// integer for each key: its first eight-byte word after the prefix that all keys of the node share.
// Only strings with an equal word are compared.
template <class Key, size_t kMax>
class Finder<Key, kMax, true> {
 public:
  Finder() { words_.fill(kNone); }

  template <class K, class KeyAt>
  Place find(const K& key, size_t count, KeyAt key_at) const {
    if constexpr (std::is_same_v<K, SoughtText>)
      return find_text(key.text, key.word, count, key_at);
    else if constexpr (is_text<K>)
      return find_text(key, first_word(key), count, key_at);
    else
      return Finder<Key, kMax, false>().find(key, count, key_at);
  }
  template <class KeyAt>
  void changed(size_t count, KeyAt key_at) {
    const std::string_view first = count == 0 ? std::string_view() : key_at(0);
    equal_ = first.substr(0, count == 0 ? 0 : equal_bytes(first, key_at(count - 1)));
    for (size_t i = 0; i < words_.size(); ++i) words_[i] = i < count ? word_of(key_at(i)) : kNone;
    for (size_t i = 0; i < count; ++i) rests_[i] = rest_of(key_at(i));
  }
  template <class KeyAt>
  void inserted(size_t at, size_t count, KeyAt key_at) {
    if (count == 1 || !begins_alike(key_at(at))) return changed(count, key_at);
    open_gap(words_, count - 1, at);
    open_gap(rests_, count - 1, at);
    words_[at] = word_of(key_at(at));
    rests_[at] = rest_of(key_at(at));
  }
  void erased(size_t at) {
    std::copy(words_.begin() + at + 1, words_.end(), words_.begin() + at);
    std::copy(rests_.begin() + at + 1, rests_.end(), rests_.begin() + at);
    words_.back() = kNone;
  }

 private:
  static constexpr uint64_t kNone = UINT64_MAX;  // fills the slots after the last key

  template <class KeyAt>
  Place find_text(std::string_view key, uint64_t word, size_t count, KeyAt key_at) const {
    if (!equal_.empty()) {
      if (!begins_alike(key)) return {key < equal_ ? 0 : count, false};
      word = word_of(key);
    }
    const size_t at = first_not_below<kMax>(word, 0);
    if (words_[at] != word || at == count) return {at, false};
    if (const size_t rest = key.size() - equal_.size(); rest <= 8 && rest == rests_[at])
      return {at, true};
    return compare_texts(key, at, count, key_at);
  }
  // Searches kCount words from `at` on, without branches that the processor could mispredict.
  template <size_t kCount>
  size_t first_not_below(uint64_t word, size_t at) const {
    constexpr size_t kHalf = kCount / 2;
    const size_t is_below = words_[at + kHalf] < word ? 1 : 0;
    if constexpr (kCount == 1)
      return at + is_below;
    else
      return first_not_below<kCount - kHalf>(word, at + (kHalf & -is_below));
  }
  // Searches the keys whose word equals that of the key at `low`.
  template <class KeyAt>
  [[gnu::noinline]] Place compare_texts(std::string_view key, size_t low, size_t count,
                                        KeyAt key_at) const {
    size_t high = low + 1;
    while (high < count && words_[high] == words_[low]) ++high;
    while (low < high) {
      const size_t middle = (low + high) / 2;
      const int order = key.compare(key_at(middle));
      if (order == 0) return {middle, true};
      if (order > 0)
        low = middle + 1;
      else
        high = middle;
    }
    return {low, false};
  }

  // The length of the common prefix, rounded down to whole words.
  static size_t equal_bytes(std::string_view a, std::string_view b) {
    const size_t both = std::min(a.size(), b.size());
    size_t at = 0;
    while (at + 8 <= both && std::memcmp(a.data() + at, b.data() + at, 8) == 0) at += 8;
    return at;
  }
  bool begins_alike(std::string_view text) const {
    return equal_bytes(text, equal_) == equal_.size();
  }
  // Requires: begins_alike(text).
  uint64_t word_of(std::string_view text) const {
    text.remove_prefix(equal_.size());
    return first_word(text);
  }
  uint8_t rest_of(std::string_view text) const {
    return static_cast<uint8_t>(std::min<size_t>(text.size() - equal_.size(), 9));
  }

  std::string equal_;  // the common prefix of all keys, in whole words
  std::array<uint64_t, kMax + 1> words_;
  std::array<uint8_t, kMax> rests_{};  // key length after the prefix; 9: over one word
};

}  // namespace detail

// A node has up to kWidth elements. A leaf is limited to about 1 KiB, because its first change
// after a snapshot copies it.
template <class Key, class Value, size_t kWidth = 32>
class CowMap {
 public:
  struct Entry {
    Key key;
    Value value;
  };
  class Iterator;

  // A copy is as cheap as a move, so there is no move and no moved-from state.
  CowMap() = default;
  CowMap(const CowMap&) = default;
  CowMap& operator=(const CowMap&) = default;

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // A lookup accepts any type that compares with Key. Pointers to values and iterators are valid
  // until the map changes.
  template <class K>
  const Value* find(const K& key) const {
    const Node* node = root_.get();
    if (node == nullptr) return nullptr;
    while (!node->is_leaf) node = as_inner(*node).children[child_of(as_inner(*node), key)].get();
    const Leaf& leaf = as_leaf(*node);
    const auto [at, is_there] = place_of(leaf, key);
    return is_there ? &leaf.entry(at).value : nullptr;
  }
  template <class K>
  const Value& at(const K& key) const {
    const Value* value = find(key);
    if (value == nullptr) throw std::out_of_range("the map has no such key");
    return *value;
  }
  template <class K>
  Iterator lower_bound(const K& key) const {
    Iterator it;
    if (root_.get() == nullptr) return it;
    it.descend(*root_.get(), [&](const Inner& inner) { return child_of(inner, key); });
    it.at_ = place_of(*it.leaf_, key).at;
    if (it.at_ == it.leaf_->count) it.next_leaf();
    return it;
  }
  Iterator begin() const {
    Iterator it;
    if (root_.get() != nullptr) it.descend(*root_.get(), [](const Inner&) { return size_t{0}; });
    return it;
  }
  Iterator end() const { return {}; }

  // Returns the value for writing. Inserts a default value if the key is absent.
  template <class K>
  Value& operator[](const K& key) {
    if (root_.get() == nullptr) root_ = Ref(new Leaf);
    Inner* above = nullptr;
    size_t child = 0;
    bool is_last = true;  // the node is the rightmost of its level
    const auto choose = [&] {
      child = child_of(*above, key);
      is_last = is_last && child + 1 == above->count;
      return &above->children[child];
    };
    for (Ref* ref = &root_;; ref = choose()) {
      Node& node = own(*ref);
      if (node.is_leaf) {
        Leaf& leaf = as_leaf(node);
        const auto [at, is_there] = place_of(leaf, key);
        if (is_there) return leaf.entry(at).value;
        if (leaf.count < kLeafMax) return insert(leaf, at, key);
      } else if (node.count < kWidth) {
        above = &as_inner(node);
        continue;
      }
      // This node is full, but its parent is not: the descent has checked that. The rightmost node
      // keeps all but one element, so that ascending keys fill their nodes.
      if (above == nullptr) {
        above = new Inner;
        above->children[0] = std::exchange(root_, Ref());
        above->count = 1;
        root_ = Ref(above);
      }
      split(*above, child, is_last ? node.count - 1 : node.count / 2);
    }
  }

  // Calls change(i, (*this)[key_at(i)]) for each i below `count`, in order. In a large map that is
  // faster, because the leaves are prefetched together. Requires: `change` does not use the map.
  template <class KeyAt, class Change>
  void change_each(size_t count, const KeyAt& key_at, const Change& change) {
    for (size_t from = 0; from < count; from += kAtOnceMax) {
      const size_t some = std::min(count - from, kAtOnceMax);
      const size_t height = count_inner_levels();
      std::array<Found, kAtOnceMax> all;
      for (size_t i = 0; i < some; ++i)
        all[i].leaf = fetch_leaf(detail::sought<Key>(key_at(from + i)), height);
      bool are_ours = true;
      for (size_t i = 0; i < some && are_ours; ++i)
        are_ours = look_in_leaf(key_at(from + i), &all[i]);
      // Discard all results: another thread may drop its reference between two checks of a leaf.
      if (!are_ours) all.fill({});
      for (size_t i = 0; i < some; ++i) {
        Value* value = all[i].value;
        if (value == nullptr) value = &make_place(key_at(from + i), &all[i], some - i);
        change(from + i, *value);
      }
    }
  }

  template <class K>
  bool erase(const K& key) {
    if (find(key) == nullptr) return false;
    erase_below(root_, key);
    --size_;
    while (!root_.get()->is_leaf && root_.get()->count == 1)
      root_ = Ref(as_inner(*root_.get()).children[0]);
    if (size_ == 0) root_ = Ref();
    return true;
  }

 private:
  static constexpr size_t kLeafMax =
      std::min(kWidth, std::clamp<size_t>(1024 / sizeof(Entry), 8, UINT8_MAX));
  static constexpr size_t kHeightMax = 16;  // each level takes many splits of the one below
  static constexpr size_t kAtOnceMax = 16;  // about the reads that a processor keeps in flight

  struct Node {
    explicit Node(bool leaf) : is_leaf(leaf) {}
    Node(const Node& other) : count(other.count), is_leaf(other.is_leaf) {}
    Node& operator=(const Node&) = delete;
    std::atomic<uint32_t> owners{0};
    uint32_t count = 0;
    const bool is_leaf;
  };

  class Ref {
   public:
    Ref() = default;
    explicit Ref(Node* node) : node_(node) { hold(); }
    Ref(const Ref& other) : node_(other.node_) { hold(); }
    Ref(Ref&& other) noexcept : node_(std::exchange(other.node_, nullptr)) {}
    Ref& operator=(Ref other) noexcept {
      std::swap(node_, other.node_);
      return *this;
    }
    ~Ref() {
      // acq_rel: reads here must happen before another owner changes or frees the node.
      if (node_ == nullptr || node_->owners.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
      if (node_->is_leaf)
        delete static_cast<Leaf*>(node_);
      else
        delete static_cast<Inner*>(node_);
    }
    Node* get() const { return node_; }
    // Requires: the holder of this reference is not shared itself.
    bool is_shared() const { return node_->owners.load(std::memory_order_acquire) != 1; }

   private:
    void hold() {
      if (node_ != nullptr) node_->owners.fetch_add(1, std::memory_order_relaxed);
    }
    Node* node_ = nullptr;
  };

  // Inserts and erases leave the other entries in their slots: keys and values may be slow to move.
  struct Leaf : Node {
    Leaf() : Node(true) { std::iota(order.begin(), order.end(), uint8_t{0}); }
    Entry& entry(size_t at) { return slots[order[at]]; }
    const Entry& entry(size_t at) const { return slots[order[at]]; }
    auto keys() const {
      return [this](size_t at) -> const Key& { return entry(at).key; };
    }
    Entry& insert(size_t at, Key key) {
      const uint8_t slot = order[this->count];
      slots[slot] = {std::move(key), Value()};
      detail::open_gap(order, this->count++, at);
      order[at] = slot;
      finder.inserted(at, this->count, keys());
      return slots[slot];
    }
    void erase(size_t at) {
      const uint8_t slot = order[at];
      slots[slot] = Entry();
      close_gap(order, this->count--, at);
      order[this->count] = slot;
      finder.erased(at);
    }
    // Appends the entries from `begin` on to `to`. Does not update the counts and finders.
    void move_tail(size_t begin, Leaf& to) {
      for (size_t at = begin; at < this->count; ++at)
        to.entry(to.count + at - begin) = std::move(entry(at));
    }

    detail::Finder<Key, kLeafMax> finder;
    std::array<uint8_t, kLeafMax> order;  // all slots: first the used ones, sorted by key
    std::array<Entry, kLeafMax> slots;
  };
  // The bytes that a search reads. A search for a string does not need the slots.
  static constexpr size_t kLeafHeadBytes =
      sizeof(Leaf) - (detail::is_text<Key> ? kLeafMax * sizeof(Entry) : 0);
  // Child n has the keys from `from[n]` on. Child 0 also has all lower keys: from[0] is not read.
  struct Inner : Node {
    Inner() : Node(false) {}
    auto keys() const {
      return [this](size_t at) -> const Key& { return from[at + 1]; };
    }
    template <class K>
    size_t child_of(const K& key) const {
      const detail::Place place = finder.find(key, this->count - 1, keys());
      return place.at + place.is_there;
    }
    detail::Finder<Key, kWidth - 1> finder;
    std::array<Ref, kWidth> children;
    std::array<Key, kWidth> from;
  };

  static Leaf& as_leaf(Node& node) { return static_cast<Leaf&>(node); }
  static const Leaf& as_leaf(const Node& node) { return static_cast<const Leaf&>(node); }
  static Inner& as_inner(Node& node) { return static_cast<Inner&>(node); }
  static const Inner& as_inner(const Node& node) { return static_cast<const Inner&>(node); }

  template <class K>
  static detail::Place place_of(const Leaf& leaf, const K& key) {
    detail::prefetch(leaf);
    return leaf.finder.find(key, leaf.count, leaf.keys());
  }
  template <class K>
  static size_t child_of(const Inner& inner, const K& key) {
    if constexpr (detail::is_text<Key>) {
      detail::prefetch(inner.finder);
      detail::prefetch(inner.children);
    } else {
      detail::prefetch(inner);
    }
    return inner.child_of(key);
  }
  static void keys_changed(Node& node) {
    if (node.is_leaf)
      as_leaf(node).finder.changed(node.count, as_leaf(node).keys());
    else if (node.count > 0)
      as_inner(node).finder.changed(node.count - 1, as_inner(node).keys());
  }

  struct Found {
    Leaf* leaf;    // null: the search must start at the root
    Value* value;  // null: the key is absent, and the next field is its position
    size_t at;
  };

  size_t count_inner_levels() const {
    size_t levels = 0;
    for (const Node* node = root_.get(); node != nullptr && !node->is_leaf; ++levels)
      node = as_inner(*node).children[0].get();
    return levels;
  }
  // Prefetches the key's leaf. Returns null if there is none, or if another map shares its path.
  template <class K>
  Leaf* fetch_leaf(const K& key, size_t height) {
    const Ref* ref = &root_;
    for (; height > 0; --height) {
      if (ref->is_shared()) return nullptr;
      const Inner& inner = as_inner(*ref->get());
      ref = &inner.children[inner.child_of(key)];
    }
    auto* leaf = static_cast<Leaf*>(ref->get());
    if (leaf != nullptr) detail::prefetch_bytes<kLeafHeadBytes>(leaf);
    return leaf;
  }
  // Returns false if the leaf is shared with another map.
  template <class K>
  static bool look_in_leaf(const K& key, Found* found) {
    Leaf* leaf = found->leaf;
    if (leaf == nullptr || leaf->owners.load(std::memory_order_acquire) != 1) return false;
    const auto [at, is_there] = leaf->finder.find(key, leaf->count, leaf->keys());
    found->at = at;
    found->value = is_there ? &leaf->entry(at).value : nullptr;
    __builtin_prefetch(found->value);
    return true;
  }
  // Returns the value of the first key. An insert may move the other keys of its leaf, so their
  // search results are discarded.
  template <class K>
  [[gnu::noinline]] Value& make_place(const K& key, Found* all, size_t count) {
    const Found first = all[0];
    if (first.leaf == nullptr) return (*this)[key];
    for (size_t i = 0; i < count; ++i)
      if (all[i].leaf == first.leaf) all[i] = {};
    if (first.leaf->count == kLeafMax) return (*this)[key];
    return insert(*first.leaf, first.at, key);
  }

  // Returns the node, after copying it if it is shared. Requires: the holder of `ref` is unshared.
  static Node& own(Ref& ref) {
    if (__builtin_expect(ref.is_shared(), false)) copy_node(ref);
    return *ref.get();
  }
  [[gnu::noinline]] static void copy_node(Ref& ref) {
    const Node& node = *ref.get();
    ref = node.is_leaf ? Ref(new Leaf(as_leaf(node))) : Ref(new Inner(as_inner(node)));
  }

  template <class Array>
  static void close_gap(Array& all, size_t count, size_t at) {
    std::move(all.begin() + at + 1, all.begin() + count, all.begin() + at);
    all[count - 1] = typename Array::value_type();
  }
  template <class Array>
  static void move_tail(Array& from, size_t begin, size_t end, Array& to, size_t at) {
    std::move(from.begin() + begin, from.begin() + end, to.begin() + at);
  }

  template <class K>
  [[gnu::noinline]] Value& insert(Leaf& leaf, size_t at, const K& key) {
    Entry& made = leaf.insert(at, Key(key));
    ++size_;
    return made.value;
  }
  // Moves all but the first `kept` elements of a child into a new right sibling.
  [[gnu::noinline]] static void split(Inner& above, size_t child, uint32_t kept) {
    Node& low = *above.children[child].get();
    detail::open_gap(above.from, above.count, child + 1);
    detail::open_gap(above.children, above.count, child + 1);
    ++above.count;
    Node* high = nullptr;
    if (low.is_leaf) {
      high = new Leaf;
      as_leaf(low).move_tail(kept, as_leaf(*high));
      above.from[child + 1] = as_leaf(*high).entry(0).key;
    } else {
      high = new Inner;
      move_tail(as_inner(low).from, kept, low.count, as_inner(*high).from, 0);
      move_tail(as_inner(low).children, kept, low.count, as_inner(*high).children, 0);
      above.from[child + 1] = as_inner(*high).from[0];
    }
    above.children[child + 1] = Ref(high);
    high->count = low.count - kept;
    low.count = kept;
    keys_changed(low);
    keys_changed(*high);
    above.finder.inserted(child, above.count - 1, above.keys());
  }

  // Requires: the key exists. Leaves no empty node except `ref` itself.
  template <class K>
  static void erase_below(Ref& ref, const K& key) {
    Node& node = own(ref);
    if (node.is_leaf) return as_leaf(node).erase(place_of(as_leaf(node), key).at);
    Inner& inner = as_inner(node);
    const size_t child = child_of(inner, key);
    erase_below(inner.children[child], key);
    const Node& changed = *inner.children[child].get();
    if (inner.count == 1) {
      if (changed.count == 0) drop_child(inner, 0);
      return;
    }
    // Merge two nodes only if they fill at most half of one, or the next insert would split it.
    const size_t low = child > 0 ? child - 1 : 0;
    const size_t both = inner.children[low].get()->count + inner.children[low + 1].get()->count;
    if (changed.count == 0 || both <= (changed.is_leaf ? kLeafMax : kWidth) / 2) join(inner, low);
  }
  static void drop_child(Inner& inner, size_t child) {
    close_gap(inner.from, inner.count, child);
    close_gap(inner.children, inner.count, child);
    --inner.count;
    keys_changed(inner);
  }
  // Merges the right sibling of `child` into it.
  static void join(Inner& above, size_t child) {
    Node& low = own(above.children[child]);
    Node& high = own(above.children[child + 1]);
    if (low.is_leaf) {
      as_leaf(high).move_tail(0, as_leaf(low));
    } else {
      as_inner(high).from[0] = above.from[child + 1];
      move_tail(as_inner(high).from, 0, high.count, as_inner(low).from, low.count);
      move_tail(as_inner(high).children, 0, high.count, as_inner(low).children, low.count);
    }
    low.count += high.count;
    high.count = 0;
    keys_changed(low);
    drop_child(above, child + 1);
  }

  Ref root_;
  size_t size_ = 0;
};

template <class Key, class Value, size_t kWidth>
class CowMap<Key, Value, kWidth>::Iterator {
 public:
  using iterator_category = std::forward_iterator_tag;
  using value_type = Entry;
  using difference_type = ptrdiff_t;
  using pointer = const Entry*;
  using reference = const Entry&;

  const Entry& operator*() const { return leaf_->entry(at_); }
  const Entry* operator->() const { return &leaf_->entry(at_); }
  Iterator& operator++() {
    if (++at_ == leaf_->count) next_leaf();
    return *this;
  }
  bool operator==(const Iterator& other) const { return leaf_ == other.leaf_ && at_ == other.at_; }
  bool operator!=(const Iterator& other) const { return !(*this == other); }

 private:
  friend class CowMap;
  struct Step {
    const Inner* inner = nullptr;
    size_t child = 0;
  };

  template <class Choose>
  void descend(const Node& from, const Choose& choose) {
    const Node* node = &from;
    while (!node->is_leaf) {
      const Inner& inner = as_inner(*node);
      const size_t child = choose(inner);
      above_[height_++] = {&inner, child};
      node = inner.children[child].get();
    }
    leaf_ = &as_leaf(*node);
  }
  void next_leaf() {
    leaf_ = nullptr;
    at_ = 0;
    while (height_ > 0) {
      Step& step = above_[height_ - 1];
      if (++step.child < step.inner->count)
        return descend(*step.inner->children[step.child].get(),
                       [](const Inner&) { return size_t{0}; });
      --height_;
    }
  }

  const Leaf* leaf_ = nullptr;  // null: the end
  size_t at_ = 0;
  size_t height_ = 0;
  std::array<Step, kHeightMax> above_;
};

}  // namespace raftcs_sm
