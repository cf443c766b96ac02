// service_settings.hpp: the settings `services.NAME.KEY`, which a service's state machine reads.
#pragma once

#include <functional>
#include <map>
#include <string>

namespace raftcs::config {

// Values may be secrets: never log one.
using ServiceSettings = std::map<std::string, std::string>;  // by key
using SettingsByService = std::map<std::string, ServiceSettings, std::less<>>;

}  // namespace raftcs::config
