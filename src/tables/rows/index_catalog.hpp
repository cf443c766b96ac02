// index_catalog.hpp: the stored indexes of a service, and their lifecycle.
//
//   building ──▶ ready        A row that an index cannot hold makes it fail, unless the active code
//       └──▶ failed ◀──┘      declares it: then the write fails. A failed index has no entries.
//
// Every write maintains all indexes that have not failed, whatever the code declares. See
// docs/internals/indexes.md. No I/O, clock or thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "table_store/store.hpp"
#include "tables/rows/overlay.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

constexpr std::string_view kIndexCatalogKey("\0\6", 2);

struct StoredIndex {
  enum class State : uint8_t { building, ready, failed };
  enum class Owner : uint8_t {
    active,   // the active code declares it
    pending,  // code that is to become active once it is ready
    former    // it is kept, so that code can return without a build
  };

  std::string prefix{};  // of its entries; never reused
  State state = State::building;
  Owner owner = Owner::active;
  std::string name{};
  std::vector<std::string> fields{};
  IndexLayout layout{};
  std::string failure{};

  bool serves(const TableIndex& bound) const;
  std::string progress_key() const;
  std::string failure_text() const;
};
const char* text_of(StoredIndex::State state);
const char* text_of(StoredIndex::Owner owner);

class IndexCatalog {
 public:
  explicit IndexCatalog(std::string_view bytes = {});
  static IndexCatalog of(const store::Tree& tree);
  static std::string_view bytes_in(const store::Version& tables);  // quick if there are none

  const std::string& stored_bytes() const { return stored_; }
  const std::vector<StoredIndex>& all() const { return indexes_; }
  const StoredIndex* find(const TableIndex& bound) const;
  const StoredIndex* find(StoredIndex::Owner owner, StoredIndex::State state) const;
  const StoredIndex* next_to_build() const;
  const std::string& pending_digest() const { return pending_digest_; }  // may be empty

  // Whether the code needs an index that it is to wait for while its predecessor serves.
  bool delays(const Definition& bound) const;
  // Why the code must not become active, or nothing.
  std::string refusal_of(const Definition& bound, const std::string& digest) const;

  // These invalidate pointers to indexes.
  void set_pending(const Definition& bound, const std::string& digest);
  void cancel_pending();
  void set_active(const Definition& bound);  // requires: the stored schema has all its fields
  void set_ready(const std::string& prefix);
  void fail(const std::string& prefix, std::string reason);
  size_t forget_failures();
  size_t remove_if(const std::function<bool(const StoredIndex&)>& matches);

  Bytes writes() const;  // of all changes
  void write_to(Overlay* rows) const;

 private:
  StoredIndex& find_or_add(const TableIndex& bound, StoredIndex::Owner owner);
  std::string encode() const;

  std::string stored_;
  uint64_t next_id_ = 0;
  std::string pending_digest_;
  std::vector<StoredIndex> indexes_;  // oldest first
  std::vector<StoredIndex> emptied_;  // their entries are to be swept
};

}  // namespace raftcs::tables
