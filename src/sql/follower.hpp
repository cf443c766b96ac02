// follower.hpp: a change feed subscriber's position and next request (plugins/sql/README.md,
// "Following tables"). The caller supplies the time and does the I/O.
//
// Invariants
//  1 Each change is delivered once and in order.
//  2 A gap is reported to the application before any later change.
//  3 A waiting subscriber is registered with the service, or asks again: waits end with a session.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "raftcs_sql.h"
#include "sql/answer.hpp"
#include "sql/changes.hpp"

namespace raftcs::sql {

class Follower {
 public:
  struct Step {
    int32_t next = 0;  // raftcs_sql_follower_next
    Bytes data{};
    int64_t wait_ms = 0;
    int32_t code = RAFTCS_SQL_OK;
    int32_t outcome = RAFTCS_OUTCOME_NONE;
    std::string text{};
  };

  // Empty `tables` means all. The feed starts after version `since`, or now if that is -1.
  Follower(std::string service, std::vector<std::string> tables, int64_t since)
      : service_(std::move(service)), tables_(std::move(tables)), version_(since) {}

  Step next(int64_t now_ms);
  void answer(const Answer& answer, int64_t now_ms);  // the reply to the last step's message
  void heard() { has_news_ = true; }  // the service has pushed a change notification
  void lost() { is_session_lost_ = true; }

  // The version up to which all changes were returned; -1: not known yet.
  int64_t version() const { return version_; }
  bool has_begun() const { return has_begun_; }  // from now on no change is missed

 private:
  enum class Next { kFollow, kWait, kRead };

  Step ask(int64_t now_ms);
  Bytes message() const;
  void begin(const Answer& answer, int64_t now_ms);
  static Step failure(const Refusal& refusal);
  Refusal misunderstood(const Refusal& refusal) const;

  const std::string service_;
  const std::vector<std::string> tables_;
  int64_t version_;
  bool has_begun_ = false;
  bool has_lost_ = false;  // a gap is not yet reported to the application
  Next next_ = Next::kFollow;
  bool is_asked_ = false;                            // the last request has not succeeded yet
  bool has_news_ = false, is_session_lost_ = false;  // since the last request
  int64_t command_from_ms_ = 0;
  int64_t ask_again_ms_ = 0;
  Changes changes_;
  std::optional<Step> failed_;
};

}  // namespace raftcs::sql
