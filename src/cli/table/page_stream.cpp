// page_stream.cpp: see page_stream.hpp.
#include "cli/table/page_stream.hpp"

#include <utility>

#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"

namespace tools {

constexpr int64_t kPagesInFlightMax = 16;

PageStream::PageStream(TableClient& client, uint64_t holder, uint64_t state,
                       const std::string& table)
    : client_(client),
      arguments_{packed_number(holder), packed_number(state), packed_text(table)},
      calls_(client.window(kPagesInFlightMax)) {}

Json PageStream::read(uint64_t offset, const std::string& key,
                      const std::function<Json()>& read_alone) {
  if (interrupted()) throw Failure(kFailed, "interrupted");
  std::optional<Json> page = take(offset, key);
  if (!page) {
    calls_.discard();
    page = read_alone();
  }
  while (!page->at(1).is_null() && !has_earlier_leader_ && calls_.has_room())
    client_.start_query(calls_, "read_next", arguments_);
  return std::move(*page);
}

std::optional<Json> PageStream::take(uint64_t offset, const std::string& key) {
  if (calls_.empty()) return std::nullopt;
  try {
    Json reply = client_.result_of(calls_.take());
    if (reply.at(0) == offset && from_base64(reply.at(1).at("base64").get<std::string>()) == key)
      return std::optional<Json>(std::in_place, std::move(reply.at(2)));
  } catch (const TableRefusal& refusal) {  // if it matters, the lone call is refused too
    has_earlier_leader_ = refusal.status == RAFTCS_ERR_MALFORMED;
  }
  return std::nullopt;
}

}  // namespace tools
