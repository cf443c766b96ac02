// call_batcher.hpp: batches queries and pushes for a program that handles them one at a time, so
// that no binding has to. It runs on the program's side of a channel, and does no I/O.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "isolated/push_batch.hpp"

namespace raftcs::isolated {

constexpr DurationNs kQueryBatchNs = kNsPerMs;  // a batch returns its replies after this time
constexpr size_t kQueryBatchReplyBytes = 1 << 20;

class CallBatcher {
 public:
  // Adds `queries` to the calls of each type. The node reports a malformed hello.
  static Bytes amend_hello(const Bytes& hello);

  // Returns the message for the program.
  Bytes from_node(Bytes frame, Mono now);
  // Returns the frames for the node.
  std::vector<Bytes> from_program(Bytes frame, Mono now);
  // The program's next message, if it does not come from the node.
  std::optional<Bytes> take_local() { return std::exchange(local_, std::nullopt); }

 private:
  struct Queries {
    Bytes frame;  // owns the payloads of `call`
    wire::ProgramQueries call;
    Mono until;
    std::vector<std::pair<int32_t, std::string>> replies{};
    size_t reply_bytes = 0;
    bool is_abandoned = false;  // the node repeats the current query alone
  };
  Bytes next_query() const;
  std::vector<Bytes> within_queries(Bytes frame, Mono now);
  bool take_reply(const wire::ProgramDone& done);

  PushBatch pushes_;
  std::optional<Queries> queries_;
  std::optional<Bytes> local_;
};

}  // namespace raftcs::isolated
