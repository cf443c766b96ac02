// engine_machine.cpp: see engine_machine.hpp.
#include "sim/engine_machine.hpp"

#include <array>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "base/crc32c.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "checkpoints/home.hpp"
#include "plugin/files_type.hpp"
#include "sim/ledger_bytes.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kCommandsPerAlarm = 8;
constexpr DurationNs kEngineAlarmNs = 70 * kNsPerMs;
constexpr uint64_t kTailRecordsMax = 16, kSegmentsMax = 8;

struct EngineState {  // the beginning of `tail`
  uint64_t commands = 0;
  uint64_t flushed = 0;  // the commands that are in segments
  int64_t alarm_ns = INT64_MAX;
  uint64_t rung = 0;
  uint64_t last_entry = 0;
  int64_t unix_ms = 0;  // of the last command or timer
  uint64_t checksum = 0;
};

struct CommandRecord {
  uint64_t number = 0;
  uint64_t writer = 0;
  std::array<char, 376> padding{};
  uint64_t checksum = 0;
};

template <class Block>
uint64_t checksum_of(const Block& block) {
  return crc32c(1, &block, sizeof block - sizeof block.checksum);
}

struct EngineSegment {
  uint64_t first = 0, count = 0;
  std::string name;  // FIRST-COUNT-WRITER
};

struct EngineView {
  EngineState state;
  std::vector<EngineSegment> segments;
  std::vector<CommandRecord> tail;
};

// The engine returns this if its files are intact, but not those of a checkpoint.
Status wrong_files() { return {RAFTCS_ERR_BAD_STATE, "its file is wrong"}; }

class SmallEngine {
 public:
  SmallEngine(const raftcs_host_t* host, std::string name)
      : name_(std::move(name)),
        fs_(*files::home_of(host)->fs),
        path_(static_cast<const raftcs_directory_t*>(
                  host->extension(host, RAFTCS_DIRECTORY_EXTENSION))
                  ->path),
        process_{rsm::supervision_of(host)},
        writer_(++engine_record_.instances),
        random_(writer_) {
    engine_record_.created.push_back(path_);
  }
  ~SmallEngine() { check_directory(); }
  SmallEngine(const SmallEngine&) = delete;
  SmallEngine& operator=(const SmallEngine&) = delete;

  raftcs_status_t open() {
    const Status loaded = load();
    return loaded.is_ok() ? process_.failure_point("a replica failed in create") : code_of(loaded);
  }

  raftcs_status_t apply(const raftcs_apply_batch_t& batch, const raftcs_sink_t* sink) {
    check_directory();
    if (spares_fail_) return RAFTCS_ERR_PLUGIN_FAILED;
    for (uint32_t i = 0; i < batch.count; ++i) {
      const auto* command = reinterpret_cast<const raftcs_command_t*>(
          reinterpret_cast<const char*>(batch.commands) + size_t{i} * batch.entry_stride);
      now_.state.last_entry = command->index;
      pass_time(engine_record_.last_unix_ms = batch.unix_time_ms);
      if (const auto decoded = decode_command(command->data, command->len))
        engine_record_.unix_ms[{decoded->op.who, decoded->op.what}] = batch.unix_time_ms;
      if (const raftcs_status_t status = code_of(append(batch.cluster_time_ns))) return status;
      if (engine_record_.during_command) engine_record_.during_command();
      if (const auto status = process_.failure_point("a replica failed in a command"))
        return status;
      const bool is_wrong = engine_record_.lies && engine_record_.lies();
      const std::string reply = spare_reply(name_, is_wrong ? 0 : now_.state.commands);
      if (const auto status = sink->reply(sink, i, 0, reply.data(), reply.size());
          status != RAFTCS_OK && status != RAFTCS_ERR_TOO_LARGE)
        return status;
      const std::string push = std::string(kEnginePush) + reply;
      if (now_.state.commands % kCommandsPerPush == 0)  // a full window may refuse it
        sink->push(sink, command->session, push.data(), push.size());
    }
    return code_of(work_in_background());
  }

