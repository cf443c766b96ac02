// call_client.cpp: the functions of raftcs_call.h that work on a client.
#include <algorithm>
#include <atomic>

#include "capi/call.hpp"
#include "capi/client_core.hpp"
#include "capi/config.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "raftcs_watch.h"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

// The functions of raftcs.h return only a code when they do not accept an operation.
Status refusal_of(raftcs_status_t code, const Request& request) {
  switch (code) {
    case RAFTCS_ERR_INVALID_ARGUMENT:
      return {code, request.options == nullptr ? "the name of a service has 1 to 64 characters"
                    : request.is_query
                        ? "the options are invalid for a query. Set struct_size, and give no "
                          "idempotency key"
                        : "the options are invalid for a command. Set struct_size; an idempotency "
                          "key has 1 to 128 bytes; only a query has a consistency"};
    case RAFTCS_ERR_TOO_LARGE:
      return {code, "the call has " + std::to_string(request.payload.size()) +
                        " bytes, which is more than limits.frame_bytes allows"};
    case RAFTCS_ERR_BAD_STATE:
      return {code, "the client has no queue; pass one to raftcs_client_create"};
    case RAFTCS_ERR_CLOSED:
      return {code, "the client is closed"};
    default:
      return {code, {}};
  }
}

Status refusal_of_step(raftcs_status_t code) {
  if (code == RAFTCS_ERR_CANCELLED) return watch_has_ended();
  if (code == RAFTCS_ERR_BAD_STATE)
    return {code, "the watch has a step in flight; wait for its event"};
  return refusal_of(code, {});
}

raftcs_status_t options_of(const Request& request, raftcs_call_options_t* out) {
  const raftcs_status_t code = read_struct(request.options, kCallOptionsFirst, out);
  out->struct_size = sizeof *out;
  out->declaration = request.declaration;
  return code;
}

class ClientTarget final : public CallTarget {
 public:
  ClientTarget(const raftcs_client& client, const char* service) : service_(service) {
    client_.runtime = client.runtime;
    client_.core = client.core;
  }
  ~ClientTarget() override { unwatch(); }

  Description describe() override {
    Request request{.is_query = true, .payload = tables::kDescribeQuery};
    Call query;
    Declared none;
    raftcs_status_t code = in_callback ? RAFTCS_ERR_WRONG_THREAD : check_handle(&client_);
    if (code == RAFTCS_OK)
      code = check_query(*client_.core, service_.c_str(), request.payload.data(),
                         request.payload.size(), nullptr, &query, &none);
    query.routing = client::Routing::unless_leaderless;
    const Mono deadline = query.deadline;
    raftcs_event_t* event = nullptr;
    if (code == RAFTCS_OK)
      code = client_.core->post_and_wait(*client_.runtime, std::move(query), &event);
    if (code != RAFTCS_OK) return {Reply::not_sent(refusal_of(code, request))};
    if (Reply reply = take(event); reply.status.code() != RAFTCS_ERR_NO_LEADER)
      return {std::move(reply)};

    raftcs_call_options_t stale{};
    stale.struct_size = sizeof stale;
    stale.consistency = RAFTCS_STALE;
    if (deadline != Mono::never())
      stale.timeout_ms = std::max<int64_t>((deadline - sys::mono_now()) / kNsPerMs, 1);
    request.options = &stale;
    return {.reply = invoke(request), .is_stale = true};
  }

  Reply invoke(const Request& request) override {
    const auto wait = request.is_query ? raftcs_client_query_wait : raftcs_client_submit_wait;
    raftcs_event_t* event = nullptr;
    raftcs_call_options_t options;
    raftcs_status_t code = options_of(request, &options);
    if (code == RAFTCS_OK)
      code = wait(&client_, service_.c_str(), request.payload.data(), request.payload.size(),
                  &options, &event);
    if (code != RAFTCS_OK) return Reply::not_sent(refusal_of(code, request));
    return take(event);
  }

  Status submit(const Request& request, uint64_t tag, uint64_t* out_op_id) override {
    const auto post = request.is_query ? raftcs_client_query : raftcs_client_submit;
    raftcs_call_options_t options;
    if (const raftcs_status_t bad = options_of(request, &options)) return refusal_of(bad, request);
    return refusal_of(post(&client_, service_.c_str(), tag, request.payload.data(),
                           request.payload.size(), &options, out_op_id),
                      request);
  }

  Status watch(const Request& request) override {
    raftcs_call_options_t options;
    if (const raftcs_status_t bad = options_of(request, &options)) return refusal_of(bad, request);
    uint64_t number = 0;
    const raftcs_status_t code =
        raftcs_client_watch(&client_, service_.c_str(), request.payload.data(),
                            request.payload.size(), &options, &number);
    watch_ = number;
    return refusal_of(code, request);
  }

