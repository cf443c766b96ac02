// session_rows.cpp: see session_rows.hpp.
#include "server/sessions/session_rows.hpp"

#include <algorithm>

#include "server/core/admin_json.hpp"
#include "wire/client_messages.hpp"

namespace raftcs::server {
namespace {

std::string row_of(const rsm::SessionInfo& s) {
  nlohmann::json capabilities = nlohmann::json::object();
  for (const auto& [name, value] : s.capabilities) capabilities[name] = value;
  std::string row = text_of({{"number", s.num.value},
                             {"id", s.id.hex()},
                             {"name", capabilities.value(wire::kNameCapability, std::string())},
                             {"timeout_ms", s.timeout_ms},
                             {"connected", s.connected},
                             {"created_ns", s.created.ns},
                             {"last_active_ns", s.last_active.ns},
                             {"highest_request", s.highest_request.value},
                             {"replies_cached", s.replies_cached},
                             {"last_push", s.last_push.value},
                             {"acked_push", s.acked_push.value},
                             {"capabilities", capabilities}});
  row.pop_back();
  return row;
}

}  // namespace

std::vector<SessionRow> session_page(const rsm::Machine& machine, SessionNum after, size_t rows_max,
                                     bool* more) {
  const size_t most = rows_max == 0 ? kPageRowsMax : std::min(rows_max, kPageRowsMax);
  std::vector<SessionRow> rows;
  size_t bytes = 0;
  auto session = machine.session_after(after);
  while (session && rows.size() < most && bytes < kPageBytesMax) {
    rows.push_back({session->num, row_of(*session)});
    bytes += rows.back().json.size();
    session = machine.session_after(session->num);
  }
  *more = session.has_value();
  return rows;
}

void append_row(const SessionRow& row, bool connected_here, std::string* list) {
  *list += list->size() > 1 ? "," : "";
  *list += row.json;
  *list += connected_here ? ",\"connected_here\":true}" : ",\"connected_here\":false}";
}

}  // namespace raftcs::server