  raftcs_status_t query(std::string_view text, const raftcs_sink_t* sink) {
    check_directory();
    if (const auto status = process_.failure_point("a replica failed in a query")) return status;
    std::string reply = spare_reply(name_, now_.state.commands);
    if (text == kReadAllPages) {
      std::vector<CommandRecord> all;
      for (const EngineSegment& segment : now_.segments)
        if (const raftcs_status_t status = code_of(read_segment(segment, &all))) return status;
      reply += " " + std::to_string(digest());
      if (now_.state.alarm_ns != INT64_MAX) reply += kAlarmPending;
    }
    return sink->reply(sink, 0, 0, reply.data(), reply.size());
  }

  int64_t next_timer_ns() const { return now_.state.alarm_ns; }
  EngineReading read(const raftcs_query_t& query) const {
    check_directory();
    if (query.unix_time_ms < now_.state.unix_ms) violate("a read's time of day went back");
    return {now_.state.commands, Index(now_.state.last_entry), query.unix_time_ms};
  }
  raftcs_status_t ring(const raftcs_timer_t& timer) {
    const bool is_early = timer.cluster_time_ns < now_.state.alarm_ns;
    if (is_early && timer.unix_time_ms != 0 && now_.state.alarm_ns != INT64_MAX) {
      engine_record_.events.push_back("an engine's timer ran for a new time of day");
      return RAFTCS_OK;
    }
    if (is_early) violate("a timer ran early or twice");
    pass_time(timer.unix_time_ms);
    engine_record_.events.push_back("an engine's timer ran");
    now_.state.alarm_ns = INT64_MAX;
    ++now_.state.rung;
    if (const raftcs_status_t status = code_of(write_state())) return status;
    return process_.failure_point("a replica failed in a timer");
  }
  uint64_t digest() const {
    EngineState logical = now_.state;
    logical.flushed = 0;
    return checksum_of(logical);
  }

  // Merged segments stay on the disk until no view needs them.
  raftcs_status_t begin_view(void** out) {
    if (const auto status = process_.failure_point("a replica failed to begin a checkpoint"))
      return status;
    ++views_;
    *out = new EngineView(now_);
    return RAFTCS_OK;
  }
  void end_view(void* view) {
    delete static_cast<EngineView*>(view);
    --views_;
  }

  raftcs_status_t write_checkpoint(const EngineView* frozen, const std::string& directory) {
    check_directory();
    const EngineView& view = frozen != nullptr ? *frozen : now_;
    if (view.state.commands != now_.state.commands)
      engine_record_.events.push_back("an engine wrote a checkpoint of an earlier state");
    if (const raftcs_status_t status = code_of(link_segments(view, directory))) return status;
    if (const auto status = process_.concurrent_failure_point("a replica failed in a checkpoint"))
      return status;
    return code_of(write_tail(view, directory));
  }

 private:
  void violate(const std::string& what) const { engine_record_.violation = path_ + ": " + what; }
  void pass_time(int64_t unix_ms) {
    if (unix_ms < std::exchange(now_.state.unix_ms, unix_ms)) violate("the time of day went back");
  }
  void check_directory() const {
    if (fs_.info(path_).status().code() == RAFTCS_ERR_NOT_FOUND)
      violate("it was deleted while its instance lived");
  }
  raftcs_status_t code_of(const Status& status) const {
    if (status.code() == wrong_files().code() && status.text() == wrong_files().text())
      violate("the files are not those of a checkpoint");
    if (status.code() == RAFTCS_ERR_CORRUPT)
      engine_record_.events.push_back("an engine read a corrupt file");
    return status.code();
  }
  std::string path_of(const EngineSegment& segment) const {
    return path_ + "/segments/" + segment.name;
  }

  template <class Block>
  static Status read_blocks(sys::File& file, uint64_t offset, Block* out, size_t count) {
    RCS_ASSIGN(n, file.read_at(offset, out, count * sizeof(Block)));
    const bool is_intact =
        n == count * sizeof(Block) && std::all_of(out, out + count, [](const Block& block) {
          return block.checksum == checksum_of(block);
        });
    return is_intact ? Status::ok() : Status(RAFTCS_ERR_CORRUPT, "a wrong checksum");
  }
  static Status read_records(sys::File& file, uint64_t offset, uint64_t first, uint64_t count,
                             std::vector<CommandRecord>* out) {
    const size_t at = out->size();
    out->resize(at + count);
    RCS_TRY(read_blocks(file, offset, out->data() + at, count));
    for (uint64_t i = 0; i < count; ++i)
      if ((*out)[at + i].number != first + i) return wrong_files();
    return Status::ok();
  }
  Status read_segment(const EngineSegment& segment, std::vector<CommandRecord>* out) const {
    RCS_ASSIGN(file, fs_.open(path_of(segment), sys::OpenMode::read));
    return read_records(*file, 0, segment.first, segment.count, out);
  }

