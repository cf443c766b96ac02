// settings_hosts.hpp: offers each service its settings as RAFTCS_SETTINGS_EXTENSION.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "plugin/host_with.hpp"
#include "rsm/service_hosts.hpp"

namespace raftcs::plugin {

class OfferedSettings {
 public:
  explicit OfferedSettings(std::map<std::string, std::string> settings)
      : settings_(std::move(settings)) {
    for (const auto& [name, value] : settings_) {
      names_.push_back(name.c_str());
      values_.push_back(value.c_str());
    }
    offered_ = {sizeof offered_, static_cast<uint32_t>(names_.size()), names_.data(),
                values_.data()};
  }
  OfferedSettings(const OfferedSettings&) = delete;
  OfferedSettings& operator=(const OfferedSettings&) = delete;
  const raftcs_service_settings_t* get() const { return &offered_; }

 private:
  const std::map<std::string, std::string> settings_;
  std::vector<const char*> names_, values_;
  raftcs_service_settings_t offered_{};
};

// Must outlive all instances.
class SettingsHosts final : public rsm::ServiceHosts {
 public:
  void add(const std::string& service, std::map<std::string, std::string> settings) {
    services_.try_emplace(service, std::move(settings));
  }

  const raftcs_host_t* wrap(const raftcs_host_t* outer, const std::string& service) const override {
    const auto found = services_.find(service);
    if (found == services_.end()) return outer;
    const std::lock_guard lock(mutex_);
    return hosts_
        .try_emplace({outer, service}, outer, RAFTCS_SETTINGS_EXTENSION, found->second.get())
        .first->second.get();
  }

 private:
  std::map<std::string, OfferedSettings> services_;
  mutable std::mutex mutex_;  // guards hosts_
  // A wrapper only forwards to its address, so it also serves a later host at the same one.
  mutable std::map<std::pair<const raftcs_host_t*, std::string>, HostWith> hosts_;
};

}  // namespace raftcs::plugin
