// server.cpp: a node of a cluster behind a handle.
//
// The core observes the node and turns what it says into events. CLOSED is the last of
// them, once for each start that succeeded (or once for a server stopped before any start).
// Lines for people are bounded: when many are untaken, further ones are counted and left out,
// because nobody waits for one as for the answer of an operation.
//
// The handle may be destroyed while start waits for the members of its cluster: start holds the
// core, and destroy waits until there is something to stop or nothing.
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <new>
#include <set>
#include <system_error>
#include <thread>

#include "base/check_sink.hpp"
#include "base/single_line.hpp"
#include "capi/client_local.hpp"
#include "capi/config.hpp"
#include "capi/direct_read.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/io_threads.hpp"
#include "capi/queue.hpp"
#include "capi/server_changes.hpp"
#include "capi/server_peers.hpp"
#include "capi/server_program.hpp"
#include "config/paths.hpp"
#include "plugin/descriptor.hpp"
#include "server/lanes/worker.hpp"
#include "server/start/bootstrap.hpp"
#include "sys/cpu_limit.hpp"
#include "sys/file_system.hpp"

namespace raftcs::capi {
namespace {

constexpr int64_t kLogLinesUntakenMax = 20'000;

Status make_server_paths_absolute(server::Options* options) {
  for (std::string* path : {&options->data_dir, &options->plugins_dir, &options->restore,
                            &options->import.source, &options->security.key,
                            &options->security.allow})
    RCS_TRY(config::make_absolute(path));
  return config::make_key_list_absolute(&options->security.server_keys);
}

}  // namespace

// Counts untaken lines; events hold it.
class LineCount final : public Origin {
 public:
  bool reserve() {
    if (untaken_.fetch_add(1) < kLogLinesUntakenMax) return true;
    untaken_.fetch_sub(1);
    ++left_out_;
    return false;
  }
  void taken(const raftcs_event* const*, size_t count) override {
    untaken_.fetch_sub(static_cast<int64_t>(count));
  }
  uint64_t take_left_out() { return left_out_.exchange(0); }

 private:
  std::atomic<int64_t> untaken_{0};
  std::atomic<uint64_t> left_out_{0};
};

class ServerCore final : public server::Observer {
 public:
  ServerCore(config::Config settings, server::Options options, std::shared_ptr<Queue> queue,
             uint64_t tag)
      : settings_(std::move(settings)),
        options_(std::move(options)),
        queue_(std::move(queue)),
        tag_(tag),
        is_witness_(server::is_witness(*sys::posix_file_system(), options_)),
        closed_event_(make_event(RAFTCS_EVENT_CLOSED)) {}

  Status add_type(const plugin::EmbeddedType& type) {
    RCS_TRY(plugin::check_type(type.type));
    std::lock_guard hold(lock_);
    return add_types({type});
  }

  Status add_program(const Bytes& hello, raftcs_program* handle) {
    RCS_ASSIGN(program, make_embedded_program(hello, options_.isolated));
    std::lock_guard hold(lock_);
    if (state_ == State::idle) programs_.reserve(programs_.size() + 1);  // push_back must not fail
    RCS_TRY(add_types(program.types));
    handle->backlog = program.backlog;
    programs_.push_back(std::move(program));
    return {};
  }

  // Whatever is thrown, it is idle again and nothing half made is left.
  Status start() {
    {
      std::lock_guard hold(lock_);
      if (state_ != State::idle) return {RAFTCS_ERR_BAD_STATE, "the server has been started"};
      state_ = State::starting;
    }
    std::unique_ptr<server::Server> server;
    std::shared_ptr<server::LocalQueries> reads;
    server::Info info;
    Status status;
    raftcs_status_t lacks = RAFTCS_OK;
    try {
      status = make(&server, &info);
      if (server) reads = server->direct_reads();
      if (server) changes_.attach(server.get());
    } catch (const std::bad_alloc&) {
      lacks = RAFTCS_ERR_NO_MEMORY;
    } catch (const std::system_error&) {
      lacks = RAFTCS_ERR_RESOURCE_LIMIT;
    } catch (...) {
      lacks = RAFTCS_ERR_INTERNAL;
    }
    const bool failed = lacks != RAFTCS_OK || !status.is_ok();
    if (failed && server) {  // a start that failed has no CLOSED
      changes_.detach();
      closed_ = true;
      server.reset();
      closed_ = false;
    }
    {
      std::lock_guard hold(lock_);
      state_ = failed ? State::idle : State::running;
      server_ = std::move(server);
      reads_ = std::move(reads);
      client_address_.swap(info.client_address);
      peer_address_.swap(info.peer_address);
      start_ended_.notify_all();
      if (!failed && ending_) {
        state_ = State::stopping;
        server_->begin_stop();
        return {RAFTCS_ERR_CLOSED, "the server was destroyed while it started"};
      }
    }
    switch (lacks) {
      case RAFTCS_OK:
        return status;
      case RAFTCS_ERR_NO_MEMORY:
        return {lacks, "there is no memory to start the server"};
      case RAFTCS_ERR_RESOURCE_LIMIT:
        return {lacks, "the threads of the server cannot be started"};
      default:
        return {lacks, "starting the server failed"};
    }
  }

