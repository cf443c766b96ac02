// serve_queries.hpp: the other end of a QueryChannels: answers queries in a thread of its own.
#pragma once

#include <memory>
#include <string>

#include "rsm/beside.hpp"

namespace raftcs::isolated {

// For as long as the process runs. The address is one of a QueryChannels.
Status serve_queries(std::shared_ptr<rsm::Beside> beside, const std::string& address);

}  // namespace raftcs::isolated
