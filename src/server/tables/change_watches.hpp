// change_watches.hpp: tells the program that embeds this node which rows it has applied.
//
// A reader has at most one report at a time. Until it is ready again, further changes are merged
// here, so a slow reader costs bounded memory and a busy node makes few reports.
//
// Threads: none.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::server {

struct ChangeFilter {
  std::string service;
  std::optional<std::vector<std::string>> tables{};  // none: all
  uint64_t key_bytes_max = 1 << 20;                  // of one report

  bool includes(std::string_view table) const;
  bool includes(const tables::Table& table) const;
};

// A filter, as it applies to one schema.
struct WatchedTables {
  ChangeFilter filter;
  std::vector<tables::Table> schema{};
  std::vector<bool> is_watched{};  // for each table of the schema

  bool includes_key(std::string_view stored_key) const;
};

struct TableChanges {
  enum class Kind : uint8_t {
    listed,
    unlisted,    // anything may have changed
    unsupported  // the name is that of a deterministic service
  };
  struct Keys {
    tables::Type type;   // a list of the table's key type
    std::string packed;  // in the order of the table, and each key once
  };

  Kind kind = Kind::unlisted;
  Index index{};
  std::shared_ptr<const WatchedTables> watched{};
  std::string stored_keys{};  // see store::list_key()

  Result<Keys> keys_of(std::string_view table) const;
};

class ChangeReader {
 public:
  virtual ~ChangeReader() = default;
  // False: it still has the previous report, and will cause an iteration when it is done.
  virtual bool is_ready() = 0;
  virtual void receive(TableChanges&& changes) = 0;
};

// What a name stands for in the applied state.
struct NamedService {
  enum class Kind : uint8_t {
    unreadable,  // for now, a local query would wait or fail
    not_known,   // missing, but perhaps only because this node or the cluster is starting
    missing,     // or its import is unfinished
    deterministic,
    tables
  };
  Kind kind = Kind::unreadable;
  ServiceNum num{};
  const store::Version* applied = nullptr;
  std::shared_ptr<const tables::Definition> code{};  // that answers local queries; may be null
};

class ChangeWatches {
 public:
  using Lookup = std::function<NamedService(const std::string& name)>;
  using Warn = std::function<void(std::string text)>;

  ChangeWatches(Lookup lookup, Warn warn) : lookup_(std::move(lookup)), warn_(std::move(warn)) {}

  bool empty() const { return watches_.empty(); }
  // The first report waits for `first_index`, so that a replay at the start costs no reports.
  void add(std::shared_ptr<ChangeReader> reader, ChangeFilter filter, Index first_index);
  void remove(const ChangeReader* reader);

  void applied(const rsm::ApplyOutput& output);
  void restored();
  void report(Index applied);  // Requires: every local query now sees that index.

 private:
  struct Watch {
    enum class Phase : uint8_t {
      starting,  // until the first report
      listing,   // `keys` has all changes since the last report
      outdated   // the next report is unlisted
    };
    std::shared_ptr<ChangeReader> reader;
    Index first_index;
    std::shared_ptr<const WatchedTables> watched;
    Phase phase = Phase::starting;
    ServiceNum service{};  // these two are as in the last report
    std::shared_ptr<const tables::Definition> code{};
    std::string keys{};

    void collect(std::string_view written);
    void outdate();
  };

  void report_unlisted(Watch* watch, const NamedService& service, Index applied);

  const Lookup lookup_;
  const Warn warn_;
  std::vector<Watch> watches_;
};

}  // namespace raftcs::server
