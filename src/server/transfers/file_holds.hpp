// file_holds.hpp: the checkpoints that are being read by other members and clients.
//
// A hold prevents later layers from being merged over a checkpoint. It ends with its transfer. The
// expiry time is only for readers that disappear.
#pragma once

#include <algorithm>
#include <compare>
#include <map>
#include <set>

#include "server/core/jobs.hpp"

namespace raftcs::server {

class FileHolds {
 public:
  enum class Kind : uint8_t {
    snapshot,  // a member receives the snapshot that references the checkpoint
    member,    // a member fetches the files
    client,    // a backup or an export
  };
  struct Key {
    ServiceNum service;
    Index at;
    Kind kind;
    uint64_t reader;  // a node id, or a number that the client chose
    auto operator<=>(const Key&) const = default;
  };
  struct Hold {
    Mono until;
    uint64_t transfers = 0;  // clients of earlier releases all have the number 0
    Bytes base;              // the rest of the checkpoint, for a member
  };

  Hold& renew(const Key& key, Mono until) {
    Hold& hold = holds_[key];
    hold.until = until;
    return hold;
  }
  void renew_all(Kind kind, uint64_t reader, Mono until) {
    for (auto& [key, hold] : holds_)
      if (key.kind == kind && key.reader == reader) hold.until = until;
  }
  void expire(Kind kind, uint64_t reader) { renew_all(kind, reader, Mono()); }
  // Returns whether any hold has ended.
  template <class Which>
  bool release_if(const Which& which) {
    return std::erase_if(holds_, [&](auto& each) { return which(each.first, each.second); }) > 0;
  }

  bool has(const Key& key) const { return holds_.contains(key); }
  bool has(Kind kind) const {
    return std::any_of(holds_.begin(), holds_.end(), [&](auto& h) { return h.first.kind == kind; });
  }
  bool has(ServiceNum service, Index at) const {
    const auto first = holds_.lower_bound({service, at, Kind::snapshot, 0});
    return first != holds_.end() && first->first.service == service && first->first.at == at;
  }
  std::map<ServiceNum, Index> oldest(bool of_clients) const {
    std::map<ServiceNum, Index> found;
    for (const auto& [key, hold] : holds_)
      if ((key.kind == Kind::client) == of_clients) found.emplace(key.service, key.at);
    return found;
  }
  std::map<ServiceNum, std::set<Index>> all() const {
    std::map<ServiceNum, std::set<Index>> found;
    for (const auto& [key, hold] : holds_) found[key.service].insert(key.at);
    return found;
  }
  Mono next_expiry() const {
    Mono at = Mono::never();
    for (const auto& [key, hold] : holds_) at = std::min(at, hold.until);
    return at;
  }

 private:
  std::map<Key, Hold> holds_;
};

}  // namespace raftcs::server
