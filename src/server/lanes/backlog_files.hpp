// backlog_files.hpp: the files that hold a long backlog of a service with its own directory.
//
// Payloads are appended to files-SERVICE-backlog-N. Their offsets and checksums are in memory, so
// the files are useless to the next process, which has the snapshot and the log. They are never
// synced, and a file is deleted once none of its payloads is referenced.
//
// Threads: the apply thread. Any thread may read a payload.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rsm/backlog_entry.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

class BacklogFiles final : public rsm::BacklogStore {
 public:
  // Deletes the files of an earlier process.
  BacklogFiles(sys::FileSystem& fs, std::string directory);
  ~BacklogFiles() override;
  BacklogFiles(const BacklogFiles&) = delete;
  BacklogFiles& operator=(const BacklogFiles&) = delete;

  // Without a limit, a service's backlog stays in memory. 0 removes the limit.
  void set_limit(ServiceNum service, uint64_t memory_bytes);
  // For a service without a limit, if the checkpoint that is restored is a directory.
  void set_restore_limit(uint64_t memory_bytes) { restore_bytes_ = memory_bytes; }
  // Other threads only drop references, so that the core never waits for a deletion.
  void delete_unused();
  // The outcome of each service's last write since the previous call.
  std::map<ServiceNum, Status> take_writes() { return std::exchange(writes_, {}); }

  void restoring(ServiceNum service, const Bytes& checkpoint) override;
  uint64_t memory_bytes_max(ServiceNum service) const override;
  std::shared_ptr<const rsm::StoredPayload> store(ServiceNum service,
                                                  const Bytes& payload) override;

 private:
  struct Segment;
  class Payload;
  using Segments = std::vector<std::shared_ptr<Segment>>;  // oldest first

  bool needs_segment(ServiceNum service, const Segments& segments) const;

  sys::FileSystem& fs_;
  const std::string directory_;
  std::map<ServiceNum, uint64_t> limits_;
  uint64_t restore_bytes_ = 0;
  std::map<ServiceNum, Segments> segments_;
  std::map<ServiceNum, Status> writes_;
  uint64_t serial_ = 0;
};

}  // namespace raftcs::server
