// old_stores.hpp: frees the memory of stores that were dropped, rebuilt or replaced by a snapshot.
//
// The last owner of a store's memory frees it, which takes about 200 ms for each GiB. That owner
// must not be the event loop. So this class co-owns the memory of every store that the node has
// seen, and frees it in short steps once it is the only owner.
//
// Threads: the apply thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/strong_id.hpp"
#include "table_store/memory.hpp"

namespace raftcs::server {

class OldStores {
 public:
  using SharedMemory = std::shared_ptr<const store::Memory>;

  // Call before a pin of the service leaves the thread. Its previous memory, if any, becomes old.
  void track(ServiceNum service, const SharedMemory& memory);
  void retire(ServiceNum service);
  void retire_all();

  bool free_step();  // returns false if it could free nothing
  bool is_empty() const { return old_.empty(); }
  size_t current_count() const { return current_.size(); }

 private:
  struct Old {
    SharedMemory memory;
    store::Offset freed_to = 0;
  };

  std::map<ServiceNum, SharedMemory> current_;
  std::vector<Old> old_;
};

}  // namespace raftcs::server
