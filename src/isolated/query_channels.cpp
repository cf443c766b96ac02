// query_channels.cpp: see query_channels.hpp.
#include "isolated/query_channels.hpp"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "net/poller.hpp"
#include "sys/clock.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {
namespace {

constexpr DurationNs kLookNs = 50 * kNsPerMs;  // interval of checks for cancellation

constexpr DurationNs kHoldUpNs = 2 * kNsPerMs;      // how long a query may delay those after it
constexpr size_t kChannelBatchBytesMax = 64 << 10;  // fits in the channel while one query runs
// A wake-up for each reply costs both sides more than a short query does. So while many replies are
// pending, the thread sleeps for their expected duration. It does not sleep after a large reply,
// because such replies would fill the channel.
constexpr size_t kNapsFrom = 8;
constexpr size_t kShortAnswerBytes = 1024;
constexpr DurationNs kShortQueryNs = 8'000;

using Asked = rsm::Beside::Asked;

Status busy() { return {RAFTCS_ERR_BUSY, "the query cannot run concurrently with commands"}; }
Status too_late() { return {RAFTCS_ERR_RESOURCE_LIMIT, "the query took too long and was aborted"}; }

size_t count_together(std::span<const Asked> all) {
  size_t count = 1;
  for (size_t bytes = all[0].query->len; count < all.size(); ++count)
    if ((bytes += all[count].query->len) > kChannelBatchBytesMax) break;
  return count;
}

std::vector<Bytes> frames_of(std::span<const Asked> all, const rsm::Patience& patience) {
  std::vector<Bytes> frames;
  frames.reserve(all.size());
  for (const Asked& one : all) {
    const raftcs_query_t& query = *one.query;
    const std::string_view data(static_cast<const char*>(query.data), query.len);
    frames.push_back(wire::encode_program(wire::ProgramQuery{
        query.apply_version, query.cluster_time_ns, query.session, data,
        static_cast<uint64_t>(patience.timeout_ns / kNsPerMs), query.unix_time_ms}));
  }
  return frames;
}

void give_back(size_t from, size_t to, const rsm::Beside::Answered& answered) {
  for (size_t i = from; i < to; ++i) answered(i, std::nullopt);
}

Status read_answer(const Bytes& frame, const raftcs_sink_t& sink) {
  RCS_ASSIGN(answer, wire::decode_program(frame));
  const auto* done = std::get_if<wire::ProgramDone>(&answer);
  if (done == nullptr)
    return {RAFTCS_ERR_PLUGIN_FAILED, "the plugin process sent an unexpected message"};
  if (done->status != RAFTCS_OK) return {done->status, std::string(done->reason)};
  for (const wire::ProgramReply& reply : done->replies) {
    const raftcs_status_t taken =
        sink.reply(&sink, reply.entry, reply.app_code, reply.data.data(), reply.data.size());
    if (taken != RAFTCS_OK) return {taken, "its reply was rejected"};
  }
  return Status::ok();
}

}  // namespace

QueryChannels::QueryChannels(int end_fd, uint32_t count)
    : end_(::fcntl(end_fd, F_DUPFD_CLOEXEC, 0)), count_(count) {}

Result<std::shared_ptr<QueryChannels>> QueryChannels::listen(int end_fd, net::IpcChannel::Kind kind,
                                                             uint32_t count) {
  std::shared_ptr<QueryChannels> lines(new QueryChannels(end_fd, count));
  for (uint32_t n = 0; n < count; ++n) {
    RCS_ASSIGN(line, net::IpcChannel::listen(kind));
    lines->idle_.push_back({std::make_unique<net::IpcChannel>(std::move(line))});
  }
  return lines;
}

std::vector<std::string> QueryChannels::addresses() const {
  std::vector<std::string> all;
  for (const Channel& line : idle_) all.push_back(line.to->address());
  return all;
}

bool QueryChannels::meet(DurationNs timeout_ns) {
  const Mono until = sys::mono_now() + timeout_ns;
  for (const Channel& line : idle_) {
    Bytes hello;
    for (net::Poller poller; !line.to->receive(&hello); poller.wait(until)) {
      if (sys::mono_now() >= until || poller.has_found(end_.get())) return false;
      poller.clear();
      poller.add(line.to->event_fd());
      poller.add(end_.get());
    }
    line.to->unlink_address();
  }
  return true;
}

bool QueryChannels::hangs() const {
  const std::lock_guard lock(mutex_);
  return std::count_if(late_.begin(), late_.end(),
                       [](const Channel& line) { return line.hangs; }) == count_;
}

