// raftcs_harness.hpp: runs a table service in a unit test (docs/extend/testing-services.md).
//
// Header only, C++20.
//
//   raftcs::Harness<Bank> bank;
//   bank.call<&Bank::open>("ann", 500);
//   bank.advance(std::chrono::hours(1));
#ifndef RAFTCS_HARNESS_HPP
#define RAFTCS_HARNESS_HPP

#include <chrono>
#include <cstdio>
#include <memory>

#include "raftcs_harness.h"
#include "raftcs_proxy.hpp"
#include "raftcs_service.hpp"
#include "raftcs_table_service.hpp"

namespace raftcs {

// What Context::push has sent.
struct Push {
  uint64_t session = 0;
  std::string data;

  // Its values, if it has this name and these types.
  template <class... Values>
  std::optional<std::tuple<Values...>> values(std::string_view name) const {
    return detail::typed::push_values<Values...>(data, name);
  }
};

// Runs the table service T on the calling thread, without a cluster, files or deadlines. Its clock
// moves only in advance(). Calls throw as those of a Proxy do: Refused, or an Error with
// RAFTCS_ERR_PLUGIN_FAILED if a method or a hook fails. What a node would log goes to stderr.
template <class T>
class Harness {
 public:
  Harness() {
    detail::check_library_version();
    raftcs_harness_t* made = nullptr;
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_harness_open(&service_type<T>(), &made, &error), error);
    handle_.reset(made, raftcs_harness_close);
    show_messages();
  }
  Harness(Harness&&) noexcept = default;
  Harness& operator=(Harness&&) noexcept = default;

  template <auto kFunction, class... Values>
  typename detail::typed::ShapeOf<kFunction>::Result call(Values&&... arguments) {
    return invoke<kFunction>(
        raftcs_harness_call, detail::typed::ShapeOf<kFunction>::kIsQuery,
        detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...));
  }

  // A live query, which continues through deployments.
  template <auto kFunction>
  class Watch;
  template <auto kFunction, class... Values>
  [[nodiscard]] Watch<kFunction> watch(Values&&... arguments) {
    static_assert(detail::typed::ShapeOf<kFunction>::kIsQuery,
                  "a command cannot be watched; watch a query");
    return {*this, detail::typed::encode_call<T, kFunction>(std::forward<Values>(arguments)...)};
  }

  // Replaces the code, and keeps the tables and timers. Both harnesses then call the new code. If
  // it does not fit the tables, this throws RAFTCS_ERR_VERSION_MISMATCH, and the old code stays.
  template <class Next>
  Harness<Next> deploy() {
    run(raftcs_harness_deploy, &service_type<Next>());
    return Harness<Next>(handle_);
  }

  // Sets the session and the caller of the calls that follow. At first they are 1 and "".
  void use_session(uint64_t session, const std::string& caller = "") {
    run(raftcs_harness_use_session, session, caller.c_str());
  }
  // Sets the user, as a gateway does, until the next use_session().
  void use_user(const std::string& user) { run(raftcs_harness_use_user, user.c_str()); }
  // Gives the current session capabilities, before its first command: "gpu=a100,zone=eu".
  void use_capabilities(const std::string& capabilities) {
    run(raftcs_harness_use_capabilities, capabilities.c_str());
  }
  // Runs on_session_end, if that session has sent a command.
  void end_session(uint64_t session) { run(raftcs_harness_end_session, session); }

  // Runs the timers that become due. What a method reads from system_clock does not advance.
  // A periodic task is first due when its code is deployed, so 0 ms run it.
  void advance(std::chrono::milliseconds delay) { run(raftcs_harness_advance, delay.count()); }

  // Takes the oldest committed push.
  std::optional<Push> next_push() {
    uint64_t session = 0;
    const void* data = nullptr;
    size_t size = 0;
    const raftcs_status_t status = raftcs_harness_next_push(handle_.get(), &session, &data, &size);
    if (status == RAFTCS_ERR_NOT_FOUND) return std::nullopt;
    detail::check(status);
    return Push{session, {static_cast<const char*>(data), size}};
  }

  // Takes the warnings and the details of failures that this harness has printed.
  std::vector<std::string> take_messages() { return std::exchange(*messages_, {}); }

 private:
  template <class>
  friend class Harness;
  explicit Harness(std::shared_ptr<raftcs_harness_t> shared) : handle_(std::move(shared)) {}

  template <auto kFunction, class Function, class Mode>
  auto invoke(Function* function, Mode mode, const std::string& payload, uint32_t flags = 0) {
    // It fails only if the call does, which gives the reason.
    (void)raftcs_harness_set_call_options(handle_.get(),
                                          Proxy<T>::template declaration<kFunction>(), flags);
    int32_t code = 0;
    const void* data = nullptr;
    size_t size = 0;
    raftcs_error_t* error = nullptr;
    const raftcs_status_t status =
        function(handle_.get(), mode, payload.data(), payload.size(), &code, &data, &size, &error);
    const std::string reply(detail::typed::view_of({data, size}));  // Taking a message frees it.
    finish(status, error);
    return detail::typed::decode_reply<kFunction>(code, reply);
  }
  template <class Function, class... Arguments>
  void run(Function* function, Arguments... arguments) {
    raftcs_error_t* error = nullptr;
    const raftcs_status_t status = function(handle_.get(), arguments..., &error);
    finish(status, error);
  }
  void finish(raftcs_status_t status, raftcs_error_t* error) {
    show_messages();
    if (status != RAFTCS_ERR_PLUGIN_FAILED) return detail::check(status, error);
    const detail::Owner<raftcs_error_t, raftcs_error_destroy> reason(error);
    throw Error(status, raftcs_error_text(error), Outcome::kNotApplied);  // as a node reports it
  }
  void show_messages() {
    uint32_t is_failure = 0;
    const char* text = nullptr;
    size_t size = 0;
    while (raftcs_harness_next_message(handle_.get(), &is_failure, &text, &size) == RAFTCS_OK)
      std::fprintf(stderr, "raftcs: %s: %s\n", is_failure != 0 ? "failure" : "warning",
                   messages_->emplace_back(text, size).c_str());
  }

  std::shared_ptr<raftcs_harness_t> handle_;
  // Its watches add theirs.
  std::shared_ptr<std::vector<std::string>> messages_ =
      std::make_shared<std::vector<std::string>>();
};

template <class T>
template <auto kFunction>
class Harness<T>::Watch {
 public:
  // As LiveQuery::next, but it throws RAFTCS_ERR_TIMED_OUT at once if nothing has changed.
  typename detail::typed::ShapeOf<kFunction>::Result next() {
    return harness_.template invoke<kFunction>(raftcs_harness_watch_next, &state_, payload_,
                                               flags_);
  }
  // As CallOptions::repeat. Call it before the first step.
  void repeat() { flags_ = RAFTCS_CALL_REPEAT; }

 private:
  friend Harness;
  Watch(const Harness& of, std::string payload)
      : harness_(of.handle_), payload_(std::move(payload)) {
    harness_.messages_ = of.messages_;
  }

  Harness harness_;
  std::string payload_;
  uint32_t flags_ = 0;
  uint64_t state_ = 0;
};

}  // namespace raftcs

#endif