  Reply next(int64_t timeout_ms) override {
    raftcs_event_t* event = nullptr;
    const raftcs_status_t code =
        raftcs_client_watch_next_wait(&client_, watch_, timeout_ms, &event);
    return code == RAFTCS_OK ? take(event) : Reply::not_sent(refusal_of_step(code));
  }

  Status submit_next(uint64_t tag, int64_t timeout_ms, uint64_t* out_op_id) override {
    if (!client_.core->has_queue()) return refusal_of(RAFTCS_ERR_BAD_STATE, {});
    return refusal_of_step(raftcs_client_watch_next(&client_, watch_, tag, timeout_ms, out_op_id));
  }

  void unwatch() override {
    if (const uint64_t number = watch_.exchange(0)) raftcs_client_unwatch(&client_, number);
  }

 private:
  // It moves the text, because running out of memory here would lose the outcome.
  static Reply take(raftcs_event_t* event) {
    const std::unique_ptr<raftcs_event_t, void (*)(raftcs_event_t*)> owned(event,
                                                                           raftcs_event_destroy);
    std::string text = std::move(event->text);
    event->text.clear();
    Reply reply = Reply::from_event(*event);
    reply.status = Status(event->status, std::move(text));
    return reply;
  }

  raftcs_client client_;  // a share of its own, because the caller's handle may be destroyed first
  const std::string service_;
  std::atomic<uint64_t> watch_{0};  // no watch has the number 0
};

raftcs_status_t open_session(const raftcs_config& config, raftcs_client_t* client,
                             raftcs_error_t** out_error) {
  const int64_t timeout_ms = config.values.integer("client.request.timeout_ms");
  raftcs_status_t code = raftcs_client_open(client);
  if (code == RAFTCS_OK)
    code = raftcs_client_wait_connected(client, timeout_ms > 0 ? timeout_ms : -1);
  if (code == RAFTCS_OK) return code;
  return fail({code, "cannot open a session at " + config.values.text("client.endpoints") + ". " +
                         raftcs_status_text(code)},
              out_error);
}

}  // namespace

Reply Reply::from_event(const raftcs_event_t& event) {
  const bool has_code = event.status == RAFTCS_OK || event.status == RAFTCS_ERR_PLUGIN_FAILED;
  return {.status = Status(event.status, event.text),
          .outcome = event.outcome,
          .app_code = has_code ? event.app_code : 0,
          .is_retriable = raftcs_event_is_retriable(&event) != 0,
          .index = event.index,
          .data = event.data};
}

}  // namespace raftcs::capi

raftcs_status_t raftcs_connect(const char* endpoints, const raftcs_config_t* config,
                               raftcs_client_t** out_client, raftcs_error_t** out_error) {
  using raftcs::capi::fail;
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (out_client == nullptr)
      return fail({RAFTCS_ERR_INVALID_ARGUMENT, "out_client is NULL"}, out_error);
    raftcs_config settings;
    if (config != nullptr) {
      if (const raftcs_status_t bad = raftcs::capi::check_handle(config))
        return fail({bad, raftcs_status_text(bad)}, out_error);
      settings.values = config->values;
    }
    raftcs_status_t code = RAFTCS_OK;
    if (endpoints != nullptr)
      code = raftcs_config_set(&settings, "client.endpoints", endpoints, out_error);
    raftcs_client_t* made = nullptr;
    if (code == RAFTCS_OK) code = raftcs_client_create(&settings, nullptr, 0, &made, out_error);
    std::unique_ptr<raftcs_client_t, void (*)(raftcs_client_t*)> client(made, raftcs_disconnect);
    if (code == RAFTCS_OK) code = raftcs::capi::open_session(settings, made, out_error);
    if (code == RAFTCS_OK) *out_client = client.release();
    return code;
  });
}

void raftcs_disconnect(raftcs_client_t* client) {
  raftcs_client_close(client, 0);
  raftcs_client_destroy(client);
}

raftcs_call_t* raftcs_call_prepare(raftcs_client_t* client, const char* service,
                                   const char* method) {
  using Target = raftcs::Result<std::unique_ptr<raftcs::capi::CallTarget>>;
  return raftcs::capi::prepare_call(service, method, [&]() -> Target {
    if (const raftcs_status_t bad = raftcs::capi::check_handle(client)) return {bad, {}};
    if (service == nullptr) return {RAFTCS_ERR_INVALID_ARGUMENT, "the name of the service is NULL"};
    return {std::make_unique<raftcs::capi::ClientTarget>(*client, service)};
  });
}
