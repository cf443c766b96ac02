// watch.cpp: the functions of raftcs_watch.h.
#include <algorithm>

#include "capi/client_core.hpp"
#include "capi/guard.hpp"
#include "raftcs_watch.h"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

DurationNs watch_patience_ns(const raftcs_call_options_t* options) {
  constexpr int64_t kDefaultMs = 10'000, kForEverMs = int64_t{1} << 40;
  const int64_t timeout_ms =
      options != nullptr && options->timeout_ms != 0 ? options->timeout_ms : kDefaultMs;
  return (timeout_ms < 0 ? kForEverMs : std::min(timeout_ms, kForEverMs)) * kNsPerMs;
}

template <class Post>
raftcs_status_t post_watch_step(raftcs_client_t* client, uint64_t number, int64_t timeout_ms,
                                const Post& post) {
  return guard([&]() -> raftcs_status_t {
    if (const raftcs_status_t bad = check_handle(client)) return bad;
    if (timeout_ms < -1 || timeout_ms == 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    const auto core = client->core;  // another thread may destroy the handle while this one waits
    const auto runtime = client->runtime;
    std::optional<Watches::Open> watch = core->find_watch(number);
    if (!watch) return RAFTCS_ERR_CANCELLED;
    watch->call.deadline = timeout_ms < 0 ? Mono::never() : sys::mono_in_ms(timeout_ms);
    const Declared declared{.text =
                                watch->declaration.empty() ? nullptr : watch->declaration.c_str()};
    return post(*core, *runtime, std::move(watch->call), declared);
  });
}

}  // namespace
}  // namespace raftcs::capi

raftcs_status_t raftcs_client_watch(raftcs_client_t* client, const char* service, const void* query,
                                    size_t len, const raftcs_call_options_t* options,
                                    uint64_t* out_watch) {
  namespace capi = raftcs::capi;
  return capi::guard([&]() -> raftcs_status_t {
    if (const raftcs_status_t bad = capi::check_handle(client)) return bad;
    if (out_watch == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    capi::Watches::Open watch;
    capi::Declared declared;
    if (const raftcs_status_t bad =
            capi::check_query(*client->core, service, query, len, options, &watch.call, &declared))
      return bad;
    watch.call.payload = raftcs::Bytes::copy(query, len);
    if (declared.text != nullptr) watch.declaration = declared.text;
    watch.repeats = options != nullptr && (options->flags & RAFTCS_CALL_REPEAT) != 0;
    *out_watch = client->core->add_watch(std::move(watch), capi::watch_patience_ns(options));
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_client_watch_next(raftcs_client_t* client, uint64_t watch, uint64_t tag,
                                         int64_t timeout_ms, uint64_t* out_op_id) {
  return raftcs::capi::post_watch_step(
      client, watch, timeout_ms,
      [&](auto& core, auto& runtime, auto step, const auto& declared) -> raftcs_status_t {
        if (!core.has_queue()) return RAFTCS_ERR_BAD_STATE;
        step.tag = tag;
        return core.post(runtime, std::move(step), out_op_id, declared);
      });
}

raftcs_status_t raftcs_client_watch_next_wait(raftcs_client_t* client, uint64_t watch,
                                              int64_t timeout_ms, raftcs_event_t** out_event) {
  if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
  return raftcs::capi::post_watch_step(
      client, watch, timeout_ms,
      [&](auto& core, auto& runtime, auto step, const auto& declared) -> raftcs_status_t {
        if (out_event == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
        return core.post_and_wait(runtime, std::move(step), out_event, declared);
      });
}

raftcs_status_t raftcs_client_unwatch(raftcs_client_t* client, uint64_t watch) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (const raftcs_status_t bad = raftcs::capi::check_handle(client)) return bad;
    client->core->remove_watch(*client->runtime, watch);
    return RAFTCS_OK;
  });
}
