// journaled_instance.hpp: an Instance that survives its process, for an inline service that
// plugins.isolated moves out of the node.
//
// An inline service shares its state with the node, so it has no checkpoint or backlog to recover
// from. This class keeps the last snapshot and a journal of the calls since, with the node's
// answers to the program's questions. A new process replays them and must produce the same results.
//
// Threads: as Instance.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "isolated/instance.hpp"

namespace raftcs::isolated {

class JournaledInstance final : private rsm::Supervision, public Instance {
 public:
  JournaledInstance(const Launch& launch, const Bounds& bounds, const About& about,
                    const raftcs_host_t* host, const raftcs_sm_args_t& args)
      : Instance(launch, about, host, args, *this), bounds_(bounds) {}

  raftcs_status_t change(const wire::ProgramMessage& message, const raftcs_sink_t* sink) override;
  raftcs_status_t query(const wire::ProgramMessage& message, const raftcs_sink_t* sink) override;
  raftcs_status_t snapshot(TakenSnapshot* out) override;
  raftcs_status_t restore(const raftcs_snapshot_info_t& info,
                          const raftcs_reader_t* reader) override;

 private:
  bool keeps_snapshots() const override { return true; }

  struct Answer {
    uint64_t question = 0;  // a hash
    Bytes frame;
  };
  struct Call {
    Bytes frame;
    std::vector<Answer> answers{};
    std::optional<uint64_t> result{};  // a hash; none: the call is in progress
  };
  struct Cut {  // a snapshot that replaces the first calls of the journal once it is complete
    TakenSnapshot taken;
    size_t calls = 0;
    uint32_t apply_version = 0;
    std::optional<wire::ProgramLevel> level;
  };

  Status start() override;
  Result<ReceivedMessage> complete(const Try& attempt) override;
  Result<ReceivedMessage> run(Call* call, const raftcs_sink_t* sink);
  Result<ReceivedMessage> load_image(const Image& image);
  void trim();
  uint64_t weight_of(const Call& call) const;

  const Bounds bounds_;
  std::shared_ptr<const Image> image_;  // null: the journal starts with the first call
  uint32_t image_apply_version_ = apply_version_;
  std::optional<wire::ProgramLevel> image_level_;
  std::vector<Call> calls_;
  uint64_t weight_ = 0, weight_max_ = bounds_.kept_bytes;
  std::optional<Cut> cut_;
  Mono rested_at_;        // until then, only a very long journal starts a snapshot
  bool has_gap_ = false;  // calls were dropped; recovery needs a new snapshot
};

}  // namespace raftcs::isolated
