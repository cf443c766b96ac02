// instance.cpp: see instance.hpp.
#include "isolated/instance.hpp"

#include <algorithm>
#include <utility>

#include "base/check_sink.hpp"
#include "base/statuses.hpp"
#include "isolated/sink.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {
namespace {

constexpr size_t kPartBytes = 1 << 20;  // chunk size when restoring a snapshot
constexpr int kFilesTimeouts = 10;  // all changed pages are stored before a snapshot's first part
// A directory's checkpoint sends nothing until all of it is copied and hashed, however large it is.
constexpr DurationNs kUnlimitedNs = INT64_MAX / 2;

// Error statuses are negative. A positive one was probably meant as an app_code for the client.
std::string reason_of(const wire::ProgramDone& done) {
  if (done.status < 0 || !done.reason.empty()) return std::string(done.reason);
  return "which halts the service; to reject a command, set the app_code of its reply";
}

raftcs_status_t fail_call(const Status& why) {
  rsm::words_of_failure() = why.text();
  return RAFTCS_ERR_PLUGIN_FAILED;
}

wire::Texts settings_in(const raftcs_host_t* host) {
  const auto* offered = static_cast<const raftcs_service_settings_t*>(
      host->extension(host, RAFTCS_SETTINGS_EXTENSION));
  wire::Texts settings;
  for (uint32_t i = 0; offered != nullptr && i < offered->count; ++i)
    settings.emplace_back(offered->names[i], offered->values[i]);
  return settings;
}

}  // namespace

Instance::Instance(Launch launch, About about, const raftcs_host_t* host,
                   const raftcs_sm_args_t& args, rsm::Supervision& supervision)
    : launch_(std::move(launch)),
      apply_version_(args.apply_version),
      about_(std::move(about)),
      service_(args.service == nullptr ? "" : args.service),
      host_(host),
      supervision_(supervision),
      home_(about_.has_files ? files::home_of(host) : nullptr) {
  if (supervision.is_cancelled) launch_.is_cancelled = supervision.is_cancelled;
}

void Instance::warn(const std::string& text) const {
  const std::string line =
      "service '" + service_ + "' (" + about_.type + ", " + launch_.name + "): " + text;
  host_->log(host_, RAFTCS_LOG_WARNING, line.data(), line.size());
}

// --- the process --------------------------------------------------------------------------------

Status Instance::start_at(uint32_t apply_version) {
  ReceivedMessage hello;
  const auto say = [host = host_](int level, std::string_view text) {
    host->log(host, level, text.data(), text.size());
  };
  Launch launch = launch_;
  launch.on_stopped = supervision_.on_stopped;
  launch.is_cancelled = [this] {
    return (launch_.is_cancelled && launch_.is_cancelled()) || must_abort_query();
  };
  RCS_ASSIGN(program, Program::start(launch, say, &hello));
  program_ = std::move(program);
  uint32_t calls = 0;
  for (const wire::ProgramType& type : std::get<wire::ProgramHello>(hello.message).types)
    calls |= type.calls;
  wire::ProgramCreate message{about_.type, service_, apply_version, {}, settings_in(host_)};
  if (!message.settings.empty() && (calls & wire::kHasSettings) == 0) {
    message.settings.clear();
    warn("the settings services." + service_ + ".* are not used: they need a type in C or C++");
  }
  if (home_ != nullptr) {
    program_->activity()->continue_totals_from(*home_->activity);
    home_->activity = program_->activity();
    message.files.push_back({home_->where.directory, home_->where.prefix, home_->at.index,
                             home_->at.part, home_->bounds.pages_in_memory});
  }
  const Result<ReceivedMessage> created = ask(message, nullptr);
  if (created) take_timer(done_of(*created));
  return status_of(created, "on creation");
}

Status Instance::status_of(const Result<ReceivedMessage>& word, const char* when) {
  if (!word || done_of(*word).status == RAFTCS_OK) return word.status();
  const wire::ProgramDone& done = done_of(*word);
  return {RAFTCS_ERR_PLUGIN_FAILED, "the plugin returned " + status_in_words(done.status) + " " +
                                        when + (done.reason.empty() ? "" : ": ") +
                                        std::string(done.reason)};
}

