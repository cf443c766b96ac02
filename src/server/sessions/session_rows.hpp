// session_rows.hpp: the sessions of a cluster as JSON, a page at a time.
//
// There may be 100,000. Pages are built on the apply thread, so neither the core nor commands wait
// for more than one page.
#pragma once

#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "server/core/jobs.hpp"

namespace raftcs::server {

constexpr size_t kPageRowsMax = 1000;
constexpr size_t kPageBytesMax = 1 << 20;  // about; one row may be larger

// [apply thread] Returns a page of the sessions with numbers above `after`, in order, and at least
// one if any exists. `rows_max` 0 selects the default size. Sets `more` if further sessions follow.
std::vector<SessionRow> session_page(const rsm::Machine& machine, SessionNum after, size_t rows_max,
                                     bool* more);

// Appends the row to a JSON list that is not closed yet.
void append_row(const SessionRow& row, bool connected_here, std::string* list);

}  // namespace raftcs::server