  raftcs_status_t stop() {
    std::unique_lock hold(lock_);
    if (state_ == State::starting) return RAFTCS_ERR_BAD_STATE;
    if (state_ == State::idle) {
      state_ = State::stopping;
      hold.unlock();
      close(Status::ok());
      return RAFTCS_OK;
    }
    if (state_ == State::running) {
      state_ = State::stopping;
      leader_calls_.cancel();
      server_->begin_stop();
    }
    return RAFTCS_OK;
  }

  Status reload() {
    std::lock_guard hold(lock_);
    if (state_ != State::running) return {RAFTCS_ERR_BAD_STATE, "the server is not running"};
    return server_->reload();
  }

  // `own`: the caller's settings; null for the server's.
  Result<config::Config> client_settings(const config::Config* own) {
    RCS_TRY(check_running());
    RCS_ASSIGN(settings, local_client_settings(own ? *own : settings_, options_, client_address_));
    if (!is_witness_) RCS_TRY(settings.set("client.reads_from", client_address_));
    std::lock_guard hold(lock_);
    if (server_) LocalReader::offer(client_address_, server_->local_queries());
    return settings;
  }

  Status join(bool wants_vote, Mono deadline) {
    RCS_TRY(check_running());
    const auto own_status = [this]() -> Result<std::string> {
      raftcs_event* taken = nullptr;
      if (admin_wait("status", nullptr, &taken) != RAFTCS_OK)
        return {RAFTCS_ERR_CLOSED, "the server stopped before it had joined"};
      const EventPtr reply(taken);
      if (reply->status != RAFTCS_OK) return {reply->status, reply->text};
      return reply->data.str();
    };
    return leader_calls_.join(own_status, wants_vote, deadline);
  }

  raftcs_status_t watch_leadership() {
    if (!queue_) return RAFTCS_ERR_BAD_STATE;
    std::lock_guard hold(leadership_lock_);
    watches_leadership_ = true;
    report_leadership();
    return RAFTCS_OK;
  }

  raftcs_status_t watch_tables(server::ChangeFilter filter, uint64_t tag) {
    if (is_witness_) return RAFTCS_ERR_UNSUPPORTED;
    if (!queue_) return RAFTCS_ERR_BAD_STATE;
    if (const std::lock_guard hold(lock_); state_ == State::stopping) return RAFTCS_ERR_CLOSED;
    return changes_.watch(std::move(filter), tag);
  }

  raftcs_status_t unwatch_tables(uint64_t tag) { return changes_.unwatch(tag); }

  raftcs_status_t direct_reads(DirectReader* out) {
    std::lock_guard hold(lock_);
    if (state_ == State::idle || state_ == State::starting) return RAFTCS_ERR_BAD_STATE;
    if (!server_) return RAFTCS_ERR_CLOSED;
    *out = {reads_, read_timeout_ms_};
    return reads_ ? RAFTCS_OK : RAFTCS_ERR_UNSUPPORTED;
  }

  const std::shared_ptr<Queue>& queue() const { return queue_; }

  raftcs_status_t admin_wait(const char* verb, const char* args_json, raftcs_event** out_event) {
    const auto replies = std::make_shared<Queue>();
    if (auto bad = admin(replies, 0, verb, args_json)) return bad;
    replies->take(-1, out_event, 1);
    return RAFTCS_OK;
  }

