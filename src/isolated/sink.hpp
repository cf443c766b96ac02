// sink.hpp: forwards a program's requests during a call to the node's sink.
#pragma once

#include "isolated/program.hpp"
#include "raftcs_plugin.h"

namespace raftcs::isolated {

// The answer as a frame; not OK: nobody may ask that in this call.
Result<Bytes> ask_sink(const raftcs_sink_t* sink, const wire::ProgramMessage& question);
// The replies that came with the last word.
Status pass_replies(const raftcs_sink_t* sink, const wire::ProgramDone& done);

}  // namespace raftcs::isolated
