// service_home.hpp: state machine types for a decoupled service, which pass the location of its
// state files to each instance (checkpoints/home.hpp).
//
// A plugin is treated as missing if its library (plugin/library.hpp) differs from the leader's or
// from the one that produced the local state, because results could diverge.
//
// Threads: the service's worker thread.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "checkpoints/home.hpp"
#include "plugin/host_with.hpp"
#include "plugin/library.hpp"
#include "rsm/machine.hpp"
#include "rsm/supervision.hpp"
#include "server/core/engine_plan.hpp"
#include "server/core/state_files.hpp"
#include "server/decoupled/divergence_record.hpp"

namespace raftcs::server {

class ServiceHome final : public rsm::TypeSource {
 public:
  ServiceHome(rsm::TypeSource& types, sys::FileSystem& fs, const std::string& directory,
              ServiceNum service, const files::Bounds& bounds)
      : types_(types),
        supervised_(types.host(), rsm::kSupervisionExtension, &supervision_),
        host_(supervised_.get(), files::kHomeExtension, &home_),
        difference_(fs, files_of(directory, service),
                    [this](const std::string& text) { warn(text); }) {
    home_.fs = &fs;
    home_.where = files_of(directory, service);
    home_.bounds = bounds;
  }
  files::Home& home() { return home_; }
  rsm::Supervision& supervision() { return supervision_; }
  DivergenceRecord& difference() { return difference_; }
  // The replica starts. `leaders`: the leader's plugin. `stored`: the last log index at startup.
  void begins(plugin::Edition leaders, Index stored, EnginePlan engines);
  // Requires: there is no instance.
  void note_calls_in(std::shared_ptr<rsm::CallRecord> call) { call_ = std::move(call); }
  void restored(Index at);  // a checkpoint at this index was restored
  // Records the library before the first command runs. On an error the entry must not be applied.
  Status before(const raft::Entry& work);
  // Records the library. Call before each checkpoint.
  Status note_library();
  EngineVerdict::Kind verdict() const { return verdict_; }  // on the plugin that was found last
  files::CheckpointKind kind() const { return kind_; }      // a directory if any type found has one
  bool has_directory() const { return kind_ == files::CheckpointKind::directory; }
  bool runs_directory() const { return last_kind_ == files::CheckpointKind::directory; }
  // Not OK: the type that was found last needs hard links, and the file system has none.
  Status check_hard_links();

  const raftcs_sm_type_t* find(const std::string& type_id) override { return types_.find(type_id); }
  const raftcs_sm_type_t* find_for(const std::string& type_id,
                                   const rsm::TypeNeeds& needs) override;
  std::string why_none(const std::string& type_id) override {
    return other_library_.empty() ? types_.why_none(type_id) : other_library_;
  }
  rsm::TypeOffer offer(const std::string& type_id) override { return types_.offer(type_id); }
  rsm::TypeOrigin origin(const std::string& type_id) override { return types_.origin(type_id); }
  rsm::CallRecord* calls() override { return call_.get(); }
  const raftcs_host_t* host() override { return host_.get(); }

 private:
  bool may_run(const std::string& type_id, const raftcs_sm_type_t* type, uint32_t apply_version);
  bool accepts(uint32_t apply_version);
  Status record(Index at);
  Status load_record();
  void warn(const std::string& text);

  rsm::TypeSource& types_;
  std::shared_ptr<rsm::CallRecord> call_;
  files::Home home_;
  rsm::Supervision supervision_;
  const plugin::HostWith supervised_, host_;
  DivergenceRecord difference_;
  plugin::Edition runs_;        // the plugin that was found last
  std::string file_;            // the file of runs_
  uint32_t apply_version_ = 0;  // in force; 0: no plugin was found yet
  plugin::Edition leaders_;     // the leader's plugin; its version is empty if unknown
  std::optional<plugin::Edition> recorded_;
  Index stored_;
  EnginePlan engines_;
  EngineVerdict::Kind verdict_ = EngineVerdict::Kind::runs;
  bool is_guess_ = false;  // recorded without knowing the leader's library, and no checkpoint since
  bool is_assumed_ = false;       // see LibraryRecord
  bool has_new_command_ = false;  // one that was not in the log at startup
  bool has_warned_ = false;
  files::CheckpointKind kind_ = files::CheckpointKind::pages, last_kind_ = kind_;
  std::optional<Status> hard_links_;  // once probed
  std::string other_library_;         // why the plugin found last may not run; empty if it may
};

}  // namespace raftcs::server
