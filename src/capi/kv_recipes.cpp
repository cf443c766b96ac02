// kv_recipes.cpp: the exported functions of raftcs_kv_recipes.h.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "capi/guard.hpp"
#include "capi/handle.hpp"
#include "kv/lock.hpp"
#include "kv/watcher.hpp"
#include "raftcs_detail/kv_codes.h"
#include "sys/clock.hpp"

struct raftcs_kv_recipe : raftcs::capi::Handle<0x657069636572766b> {  // "kvrecipe"
  explicit raftcs_kv_recipe(std::unique_ptr<raftcs::kv::Recipe> made) : logic(std::move(made)) {}
  // Assignment would keep the buffer of a large value for as long as the watcher is idle.
  void advance(uint64_t sessions_lost) { (void)std::exchange(step, logic->next(sessions_lost)); }

  std::unique_ptr<raftcs::kv::Recipe> logic;
  // These own what the last call returned.
  raftcs::kv::Step step;
  std::string error_text;
};

namespace raftcs::capi {
namespace {

constexpr size_t kKvStepFirst = 88;
static_assert(sizeof(raftcs_kv_step_t) >= kKvStepFirst);

raftcs_kv_step_t public_kv_step(const kv::Step& step) {
  raftcs_kv_step_t out = {};
  out.next = step.next;
  out.data = step.data.data();
  out.data_len = step.data.size();
  out.key = step.key.data();
  out.key_len = step.key.size();
  out.number = static_cast<uint64_t>(step.number);
  out.resume_version = step.resume.version;
  out.resume_skip = step.resume.skip;
  out.sessions_lost = step.sessions_lost;
  out.text = "";
  return out;
}

// Checked before a step is taken, so that a bad argument loses no change.
raftcs_status_t check_kv_step(const raftcs_kv_recipe_t* recipe, raftcs_kv_step_t* out_step) {
  raftcs_kv_step_t empty = {};
  empty.data = empty.key = empty.text = "";
  if (const auto bad = write_struct(empty, kKvStepFirst, out_step)) return bad;
  return check_handle(recipe);
}

// One call of raftcs_kv_recipe_run.
class RecipeRun {
 public:
  RecipeRun(raftcs_kv_recipe_t& recipe, raftcs_client_t* client, raftcs_queue_t* queue,
            const char* service, int64_t timeout_ms)
      : recipe_(recipe), client_(client), queue_(queue), service_(service), limit_ms_(timeout_ms) {}

  raftcs_status_t run(raftcs_kv_step_t* out) {
    const raftcs_status_t status = until_result();
    *out = public_kv_step(recipe_.step);
    if (status == RAFTCS_OK) return status;
    recipe_.error_text = info_.text && *info_.text ? info_.text : raftcs_status_text(status);
    out->app_code = info_.app_code;
    out->outcome = event_ ? info_.outcome : int32_t{RAFTCS_OUTCOME_NOT_APPLIED};
    out->text = recipe_.error_text.c_str();
    return status;
  }

 private:
  raftcs_status_t until_result() {
    for (;;) {
      raftcs_client_info_t client = {};
      client.struct_size = sizeof client;
      if (const auto bad = raftcs_client_info(client_, &client)) return bad;
      recipe_.advance(client.sessions_lost);
      if (recipe_.step.next >= RAFTCS_KV_STEP_READY) return RAFTCS_OK;
      raftcs_status_t status = recipe_.step.next == RAFTCS_KV_STEP_WAIT ? wait() : send();
      if (status == RAFTCS_ERR_SESSION_EXPIRED) status = raftcs_client_open(client_);
      if (status != RAFTCS_OK) return status;
    }
  }

  raftcs_status_t send() {
    const kv::Step& step = recipe_.step;
    raftcs_call_options_t options = {};
    options.struct_size = sizeof options;
    options.timeout_ms = limit_ms_ < 0 ? 0 : std::max<int64_t>(left_ms(), 1);
    const auto call =
        step.next == RAFTCS_KV_STEP_QUERY ? raftcs_client_query_wait : raftcs_client_submit_wait;
    raftcs_event_t* event = nullptr;
    const auto status =
        call(client_, service_, step.data.data(), step.data.size(), &options, &event);
    keep(event);
    if (status != RAFTCS_OK) return status;
    if (info_.status != RAFTCS_OK) return info_.status;
    info_.text = raftcs_kv_code_text(info_.app_code);
    return recipe_.logic->answer(info_.app_code, Bytes::borrow(info_.data, info_.data_len));
  }

  raftcs_status_t wait() {
    raftcs_event_t* event = nullptr;
    const auto status = raftcs_queue_next(queue_, limit_ms_ < 0 ? -1 : left_ms(), &event);
    keep(event);
    if (!event) return status == RAFTCS_OK ? RAFTCS_ERR_TIMED_OUT : status;
    // The command that follows reports why the session ended.
    if (info_.kind == RAFTCS_EVENT_SESSION_LOST || info_.kind == RAFTCS_EVENT_CLOSED)
      recipe_.logic->lost();
    if (info_.kind == RAFTCS_EVENT_SERVER_REQUEST) {
      (void)raftcs_client_ack(client_, info_.op_id);  // client.push.ack may be manual
      recipe_.logic->heard(Bytes::borrow(info_.data, info_.data_len));
    }
    return RAFTCS_OK;
  }

