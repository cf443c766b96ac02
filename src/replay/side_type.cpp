// side_type.cpp: the functions behind the descriptors.
#include "replay/side_type.hpp"

#include <algorithm>
#include <cstring>

#include "plugin/wrapped_type.hpp"
#include "rsm/services.hpp"

namespace raftcs::replay {
namespace {

using Hosted = Side::Hosted;
using rsm::function_of;

Hosted& hosted_of(void* sm) { return *static_cast<Hosted*>(sm); }

raftcs_status_t open_instance(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  auto* side = static_cast<Side*>(host->ctx);
  auto hosted = std::make_unique<Hosted>();
  hosted->side = side;
  hosted->type = side->being_opened();
  hosted->service = args->service;
  hosted->type_id = hosted->type->id;
  hosted->apply_version = args->apply_version;
  const Result<const raftcs_host_t*> own_host = side->plugin_host();
  if (!own_host) return plugin::give(own_host.status());
  const Side::Inside inside(*hosted, "create");
  const raftcs_status_t status = hosted->type->create(*own_host, args, &hosted->sm);
  if (status != RAFTCS_OK || hosted->sm == nullptr) return status;
  side->add(hosted.get());
  *out = hosted.release();
  return RAFTCS_OK;
}

void close_instance(void* sm) {
  const std::unique_ptr<Hosted> hosted(&hosted_of(sm));
  hosted->side->remove(hosted.get());
  const Side::Inside inside(*hosted, "destroy");
  hosted->type->destroy(hosted->sm);
}

// Forwards one function of the descriptor, given by member pointer and name.
template <auto kMember, const char* kName>
struct Forward;
template <class R, class... Args, R (*raftcs_sm_type_t::*kMember)(void*, Args...),
          const char* kName>
struct Forward<kMember, kName> {
  static R call(void* sm, Args... args) {
    const Hosted& hosted = hosted_of(sm);
    const Side::Inside inside(hosted, kName);
    return (hosted.type->*kMember)(hosted.sm, args...);
  }
};

// The descriptor of an older minor version is shorter. Functions that it lacks are not forwarded.
template <auto kMember, const char* kName>
void forward(raftcs_sm_type_t* type) {
  if (function_of(*type, kMember) != nullptr) type->*kMember = &Forward<kMember, kName>::call;
}

constexpr char kApply[] = "apply", kQuery[] = "query", kStarted[] = "session_started",
               kEnded[] = "session_ended", kPresence[] = "session_presence",
               kBegin[] = "snapshot_begin", kWrite[] = "snapshot_write", kEnd[] = "snapshot_end",
               kRestore[] = "restore", kDigest[] = "digest", kExtension[] = "extension",
               kNextTimer[] = "next_timer_ns", kTimer[] = "timer";

// The caller has only the wrapper's handle, but the plugin's functions need the plugin's own.
const void* forward_extension(void* sm, const char* id) {
  static constexpr raftcs_leap_functions_t kLeap{
      sizeof(raftcs_leap_functions_t), 0, [](void* of, const raftcs_leap_t* to) {
        const Hosted& hosted = hosted_of(of);
        const Side::Inside inside(hosted, "leap");
        const void* own = hosted.type->extension(hosted.sm, RAFTCS_SM_LEAP_EXTENSION);
        return static_cast<const raftcs_leap_functions_t*>(own)->leap(hosted.sm, to);
      }};
  const void* found = Forward<&raftcs_sm_type_t::extension, kExtension>::call(sm, id);
  return found != nullptr && std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0 ? &kLeap : found;
}

raftcs_status_t read_all(void*, const raftcs_snapshot_info_t*, const raftcs_reader_t* reader) {
  char part[4096];
  size_t n = 0;
  raftcs_status_t status = RAFTCS_OK;
  do status = reader->read(reader, part, sizeof part, &n);
  while (status == RAFTCS_OK && n > 0);
  return status;
}

}  // namespace

raftcs_sm_type_t forwarding_type(const raftcs_sm_type_t& real) {
  using T = raftcs_sm_type_t;
  T type{};
  const size_t size = std::min<size_t>(real.struct_size, sizeof type);
  std::memcpy(&type, &real, size);
  type.struct_size = static_cast<uint32_t>(size);
  type.create = &open_instance;
  type.destroy = &close_instance;
  forward<&T::apply, kApply>(&type);
  forward<&T::query, kQuery>(&type);
  forward<&T::session_started, kStarted>(&type);
  forward<&T::session_ended, kEnded>(&type);
  forward<&T::session_presence, kPresence>(&type);
  forward<&T::snapshot_begin, kBegin>(&type);
  forward<&T::snapshot_write, kWrite>(&type);
  forward<&T::snapshot_end, kEnd>(&type);
  forward<&T::restore, kRestore>(&type);
  forward<&T::digest, kDigest>(&type);
  if (type.extension != nullptr) type.extension = &forward_extension;
  forward<&T::next_timer_ns, kNextTimer>(&type);
  forward<&T::timer, kTimer>(&type);
  return type;
}

raftcs_sm_type_t stand_in_type(const char* id) {
  raftcs_sm_type_t type{};
  type.struct_size = sizeof type;
  type.id = id;
  type.snapshot_version_write = UINT32_MAX;
  type.apply_version_max = UINT32_MAX;
  type.create = [](const raftcs_host_t*, const raftcs_sm_args_t*, void** out) -> raftcs_status_t {
    static char nothing;
    *out = &nothing;
    return RAFTCS_OK;
  };
  type.destroy = [](void*) {};
  type.apply = [](void*, const raftcs_apply_batch_t*, const raftcs_sink_t*) -> raftcs_status_t {
    return RAFTCS_OK;
  };
  type.query = [](void*, const raftcs_query_t*, const raftcs_sink_t*) -> raftcs_status_t {
    return RAFTCS_OK;
  };
  type.snapshot_begin = [](void*, void**) -> raftcs_status_t { return RAFTCS_OK; };
  type.snapshot_write = [](void*, void*, const raftcs_writer_t*) -> raftcs_status_t {
    return RAFTCS_OK;
  };
  type.snapshot_end = [](void*, void*) {};
  type.restore = &read_all;
  return type;
}

}  // namespace raftcs::replay
