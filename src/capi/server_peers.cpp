// server_peers.cpp: see server_peers.hpp.
#include "capi/server_peers.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/queue.hpp"
#include "config/paths.hpp"
#include "net/context.hpp"
#include "server/lanes/worker.hpp"
#include "server/members/self_join.hpp"
#include "server/start/security.hpp"
#include "sys/clock.hpp"

namespace raftcs::capi {
namespace {

constexpr size_t kForwardedMax = 16;  // calls in flight; each has a thread
constexpr int64_t kStopPollMs = 50;
constexpr int64_t kJoinCallTimeoutMs = 10'000;
constexpr std::chrono::milliseconds kJoinPause{100};

// BAD_STATE: the learner has not caught up yet, or the leader changed.
bool join_may_retry(raftcs_status_t status) {
  return raftcs_status_is_retriable(status) != 0 || status == RAFTCS_ERR_BAD_STATE ||
         status == RAFTCS_ERR_CLOSED;
}

}  // namespace

Result<config::Config> local_client_settings(config::Config settings,
                                             const server::Options& options,
                                             const std::string& address) {
  RCS_ASSIGN(context, net::Context::get());
  context->local_routes().enable(address);
  std::string endpoints = address;
  for (const std::string& contact : options.join) endpoints += "," + contact;
  for (const server::ClusterMember& member : options.cluster)
    if (member.id != options.id) endpoints += "," + member.client_address;
  RCS_TRY(settings.set("client.endpoints", endpoints));
  RCS_ASSIGN(security, server::read_security(options));
  if (security.to_peers == nullptr) return settings;
  if (settings.text("security.key").empty())
    RCS_TRY(settings.set("security.key", options.security.key));
  std::string keys = security.to_peers->own.public_key.text();
  for (const CurveKey& key : security.to_peers->servers)
    if (key != security.to_peers->own.public_key) keys += "," + key.text();
  // The client reads these files again when a member has a new key.
  if (!options.security.server_keys.empty()) keys += "," + options.security.server_keys;
  RCS_TRY(settings.set("security.server_keys", keys));
  RCS_TRY(settings.set("security.stage", options.security.allows_keyless ? "prepare" : "done"));
  RCS_TRY(config::make_client_paths_absolute(&settings));
  return settings;
}

// A client without a session.
class LeaderCalls::Connection {
 public:
  explicit Connection(const LeaderCalls& owner) : owner_(owner) {}
  ~Connection() { raftcs_client_destroy(client_); }

  Status open() {
    RCS_ASSIGN(settings, owner_.settings_());
    raftcs_config config;
    config.values = std::move(settings);
    queue_.queue = std::make_shared<Queue>();
    raftcs_error_t* error = nullptr;
    const raftcs_status_t status = raftcs_client_create(&config, &queue_, 0, &client_, &error);
    const std::unique_ptr<raftcs_error> owned(error);
    return owned ? owned->status : Status(status, raftcs_status_text(status));
  }

  // timeout_ms 0: client.request.timeout_ms.
  Result<EventPtr> call(const std::string& verb, const std::string& args_json, int64_t timeout_ms) {
    raftcs_call_options_t options{};
    options.struct_size = sizeof options;
    options.timeout_ms = timeout_ms;
    if (const raftcs_status_t bad = raftcs_client_admin(client_, nullptr, 0, verb.c_str(),
                                                        args_json.c_str(), &options, nullptr))
      return {bad, raftcs_status_text(bad)};
    while (!owner_.stopped_) {
      raftcs_event* taken = nullptr;
      queue_.queue->take(kStopPollMs, &taken, 1);
      EventPtr event(taken);
      if (!event || event->kind != RAFTCS_EVENT_ADMIN_REPLY) continue;
      if (event->status == RAFTCS_OK || !owner_.stopped_) return event;
    }
    return {RAFTCS_ERR_CLOSED, "the server stopped before the leader answered"};
  }

