// part_reader.cpp: see part_reader.hpp.
#include "cli/backup/part_reader.hpp"

#include <chrono>
#include <thread>
#include <utility>

namespace tools {
namespace {

constexpr int64_t kPartsInFlightMax = 12;  // a member queues 16 reads for all of its clients

// Reads are idempotent, so they are also retried after a lost connection.
bool may_retry_part(const raftcs::Event& reply) {
  return reply.status() == RAFTCS_ERR_UNREACHABLE || reply.status() == RAFTCS_ERR_BUSY;
}

}  // namespace

PartReader::PartReader(Session& session, std::string source, std::string verb, Json which,
                       uint64_t end)
    : session_(session),
      source_(std::move(source)),
      verb_(std::move(verb)),
      which_(std::move(which)),
      end_(end),
      calls_(session, kPartsInFlightMax) {}

PartReader::Part PartReader::read(uint64_t offset) {
  // The last part ends the member's hold, so it is requested only when all others have arrived.
  for (uint64_t next = offsets_.empty() ? offset : offsets_.back() + kPartBytes;
       calls_.has_room() && next + kPartBytes < end_; next += kPartBytes) {
    calls_.admin(source_, verb_, arguments(next, kPartBytes));
    offsets_.push_back(next);
  }
  if (!offsets_.empty() && offsets_.front() == offset) {
    offsets_.pop_front();
    if (const raftcs::Event reply = calls_.take(); !may_retry_part(reply)) return decode(reply);
  }
  // This also fills the gap between the end of a file and the next part in flight.
  Part part = decode(read_alone(offset, kPartBytes));
  if (!offsets_.empty() && part.data.size() > offsets_.front() - offset)
    part.data.resize(offsets_.front() - offset);
  return part;
}

std::optional<PartReader::Part> PartReader::read_if_intact(uint64_t offset, uint64_t bytes_max) {
  const raftcs::Event reply = read_alone(offset, bytes_max);
  if (reply.status() == RAFTCS_ERR_CORRUPT || reply.status() == RAFTCS_ERR_IO) return std::nullopt;
  return decode(reply);
}

std::string PartReader::arguments(uint64_t offset, uint64_t bytes_max) const {
  Json all = which_;
  all.update({{"offset", offset}, {"size", bytes_max}, {"raw", true}});
  return all.dump();
}

raftcs::Event PartReader::read_alone(uint64_t offset, uint64_t bytes_max) {
  constexpr int kPartAttemptsMax = 20;
  for (int attempt = 1;; ++attempt) {
    raftcs::Event reply = session_.admin(source_, verb_, arguments(offset, bytes_max));
    if (attempt == kPartAttemptsMax || !may_retry_part(reply)) return reply;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

// The answer is a line of JSON, followed by the raw bytes.
PartReader::Part PartReader::decode(const raftcs::Event& reply) const {
  expect_ok(reply, verb_);
  const std::string_view bytes = reply.data();
  const size_t line_end = bytes.find('\n');
  const Json head = Json::parse(bytes.substr(0, line_end), nullptr, false);
  const std::string_view data =
      line_end == std::string_view::npos ? std::string_view() : bytes.substr(line_end + 1);
  if (!head.is_object() || data.empty() || data.size() > kPartBytes)
    throw Failure(kFailed, source_ + " sent an invalid answer");
  return {.data = std::string(data), .is_last = head.value("last", false)};
}

}  // namespace tools
