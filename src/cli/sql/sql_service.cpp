// sql_service.cpp: see sql_service.hpp.
#include "cli/sql/sql_service.hpp"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include "cli/sql/statements.hpp"
#include "raftcs_sql.h"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"

namespace tools {

namespace {

constexpr std::chrono::milliseconds kLockedPauseFirst{10}, kLockedPauseMax{500};

// The last PRAGMA busy_timeout among the settings and the packed statements applies.
std::chrono::milliseconds busy_timeout(const std::map<std::string, std::string>& settings,
                                       const std::string* statements, size_t count) {
  int32_t ms = 5'000;
  for (const auto& [name, sql] : settings) ms = busy_timeout_ms_of(sql).value_or(ms);
  for (size_t i = 0; i < count; ++i)
    if (Unpacked sql(statements[i]); sql.next()) ms = busy_timeout_ms_of(sql.bytes()).value_or(ms);
  return std::chrono::milliseconds(ms);
}

// `reply` is [statement, code, message], [statement, message] or [message]. `before` is the number
// of statements that this client put before the caller's.
SqlRefusal refusal_of(int32_t why, const Json& reply, size_t before, size_t count) {
  if (why == SqlRefusal::kChanged) return {why, 0, "the database has changed"};
  const bool has_statement = reply.is_array() && !reply.empty() && reply[0].is_number_unsigned();
  const size_t sent = has_statement ? reply[0].get<size_t>() : 0;
  const size_t statement = sent - std::min(before, sent);
  std::string words = "the service refused with code " + std::to_string(why);
  if (reply.is_array())
    for (const Json& item : reply)
      if (item.is_string()) words = terminal_text(item.get<std::string>());
  const bool has_code = has_statement && reply.size() > 2 && reply[1].is_number_integer();
  return {why, statement < count ? statement : SqlRefusal::kEnd, words,
          has_code ? reply[1].get<int64_t>() : 0};
}

}  // namespace

SqlMoment new_moment() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const uint64_t high = std::random_device{}(), low = std::random_device{}();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
          static_cast<int64_t>(high << 31 ^ low)};
}

Failure no_such_service(const std::string& name, std::string_view text) {
  return {kFailed, "service " + name + ": " + describe(RAFTCS_ERR_NOT_FOUND, text) +
                       "; to create it: raftcs service create " + name + " org.raftcs.sql"};
}

SqlResult result_of(Json& packed) {
  SqlResult result;
  for (const Json& column : packed.at(0)) result.columns.push_back(column.at(0));
  result.rows = std::move(packed.at(1));
  result.changes = packed.at(2);
  result.last_id = packed.at(3);
  if (packed.size() > 4) result.next = std::move(packed.at(4));
  return result;
}

void SqlResult::append(SqlResult&& part) {
  for (Json& row : part.rows) rows.push_back(std::move(row));
  next = std::move(part.next);
  bytes += part.bytes;
}

std::string pack_sql(std::optional<std::string_view> sql, const SqlParameters& parameters) {
  std::string out;
  put_array(out, parameters.empty() ? 1 : 2);
  if (sql)
    put_text(out, *sql);
  else
    put_nil(out);
  if (parameters.empty()) return out;
  put_array(out, parameters.size());
  for (const auto& parameter : parameters) {
    if (parameter)
      put_text(out, *parameter);
    else
      put_nil(out);
  }
  return out;
}

SqlService::SqlService(const Context& context, std::string name, const Freshness& fresh)
    : context_(context), name_(std::move(name)), fresh_(fresh) {}

void SqlService::keep_last_id(int64_t last_id) {
  const std::string setting = kLastId;
  if (last_id != 0 || settings_.contains(setting))
    keep_setting(setting, "pragma " + setting + " = " + std::to_string(last_id));
}

Session& SqlService::session() {
  if (session_) return *session_;
  session_.emplace(context_.endpoint_list(), context_.timeout_ms);
  session_->open_for(fresh_);
  return *session_;
}

