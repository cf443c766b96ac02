// change_stream.cpp: see change_stream.hpp.
#include "raftcs-gateway/change_stream.hpp"

#include <charconv>
#include <tuple>
#include <utility>
#include <vector>

#include "raftcs-gateway/kv_commands.hpp"
#include "raftcs_kv_codes.h"

namespace gateway {

namespace {

constexpr uint64_t kToCome = INT64_MAX;  // a version that the service does not have yet
constexpr int64_t kPageKeys = 1000;

struct PageKey {
  std::string key, value;
  uint64_t version = 0;
  auto fields() { return std::tie(key, value, version); }
};

Json json_of_change(std::string_view key, const std::string_view* value, uint64_t version) {
  Json json;
  put_bytes(json, "key", key);
  if (value != nullptr) put_bytes(json, "value", *value);
  json["version"] = version;
  return json;
}

}  // namespace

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

ChangeStream::ChangeStream(std::string key, bool is_prefix, std::optional<Place> from)
    : key_(std::move(key)),
      is_prefix_(is_prefix),
      place_(from.value_or(Place{kToCome, 0})),
      has_told_(from.has_value()) {}

void ChangeStream::go_on() {
  if (state_ == State::watching) state_ = State::beginning;
  seen_ = 0;
}

std::optional<Message> ChangeStream::next() const {
  if (state_ == State::watching || is_full()) return std::nullopt;
  if (state_ == State::beginning)
    return Message{kv::watch_from(key_, is_prefix_, static_cast<int64_t>(place_.version))};
  const auto end = is_prefix_ ? end_of_prefix(key_) : key_ + '\0';
  return Message{kv::range(unread_, end, kPageKeys), true};
}

std::optional<Answer> ChangeStream::answered(const Reply& reply) {
  try {
    if (reply.app_code == RAFTCS_KV_CODE_FORGOTTEN) {
      read_all(std::get<1>(raftcs::unpack<uint64_t, uint64_t>(reply.data)));
    } else if (reply.app_code != 0) {
      const std::string sentence = raftcs_kv_code_text(reply.app_code);
      return refusal(409, sentence.empty() ? "the service refused it" : sentence, reply.app_code);
    } else if (state_ == State::reading) {
      read_page(reply);
    } else {
      state_ = State::watching;
    }
    return std::nullopt;
  } catch (const raftcs::Error&) {
    return problem(500, "The reply is none of a kv service.");
  }
}

void ChangeStream::read_all(uint64_t latest) {
  state_ = State::reading;
  place_ = {latest, 0};
  seen_ = 0;
  read_.clear();
  unread_ = key_;
  if (has_told_) tell("reset", {{"version", latest}}, false);
  has_told_ = true;
}

void ChangeStream::read_page(const Reply& reply) {
  const auto [more, rows] = raftcs::unpack<bool, std::vector<PageKey>>(reply.data);
  for (const PageKey& row : rows) {
    const std::string_view value = row.value;
    tell("put", json_of_change(row.key, &value, row.version), false);
    if (row.version >= place_.version) read_[row.key] = row.version;
  }
  if (more && !rows.empty()) {
    unread_ = rows.back().key + '\0';
    return;
  }
  state_ = State::beginning;
  tell("current", {{"version", place_.version}});
}

void ChangeStream::changed(const Change& change) {
  if (!is_new(change)) return;  // the first ones may come before the answer to the watch
  has_told_ = true;
  tell(change.is_deletion ? "delete" : "put",
       json_of_change(change.key, change.is_deletion ? nullptr : &change.value, change.version));
}

bool ChangeStream::is_new(const Change& change) {
  if (change.version < place_.version) return false;
  if (change.version > place_.version) {
    place_ = {change.version, 0};
    seen_ = 0;
  }
  if (++seen_ <= place_.told) return false;
  place_.told = seen_;
  const auto read = read_.find(change.key);
  if (read == read_.end()) return true;
  if (change.version < read->second || (change.version == read->second && !change.is_deletion))
    return false;
  read_.erase(read);
  return true;
}

void ChangeStream::tell(std::string_view event, const Json& data, bool has_place) {
  // The service refuses to resume at kToCome, so a reader that reconnects with that id gets a
  // reset.
  const Place place = has_place ? place_ : Place{kToCome, 0};
  waiting_ += "id: " + std::to_string(place.version) + "." + std::to_string(place.told) + "\n";
  waiting_.append("event: ").append(event).append("\ndata: ").append(text_of(data)).append("\n\n");
}

std::string ChangeStream::take() { return std::exchange(waiting_, {}); }

}  // namespace gateway
