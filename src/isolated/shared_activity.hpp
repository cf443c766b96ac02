// shared_activity.hpp: a library's activity counters, in a memfd that its process inherits.
//
// The protocol cannot carry them: its replies are compared on replay, and merges continue between
// calls. If the memory cannot be shared, only activity reporting is lost.
#pragma once

#include <memory>

#include "checkpoints/activity.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::isolated {

std::shared_ptr<files::Activity> create_activity(sys::Descriptor* memory);  // called by the node
std::shared_ptr<files::Activity> inherited_activity();  // called by the plugin process

}  // namespace raftcs::isolated