  raftcs_status_t admin(const std::shared_ptr<Queue>& replies, uint64_t tag,
                        const std::string& verb, const char* args_json) {
    if (!replies) return RAFTCS_ERR_BAD_STATE;
    const std::string args = args_json ? args_json : "{}";
    std::lock_guard hold(lock_);
    if (state_ != State::running) return RAFTCS_ERR_BAD_STATE;
    // The answer belongs to whoever destroys the last copy of the function, if nobody calls it.
    auto answer = std::make_shared<Answer>(replies, tag, ++admin_calls_);
    try {
      server_->admin(verb, args, [this, answer, verb, args](server::AdminResult result) {
        if (result.json != server::kNeedsLeaderJson) return answer->give(std::move(result));
        leader_calls_.forward(verb, args, [answer](const auto& reply) { answer->relay(reply); });
      });
    } catch (...) {  // out of memory: nothing was asked
      answer->given = true;
      throw;
    }
    return RAFTCS_OK;
  }

  raftcs_server_info_t info() {
    std::lock_guard hold(lock_);
    raftcs_server_info_t out{};
    out.id = options_.id.value;
    out.client_address = client_address_.c_str();
    out.peer_address = peer_address_.c_str();
    out.witness = is_witness_ ? 1 : 0;
    if (!server_) return out;
    server::Info i = server_->info();
    out.running = state_ == State::running && i.running ? 1 : 0;
    out.leader = i.leader.value;
    out.term = i.term.value;
    out.commit_index = i.commit.value;
    out.applied_index = i.applied.value;
    out.leads = i.leads ? 1 : 0;
    out.health = i.health.code();
    return out;
  }

  // Stops, waits for the threads and lets go of the node. A start that is under way comes first to
  // its end.
  void end() {
    {
      std::unique_lock hold(lock_);
      ending_ = true;
      start_ended_.wait(hold, [&] { return state_ != State::starting; });
    }
    stop();
    changes_.detach();
    std::shared_ptr<server::LocalQueries> reads;
    std::unique_ptr<server::Server> server;
    {
      std::lock_guard hold(lock_);
      reads = std::move(reads_);
      server = std::move(server_);
    }
    if (server) server->join();
  }

  // What end() does but the waiting.
  void end_without_waiting() {
    {
      std::lock_guard hold(lock_);
      ending_ = true;
    }
    stop();
  }

  static void end_elsewhere(std::shared_ptr<ServerCore> core) {
    std::thread([core = std::move(core)] {
      server::prepare_thread("rcs-end");
      core->end();
    }).detach();
  }

  void state_changed(const std::string& json) override {
    auto e = make_event(RAFTCS_EVENT_SERVER_STATE);
    e->data = Bytes::copy(json);
    push(std::move(e));
  }

  void leads_in(Term term) override {
    std::lock_guard hold(leadership_lock_);
    leading_term_ = term;
    guard_void([this] { report_leadership(); });  // out of memory: the next call reports it
  }

  void log(int level, const std::string& line) override {
    if (!queue_ || !lines_->reserve()) return;
    auto e = make_event(RAFTCS_EVENT_LOG);
    e->app_code = level;
    uint64_t left_out = lines_->take_left_out();
    std::string note = left_out ? " (" + std::to_string(left_out) + " lines left out before)" : "";
    e->data = Bytes::adopt(single_line(line + note));
    e->origin = lines_;
    push(std::move(e));
  }

  void stopped() override {
    Status status(RAFTCS_ERR_INTERNAL, {});  // only the text of a failure needs memory
    guard_void([&] { status = current_check_status(); });
    close(status);
  }

 private:
  enum class State : uint8_t { idle, starting, running, stopping };

  void close(const Status& status) {
    if (closed_.exchange(true)) return;
    closed_event_->status = status.code();
    guard_void([&] { closed_event_->text = single_line(status.text()); });
    leads_in(Term());
    leader_calls_.stop();
    for (const EmbeddedProgram& program : programs_) close_backlog(*program.backlog);
    push(std::move(closed_event_));
  }