  void keep(raftcs_event_t* event) {
    event_.reset(event);
    info_ = {};
    info_.struct_size = sizeof info_;
    if (event) (void)raftcs_event_info(event, &info_);
  }

  int64_t left_ms() const {
    return std::max<int64_t>(limit_ms_ - (sys::mono_now().ns - start_ns_) / kNsPerMs, 0);
  }

  raftcs_kv_recipe_t& recipe_;
  raftcs_client_t* const client_;
  raftcs_queue_t* const queue_;
  const char* const service_;
  const int64_t limit_ms_;
  const int64_t start_ns_ = sys::mono_now().ns;
  std::unique_ptr<raftcs_event_t, void (*)(raftcs_event_t*)> event_{nullptr, raftcs_event_destroy};
  raftcs_event_info_t info_ = {};  // of event_
};

}  // namespace
}  // namespace raftcs::capi

using namespace raftcs;

raftcs_status_t raftcs_kv_watcher_create(const void* key, size_t key_len, uint32_t flags,
                                         int64_t version, uint64_t skip,
                                         raftcs_kv_recipe_t** out_recipe) {
  return capi::guard([&]() -> raftcs_status_t {
    if ((!key && key_len > 0) || !out_recipe) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (flags & ~uint32_t{RAFTCS_KV_WATCHER_PREFIX | RAFTCS_KV_WATCHER_FROM_VERSION})
      return RAFTCS_ERR_UNSUPPORTED;
    std::optional<kv::Position> from;
    if (flags & RAFTCS_KV_WATCHER_FROM_VERSION) from = kv::Position{version, skip};
    *out_recipe = new raftcs_kv_recipe(
        std::make_unique<kv::Watcher>(std::string(Bytes::borrow(key, key_len).view()),
                                      (flags & RAFTCS_KV_WATCHER_PREFIX) != 0, from));
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_kv_lock_create(const void* name, size_t name_len, uint32_t flags,
                                      const void* value, size_t value_len,
                                      raftcs_kv_recipe_t** out_recipe) {
  return capi::guard([&]() -> raftcs_status_t {
    if ((!name && name_len > 0) || (!value && value_len > 0) || !out_recipe)
      return RAFTCS_ERR_INVALID_ARGUMENT;
    if (flags & ~uint32_t{RAFTCS_KV_LOCK_ELECTION | RAFTCS_KV_LOCK_NO_WAIT})
      return RAFTCS_ERR_UNSUPPORTED;
    std::optional<std::string_view> candidate;
    if (flags & RAFTCS_KV_LOCK_ELECTION)
      candidate.emplace(static_cast<const char*>(value), value_len);
    *out_recipe = new raftcs_kv_recipe(std::make_unique<kv::Lock>(
        Bytes::borrow(name, name_len).view(), candidate, (flags & RAFTCS_KV_LOCK_NO_WAIT) == 0));
    return RAFTCS_OK;
  });
}

void raftcs_kv_recipe_destroy(raftcs_kv_recipe_t* recipe) {
  if (capi::is_handle(recipe)) delete recipe;
}

raftcs_status_t raftcs_kv_recipe_run(raftcs_kv_recipe_t* recipe, raftcs_client_t* client,
                                     raftcs_queue_t* queue, const char* service, int64_t timeout_ms,
                                     raftcs_kv_step_t* out_step) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_kv_step(recipe, out_step)) return bad;
    if (!queue || timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    raftcs_kv_step_t step = {};
    const raftcs_status_t status =
        capi::RecipeRun(*recipe, client, queue, service ? service : "kv", timeout_ms).run(&step);
    if (const auto bad = capi::write_struct(step, capi::kKvStepFirst, out_step)) return bad;
    return status;
  });
}

raftcs_status_t raftcs_kv_recipe_next(raftcs_kv_recipe_t* recipe, uint64_t sessions_lost,
                                      raftcs_kv_step_t* out_step) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_kv_step(recipe, out_step)) return bad;
    recipe->advance(sessions_lost);
    return capi::write_struct(capi::public_kv_step(recipe->step), capi::kKvStepFirst, out_step);
  });
}

raftcs_status_t raftcs_kv_recipe_answer(raftcs_kv_recipe_t* recipe, int32_t app_code,
                                        const void* data, size_t len) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(recipe)) return bad;
    if (!data && len > 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    return recipe->logic->answer(app_code, Bytes::borrow(data, len));
  });
}

raftcs_status_t raftcs_kv_recipe_heard(raftcs_kv_recipe_t* recipe, const void* data, size_t len) {
  return capi::guard([&]() -> raftcs_status_t {
    if (const auto bad = capi::check_handle(recipe)) return bad;
    if (!data && len > 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    recipe->logic->heard(Bytes::borrow(data, len));
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_kv_recipe_lost(raftcs_kv_recipe_t* recipe) {
  if (const auto bad = capi::check_handle(recipe)) return bad;
  recipe->logic->lost();
  return RAFTCS_OK;
}
