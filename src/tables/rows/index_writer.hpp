// index_writer.hpp: keeps the stored indexes equal to their tables, for one transaction at a time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tables/rows/index_catalog.hpp"
#include "tables/rows/recent_values.hpp"

namespace raftcs::tables {

constexpr const char* kIndexOverQuotaText =
    "the memory quota of the tables has no room for it; see 'raftcs table quota'";

class IndexWriter {
 public:
  enum class Writer : uint8_t {
    method,  // it relies on the unique indexes of its code, so it needs them ready
    import,  // it may repair the rows that keep an index from being ready
    build    // a row that does not fit makes any index fail
  };

  explicit IndexWriter(Writer writer = Writer::method) : writer_(writer) {}

  void load(const Overlay& rows);
  const IndexCatalog& catalog() const { return catalog_; }

  void begin(const Overlay& rows, uint64_t room_bytes);  // in the quota
  // Call it before the row is written. BUSY: the write must wait for a build.
  Status update(std::string_view stored_key, Overlay::Value before, Overlay::Value after,
                Overlay* rows);
  void add_existing(const StoredIndex& index, const store::Row& row, Overlay* rows);
  // Checks uniqueness only now, so that a command can swap two values. ALREADY_EXISTS: the
  // transaction must be discarded. Otherwise the result names the indexes that have failed.
  Result<std::string> finish(Overlay* rows, uint64_t written_bytes_max = UINT64_MAX);
  const std::string& duplicate_row() const { return duplicate_row_; }  // after ALREADY_EXISTS

 private:
  struct EntryChange {
    const StoredIndex* index = nullptr;
    std::string removed{}, added{}, value{};  // either entry may be empty
    size_t unique_bytes = 0;                  // of `added`, which no other entry may begin with
  };
  struct UniqueValue {
    const StoredIndex* index;
    std::string entry;
    size_t columns_end;
  };
  struct Failure {
    const StoredIndex* index;
    std::string reason;
  };

  bool is_enforced(const StoredIndex& index) const;
  bool has_failed(const StoredIndex& index) const;
  bool is_left_to_build(const StoredIndex& index, std::string_view stored_key) const;
  Status change(const StoredIndex& index, std::string_view stored_key, Overlay::Value before,
                Overlay::Value after, Overlay* rows);
  void write(const EntryChange& change, Overlay* rows);
  void defer(const EntryChange& change);
  void write_deferred(Overlay* rows, uint64_t written_bytes_max);
  Status check_unique(const UniqueValue& added, const Overlay& rows);

  const Writer writer_;
  IndexCatalog catalog_;
  std::map<const StoredIndex*, std::string> build_positions_;
  RecentValues recent_values_;
  EntryChange change_;  // only a buffer
  std::string duplicate_row_;
  uint64_t room_bytes_ = 0;
  std::vector<UniqueValue> unique_values_;
  std::vector<Failure> failures_;
  // An index that the code does not declare must not take a command over its limits.
  std::vector<EntryChange> deferred_;
  uint64_t deferred_bytes_ = 0;
};

// Why a method cannot use the index, which may be null. BUSY: it may be ready later.
Status check_index_ready(const StoredIndex* stored, const std::string& name);

}  // namespace raftcs::tables
