// backup_target.hpp: where a backup goes: into a file, or down a stream.
//
// A file gets its final name only when complete. Streamed output cannot be retracted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/common/api.hpp"

namespace tools {

// A local failure, which trying another member cannot fix.
struct LocalFailure : Failure {
  explicit LocalFailure(const std::string& text) : Failure(kFailed, text) {}
};

class BackupTarget {
 public:
  virtual ~BackupTarget() = default;
  virtual void write(std::string_view bytes) = 0;
  // Takes back what was written. False: that cannot be done.
  virtual bool restart() = 0;
  // A target that accepts gaps gets write_gap() for bytes that the member cannot read.
  virtual bool accepts_gaps() const { return false; }
  virtual void write_gap(uint64_t /*size*/) {}
};

// A backup file that no other process can write meanwhile.
class NewFile final : public BackupTarget {
 public:
  explicit NewFile(const std::string& part);
  ~NewFile() override;
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  void write(std::string_view bytes) override;
  bool restart() override;
  void sync();
  void publish(const std::string& path);  // in the same directory
  const std::string& part() const { return part_; }

 private:
  const std::string part_;
  int fd_ = -1;
  uint64_t unsynced_ = 0;
  bool done_ = false;
};

class Stream final : public BackupTarget {
 public:
  explicit Stream(int fd) : fd_(fd) {}  // takes ownership of `fd`
  ~Stream() override;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void write(std::string_view bytes) override;
  bool restart() override { return !has_begun_; }
  void end();  // syncs the stream if it is a file

 private:
  const int fd_;
  bool has_begun_ = false;
};

// The file or stream that a command-line argument refers to.
struct Destination {
  std::string path;  // a file's path, with symbolic links resolved
  int stream = -1;   // the descriptor, if the destination is a stream
};
// "-", /dev/stdout, /dev/fd/N and a named pipe are streams. Throws for what takes no backup.
Destination destination_of(const std::string& name);

// Makes the names in a directory durable.
void sync_directory_of(const std::string& path);

}  // namespace tools
