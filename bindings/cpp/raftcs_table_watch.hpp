// raftcs_table_watch.hpp: the changes that an embedded server applies to a service's tables
// (docs/extend/embedding.md). Header only, C++17.
//
//   raftcs::TableWatch watch(node, "bank", [&](const raftcs::TableChanges& changes) {
//     if (changes.everything()) return cache.clear();
//     for (const std::string& name : changes.keys<std::string>("accounts")) cache.erase(name);
//   });
#ifndef RAFTCS_TABLE_WATCH_HPP
#define RAFTCS_TABLE_WATCH_HPP

#include <tuple>

#include "raftcs.hpp"
#include "raftcs_value.h"

namespace raftcs {
namespace detail {

// False: the number does not fit. `value` keeps any other error.
template <class Key>
bool read_key(raftcs_value_t* value, const char* name, Key& key) {
  if constexpr (std::is_same_v<Key, std::string>) {
    size_t size = 0;
    const void* data = raftcs_get_bytes(value, name, &size);
    key.assign(static_cast<const char*>(data), size);
    return true;
  } else if constexpr (std::is_integral_v<Key>) {
    const auto number = [&] {
      if constexpr (std::is_signed_v<Key>)
        return raftcs_get_int(value, name);
      else
        return raftcs_get_uint(value, name);
    }();
    key = static_cast<Key>(number);
    return key == number;
  } else {
    size_t position = 0;
    const auto read = [&](auto& part) {
      return read_key(value, std::to_string(position++).c_str(), part);
    };
    return raftcs_field_count(value) == std::tuple_size_v<Key> &&
           std::apply([&](auto&... parts) { return (read(parts) && ...); }, key);
  }
}

}  // namespace detail

// One RAFTCS_EVENT_TABLES_CHANGED. It may be moved to another thread.
class TableChanges {
 public:
  explicit TableChanges(Event changed) : event_(std::move(changed)) {}

  // Anything may have changed, and there are no keys.
  bool everything() const noexcept { return event_.app_code() != 0; }
  // A stale query of this node sees at least this log index.
  uint64_t index() const noexcept { return event_.index(); }
  // Its status is UNSUPPORTED while the name is that of a deterministic service.
  const Event& event() const noexcept { return event_; }

  // The keys of the rows that were written or erased, in order. `Key` is an integer, std::string
  // or a std::tuple of those. A value type, such as a timestamp, is read as its basic type.
  template <class Key>
  std::vector<Key> keys(const std::string& table) const {
    raftcs_value_t* list =
        raftcs_event_keys(const_cast<raftcs_event_t*>(event_.handle()), table.c_str());
    if (list == nullptr) throw std::bad_alloc();
    if (everything()) fail(RAFTCS_ERR_BAD_STATE, table, "test everything() first");
    std::vector<Key> all;
    bool fits = true;
    for (raftcs_value_t* key = raftcs_scan(list); fits && raftcs_next(key) != 0;)
      fits = detail::read_key(key, nullptr, all.emplace_back());
    const raftcs_status_t status = fits ? raftcs_value_status(list) : RAFTCS_ERR_INVALID_ARGUMENT;
    if (status != RAFTCS_OK)
      fail(status, table, "check that the watch includes it, and the type of its keys");
    return all;
  }

 private:
  [[noreturn]] static void fail(raftcs_status_t status, const std::string& table,
                                const char* advice) {
    throw Error(status, "cannot read the changed keys of table '" + table + "'; " + advice,
                Outcome::kNone);
  }

  Event event_;
};

// The server's pump calls the handler until this is destroyed. Destroy it before the server.
class TableWatch {
 public:
  using Handler = std::function<void(TableChanges)>;

  // All tables of the service.
  TableWatch(Server& server, const std::string& service, Handler handler)
      : server_(server.handle()), pump_(server.pump()) {
    start(service, nullptr, std::move(handler));
  }
  TableWatch(Server& server, const std::string& service, const std::vector<std::string>& tables,
             Handler handler)
      : server_(server.handle()), pump_(server.pump()) {
    std::vector<const char*> names(tables.size() + 1);
    for (size_t i = 0; i < tables.size(); ++i) names[i] = tables[i].c_str();
    start(service, names.data(), std::move(handler));
  }
  TableWatch(const TableWatch&) = delete;
  TableWatch& operator=(const TableWatch&) = delete;
  // It does not wait for a call of the handler that has begun on another thread.
  ~TableWatch() {
    (void)raftcs_server_unwatch_tables(server_, tag_);
    pump_.remove(tag_);
  }

 private:
  void start(const std::string& service, const char* const* tables, Handler handler) {
    tag_ = pump_.add([on_changes = std::move(handler)](
                         Event event) { on_changes(TableChanges(std::move(event))); },
                     false);
    const raftcs_status_t status =
        raftcs_server_watch_tables(server_, service.c_str(), tables, tag_);
    if (status != RAFTCS_OK) pump_.remove(tag_);
    detail::check(status);
  }

  raftcs_server_t* const server_;
  Pump& pump_;
  uint64_t tag_ = 0;
};

}  // namespace raftcs

#endif
