// sql_follower.cpp: the change feed functions that raftcs_sql.h exports for bindings.
#include <memory>

#include "capi/guard.hpp"
#include "capi/handle.hpp"
#include "sql/follower.hpp"
#include "sys/clock.hpp"
#include "wire/msgpack_in.hpp"

struct raftcs_sql_follower : raftcs::capi::Handle<0x6c6f666c7173> {  // "sqlfol"
  raftcs_sql_follower(std::string service, std::vector<std::string> tables, int64_t since)
      : follower(std::move(service), std::move(tables), since) {}
  raftcs::sql::Follower follower;
  raftcs::sql::Follower::Step step;  // owns what the last call returned
};

namespace raftcs::capi {
namespace {

constexpr size_t kFollowerStepFirst = 64;
static_assert(sizeof(raftcs_sql_follower_step_t) >= kFollowerStepFirst);

std::optional<std::vector<std::string>> read_names(const Bytes& packed) {
  std::vector<std::string> names;
  wire::MsgpackIn in(packed);
  for (uint32_t left = in.read_array("tables"); left > 0 && !in.failed(); --left)
    names.emplace_back(in.read_str("table", UINT32_MAX));
  if (!in.at_end()) return {};
  return names;
}

}  // namespace
}  // namespace raftcs::capi

using namespace raftcs;

raftcs_status_t raftcs_sql_follower_create(const char* service, const void* tables, size_t len,
                                           int64_t since, raftcs_sql_follower_t** out_follower) {
  return capi::guard([&]() -> raftcs_status_t {
    if (!tables || !out_follower || since < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto names = capi::read_names(Bytes::borrow(tables, len));
    if (!names) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_follower = new raftcs_sql_follower(service ? service : "sql", std::move(*names), since);
    return RAFTCS_OK;
  });
}

void raftcs_sql_follower_destroy(raftcs_sql_follower_t* follower) {
  if (capi::is_handle(follower)) delete follower;
}

raftcs_status_t raftcs_sql_follower_next(raftcs_sql_follower_t* follower,
                                         raftcs_sql_follower_step_t* out_step) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(follower)) return bad;
    // Validate `out_step` first, so that a bad argument loses no change.
    if (const auto bad = capi::write_struct({}, capi::kFollowerStepFirst, out_step)) return bad;
    follower->step = follower->follower.next(sys::mono_now().ns / kNsPerMs);
    const sql::Follower::Step& step = follower->step;
    raftcs_sql_follower_step_t filled = {};
    filled.next = step.next;
    filled.data = step.data.data();
    filled.data_len = step.data.size();
    filled.wait_ms = step.wait_ms;
    filled.version = follower->follower.version();
    filled.has_begun = follower->follower.has_begun() ? 1 : 0;
    filled.code = step.code;
    filled.outcome = step.outcome;
    filled.text = step.text.c_str();
    return capi::write_struct(filled, capi::kFollowerStepFirst, out_step);
  });
}

raftcs_status_t raftcs_sql_follower_answer(raftcs_sql_follower_t* follower, raftcs_status_t status,
                                           int32_t outcome, int32_t app_code, const void* data,
                                           size_t len, const char* text) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(follower)) return bad;
    if (!data && len > 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    follower->follower.answer({status, outcome, app_code, Bytes::copy(data, len), text ? text : ""},
                              sys::mono_now().ns / kNsPerMs);
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_sql_follower_heard(raftcs_sql_follower_t* follower) {
  if (const auto bad = capi::check_handle(follower)) return bad;
  follower->follower.heard();
  return RAFTCS_OK;
}

raftcs_status_t raftcs_sql_follower_lost(raftcs_sql_follower_t* follower) {
  if (const auto bad = capi::check_handle(follower)) return bad;
  follower->follower.lost();
  return RAFTCS_OK;
}
