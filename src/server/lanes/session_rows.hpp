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

// [apply lane] Those with numbers above `after`, in order: at least one if there is one. `rows_max`
// 0: no wish. `more`: there are others after these.
std::vector<SessionRow> session_page(const rsm::Machine& machine, SessionNum after, size_t rows_max,
                                     bool* more);

// Appends the row to a JSON list that is not closed yet.
void append_row(const SessionRow& row, bool connected_here, std::string* list);

}  // namespace raftcs::server
