// imported.hpp: the rows by which an imported service continues the exported one.
//
// They are stored formats (docs/internals/storage-format.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/strong_id.hpp"
#include "table_store/tree.hpp"

namespace raftcs::store {

constexpr std::string_view kImportStateKey("\0\0transfer", 10);
constexpr std::string_view kSessionAliasesKey("\0\0aliases", 9);
constexpr size_t kSessionAliasesMax = 1'000'000;  // they are one row
// A transaction that writes a number here raises the store's head to that number.
constexpr std::string_view kHeadFloorKey("\0\0head_floor", 12);
constexpr uint64_t kHeadFloorMax = uint64_t{1} << 52;  // later numbers stay exact in JSON

enum class ImportStage : uint8_t {  // stored: do not renumber
  done = 0,                         // or the service was never imported
  loading = 1,                      // no code runs
  ending_sessions = 2               // only session hooks run
};

struct ImportState {
  ImportStage stage = ImportStage::done;
  uint64_t export_id = 0;
  uint64_t received_bytes = 0;
  int64_t clock_offset_ms = 0;  // the service's time, less that of the cluster

  static ImportState of(const Tree& tree);
  std::string encode() const;
};

// Imported rows may name sessions of another cluster. New sessions get higher numbers than those.
// The ones that were open at the import cannot, so the service knows them by higher aliases.
class SessionAliases {
 public:
  SessionAliases() = default;  // of a service that was never imported
  explicit SessionAliases(Bytes row);
  static SessionAliases of(const Tree& tree);
  // Requires: `open` is sorted, and below `first_alias`.
  static std::string encode(SessionNum first_alias, const std::vector<SessionNum>& open);

  // Both return 0 for a session that the other side does not have.
  SessionNum in_service(SessionNum session) const {
    return session >= first_ ? session : find_alias(session);
  }
  SessionNum in_cluster(SessionNum session) const;
  bool is_exported(SessionNum session) const { return session < first_; }

 private:
  SessionNum find_alias(SessionNum session) const;
  SessionNum at(uint64_t rank) const;

  Bytes row_;
  SessionNum first_;
  uint64_t count_ = 0;
};

}  // namespace raftcs::store