  Result<std::string> ask(const std::string& verb, const std::string& args_json, Mono deadline) {
    const int64_t left_ms = (deadline - sys::mono_now()) / kNsPerMs;
    RCS_ASSIGN(reply, call(verb, args_json, std::clamp<int64_t>(left_ms, 1, kJoinCallTimeoutMs)));
    if (reply->status != RAFTCS_OK) return {reply->status, reply->text};
    return reply->data.str();
  }

  // OK: the join is complete. BUSY: it needs another step.
  Status join_step(const std::string& own_status, bool wants_vote, Mono deadline) {
    using Kind = server::JoinStep::Kind;
    RCS_ASSIGN(members, ask("members", "{}", deadline));
    RCS_ASSIGN(step, server::next_join_step(own_status, members, wants_vote));
    if (step.kind == Kind::done) return {};
    if (step.kind == Kind::wait) return {RAFTCS_ERR_BUSY, step.text};
    Status changed = ask("member_change", step.text, deadline).status();
    if (changed.is_ok()) return {RAFTCS_ERR_BUSY, "the membership change is not confirmed yet"};
    // An earlier attempt may have made this change meanwhile. Otherwise the conflict repeats.
    if (changed.code() == RAFTCS_ERR_ALREADY_EXISTS &&
        std::exchange(conflicting_change_, step.text) != step.text)
      return {RAFTCS_ERR_BUSY, changed.text()};
    return changed;
  }

 private:
  const LeaderCalls& owner_;
  raftcs_queue queue_;
  raftcs_client_t* client_ = nullptr;
  std::string conflicting_change_;
};

// A client per call: it sees reloaded keys, and an idle server keeps no client thread.
Result<EventPtr> LeaderCalls::call_once(const std::string& verb, const std::string& args_json) {
  Connection connection(*this);
  RCS_TRY(connection.open());
  return connection.call(verb, args_json, 0);
}

void LeaderCalls::forward(const std::string& verb, const std::string& args_json, const Done& done) {
  const raftcs_status_t status = guard([&]() -> raftcs_status_t {
    const std::lock_guard hold(mutex_);
    forwarded_.remove_if([](const std::future<void>& call) {
      return !call.valid() || call.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    if (forwarded_.size() >= kForwardedMax) return RAFTCS_ERR_BUSY;
    std::future<void>& slot = forwarded_.emplace_back();
    slot = std::async(std::launch::async, [this, verb, args_json, done] {
      server::prepare_thread("rcs-forward");
      in_callback = false;  // no state machine runs here, so it may wait for its client to close
      const raftcs_status_t thrown = guard([&]() -> raftcs_status_t {
        done(call_once(verb, args_json));
        return RAFTCS_OK;
      });
      if (thrown != RAFTCS_OK) done({RAFTCS_ERR_INTERNAL, "out of memory"});  // outcome unknown
    });
    return RAFTCS_OK;
  });
  if (status != RAFTCS_OK) done({status, "cannot forward another call to the leader: retry later"});
}

Status LeaderCalls::join(const std::function<Result<std::string>()>& own_status, bool wants_vote,
                         Mono deadline) {
  Connection connection(*this);
  RCS_TRY(connection.open());
  for (std::string reason;; std::this_thread::sleep_for(kJoinPause)) {
    RCS_ASSIGN(own, own_status());
    Status step = connection.join_step(own, wants_vote, deadline);
    if (step.code() == RAFTCS_ERR_PERMISSION_DENIED)  // the first step would name the role read
      return step.with_context("joining needs the role admin for this server's key");
    if (step.is_ok() || !join_may_retry(step.code())) return step;
    if (reason.empty() || step.code() != RAFTCS_ERR_TIMED_OUT) reason = step.text();
    if (sys::mono_now() >= deadline)
      return {RAFTCS_ERR_TIMED_OUT, "the join timed out and is safe to repeat: " + reason};
  }
}

void LeaderCalls::stop() {
  cancel();
  const std::lock_guard hold(mutex_);
  forwarded_.clear();
}

}  // namespace raftcs::capi