Status Instance::lose(rsm::ProcessExit exit, Status why) {
  program_.reset();
  beside_ = query_channels_ = nullptr;
  if (const auto saving = std::exchange(saving_, {}).lock()) {
    saving->give_up();
    if (saving->image() == nullptr) {  // the snapshot may be the cause, not the call
      supervision_.has_lost_save = true;
      if (exit == rsm::ProcessExit::crashed) exit = rsm::ProcessExit::killed;
    }
  }
  supervision_.exit = exit;
  return lost_ = std::move(why);
}

Result<ReceivedMessage> Instance::complete(const Try& attempt) {
  using rsm::ProcessExit;
  RCS_TRY(current_check_status());  // the process writes state files past the node's gate
  RCS_TRY(lost_);
  if (std::string how = program_ ? program_->exit_description() : std::string(); !how.empty())
    return lose(ProcessExit::killed, {kProcessKilled, std::move(how)});
  const Status started = program_ ? Status::ok() : start();
  Result<ReceivedMessage> word = started.is_ok() ? attempt() : Result<ReceivedMessage>(started);
  if (word && done_of(*word).status != RAFTCS_ERR_NO_MEMORY) return word;
  if (word)
    return lose(ProcessExit::crashed, {kProcessExited, "the plugin process ran out of memory"});
  const raftcs_status_t code = word.status().code();
  if (code == kProcessKilled) return lose(ProcessExit::killed, word.status());
  if (code == RAFTCS_ERR_TIMED_OUT) return lose(ProcessExit::query_aborted, word.status());
  const bool is_refusal = !started.is_ok() && code != kProcessExited;
  return lose(is_refusal ? ProcessExit::none : ProcessExit::crashed, word.status());
}

bool Instance::must_abort_query() {
  const auto& is_in_the_way = supervision_.is_query_blocking;
  is_query_aborted_ = sys::mono_now() >= query_deadline_ && (!is_in_the_way || is_in_the_way());
  return is_query_aborted_;
}

// An aborted batch is repeated query by query. An inline service runs nothing else in between, so
// its batch gets less time.
Result<ReceivedMessage> Instance::complete_query(const Try& attempt, bool is_batch) {
  return complete([&]() -> Result<ReceivedMessage> {
    const DurationNs limit_ns =
        launch_.blocking_query_ns / (is_batch && !supervision_.is_query_blocking ? 2 : 1);
    if (limit_ns != 0) query_deadline_ = sys::mono_now() + limit_ns;
    Result<ReceivedMessage> word = attempt();
    query_deadline_ = Mono::never();
    if (!std::exchange(is_query_aborted_, false)) return word;
    return Status(RAFTCS_ERR_TIMED_OUT,
                  "the query was aborted because it ran for more than " +
                      std::to_string(limit_ns / kNsPerMs) +
                      " ms while other calls waited (plugins.blocking_query_ms)");
  });
}

Result<ReceivedMessage> Instance::talk(const Bytes& frame, const Answerer& answer,
                                       DurationNs timeout_ns) {
  RCS_TRY(program_->send(frame));
  for (;;) {
    RCS_ASSIGN(word, program_->receive(timeout_ns));
    if (const auto* done = std::get_if<wire::ProgramDone>(&word.message)) {
      if (home_ != nullptr && done->files_lost != 0)
        home_->lost = done->files_lost == 1 ? files::Lost::absent : files::Lost::damaged;
      if (home_ != nullptr) home_->sizes = {done->files_bytes, done->files_changed_bytes};
      return word;
    }
    RCS_ASSIGN(reply, answer(word));
    if (!reply.empty()) RCS_TRY(program_->send(reply));
  }
}

Result<ReceivedMessage> Instance::ask(const wire::ProgramMessage& message,
                                      const raftcs_sink_t* sink, DurationNs timeout_ns) {
  const auto answer = [sink](const ReceivedMessage& question) {
    return ask_sink(sink, question.message);
  };
  return talk(wire::encode_program(message), answer, timeout_ns);
}

// --- calls --------------------------------------------------------------------------------------

void Instance::take_timer(const wire::ProgramDone& done) {
  next_timer_ns_ = done.next_timer_ns;
  next_timer_status_ = done.value_status;
}

raftcs_status_t Instance::finish(const Result<ReceivedMessage>& word, const raftcs_sink_t* sink,
                                 bool sets_timer) {
  if (!word) return fail_call(word.status());
  const wire::ProgramDone& done = done_of(*word);
  if (done.status != RAFTCS_OK) {
    rsm::words_of_failure() = reason_of(done);
    return done.status;
  }
  if (const Status passed = sink ? pass_replies(sink, done) : Status::ok(); !passed.is_ok())
    return fail_call(passed);
  if (sets_timer) take_timer(done);
  return RAFTCS_OK;
}