  Status load() {
    RCS_ASSIGN(names, fs_.list(path_));
    if (names.empty()) {
      RCS_TRY(fs_.create_directory(path_ + "/segments"));
      RCS_TRY(write_tail(now_, path_));
    } else if (names != std::vector<std::string>{"lock", "segments", "tail"}) {
      return wrong_files();
    } else {
      engine_record_.events.push_back("an engine began with a checkpoint");
    }
    RCS_ASSIGN(tail, fs_.open(path_ + "/tail", sys::OpenMode::read_write));
    tail_ = std::move(tail);
    EngineState& state = now_.state;
    RCS_TRY(read_blocks(*tail_, 0, &state, 1));
    RCS_TRY(read_records(*tail_, sizeof state, state.flushed + 1, state.commands - state.flushed,
                         &now_.tail));
    RCS_ASSIGN(segments, fs_.list(path_ + "/segments"));
    for (const std::string& name : segments)
      now_.segments.push_back(
          {std::stoull(name), std::stoull(name.substr(name.find('-') + 1)), name});
    std::ranges::sort(now_.segments, {}, &EngineSegment::first);
    uint64_t next = 1;
    for (const EngineSegment& segment : now_.segments) {
      if (segment.first != next) return wrong_files();
      next += segment.count;
    }
    return next == state.flushed + 1 ? Status::ok() : wrong_files();
  }

  Status write_state() {
    now_.state.checksum = checksum_of(now_.state);
    return tail_->write_at(0, &now_.state, sizeof now_.state);
  }

  Status append(int64_t time_ns) {
    CommandRecord& record = now_.tail.emplace_back();
    record.number = ++now_.state.commands;
    record.writer = writer_;
    record.checksum = checksum_of(record);
    if (record.number % kCommandsPerAlarm == 0 && now_.state.alarm_ns == INT64_MAX)
      now_.state.alarm_ns = time_ns + kEngineAlarmNs;
    RCS_TRY(tail_->write_at(sizeof(EngineState) + (now_.tail.size() - 1) * sizeof record, &record,
                            sizeof record));
    return write_state();
  }

  Result<EngineSegment> write_segment(const std::vector<CommandRecord>& records) {
    EngineSegment segment{records.front().number, records.size(), {}};
    segment.name = std::to_string(segment.first) + "-" + std::to_string(segment.count) + "-" +
                   std::to_string(writer_);
    RCS_ASSIGN(file, fs_.open(path_of(segment), sys::OpenMode::create));
    RCS_TRY(file->write_at(0, records.data(), records.size() * sizeof(CommandRecord)));
    return segment;
  }

  Status flush() {
    RCS_ASSIGN(segment, write_segment(now_.tail));
    now_.segments.push_back(std::move(segment));
    now_.tail.clear();
    now_.state.flushed = now_.state.commands;
    RCS_TRY(tail_->truncate(sizeof(EngineState)));
    return write_state();
  }

  Status compact() {
    const auto first =
        now_.segments.begin() + static_cast<ptrdiff_t>(random_.below(now_.segments.size() - 1));
    std::vector<CommandRecord> records;
    RCS_TRY(read_segment(first[0], &records));
    RCS_TRY(read_segment(first[1], &records));
    RCS_ASSIGN(merged, write_segment(records));
    obsolete_.insert(obsolete_.end(), first, first + 2);
    *first = std::move(merged);
    now_.segments.erase(first + 1);
    engine_record_.events.push_back(views_ > 0 ? "an engine compacted during a checkpoint"
                                               : "an engine compacted");
    return Status::ok();
  }

  Status work_in_background() {
    if (now_.tail.size() > random_.below(kTailRecordsMax * 2)) RCS_TRY(flush());
    while (now_.segments.size() > random_.between(1, kSegmentsMax * 2)) RCS_TRY(compact());
    for (; views_ == 0 && !obsolete_.empty(); obsolete_.pop_back())
      RCS_TRY(fs_.remove(path_of(obsolete_.back())));
    return Status::ok();
  }

