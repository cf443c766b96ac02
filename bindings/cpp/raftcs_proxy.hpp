// raftcs_proxy.hpp: the typed client of a service that is declared as in raftcs_service.hpp.
//
// Header only, C++20. The service itself may be written in any language.
//
//   raftcs::Proxy<Seats> seats(client);
//   uint64_t index = seats.call<&Seats::hold>("A1", "ann", 5000);
#ifndef RAFTCS_PROXY_HPP
#define RAFTCS_PROXY_HPP

#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "raftcs.hpp"
#include "raftcs_service.hpp"

namespace raftcs {
namespace detail::typed {

template <class T, auto kFunction, class... Values>
std::string encode_call(Values&&... arguments) {
  using Declared = typename ShapeOf<kFunction>::Arguments;
  static_assert(sizeof...(Values) == std::tuple_size_v<Declared>, "wrong number of arguments");
  const std::tuple name{std::get<Method<kFunction>>(T::kMethods).name()};
  Encoder<Use::call> out;
  out.put(std::tuple_cat(name, Declared{std::forward<Values>(arguments)...}));
  return std::move(out.bytes);
}

template <auto kFunction>
typename ShapeOf<kFunction>::Result decode_reply(int32_t app_code, std::string_view reply) {
  const auto bad_result = [] {
    constexpr bool kIsQuery = ShapeOf<kFunction>::kIsQuery;
    return Error(RAFTCS_ERR_MALFORMED,
                 std::string(kIsQuery ? "the query ran" : "the command was applied") +
                     ", but its result is too large or not of the declared type",
                 kIsQuery ? Outcome::kNone : Outcome::kApplied);
  };
  if (app_code == Refused::kBadResult) throw bad_result();
  if (app_code != 0) throw Refused(app_code, std::string(reply));
  if constexpr (!std::is_void_v<typename ShapeOf<kFunction>::Result>) {
    msgpack::zone zone;
    const auto value = parse(reply, zone);
    typename ShapeOf<kFunction>::Result result{};
    Decoder<Use::call> decoder;
    decoder.skips_unknown_fields = true;  // the service may be newer than this client
    if (!value || !decoder.get(*value, result)) throw bad_result();
    return result;
  }
}

template <class... Values>
std::optional<std::tuple<Values...>> push_values(std::string_view data, std::string_view name) {
  msgpack::zone zone;
  auto push = parse(data, zone);
  std::tuple<Values...> values{};
  Decoder<Use::call> decoder;
  decoder.skips_unknown_fields = true;
  if (!push || take_name(*push) != name || !decoder.get(*push, values)) return std::nullopt;
  return values;
}

}  // namespace detail::typed

// Calls throw Refused for a refusal of the service, and Error as the client does. If a method ran
// but has no valid result, the Error has RAFTCS_ERR_MALFORMED and, for a command, kApplied.
template <class T>
class Proxy {
  template <auto kFunction>
  using Shape = detail::typed::ShapeOf<kFunction>;

 public:
  // The client must outlive the proxy. The default name is the last part of the type id.
  explicit Proxy(Client& client, std::string service = default_name())
      : client_(&client), service_(std::move(service)) {}

  // A proxy whose calls have these options, such as an idempotency key.
  Proxy with(CallOptions options) const {
    Proxy other = *this;
    other.options_ = std::move(options);
    return other;
  }

  template <auto kFunction, class... Values>
  typename Shape<kFunction>::Result call(Values&&... arguments) const {
    const std::string payload =
        detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...);
    return decode<kFunction>(Shape<kFunction>::kIsQuery
                                 ? client_->query_wait(service_, payload, options_)
                                 : client_->submit_wait(service_, payload, options_));
  }

  // Sends the call at once and returns a deferred future. Another thread must run the pump.
  template <auto kFunction, class... Values>
  std::future<typename Shape<kFunction>::Result> start(Values&&... arguments) const {
    const std::string payload =
        detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...);
    return std::async(
        std::launch::deferred,
        [](std::future<Event> reply) { return decode<kFunction>(reply.get()); },
        Shape<kFunction>::kIsQuery ? client_->query(service_, payload, options_)
                                   : client_->submit(service_, payload, options_));
  }

 private:
  static std::string default_name() {
    const std::string id = T::kService.id;
    return id.substr(id.rfind('.') + 1);
  }

  template <auto kFunction>
  static typename Shape<kFunction>::Result decode(const Event& reply) {
    return detail::typed::decode_reply<kFunction>(reply.app_code(), reply.data());
  }

  Client* client_;
  std::string service_;
  CallOptions options_;
};

// The values of an event that is a push with this name and these types.
template <class... Values>
std::optional<std::tuple<Values...>> decode_push(const Event& event, std::string_view name) {
  if (event.kind() != RAFTCS_EVENT_SERVER_REQUEST) return std::nullopt;
  return detail::typed::push_values<Values...>(event.data(), name);
}

}  // namespace raftcs

#endif