  // Adds all or none. Requires: lock_ is held.
  Status add_types(const std::vector<plugin::EmbeddedType>& added) {
    if (state_ != State::idle) return {RAFTCS_ERR_BAD_STATE, "the server has been started"};
    std::vector<plugin::EmbeddedType> all = types_;
    all.insert(all.end(), added.begin(), added.end());
    std::set<std::string_view> ids;
    for (const plugin::EmbeddedType& each : all) {
      if (ids.insert(each.type->id).second) continue;
      return {RAFTCS_ERR_ALREADY_EXISTS,
              "a type named '" + std::string(each.type->id) + "' is registered already"};
    }
    types_.swap(all);
    return {};
  }

  Status check_running() {
    std::lock_guard hold(lock_);
    if (state_ == State::running) return {};
    return {RAFTCS_ERR_BAD_STATE, "the server is not running: start it first"};
  }

  // Requires: leadership_lock_ is held.
  void report_leadership() {
    while (watches_leadership_ && reported_term_ != leading_term_) {
      const bool starts = reported_term_ == Term();
      auto e = make_event(RAFTCS_EVENT_LEADERSHIP);
      e->app_code = starts ? 1 : 0;
      e->op_id = starts ? leading_term_.value : reported_term_.value;
      reported_term_ = starts ? leading_term_ : Term();
      push(std::move(e));
    }
  }

  Status make(std::unique_ptr<server::Server>* server, server::Info* info) {
    // Not earlier, because a daemon may change its directory between create and start.
    RCS_TRY(make_server_paths_absolute(&options_));
    RCS_TRY(config::make_client_paths_absolute(&settings_));
    // Before the plugins load, because a channel to a plugin process would start a single thread.
    const int default_count = net::server_io_threads(sys::usable_cores());
    RCS_ASSIGN(context, start_io_threads(settings_, default_count));
    if (settings_.integer("network.io_threads") == 0 && context->io_threads() < default_count)
      log(RAFTCS_LOG_INFO, "an earlier client or server of this process has fixed "
                           "network.io_threads at " + std::to_string(context->io_threads()) +
                               ". Set it there to get this server's default of " +
                               std::to_string(default_count));
    RCS_ASSIGN(started, server::Server::start(options_, types_, this));
    *server = std::move(started);
    *info = (*server)->info();
    return {};
  }

  // Ends an admin call with one event, whatever happens to the function that carries it.
  struct Answer {
    Answer(std::shared_ptr<Queue> q, uint64_t t, uint64_t n)
        : queue(std::move(q)), event(std::make_unique<raftcs_event>()) {
      event->kind = RAFTCS_EVENT_ADMIN_REPLY;
      event->tag = t;
      event->op_id = n;
    }
    ~Answer() { end(RAFTCS_ERR_CLOSED, "the server stopped first", {}); }
    void give(server::AdminResult result) {
      end(result.status.code(), result.status.text().c_str(), std::move(result.json));
    }
    void relay(const Result<EventPtr>& reply) {
      if (!reply) return give({reply.status(), {}});
      if (given.exchange(true)) return;
      event->status = (*reply)->status;
      event->outcome = (*reply)->outcome;
      event->text.swap((*reply)->text);
      event->data = (*reply)->data;
      queue->push(std::move(event));
    }
    void end(raftcs_status_t status, const char* text, std::string json) {
      if (given.exchange(true)) return;
      event->status = status;
      event->outcome = raftcs_status_outcome(event->status);
      try {
        event->text = single_line(text);
        event->data = Bytes::adopt(std::move(json));
      } catch (const std::bad_alloc&) {  // done or not as the outcome says, but not told
        event->text.clear();
        event->status = RAFTCS_ERR_NO_MEMORY;
      }
      queue->push(std::move(event));
    }
    std::shared_ptr<Queue> queue;
    std::unique_ptr<raftcs_event> event;
    std::atomic<bool> given{false};
  };

  std::unique_ptr<raftcs_event> make_event(int32_t kind) const {
    auto e = std::make_unique<raftcs_event>();
    e->kind = kind;
    e->tag = tag_;
    return e;
  }
  void push(std::unique_ptr<raftcs_event> event) {
    if (queue_) queue_->push(std::move(event));
  }

