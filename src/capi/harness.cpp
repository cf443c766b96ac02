// harness.cpp: the functions of raftcs_harness.h, and prepared calls in a harness.
#include "tables/harness.hpp"

#include <atomic>

#include "base/sha256.hpp"
#include "capi/call.hpp"
#include "capi/declared_calls.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/plugin_files.hpp"
#include "client/watch.hpp"
#include "config/settings.hpp"
#include "raftcs_harness.h"
#include "server/table_workers/loaded_code.hpp"
#include "sys/clock.hpp"

struct raftcs_harness : raftcs::capi::Handle<0x736e726168736372> {  // "rcsharns"
  explicit raftcs_harness(std::unique_ptr<raftcs::store::Store> tables)
      : service(std::move(tables), raftcs::sys::wall_now_ns() / raftcs::kNsPerMs) {}

  struct CallOptions {
    std::string declaration;
    bool repeats = false;
  };

  raftcs::tables::Harness service;
  CallOptions next_call;
  raftcs::capi::DeclaredCalls declared{UINT32_MAX};
  uint64_t calls = 0;
  raftcs::Bytes lent;  // the latest reply or push
  std::atomic<bool> is_in_use{false};
  // Prepared calls may outlive the harness.
  const std::shared_ptr<raftcs_harness*> self = std::make_shared<raftcs_harness*>(this);
};

namespace {

template <class Body>
raftcs_status_t with_harness(raftcs_harness_t* harness, raftcs_error_t** out_error,
                             const Body& body) {
  using raftcs::capi::fail;
  using raftcs::capi::guard;
  if (const raftcs_status_t bad = raftcs::capi::check_handle(harness)) return bad;
  if (harness->is_in_use.exchange(true))
    return guard([&] {
      return fail({RAFTCS_ERR_BAD_STATE,
                   "the harness is running a method; use it from one thread, outside methods"},
                  out_error);
    });
  const raftcs_status_t status = guard([&] { return fail(body(harness->service), out_error); });
  harness->is_in_use = false;
  return status;
}

raftcs::Status deploy_type(raftcs::tables::Harness& service, const raftcs_sm_type_t& type) {
  const std::string file = raftcs::capi::plugin_file_of(&type);
  if (file.empty() || (type.flags & RAFTCS_SM_TABLES) == 0) return service.deploy(type);
  raftcs::server::WorkerSetup setup;
  setup.type = type.id;
  setup.start_timeout_ns = 60 * raftcs::kNsPerSecond;
  setup.is_cancelled = std::make_shared<std::atomic<bool>>(false);
  setup.log_output = [](const std::string&) {};
  RCS_ASSIGN(code, raftcs::server::load_code_file(setup, file, 0));
  return service.deploy(std::move(code));
}

// One call or step of a watch, adapted to the deployed code as a client adapts it.
class HarnessCall final : public raftcs::capi::DeclaredCalls::Sender {
 public:
  using Call = raftcs::capi::DeclaredCalls::Call;

  HarnessCall(raftcs_harness& harness, uint64_t* watch_state)
      : harness_(harness),
        options_(std::exchange(harness.next_call, {})),
        watch_state_(watch_state) {}

  // Lends the reply.
  raftcs::Status run(Call::Kind kind, raftcs::Bytes payload, int32_t* out_app_code) {
    request_.kind = kind;
    request_.op_id = ++harness_.calls;
    request_.payload = std::move(payload);
    if (watch_state_ != nullptr) request_.watch = std::make_shared<raftcs::client::Watch>(0, 0);
    const char* text = raftcs::capi::DeclaredCalls::if_adaptable(options_.declaration.c_str());
    harness_.declared.begin(&request_, {.text = text, .is_blocking = true});
    raftcs::client::Event reply = answer();
    while (!harness_.declared.finish(&reply, *this)) reply = answer();
    if (reply.status != RAFTCS_OK) return {reply.status, reply.text};
    harness_.lent = std::move(reply.data);
    *out_app_code = reply.app_code;
    return raftcs::Status::ok();
  }

 private:
  bool send(const Call& further) override {
    request_ = further;
    watch_state_ = nullptr;
    return true;
  }
  void discard(const raftcs::client::Event&) override {}

