// raftcs_typed_reply.hpp: decodes the reply to a typed call.
//
// Used by raftcs_proxy.hpp. Header only, C++20.
#ifndef RAFTCS_TYPED_REPLY_HPP
#define RAFTCS_TYPED_REPLY_HPP

#include "raftcs.hpp"
#include "raftcs_service.hpp"

namespace raftcs {
namespace detail::typed {

// Enough for most calls, and small enough for the allocator's per-thread cache.
inline constexpr size_t kSmallCallBytes = 512;

template <class Result>
Result decode_result(bool is_query, int32_t app_code, std::string_view reply) {
  const auto bad_result = [is_query] {
    return Error(RAFTCS_ERR_MALFORMED,
                 std::string(is_query ? "the query ran" : "the command was applied") +
                     ", but its result is too large or not of the declared type",
                 is_query ? Outcome::kNone : Outcome::kApplied);
  };
  if (app_code == Refused::kBadResult) throw bad_result();
  if (app_code != 0) throw Refused(app_code, std::string(reply));
  if constexpr (!std::is_void_v<Result>) {
    msgpack::zone zone(reply.size() < kSmallCallBytes ? kSmallCallBytes : MSGPACK_ZONE_CHUNK_SIZE);
    const auto value = parse(reply, zone);
    Result result{};
    Decoder<Use::call> decoder;
    decoder.skips_unknown_fields = true;  // the service may be newer than this client
    if (!value || !decoder.get(*value, result)) throw bad_result();
    return result;
  }
}

template <auto kFunction>
typename ShapeOf<kFunction>::Result decode_reply(int32_t app_code, std::string_view reply) {
  using Called = ShapeOf<kFunction>;
  return decode_result<typename Called::Result>(Called::kIsQuery, app_code, reply);
}

}  // namespace detail::typed

// How a call or a step of a watch ended. It may be moved to another thread.
template <class Result>
class TypedReply {
 public:
  // False if the service refused the call, or if the call failed.
  bool ok() const noexcept { return event_.ok() && event_.app_code() == 0; }
  // Decodes the result, or throws what Proxy::call would throw.
  Result get() const {
    event_.check();
    return detail::typed::decode_result<Result>(is_query_, event_.app_code(), event_.data());
  }
  // The log index of a command, or of the state that a query has read: see CallOptions::min_index.
  uint64_t index() const noexcept { return event_.index(); }
  // Has the status, the outcome, the code of a refusal and the log index.
  const Event& event() const noexcept { return event_; }

 private:
  template <class>
  friend class Proxy;
  template <class>
  friend class LiveQuery;
  TypedReply(Event ended, bool is_query) : event_(std::move(ended)), is_query_(is_query) {}

  Event event_;
  bool is_query_;
};

}  // namespace raftcs

#endif
