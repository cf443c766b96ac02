// two_engines.cpp: the plugin with two SQLite versions. A service uses the second from behaviour
// version kNextFrom on, so all members switch at the log entry of 'raftcs service upgrade'.
//
// Each version is a complete plugin (CMakeLists.txt), and all state is in files. So a switch stops
// one and starts the other on the same files.
#include <algorithm>
#include <cstdio>
#include <cstring>
#include <memory>
#include <new>
#include <string>

#include "raftcs_plugin.h"

extern "C" {
const raftcs_plugin_entry_t* sql_before(void);
const raftcs_plugin_entry_t* sql_next(void);
}

namespace {

constexpr uint32_t kNextFrom = RAFTCS_SQLITE_NEXT_FROM;

class Service {
 public:
  Service(const raftcs_host_t* host, const char* name) : host_(host), name_(name) {}
  ~Service() { end(); }
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // Calls the function of the type that this behaviour version has.
  template <class Function, class Call>
  raftcs_status_t with(uint32_t apply_version, Function function, const Call* call,
                       const raftcs_sink_t* sink) {
    const raftcs_status_t status = use(apply_version);
    return status == RAFTCS_OK ? (type_->*function)(sm_, call, sink) : status;
  }
  raftcs_status_t leap(const raftcs_leap_t* to) {
    if (const raftcs_status_t status = use(to->apply_version); status != RAFTCS_OK) return status;
    const void* functions = type_->extension(sm_, RAFTCS_SM_LEAP_EXTENSION);
    return static_cast<const raftcs_leap_functions_t*>(functions)->leap(sm_, to);
  }
  raftcs_status_t use(uint32_t apply_version) {
    const auto entry = apply_version < kNextFrom ? sql_before : sql_next;
    const raftcs_sm_type_t* const type = entry()->type_at(0);
    if (type == type_) return RAFTCS_OK;
    end();
    const raftcs_sm_args_t args{sizeof args, apply_version, name_.c_str()};
    const raftcs_status_t status = type->create(host_, &args, &sm_);
    if (status == RAFTCS_OK) type_ = type;
    return status;
  }

 private:
  void end() {
    if (type_ != nullptr) type_->destroy(sm_);
    type_ = nullptr;
  }

  const raftcs_host_t* const host_;
  const std::string name_;
  const raftcs_sm_type_t* type_ = nullptr;
  void* sm_ = nullptr;
};

Service& of(void* sm) { return *static_cast<Service*>(sm); }

raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  try {
    auto service = std::make_unique<Service>(host, args->service);
    const raftcs_status_t status = service->use(args->apply_version);
    if (status == RAFTCS_OK) *out = service.release();
    return status;
  } catch (const std::bad_alloc&) {
    return RAFTCS_ERR_NO_MEMORY;
  }
}

// The omitted functions are not needed: the service has no other hooks, timers or state outside
// files.
const raftcs_sm_type_t* type_at(uint32_t number) {
  static const raftcs_sm_type_t type = [] {
    const raftcs_sm_type_t* const next = sql_next()->type_at(0);
    raftcs_sm_type_t t{};
    t.struct_size = sizeof t;
    t.flags = next->flags;
    t.id = next->id;
    t.snapshot_version_write = next->snapshot_version_write;
    t.snapshot_version_read_min = next->snapshot_version_read_min;
    t.apply_version_min = next->apply_version_min;
    t.apply_version_max = std::max(kNextFrom, next->apply_version_max);
    t.subscriptions = next->subscriptions;
    t.retry_code = next->retry_code;
    t.retry_prefix_len = next->retry_prefix_len;
    t.retry_prefix = next->retry_prefix;
    t.create = create;
    t.destroy = [](void* sm) { delete &of(sm); };
    t.apply = [](void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
      return of(sm).with(batch->apply_version, &raftcs_sm_type_t::apply, batch, sink);
    };
    t.query = [](void* sm, const raftcs_query_t* query, const raftcs_sink_t* sink) {
      return of(sm).with(query->apply_version, &raftcs_sm_type_t::query, query, sink);
    };
    t.session_ended = [](void* sm, const raftcs_session_event_t* event, const raftcs_sink_t* sink) {
      return of(sm).with(event->apply_version, &raftcs_sm_type_t::session_ended, event, sink);
    };
    t.extension = [](void*, const char* id) -> const void* {
      static constexpr raftcs_leap_functions_t kLeap{
          sizeof(raftcs_leap_functions_t), 0,
          [](void* sm, const raftcs_leap_t* to) { return of(sm).leap(to); }};
      return std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0 ? &kLeap : nullptr;
    };
    return t;
  }();
  return number == 0 ? &type : nullptr;
}

}  // namespace

extern "C" RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static char version[160];
  static const raftcs_plugin_entry_t entry = [] {
    raftcs_plugin_entry_t e = *sql_next();
    std::snprintf(version, sizeof version, "%s, before version %u %s", e.version, kNextFrom,
                  sql_before()->version);
    e.version = version;
    e.type_at = type_at;
    return e;
  }();
  return &entry;
}
