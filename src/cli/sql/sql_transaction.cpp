// sql_transaction.cpp: see sql_transaction.hpp.
#include "cli/sql/sql_transaction.hpp"

#include <chrono>
#include <exception>
#include <thread>
#include <utility>

#include "tools/common/payload.hpp"

namespace tools {

namespace {

// Throws if the call itself failed. The service's refusals arrive in the raftcs_sql_turn_t instead.
void expect_turn(raftcs_status_t status) {
  if (status != RAFTCS_OK) throw Failure(kFailed, "sql: " + describe(status, {}));
}

raftcs_sql_protocol_t* new_protocol() {
  raftcs_sql_protocol_t* made = nullptr;
  expect_turn(raftcs_sql_protocol_create(nullptr, &made));
  return made;
}

}  // namespace

SqlTransaction::SqlTransaction(SqlService& service)
    : service_(service), protocol_(new_protocol(), raftcs_sql_protocol_destroy) {
  turn_.struct_size = sizeof turn_;
  for (const auto& [setting, sql] : service_.settings())
    if (setting != SqlService::kLastId) run(sql);
}

void SqlTransaction::start(const std::string& sql) {
  const std::vector<uint8_t> packed = Json::to_msgpack(Json::array({{sql, Json::array()}}));
  expect_turn(raftcs_sql_protocol_run(protocol_.get(), packed.data(), packed.size(), &turn_));
}

// Sends the messages that the protocol asks for until it has a result.
SqlResult SqlTransaction::finish() {
  std::exception_ptr unanswered;  // its message is more helpful than a status
  while (turn_.next != RAFTCS_SQL_NEXT_DONE) {
    std::this_thread::sleep_for(std::chrono::milliseconds(turn_.wait_ms));
    std::optional<raftcs::Event> reply;
    try {
      reply = service_.send({static_cast<const char*>(turn_.data), turn_.data_len},
                            turn_.next == RAFTCS_SQL_NEXT_COMMAND);
    } catch (const Failure&) {
      if (!unanswered) unanswered = std::current_exception();
    }
    const std::string_view data = reply ? reply->data() : std::string_view();
    expect_turn(raftcs_sql_protocol_answer(
        protocol_.get(), reply ? RAFTCS_OK : RAFTCS_ERR_CANCELLED, RAFTCS_OUTCOME_NONE,
        reply ? reply->app_code() : 0, data.data(), data.size(), "", &turn_));
  }
  if (turn_.code == RAFTCS_ERR_CANCELLED && unanswered) std::rethrow_exception(unanswered);
  if (turn_.code == RAFTCS_SQL_CONFLICT) {
    if (is_open()) run("rollback");
    throw SqlRefusal(SqlRefusal::kConflict, 0,
                     "another client has changed what this transaction has read");
  }
  if (turn_.code != RAFTCS_SQL_OK)
    throw SqlRefusal(SqlRefusal::kRefused, 0, terminal_text(turn_.text));
  const auto* bytes = static_cast<const uint8_t*>(turn_.data);
  Json packed = Json::from_msgpack(bytes, bytes + turn_.data_len);
  return result_of(packed);
}

// The shell prints the whole result, so all of it joins the read set.
SqlResult SqlTransaction::seen(SqlResult part) {
  rows_ += part.rows.size();
  const uint32_t all = RAFTCS_SQL_SAW_END | RAFTCS_SQL_SAW_LAST_ID | RAFTCS_SQL_SAW_CHANGES;
  expect_turn(
      raftcs_sql_protocol_saw(protocol_.get(), result_, rows_, part.next.is_null() ? all : 0));
  return part;
}

// The library does not carry last_insert_rowid() into a transaction, so a first statement sets it.
void SqlTransaction::begin_with_last_id() {
  const auto last_id = service_.settings().find(SqlService::kLastId);
  if (last_id == service_.settings().end()) return;
  try {
    run(last_id->second);
  } catch (const Failure&) {
    if (is_open()) run("rollback");
    throw;
  }
}

SqlResult SqlTransaction::run(const std::string& sql) {
  const bool was_open = is_open();
  start(sql);
  SqlResult result = finish();
  result_ = turn_.result;
  rows_ = 0;
  if (!was_open && is_open()) begin_with_last_id();
  const bool has_id = result.last_id != 0 || (was_open && turn_.last_id == 0);
  if (!is_open() && has_id) service_.keep_last_id(result.last_id);
  return was_open ? seen(std::move(result)) : result;
}

SqlResult SqlTransaction::next_part() {
  expect_turn(raftcs_sql_protocol_more(protocol_.get(), result_, &turn_));
  return seen(finish());
}

}  // namespace tools
