// kept_code.hpp: the copy of a table service's active plugin file in the data directory.
//
// docs/internals/storage-format.md has its format. Threads: one at a time.
#pragma once

#include <string>
#include <vector>

#include "base/strong_id.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

class KeptCode {
 public:
  struct Head {
    uint64_t number = 0;  // of its deployment; 0: there is no intact copy
    std::string digest{}, file{};
    std::vector<std::string> neighbours{};  // the name, size and time of each plugin file back then
  };

  KeptCode(sys::FileSystem& fs, const std::string& data_dir, ServiceNum service);

  const Head& head() const { return head_; }  // as last read or written
  Result<std::string> read();                 // NOT_FOUND: there is no copy
  Status write(const Head& head, std::string_view content);
  void remove();

 private:
  sys::FileSystem& fs_;
  const std::string directory_, path_;
  Head head_;
};

}  // namespace raftcs::server
