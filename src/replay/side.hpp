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

#include "checkpoints/home.hpp"
#include "isolated/loader.hpp"
#include "plugin/host_with.hpp"
#include "plugin/registry.hpp"
#include "replay/scratch_directory.hpp"
#include "rsm/call_record.hpp"
#include "rsm/machine.hpp"
#include "storage/skips.hpp"

namespace raftcs::replay {

struct Call {
  const std::string& file;  // the plugin's path, as it was given
  const std::string& service;
  Index index;           // the entry being applied
  const char* function;  // null when the plugin has returned
};
using CallFn = std::function<void(const Call&)>;

// One service's state, as the plugin writes it.
struct SavedState {
  uint32_t format = 0;  // the plugin's snapshot version
  std::string bytes;
};

class Side final : public rsm::TypeSource, private rsm::CallRecord {
 public:
  // Wraps one instance. The machine uses this as the instance's handle.
  struct Hosted {
    Side* side = nullptr;
    const raftcs_sm_type_t* type = nullptr;  // the plugin's own
    void* sm = nullptr;
    std::string service;
    std::string type_id;
    uint32_t apply_version = 0;  // the version at creation
  };

  // Returns PLUGIN_LOAD or PLUGIN_ABI with the reason why a server would reject the file.
  static Result<std::unique_ptr<Side>> open(const std::string& file, CallFn on_call);
  ~Side() override;

  const std::string& file() const { return file_; }
  std::set<std::string> type_ids() const;
  // These types get no stub: this side must offer every type that the other side offers.
  void must_have(const std::set<std::string>& type_ids) { needed_ = type_ids; }
  // Sets the directory of the state files. An empty string means that there is none.
  void read_files(sys::FileSystem& fs, const std::string& directory) {
    home_.fs = &fs;
    files_directory_ = directory;
  }
  // Sets the calls to skip, because the cluster skipped them too.
  void leave_out(const storage::Skips& skips) { skips_ = skips; }

  rsm::Machine& machine() const { return *machine_; }
  // Restarts from a snapshot at `index`, or from an empty state if `index` is 0. Each decoupled
  // service restores its checkpoint from the snapshot, and replays its backlog up to `work_to`.
  Status begin(Index index, const rsm::ReadFn& snapshot, Index work_to = Index(UINT64_MAX));
  const std::vector<rsm::Work>& work_at_begin() const { return work_; }
  const rsm::ApplyOutput& last_of_work() const { return last_of_work_; }
  Status apply(const raft::Entry& entry, rsm::ApplyOutput* out);
  // Returns the current services, ordered by number.
  const std::vector<rsm::ServiceInfo>& services() const { return services_; }

  // Looks up a service by name. Returns null if it does not exist or runs on a stub.
  const Hosted* hosted(const std::string& service) const;
  Result<SavedState> save(const Hosted& hosted) const;
  // Requires: the instance's type has a digest function.
  Result<uint64_t> digest(const Hosted& hosted) const;
  // Restores `state` into a new instance of this side, and returns the snapshot that it writes.
  Result<SavedState> convert(const Hosted& like, const SavedState& state);

  const raftcs_sm_type_t* find(const std::string& type_id) override;
  const raftcs_host_t* host() override { return &host_; }
  rsm::CallRecord* calls() override { return this; }

  // These serve the wrapper functions that the machine calls.
  class Inside;
  void add(Hosted* hosted);
  void remove(const Hosted* hosted);
  const raftcs_sm_type_t* being_opened() const { return opening_; }
  Result<const raftcs_host_t*> plugin_host();  // for that type

 private:
  struct Seen {  // the wrapper type that the machine sees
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
  bool has_files_ = false;  // the instance being created has state files
  ScratchDirectory scratch_;
  const plugin::HostWith with_scratch_{registry_.host(), RAFTCS_DIRECTORY_EXTENSION,
                                       scratch_.offered()};
  const plugin::HostWith with_files_{with_scratch_.get(), files::kHomeExtension, &home_};
  std::set<std::string> needed_;
  storage::Skips skips_;
  std::map<std::string, std::unique_ptr<Seen>> seen_;
  const raftcs_sm_type_t* opening_ = nullptr;  // passes the type from find() to create()
  std::vector<Hosted*> hosted_;
  std::vector<rsm::ServiceInfo> services_;
  std::vector<rsm::Work> work_;
  rsm::ApplyOutput last_of_work_;
  Index index_;
  Status restore_decoupled(const rsm::Beginning& from, rsm::Machine* apart);
  Status run_apart(const rsm::Work& work, rsm::ApplyOutput* out, size_t first_reply);
  // The machines hold instances, so they must be destroyed first.
  std::unique_ptr<rsm::Machine> machine_;
  std::map<ServiceNum, std::unique_ptr<rsm::Machine>> decoupled_;  // one per decoupled service
};

// Reports entry into the plugin on construction, and the return on destruction.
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
