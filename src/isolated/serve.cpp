// serve.cpp: see serve.hpp.
//
// Small replies are buffered until the call ends, because the checks of the node's sink can be made
// locally. Everything else needs a round trip, since the plugin sees the result.
#include "isolated/serve.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "base/single_line.hpp"
#include "checkpoints/home.hpp"
#include "isolated/call_batcher.hpp"
#include "isolated/program_output.hpp"
#include "isolated/serve_queries.hpp"
#include "isolated/shared_activity.hpp"
#include "isolated/snapshot_sender.hpp"
#include "net/ipc_channel.hpp"
#include "plugin/descriptor.hpp"
#include "plugin/loader.hpp"
#include "plugin/settings_hosts.hpp"
#include "rsm/evicted_reply.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"
#include "sys/gated_file_system.hpp"
#include "tables/worker/serve.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::isolated {
namespace {

constexpr size_t kBufferedBytesMax = 1 << 20;  // limit of buffered replies; snapshot chunk size
constexpr uint32_t kSessionsMax = 256;         // sessions fetched per round trip
constexpr size_t kSmallReplyBytes = 64 << 10;  // every sink accepts a reply of this size

void write_line(std::string_view text) {
  const std::string line = std::string(text) + "\n";
  (void)!::write(STDERR_FILENO, line.data(), line.size());
}

// There is no channel to the node while the plugin loads, so this host logs to stderr.
raftcs_host_t quiet_host() {
  raftcs_host_t host{};
  host.struct_size = sizeof host;
  host.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
  host.log = [](const raftcs_host_t*, int32_t, const char* text, size_t size) {
    if (text != nullptr) write_line(single_line({text, size}));
  };
  host.extension = [](const raftcs_host_t*, const char*) -> const void* { return nullptr; };
  return host;
}

class Serving {
 public:
  Serving(const plugin::LoadedPlugin& plugin, net::IpcChannel line,
          std::shared_ptr<files::Activity> activity)
      : plugin_(plugin), ipc_(std::move(line)), activity_(std::move(activity)) {
    host_.struct_size = sizeof host_;
    host_.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
    host_.ctx = this;
    host_.log = [](const raftcs_host_t* host, int32_t level, const char* text, size_t size) {
      if (text != nullptr) self(host->ctx).log(level, {text, size});
    };
    host_.extension = [](const raftcs_host_t* host, const char* id) -> const void* {
      const auto& settings = self(host->ctx).settings_;
      if (settings && std::strcmp(id, RAFTCS_SETTINGS_EXTENSION) == 0) return settings->get();
      const auto& home = self(host->ctx).home_;
      return home && std::strcmp(id, files::kHomeExtension) == 0 ? &*home : nullptr;
    };
    sink_.struct_size = sizeof sink_;
    sink_.ctx = this;
    sink_.reply = [](const raftcs_sink_t* sink, uint32_t entry, int32_t app_code, const void* data,
                     size_t size) { return self(sink->ctx).reply(entry, app_code, data, size); };
    sink_.push = [](const raftcs_sink_t* sink, uint64_t session, const void* data, size_t size) {
      return self(sink->ctx).push(session, data, size);
    };
    sink_.next_session = [](const raftcs_sink_t* sink, uint64_t after, const char* name,
                            const char* value, raftcs_live_session_t* out) {
      return self(sink->ctx).next_session(after, name, value, out);
    };
  }

  Status run() {
    RCS_TRY(send(hello()));
    for (;;) {
      const Bytes frame = receive();
      RCS_ASSIGN(message, wire::decode_program(frame));
      begin_call();
      std::visit([this](const auto& m) { on(m); }, message);
      RCS_TRY(send(done_));
    }
  }

 private:
  static Serving& self(void* ctx) { return *static_cast<Serving*>(ctx); }

  // --- the IPC channel --------------------------------------------------------------------------

