// service_home.hpp: the types for a service apart, whose instances are told where its state files
// are (files/home.hpp).
//
// A plugin with another library (plugin/library.hpp) than the leader's, or than the one that made
// the state here, does not get on: results could differ. That is as if there were none.
//
// Threads: the service's lane.
#pragma once

#include <string>

#include "files/home.hpp"
#include "plugin/host_with.hpp"
#include "plugin/library.hpp"
#include "rsm/machine.hpp"
#include "server/core/state_files.hpp"
#include "server/lanes/difference_note.hpp"

namespace raftcs::server {

class ServiceHome final : public rsm::TypeSource {
 public:
  ServiceHome(rsm::TypeSource& types, sys::FileSystem& fs, const std::string& directory,
              ServiceNum service, const files::Bounds& bounds)
      : types_(types),
        host_(types.host(), files::kHomeExtension, &home_),
        difference_(fs, files_of(directory, service)) {
    home_.fs = &fs;
    home_.where = files_of(directory, service);
    home_.bounds = bounds;
  }
  files::Home& home() { return home_; }
  DifferenceNote& difference() { return difference_; }
  // The service begins, with a state that was saved here, or with none. `leaders`: its plugin.
  void begins(plugin::Edition leaders, bool has_state);
  // Its state is about to be saved.
  Status note_library();

  const raftcs_sm_type_t* find(const std::string& type_id) override { return types_.find(type_id); }
  const raftcs_sm_type_t* find_for(const std::string& type_id,
                                   const rsm::TypeNeeds& needs) override;
  std::string why_none(const std::string& type_id) override {
    return other_library_.empty() ? types_.why_none(type_id) : other_library_;
  }
  rsm::TypeOffer offer(const std::string& type_id) override { return types_.offer(type_id); }
  rsm::TypeOrigin origin(const std::string& type_id) override { return types_.origin(type_id); }
  const raftcs_host_t* host() override { return host_.get(); }

 private:
  bool may_run(const std::string& type_id, const raftcs_sm_type_t* type, uint32_t apply_version);

  rsm::TypeSource& types_;
  files::Home home_;
  const plugin::HostWith host_;
  DifferenceNote difference_;
  plugin::Edition runs_;             // as it was found last
  plugin::Edition leaders_, noted_;  // no version: not known
  std::string other_library_;        // why what was found last may not run; empty: it may
};

}  // namespace raftcs::server