raftcs_status_t Instance::create() {
  return finish(complete([] { return ReceivedMessage{{}, wire::ProgramDone{}}; }), nullptr, false);
}

raftcs_status_t Instance::change(const wire::ProgramMessage& call, const raftcs_sink_t* sink) {
  return finish(complete([&] { return ask(call, sink, launch_.call_timeout_ns); }), sink, true);
}

// A process starts with the rules of the lower levels.
raftcs_status_t Instance::set_level(uint32_t level) {
  if (level < rsm::kLevelFileCount) return RAFTCS_OK;
  return change(level_.emplace(wire::ProgramLevel{level}), nullptr);
}

raftcs_status_t Instance::query(const wire::ProgramMessage& call, const raftcs_sink_t* sink) {
  return finish(complete_query([&] { return ask(call, sink, launch_.call_timeout_ns); }), sink,
                false);
}

std::vector<rsm::QueryResult> Instance::query_batch(std::span<const raftcs_query_t> batch) {
  std::vector<rsm::QueryResult> results;
  if (!about_.has_queries) return results;
  wire::ProgramQueries call{{batch.front().apply_version, batch.front().cluster_time_ns, {}}};
  call.unix_time_ms = batch.front().unix_time_ms;
  for (const raftcs_query_t& each : batch)
    call.commands.push_back({0, each.session, {static_cast<const char*>(each.data), each.len}});
  const Result<ReceivedMessage> word =
      complete_query([&] { return ask(call, nullptr, launch_.call_timeout_ns); }, true);
  if (!word || done_of(*word).status != RAFTCS_OK) return results;
  for (const wire::ProgramReply& reply : done_of(*word).replies) {
    if (reply.entry != results.size() || reply.entry >= batch.size() || reply.app_code < 0) break;
    rsm::QueryResult& result = results.emplace_back();
    result.app_code = reply.app_code;
    result.data = Bytes(word->frame.owner(), reply.data.data(), reply.data.size());
  }
  return results;
}

uint64_t Instance::digest() {
  const Result<ReceivedMessage> word =
      complete([&] { return ask(wire::ProgramDigest{}, nullptr); });
  value_status_ = finish(word, nullptr, false);
  if (value_status_ == RAFTCS_OK) value_status_ = done_of(*word).value_status;
  return value_status_ == RAFTCS_OK ? done_of(*word).digest : 0;
}

int64_t Instance::next_timer_ns() {
  value_status_ = next_timer_status_;
  return next_timer_ns_;
}

const void* Instance::beside() {
  if (query_channels_ != nullptr && query_channels_->hangs())
    warn(lose(rsm::ProcessExit::killed,
              {kProcessKilled, "all queries hang; restarting the plugin process"})
             .text());
  if (query_channels_ != nullptr && !query_channels_->has_ended()) return &beside_;
  beside_ = query_channels_ = nullptr;
  std::shared_ptr<QueryChannels> lines;
  const Result<ReceivedMessage> word = complete([&]() -> Result<ReceivedMessage> {
    using Kind = net::IpcChannel::Kind;
    auto listening =
        QueryChannels::listen(program_->end_fd(), about_.has_streams ? Kind::kStream : Kind::kPair,
                              launch_.query_channels);
    lines = listening ? std::move(*listening) : nullptr;
    if (lines == nullptr)
      return ReceivedMessage{{}, wire::ProgramDone{}};  // no fault of the process
    const std::vector<std::string> addresses = lines->addresses();
    return ask(wire::ProgramBeside{{addresses.begin(), addresses.end()}}, nullptr);
  });
  if (!status_of(word, "").is_ok() || !lines || !lines->meet(launch_.timeout_ns)) return nullptr;
  beside_ = query_channels_ = std::move(lines);
  return &beside_;
}

// --- snapshots ----------------------------------------------------------------------------------

