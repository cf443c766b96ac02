// statuses.hpp: the table of statuses, with the name, sentence and predicates of each code.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "raftcs_status.h"

namespace raftcs {

struct StatusRow {
  enum Flag : uint8_t { kNo = 0, kRetriable = 1, kFatal = 2 };

  raftcs_status_t status;
  const char* name;
  Flag flag;
  int32_t outcome;  // a raftcs_outcome
  const char* text;
};

std::span<const StatusRow> status_rows();
const StatusRow* find_status(raftcs_status_t status);  // null if it is not in the table

// For messages: "NOT_FOUND (status -9: the requested item does not exist)".
std::string status_in_words(raftcs_status_t status);

}  // namespace raftcs