  raftcs::client::Event answer() {
    using Kind = raftcs::tables::Call::Kind;
    const bool is_query = request_.kind == Call::Kind::query;
    auto result =
        watch_state_ != nullptr
            ? harness_.service.watch_next(request_.payload, watch_state_, options_.repeats)
            : harness_.service.call(is_query ? Kind::query : Kind::command, request_.payload);
    raftcs::client::Event reply;
    reply.kind =
        is_query ? raftcs::client::EventKind::query_reply : raftcs::client::EventKind::reply;
    reply.op_id = request_.op_id;
    if (result) {
      reply.app_code = result->app_code;
      reply.data = std::move(result->reply);
    } else {
      reply.status = result.status().code();
      reply.text = result.status().text();
    }
    return reply;
  }

  raftcs_harness& harness_;
  const raftcs_harness::CallOptions options_;
  uint64_t* watch_state_;
  Call request_;
};

class HarnessTarget final : public raftcs::capi::CallTarget {
 public:
  using Reply = raftcs::capi::Reply;
  using Request = raftcs::capi::Request;

  explicit HarnessTarget(const raftcs_harness& harness) : harness_(harness.self) {}

  Reply invoke(const Request& request) override {
    if (const raftcs::Status valid = check_options(request); !valid.is_ok())
      return Reply::not_sent(valid);
    return run(raftcs_harness_call, request.is_query ? 1u : 0u, request.payload,
               request.declaration, 0);
  }

  raftcs::Status submit(const Request&, uint64_t, uint64_t*) override {
    return {RAFTCS_ERR_UNSUPPORTED, "a harness has no events; use raftcs_call_invoke"};
  }

  raftcs::Status watch(const Request& request) override {
    RCS_TRY(check_options(request));
    watched_ = request.payload;
    watch_declaration_ = request.declaration != nullptr ? request.declaration : "";
    watch_flags_ = request.options != nullptr ? request.options->flags & RAFTCS_CALL_REPEAT : 0;
    watch_state_ = 0;
    is_watching_ = true;
    return raftcs::Status::ok();
  }

  Reply next(int64_t) override {
    if (!is_watching_) return Reply::not_sent(raftcs::capi::watch_has_ended());
    return run(raftcs_harness_watch_next, &watch_state_, watched_, watch_declaration_.c_str(),
               watch_flags_);
  }

  raftcs::Status submit_next(uint64_t, int64_t, uint64_t*) override {
    return {RAFTCS_ERR_UNSUPPORTED, "a harness has no events; use raftcs_call_next"};
  }

  void unwatch() override { is_watching_ = false; }

 private:
  static raftcs::Status check_options(const Request& request) {
    if (request.options == nullptr || request.options->name == nullptr) return raftcs::Status::ok();
    return {RAFTCS_ERR_UNSUPPORTED, "a harness has no idempotency keys; test them with a cluster"};
  }

  // The two functions that run a method differ only in their second parameter.
  template <class Function, class Second>
  Reply run(Function function, Second second, std::string_view payload, const char* declaration,
            uint32_t flags) {
    const std::shared_ptr<raftcs_harness*> harness = harness_.lock();
    if (!harness) return Reply::not_sent({RAFTCS_ERR_CLOSED, "the harness is closed"});
    raftcs_harness_set_call_options(*harness, declaration,
                                    flags);  // it fails only as the call does
    Reply reply{.outcome = RAFTCS_OUTCOME_APPLIED};
    const void* data = nullptr;
    size_t len = 0;
    raftcs_error_t* error = nullptr;
    const raftcs_status_t code = function(*harness, second, payload.data(), payload.size(),
                                          &reply.app_code, &data, &len, &error);
    const std::unique_ptr<raftcs_error> owned(error);
    if (code != RAFTCS_OK) return Reply::not_sent({code, owned ? owned->status.text() : ""});
    reply.data = (*harness)->lent;
    return reply;
  }

  const std::weak_ptr<raftcs_harness*> harness_;
  std::string watched_, watch_declaration_;
  uint32_t watch_flags_ = 0;
  uint64_t watch_state_ = 0;
  std::atomic<bool> is_watching_{false};
};

}  // namespace

