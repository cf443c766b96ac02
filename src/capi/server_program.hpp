// server_program.hpp: state machines that run on threads of the embedding program.
//
// They speak the plugin protocol over an in-memory pipe, so the node drives them as it drives a
// plugin process. The program's threads pull the calls: no library thread enters its runtime.
#pragma once

#include <memory>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "capi/handle.hpp"
#include "capi/mailbox.hpp"
#include "isolated/options.hpp"
#include "plugin/embedded_type.hpp"

namespace raftcs::capi {

// Connects the node with one instance.
struct Pipe {
  Mailbox<Bytes> to_program, to_node;
  void close() {
    to_program.close();
    to_node.close();
  }
};

// New instances that the program has not accepted yet.
using PipeBacklog = Mailbox<std::shared_ptr<Pipe>>;
void close_backlog(PipeBacklog& backlog);

struct EmbeddedProgram {
  std::shared_ptr<PipeBacklog> backlog;
  std::vector<plugin::EmbeddedType> types;
  std::shared_ptr<const void> owner;  // keeps the types alive
};
Result<EmbeddedProgram> make_embedded_program(const Bytes& hello, const isolated::Options& options);

}  // namespace raftcs::capi

struct raftcs_program : raftcs::capi::Handle<0x72676f7270736372> {  // "rcsprogr"
  std::shared_ptr<raftcs::capi::PipeBacklog> backlog;
};
