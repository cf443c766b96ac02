// wrapped_type.hpp: a type whose instances are objects of the host, which each hold an instance of
// a plugin's type and give it a place on the disk (files_type.hpp, directory_type.hpp).
#pragma once

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/bytes.hpp"
#include "plugin/create_slots.hpp"
#include "raftcs_plugin.h"
#include "rsm/services.hpp"

namespace raftcs::plugin {

inline raftcs_status_t give(const Status& status) {
  if (!status.is_ok()) rsm::words_of_failure() = status.text();
  return status.code();
}

// Reads up to `size` bytes; fewer at the end of the stream, or after an error in `*status`.
Bytes read_bytes(const raftcs_reader_t* reader, size_t size, raftcs_status_t* status);
// Calls the type's restore with a stream whose beginning has been read already.
raftcs_status_t restore_from(const raftcs_sm_type_t& type, void* sm,
                             const raftcs_snapshot_info_t* info, const Bytes& beginning,
                             const raftcs_reader_t* rest);

template <class Instance>
class WrappedType {
 public:
  // Repeated calls return the same wrapper. It has `flags` in addition to the plugin's.
  static Result<const raftcs_sm_type_t*> of(const raftcs_sm_type_t* plugins, uint32_t flags,
                                            const char* kind) {
    // The map is never destroyed, because a plugin's code and types are never unloaded.
    static auto* const all = new std::map<const raftcs_sm_type_t*, std::unique_ptr<WrappedType>>;
    static std::mutex mutex;
    const std::lock_guard lock(mutex);
    std::unique_ptr<WrappedType>& known = (*all)[plugins];
    if (known != nullptr) return &known->type_;
    std::unique_ptr<WrappedType> made(new WrappedType(*plugins, flags));
    made->type_.create = CreateSlots<WrappedType, kTypesMax>::take(made.get());
    if (made->type_.create == nullptr)
      return Status(RAFTCS_ERR_PLUGIN_LOAD, "this process already has the maximum of " +
                                                std::to_string(kTypesMax) + " types with " + kind);
    known = std::move(made);
    return &known->type_;
  }

  raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args,
                         void** out) const {
    auto made = std::make_unique<Instance>(plugins_, host);
    const raftcs_status_t status = made->create(args);
    if (status == RAFTCS_OK && made->is_created()) *out = made.release();
    return status;
  }

 private:
  static constexpr size_t kTypesMax = 256;  // per process
  using Frozen = typename Instance::Frozen;
  using SessionHook = raftcs_status_t (*)(void*, const raftcs_session_event_t*,
                                          const raftcs_sink_t*);

  static Instance& in(void* sm) { return *static_cast<Instance*>(sm); }

  template <SessionHook raftcs_sm_type_t::* kHook>
  static raftcs_status_t session_hook(void* sm, const raftcs_session_event_t* event,
                                      const raftcs_sink_t* sink) {
    return in(sm).call([&] { return (in(sm).type().*kHook)(in(sm).sm(), event, sink); });
  }

  WrappedType(const raftcs_sm_type_t& plugins, uint32_t flags) : plugins_(plugins) {
    raftcs_sm_type_t& t = type_;
    std::memcpy(&t, &plugins, std::min<size_t>(plugins.struct_size, sizeof t));
    t.struct_size = sizeof t;
    t.flags |= flags;
    t.destroy = [](void* sm) { delete &in(sm); };
    t.apply = [](void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
      if constexpr (requires { &Instance::expire_views; })
        in(sm).expire_views(batch->cluster_time_ns);
      return in(sm).call([&] { return in(sm).type().apply(in(sm).sm(), batch, sink); });
    };
    t.query = [](void* sm, const raftcs_query_t* query, const raftcs_sink_t* sink) {
      return in(sm).query([&] { return in(sm).type().query(in(sm).sm(), query, sink); });
    };
    if (t.session_started != nullptr)
      t.session_started = &session_hook<&raftcs_sm_type_t::session_started>;
    if (t.session_ended != nullptr)
      t.session_ended = &session_hook<&raftcs_sm_type_t::session_ended>;
    if (t.session_presence != nullptr)
      t.session_presence = &session_hook<&raftcs_sm_type_t::session_presence>;
    t.snapshot_begin = [](void* sm, void** out) { return in(sm).begin_snapshot(out); };
    t.snapshot_write = [](void* sm, void* snapshot, const raftcs_writer_t* writer) {
      return in(sm).write(*static_cast<Frozen*>(snapshot), writer);
    };
    t.snapshot_end = [](void* sm, void* snapshot) { in(sm).end(static_cast<Frozen*>(snapshot)); };
    t.restore = [](void* sm, const raftcs_snapshot_info_t* info, const raftcs_reader_t* reader) {
      return in(sm).restore(info, reader);
    };
    if ((t.flags & RAFTCS_SM_HAS_DIGEST) != 0) t.digest = [](void* sm) { return in(sm).digest(); };
    t.extension = [](void* sm, const char* id) { return in(sm).extension(id); };
    if (t.timer == nullptr) return;
    t.next_timer_ns = [](void* sm) {
      return in(sm).sm() == nullptr ? INT64_MAX : in(sm).type().next_timer_ns(in(sm).sm());
    };
    t.timer = [](void* sm, const raftcs_timer_t* timer, const raftcs_sink_t* sink) {
      return in(sm).call([&] { return in(sm).type().timer(in(sm).sm(), timer, sink); });
    };
  }

  const raftcs_sm_type_t& plugins_;
  raftcs_sm_type_t type_{};
};

}  // namespace raftcs::plugin