raftcs_call_t* raftcs_call_prepare_in_harness(raftcs_harness_t* harness, const char* method) {
  using Target = raftcs::Result<std::unique_ptr<raftcs::capi::CallTarget>>;
  return raftcs::capi::prepare_call(nullptr, method, [harness]() -> Target {
    if (const raftcs_status_t bad = raftcs::capi::check_handle(harness)) return {bad, {}};
    return {std::make_unique<HarnessTarget>(*harness)};
  });
}

raftcs_status_t raftcs_harness_open(const raftcs_sm_type_t* type, raftcs_harness_t** out_harness,
                                    raftcs_error_t** out_error) {
  return raftcs::capi::guard([&]() -> raftcs_status_t {
    if (out_harness == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_harness = nullptr;
    auto tables = raftcs::store::Store::create();
    if (!tables) return raftcs::capi::fail(tables.status(), out_error);
    auto harness = std::make_unique<raftcs_harness>(std::move(*tables));
    const raftcs_status_t status = raftcs_harness_deploy(harness.get(), type, out_error);
    if (status == RAFTCS_OK) *out_harness = harness.release();
    return status;
  });
}

void raftcs_harness_close(raftcs_harness_t* harness) {
  if (raftcs::capi::is_handle(harness) && !harness->is_in_use) delete harness;
}

raftcs_status_t raftcs_harness_deploy(raftcs_harness_t* harness, const raftcs_sm_type_t* type,
                                      raftcs_error_t** out_error) {
  if (type == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
  return with_harness(harness, out_error,
                      [&](auto& service) { return deploy_type(service, *type); });
}

raftcs_status_t raftcs_harness_set_time(raftcs_harness_t* harness, int64_t wall_ms,
                                        raftcs_error_t** out_error) {
  return with_harness(harness, out_error, [&](auto& service) { return service.set_time(wall_ms); });
}

raftcs_status_t raftcs_harness_set_call_options(raftcs_harness_t* harness, const char* declaration,
                                                uint32_t flags) {
  if ((flags & ~RAFTCS_CALL_REPEAT) != 0) return RAFTCS_ERR_UNSUPPORTED;
  return with_harness(harness, nullptr, [&](auto&) {
    harness->next_call = {declaration != nullptr ? declaration : "", flags != 0};
    return raftcs::Status::ok();
  });
}

raftcs_status_t raftcs_harness_use_session(raftcs_harness_t* harness, uint64_t session,
                                           const char* caller, raftcs_error_t** out_error) {
  return with_harness(harness, out_error, [&](auto& service) -> raftcs::Status {
    if (session == 0) return {RAFTCS_ERR_INVALID_ARGUMENT, "a session is a number above 0"};
    service.use_session(raftcs::SessionNum(session), caller != nullptr ? caller : "");
    return raftcs::Status::ok();
  });
}

raftcs_status_t raftcs_harness_use_user(raftcs_harness_t* harness, const char* user,
                                        raftcs_error_t** out_error) {
  return with_harness(harness, out_error,
                      [&](auto& service) { return service.use_user(user != nullptr ? user : ""); });
}

raftcs_status_t raftcs_harness_use_capabilities(raftcs_harness_t* harness, const char* capabilities,
                                                raftcs_error_t** out_error) {
  return with_harness(harness, out_error, [&](auto& service) -> raftcs::Status {
    const std::string text = capabilities != nullptr ? capabilities : "";
    if (text.empty()) return service.use_capabilities({});
    RCS_TRY(raftcs::config::Config().set("client.capabilities", text));
    RCS_ASSIGN(pairs, raftcs::config::parse_pairs(text));
    return service.use_capabilities(std::move(pairs));
  });
}

raftcs_status_t raftcs_harness_end_session(raftcs_harness_t* harness, uint64_t session,
                                           raftcs_error_t** out_error) {
  return with_harness(harness, out_error, [&](auto& service) {
    return service.end_session(raftcs::SessionNum(session));
  });
}

raftcs_status_t raftcs_harness_call(raftcs_harness_t* harness, uint32_t is_query, const void* call,
                                    size_t call_len, int32_t* out_app_code, const void** out_reply,
                                    size_t* out_reply_len, raftcs_error_t** out_error) {
  if (!call || !out_app_code || !out_reply || !out_reply_len) return RAFTCS_ERR_INVALID_ARGUMENT;
  return with_harness(harness, out_error, [&](raftcs::tables::Harness&) -> raftcs::Status {
    using Kind = HarnessCall::Call::Kind;
    RCS_TRY(HarnessCall(*harness, nullptr)
                .run(is_query != 0 ? Kind::query : Kind::submit,
                     raftcs::Bytes::copy(call, call_len), out_app_code));
    *out_reply = harness->lent.data();
    *out_reply_len = harness->lent.size();
    return raftcs::Status::ok();
  });
}

raftcs_status_t raftcs_harness_watch_next(raftcs_harness_t* harness, uint64_t* state,
                                          const void* call, size_t call_len, int32_t* out_app_code,
                                          const void** out_reply, size_t* out_reply_len,
                                          raftcs_error_t** out_error) {
  if (!state || !call || !out_app_code || !out_reply || !out_reply_len)
    return RAFTCS_ERR_INVALID_ARGUMENT;
  return with_harness(harness, out_error, [&](raftcs::tables::Harness&) -> raftcs::Status {
    RCS_TRY(HarnessCall(*harness, state)
                .run(HarnessCall::Call::Kind::query, raftcs::Bytes::copy(call, call_len),
                     out_app_code));
    *out_reply = harness->lent.data();
    *out_reply_len = harness->lent.size();
    return raftcs::Status::ok();
  });
}

raftcs_status_t raftcs_harness_advance(raftcs_harness_t* harness, int64_t ms,
                                       raftcs_error_t** out_error) {
  return with_harness(harness, out_error, [&](auto& service) { return service.advance(ms); });
}

raftcs_status_t raftcs_harness_next_message(raftcs_harness_t* harness, uint32_t* out_is_failure,
                                            const char** out_text, size_t* out_len) {
  if (!out_is_failure || !out_text || !out_len) return RAFTCS_ERR_INVALID_ARGUMENT;
  return with_harness(harness, nullptr, [&](auto& service) -> raftcs::Status {
    auto message = service.next_message();
    if (!message) return {RAFTCS_ERR_NOT_FOUND, {}};
    harness->lent = std::move(message->text);
    *out_is_failure = message->is_failure ? 1 : 0;
    *out_text = harness->lent.view().data();
    *out_len = harness->lent.size();
    return raftcs::Status::ok();
  });
}

const char* raftcs_harness_hazard(raftcs_harness_t* harness, size_t number) {
  const char* text = nullptr;
  with_harness(harness, nullptr, [&](auto& service) {
    if (number < service.hazards().size()) text = service.hazards()[number].c_str();
    return raftcs::Status::ok();
  });
  return text;
}

raftcs_status_t raftcs_deployment_digest(const void* data, size_t len, char* out_digest) {
  if ((!data && len != 0) || !out_digest) return RAFTCS_ERR_INVALID_ARGUMENT;
  try {
    const std::string digest = raftcs::sha256_hex({static_cast<const char*>(data), len});
    std::copy_n(digest.c_str(), RAFTCS_DEPLOYMENT_DIGEST_SIZE, out_digest);
    return RAFTCS_OK;
  } catch (const std::bad_alloc&) {
    return RAFTCS_ERR_NO_MEMORY;
  }
}

raftcs_status_t raftcs_harness_next_push(raftcs_harness_t* harness, uint64_t* out_session,
                                         const void** out_data, size_t* out_len) {
  if (!out_session || !out_data || !out_len) return RAFTCS_ERR_INVALID_ARGUMENT;
  return with_harness(harness, nullptr, [&](auto& service) -> raftcs::Status {
    auto push = service.next_push();
    if (!push) return {RAFTCS_ERR_NOT_FOUND, {}};
    harness->lent = std::move(push->payload);
    *out_session = push->session.value;
    *out_data = harness->lent.data();
    *out_len = harness->lent.size();
    return raftcs::Status::ok();
  });
}
