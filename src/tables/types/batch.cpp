// batch.cpp: see batch.hpp.
#include "tables/types/batch.hpp"

#include <algorithm>

#include "raftcs_tables.h"
#include "table_store/layout.hpp"
#include "tables/types/type.hpp"

namespace raftcs::tables {
namespace {

// An earlier node takes any bit for a use of the time, which is safe.
constexpr uint8_t kUsesTime = 1, kUsesSession = 2;

constexpr size_t kItemHeadBytes = 32;  // usually enough; only for reserving

template <class Item, class Read>
void read_each(ByteReader& in, std::vector<Item>* items, const Read& read) {
  const uint64_t count = in.varint();
  items->reserve(std::min<uint64_t>(count, kBatchCallsMax));
  for (uint64_t n = 0; n < count && !in.failed(); ++n) items->push_back(read());
}

// An empty value needs no share in the message, whose count is atomic.
Bytes read_blob(ByteReader& in) {
  const uint64_t size = in.varint();
  return size == 0 ? Bytes() : in.raw(size);
}

}  // namespace

int64_t Clocks::of(int32_t clock) const { return clock == RAFTCS_TIMER_AT ? wall_ms : cluster_ms; }

std::string message_of(std::string_view text, size_t bytes_max) {
  std::string message;
  for (text = text.substr(0, bytes_max); !text.empty();) {
    size_t size = 1;
    while (size <= 4 && !is_utf8(text.substr(0, size))) ++size;
    message += size <= 4 ? text.substr(0, size) : "?";
    text.remove_prefix(size <= 4 ? size : 1);
  }
  return message;
}

CallResult failed_call(std::string_view reason) {
  return {true, 0, Bytes::adopt(message_of(reason, kReasonBytesMax))};
}

[[gnu::flatten]] bool can_be_applied(const CallResult& result, const Limits& limits) {
  return result.bytes() <= limits.transaction_bytes && store::are_valid_writes(result.writes);
}

uint64_t CallResult::bytes() const {
  uint64_t sum = reply.size() + writes.size();
  for (const rsm::Answers::Push& push : pushes) sum += kPushHeadBytes + push.payload.size();
  return sum;
}

Bytes encode(const Batch& batch) {
  size_t bytes = 4 * kItemHeadBytes;
  for (const Call& call : batch.calls) bytes += kItemHeadBytes + call.payload.size();
  ByteWriter out(bytes);
  for (const uint64_t number :
       {batch.root, batch.segments, batch.head, batch.first_number,
        static_cast<uint64_t>(batch.now.cluster_ms), static_cast<uint64_t>(batch.now.wall_ms),
        batch.limits.transaction_bytes, batch.limits.row_bytes, batch.limits.timers})
    out.varint(number);
  out.varint(batch.full_sessions.size());
  for (const SessionNum session : batch.full_sessions) out.varint(session.value);
  out.varint(batch.calls.size());
  for (const Call& call : batch.calls) {
    out.u8(static_cast<uint8_t>(call.kind));
    out.varint(call.session.value);
    for (const Bytes* each : {&call.caller, &call.payload, &call.failure}) out.blob(*each);
    out.u64(call.fingerprint);
    out.blob(call.user);
    out.u8(call.is_watched ? 1 : 0);
  }
  out.varint(batch.allowance.room_bytes);
  out.varint(batch.allowance.reserved_bytes);
  out.varint(batch.cluster_level);
  return out.take_bytes();
}

bool decode(const Bytes& message, Batch* batch) {
  ByteReader in(message);
  *batch = {in.varint(),
            in.varint(),
            in.varint(),
            in.varint(),
            {static_cast<int64_t>(in.varint()), static_cast<int64_t>(in.varint())},
            {in.varint(), in.varint(), in.varint()}};
  read_each(in, &batch->full_sessions, [&] { return SessionNum(in.varint()); });
  read_each(in, &batch->calls, [&] {
    return Call{static_cast<Call::Kind>(in.u8()),
                SessionNum(in.varint()),
                read_blob(in),
                read_blob(in),
                read_blob(in),
                in.u64(),
                read_blob(in),
                in.u8() != 0};
  });
  batch->allowance.room_bytes = in.varint();
  batch->allowance.reserved_bytes = in.varint();
  batch->cluster_level = static_cast<uint32_t>(in.varint());
  return in.at_end();
}

std::string CallResult::log_text() const {
  if (!has_failed) return note.str();
  return note.empty() ? reply.str() : reply.str() + '\n' + note.str();
}

Bytes encode(const std::vector<CallResult>& results, uint32_t cluster_level) {
  constexpr uint32_t kLevelTimeUse = 9;
  size_t bytes = kItemHeadBytes;
  for (const CallResult& result : results) bytes += kItemHeadBytes + result.bytes();
  ByteWriter out(bytes);
  out.varint(results.size());
  for (const CallResult& result : results) {
    out.u8(result.has_failed ? 1 : 0);
    out.varint(static_cast<uint32_t>(result.app_code));
    out.blob(result.reply);
    out.blob(result.writes);
    out.varint(result.pushes.size());
    for (const rsm::Answers::Push& push : result.pushes) {
      out.varint(push.session.value);
      out.blob(push.payload);
    }
    out.varint(result.growth_bytes);
    out.blob(result.note);
    out.u8(result.awaits_index ? 1 : 0);
    out.u8(result.depends_on_caller ? 1 : 0);
    out.blob(result.reads);
  }
  if (cluster_level >= kLevelTimeUse)
    for (const CallResult& result : results)
      out.u8((result.depends_on_time ? kUsesTime : 0) |
             (result.relies_on_session ? kUsesSession : 0));
  return out.take_bytes();
}

// The user's code may have overwritten the worker's memory, so nothing unchecked reaches the log.
bool decode(const Bytes& message, std::vector<CallResult>* results) {
  ByteReader in(message);
  bool is_valid = true;
  read_each(in, results, [&] {
    CallResult result{in.u8() != 0, static_cast<int32_t>(in.varint()), read_blob(in),
                      read_blob(in)};
    read_each(in, &result.pushes,
              [&] { return rsm::Answers::Push{SessionNum(in.varint()), in.blob()}; });
    result.growth_bytes = in.varint();
    result.note = read_blob(in);
    result.awaits_index = in.u8() != 0;
    result.depends_on_caller = in.u8() != 0;
    result.reads = read_blob(in);
    if (result.growth_bytes > kGrowthPerWrittenByteMax * result.writes.size()) is_valid = false;
    is_valid = is_valid && result.app_code >= 0 && store::are_valid_writes(result.writes);
    return result;
  });
  const bool reports_time = !in.at_end();
  for (CallResult& result : *results) {
    const uint8_t uses = reports_time ? in.u8() : kUsesTime;
    result.depends_on_time = (uses & kUsesTime) != 0;
    result.relies_on_session = (uses & kUsesSession) != 0;
  }
  return is_valid && in.at_end();
}

Bytes encode(const Hello& hello) {
  ByteWriter out;
  out.u32(hello.protocol);
  for (const std::string* each : {&hello.error, &hello.version, &hello.definition}) out.text(*each);
  out.u32(hello.timeout_ms);
  return out.take_bytes();
}

bool decode(const Bytes& message, Hello* hello) {
  ByteReader in(message);
  *hello = {in.u32(), in.text(), in.text(), in.text(), in.u32()};
  return !hello->is_supported() || in.at_end();
}

}  // namespace raftcs::tables
