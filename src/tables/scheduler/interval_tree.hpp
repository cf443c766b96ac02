// interval_tree.hpp: finds the ranges that contain a key, without visiting the others.
//
// It is a treap, ordered by lower bounds, in which each node knows the highest bound below it.
#pragma once

#include <algorithm>
#include <memory>
#include <string_view>
#include <tuple>

#include "rsm/hash.hpp"

namespace raftcs::tables {

class IntervalTree {
 public:
  using Owner = uint64_t;

  // The bounds must stay valid until they are erased. The ranges of one owner must not overlap.
  void insert(std::string_view low, std::string_view high, Owner owner) {
    auto node =
        std::make_unique<Node>(Node{.low = low,
                                    .high = high,
                                    .highest = high,
                                    .owner = owner,
                                    .priority = rsm::hash64(owner, low.data(), low.size())});
    auto [before, after] = split(std::move(root_), low, owner);
    root_ = join(join(std::move(before), std::move(node)), std::move(after));
    ++size_;
  }

  void erase(std::string_view low, Owner owner) { erase_below(&root_, low, owner); }
  size_t size() const { return size_; }

  // Also empties these ranges, so that each is found once. That is much cheaper than erasing them.
  template <class Visit>
  void take_containing(std::string_view key, const Visit& visit) {
    take_below(root_.get(), key, visit);
  }

 private:
  struct Node;
  using Subtree = std::unique_ptr<Node>;
  struct Node {
    std::string_view low, high, highest;
    Owner owner;
    uint64_t priority;
    Subtree left{}, right{};

    bool is_before(std::string_view other_low, Owner other) const {
      return std::tie(low, owner) < std::tie(other_low, other);
    }
    void update() {
      highest = high;
      if (left) highest = std::max(highest, left->highest);
      if (right) highest = std::max(highest, right->highest);
    }
  };

  static std::pair<Subtree, Subtree> split(Subtree node, std::string_view low, Owner owner) {
    if (!node) return {};
    Subtree other;
    const bool is_before = node->is_before(low, owner);
    if (is_before)
      std::tie(node->right, other) = split(std::move(node->right), low, owner);
    else
      std::tie(other, node->left) = split(std::move(node->left), low, owner);
    node->update();
    if (is_before) return {std::move(node), std::move(other)};
    return {std::move(other), std::move(node)};
  }

  static Subtree join(Subtree before, Subtree after) {
    if (!before) return after;
    if (!after) return before;
    if (before->priority > after->priority) {
      before->right = join(std::move(before->right), std::move(after));
      before->update();
      return before;
    }
    after->left = join(std::move(before), std::move(after->left));
    after->update();
    return after;
  }

  void erase_below(Subtree* link, std::string_view low, Owner owner) {
    Node* node = link->get();
    if (node == nullptr) return;
    if (node->owner == owner && node->low == low) {
      *link = join(std::move(node->left), std::move(node->right));
      --size_;
      return;
    }
    erase_below(node->is_before(low, owner) ? &node->right : &node->left, low, owner);
    node->update();
  }

  template <class Visit>
  static bool take_below(Node* node, std::string_view key, const Visit& visit) {
    if (node == nullptr || key >= node->highest) return false;
    bool has_changed = take_below(node->left.get(), key, visit);
    if (key >= node->low) {
      if (key < node->high) {
        visit(node->owner);
        node->high = {};
        has_changed = true;
      }
      has_changed = take_below(node->right.get(), key, visit) || has_changed;
    }
    if (has_changed) node->update();
    return has_changed;
  }

  Subtree root_;
  size_t size_ = 0;
};

}  // namespace raftcs::tables
