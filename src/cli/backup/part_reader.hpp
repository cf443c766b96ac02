// part_reader.hpp: reads a backup or a state file from a member, with several parts in flight.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "cli/call_window.hpp"
#include "cli/context.hpp"

namespace tools {

// Functions throw Failure.
class PartReader {
 public:
  static constexpr uint64_t kPartBytes = 256 << 10;  // less at the end of a file

  struct Part {
    std::string data;  // never empty
    bool is_last = false;
  };

  // `which` has the verb's arguments other than the place. The caller reads up to `end`.
  PartReader(Session& session, std::string source, std::string verb, Json which, uint64_t end);

  Part read(uint64_t offset);  // offsets must ascend
  // Does not read ahead. Returns nothing if some of these bytes are corrupt.
  std::optional<Part> read_if_intact(uint64_t offset, uint64_t bytes_max);

 private:
  std::string arguments(uint64_t offset, uint64_t bytes_max) const;
  raftcs::Event read_alone(uint64_t offset, uint64_t bytes_max);
  Part decode(const raftcs::Event& reply) const;

  Session& session_;
  const std::string source_, verb_;
  const Json which_;
  const uint64_t end_;
  CallWindow calls_;
  std::deque<uint64_t> offsets_;  // of those calls
};

}  // namespace tools
