// instance.hpp: a service's state machine in a process of its own, as the node sees it.
//
// What must hold: the process may end at any moment, and no call is lost or done twice. So the node
// keeps the last snapshot of the instance and each call since that may have changed it, with what
// was answered to the questions that the program asked meanwhile. A new process gets the snapshot
// and the calls again, is answered as the first one was, and what it replies is compared and thrown
// away. The call that was under way comes last: what was asked before the end is answered from
// memory, the rest by the node. A program that says something else than the first time is not
// deterministic, and its state not to be trusted: the call fails.
//
// A new process begins at the latest snapshot that is complete, never an earlier one. The node may
// have named that state of the files, and a process removes the states that it does not build on.
//
// Calls are kept until the node takes a snapshot, or until running them again would take about as
// long as a snapshot does: then one is taken for this purpose.
//
// Threads: [sm]; an Image any.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "files/home.hpp"
#include "isolated/options.hpp"
#include "isolated/program.hpp"
#include "isolated/query_lines.hpp"
#include "isolated/saving.hpp"
#include "raftcs_plugin.h"

namespace raftcs::isolated {

// One that was taken: complete, or still being written.
struct Taken {
  std::shared_ptr<const Image> image;
  std::shared_ptr<const Saving> saving;
};

class Instance {
 public:
  struct About {  // of its type
    std::string type;
    uint32_t snapshot_version = 1;
    bool has_streams = false;  // the program knows them
    bool saves = false;        // the program can write a snapshot beside further calls
    bool has_files = false;    // state files (files/home.hpp)
  };
  Instance(const Launch& launch, const Bounds& bounds, About about, const raftcs_host_t* host,
           const raftcs_sm_args_t& args);

  // Each gives the program's status. PLUGIN_FAILED with words for rsm::guarded(): the node has
  // none.
  raftcs_status_t create();
  // A call that may change the state; and one that does not.
  raftcs_status_t change(const wire::ProgramMessage& call, const raftcs_sink_t* sink);
  raftcs_status_t query(const wire::ProgramMessage& call, const raftcs_sink_t* sink);
  raftcs_status_t snapshot(Taken* out);
  raftcs_status_t restore(const raftcs_snapshot_info_t& info, const raftcs_reader_t* reader);
  uint64_t digest();
  int64_t next_timer_ns();
  // For queries beside the calls: a const std::shared_ptr<rsm::Beside>*, or null.
  const void* beside();
  const raftcs_status_t* value_status() const { return &value_status_; }
  void covers(uint64_t index, uint32_t apply_version) {
    index_ = index;
    apply_version_ = apply_version;
  }

 private:
  struct Answer {
    uint64_t question = 0;  // a hash
    Bytes frame;
  };
  struct Call {
    Bytes frame;
    std::vector<Answer> answers;   // to what the program asked
    std::optional<uint64_t> done;  // a hash of its result; none: it is under way
    // In the place of the frame: commands that point into bytes which the node keeps anyway.
    std::optional<wire::ProgramApply> commands = {};
    Bytes source = {};
    size_t bytes = frame.size();
  };
  struct Save {
    std::shared_ptr<Saving> saving;  // which will take the place of the image ...
    size_t calls = 0;                // ... and of so many calls
    Bytes create;
    bool is_complete() const { return saving->image() != nullptr; }
    bool is_lost() const { return saving->is_over() && !is_complete(); }
  };
  using Answerer = std::function<Result<Bytes>(const Word&)>;
  using Try = std::function<Result<Word>()>;

  void end_program();
  void start_over(std::shared_ptr<const Image> image);
  Bytes creation(const files::Label& files) const;
  std::vector<wire::ProgramState> named(const files::Label& files) const;
  bool save(const files::Label& files, std::shared_ptr<const Saving>* out);
  raftcs_status_t write_now(const files::Label& files, std::shared_ptr<const Image>* out);
  void take_saved();
  void keep(Call call);
  uint64_t weight_of(const Call& call) const;
  Status bring_up();
  Result<Word> talk(const Bytes& frame, const Answerer& answer, DurationNs timeout_ns = 0);
  Result<Word> run(Call* call, const raftcs_sink_t* sink);
  Result<Word> load(const Image& image, const Answerer& next);
  Status repeat(Call* call);
  void take_timer(const wire::ProgramDone& done);
  Result<Word> complete(const Try& attempt);
  raftcs_status_t call(Call* call, const raftcs_sink_t* sink);
  raftcs_status_t fail(const Status& status);
  void say(int level, std::string_view text) const;

  const Launch launch_;
  const Bounds bounds_;
  const About about_;
  const std::string service_;
  bool save_failed_ = false;  // the last time
  const raftcs_host_t* const host_;
  files::Home* const home_;  // of its files; null: it has none, or no place for them
  const files::Label files_at_first_;
  uint32_t apply_version_;
  uint64_t index_ = 0;
  std::unique_ptr<Program> program_;     // null: one must be started
  std::shared_ptr<QueryLines> lines_;    // to it
  std::shared_ptr<rsm::Beside> beside_;  // the same

  Bytes create_;
  std::shared_ptr<const Image> image_;  // null: the calls begin with the first
  std::vector<Call> calls_;
  uint64_t calls_weigh_ = 0;
  uint64_t kept_max_;
  std::vector<Save> saves_;  // begun since the image, the oldest first

  int64_t next_timer_ns_ = INT64_MAX;
  raftcs_status_t next_timer_status_ = RAFTCS_OK;
  raftcs_status_t value_status_ = RAFTCS_OK;  // of the last value that was asked for
};

}  // namespace raftcs::isolated
