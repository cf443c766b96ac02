// change_stream.cpp: see change_stream.hpp.
#include "gateway/change_stream.hpp"

#include <charconv>
#include <utility>

namespace gateway {

std::optional<ChangeStream::Place> ChangeStream::place_of(std::string_view id) {
  Place place;
  const char* const end = id.data() + id.size();
  const auto version = std::from_chars(id.data(), end, place.version);
  if (version.ec != std::errc() || place.version > INT64_MAX) return std::nullopt;
  if (version.ptr == end) return place;
  const auto told = std::from_chars(version.ptr + 1, end, place.told);
  if (*version.ptr != '.' || told.ec != std::errc() || told.ptr != end) return std::nullopt;
  return place;
}

ChangeStream::ChangeStream(std::string_view key, bool is_prefix, std::optional<Place> from)
    : watcher_(from ? raftcs::detail::Recipe::watcher(key, is_prefix, from->version, from->told)
                    : raftcs::detail::Recipe::watcher(key, is_prefix, std::nullopt)),
      needs_reset_(from.has_value()) {}

void ChangeStream::go_on() {
  watcher_.lost();
  if (phase_ == RAFTCS_KV_STEP_WAIT) phase_ = RAFTCS_KV_STEP_COMMAND;
}

std::optional<Message> ChangeStream::next() {
  // An active watch is not refreshed: the gateway takes every push at once.
  if (phase_ == RAFTCS_KV_STEP_WAIT || is_full()) return std::nullopt;
  const Step step = write_changes();
  return Message{std::string(step.data_view()), step.next == RAFTCS_KV_STEP_QUERY};
}

std::optional<Answer> ChangeStream::answered(const Reply& reply) {
  const raftcs_status_t status = watcher_.answer(reply.app_code, reply.data);
  if (status == RAFTCS_ERR_APPLY_REJECTED) {
    const std::string sentence = raftcs_kv_code_text(reply.app_code);
    return refusal(409, sentence.empty() ? "the service refused it" : sentence, reply.app_code);
  }
  if (status != RAFTCS_OK) return problem(500, "The reply is not from a kv service.");
  const Step step = write_changes();
  const bool was_listing = std::exchange(phase_, step.next) == RAFTCS_KV_STEP_QUERY;
  const bool is_listing = phase_ == RAFTCS_KV_STEP_QUERY;
  if (is_listing && !was_listing && std::exchange(needs_reset_, true))
    write_event("reset", {{"version", step.number}}, step);
  if (was_listing && !is_listing) write_event("current", {{"version", step.resume_version}}, step);
  return std::nullopt;
}

void ChangeStream::changed(std::string_view push) {
  watcher_.heard(push);
  write_changes();
}

ChangeStream::Step ChangeStream::write_changes() {
  for (;;) {
    const Step step = watcher_.next();
    if (step.next == RAFTCS_KV_STEP_READY || step.next == RAFTCS_KV_STEP_RESET) continue;
    const bool is_put = step.next == RAFTCS_KV_STEP_PUT;
    if (!is_put && step.next != RAFTCS_KV_STEP_DELETE) return step;
    Json json;
    put_bytes(json, "key", step.key_view());
    if (is_put) put_bytes(json, "value", step.data_view());
    json["version"] = step.number;
    write_event(is_put ? "put" : "delete", json, step);
  }
}

void ChangeStream::write_event(std::string_view event, const Json& data, const Step& step) {
  waiting_ +=
      "id: " + std::to_string(step.resume_version) + "." + std::to_string(step.resume_skip) + "\n";
  waiting_.append("event: ").append(event).append("\ndata: ").append(text_of(data)).append("\n\n");
}

std::string ChangeStream::take() { return std::exchange(waiting_, {}); }

}  // namespace gateway
