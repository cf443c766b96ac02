// sql_follow.cpp: see sql_follow.hpp.
#include "capi/sql_follow.hpp"

#include <algorithm>
#include <utility>

#include "capi/client_settings.hpp"
#include "capi/sql.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

int64_t now_ms() { return sys::mono_now().ns / kNsPerMs; }

bool is_for_program(const SqlFollow::Step& step) {
  return step.next == RAFTCS_SQL_FOLLOWER_CHANGES || step.next == RAFTCS_SQL_FOLLOWER_FAILED;
}

SqlFollow::Step failure(raftcs_status_t status, std::string text) {
  return {RAFTCS_SQL_FOLLOWER_FAILED, {}, 0, status, RAFTCS_OUTCOME_NOT_APPLIED, std::move(text)};
}

std::vector<std::string> names_of(const char* const* tables) {
  std::vector<std::string> names;
  for (; tables && *tables; ++tables) names.emplace_back(*tables);
  return names;
}

int follow(raftcs_sql_t& db, const char* const* tables, int64_t since,
           raftcs_sql_stmt_t** out_stmt) {
  raftcs_config_t* config = nullptr;
  if (const auto bad = copy_settings(db.client, &config)) return db.fail_with(bad, nullptr);
  OwnConfig own_config(config);
  raftcs_queue_t* queue = nullptr;
  raftcs_status_t status = raftcs_config_set(config, "client.push.ack", "auto", nullptr);
  if (status == RAFTCS_OK) status = raftcs_queue_create(nullptr, &queue);
  if (status != RAFTCS_OK) return db.fail_with(status, nullptr);
  OwnQueue own_queue(queue);
  OwnClient client;
  if (const int code = db.connect(std::move(own_config), queue, &client)) return code;
  auto stmt = std::make_unique<raftcs_sql_stmt>(db);
  stmt->follow = std::make_unique<SqlFollow>(std::move(own_queue), std::move(client), db.service,
                                             names_of(tables), since, db.timeout_ms);
  if (const auto failed = stmt->follow->begin())
    return db.fail(failed->code, failed->text, failed->outcome);
  *out_stmt = stmt.release();
  return RAFTCS_SQL_OK;
}

}  // namespace

SqlFollow::SqlFollow(OwnQueue queue, OwnClient client, std::string service,
                     std::vector<std::string> tables, int64_t since, int64_t timeout_ms)
    : queue_(std::move(queue)),
      client_(std::move(client)),
      service_(std::move(service)),
      timeout_ms_(timeout_ms),
      follower_(service_, std::move(tables), since) {}

std::optional<SqlFollow::Step> SqlFollow::begin() {
  while (!follower_.has_begun()) {
    if (step().next == RAFTCS_SQL_FOLLOWER_FAILED) return std::exchange(step_, {});
    work(INT64_MAX);
  }
  return {};
}

std::optional<SqlFollow::Step> SqlFollow::next(int64_t timeout_ms) {
  const int64_t until_ms = now_ms() + timeout_ms;
  while (!is_for_program(step()))
    if (!work(until_ms)) return {};
  return std::exchange(step_, {});
}

const SqlFollow::Step& SqlFollow::step() {
  if (!step_) {
    step_ = follower_.next(now_ms());
    step_until_ms_ = now_ms() + step_->wait_ms;
    is_sent_ = false;
  }
  return *step_;
}

// Returns false once `until_ms` is reached.
bool SqlFollow::work(int64_t until_ms) {
  const bool is_wait = step_->next == RAFTCS_SQL_FOLLOWER_NEWS;
  if (!is_wait && !is_sent_ && now_ms() >= step_until_ms_) send();
  if (!step_) return true;
  const int64_t end_ms = is_sent_ ? until_ms : std::min(until_ms, step_until_ms_);
  const int64_t left_ms = end_ms == INT64_MAX ? -1 : std::max<int64_t>(end_ms - now_ms(), 0);
  raftcs_event_t* event = nullptr;
  if (const auto bad = raftcs_queue_next(queue_.get(), left_ms, &event))
    step_ = failure(bad, raftcs_status_text(bad));
  if (event) take(OwnEvent(event));
  if (event || now_ms() < end_ms) return true;
  if (is_wait && end_ms == step_until_ms_) step_.reset();
  return end_ms != until_ms;
}

void SqlFollow::send() {
  raftcs_call_options_t options = {};
  options.struct_size = sizeof options;
  options.timeout_ms = timeout_ms_;
  const auto ask =
      step_->next == RAFTCS_SQL_FOLLOWER_COMMAND ? raftcs_client_submit : raftcs_client_query;
  const raftcs_status_t bad = ask(client_.get(), service_.c_str(), ++tag_, step_->data.data(),
                                  step_->data.size(), &options, nullptr);
  is_sent_ = bad == RAFTCS_OK;
  if (is_sent_) return;
  step_.reset();
  follower_.answer({bad, RAFTCS_OUTCOME_NOT_APPLIED, 0, {}, raftcs_status_text(bad)}, now_ms());
}

void SqlFollow::take(OwnEvent event) {
  raftcs_event_info_t info = {};
  info.struct_size = sizeof info;
  raftcs_event_info(event.get(), &info);
  const bool is_reply = info.kind == RAFTCS_EVENT_REPLY || info.kind == RAFTCS_EVENT_QUERY_REPLY;
  if (is_reply && is_sent_ && info.tag == tag_) {
    step_.reset();  // first, so that the subscriber asks again if memory runs out
    is_sent_ = false;
    take_answer(info, std::move(event));
  } else if (info.kind == RAFTCS_EVENT_SERVER_REQUEST) {
    follower_.heard();
    stop_waiting();
  } else if (info.kind == RAFTCS_EVENT_SESSION_LOST) {
    follower_.lost();
    stop_waiting();
    if (info.status == RAFTCS_ERR_SESSION_EXPIRED) return;  // the client renews it
    raftcs_client_open(client_.get());
    is_sent_ = false;
    step_ = failure(info.status, info.text);
  }
}

void SqlFollow::take_answer(const raftcs_event_info_t& info, std::shared_ptr<void> owner) {
  if (info.status != RAFTCS_OK && !follower_.has_begun()) {
    step_ = failure(info.status, info.text);
    return;
  }
  follower_.answer({info.status, info.outcome, info.app_code,
                    Bytes(std::move(owner), info.data, info.data_len), info.text},
                   now_ms());
}

void SqlFollow::stop_waiting() {
  if (step_ && step_->next == RAFTCS_SQL_FOLLOWER_NEWS) step_.reset();
}

}  // namespace raftcs::capi

using namespace raftcs;

int raftcs_sql_follow(raftcs_sql_t* db, const char* const* tables, int64_t since,
                      raftcs_sql_stmt_t** out_stmt) {
  if (!capi::is_handle(db) || !out_stmt) return RAFTCS_SQL_MISUSE;
  *out_stmt = nullptr;
  if (since < -1)
    return db->fail(RAFTCS_SQL_MISUSE,
                    "the version must not be negative, except -1 for the current version");
  return capi::sql_guard(*db, [&] { return capi::follow(*db, tables, since, out_stmt); });
}

int raftcs_sql_change(raftcs_sql_stmt_t* stmt, raftcs_sql_change_t* out_change) {
  if (!capi::is_handle(stmt) || !stmt->follow) return RAFTCS_SQL_MISUSE;
  return stmt->copy_change_to(out_change);
}