std::optional<QueryChannels::Channel> QueryChannels::take() {
  const std::lock_guard lock(mutex_);
  const auto answered = std::partition(late_.begin(), late_.end(), [](Channel& line) {
    for (Bytes ignored; line.unanswered > 0 && line.to->receive(&ignored);) --line.unanswered;
    line.hangs = line.hangs && line.unanswered > 0;
    return line.unanswered > 0;
  });
  std::move(answered, late_.end(), std::back_inserter(idle_));
  late_.erase(answered, late_.end());
  std::vector<Channel>& from = idle_.empty() ? late_ : idle_;
  const auto found =
      std::find_if(from.begin(), from.end(), [](const Channel& line) { return !line.hangs; });
  if (found == from.end()) return {};
  Channel line = std::move(*found);
  from.erase(found);
  RCS_CHECK((line.unanswered == 0) == (&from == &idle_));
  return line;
}

void QueryChannels::give(Channel&& line) {
  const std::lock_guard lock(mutex_);
  (line.unanswered == 0 ? idle_ : late_).push_back(std::move(line));
}

Status QueryChannels::query(const raftcs_query_t& query, const raftcs_sink_t& sink,
                            const rsm::Patience& patience) {
  Status status;
  const Asked asked{&query, &sink};
  query_all({&asked, 1}, patience, [&](size_t, const std::optional<Status>& answer) {
    status = answer.value_or(busy());  // a single query is never handed back
  });
  return status;
}

void QueryChannels::query_all(std::span<const Asked> all, const rsm::Patience& patience,
                              const Answered& answered) {
  const std::span<const Asked> sent = all.first(count_together(all));
  give_back(sent.size(), all.size(), answered);
  std::optional<Channel> line = ended_ ? std::nullopt : take();
  const Mono now = sys::mono_now();
  if (line && line->to->send(frames_of(sent, patience)).is_ok())
    return await(std::move(*line), now, sent, patience, answered);
  if (line) ended_ = true;  // the program has closed the channel
  answered(0, busy());
  give_back(1, sent.size(), answered);
}

// The program replies in order. If a query is slow, the later ones are handed back for a retry on
// another channel, and their replies on this one are ignored. Replies are forwarded in batches,
// because each one sent alone wakes four threads.
void QueryChannels::await(Channel line, Mono sent, std::span<const Asked> all,
                          const rsm::Patience& patience, const Answered& answered) {
  size_t others = line.unanswered;  // replies to earlier queries, to be discarded
  line.unanswered += all.size();
  size_t got = 0, passed_on = 0, wanted = all.size();
  bool has_ended = false, is_slow = false;
  net::Poller poller;
  Mono late = sent + kHoldUpNs;
  const Mono pass_on_at = late;
  const auto note_slow = [&] {
    is_slow = true;
    batch_size_ = 1;
  };
  for (Bytes frame; got < wanted;) {
    if (line.to->receive(&frame)) {
      RCS_CHECK(line.unanswered == others + all.size() - got);  // replies are matched by order
      --line.unanswered;
      const Mono arrived = sys::mono_now();
      if (arrived >= late) note_slow();
      late = arrived + kHoldUpNs;
      if (others > 0)
        --others;
      else
        answered(got, read_answer(frame, *all[got].sink)), ++got;
      continue;
    }
    const Mono now = sys::mono_now();
    if (has_ended || patience.is_over()) {
      line.hangs = true;
      answered(got, has_ended ? busy() : too_late());
      give_back(got + 1, wanted, answered);
      break;
    }
    if (now >= pass_on_at && std::exchange(passed_on, got) < got && patience.pass_on)
      patience.pass_on();
    if (now >= late) {
      note_slow();
      give_back(got + 1, std::exchange(wanted, got + 1), answered);
    }
    Mono until = passed_on < got ? pass_on_at : got + 1 < wanted ? late : now + kLookNs;
    const bool naps = frame.size() <= kShortAnswerBytes && wanted - got >= kNapsFrom && got > 0;
    if (naps) until = std::min(until, now + static_cast<DurationNs>(wanted - got) * kShortQueryNs);
    poller.clear();
    poller.add(naps ? -1 : line.to->event_fd());
    if (end_.get() >= 0) poller.add(end_.get());
    poller.wait(until);
    has_ended = poller.readable_from(1);
  }
  if (!is_slow && all.size() >= batch_size_)
    batch_size_ = std::min(2 * all.size(), kQueriesPerBatchMax);
  if (has_ended)
    ended_ = true;
  else
    give(std::move(line));
}

}  // namespace raftcs::isolated