  config::Config settings_;  // only a start changes these two, and only their paths
  server::Options options_;
  const std::shared_ptr<Queue> queue_;
  const uint64_t tag_;
  const bool is_witness_;
  const int64_t read_timeout_ms_ = settings_.integer("client.request.timeout_ms");
  const std::shared_ptr<LineCount> lines_ = std::make_shared<LineCount>();
  std::atomic<bool> closed_{false};
  std::unique_ptr<raftcs_event> closed_event_;  // made in time, as the server's end may not fail
  std::mutex lock_;
  State state_ = State::idle;
  bool ending_ = false;  // destroyed: what start makes now is stopped at once
  std::condition_variable start_ended_;
  std::vector<plugin::EmbeddedType> types_;
  std::vector<EmbeddedProgram> programs_;  // changes only while idle
  std::shared_ptr<server::LocalQueries> reads_;  // see Server::direct_reads()
  std::unique_ptr<server::Server> server_;
  uint64_t admin_calls_ = 0;
  std::string client_address_;  // lent to callers; set once, by the start that succeeds
  std::string peer_address_;
  ServerChanges changes_{queue_};
  std::mutex leadership_lock_;
  bool watches_leadership_ = false;
  Term leading_term_, reported_term_;  // 0: not leading
  LeaderCalls leader_calls_{
      [this] { return local_client_settings(settings_, options_, client_address_); }};
};

}  // namespace raftcs::capi

struct raftcs_server : raftcs::capi::Handle<0x7265767265736372> {  // "rcserver"
  std::shared_ptr<raftcs::capi::ServerCore> core;
};

using raftcs::capi::check_handle;
using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_server_create(const raftcs_config_t* config, raftcs_queue_t* queue,
                                     uint64_t tag, raftcs_server_t** out_server,
                                     raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (queue) {
      if (auto bad = check_handle(queue)) return bad;
    }
    if (!out_server) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto options = raftcs::capi::server_options(config->values);
    if (!options) return fail(options.status(), out_error);
    auto handle = std::make_unique<raftcs_server>();
    options->version = raftcs_version_string();
    options->version_commit = raftcs_version_commit();
    handle->core = std::make_shared<raftcs::capi::ServerCore>(
        config->values, std::move(options).value(), queue ? queue->queue : nullptr, tag);
    *out_server = handle.release();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_server_register_sm(raftcs_server_t* server, const raftcs_sm_type_t* type,
                                          raftcs_error_t** out_error) {
  return raftcs_server_register_sm_with(server, type, nullptr, nullptr, out_error);
}

raftcs_status_t raftcs_server_register_sm_with(raftcs_server_t* server,
                                               const raftcs_sm_type_t* type, void* context,
                                               const char* version, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!type) return RAFTCS_ERR_INVALID_ARGUMENT;
    return fail(server->core->add_type({type, context, version ? version : ""}), out_error);
  });
}

raftcs_status_t raftcs_server_register_program(raftcs_server_t* server, const void* hello,
                                               size_t hello_len, raftcs_program_t** out_program,
                                               raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!hello || !out_program) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto program = std::make_unique<raftcs_program>();
    const auto frame = raftcs::Bytes::borrow(hello, hello_len);
    if (auto bad = fail(server->core->add_program(frame, program.get()), out_error)) return bad;
    *out_program = program.release();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_server_start(raftcs_server_t* server, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = server->core;  // another thread may destroy the handle while this one waits
    return fail(core->start(), out_error);
  });
}

raftcs_status_t raftcs_server_stop(raftcs_server_t* server) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    return server->core->stop();
  });
}

raftcs_status_t raftcs_server_reload(raftcs_server_t* server, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    return fail(server->core->reload(), out_error);
  });
}

raftcs_status_t raftcs_server_admin(raftcs_server_t* server, uint64_t tag, const char* verb,
                                    const char* args_json) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!verb || !*verb) return RAFTCS_ERR_INVALID_ARGUMENT;
    return server->core->admin(server->core->queue(), tag, verb, args_json);
  });
}

raftcs_status_t raftcs_server_admin_wait(raftcs_server_t* server, const char* verb,
                                         const char* args_json, raftcs_event_t** out_event) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!verb || !*verb || !out_event) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = server->core;  // another thread may destroy the handle while this one waits
    return core->admin_wait(verb, args_json, out_event);
  });
}

