// side.hpp: one plugin build and the machine that runs it, with every call intercepted.
//
// The machine sees wrapper types with the plugin's ids and functions. Each wrapper records the call
// (to attribute a crash or hang), then forwards it. A service whose type the plugin does not offer
// gets a stub with empty replies, so that a plugin's author needs no other plugins to replay a
// cluster's log.
//
// Threads: none.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "files/home.hpp"
#include "isolated/loader.hpp"
#include "plugin/host_with.hpp"
#include "plugin/registry.hpp"
#include "rsm/call_record.hpp"
#include "rsm/machine.hpp"
#include "storage/skips.hpp"

namespace raftcs::replay {

struct Call {
  const std::string& file;  // of the plugin, as it was given
  const std::string& service;
  Index index;           // of the entry being applied
  const char* function;  // null: the plugin has come back from it
};
using CallFn = std::function<void(const Call&)>;

// One service's state, as the plugin writes it.
struct SavedState {
  uint32_t format = 0;  // of the plugin's snapshots
  std::string bytes;
};

class Side final : public rsm::TypeSource, private rsm::CallRecord {
 public:
  // One instance; the handle that the machine has of it.
  struct Hosted {
    Side* side = nullptr;
    const raftcs_sm_type_t* type = nullptr;  // the plugin's own
    void* sm = nullptr;
    std::string service;
    std::string type_id;
    uint32_t apply_version = 0;  // that it began with
  };

  // PLUGIN_LOAD, PLUGIN_ABI: why a server would refuse the file.
  static Result<std::unique_ptr<Side>> open(const std::string& file, CallFn on_call);
  ~Side() override;

  const std::string& file() const { return file_; }
  std::set<std::string> type_ids() const;
  // No stand-in for these: a plugin that the other side has must be here, too.
  void must_have(const std::set<std::string>& type_ids) { needed_ = type_ids; }
  // Where state files are; empty: nowhere.
  void read_files(sys::FileSystem& fs, const std::string& directory) {
    home_.fs = &fs;
    files_directory_ = directory;
  }
  // These calls are not made, as in the cluster.
  void leave_out(const storage::Skips& skips) { skips_ = skips; }

  rsm::Machine& machine() const { return *machine_; }
  // Begins anew, with a snapshot at `index` or, at 0, with nothing. Services apart have a state of
  // their own there, and the work since then, which is run up to `work_to`.
  Status begin(Index index, const rsm::ReadFn& snapshot, Index work_to = Index(UINT64_MAX));
  const std::vector<rsm::Work>& work_at_begin() const { return work_; }
  const rsm::ApplyOutput& last_of_work() const { return last_of_work_; }
  Status apply(const raft::Entry& entry, rsm::ApplyOutput* out);
  // In the order of their numbers, from 1, as they are now.
  const std::vector<rsm::ServiceInfo>& services() const { return services_; }

  // By the service's name; null: it has a stand-in, or there is none.
  const Hosted* hosted(const std::string& service) const;
  Result<SavedState> save(const Hosted& hosted) const;
  // Requires: its type has one.
  Result<uint64_t> digest(const Hosted& hosted) const;
  // What this side would write had it been given that state by restore.
  Result<SavedState> convert(const Hosted& like, const SavedState& state);

  const raftcs_sm_type_t* find(const std::string& type_id) override;
  const raftcs_host_t* host() override { return &host_; }
  rsm::CallRecord* calls() override { return this; }

  // For the functions that the machine calls.
  class Inside;
  void add(Hosted* hosted);
  void remove(const Hosted* hosted);
  const raftcs_sm_type_t* being_opened() const { return opening_; }
  const raftcs_host_t* plugin_host() { return has_files_ ? with_files_.get() : registry_.host(); }

 private:
  struct Seen {  // what the machine is shown for a type
    raftcs_sm_type_t type{};
    std::string id;
  };
  Side(std::string file, CallFn on_call);
  Status begins(const rsm::CallPlace& place) override;
  raftcs_status_t ends(raftcs_status_t status, std::string*) override { return status; }

  const std::string file_;
  const CallFn on_call_;
  isolated::Loader apart_{{}};  // for programs (*.run)
  plugin::Registry registry_;
  const plugin::LoadedPlugin* loaded_ = nullptr;
  raftcs_host_t host_{};
  files::Home home_;
  std::string files_directory_;
  bool has_files_ = false;  // the instance that is made now
  const plugin::HostWith with_files_{registry_.host(), files::kHomeExtension, &home_};
  std::set<std::string> needed_;
  storage::Skips skips_;
  std::map<std::string, std::unique_ptr<Seen>> seen_;
  const raftcs_sm_type_t* opening_ = nullptr;  // create follows find, and is not told the type
  std::vector<Hosted*> hosted_;
  std::vector<rsm::ServiceInfo> services_;
  std::vector<rsm::Work> work_;
  rsm::ApplyOutput last_of_work_;
  Index index_;
  Status restore_apart(const rsm::Beginning& from, rsm::Machine* apart);
  Status run_apart(const rsm::Work& work, rsm::ApplyOutput* out, size_t first_reply);
  // These go first: they hold instances.
  std::unique_ptr<rsm::Machine> machine_;
  std::map<ServiceNum, std::unique_ptr<rsm::Machine>> aparts_;  // of one service each
};

// Says that the plugin is entered, and that it has come back.
class Side::Inside {
 public:
  Inside(const Hosted& hosted, const char* function) : hosted_(hosted) { tell(function); }
  ~Inside() { tell(nullptr); }
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;

 private:
  void tell(const char* function) const {
    const Side& side = *hosted_.side;
    if (side.on_call_) side.on_call_({side.file_, hosted_.service, side.index_, function});
  }
  const Hosted& hosted_;
};

}  // namespace raftcs::replay
