// client.cpp: the exported functions of clients: arguments checked, then the core.
#include <chrono>
#include <new>
#include <thread>

#include "base/sha256.hpp"
#include "capi/call_options.hpp"
#include "capi/client_core.hpp"
#include "capi/client_settings.hpp"
#include "capi/config.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/io_threads.hpp"
#include "capi/lock_claim.hpp"
#include "client/token.hpp"
#include "config/paths.hpp"
#include "rsm/hash.hpp"
#include "sys/clock.hpp"
#include "tables/types/user_name.hpp"
#include "wire/call_user.hpp"
#include "wire/command_name.hpp"
#include "wire/comparable.hpp"
#include "wire/named_call.hpp"

namespace raftcs::capi {
namespace {

constexpr size_t kNameBytesMax = 255;
constexpr uint64_t kFrameOverheadBytes = 16 << 10;  // of a frame around its payload

bool is_name(const char* s) {
  if (!s || !*s || strchr(s, wire::kNameMark)) return false;
  return strnlen(s, kNameBytesMax + 1) <= kNameBytesMax;
}

// Bindings append "/2", "/3" and so on to the idempotency key of a call that takes several
// commands. Such endings do not count towards the limit, or the call would fail halfway.
bool is_command_name(const raftcs_call_options_t& o) {
  std::string_view key = o.name;
  while (key.size() > wire::kCommandNameBytesMax) {
    const size_t slash = key.find_last_not_of("0123456789");
    if (slash >= key.size() - 1 || key[slash] != '/') return false;
    key = key.substr(0, slash);
  }
  return !key.empty() && (o.same || o.same_len == 0);
}

// A retry may come from a later release, so this must never change.
std::string key_within_limit(std::string_view key) {
  return key.size() <= wire::kCommandNameBytesMax ? std::string(key) : sha256_hex(key);
}

// Programs of all releases give the same for the same. 0: the servers hash the payload themselves.
uint64_t hash_of_same(const raftcs_call_options_t& o, const Bytes& payload) {
  if (o.same != nullptr) {
    const uint64_t hash = client::command_digest("", Bytes::borrow(o.same, o.same_len));
    return hash != 0 ? hash : 1;
  }
  // A retry may come from a client that sends no names of arguments.
  const std::optional<Bytes> unnamed = wire::without_argument_names(payload);
  const std::optional<std::string> said = wire::comparable(unnamed ? *unnamed : payload);
  if (said) return rsm::hash64(0, said->data(), said->size());
  return unnamed ? rsm::hash64(0, unnamed->data(), unnamed->size()) : 0;
}

// Everything but the ids, checked. The payload is still the caller's.
raftcs_status_t check_call(ClientCore& core, Call::Kind kind, const char* name, uint64_t tag,
                           const void* data, size_t len, const raftcs_call_options_t* options,
                           uint32_t known_flags, Call* out, Declared* declared) {
  raftcs_call_options_t o;
  if (auto bad = read_options(options, kind == Call::Kind::query, known_flags, &o)) return bad;
  if (!is_name(name) || (!data && len > 0)) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (len > core.limits().payload_bytes_max) return RAFTCS_ERR_TOO_LARGE;
  *declared = {DeclaredCalls::if_adaptable(o.declaration), (o.flags & RAFTCS_CALL_BLOCKING) != 0};
  out->kind = kind;
  out->tag = tag;
  out->service = name;
  out->payload = Bytes::borrow(data, len);
  if (DeclaredCalls::describes_commands(out->payload.view(), o.declaration))
    out->routing = client::Routing::to_leader;
  if (o.user != nullptr) {
    if (kind == Call::Kind::admin || !tables::check_user_name(o.user).is_ok())
      return RAFTCS_ERR_INVALID_ARGUMENT;
    out->service = wire::join_user(name, o.user);
  }
  if (o.name != nullptr) {
    if (kind != Call::Kind::submit || !is_command_name(o)) return RAFTCS_ERR_INVALID_ARGUMENT;
    out->service =
        wire::join_name(out->service, hash_of_same(o, out->payload), key_within_limit(o.name));
  }
  if (o.consistency == RAFTCS_STALE) out->consistency = wire::Consistency::stale;
  if (o.consistency == RAFTCS_OWN_WRITES) out->consistency = wire::Consistency::own_writes;
  out->max_age_ms = static_cast<uint64_t>(o.max_age_ms);
  out->min_index = Index(o.min_index);
  int64_t timeout_ms = o.timeout_ms != 0 ? o.timeout_ms : core.limits().timeout_ms;
  if (timeout_ms > 0) {
    out->deadline = sys::mono_in_ms(timeout_ms);
  }
  return RAFTCS_OK;
}

raftcs_status_t make_call(ClientCore& core, Call::Kind kind, const char* name, uint64_t tag,
                          const void* data, size_t len, const raftcs_call_options_t* options,
                          Call* out, Declared* declared) {
  const uint32_t flags = kind == Call::Kind::submit ? RAFTCS_CALL_BLOCKING : 0;
  if (auto bad = check_call(core, kind, name, tag, data, len, options, flags, out, declared))
    return bad;
  out->payload = core.copy(data, len);
  return RAFTCS_OK;
}

raftcs_status_t call(raftcs_client_t* client, Call::Kind kind, const char* service, uint64_t tag,
                     const void* data, size_t len, const raftcs_call_options_t* options,
                     uint64_t* out_op_id, bool attends = false) noexcept {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (!client->core->has_queue()) return RAFTCS_ERR_BAD_STATE;
    Call op;
    Declared declared;
    if (auto bad =
            make_call(*client->core, kind, service, tag, data, len, options, &op, &declared)) {
      return bad;
    }
    if (kind == Call::Kind::submit) LockClaim::note_command(*client, service, op.payload.view());
    if (!attends || in_callback)
      return client->core->post(*client->runtime, std::move(op), out_op_id, declared);
    // Another thread may destroy the client meanwhile.
    const auto runtime = client->runtime;
    const auto core = client->core;
    return core->post(*runtime, std::move(op), out_op_id, declared, true);
  });
}

