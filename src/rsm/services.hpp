// services.hpp: services (named instances of state machine types) and the calls into them.
//
// The only place of src/rsm where foreign code runs. Each call goes through guarded(): an
// exception that crosses the C line against the rules becomes RAFTCS_ERR_PLUGIN_FAILED
// at the line of the call and nowhere else (RC-05). A Service is shared with snapshots
// that are being written, so that an instance outlives whoever still reads from it.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "rsm/decoupled_state.hpp"
#include "rsm/concurrent_queries.hpp"
#include "rsm/machine.hpp"

namespace raftcs::rsm {

// Why the call that this thread is in fails: for types that are part of raftcs (src/isolated).
inline std::string& words_of_failure() {
  thread_local std::string words;
  return words;
}

template <class F>
raftcs_status_t guarded(std::string* what, F&& call) {
  words_of_failure().clear();
  try {
    const raftcs_status_t status = std::forward<F>(call)();
    if (status != RAFTCS_OK) *what = std::exchange(words_of_failure(), {});
    return status;
  } catch (const std::exception& e) {
    *what = std::string("it threw an exception: ") + e.what();
  } catch (...) {
    *what = "it threw something that is not a std::exception";
  }
  return RAFTCS_ERR_PLUGIN_FAILED;
}

// A function that came after minor 0 of the plugin ABI; null where the type is of an older
// layout and ends before it.
template <class F>
F function_of(const raftcs_sm_type_t& type, F raftcs_sm_type_t::*member) {
  const auto* begin = reinterpret_cast<const uint8_t*>(&type);
  const auto* end = reinterpret_cast<const uint8_t*>(&(type.*member) + 1);
  return static_cast<size_t>(end - begin) <= type.struct_size ? type.*member : nullptr;
}

// An extension of instances in other processes, internal to raftcs: a const QueryBatchFn*.
constexpr char kQueryBatchExtension[] = "raftcs.query-batch/1";
using QueryBatchFn = std::vector<QueryResult> (*)(void* sm, std::span<const raftcs_query_t> batch);

// An extension of instances with state files, internal to raftcs: a const SetLevel*. The limit of
// files depends on the feature level.
constexpr char kLevelExtension[] = "raftcs.level/1";
using SetLevel = std::function<raftcs_status_t(uint32_t level)>;

struct Service {
  Service() = default;
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  ServiceNum num;
  std::string name;
  std::string type_id;
  uint32_t apply_version = 1;
  uint32_t level = 1;       // as last given to set_level()
  uint64_t push_bytes = 0;  // undelivered, to all sessions
  const raftcs_sm_type_t* type = nullptr;
  void* sm = nullptr;
  CallRecord* calls = nullptr;   // used on the apply lane only, so while it is there
  bool has_tables = false;       // type and sm are those of table_state.hpp
  std::unique_ptr<Apart> apart;  // it runs elsewhere: type and sm are null here
  std::optional<ServiceCapabilities> capabilities;  // as the log has recorded them
  // The sessions that an inline service with kOwnSessions knows. Otherwise see Apart::writers.
  std::optional<std::set<SessionNum>> callers;
  // The size of the last snapshot that it wrote or restored. Other threads read it for the metrics.
  std::shared_ptr<std::atomic<uint64_t>> snapshot_bytes = std::make_shared<std::atomic<uint64_t>>();

  // Requires: apart. Before reply modes, exactly the built-in types replied early.
  Index early_until() const {
    if (apart->early_until) return *apart->early_until;
    return type_id.starts_with("org.raftcs.") ? kAlwaysEarly : Index();
  }
  // When it wants its timer; LogTime::never(): not at all. A failure is this replica's alone, so
  // what was asked for is not known then: no value may stand for it.
  raftcs_status_t next_timer(LogTime* at, std::string* what) const;
  raftcs_status_t digest(uint64_t* value, std::string* what) const;
  uint64_t digest_kind() const;
  std::shared_ptr<Beside> beside() const;  // null: queries are calls
  Readable* readable() const;              // null: it cannot be read directly
  uint32_t call_timeout_ms() const;  // 0: the type asks for none
  // The numbers that it gives go on at `to`. UNSUPPORTED: its type knows nothing of that.
  raftcs_status_t leap(Index from, Index to, std::string* what) const;
  // Call after create or restore, and when the feature level rises.
  Status set_level(uint32_t in_force, Index entry);
  // guarded(), and on record while it runs.
  template <class F>
  raftcs_status_t call(std::string_view function, Index entry, std::string* what, F&& run) const {
    if (calls == nullptr) return guarded(what, std::forward<F>(run));
    const Status may = calls->begins({function, entry, name, type_id, apply_version});
    if (!may.is_ok()) {
      *what = may.text();
      return may.code();
    }
    return calls->ends(guarded(what, std::forward<F>(run)), what);
  }
  bool concurrent_snapshot() const { return (type->flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) != 0; }
  // "service 'x' (org.y) failed in apply at entry 7: PLUGIN_FAILED (...), it threw ..."
  Status failure(const char* function, Index index, raftcs_status_t status,
                 const std::string& what) const;
};

constexpr size_t kNameBytesMax = 128;  // of a service's name or a type's id

bool is_service_name(const std::string& name);  // A-Z a-z 0-9 . - _
bool is_type_id(const std::string& id);         // a-z 0-9 . - _

// An instance of the type with nothing in it; or why that is not possible on this node: the
// type is missing or does not cover the version. Nothing has changed then, and the same
// call may succeed when the plugin appears (D10). `entry`: which one asks for it, or 0.
Result<std::shared_ptr<Service>> open_service(TypeSource& types, const std::string& name,
                                              const std::string& type_id, uint32_t apply_version,
                                              Index entry);
// Says which versions there are, and what to do.
Status lacks_version(const raftcs_sm_type_t& type, const std::string& name, uint32_t version);
// Does the type read snapshots in this format of its plugin?
Status check_format(const raftcs_sm_type_t& type, const std::string& name, uint32_t format);
// state_copy.cpp: an instance of the same state and version under a name.
Result<std::shared_ptr<Service>> carry_over(TypeSource& types, const Service& service,
                                            const std::string& name, Index index);
// What its snapshot takes; about bytes_max if that is more.
Result<uint64_t> measure(const Service& service, Index index, uint64_t bytes_max);
// The service is to run a version that its code does not cover. Gives an instance of the same state
// and version whose code covers both, if the plugin's file was replaced by one that does; else what
// to install.
Result<std::shared_ptr<Service>> move_to_newer_file(TypeSource& types, const Service& service,
                                                    uint32_t apply_version, Index index);

}  // namespace raftcs::rsm
