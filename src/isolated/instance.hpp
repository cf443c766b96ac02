// instance.hpp: a state machine in its own process, as the node sees it.
//
// An Instance has one process and never recovers. If the process exits, the call fails, every later
// call fails too, and the host learns why through rsm::Supervision.
//
// Threads: [sm]; an Image any.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "checkpoints/home.hpp"
#include "isolated/options.hpp"
#include "isolated/program.hpp"
#include "isolated/query_channels.hpp"
#include "isolated/snapshot_receiver.hpp"
#include "raftcs_plugin.h"
#include "rsm/machine.hpp"
#include "rsm/services.hpp"
#include "rsm/supervision.hpp"

namespace raftcs::isolated {

// A snapshot: complete, or still being written.
struct TakenSnapshot {
  std::shared_ptr<const Image> image;
  std::shared_ptr<SnapshotReceiver> saving;
};

class Instance {
 public:
  struct About {  // describes the instance's type
    std::string type;
    uint32_t snapshot_version = 1;
    bool has_streams = false;  // the program supports stream sockets for queries
    bool saves = false;        // the program can write a snapshot concurrently with calls
    bool has_queries = false;  // it answers batches of queries, and none concurrently
    bool has_files = false;    // state files (checkpoints/home.hpp)
    files::CheckpointKind kind = files::CheckpointKind::pages;  // of those files
  };
  Instance(Launch launch, About about, const raftcs_host_t* host, const raftcs_sm_args_t& args,
           rsm::Supervision& supervision);
  virtual ~Instance() = default;

  // Each call returns the program's status, or PLUGIN_FAILED with a reason for rsm::guarded().
  raftcs_status_t create();
  virtual raftcs_status_t change(const wire::ProgramMessage& call, const raftcs_sink_t* sink);
  virtual raftcs_status_t query(const wire::ProgramMessage& call, const raftcs_sink_t* sink);
  std::vector<rsm::QueryResult> query_batch(std::span<const raftcs_query_t> batch);
  virtual raftcs_status_t snapshot(TakenSnapshot* out);
  raftcs_status_t write(const TakenSnapshot& taken, const raftcs_writer_t* writer);  // [any thread]
  virtual raftcs_status_t restore(const raftcs_snapshot_info_t& info,
                                  const raftcs_reader_t* reader);
  uint64_t digest();
  int64_t next_timer_ns();
  // Returns a const std::shared_ptr<rsm::Beside>* for concurrent queries, or null.
  const void* beside();
  const raftcs_status_t* value_status() const { return &value_status_; }
  const rsm::SetLevel* level_setter() const { return &set_level_; }
  void covers(uint64_t index, uint32_t apply_version) {
    index_ = index;
    apply_version_ = apply_version;
  }

 protected:
  using Answerer = std::function<Result<Bytes>(const ReceivedMessage&)>;
  using Try = std::function<Result<ReceivedMessage>()>;
  static const wire::ProgramDone& done_of(const ReceivedMessage& word) {
    return std::get<wire::ProgramDone>(word.message);
  }
  static Status status_of(const Result<ReceivedMessage>& word, const char* when);
  // Returns the next chunk of a snapshot, or an empty one at its end.
  static Result<Bytes> read_part(const raftcs_reader_t* reader);

  virtual bool keeps_snapshots() const { return false; }
  virtual Status start() { return start_at(apply_version_); }
  Status start_at(uint32_t apply_version);
  // Runs one exchange with the process. Any error kills the process.
  virtual Result<ReceivedMessage> complete(const Try& attempt);
  // Wraps an exchange that only queries, so that it is aborted if it blocks others for too long.
  Result<ReceivedMessage> complete_query(const Try& attempt, bool is_batch = false);
  Status lose(rsm::ProcessExit exit, Status why);
  Result<ReceivedMessage> talk(const Bytes& frame, const Answerer& answer,
                               DurationNs timeout_ns = 0);
  Result<ReceivedMessage> load(const wire::ProgramRestore& about,
                               const std::function<Result<Bytes>()>& next);
  // Passes the replies to the sink. `sets_timer` is true if the call may have changed the state.
  raftcs_status_t finish(const Result<ReceivedMessage>& word, const raftcs_sink_t* sink,
                         bool sets_timer);
  void take_timer(const wire::ProgramDone& done);
  void warn(const std::string& text) const;

  Launch launch_;
  uint32_t apply_version_;
  std::optional<wire::ProgramLevel> level_;  // the last that was sent
  uint64_t index_ = 0;
  Status lost_;  // why the process is gone; OK until then

 private:
  Result<ReceivedMessage> ask(const wire::ProgramMessage& message, const raftcs_sink_t* sink,
                              DurationNs timeout_ns = 0);
  raftcs_status_t set_level(uint32_t level);
  bool must_abort_query();
  std::shared_ptr<SnapshotReceiver> save(const Image& about,
                                         const std::vector<wire::ProgramState>& files);

  const rsm::SetLevel set_level_ = [this](uint32_t level) { return set_level(level); };
  const About about_;
  const std::string service_;
  const raftcs_host_t* const host_;
  rsm::Supervision& supervision_;
  files::Home* const home_;  // null if state files are absent or in memory
  std::unique_ptr<Program> program_;
  std::shared_ptr<QueryChannels> query_channels_;
  std::shared_ptr<rsm::Beside> beside_;  // the same object, as its base type
  std::weak_ptr<SnapshotReceiver> saving_;
  Mono query_deadline_ = Mono::never();
  bool is_query_aborted_ = false;

  int64_t next_timer_ns_ = INT64_MAX;
  raftcs_status_t next_timer_status_ = RAFTCS_OK;
  raftcs_status_t value_status_ = RAFTCS_OK;  // status of the last digest or timer request
};

}  // namespace raftcs::isolated