raftcs_status_t call_wait(raftcs_client_t* client, Call::Kind kind, const char* service,
                          const void* data, size_t len, const raftcs_call_options_t* options,
                          raftcs_event_t** out_event) noexcept {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (in_callback) return RAFTCS_ERR_WRONG_THREAD;
    if (!out_event) return RAFTCS_ERR_INVALID_ARGUMENT;
    const bool is_query = kind == Call::Kind::query;
    const uint32_t flags = is_query ? RAFTCS_CALL_ON_CALLER : RAFTCS_CALL_BLOCKING;
    Call op;
    Declared declared;
    if (auto bad = check_call(*client->core, kind, service, 0, data, len, options, flags, &op,
                              &declared)) {
      return bad;
    }
    if (kind == Call::Kind::submit) LockClaim::note_command(*client, service, op.payload.view());
    auto core = client->core;  // another thread may destroy the handle while this one waits
    auto runtime = client->runtime;
    if (auto event = is_query ? core->query_here(*runtime, op, declared) : nullptr) {
      *out_event = event.release();
      return RAFTCS_OK;
    }
    if (is_query && options != nullptr && options->flags != 0) return RAFTCS_ERR_UNSUPPORTED;
    op.payload = core->copy(data, len);
    return core->post_and_wait(*runtime, std::move(op), out_event, declared);
  });
}

raftcs_status_t make_admin(raftcs_client_t* client, const char* endpoint, uint64_t tag,
                           const char* verb, const char* args_json,
                           const raftcs_call_options_t* options, Call* out) {
  const char* args = args_json ? args_json : "{}";
  if (endpoint) out->endpoint = config::full_address(endpoint);
  if (endpoint && !config::check_endpoint(out->endpoint, false)) return RAFTCS_ERR_INVALID_ARGUMENT;
  Declared unused;
  return make_call(*client->core, Call::Kind::admin, verb, tag, args, strlen(args), options, out,
                   &unused);
}

PushAcks push_acks(const config::Config& values, const client::SessionOptions& options) {
  if (values.text("client.push.ack") == "manual") return PushAcks::kManual;
  const bool is_queue_worker = std::ranges::any_of(
      options.capabilities, [](const auto& each) { return each.first == "queue.worker"; });
  return is_queue_worker ? PushAcks::kWhenGiven : PushAcks::kWhenFinished;
}

Status create(const raftcs_config& config, raftcs_queue_t* queue, uint64_t tag,
              raftcs_client_t** out_client) {
  config::Config values = config.values;
  RCS_TRY(config::make_client_paths_absolute(&values));
  RCS_ASSIGN(options, session_options(values));
  ClientLimits limits;
  limits.outstanding_max = static_cast<uint64_t>(values.integer("client.request.outstanding_max"));
  limits.payload_bytes_max =
      static_cast<uint64_t>(values.integer("limits.frame_bytes")) - kFrameOverheadBytes;
  limits.timeout_ms = values.integer("client.request.timeout_ms");
  auto handle = std::make_unique<raftcs_client>();
  RCS_ASSIGN(context, start_io_threads(values, 1));
  RCS_ASSIGN(runtime, client::Runtime::acquire(&ClientCore::deliver));
  handle->runtime = std::move(runtime);
  handle->settings = values;
  handle->use = options.use = std::make_shared<client::SessionUse>();
  options.own_writes = std::make_shared<client::OwnWrites>();
  if (options.renew_if_harmless) handle->replaceable_up_to = client::SessionUse::Level::commands;
  if (options.renew_on_expiry) handle->replaceable_up_to = client::SessionUse::Level::relied_on;
  handle->core =
      std::make_shared<ClientCore>(queue ? queue->queue : nullptr, tag, limits,
                                   push_acks(values, options), LocalReader::find(options));
  handle->core->bind(handle->runtime, handle->runtime->add(options, handle->core));
  *out_client = handle.release();
  return {};
}

