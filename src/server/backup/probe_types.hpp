// probe_types.hpp: the types for the index jump, which creates an instance of each decoupled
// service to learn whether it can jump. A type with its own directory gets one where trials do.
#pragma once

#include <string>

#include "checkpoints/home.hpp"
#include "plugin/host_with.hpp"
#include "rsm/machine.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {

class ProbeTypes final : public rsm::TypeSource {
 public:
  ProbeTypes(rsm::TypeSource& types, sys::FileSystem& fs, const std::string& directory)
      : types_(types), with_home_(types.host(), files::kHomeExtension, &home_) {
    home_.fs = &fs;
    home_.where = files_of(directory, ServiceNum());
  }

  const raftcs_sm_type_t* find(const std::string& id) override { return found(types_.find(id)); }
  const raftcs_sm_type_t* find_for(const std::string& id, const rsm::TypeNeeds& needs) override {
    return found(types_.find_for(id, needs));
  }
  std::string why_none(const std::string& id) override { return types_.why_none(id); }
  rsm::TypeOffer offer(const std::string& id) override { return types_.offer(id); }
  rsm::TypeOrigin origin(const std::string& id) override { return types_.origin(id); }
  rsm::CallRecord* calls() override { return types_.calls(); }
  // For the type that was found last. State files need no home: they stay in memory.
  const raftcs_host_t* host() override { return needs_home_ ? with_home_.get() : types_.host(); }

 private:
  const raftcs_sm_type_t* found(const raftcs_sm_type_t* type) {
    needs_home_ = type != nullptr && (type->flags & RAFTCS_SM_OWN_DIRECTORY) != 0;
    return type;
  }

  rsm::TypeSource& types_;
  files::Home home_;
  const plugin::HostWith with_home_;
  bool needs_home_ = false;
};

}  // namespace raftcs::server
