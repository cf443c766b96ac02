// sink.hpp: forwards a program's requests during a call to the node's sink.
#pragma once

#include "isolated/program.hpp"
#include "raftcs_plugin.h"

namespace raftcs::isolated {

// Returns the encoded answer, or an error if the request is not allowed in this call.
Result<Bytes> ask_sink(const raftcs_sink_t* sink, const wire::ProgramMessage& question);
// Passes the replies in the call's final message to the sink.
Status pass_replies(const raftcs_sink_t* sink, const wire::ProgramDone& done);

}  // namespace raftcs::isolated