  Status send(const wire::ProgramMessage& message) {
    RCS_TRY(current_check_status());
    // There is no timeout: the node kills this process when it no longer needs it.
    return ipc_.send(pushes_.before(wire::encode_program(message)), -1);
  }
  Bytes receive() {
    Bytes frame;
    net::Poller poller;
    poller.add(ipc_.event_fd());
    while (!ipc_.receive(&frame)) poller.wait(Mono::never());
    return frame;
  }
  // Returns the node's answer, which is valid until the next request. Returns nullptr on failure or
  // if the answer has another type.
  template <class Answer>
  const Answer* ask(const wire::ProgramMessage& question) {
    if (!send(question).is_ok()) return nullptr;
    answer_frame_ = receive();
    Result<wire::ProgramMessage> answer = wire::decode_program(answer_frame_);
    if (!answer) return nullptr;
    answer_ = std::move(*answer);
    if (const auto* credit = std::get_if<wire::ProgramCredit>(&answer_)) {
      pushes_.granted(*credit);
      answer_ = wire::ProgramStatus{credit->status};
    }
    return std::get_if<Answer>(&answer_);
  }
  raftcs_status_t ask_status(const wire::ProgramMessage& question) {
    const auto* answer = ask<wire::ProgramStatus>(question);
    return answer == nullptr ? RAFTCS_ERR_INTERNAL : answer->status;
  }

  wire::ProgramHello hello() const {
    wire::ProgramHello hello;
    hello.protocol = wire::kProgramProtocol;
    hello.name = plugin_.name;
    hello.version = plugin_.version;
    hello.vendor = plugin_.vendor;
    hello.license = plugin_.license;
    for (const raftcs_sm_type_t* t : plugin_.types) {
      wire::ProgramType& told = hello.types.emplace_back();
      told.id = t->id;
      told.flags = t->flags;
      told.apply_version_min = t->apply_version_min;
      told.apply_version_max = t->apply_version_max;
      told.snapshot_version_read_min = t->snapshot_version_read_min;
      told.snapshot_version_write = t->snapshot_version_write;
      rsm::Service service;
      service.type = t;
      told.digest_kind = service.digest_kind();
      told.call_timeout_ms = service.call_timeout_ms();
      if (const char* names = rsm::function_of(*t, &raftcs_sm_type_t::subscriptions))
        told.subscriptions = names;
      const auto [retry_code, retry_prefix] = plugin::retry_reply_of(*t);
      told.retry_code = retry_code;
      told.retry_prefix = retry_prefix;
      if (t->session_started != nullptr) told.calls |= wire::kHasSessionStarted;
      if (t->session_ended != nullptr) told.calls |= wire::kHasSessionEnded;
      if (rsm::function_of(*t, &raftcs_sm_type_t::session_presence) != nullptr)
        told.calls |= wire::kHasSessionPresence;
      if (rsm::function_of(*t, &raftcs_sm_type_t::timer) != nullptr) told.calls |= wire::kHasTimer;
      if (t->extension != nullptr) told.calls |= wire::kHasLeap;  // checked at the jump itself
      told.calls |= wire::kHasSave | wire::kHasQueries | wire::kHasLevel | wire::kHasSettings;
      if ((t->flags & RAFTCS_SM_CONCURRENT_QUERY) != 0)
        told.calls |= wire::kHasBeside | wire::kHasStreams;
    }
    return hello;
  }

  // --- a call
  // -------------------------------------------------------------------------------------

  void begin_call() {
    done_ = {};
    pushes_ = {};
    text_.clear();
    last_error_.clear();
    replied_.clear();
    waiting_.clear();
    waiting_bytes_.clear();
    sessions_.clear();
    fetched_.clear();
    sessions_at_ = 0;
  }

  // Calls the plugin, and stores its buffered replies and its next timer deadline in `done_`.
  template <class F>
  void call(F&& run) {
    done_.status =
        service_.type == nullptr
            ? RAFTCS_ERR_BAD_STATE
            : rsm::guarded(&text_, [&]() -> raftcs_status_t { return run(*service_.type); });
    if (done_.status != RAFTCS_OK && text_.empty()) text_ = last_error_;
    done_.reason = text_;
    done_.files_lost = home_ ? static_cast<uint32_t>(home_->lost.load()) : 0;
    if (home_) done_.files_bytes = home_->sizes.bytes;
    if (home_) done_.files_changed_bytes = home_->sizes.changed_bytes;
    for (const Waiting& w : waiting_)
      done_.replies.push_back({w.entry, w.app_code, {waiting_bytes_.data() + w.offset, w.size}});
    if (done_.status != RAFTCS_OK) return;
    LogTime at;
    std::string ignored;
    done_.value_status = service_.next_timer(&at, &ignored);
    done_.next_timer_ns = at.ns;
  }