raftcs_client_info_t public_info(const client::SessionInfo& i) {
  raftcs_client_info_t info{};
  info.state = static_cast<int32_t>(i.state);
  std::copy(i.session_id.bytes.begin(), i.session_id.bytes.end(), info.session_id);
  info.leader = i.leader.value;
  info.outstanding = i.outstanding;
  info.submitted = i.submitted;
  info.completed = i.completed;
  info.resent = i.resent;
  info.reconnects = i.reconnects;
  info.server_requests = i.pushes;
  info.rtt_us = i.rtt_us;
  info.rtt_smoothed_us = i.rtt_smoothed_us;
  info.latency_us = i.latency_us;
  info.session_timeout_ms = i.session_timeout_ms;
  info.attempts = i.attempts;
  info.late_replies = i.late_replies;
  info.busy = i.busy;
  info.sessions_lost = i.sessions_lost;
  info.malformed_frames = i.malformed_frames;
  info.trouble = i.trouble;
  return info;
}

}  // namespace

raftcs_status_t check_query(ClientCore& core, const char* service, const void* query, size_t len,
                            const raftcs_call_options_t* options, Call* out, Declared* declared) {
  return check_call(core, Call::Kind::query, service, 0, query, len, options, RAFTCS_CALL_REPEAT,
                    out, declared);
}

raftcs_status_t copy_settings(const raftcs_client_t* client, raftcs_config_t** out_config) {
  if (const auto bad = check_handle(client)) return bad;
  auto config = std::make_unique<raftcs_config>();
  config->values = client->settings;
  *out_config = config.release();
  return RAFTCS_OK;
}

}  // namespace raftcs::capi

using raftcs::Bytes;
using raftcs::capi::call;
using raftcs::capi::call_wait;
using raftcs::capi::check_handle;
using raftcs::capi::guard;
using raftcs::capi::in_callback;
using CallKind = raftcs::capi::Call::Kind;

raftcs_status_t raftcs_client_create(const raftcs_config_t* config, raftcs_queue_t* queue,
                                     uint64_t tag, raftcs_client_t** out_client,
                                     raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (queue) {
      if (auto bad = check_handle(queue)) return bad;
    }
    if (!out_client) return RAFTCS_ERR_INVALID_ARGUMENT;
    return raftcs::capi::fail(raftcs::capi::create(*config, queue, tag, out_client), out_error);
  });
}

raftcs_status_t raftcs_client_open(raftcs_client_t* client) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    return client->core->open(*client->runtime);
  });
}

raftcs_status_t raftcs_client_resume(raftcs_client_t* client, const void* token, size_t token_len) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (!token) return RAFTCS_ERR_INVALID_ARGUMENT;
    return client->core->resume(*client->runtime, Bytes::copy(token, token_len));
  });
}

raftcs_status_t raftcs_client_wait_connected(raftcs_client_t* client, int64_t timeout_ms) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = client->core;
    auto runtime = client->runtime;
    return core->wait_connected(*runtime, timeout_ms);
  });
}

raftcs_status_t raftcs_client_submit(raftcs_client_t* client, const char* service, uint64_t tag,
                                     const void* command, size_t len,
                                     const raftcs_call_options_t* options, uint64_t* out_op_id) {
  return call(client, CallKind::submit, service, tag, command, len, options, out_op_id);
}

raftcs_status_t raftcs_client_query(raftcs_client_t* client, const char* service, uint64_t tag,
                                    const void* query, size_t len,
                                    const raftcs_call_options_t* options, uint64_t* out_op_id) {
  return call(client, CallKind::query, service, tag, query, len, options, out_op_id);
}

raftcs_status_t raftcs_client_query_attended(raftcs_client_t* client, const char* service,
                                             uint64_t tag, const void* query, size_t len,
                                             const raftcs_call_options_t* options,
                                             uint64_t* out_op_id) {
  return call(client, CallKind::query, service, tag, query, len, options, out_op_id, true);
}

