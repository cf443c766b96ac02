// backup_parts.cpp: see backup_parts.hpp.
#include "capi/backup_parts.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "capi/client_core.hpp"
#include "capi/client_settings.hpp"
#include "capi/error.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

constexpr int64_t kPartsInFlightMax = 12;  // a member queues 16 reads for all of its clients
constexpr int64_t kBackupTimeoutMsMax = 3'600'000;

Status failure_of_verb(const char* verb, raftcs_status_t code, const std::string& text = {}) {
  return {code, std::string(verb) + ": " + raftcs_status_name(code) + ": " +
                    (text.empty() ? raftcs_status_text(code) : text)};
}

Result<Bytes> data_of_reply(const char* verb, const raftcs_event& reply) {
  if (reply.status == RAFTCS_OK) return reply.data;
  return failure_of_verb(verb, reply.status, reply.text);
}

raftcs_call_options_t admin_options(int64_t timeout_ms) {
  raftcs_call_options_t options{};
  options.struct_size = sizeof options;
  options.timeout_ms = timeout_ms;
  return options;
}

// Reads are idempotent, so they are also retried after a lost connection.
bool may_retry_part(const Status& status) {
  return status.code() == RAFTCS_ERR_UNREACHABLE || status.code() == RAFTCS_ERR_BUSY;
}

}  // namespace

BackupClient::~BackupClient() {
  raftcs_client_destroy(client_);
  raftcs_queue_destroy(queue_);
}

Status BackupClient::open(const raftcs_client_t* like) {
  const int64_t setting_ms = like->core->limits().timeout_ms;
  timeout_ms_ = setting_ms > 0 ? std::min(setting_ms, kBackupTimeoutMsMax) : kBackupTimeoutMsMax;
  raftcs_config_t* config = nullptr;
  raftcs_error_t* error = nullptr;
  raftcs_status_t code = raftcs_queue_create(nullptr, &queue_);
  if (code == RAFTCS_OK) code = copy_settings(like, &config);
  if (code == RAFTCS_OK)  // the caller's limit may be below the parts in flight
    code = raftcs_config_set(config, "client.request.outstanding_max", "1000", nullptr);
  if (code == RAFTCS_OK) code = raftcs_client_create(config, queue_, 0, &client_, &error);
  raftcs_config_destroy(config);
  const std::unique_ptr<raftcs_error> owned(error);
  if (code == RAFTCS_OK) return Status::ok();
  return owned != nullptr ? owned->status : failure_of_verb("backup", code);
}

Result<Bytes> BackupClient::ask(const std::string& member, const char* verb,
                                const nlohmann::json& args, int64_t timeout_ms) const {
  const raftcs_call_options_t options = admin_options(timeout_ms);
  raftcs_event_t* event = nullptr;
  const raftcs_status_t code =
      raftcs_client_admin_wait(client_, member.empty() ? nullptr : member.c_str(), verb,
                               args.dump().c_str(), &options, &event);
  const AdminReply reply(event);
  return reply != nullptr ? data_of_reply(verb, *reply) : failure_of_verb(verb, code);
}

Result<uint64_t> BackupClient::send(const std::string& member, const char* verb,
                                    const nlohmann::json& args, int64_t timeout_ms) const {
  const raftcs_call_options_t options = admin_options(timeout_ms);
  uint64_t op_id = 0;
  const raftcs_status_t code =
      raftcs_client_admin(client_, member.c_str(), 0, verb, args.dump().c_str(), &options, &op_id);
  return code == RAFTCS_OK ? Result<uint64_t>(op_id) : failure_of_verb(verb, code);
}

AdminReply BackupClient::next_reply(int64_t timeout_ms) const {
  raftcs_event_t* event = nullptr;
  (void)raftcs_queue_next(queue_, timeout_ms, &event);
  return AdminReply(event);
}

PartReader::PartReader(const BackupClient& client, std::string source, const char* verb,
                       nlohmann::json which, uint64_t end)
    : client_(client),
      source_(std::move(source)),
      verb_(verb),
      which_(std::move(which)),
      end_(end),
      limit_(kPartsInFlightMax, client.timeout_ms()) {}

auto PartReader::read(uint64_t offset) -> Result<Part> {
  // The last part ends the member's hold, so it is requested only when all others have arrived.
  for (uint64_t next = calls_.empty() ? offset : calls_.back().offset + kPartBytes;
       std::ssize(calls_) < limit_.calls() && next + kPartBytes < end_; next += kPartBytes) {
    const int64_t in_flight = std::ssize(calls_) + 1;
    RCS_ASSIGN(op_id, client_.send(source_, verb_, arguments(next, kPartBytes),
                                   client_.timeout_ms() * in_flight));
    calls_.push_back({next, op_id, sys::mono_now(), in_flight});
  }
  if (!calls_.empty() && calls_.front().offset == offset)
    if (const Result<Bytes> reply = take_oldest(); !may_retry_part(reply.status()))
      return decode(reply);
  // This also fills the gap between a short part and the next one in flight.
  RCS_ASSIGN(part, read_alone(offset, kPartBytes));
  if (!calls_.empty() && part.data.size() > calls_.front().offset - offset)
    part.data = part.data.slice(0, calls_.front().offset - offset);
  return part;
}

// The time behind earlier calls does not count, because the link may have become slower.
Result<Bytes> PartReader::take_oldest() {
  for (const Mono end = sys::mono_in_ms(client_.timeout_ms()); calls_.front().reply == nullptr;) {
    if (AdminReply reply = client_.next_reply(100)) {
      const auto call = std::ranges::find(calls_, reply->op_id, &Call::op_id);
      if (call != calls_.end()) call->reply = std::move(reply);
    } else if (calls_.front().in_flight > 1 && sys::mono_now() > end) {
      return failure_of_verb(verb_, RAFTCS_ERR_TIMED_OUT,
                             "the next part of the transfer got no answer within the timeout");
    }
  }
  const Call call = std::move(calls_.front());
  calls_.pop_front();
  if (call.reply->status == RAFTCS_OK)
    limit_.answered(call.in_flight, (sys::mono_now() - call.started_at) / kNsPerMs);
  else
    limit_.restart();
  return data_of_reply(verb_, *call.reply);
}

nlohmann::json PartReader::arguments(uint64_t offset, uint64_t bytes_max) const {
  nlohmann::json all = which_;
  all.update({{"offset", offset}, {"size", bytes_max}, {"raw", true}});
  return all;
}

auto PartReader::read_alone(uint64_t offset, uint64_t bytes_max) -> Result<Part> {
  constexpr int kPartAttemptsMax = 20;
  for (int attempt = 1;; ++attempt) {
    const auto reply =
        client_.ask(source_, verb_, arguments(offset, bytes_max), client_.timeout_ms());
    if (attempt == kPartAttemptsMax || !may_retry_part(reply.status())) return decode(reply);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

// The answer is a line of JSON, followed by the raw bytes.
auto PartReader::decode(const Result<Bytes>& reply) const -> Result<Part> {
  RCS_TRY(reply.status());
  const size_t line_end = reply->view().find('\n');
  const auto head = nlohmann::json::parse(reply->view().substr(0, line_end), nullptr, false);
  const size_t size = line_end == std::string_view::npos ? 0 : reply->size() - line_end - 1;
  if (!head.is_object() || size == 0 || size > kPartBytes)
    return Status(RAFTCS_ERR_MALFORMED, source_ + " sent an invalid answer");
  return Part{reply->slice(line_end + 1, size), head.value("last", false)};
}

}  // namespace raftcs::capi
