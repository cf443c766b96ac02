// member_code.hpp: the code that this member has for one table service, and which of it runs.
//
// A member can have three versions: the file in its plugins directory, the running code, and a copy
// of the active code in its data directory. It runs the active code if it has loaded that code.
// Otherwise it runs its newest usable code, which gets commands only once the deployment record
// names it as active. The copy is loaded only if the file is not usable, because the copy may no
// longer suit this machine, or may be the code that an operator wants to stop.
//
// Code with a hazard is held, and runs neither commands nor queries. The file's Hold changes so:
//
//   none, accepted ──▶ keeps_old ──▶ stopped    the old code cannot start a worker, or is held too
//   none, accepted ──▶ stopped                  there is no old code, as after a restart
//   none ──▶ outdated                           the cluster has moved on while the file ran
//
// Any state becomes `accepted` by an admin's command, and `none` once there is no hazard.
//
// Threads: none. Loading and keeping code are effects of the node.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/core/node_state.hpp"
#include "tables/deploy/deployment_plan.hpp"
#include "tables/rows/index_catalog.hpp"

namespace raftcs::server {

class MemberCode {
 public:
  using Code = std::shared_ptr<tables::Code>;

  // `applied` is the owner's pin, which it keeps up to date.
  MemberCode(NodeState& node, ServiceNum service, const tables::Pinned& applied,
             const tables::Limits& limits);

  // Returns whether the schema, the indexes, the record or the feature level have changed.
  bool follow_tables();
  void take(CodeEvent&& event);
  // The running code cannot start a worker. Returns whether that has stopped the service here.
  bool note_start_failure(bool has_failed);
  void note_applied() { has_replayed_ = has_replayed_ || node_.applied >= log_end_; }
  void retry_copy();  // requires: its time has come
  Mono retry_at() const { return copy_.retry_at; }

  const Code& running() const { return running_; }
  const Code& for_commands() const { return for_commands_; }
  const tables::Code* usable_file() const;
  const tables::DeploymentRecord& record() const { return record_; }
  const tables::CodeReport& report() const { return report_; }
  const tables::IndexCatalog& indexes() const { return indexes_; }
  tables::FileState state() const;
  const std::string& file_name() const { return file_name_; }
  bool is_level_outdated() const { return level_ != node_.cluster_level; }
  bool is_loading() const;  // its first file or its copy, so it cannot run commands yet
  bool is_reloading() const { return stage_ == FileStage::reload; }  // its file has changed
  bool is_revived() const { return is_revived_; }  // the active code was adopted though superseded
  bool leaves_calls_to_others() const;
  bool may_await_index() const { return may_await_index_; }  // and it lacks the active code
  const std::string& missing_index() const { return missing_index_; }  // of the running code

  // The caller puts "service 'NAME' " before the text of these faults.
  ServiceFault why_no_commands(const std::string& name) const;
  std::optional<ServiceFault> warning(const std::string& name) const;
  ServiceFault why_revived(const std::string& name) const;
  std::optional<ServiceFault> unfinished_rollout(const std::string& name) const;
  bool survives_restart() const;

  void check_invariants() const;  // table_invariants.cpp

 private:
  using Verdict = tables::CodeReport::Verdict;
  enum class FileStage : uint8_t { first_load, reload, tried };
  enum class Hold : uint8_t { none, accepted, keeps_old, stopped, outdated };
  struct Assessment {
    Verdict verdict = Verdict::fits;
    std::string reason{};
    std::string declarations{};  // their id, if the code has hazards, whether accepted or not
  };
  // The last request to the thread that stores and loads the copy of the active code.
  struct CopyRequest {
    enum class Stage : uint8_t { unwanted, asked, done, failed };
    Stage stage = Stage::unwanted;
    KeepCode request{};
    Status failure{};
    Mono retry_at = Mono::never();

    bool is_loading() const {
      return stage == Stage::asked && request.wants_copy && request.code == nullptr;
    }
  };

  // False after a restore, while the record is still that of the original cluster.
  bool is_recorded() const { return record_.cluster == cluster_; }
  bool is_enforced() const;
  bool may_watch_wrong_file() const;
  bool is_active(const Code& code) const { return code && code->digest == record_.active; }
  Assessment assess(const tables::Code& code) const;
  std::string index_refusal(const tables::Code& code) const;
  bool waits_for_indexes(const tables::Code& code) const;
  std::string remedy(const std::string& name) const;
  void choose(const Code& kept = nullptr);
  Hold next_hold(const Assessment& file, const Code& chosen) const;
  bool is_stopped() const { return hold_ == Hold::stopped || hold_ == Hold::outdated; }
  bool is_digest_enough(const tables::Code& code) const;
  void request_copy(const Code& chosen, bool is_file_usable);
  std::string find_missing_index() const;
  std::string same_files_advice() const;
  void copy_done(CodeKept&& done);
  std::string accept_file_command(const std::string& name) const;
  std::string held_text(const std::string& name) const;

  NodeState& node_;
  const ServiceNum service_;
  const tables::Pinned& applied_;
  const tables::Limits limits_;
  const std::string cluster_;
  const Index log_end_;        // when the service was opened
  bool has_replayed_ = false;  // that far

  std::string schema_, record_bytes_;  // as in `applied_`
  uint32_t level_ = 0;
  tables::DeploymentRecord record_;
  bool is_revived_ = false;
  tables::IndexCatalog indexes_;

  FileStage stage_ = FileStage::first_load;
  CodeLoaded file_;
  uint64_t check_ = 0;  // the number of the leader's last check that has finished (deployer.hpp)
  std::string file_name_, other_files_;
  std::vector<std::string> duplicate_files_;
  CopyRequest copy_;

  Hold hold_ = Hold::none;
  Code running_, for_commands_;
  bool has_start_failed_ = false;  // of a worker of `running_`
  tables::CodeReport report_;
  std::string missing_index_;
  bool may_await_index_ = false;
};

}  // namespace raftcs::server