raftcs_status_t raftcs_client_submit_wait(raftcs_client_t* client, const char* service,
                                          const void* command, size_t len,
                                          const raftcs_call_options_t* options,
                                          raftcs_event_t** out_event) {
  return call_wait(client, CallKind::submit, service, command, len, options, out_event);
}

raftcs_status_t raftcs_client_query_wait(raftcs_client_t* client, const char* service,
                                         const void* query, size_t len,
                                         const raftcs_call_options_t* options,
                                         raftcs_event_t** out_event) {
  return call_wait(client, CallKind::query, service, query, len, options, out_event);
}

raftcs_status_t raftcs_client_cancel(raftcs_client_t* client, uint64_t op_id) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    bool found = client->core->cancel(*client->runtime, op_id);
    return found ? RAFTCS_OK : RAFTCS_ERR_NOT_FOUND;
  });
}

raftcs_status_t raftcs_client_ack(raftcs_client_t* client, uint64_t id) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    return client->core->ack(*client->runtime, id);
  });
}

raftcs_status_t raftcs_client_set_current_push(raftcs_client_t* client, uint64_t id) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    client->core->set_current_push(raftcs::PushId(id));
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_client_hold_push(raftcs_client_t* client, uint64_t id, int32_t is_held) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    const raftcs::PushId push(id);
    is_held != 0 ? client->core->hold_push(push) : client->core->release_push(push);
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_client_admin(raftcs_client_t* client, const char* endpoint, uint64_t tag,
                                    const char* verb, const char* args_json,
                                    const raftcs_call_options_t* options, uint64_t* out_op_id) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (!client->core->has_queue()) return RAFTCS_ERR_BAD_STATE;
    raftcs::capi::Call op;
    if (auto bad = raftcs::capi::make_admin(client, endpoint, tag, verb, args_json, options, &op)) {
      return bad;
    }
    return client->core->post(*client->runtime, std::move(op), out_op_id);
  });
}

raftcs_status_t raftcs_client_admin_wait(raftcs_client_t* client, const char* endpoint,
                                         const char* verb, const char* args_json,
                                         const raftcs_call_options_t* options,
                                         raftcs_event_t** out_event) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (in_callback) return RAFTCS_ERR_WRONG_THREAD;
    if (!out_event) return RAFTCS_ERR_INVALID_ARGUMENT;
    raftcs::capi::Call op;
    if (auto bad = raftcs::capi::make_admin(client, endpoint, 0, verb, args_json, options, &op)) {
      return bad;
    }
    auto core = client->core;
    auto runtime = client->runtime;
    return core->post_and_wait(*runtime, std::move(op), out_event);
  });
}

raftcs_status_t raftcs_client_info(raftcs_client_t* client, raftcs_client_info_t* out_info) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    auto info = raftcs::capi::public_info(client->core->info(*client->runtime));
    return raftcs::capi::write_struct(info, raftcs::capi::kClientInfoFirst, out_info);
  });
}

int32_t raftcs_client_is_replaceable(const raftcs_client_t* client) {
  return raftcs::capi::is_handle(client) && client->use->level() <= client->replaceable_up_to;
}

raftcs_status_t raftcs_client_export_session(raftcs_client_t* client, void* out, size_t cap,
                                             size_t* out_len) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    if (!out_len || (!out && cap > 0)) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto token = client->core->export_session(*client->runtime);
    if (!token) return token.status().code();
    *out_len = token->size();
    if (!out) return RAFTCS_OK;
    if (cap < token->size()) return RAFTCS_ERR_TOO_LARGE;
    std::copy(token->begin(), token->end(), static_cast<uint8_t*>(out));
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_client_close(raftcs_client_t* client, int32_t keep_session) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(client)) return bad;
    client->core->close(*client->runtime, keep_session != 0);
    return RAFTCS_OK;
  });
}

void raftcs_client_destroy(raftcs_client_t* client) {
  raftcs::capi::guard_void([&] {
    if (!raftcs::capi::is_handle(client)) return;
    if (client->pid != raftcs::sys::process_id()) {  // the thread and the locks are the parent's
      client->magic = raftcs::capi::kDeadMagic;
      return;
    }
    while (true) {
      try {
        client->core->close(*client->runtime, true);
        break;
      } catch (const std::bad_alloc&) {  // who may wait does so for memory
        if (in_callback) throw;
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      }
    }
    if (in_callback) {
      client->core->forget_when_closed(client->runtime);
    } else {
      client->core->wait_closed();
      client->runtime->forget(client->core->session());
    }
    delete client;
  });
}
