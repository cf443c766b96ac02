// raftcs_proxy.hpp: the typed client of a service that is declared as in raftcs_service.hpp.
//
// Header only, C++20. The service itself may be written in any language.
//
//   raftcs::Proxy<Seats> seats(client);
//   uint64_t index = seats.call<&Seats::hold>("A1", "ann", 5000);
//   seats.start<&Seats::hold>("A2", "bob", 5000, [](raftcs::TypedReply<uint64_t> reply) { ... });
#ifndef RAFTCS_PROXY_HPP
#define RAFTCS_PROXY_HPP

#include <cstdio>
#include <cstdlib>
#include <future>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "raftcs.hpp"
#include "raftcs_live_query.hpp"
#include "raftcs_service.hpp"
#include "raftcs_typed_reply.hpp"

namespace raftcs {
namespace detail::typed {

template <class T, auto kFunction, class... Values>
std::string encode_call(Values&&... arguments) {
  static_assert(kListsEntry<T, Method<kFunction>>,
                "kMethods has no raftcs::Method for this function; clients cannot call a task");
  Encoder<Use::call> out;
  out.bytes.reserve(kSmallCallBytes);
  put_call<typename ShapeOf<kFunction>::Arguments>(
      out, std::get<Method<kFunction>>(T::kMethods).name(), std::forward<Values>(arguments)...);
  return std::move(out.bytes);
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
  template <auto kFunction>
  static constexpr size_t kArity = std::tuple_size_v<typename Shape<kFunction>::Arguments>;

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
    return call_reply<kFunction>(std::forward<Values>(arguments)...).get();
  }
  // As call(), with the log index. The reply's get() throws a refusal or a failure.
  template <auto kFunction, class... Values>
  [[nodiscard]] TypedReply<typename Shape<kFunction>::Result> call_reply(
      Values&&... arguments) const {
    const std::string payload =
        detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...);
    const auto wait =
        Shape<kFunction>::kIsQuery ? raftcs_client_query_wait : raftcs_client_submit_wait;
    return {client_->ended(wait, service_, payload, options_, declaration<kFunction>()),
            Shape<kFunction>::kIsQuery};
  }

  // Watches a query of a table service. The proxy's timeout is how long the cluster may fail to
  // answer before the watch reports RAFTCS_ERR_UNREACHABLE.
  template <auto kFunction, class... Values>
  [[nodiscard]] LiveQuery<typename Shape<kFunction>::Result> watch(Values&&... arguments) const {
    static_assert(Shape<kFunction>::kIsQuery, "a command cannot be watched; watch a query");
    raftcs_call_options_t raw = Client::raw_options(options_);
    raw.declaration = declaration<kFunction>();
    if (options_.repeat) raw.flags = RAFTCS_CALL_REPEAT;
    return {*client_, service_,
            detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...), raw};
  }

  // Sends the call, and returns a future of its result. Another thread must run the pump.
  template <auto kFunction, class... Values,
            std::enable_if_t<sizeof...(Values) != kArity<kFunction> + 1, int> = 0>
  std::future<typename Shape<kFunction>::Result> start(Values&&... arguments) const {
    // The future's state keeps the event. An exported session therefore names the command until
    // the caller has taken the result.
    auto task = std::make_shared<std::packaged_task<typename Shape<kFunction>::Result(Event)>>(
        [kept = std::optional<Event>()](Event event) mutable {
          return decode<kFunction>(kept.emplace(std::move(event)));
        });
    auto future = task->get_future();
    auto settle = [task = std::move(task), exports = client_->shared_mutex_](Event event) mutable {
      const std::lock_guard lock(*exports);  // An export after get() waits for the reset.
      (*task)(std::move(event));
      task.reset();
    };
    send<kFunction>(std::move(settle), false, std::forward<Values>(arguments)...);
    return future;
  }

  // With a callback after the arguments: the pump calls it once with a TypedReply of the result.
  // Returns the number for Client::cancel. If the library does not accept the call, this throws,
  // and the callback is not called.
  template <auto kFunction, class... Values,
            std::enable_if_t<sizeof...(Values) == kArity<kFunction> + 1, int> = 0>
  uint64_t start(Values&&... arguments_and_callback) const {
    auto all = std::forward_as_tuple(std::forward<Values>(arguments_and_callback)...);
    EventHandler handler = handler_of<kFunction>(std::get<kArity<kFunction>>(std::move(all)));
    return send_leading<kFunction>(std::move(handler), std::move(all),
                                   std::make_index_sequence<kArity<kFunction>>());
  }

 private:
  static std::string default_name() {
    const std::string id = T::kService.id;
    return id.substr(id.rfind('.') + 1);
  }

  template <class>
  friend class Harness;
  // It lets the library adapt calls to another version of a table service.
  template <auto kFunction>
  static const char* declaration() {
    if constexpr (requires { T::raftcs_table_names(); }) {
      static const char* const text = TableService<T>::declare_for_client(
          std::get<Method<kFunction>>(T::kMethods), Shape<kFunction>());
      return text;
    }
    return nullptr;
  }

  template <auto kFunction>
  static typename Shape<kFunction>::Result decode(const Event& reply) {
    reply.check();
    return detail::typed::decode_reply<kFunction>(reply.app_code(), reply.data());
  }

  template <auto kFunction, class Callback>
  static EventHandler handler_of(Callback&& callback) {
    using Stored = std::decay_t<Callback>;
    using Ended = TypedReply<typename Shape<kFunction>::Result>;
    static_assert(std::is_invocable_v<Stored&, Ended>,
                  "wrong number of arguments, or the callback takes no raftcs::TypedReply<Result>");
    if constexpr (std::is_copy_constructible_v<Stored>) {
      return [done = std::forward<Callback>(callback)](Event event) mutable {
        done(Ended(std::move(event), Shape<kFunction>::kIsQuery));
      };
    } else {  // A std::function must be copyable.
      return [done = std::make_shared<Stored>(std::forward<Callback>(callback))](Event event) {
        (*done)(Ended(std::move(event), Shape<kFunction>::kIsQuery));
      };
    }
  }

  // `gives`: the caller has the reply as soon as the handler runs; see Event::give.
  template <auto kFunction, class... Values>
  uint64_t send(EventHandler handler, bool gives, Values&&... arguments) const {
    const std::string payload =
        detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...);
    const auto begin = Shape<kFunction>::kIsQuery ? raftcs_client_query : raftcs_client_submit;
    return client_->start(begin, service_, payload, std::move(handler), options_, gives,
                          declaration<kFunction>());
  }
  template <auto kFunction, class References, size_t... kAt>
  uint64_t send_leading(EventHandler handler, [[maybe_unused]] References all,
                        std::index_sequence<kAt...>) const {
    return send<kFunction>(std::move(handler), true, std::get<kAt>(std::move(all))...);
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
