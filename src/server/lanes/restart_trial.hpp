// restart_trial.hpp: checks that a new service with state files could start a second time.
//
// `create` may initialise the files of a new service, but must leave those of a checkpoint
// unchanged. Only a restart tells the two apart, so the dry run of a creation includes one.
//
// Threads: the thread that tries out new decoupled services.
#pragma once

#include "server/decoupled/service_home.hpp"

namespace raftcs::server {

// Requires: Machine::try_service() has just succeeded for `op`, with the types of `home`.
Status try_restart(ServiceHome& home, const rsm::CreateService& op);

}  // namespace raftcs::server
