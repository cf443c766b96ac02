// direct_read.cpp: see direct_read.hpp.
#include "capi/direct_read.hpp"

#include <algorithm>
#include <utility>

#include "capi/call_options.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

raftcs_status_t parse_direct_read(const char* service, const raftcs_call_options_t* given,
                                  uint32_t known_flags, int64_t default_timeout_ms,
                                  server::DirectRead* out) {
  raftcs_call_options_t options;
  if (auto bad = read_options(given, true, known_flags, &options)) return bad;
  if (options.name != nullptr || options.user != nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (options.consistency == RAFTCS_OWN_WRITES) return RAFTCS_ERR_INVALID_ARGUMENT;  // no client
  const int64_t timeout_ms = options.timeout_ms != 0 ? options.timeout_ms : default_timeout_ms;
  *out = {.service = service,
          .type = options.type != nullptr ? options.type : "",
          .is_stale = options.consistency == RAFTCS_STALE,
          .bounds = {std::min<int64_t>(options.max_age_ms, UINT32_MAX) * kNsPerMs,
                     Index(options.min_index)},
          .deadline = timeout_ms > 0 ? sys::mono_in_ms(timeout_ms) : Mono::never()};
  return RAFTCS_OK;
}

}  // namespace

raftcs_status_t DirectReader::read(const char* service, const raftcs_call_options_t* options,
                                   raftcs_read_fn function, void* context) const {
  server::DirectRead request;
  if (auto bad =
          parse_direct_read(service, options, RAFTCS_CALL_NO_WAIT, default_timeout_ms, &request))
    return bad;
  const bool waits = options == nullptr || options->flags == 0;
  return node->read(request, waits ? server::ReadWait::until_current : server::ReadWait::none,
                    [function, context](void* sm, const raftcs_query_t& query) {
                      return function(sm, &query, context);
                    });
}

raftcs_status_t DirectReader::add_barrier(const char* service, const raftcs_call_options_t* options,
                                          const std::shared_ptr<Queue>& queue, uint64_t tag) const {
  server::DirectRead request;
  if (auto bad = parse_direct_read(service, options, 0, default_timeout_ms, &request)) return bad;
  // The event is made now, because the end of a barrier must not fail.
  auto event = std::make_shared<std::unique_ptr<raftcs_event>>(std::make_unique<raftcs_event>());
  (*event)->kind = RAFTCS_EVENT_QUERY_REPLY;
  (*event)->tag = tag;
  return node->add_barrier(request, [queue, event](raftcs_status_t status, Index index) {
    (*event)->status = status;
    (*event)->outcome = status == RAFTCS_OK ? RAFTCS_OUTCOME_APPLIED : RAFTCS_OUTCOME_NOT_APPLIED;
    (*event)->index = index.value;
    queue->push(std::move(*event));
  });
}

}  // namespace raftcs::capi