// ["run", [statement, ...], from, time_ms, seed]
std::string SqlService::run_of(const std::string* statements, size_t count,
                               const Json& from) const {
  size_t bytes = 1024;
  for (size_t i = 0; i < count; ++i) bytes += statements[i].size();
  std::string out;
  out.reserve(bytes);
  put_array(out, 5);
  put_text(out, "run");
  put_array(out, settings_.size() + count);
  for (const auto& [name, sql] : settings_) out += pack_sql(sql);
  for (size_t i = 0; i < count; ++i) out += statements[i];
  Json::to_msgpack(from, out);
  Json::to_msgpack(moment_.time_ms, out);
  Json::to_msgpack(moment_.seed, out);
  return out;
}

void SqlService::expect_reply(const raftcs::Event& reply) const {
  if (reply.status() == RAFTCS_ERR_TOO_LARGE)
    throw SqlRefusal(SqlRefusal::kCommandTooLarge, 0, describe(reply.status(), reply.text()));
  if (reply.status() == RAFTCS_ERR_NOT_FOUND) throw no_such_service(name_, reply.text());
  expect_ok(reply, "sql");
}

Json SqlService::unpacked(const raftcs::Event& reply, size_t before, size_t count) const {
  expect_reply(reply);
  const std::string_view data = reply.data();
  Json packed = Json::from_msgpack(data.begin(), data.end(), true, false);
  if (reply.app_code() != 0 && !packed.is_array())
    throw Failure(kFailed, "service " + name_ + " sent a malformed error: is it org.raftcs.sql?");
  if (reply.app_code() != 0) throw refusal_of(reply.app_code(), packed, before, count);
  return packed;
}

raftcs::Event SqlService::send(std::string_view payload, bool is_command) {
  raftcs::Event reply =
      is_command ? session().submit(name_, payload) : session().query(name_, payload);
  expect_reply(reply);
  return reply;
}

raftcs::Event SqlService::read(std::string_view query) {
  return session().query(name_, query, fresh_);
}

std::vector<SqlResult> SqlService::results_of(const raftcs::Event& reply, size_t count) const {
  Json packed = unpacked(reply, settings_.size(), count);
  std::vector<SqlResult> results;
  try {
    for (Json& result : packed) {
      results.push_back(result_of(result));
      results.back().bytes = reply.data().size();
    }
  } catch (const Json::exception&) {
    results.clear();
  }
  if (results.size() <= settings_.size())
    throw Failure(kUnknown, "service " + name_ + " sent a malformed reply: is it org.raftcs.sql?");
  results.erase(results.begin(), results.begin() + static_cast<std::ptrdiff_t>(settings_.size()));
  return results;
}

std::vector<SqlResult> SqlService::run_command(const std::string* statements, size_t count) {
  moment_ = new_moment();
  std::string same;
  for (size_t i = 0; i < count; ++i) same += statements[i];
  const std::string name = std::exchange(command_name_, {});
  std::optional<std::chrono::milliseconds> left;  // the remaining wait for the write lock
  for (auto pause = kLockedPauseFirst;; pause = std::min(2 * pause, kLockedPauseMax)) {
    try {
      return results_of(session().submit(name_, run_of(statements, count, {}), name, same), count);
    } catch (const SqlRefusal& refusal) {
      if (refusal.code() != RAFTCS_SQL_BUSY) throw;
      if (!left) left = busy_timeout(settings_, statements, count);
      if (left->count() <= 0) throw;
      std::this_thread::sleep_for(std::min(pause, *left));
      *left -= pause;
    }
  }
}

std::vector<SqlResult> SqlService::run_query(const std::string* statements, size_t count,
                                             const Json& from) {
  if (from.is_null()) moment_ = new_moment();
  return results_of(read(run_of(statements, count, from)), count);
}

Json SqlService::rows_of(std::string_view sql, const SqlParameters& parameters) {
  const std::string packed = pack_sql(sql, parameters);
  Json rows = Json::array();
  Json next;
  do {
    SqlResult part = run_query(&packed, 1, next).front();
    for (Json& row : part.rows) rows.push_back(std::move(row));
    next = std::move(part.next);
  } while (!next.is_null());
  return rows;
}

}  // namespace tools
