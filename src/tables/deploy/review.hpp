// review.hpp: what a deployment changes for stored rows and for running clients.
//
// Nodes, the harness and raftcs-plugin-check all report these findings.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "rsm/ops.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

// An interface that is too large has digests for its long types, instead of no signatures.
constexpr uint32_t kLevelTypeDigests = 13;
constexpr uint32_t kLevelMemberNumbers = 13;  // an interface has the Type::members of the code

constexpr const char* kUnprotectedWarning =
    "this deployment makes the service unprotected: members keep no copy of its code, and a "
    "failover can bring old code back. A common cause is code that uses its own path, such as "
    "__file__; see docs/extend/deployments.md";

struct Review {
  struct Move {
    std::vector<std::string> arguments_before{};
    bool may_be_in_tuple = false;
  };

  std::vector<std::string> changes{};       // of tables, fields and methods
  std::vector<std::string> warnings{};      // including those that the code has declared
  std::vector<std::string> row_hazards{};   // the code would misread stored rows or schedules
  std::vector<std::string> call_hazards{};  // it would misread calls, or clients its results
  std::string interface{};                  // encoded, for the review of the next deployment
  std::string layout{};                     // a hash of the spaces and slots that the code uses
  std::map<std::string, Move> moves{};      // the commands whose arguments have a call hazard

  std::vector<std::string> hazards() const;  // of both kinds
};

// `interface` is that of the previous review, or empty. The cluster's feature level decides what
// the new one records. Requires: the code fits the schema.
Review review_deployment(std::string_view schema, std::string_view interface, Definition code,
                         uint32_t level = rsm::kLevelMax);

}  // namespace raftcs::tables
