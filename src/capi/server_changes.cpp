// server_changes.cpp: see server_changes.hpp.
#include "capi/server_changes.hpp"

#include <atomic>
#include <format>

#include "capi/guard.hpp"
#include "tables/c_values/large_reply.hpp"
#include "tables/c_values/value_tree.hpp"

namespace raftcs::capi {
namespace {

// The keys of an event. A list is built when it is first asked for.
class ChangedKeys final : public EventDetails {
 public:
  explicit ChangedKeys(server::TableChanges&& changes) : changes_(std::move(changes)) {}

  raftcs_value_t* list(std::string_view table) {
    auto found = lists_.find(table);
    if (found == lists_.end()) found = lists_.emplace(table, make_list(table)).first;
    return handle_of(found->second->root);
  }

 private:
  // Each has its own pool, so that an error in one list does not hide the keys of another.
  struct List {
    tables::Type type;
    tables::values::Pool pool;
    tables::values::Value* root = pool.unusable();
  };

  std::unique_ptr<List> make_list(std::string_view table) const {
    using tables::values::Root;
    auto made = std::make_unique<List>();
    Result<server::TableChanges::Keys> keys = changes_.keys_of(table);
    if (!keys) {
      made->pool.fail(keys.status());
      return made;
    }
    made->type = std::move(keys->type);
    made->root =
        made->pool.make_root(&made->type, std::make_unique<Root>("keys", Root::Access::read_only));
    made->pool.fail(
        tables::values::LargeReply::load(made->root, Bytes::adopt(std::move(keys->packed))));
    return made;
  }

  const server::TableChanges changes_;
  std::map<std::string, std::unique_ptr<List>, std::less<>> lists_;
};

}  // namespace

// One watch. It makes its next event only once the program has been given the previous one.
class ChangeSource final : public server::ChangeReader,
                           public Origin,
                           public std::enable_shared_from_this<ChangeSource> {
 public:
  ChangeSource(server::ChangeFilter filter, uint64_t tag, const std::shared_ptr<Queue>& queue)
      : filter_(std::move(filter)), tag_(tag), queue_(queue) {}

  const server::ChangeFilter& filter() const { return filter_; }
  void set_server(server::Server* server) {
    const std::lock_guard lock(server_mutex_);
    server_ = server;
  }

  bool is_ready() override {
    State found = State::has_event;
    return !state_.compare_exchange_strong(found, State::is_awaited) && found == State::idle;
  }

  void receive(server::TableChanges&& changes) override {
    using Kind = server::TableChanges::Kind;
    auto event = std::make_unique<raftcs_event>();
    event->kind = RAFTCS_EVENT_TABLES_CHANGED;
    event->tag = tag_;
    event->index = changes.index.value;
    event->app_code = changes.kind == Kind::listed ? 0 : 1;
    if (changes.kind == Kind::unsupported) {
      event->status = RAFTCS_ERR_UNSUPPORTED;
      event->text = std::format(
          "service '{}' is deterministic, so it has no tables to watch. Use its pushes instead",
          filter_.service);
    }
    event->details = std::make_unique<ChangedKeys>(std::move(changes));
    event->origin = shared_from_this();
    state_ = State::has_event;
    if (const std::shared_ptr<Queue> queue = queue_.lock()) queue->push(std::move(event));
  }

  void taken(const raftcs_event* const*, size_t) override {}
  void given(const raftcs_event* const*, size_t) override {
    if (state_.exchange(State::idle) != State::is_awaited) return;
    const std::lock_guard lock(server_mutex_);
    if (server_ != nullptr) server_->wake();
  }

 private:
  enum class State : uint8_t {
    idle,
    has_event,
    is_awaited  // and the node has further changes
  };

  const server::ChangeFilter filter_;
  const uint64_t tag_;
  const std::weak_ptr<Queue> queue_;  // which owns this object through its event
  std::atomic<State> state_{State::idle};
  std::mutex server_mutex_;
  server::Server* server_ = nullptr;
};

void ServerChanges::activate(const std::shared_ptr<ChangeSource>& source) {
  source->set_server(server_);
  server_->watch_tables(source, source->filter());
}

raftcs_status_t ServerChanges::watch(server::ChangeFilter filter, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  if (sources_.contains(tag)) return RAFTCS_ERR_ALREADY_EXISTS;
  if (server_ != nullptr && server_->is_deterministic(filter.service))
    return RAFTCS_ERR_UNSUPPORTED;
  // The entry is allocated first, so that a failure leaves no watch behind.
  decltype(sources_) added{{tag, std::make_shared<ChangeSource>(std::move(filter), tag, queue_)}};
  if (server_ != nullptr) activate(added.at(tag));
  sources_.merge(added);
  return RAFTCS_OK;
}

raftcs_status_t ServerChanges::unwatch(uint64_t tag) {
  const std::lock_guard lock(mutex_);
  const auto removed = sources_.extract(tag);
  if (removed.empty()) return RAFTCS_ERR_NOT_FOUND;
  ChangeSource* const source = removed.mapped().get();
  if (server_ != nullptr) server_->unwatch_tables(source);
  source->set_server(nullptr);
  queue_->remove_events_of(source);
  return RAFTCS_OK;
}

void ServerChanges::attach(server::Server* server) {
  const std::lock_guard lock(mutex_);
  server_ = server;
  for (const auto& [tag, source] : sources_) activate(source);
}

void ServerChanges::detach() {
  const std::lock_guard lock(mutex_);
  server_ = nullptr;
  for (const auto& [tag, source] : sources_) source->set_server(nullptr);
}

}  // namespace raftcs::capi

raftcs_value_t* raftcs_event_keys(raftcs_event_t* event, const char* table) {
  if (!raftcs::capi::is_handle(event) || event->kind != RAFTCS_EVENT_TABLES_CHANGED ||
      table == nullptr)
    return nullptr;
  raftcs_value_t* keys = nullptr;
  raftcs::capi::guard_void(
      [&] { keys = static_cast<raftcs::capi::ChangedKeys&>(*event->details).list(table); });
  return keys;
}
