// reader_watch.cpp: see reader_watch.hpp.
#include "server/tables/reader_watch.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr DurationNs kFirstReaderReviewNs = 10 * kNsPerMs;  // a short scan has ended by then
constexpr size_t kSlowReadersListed = 8;

}  // namespace

void ReaderWatch::pinned() {
  if (review_at_ == Mono::never()) review_at_ = node_.now + kFirstReaderReviewNs;
}

void ReaderWatch::review() {
  uint64_t kept_bytes = 0, largest_bytes = 0;
  std::optional<ServiceNum> largest;  // the service whose readers keep the most
  for (const auto& [num, reader] : readers_) {
    if (!reader.has_pins()) continue;
    const uint64_t bytes = reader.kept_bytes();
    kept_bytes += bytes;
    if (largest && bytes <= largest_bytes) continue;
    largest = num;
    largest_bytes = bytes;
  }
  review_at_ = largest ? node_.now + kNsPerSecond : Mono::never();
  bool warns = false;
  const char* exhausted = nullptr;
  if (largest) {
    for (const auto& [verdict, source] :
         review_limits(kept_bytes, readers_.at(*largest).applied())) {
      warns = warns || verdict.warns;
      if (verdict.ends_oldest) exhausted = source;
      review_at_ = std::min(review_at_, node_.now + verdict.review_in_ns);
    }
  } else {
    resident_ = address_space_ = PinLimit();
  }
  node_.set_warning(Trouble::slow_readers, warns ? warning() : Status(),
                    "slow readers no longer keep scarce memory");
  if (exhausted != nullptr) end_oldest(*largest, exhausted);
}

// `ulimit -d` does not count the tables. At `ulimit -f`, a store moves to a new file.
std::vector<ReaderWatch::Finding> ReaderWatch::review_limits(uint64_t kept_bytes,
                                                             const store::Version& largest) {
  const NodeEnvironment& system = node_.environment;
  std::vector<Finding> findings;
  if (const auto usage = system.resident_usage ? system.resident_usage() : std::nullopt) {
    const MemoryRoom room{.free_bytes = usage->free_bytes(), .limit_bytes = usage->limit_bytes};
    findings.push_back({resident_.review(room, kept_bytes), usage->source});
  }
  if (const auto unmapped_bytes =
          system.free_address_space_bytes ? system.free_address_space_bytes() : std::nullopt;
      unmapped_bytes && *unmapped_bytes != sys::kNoMemoryLimit) {
    // A store maps whole segments, and never unmaps one.
    const uint64_t mappable_bytes =
        *unmapped_bytes - std::min(*unmapped_bytes, store::Memory::kSegmentBytes);
    const MemoryRoom room{.free_bytes = mappable_bytes + largest.free_bytes()};
    uint64_t mapped_bytes = kept_bytes;
    for (const auto& [num, reader] : readers_) mapped_bytes += reader.unused_mapped_bytes();
    findings.push_back({address_space_.review(room, mapped_bytes), "ulimit -v"});
  }
  return findings;
}

void ReaderWatch::end_oldest(ServiceNum service, const std::string& source) {
  const std::string cause = "node " + to_string(node_.identity.node) +
                            " was about to run out of memory (the limit of " + source + ")";
  const std::string text =
      "the read was ended before it was complete: " + cause +
      ", because it kept the old versions of changed rows for slow readers. Write the output to a "
      "file instead of a pager, run fewer scans, exports and copies at once, or add memory";
  for (const SessionNum session : readers_.at(service).end_oldest(text))
    node_.log_line(RAFTCS_LOG_WARNING, "ended the oldest scan, export or copy, of " +
                                           describe(service, session) + ": " + cause);
}

// The text omits the sizes, because each new text is logged and published.
Status ReaderWatch::warning() const {
  std::string list;
  size_t count = 0;
  for (const auto& [num, reader] : readers_)
    for (const SessionNum session : reader.sessions_with_old_states())
      if (++count <= kSlowReadersListed) list += (count == 1 ? "" : ", ") + describe(num, session);
  if (count > kSlowReadersListed)
    list += " and " + std::to_string(count - kSlowReadersListed) + " more";
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          "slow scans, exports or copies keep old versions of rows, and memory is running short: " +
              list + ". Let them finish, or stop them. Otherwise this node ends the oldest " +
              "before it runs out of memory"};
}

std::string ReaderWatch::describe(ServiceNum service, SessionNum session) const {
  std::string text;
  for (const auto& [name, info] : node_.services)
    if (info.num == service) text = "service '" + name + "'";
  return text + (session ? " in session " + to_string(session) : " without a session here");
}

}  // namespace raftcs::server
