// sql_protocol.cpp: the exported functions of raftcs_sql.h for bindings.
#include "capi/sql_protocol.hpp"

#include <memory>

#include "capi/guard.hpp"
#include "sys/clock.hpp"
#include "sys/random.hpp"

namespace raftcs::capi {
namespace {

constexpr int64_t kLockWaitMs = 5000, kLockHoldMs = 10'000;
constexpr size_t kProtocolOptionsFirst = 24, kTurnFirst = 64, kTextFirst = 56;
static_assert(sizeof(raftcs_sql_protocol_options_t) >= kProtocolOptionsFirst &&
              sizeof(raftcs_sql_turn_t) >= kTurnFirst && sizeof(raftcs_sql_text_t) >= kTextFirst);

raftcs_status_t give(raftcs_sql_protocol_t& protocol, sql::Turn turn, raftcs_sql_turn_t* out) {
  protocol.turn = std::move(turn);
  const sql::Turn& now = protocol.turn;
  if (now.next == RAFTCS_SQL_NEXT_DONE && !protocol.protocol.in_transaction())
    protocol.claim.settle();
  raftcs_sql_turn_t filled = {};
  filled.next = now.next;
  filled.data = now.data.data();
  filled.data_len = now.data.size();
  filled.wait_ms = now.wait_ms;
  filled.code = now.code;
  filled.outcome = now.outcome;
  filled.statement = now.statement;
  filled.text = now.text.c_str();
  filled.result = now.result;
  filled.count = now.count;
  filled.in_transaction = protocol.protocol.in_transaction() ? 1 : 0;
  if (!now.same.empty()) filled.same = now.same.data();
  filled.same_len = now.same.size();
  filled.script_changes = now.script_changes;
  filled.first_with_id = now.first_with_id;
  filled.total_changes = protocol.protocol.total_changes();
  filled.last_id = protocol.protocol.last_id();
  return write_struct(filled, kTurnFirst, out);
}

bool is_bytes(const void* data, size_t len) { return data != nullptr || len == 0; }

}  // namespace

sql::Moment sql_moment() {
  return {sys::wall_now_ns() / 1'000'000, static_cast<int64_t>(sys::os_random().next_u64())};
}

std::string sql_name() {
  const Uuid uuid = sys::os_random().uuid();
  return std::string(reinterpret_cast<const char*>(uuid.bytes.data()), uuid.bytes.size());
}

sql::Protocol::Waits sql_waits(const raftcs_sql_protocol_options_t& options) {
  return {options.lock_wait_ms != 0 ? options.lock_wait_ms : kLockWaitMs,
          options.lock_hold_ms != 0 ? options.lock_hold_ms : kLockHoldMs};
}

}  // namespace raftcs::capi

using namespace raftcs;

raftcs_status_t raftcs_sql_protocol_create(const raftcs_sql_protocol_options_t* options,
                                           raftcs_sql_protocol_t** out_protocol) {
  return capi::guard([&]() -> raftcs_status_t {
    raftcs_sql_protocol_options_t known;
    if (const auto bad = capi::read_struct(options, capi::kProtocolOptionsFirst, &known))
      return bad;
    if (known.flags != 0) return RAFTCS_ERR_UNSUPPORTED;
    if (!out_protocol || known.lock_wait_ms < 0 || known.lock_hold_ms < 0)
      return RAFTCS_ERR_INVALID_ARGUMENT;
    if (known.like != nullptr) {
      if (const auto bad = capi::check_handle(known.like)) return bad;
    }
    auto made = std::make_unique<raftcs_sql_protocol>(capi::sql_waits(known));
    if (known.like != nullptr) made->protocol.begin_like(known.like->protocol);
    *out_protocol = made.release();
    return RAFTCS_OK;
  });
}

void raftcs_sql_protocol_destroy(raftcs_sql_protocol_t* protocol) {
  if (capi::is_handle(protocol)) delete protocol;
}

raftcs_status_t raftcs_sql_protocol_run(raftcs_sql_protocol_t* protocol, const void* statements,
                                        size_t len, raftcs_sql_turn_t* out_turn) {
  return raftcs_sql_protocol_run_with(protocol, statements, len, RAFTCS_SQL_MODE_ATOMIC, out_turn);
}

raftcs_status_t raftcs_sql_protocol_run_with(raftcs_sql_protocol_t* protocol,
                                             const void* statements, size_t len, int32_t mode,
                                             raftcs_sql_turn_t* out_turn) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(protocol)) return bad;
    if (!capi::is_bytes(statements, len)) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (mode < 0 || mode > RAFTCS_SQL_MODE_PEEK) return RAFTCS_ERR_UNSUPPORTED;
    return capi::give(*protocol,
                      protocol->connection.run(Bytes::borrow(statements, len), capi::sql_moment(),
                                               static_cast<raftcs_sql_mode>(mode)),
                      out_turn);
  });
}

raftcs_status_t raftcs_sql_protocol_more(raftcs_sql_protocol_t* protocol, uint64_t result,
                                         raftcs_sql_turn_t* out_turn) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(protocol)) return bad;
    return capi::give(*protocol, protocol->protocol.more(result), out_turn);
  });
}

raftcs_status_t raftcs_sql_protocol_answer(raftcs_sql_protocol_t* protocol, raftcs_status_t status,
                                           int32_t outcome, int32_t app_code, const void* data,
                                           size_t len, const char* text,
                                           raftcs_sql_turn_t* out_turn) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(protocol)) return bad;
    if (!capi::is_bytes(data, len)) return RAFTCS_ERR_INVALID_ARGUMENT;
    const sql::Answer answer{status, outcome, app_code, Bytes::copy(data, len), text ? text : ""};
    return capi::give(*protocol, protocol->connection.answer(answer, capi::sql_moment()), out_turn);
  });
}

raftcs_status_t raftcs_sql_protocol_saw(raftcs_sql_protocol_t* protocol, uint64_t result,
                                        uint64_t rows, uint32_t flags) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(protocol)) return bad;
    protocol->connection.saw(result, rows, flags);
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_sql_first_statement(const char* sql, size_t len,
                                           raftcs_sql_text_t* out_text) {
  return capi::guard([&]() -> raftcs_status_t {
    if (!capi::is_bytes(sql, len)) return RAFTCS_ERR_INVALID_ARGUMENT;
    const sql::Statement found = sql::first_statement({sql ? sql : "", len});
    raftcs_sql_text_t filled = {};
    filled.kind = static_cast<int32_t>(found.kind);
    filled.text = found.text.data();
    filled.text_len = found.text.size();
    filled.name = found.name.data();
    filled.name_len = found.name.size();
    filled.behind = found.behind;
    filled.is_complete = found.is_complete ? 1 : 0;
    return capi::write_struct(filled, capi::kTextFirst, out_text);
  });
}
