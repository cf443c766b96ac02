// explanation.hpp: why is there no leader, why does a member not catch up, why does a session wait?
//
// Derives the causes, most important first, from the facts that explain.cpp gathers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raftcs/cluster/node_answer.hpp"

namespace tools {

// How it went to open a session.
struct SessionTry {
  bool connected = false;
  int64_t took_ms = 0;
  std::string status, text;  // the last trouble that the library told, by name and in words
  bool is_hurried = false;   // --timeout left less time than a try is given
};

struct WriteLock {  // of an SQL service, held at both of two looks
  std::string service;
  uint64_t lease_ms = 0;
};

struct Facts {
  std::vector<NodeAnswer> before, nodes;  // all that were asked, and again
  double seconds = 0;                     // between the two
  std::optional<SessionTry> session_try;
  std::optional<nlohmann::ordered_json> session;  // the row of the one that is asked about
  std::vector<WriteLock> write_locks{};
};

struct Explanation {
  bool is_well = false;  // nothing stands in the way
  std::string answer;
  std::vector<std::string> facts;  // each with its number; the one that matters most first
  std::string command;             // that helps; empty: nothing has to be done
  std::string where;               // on which machine, when not here
};

Explanation why_no_leader(const Facts& facts);
Explanation why_member_lags(const Facts& facts, uint64_t id);
Explanation why_session_waits(const Facts& facts);
// The first of these that has something to say; no question was asked.
Explanation what_is_wrong(const Facts& facts);

}  // namespace tools