raftcs_status_t Instance::snapshot(TakenSnapshot* out) {
  Image about;
  about.snapshot_version = about_.snapshot_version;
  about.index = index_;
  std::vector<wire::ProgramState> files;
  if (home_ != nullptr) {
    const files::Label label = home_->begin_snapshot();
    files.push_back({label.index, label.part, home_->durable.index, home_->durable.part});
  }
  // A concurrent snapshot needs memory and a thread, which the process may not have.
  // A directory's needs little, and would hold up commands until plugins.timeout_ms ends it.
  if (about_.saves && (!supervision_.has_lost_save.exchange(false) ||
                       about_.kind == files::CheckpointKind::directory))
    saving_ = out->saving = save(about, files);
  if (out->saving != nullptr) return RAFTCS_OK;
  const Result<ReceivedMessage> word = complete([&] {
    const auto image = std::make_shared<Image>(about);
    out->image = image;
    return talk(wire::encode_program(wire::ProgramSnapshot{files}),
                [&](const ReceivedMessage& question) -> Result<Bytes> {
                  const auto* part = std::get_if<wire::ProgramWrite>(&question.message);
                  if (part == nullptr) return ask_sink(nullptr, question.message);
                  if (!part->data.empty())
                    image->add(Bytes(question.frame.owner(), part->data.data(), part->data.size()));
                  return wire::encode_program(wire::ProgramStatus{});
                });
  });
  return finish(word, nullptr, false);
}

std::shared_ptr<SnapshotReceiver> Instance::save(const Image& about,
                                                 const std::vector<wire::ProgramState>& files) {
  std::shared_ptr<SnapshotReceiver> saving;
  const Result<ReceivedMessage> word = complete([&]() -> Result<ReceivedMessage> {
    const DurationNs timeout_ns =
        about_.kind == files::CheckpointKind::directory
            ? kUnlimitedNs
            : launch_.timeout_ns * (home_ == nullptr ? 1 : kFilesTimeouts);
    // Over ZeroMQ the parts would delay the I/O thread that carries all of the node's traffic.
    using Kind = net::IpcChannel::Kind;
    auto begun = SnapshotReceiver::begin(launch_.is_program() ? Kind::kPair : Kind::kStream, about,
                                         timeout_ns, program_->end_fd());
    saving = begun ? std::move(*begun) : nullptr;
    if (saving == nullptr)
      return ReceivedMessage{{}, wire::ProgramDone{}};  // no fault of the process
    return ask(wire::ProgramSave{saving->address(), files}, nullptr);
  });
  if (!word) supervision_.has_lost_save = true;
  return status_of(word, "").is_ok() ? saving : nullptr;
}

raftcs_status_t Instance::write(const TakenSnapshot& taken, const raftcs_writer_t* writer) {
  if (taken.saving != nullptr) {
    const raftcs_status_t status =
        taken.saving->write(writer, launch_.is_cancelled, keeps_snapshots());
    if (home_ != nullptr && taken.saving->found_corruption())
      home_->lost = files::Lost::damaged;
    else if (status == RAFTCS_ERR_PLUGIN_FAILED)
      supervision_.has_lost_save = true;
    return status;
  }
  for (const Bytes& part : taken.image->parts) {
    const raftcs_status_t status = writer->write(writer, part.data(), part.size());
    if (status != RAFTCS_OK) return status;
  }
  return RAFTCS_OK;
}

Result<Bytes> Instance::read_part(const raftcs_reader_t* reader) {
  std::vector<uint8_t> part(kPartBytes);
  size_t size = 0;
  for (size_t n = 1; n > 0 && size < part.size(); size += n) {
    const raftcs_status_t read = reader->read(reader, part.data() + size, part.size() - size, &n);
    if (read != RAFTCS_OK) return Status(read, "its snapshot cannot be read");
  }
  part.resize(size);
  return Bytes::adopt(std::move(part));
}

Result<ReceivedMessage> Instance::load(const wire::ProgramRestore& about,
                                       const std::function<Result<Bytes>()>& next) {
  beside_ = query_channels_ = nullptr;  // the program reopens its files
  return talk(wire::encode_program(about), [&](const ReceivedMessage& word) -> Result<Bytes> {
    if (!std::holds_alternative<wire::ProgramRead>(word.message))
      return ask_sink(nullptr, word.message);
    RCS_ASSIGN(part, next());
    return wire::encode_program(wire::ProgramData{part.view()});
  });
}

raftcs_status_t Instance::restore(const raftcs_snapshot_info_t& info,
                                  const raftcs_reader_t* reader) {
  index_ = info.index;
  const Result<ReceivedMessage> word = complete([&] {
    return load({info.snapshot_version, info.index}, [reader] { return read_part(reader); });
  });
  return finish(word, nullptr, true);
}

}  // namespace raftcs::isolated