  void on(const wire::ProgramCreate& m) {
    const std::string name(m.service);
    const auto type = std::find_if(plugin_.types.begin(), plugin_.types.end(),
                                   [&](const raftcs_sm_type_t* t) { return m.type == t->id; });
    if (type == plugin_.types.end() || service_.sm != nullptr) {
      done_.status = RAFTCS_ERR_INVALID_ARGUMENT;
      return;
    }
    service_.type = *type;
    if (!m.settings.empty())
      settings_.emplace(std::map<std::string, std::string>(m.settings.begin(), m.settings.end()));
    for (const wire::ProgramFiles& files : m.files) {
      home_.emplace();
      home_->fs = disk_.get();
      home_->activity = activity_;
      home_->where = {std::string(files.directory), std::string(files.prefix)};
      home_->at = {files.index, files.part};
      home_->bounds.pages_in_memory = home_->bounds.pages_for_views = files.pages_in_memory;
      home_->bounds.shares_disk = true;
    }
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      raftcs_sm_args_t args{sizeof args, m.apply_version, name.c_str()};
      const raftcs_status_t status = t.create(&host_, &args, &service_.sm);
      if (status != RAFTCS_OK) return status;
      if (service_.sm == nullptr) return RAFTCS_ERR_PLUGIN_FAILED;
      return service_.set_level(wire::ProgramLevel().level, Index()).code();
    });
  }

  void on(const wire::ProgramLevel& m) {
    call([&](const raftcs_sm_type_t&) { return service_.set_level(m.level, Index()).code(); });
  }

  void on(const wire::ProgramApply& m) {
    std::vector<raftcs_command_t> commands;
    commands.reserve(m.commands.size());
    for (const wire::ProgramCommand& c : m.commands)
      commands.push_back({c.index, c.session, c.data.data(), c.data.size()});
    replied_.assign(commands.size(), false);
    raftcs_apply_batch_t batch{};
    batch.struct_size = sizeof batch;
    batch.entry_stride = sizeof(raftcs_command_t);
    batch.count = static_cast<uint32_t>(commands.size());
    batch.apply_version = m.apply_version;
    batch.cluster_time_ns = m.time_ns;
    batch.commands = commands.data();
    batch.unix_time_ms = m.unix_time_ms;
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      return t.apply(service_.sm, &batch, &sink_);
    });
  }

  void on(const wire::ProgramQuery& m) {
    replied_.assign(1, false);
    const raftcs_query_t query{sizeof query,  m.apply_version, m.session,     m.time_ns,
                               m.data.data(), m.data.size(),   m.unix_time_ms};
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      return t.query(service_.sm, &query, &sink_);
    });
  }

  // Stops before a query that fails: the node repeats that one alone to get the reason.
  void on(const wire::ProgramQueries& m) {
    const Mono until = sys::mono_now() + kQueryBatchNs;
    is_query_batch_ = true;
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      for (uint32_t i = 0; i < m.commands.size(); ++i) {
        const wire::ProgramCommand& c = m.commands[i];
        const raftcs_query_t query{sizeof query,  m.apply_version, c.session,     m.time_ns,
                                   c.data.data(), c.data.size(),   m.unix_time_ms};
        replied_.assign(1, false);
        const bool is_ok =
            rsm::guarded(&text_, [&] { return t.query(service_.sm, &query, &sink_); }) == RAFTCS_OK;
        waiting_.resize(is_ok ? i + 1 : i);  // no reply counts as an empty one
        if (!is_ok) break;
        waiting_[i].entry = i;
        if (waiting_bytes_.size() > kQueryBatchReplyBytes || sys::mono_now() >= until) break;
      }
      return RAFTCS_OK;
    });
    is_query_batch_ = false;
  }

  void on(const wire::ProgramSessionStarted& m) {
    session_event(m, service_function(&raftcs_sm_type_t::session_started));
  }
  void on(const wire::ProgramSessionEnded& m) {
    session_event(m, service_function(&raftcs_sm_type_t::session_ended));
  }
  void on(const wire::ProgramSessionPresence& m) {
    session_event(m, service_function(&raftcs_sm_type_t::session_presence));
  }

  using Hook = raftcs_status_t (*)(void*, const raftcs_session_event_t*, const raftcs_sink_t*);
  Hook service_function(Hook raftcs_sm_type_t::* member) const {
    return service_.type == nullptr ? nullptr : rsm::function_of(*service_.type, member);
  }

  void session_event(const wire::ProgramSessionEvent& m, Hook hook) {
    const Strings strings(m.capabilities);
    std::vector<const void*> letters;
    std::vector<size_t> sizes;
    for (const std::string_view letter : m.undelivered) {
      letters.push_back(letter.data());
      sizes.push_back(letter.size());
    }
    raftcs_session_event_t event{};
    event.struct_size = sizeof event;
    event.end_reason = m.end_reason;
    event.session = m.session;
    event.cluster_time_ns = m.time_ns;
    event.capability_count = static_cast<uint32_t>(strings.names.size());
    event.capability_names = strings.names.data();
    event.capability_values = strings.values.data();
    event.undelivered_count = static_cast<uint32_t>(letters.size());
    event.undelivered = letters.data();
    event.undelivered_len = sizes.data();
    event.apply_version = m.apply_version;
    event.connected = m.connected != 0 ? 1 : 0;
    event.index = m.index;
    call([&](const raftcs_sm_type_t&) -> raftcs_status_t {
      return hook == nullptr ? RAFTCS_OK : hook(service_.sm, &event, &sink_);
    });
  }

  void on(const wire::ProgramTimer& m) {
    const raftcs_timer_t timer{sizeof timer, m.apply_version, m.time_ns, m.index, m.unix_time_ms};
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      const auto run = rsm::function_of(t, &raftcs_sm_type_t::timer);
      return run == nullptr ? RAFTCS_OK : run(service_.sm, &timer, &sink_);
    });
  }

  void on(const wire::ProgramLeap& m) {
    service_.apply_version = m.apply_version;
    call([&](const raftcs_sm_type_t&) {
      std::string what;
      const raftcs_status_t status = service_.leap(Index(), Index(m.index), &what);
      rsm::words_of_failure() = what;
      return status;
    });
  }

  void on(const wire::ProgramDigest&) {
    uint64_t value = 0;
    raftcs_status_t status = RAFTCS_OK;
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      if ((t.flags & RAFTCS_SM_HAS_DIGEST) == 0) return RAFTCS_ERR_UNSUPPORTED;
      std::string ignored;
      status = service_.digest(&value, &ignored);
      return RAFTCS_OK;
    });
    done_.digest = value;
    done_.value_status = status;
  }

  void on(const wire::ProgramBeside& m) {
    call([&](const raftcs_sm_type_t&) -> raftcs_status_t {
      const std::shared_ptr<rsm::Beside> beside = service_.beside();
      if (beside == nullptr) return RAFTCS_ERR_UNSUPPORTED;
      for (const std::string_view address : m.addresses) {
        const Status begun = serve_queries(beside, std::string(address));
        if (!begun.is_ok()) return begun.code();
      }
      return RAFTCS_OK;
    });
  }

  void name_files(const std::vector<wire::ProgramState>& states) {
    if (!home_ || states.empty()) return;
    home_->next = {states[0].index, states[0].part};
    home_->durable = {states[0].durable_index, states[0].durable_part};
  }

  void on(const wire::ProgramSave& m) {
    const std::string address(m.address);
    name_files(m.files);
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      void* snapshot = nullptr;
      const raftcs_status_t begun = t.snapshot_begin(service_.sm, &snapshot);
      return begun == RAFTCS_OK ? send_snapshot_concurrently(t, service_.sm, snapshot, address)
                                : begun;
    });
  }

  void on(const wire::ProgramSnapshot& m) {
    part_.clear();
    name_files(m.files);
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      void* snapshot = nullptr;
      const raftcs_status_t begun = t.snapshot_begin(service_.sm, &snapshot);
      if (begun != RAFTCS_OK) return begun;
      raftcs_writer_t writer{};
      writer.struct_size = sizeof writer;
      writer.ctx = this;
      writer.write = [](const raftcs_writer_t* w, const void* data, size_t size) {
        return self(w->ctx).write(data, size);
      };
      raftcs_status_t status = t.snapshot_write(service_.sm, snapshot, &writer);
      t.snapshot_end(service_.sm, snapshot);
      return status == RAFTCS_OK ? send_part() : status;
    });
  }
  raftcs_status_t write(const void* data, size_t size) {
    const char* at = static_cast<const char*>(data);
    while (size > 0) {
      const size_t n = std::min(size, kBufferedBytesMax - part_.size());
      part_.append(at, n);
      at += n;
      size -= n;
      if (part_.size() < kBufferedBytesMax) continue;
      if (const raftcs_status_t status = send_part(); status != RAFTCS_OK) return status;
    }
    return RAFTCS_OK;
  }
  raftcs_status_t send_part() {
    if (part_.empty()) return RAFTCS_OK;
    const raftcs_status_t status = ask_status(wire::ProgramWrite{part_});
    part_.clear();
    return status;
  }

  void on(const wire::ProgramRestore& m) {
    unread_ = {};
    at_end_ = false;
    call([&](const raftcs_sm_type_t& t) -> raftcs_status_t {
      raftcs_snapshot_info_t info{sizeof info, m.snapshot_version, m.index};
      raftcs_reader_t reader{};
      reader.struct_size = sizeof reader;
      reader.ctx = this;
      reader.read = [](const raftcs_reader_t* r, void* out, size_t size, size_t* n) {
        return self(r->ctx).read(out, size, n);
      };
      const raftcs_status_t status = t.restore(service_.sm, &info, &reader);
      if (status != RAFTCS_OK || unread_.empty()) return status;
      rsm::words_of_failure() = "restore did not read the snapshot to its end";
      return RAFTCS_ERR_CORRUPT;
    });
  }
  raftcs_status_t read(void* out, size_t size, size_t* n) {
    *n = 0;
    if (unread_.empty() && !at_end_ && size > 0) {
      const auto* data = ask<wire::ProgramData>(wire::ProgramRead{});
      if (data == nullptr) return RAFTCS_ERR_INTERNAL;
      unread_frame_ = answer_frame_;
      unread_ = data->data;
      at_end_ = unread_.empty();
    }
    *n = std::min(size, unread_.size());
    if (*n > 0) std::memcpy(out, unread_.data(), *n);
    unread_.remove_prefix(*n);
    return RAFTCS_OK;
  }

  template <class Other>
  void on(const Other&) {  // the message is not a call
    done_.status = RAFTCS_ERR_UNSUPPORTED;
  }

  // --- requests from the plugin -----------------------------------------------------------------

  // Any thread may log. Only the main thread may use the channel, so the others write to stderr.
  void log(int32_t level, std::string_view text) {
    if (::syscall(SYS_gettid) != thread_)
      return write_line(with_level(level, single_line(std::string(text))));
    if (level >= RAFTCS_LOG_ERROR) last_error_ = text;
    (void)send(wire::ProgramLog{level, text});
  }

  raftcs_status_t reply(uint32_t entry, int32_t app_code, const void* data, size_t size) {
    if (replied_.empty()) return RAFTCS_ERR_BAD_STATE;       // hooks cannot reply
    if (app_code == rsm::kReplyEvicted && !is_query_batch_)  // see rsm::is_evicted
      return ask_status(wire::ProgramReply{entry, app_code, {}});
    if (entry >= replied_.size() || app_code < 0 || (data == nullptr && size != 0))
      return RAFTCS_ERR_INVALID_ARGUMENT;
    if (replied_[entry]) return RAFTCS_ERR_BAD_STATE;
    const std::string_view bytes(static_cast<const char*>(data), size);
    if (!is_query_batch_ &&
        (size > kSmallReplyBytes || waiting_bytes_.size() + size > kBufferedBytesMax)) {
      const raftcs_status_t status = ask_status(wire::ProgramReply{entry, app_code, bytes});
      replied_[entry] = status == RAFTCS_OK;
      return status;
    }
    waiting_.push_back({entry, app_code, waiting_bytes_.size(), size});
    waiting_bytes_.append(bytes);
    replied_[entry] = true;
    return RAFTCS_OK;
  }

  raftcs_status_t push(uint64_t session, const void* data, size_t size) {
    if (data == nullptr && size != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (is_query_batch_) return RAFTCS_ERR_BAD_STATE;
    const auto request = pushes_.push(session, {static_cast<const char*>(data), size});
    return request ? ask_status(*request) : RAFTCS_OK;
  }

  struct Strings {
    explicit Strings(const wire::Texts& all) {
      texts.reserve(2 * all.size());
      for (const auto& [name, value] : all) {
        names.push_back(texts.emplace_back(name).c_str());
        values.push_back(texts.emplace_back(value).c_str());
      }
    }
    std::vector<std::string> texts;
    std::vector<const char*> names, values;
  };
  struct LiveSession {
    LiveSession(const wire::ProgramSession& s)
        : session(s.session), connected(s.connected), strings(s.capabilities) {}
    uint64_t session;
    uint32_t connected;
    Strings strings;
  };

  // Fetches one session at first, and batches once the plugin continues an iteration.
  raftcs_status_t next_session(uint64_t after, const char* name, const char* value,
                               raftcs_live_session_t* out) {
    if (out == nullptr || out->struct_size < sizeof *out || (name == nullptr && value != nullptr))
      return RAFTCS_ERR_INVALID_ARGUMENT;
    if (is_query_batch_) return RAFTCS_ERR_BAD_STATE;
    const std::string wanted_name(name == nullptr ? "" : name);
    const std::string wanted_value(value == nullptr ? "" : value);
    const bool goes_on = sessions_at_ > 0 && sessions_[sessions_at_ - 1].session == after &&
                         wanted_name == walk_name_ && wanted_value == walk_value_;
    if (!goes_on || sessions_at_ == sessions_.size()) {
      const auto* found = ask<wire::ProgramSessions>(
          wire::ProgramNextSession{after, wanted_name, wanted_value, goes_on ? kSessionsMax : 1});
      if (found == nullptr) return RAFTCS_ERR_INTERNAL;
      if (found->sessions.empty())
        return found->status == RAFTCS_OK ? RAFTCS_ERR_NOT_FOUND : found->status;
      fetched_.push_back(std::exchange(sessions_, {}));  // keeps their strings valid for the call
      for (const wire::ProgramSession& s : found->sessions) sessions_.emplace_back(s);
      sessions_at_ = 0;
      walk_name_ = wanted_name;
      walk_value_ = wanted_value;
    }
    const LiveSession& s = sessions_[sessions_at_++];
    out->connected = s.connected != 0 ? 1 : 0;
    out->session = s.session;
    out->capability_count = static_cast<uint32_t>(s.strings.names.size());
    out->capability_names = s.strings.names.data();
    out->capability_values = s.strings.values.data();
    return RAFTCS_OK;
  }

  const plugin::LoadedPlugin& plugin_;
  net::IpcChannel ipc_;
  const long thread_ = ::syscall(SYS_gettid);
  raftcs_host_t host_{};
  raftcs_sink_t sink_{};
  const std::unique_ptr<sys::FileSystem> disk_ =
      sys::gate_writes(sys::posix_file_system(), current_check_sink());
  const std::shared_ptr<files::Activity> activity_;
  std::optional<files::Home> home_;  // location of the service's state files
  std::optional<plugin::OfferedSettings> settings_;
  rsm::Service service_;
  Bytes answer_frame_;
  wire::ProgramMessage answer_;

  // State of the call in progress.
  wire::ProgramDone done_;
  PushBatch pushes_;
  std::string text_, last_error_;  // why the call failed, and what the plugin logged in it
  struct Waiting {
    uint32_t entry;
    int32_t app_code;
    size_t offset, size;
  };
  std::vector<Waiting> waiting_;
  std::string waiting_bytes_;
  bool is_query_batch_ = false;  // the node answers no questions
  std::vector<bool> replied_;    // empty: the call has no replies
  std::vector<LiveSession> sessions_;
  std::vector<std::vector<LiveSession>> fetched_;
  size_t sessions_at_ = 0;
  std::string walk_name_, walk_value_;
  std::string part_;  // unsent bytes of the snapshot being written
  Bytes unread_frame_;
  std::string_view unread_;  // unread bytes of the snapshot being restored
  bool at_end_ = false;
};

}  // namespace

Status serve(const std::string& path, const std::string& known_as, const std::string& address) {
  // After a failed check, this process writes and sends nothing, and returns the failure. The node
  // treats its exit as a crash, and recovers the service.
  const auto checks = std::make_shared<CheckSink>();
  const CheckScope scope(checks.get());
  const raftcs_host_t quiet = quiet_host();
  const auto accept = [](const std::string&) { return Status::ok(); };
  RCS_ASSIGN(plugin, plugin::load_plugin(path, &quiet, accept, known_as));
  if (address == tables::kWorkerAddress) {
    tables::WorkerLink link(tables::kWorkerDescriptor);
    return tables::serve(link, plugin.types, plugin.version);
  }
  RCS_ASSIGN(line, net::IpcChannel::connect(address));
  return Serving(plugin, std::move(line), inherited_activity()).run();
}

}  // namespace raftcs::isolated
