// table_client.hpp: the calls of `raftcs table` (docs/internals/table-services.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/call_window.hpp"
#include "cli/context.hpp"
#include "tools/common/methods.hpp"
#include "tools/common/text.hpp"

namespace tools {

class TableRefusal : public Failure {
 public:
  TableRefusal(raftcs_status_t why, uint64_t its_number, const std::string& text)
      : Failure(why == RAFTCS_ERR_INVALID_ARGUMENT ? kUsage : kFailed, text),
        status(why),
        number(its_number) {}

  raftcs_status_t status;
  uint64_t number;  // the row at fault, or the progress of an import
};

class NoSuchService : public Failure {
 public:
  using Failure::Failure;
};

// The cluster has not answered the call, and may do so later.
class Unanswered : public Failure {
 public:
  using Failure::Failure;
};

struct StoredTable {
  std::string name;
  uint64_t rows = 0;
  ValueType key{}, row{};
  std::vector<std::string> former_names{};
};

// The tables of one state of a service.
struct TableListing {
  explicit TableListing(Json reply);
  const StoredTable& at(const std::string& name) const;  // throws Failure
  const Json* index(const std::string& name) const;      // null if there is none
  // A former table may have the name of an index. The table is meant unless `wants_index` is set.
  const Json* index_meant_by(const std::string& name, bool wants_index) const;

  Json document;
  std::vector<StoredTable> tables;
};

struct TableRange {
  std::string prefix = "\xc0", start = "\xc0", stop = "\xc0";  // MessagePack; nil: none
  bool is_reverse = false;
  std::string index{};  // whose values the bounds are; empty: they are keys
};

struct TablePage {
  std::vector<std::pair<std::string, std::string>> rows;  // keys and rows, as JSON
  std::optional<std::string> after;                       // nothing: this is the last page
};

constexpr int64_t kImportCallsInFlightMax = 32;  // of 128 KiB each

// Functions throw TableRefusal, or Failure if the cluster does not answer.
class TableClient {
 public:
  TableClient(const Context& context, std::string service);

  // `arguments` are MessagePack values.
  Json query(const std::string& verb, const std::vector<std::string>& arguments);
  Json command(const std::string& verb, const std::vector<std::string>& arguments);

  // The same with several calls in flight.
  CallWindow window(int64_t calls_max) { return {session_, calls_max}; }
  void start_query(CallWindow& calls, const std::string& verb,
                   const std::vector<std::string>& arguments) const;
  void start_command(CallWindow& calls, const std::string& verb,
                     const std::vector<std::string>& arguments) const;
  Json result_of(const raftcs::Event& reply) const;

  // With a holder, the node keeps this state for that holder's reads.
  TableListing list(uint64_t holder = 0);
  TablePage read(uint64_t holder, const TableListing& state, const StoredTable& table,
                 const TableRange& range, const std::string& after, uint64_t limit);
  Json read_reply(uint64_t holder, const TableListing& state, const StoredTable& table,
                  const TableRange& range, const std::string& after, uint64_t limit);
  void release(uint64_t holder) noexcept;  // otherwise the node does so later

 private:
  const std::string service_;
  Session session_;
};

TablePage page_of(const StoredTable& table, const Json& reply);
std::optional<std::string> key_after_page(const Json& reply);  // nothing: it is the last page
uint64_t new_holder();
std::string packed_number(uint64_t number);
std::string packed_text(std::string_view text);
// A word is JSON, as `scan` prints it. A string needs no quotes. A tuple that is only a bound may
// lack trailing elements, and its first one needs no array.
std::string packed_key(ValueType type, const std::string& word, bool is_bound);

// Of the listed state. Empty if the service has no change feed.
std::string feed_position_of(const Json& listing);
void report_feed_position(const Json& listing, const std::string& service);  // on stderr

// A bar on a terminal, and otherwise a line on stderr every few seconds.
class RowProgress {
 public:
  RowProgress(const std::string& label, uint64_t total);
  void update(uint64_t done);

 private:
  const std::string label_;
  const uint64_t total_;
  Progress bar_;
  int64_t printed_ms_ = mono_ms();
};

}  // namespace tools
