// journaled_instance.cpp: see journaled_instance.hpp.
#include "isolated/journaled_instance.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "isolated/sink.hpp"
#include "rsm/hash.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {
namespace {

// A process that crashes twice in one call will do so again. One that is killed may not.
constexpr int kOwnCrashesMax = 2, kExternalKillsMax = 20;
constexpr int kPauseMaxMs = 5000;
constexpr uint64_t kJournalsMax = 8;  // journal limit, as a multiple of its usual weight
constexpr int kRestPerSnapshot = 10;  // idle time between snapshots, in snapshot durations

constexpr char kNotTheSame[] =
    "the plugin process exited, and its replacement gave different results on replay: the plugin "
    "is not deterministic";

uint64_t hash_of(const wire::ProgramDone& done) {
  uint64_t hash =
      rsm::mix(static_cast<uint64_t>(done.next_timer_ns), static_cast<uint64_t>(done.value_status));
  for (const wire::ProgramReply& reply : done.replies) {
    hash = rsm::mix(rsm::mix(hash, reply.entry), static_cast<uint64_t>(reply.app_code));
    hash = rsm::hash64(hash, reply.data.data(), reply.data.size());
  }
  return hash;
}

}  // namespace

// Repeated questions get the recorded answers. A finished call has no new ones.
Result<ReceivedMessage> JournaledInstance::run(Call* call, const raftcs_sink_t* sink) {
  size_t at = 0;
  const auto answer = [&](const ReceivedMessage& word) -> Result<Bytes> {
    const uint64_t question = rsm::hash64(0, word.frame.data(), word.frame.size());
    if (at == call->answers.size() && !call->result) {
      RCS_ASSIGN(reply, ask_sink(sink, word.message));
      call->answers.push_back({question, reply});
    }
    if (at == call->answers.size() || call->answers[at].question != question)
      return Status(RAFTCS_ERR_PLUGIN_FAILED, kNotTheSame);
    return call->answers[at++].frame;
  };
  return talk(call->frame, answer, launch_.call_timeout_ns);
}

Result<ReceivedMessage> JournaledInstance::load_image(const Image& image) {
  size_t at = 0;
  return load({image.snapshot_version, image.index},
              [&] { return at < image.parts.size() ? image.parts[at++] : Bytes(); });
}

Status JournaledInstance::start() {
  trim();
  if (has_gap_)
    return {RAFTCS_ERR_PLUGIN_FAILED,
            "the plugin process cannot be replaced, because its snapshots have kept failing"};
  RCS_TRY(start_at(image_apply_version_));
  if (image_ != nullptr) {
    const Result<ReceivedMessage> restored = load_image(*image_);
    RCS_TRY(status_of(restored, "for its own snapshot"));
    take_timer(done_of(*restored));
  }
  if (image_level_) {
    Call call{wire::encode_program(*image_level_)};
    RCS_TRY(status_of(run(&call, nullptr), "for the feature level"));
  }
  for (Call& call : calls_) {
    RCS_CHECK(call.result.has_value());  // only finished calls are in the journal
    const Result<ReceivedMessage> word = run(&call, nullptr);
    RCS_TRY(status_of(word, "when a new process replayed an earlier call"));
    if (hash_of(done_of(*word)) != call.result) return {RAFTCS_ERR_PLUGIN_FAILED, kNotTheSame};
    take_timer(done_of(*word));
  }
  return Status::ok();
}

Result<ReceivedMessage> JournaledInstance::complete(const Try& attempt) {
  for (int own = 0, foreign = 0;;) {
    lost_ = Status::ok();
    Result<ReceivedMessage> word = Instance::complete(attempt);
    // RESOURCE_LIMIT: no process or descriptor is available at the moment.
    const raftcs_status_t code = word.status().code();
    if (code != kProcessExited && code != kProcessKilled && code != RAFTCS_ERR_RESOURCE_LIMIT)
      return word;
    if (launch_.is_cancelled && launch_.is_cancelled()) return word;
    ++(exit == rsm::ProcessExit::crashed ? own : foreign);
    const std::string why = word.status().text();
    const int ends = own + foreign;
    if (own >= kOwnCrashesMax || foreign >= kExternalKillsMax)
      return Status(RAFTCS_ERR_PLUGIN_FAILED,
                    why + "; that was crash " + std::to_string(ends) + " in this call");
    trim();
    warn(why + "; a new process replays " + std::to_string(calls_.size()) + " calls");
    if (ends < 2) continue;
    const int pause_ms = std::min(kPauseMaxMs, bounds_.pause_ms << std::min(ends - 2, 10));
    net::Poller().wait(sys::mono_in_ms(pause_ms));
  }
}

