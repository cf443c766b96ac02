// pending_calls.hpp: the method of a call, and a session's commands that wait for their replies.
//
// Every command passes through here, so nothing allocates once the list has reached its size.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <string_view>
#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "server/admission/time_budget.hpp"
#include "wire/method_name.hpp"

namespace raftcs::server {

using wire::method_of;

class MethodName {
 public:
  MethodName() = default;
  explicit MethodName(std::string_view name) {  // one that is too long becomes empty
    if (name.empty() || name.size() >= bytes_.size()) return;
    bytes_[0] = static_cast<char>(name.size());
    std::memcpy(&bytes_[1], name.data(), name.size());
  }
  std::string_view view() const { return {&bytes_[1], static_cast<size_t>(bytes_[0])}; }
  bool operator==(const MethodName&) const = default;

 private:
  std::array<char, 48> bytes_{};
};

struct AdmittedCall {
  ServiceNum service{};
  Mono since{};
  MethodName method{};
  TimeBudget* budget = nullptr;  // counts the command while it is pending
  bool is_of_tool = false;       // the node answers it, without a method of the service
  bool operator==(const AdmittedCall&) const = default;
};

class PendingCalls {
 public:
  // A command that is sent again keeps its first time.
  void add(RequestId id, const AdmittedCall& call) {
    if (open_ * 2 < items_.size()) compact();
    const auto at = items_.empty() || items_.back().id < id ? items_.end() : place_of(id);
    const bool is_listed = at != items_.end() && at->id == id;
    if (is_listed && at->is_open) return;
    ++open_;
    if (call.budget != nullptr) ++call.budget->commands;
    if (is_listed)
      *at = {id, call};
    else
      items_.insert(at, {id, call});
  }

  // A command that was held counts against its budget only from its release.
  void charge(RequestId id, TimeBudget* budget) {
    const auto at = place_of(id);
    if (at == items_.end() || at->id != id || !at->is_open || at->call.budget != nullptr) return;
    at->call.budget = budget;
    ++budget->commands;
  }

  // Null if the command is not pending. Valid until the next add().
  const AdmittedCall* take(RequestId id) {
    const auto at = place_of(id);
    if (at == items_.end() || at->id != id || !at->is_open) return nullptr;
    at->is_open = false;
    --open_;
    if (at->call.budget != nullptr) --at->call.budget->commands;
    while (first_ < items_.size() && !items_[first_].is_open) ++first_;
    return &at->call;
  }

  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const Item& item : items_)
      if (item.is_open) visit(item.call);
  }

  void clear() {
    for_each([](const AdmittedCall& call) {
      if (call.budget != nullptr) --call.budget->commands;
    });
    *this = {};
  }

 private:
  struct Item {
    RequestId id;
    AdmittedCall call;
    bool is_open = true;
  };

  // Replies usually come in order.
  std::vector<Item>::iterator place_of(RequestId id) {
    const auto first = items_.begin() + static_cast<std::ptrdiff_t>(first_);
    if (first == items_.end() || first->id >= id) return first;
    return std::partition_point(first, items_.end(), [id](const Item& i) { return i.id < id; });
  }
  void compact() {
    std::erase_if(items_, [](const Item& item) { return !item.is_open; });
    first_ = 0;
  }

  std::vector<Item> items_;  // from `first_` on, sorted by id
  size_t first_ = 0;         // all before it are answered
  size_t open_ = 0;
};

}  // namespace raftcs::server
