// service_export.hpp: writes one state of a whole service as a stream of records.
//
// The stream is a stored format (docs/internals/storage-format.md). No I/O, clock or thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "rsm/idempotency_keys.hpp"
#include "table_store/old_tree.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

enum class ExportRecord : uint8_t {  // stored: do not renumber
  schema = 0,
  layout = 1,
  session = 2,
  timer = 3,
  row = 4,
  end = 5,
  superseded = 6,
  methods = 7,
  idempotency_key = 8,
  argument_order = 9,
  hashed_key = 10,
  task = 11
};
constexpr size_t kExportRecordHeadBytes = 4;

using SessionKeys = std::map<SessionNum, std::string>;  // the names of the keys that opened them

struct IdempotencyKeys {
  ServiceNum service{};
  const rsm::NamesView* of_cluster = nullptr;
};

struct ExportPage {
  std::string bytes{};                    // may be empty
  std::optional<std::string> next_key{};  // nothing: the stream has ended
};

// Keeps what cannot be read from the state later. Every function needs the same state in `tree`.
class ServiceExport {
 public:
  // `open` and `cluster_ms` are the cluster's sessions and time in that state.
  ServiceExport(const store::Tree& tree, const SessionKeys& open, int64_t cluster_ms,
                IdempotencyKeys keys = {});

  // The page after `offset` bytes. `key` comes from the previous page, and is empty at first.
  Result<ExportPage> read(const store::OldTree& tree, uint64_t offset, std::string_view key) const;

 private:
  void read_hashed_keys(uint64_t position, ExportPage* page) const;
  void read_keys(uint64_t first, ExportPage* page) const;

  std::string prologue_;
  int64_t clock_offset_ms_, now_ms_;
  ServiceNum service_;
  rsm::NamesView keys_;  // of all services
};

}  // namespace raftcs::tables