raftcs_status_t JournaledInstance::change(const wire::ProgramMessage& message,
                                          const raftcs_sink_t* sink) {
  Call call{wire::encode_program(message)};
  const Result<ReceivedMessage> word = complete([&] { return run(&call, sink); });
  if (const raftcs_status_t status = finish(word, sink, true); status != RAFTCS_OK) {
    (void)lose(rsm::ProcessExit::none, {});  // the call may have modified the state
    return status;
  }
  call.result = hash_of(done_of(*word));
  trim();
  weight_ += weight_of(call);
  calls_.push_back(std::move(call));
  if (!has_lost_save && (weight_ <= weight_max_ || cut_)) return RAFTCS_OK;
  const uint64_t usual = std::max(bounds_.kept_bytes, image_ == nullptr ? 0 : image_->bytes);
  const bool is_full = weight_ > kJournalsMax * usual;
  if (!has_lost_save && !is_full && sys::mono_now() < rested_at_) return RAFTCS_OK;
  // Raise the threshold, so that a failed snapshot is not retried after every call.
  weight_max_ = std::min(std::max(weight_max_, 2 * weight_), kJournalsMax * usual);
  TakenSnapshot taken;
  if (snapshot(&taken) == RAFTCS_OK || !is_full) return RAFTCS_OK;
  // The node's log still has these commands.
  calls_.clear();
  cut_.reset();
  weight_ = 0;
  has_gap_ = true;
  return RAFTCS_OK;
}

raftcs_status_t JournaledInstance::query(const wire::ProgramMessage& message,
                                         const raftcs_sink_t* sink) {
  Call call{wire::encode_program(message)};
  return finish(complete_query([&] { return run(&call, sink); }), sink, false);
}

uint64_t JournaledInstance::weight_of(const Call& call) const {
  uint64_t bytes = bounds_.call_bytes + call.frame.size();
  for (const Answer& answer : call.answers) bytes += sizeof answer + answer.frame.size();
  return bytes;
}

raftcs_status_t JournaledInstance::snapshot(TakenSnapshot* out) {
  trim();
  const Mono begun = sys::mono_now();
  const raftcs_status_t status = Instance::snapshot(out);
  rested_at_ = begun + (1 + kRestPerSnapshot) * (sys::mono_now() - begun);
  if (status == RAFTCS_OK) cut_ = {*out, calls_.size(), apply_version_, level_};
  trim();
  return status;
}

void JournaledInstance::trim() {
  if (!cut_ || (cut_->taken.saving != nullptr && !cut_->taken.saving->is_over())) return;
  const Cut cut = std::exchange(cut_, std::nullopt).value();
  auto image = cut.taken.saving != nullptr ? cut.taken.saving->image() : cut.taken.image;
  has_lost_save = image == nullptr;
  if (image == nullptr) return;
  image_ = std::move(image);
  has_gap_ = false;
  image_apply_version_ = cut.apply_version;
  image_level_ = cut.level;
  RCS_CHECK(cut.calls <= calls_.size());
  calls_.erase(calls_.begin(), calls_.begin() + static_cast<ptrdiff_t>(cut.calls));
  weight_ = 0;
  for (const Call& call : calls_) weight_ += weight_of(call);
  weight_max_ = std::max(bounds_.kept_bytes, image_->bytes);
}

raftcs_status_t JournaledInstance::restore(const raftcs_snapshot_info_t& info,
                                           const raftcs_reader_t* reader) {
  const auto image = std::make_shared<Image>();
  image->snapshot_version = info.snapshot_version;
  image->index = index_ = info.index;
  for (;;) {
    Result<Bytes> part = read_part(reader);
    if (!part) return part.status().code();
    if (part->empty()) break;
    image->add(std::move(*part));
  }
  const raftcs_status_t status =
      finish(complete([&] { return load_image(*image); }), nullptr, true);
  if (status == RAFTCS_OK) cut_ = {{image, nullptr}, calls_.size(), apply_version_, level_};
  trim();
  return status;
}

}  // namespace raftcs::isolated
