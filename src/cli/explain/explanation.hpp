// explanation.hpp: why is there no leader, why does a member not catch up, why does a session wait?
//
// Derives the causes, most important first, from the facts that explain.cpp gathers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster/node_answer.hpp"

namespace tools {

// The result of an attempt to open a session.
struct SessionTry {
  bool connected = false;
  int64_t took_ms = 0;
  std::string status, text;  // the library's last error: its name and message
  bool is_hurried = false;   // --timeout cut the attempt short
};

struct WriteLock {  // an SQL service's write lock that was held in two consecutive polls
  std::string service;
  uint64_t lease_ms = 0;
};

struct Facts {
  std::vector<NodeAnswer> before, nodes;  // the answers of the first and the second poll
  double seconds = 0;                     // the time between the two polls
  std::optional<SessionTry> session_try;
  std::optional<nlohmann::ordered_json> session;  // the row of the session in question
  std::vector<WriteLock> write_locks{};
  nlohmann::ordered_json usage = nlohmann::ordered_json::array();  // see usage_poll.hpp
};

struct Explanation {
  bool is_healthy = false;  // no fault was found
  std::string answer;
  std::vector<std::string> facts;  // the evidence, most important first
  std::string command;             // the remedy; empty: none is needed
  std::string where;               // the machine to run the command on; empty for this one
};

Explanation why_no_leader(const Facts& facts);
Explanation why_member_lags(const Facts& facts, uint64_t id);
Explanation why_session_waits(const Facts& facts);
// For `raftcs explain` without a question: the first of the above that finds a fault.
Explanation what_is_wrong(const Facts& facts);
// Adds the methods that have delayed calls, which is a fault, and those that keep a worker busy.
void add_worker_usage(Explanation& e, const Facts& facts);

}  // namespace tools
