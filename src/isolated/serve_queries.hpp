// serve_queries.hpp: the plugin side of QueryChannels: answers queries on a dedicated thread.
#pragma once

#include <memory>
#include <string>

#include "rsm/concurrent_queries.hpp"

namespace raftcs::isolated {

// Starts a thread that serves queries until the process exits. `address` is one of
// QueryChannels::addresses().
Status serve_queries(std::shared_ptr<rsm::Beside> beside, const std::string& address);

}  // namespace raftcs::isolated