raftcs_status_t raftcs_server_join(raftcs_server_t* server, uint32_t flags, int64_t timeout_ms,
                                   raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (timeout_ms < -1) return RAFTCS_ERR_INVALID_ARGUMENT;
    if ((flags & ~uint32_t{RAFTCS_JOIN_LEARNER}) != 0) return RAFTCS_ERR_UNSUPPORTED;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = server->core;  // another thread may destroy the handle while this one waits
    const bool wants_vote = (flags & RAFTCS_JOIN_LEARNER) == 0;
    return fail(core->join(wants_vote, raftcs::capi::deadline_after(timeout_ms)), out_error);
  });
}

raftcs_status_t raftcs_server_read(raftcs_server_t* server, const char* service,
                                   const raftcs_call_options_t* options, raftcs_read_fn read,
                                   void* context) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!service || !read) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = server->core;  // another thread may destroy the handle while this one reads
    raftcs::capi::DirectReader reader;
    if (auto bad = core->direct_reads(&reader)) return bad;
    return reader.read(service, options, read, context);
  });
}

raftcs_status_t raftcs_server_read_barrier(raftcs_server_t* server, const char* service,
                                           uint64_t tag, const raftcs_call_options_t* options) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!service) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto core = server->core;
    if (!core->queue()) return RAFTCS_ERR_BAD_STATE;
    raftcs::capi::DirectReader reader;
    if (auto bad = core->direct_reads(&reader)) return bad;
    return reader.add_barrier(service, options, core->queue(), tag);
  });
}

raftcs_status_t raftcs_server_client(raftcs_server_t* server, const raftcs_config_t* config,
                                     raftcs_queue_t* queue, uint64_t tag,
                                     raftcs_client_t** out_client, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (config) {
      if (auto bad = check_handle(config)) return bad;
    }
    auto settings = server->core->client_settings(config ? &config->values : nullptr);
    if (!settings) return fail(settings.status(), out_error);
    raftcs_config local;
    local.values = std::move(settings).value();
    return raftcs_client_create(&local, queue, tag, out_client, out_error);
  });
}

raftcs_status_t raftcs_server_configure_client(raftcs_server_t* server, raftcs_config_t* config,
                                               raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (auto bad = check_handle(config)) return bad;
    auto settings = server->core->client_settings(&config->values);
    if (settings) config->values = *settings;
    return fail(settings.status(), out_error);
  });
}

raftcs_status_t raftcs_server_watch_leadership(raftcs_server_t* server) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    return server->core->watch_leadership();
  });
}

raftcs_status_t raftcs_server_watch_tables(raftcs_server_t* server, const char* service,
                                           const char* const* tables, uint64_t tag) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (!service || !*service || (tables && !*tables)) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    raftcs::server::ChangeFilter filter{service};
    if (tables) filter.tables.emplace();
    for (; tables && *tables; ++tables) filter.tables->emplace_back(*tables);
    auto core = server->core;  // another thread may destroy the handle while this one waits
    return core->watch_tables(std::move(filter), tag);
  });
}

raftcs_status_t raftcs_server_unwatch_tables(raftcs_server_t* server, uint64_t tag) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    if (raftcs::capi::in_callback) return RAFTCS_ERR_WRONG_THREAD;
    auto core = server->core;  // another thread may destroy the handle while this one waits
    return core->unwatch_tables(tag);
  });
}

raftcs_status_t raftcs_server_info(raftcs_server_t* server, raftcs_server_info_t* out_info) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(server)) return bad;
    return raftcs::capi::write_struct(server->core->info(), raftcs::capi::kServerInfoFirst,
                                      out_info);
  });
}

void raftcs_server_destroy(raftcs_server_t* server) {
  raftcs::capi::guard_void([&] {
    if (!raftcs::capi::is_handle(server)) return;
    if (server->pid != raftcs::sys::process_id()) {  // threads, files and locks are the parent's
      server->magic = raftcs::capi::kDeadMagic;
      return;
    }
    if (raftcs::capi::in_callback) {  // perhaps on a thread that end() would wait for
      try {
        raftcs::capi::ServerCore::end_elsewhere(server->core);
      } catch (...) {  // no thread: then nobody waits, and what is left of the node stays
        server->core->end_without_waiting();
        server->magic = raftcs::capi::kDeadMagic;
        return;
      }
    } else {
      server->core->end();
    }
    delete server;
  });
}
