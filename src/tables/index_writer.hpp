// index_writer.hpp: keeps the stored indexes equal to their tables, for one transaction at a time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tables/index_catalog.hpp"

namespace raftcs::tables {

class IndexWriter {
 public:
  enum class Writer : uint8_t {
    method,  // it relies on the unique indexes of its code, so it needs them ready
    import,  // it may repair the rows that keep an index from being ready
    build    // a row that does not fit makes any index fail
  };
  struct Entry {
    std::string key, value;
  };

  explicit IndexWriter(Writer writer = Writer::method) : writer_(writer) {}

  void load(const Overlay& rows);
  const IndexCatalog& catalog() const { return catalog_; }

  void begin(const Overlay& rows);
  // Call it before the row is written. BUSY: the write must wait for a build.
  Status update(std::string_view stored_key, Overlay::Value before, Overlay::Value after,
                Overlay* rows);
  void add_existing(const StoredIndex& index, const store::Row& row, Overlay* rows);
  // Checks uniqueness only now, so that a command can swap two values. ALREADY_EXISTS: the
  // transaction must be discarded. Otherwise the result names the indexes that have failed.
  Result<std::string> finish(Overlay* rows);
  const std::string& duplicate_row() const { return duplicate_row_; }  // after ALREADY_EXISTS

  // The entries that the transaction has removed since this was first called.
  const std::vector<Entry>& removed_entries();

 private:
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
  Status change(const StoredIndex& index, std::string_view stored_key, Overlay::Value before,
                Overlay::Value after, Overlay* rows);
  Status check_unique(const UniqueValue& added, const Overlay& rows);

  const Writer writer_;
  IndexCatalog catalog_;
  std::string old_entry_, new_entry_, duplicate_row_;
  std::vector<UniqueValue> unique_values_;
  std::vector<Failure> failures_;
  std::optional<std::vector<Entry>> removed_;
};

// Why a method cannot use the index, which may be null. BUSY: it may be ready later.
Status check_index_ready(const StoredIndex* stored, const std::string& name);

}  // namespace raftcs::tables