  Status link_segments(const EngineView& view, const std::string& directory) const {
    RCS_TRY(fs_.create_directory(directory + "/segments"));
    for (const EngineSegment& segment : view.segments)
      RCS_TRY(fs_.link(path_of(segment), directory + "/segments/" + segment.name));
    return Status::ok();
  }
  Status write_tail(const EngineView& view, const std::string& directory) const {
    RCS_TRY(fs_.open(directory + "/lock", sys::OpenMode::create).status());  // stays empty
    RCS_ASSIGN(file, fs_.open(directory + "/tail", sys::OpenMode::create));
    EngineState state = view.state;
    state.checksum = checksum_of(state);
    RCS_TRY(file->write_at(0, &state, sizeof state));
    if (view.tail.empty()) return Status::ok();
    return file->write_at(sizeof state, view.tail.data(), view.tail.size() * sizeof(CommandRecord));
  }

  const std::string name_;
  sys::FileSystem& fs_;
  const std::string path_;
  SpareProcess process_;
  const uint64_t writer_;
  Prng random_;
  EngineView now_;
  std::unique_ptr<sys::File> tail_;
  std::vector<EngineSegment> obsolete_;
  uint64_t views_ = 0;
};

SmallEngine& engine_at(void* sm) { return *static_cast<SmallEngine*>(sm); }

const void* engine_extension(void*, const char* id) {
  static constexpr raftcs_checkpoint_functions_t kCheckpoints{
      sizeof kCheckpoints, 0, [](void* sm, void* view, const char* directory) {
        return engine_at(sm).write_checkpoint(static_cast<const EngineView*>(view), directory);
      }};
  return std::strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0 ? &kCheckpoints : nullptr;
}

raftcs_sm_type_t make_engine_type(const char* id, uint32_t flags) {
  raftcs_sm_type_t t{};
  t.struct_size = sizeof t;
  t.flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_HAS_DIGEST | flags;
  t.id = id;
  t.snapshot_version_write = t.snapshot_version_read_min = 1;
  t.apply_version_min = t.apply_version_max = 1;
  t.create = [](const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
    auto engine = std::make_unique<SmallEngine>(host, args->service);
    const raftcs_status_t status = engine->open();
    if (status == RAFTCS_OK) *out = engine.release();
    return status;
  };
  t.destroy = [](void* sm) { delete &engine_at(sm); };
  t.apply = [](void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
    return engine_at(sm).apply(*batch, sink);
  };
  t.query = [](void* sm, const raftcs_query_t* query, const raftcs_sink_t* sink) {
    return engine_at(sm).query({reinterpret_cast<const char*>(query->data), query->len}, sink);
  };
  t.digest = [](void* sm) { return engine_at(sm).digest(); };
  t.next_timer_ns = [](void* sm) { return engine_at(sm).next_timer_ns(); };
  t.timer = [](void* sm, const raftcs_timer_t* timer, const raftcs_sink_t*) {
    return engine_at(sm).ring(*timer);
  };
  t.extension = engine_extension;
  if ((flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) == 0) return t;
  t.snapshot_begin = [](void* sm, void** out) { return engine_at(sm).begin_view(out); };
  t.snapshot_end = [](void* sm, void* view) { engine_at(sm).end_view(view); };
  return t;
}

}  // namespace

EngineReading read_engine(void* sm, const raftcs_query_t& query) {
  return engine_at(sm).read(query);
}

const raftcs_sm_type_t* engine_type(const std::string& id) {
  static const raftcs_sm_type_t types[] = {
      make_engine_type(kEngineTypes[0], 0),
      make_engine_type(kEngineTypes[1], RAFTCS_SM_CONCURRENT_SNAPSHOT),
      make_engine_type(kEngineTypes[2], RAFTCS_SM_CONCURRENT_QUERY),
      make_engine_type(kEngineTypes[3], RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_CONCURRENT_QUERY |
                                            RAFTCS_SM_EARLY_REPLIES)};
  return *plugin::with_files(&types[std::ranges::find(kEngineTypes, id) - kEngineTypes]);
}

}  // namespace raftcs::sim
