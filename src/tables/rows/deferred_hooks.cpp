// deferred_hooks.cpp: see deferred_hooks.hpp.
#include "tables/rows/deferred_hooks.hpp"

namespace raftcs::tables {
namespace {

// The first session that began without the hook. Session numbers rise with the log.
constexpr std::string_view kFirstHooklessKey("\0\0hookless", 10);
constexpr std::string_view kDeferredEndPrefix("\0\0ended.", 8);
constexpr std::string_view kDeferredStartPrefix("\0\0begun.", 8);

std::string deferred_start_key(uint64_t session) {
  std::string key(kDeferredStartPrefix);
  store::append_number(&key, session);
  return key;
}

}  // namespace

void defer_start_hook(Overlay* tables, const Task& hook) {
  tables->set(deferred_start_key(hook.session), hook.name);
}

void discard_deferred_start(Overlay* tables, uint64_t session) {
  for (const std::string& key :
       {deferred_start_key(session), store::hook_key(0, session, store::TaskKind::session_start)})
    if (tables->get(key)) tables->set(key, std::nullopt);
}

// Stored tables may still have the row of a session that has ended.
Bytes resume_start_hooks(const store::Tree& applied, uint64_t bytes_max,
                         const std::function<bool(SessionNum)>& is_open) {
  ByteWriter writes;
  visit_prefix(applied, kDeferredStartPrefix, [&](const store::Row& row) {
    const uint64_t session = store::number_in(row.key.substr(kDeferredStartPrefix.size()));
    store::append_write(&writes, row.key, std::nullopt);
    if (is_open(SessionNum(session)))
      store::append_write(&writes, store::hook_key(0, session, store::TaskKind::session_start),
                          row.value);
    return writes.size() < bytes_max;
  });
  return writes.take_bytes();
}

void note_hook_without_end(Overlay* tables, const Task& hook) {
  const Overlay::Value first = tables->get(kFirstHooklessKey);
  if (first && hook.session >= store::number_in(*first)) return;
  std::string session;
  store::append_number(&session, hook.session);
  if (hook.kind == store::TaskKind::session_end)
    tables->set(std::string(kDeferredEndPrefix) + session, hook.name);
  else if (hook.attempts == 0)  // a retry may be from before the rollback
    tables->set(kFirstHooklessKey, session);
}

bool is_deferral_key(std::string_view key) {
  return key.starts_with(kDeferredEndPrefix) || key.starts_with(kDeferredStartPrefix) ||
         key == kFirstHooklessKey;
}

std::vector<Task> deferred_hooks(const store::Tree& applied) {
  std::vector<Task> all;
  visit_prefix(applied, kDeferredEndPrefix, [&all](const store::Row& row) {
    all.push_back({.kind = store::TaskKind::session_end,
                   .name = std::string(row.value),
                   .session = store::number_in(row.key.substr(kDeferredEndPrefix.size()))});
    return true;
  });
  return all;
}

std::optional<uint64_t> first_hookless_session(const store::Tree& applied) {
  const std::optional<std::string_view> first = applied.get(kFirstHooklessKey);
  return first ? std::optional(store::number_in(*first)) : std::nullopt;
}

void resume_deferred_hooks(const store::Tree& applied, uint64_t bytes_max, ByteWriter* writes) {
  applied.for_each_from(kDeferredEndPrefix, [&](const store::Row& row) {
    if (!row.key.starts_with(kDeferredEndPrefix)) return false;
    const uint64_t session = store::number_in(row.key.substr(kDeferredEndPrefix.size()));
    store::append_write(writes, row.key, std::nullopt);
    store::append_write(writes, store::hook_key(0, session, store::TaskKind::session_end),
                        row.value);
    return writes->size() < bytes_max;
  });
  if (applied.get(kFirstHooklessKey)) store::append_write(writes, kFirstHooklessKey, std::nullopt);
}

}  // namespace raftcs::tables
