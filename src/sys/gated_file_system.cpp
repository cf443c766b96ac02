// gated_file_system.cpp: see gated_file_system.hpp.
#include "sys/gated_file_system.hpp"

#include <sys/stat.h>

#include <utility>

namespace raftcs::sys {
namespace {

std::pair<dev_t, ino_t> working_directory_id() {
  struct stat info{};
  if (::stat(".", &info) != 0) return {};
  return {info.st_dev, info.st_ino};
}

class GatedFile final : public File {
 public:
  GatedFile(std::unique_ptr<File> file, std::shared_ptr<const CheckSink> checks)
      : file_(std::move(file)), checks_(std::move(checks)) {}

  Status write_at(uint64_t offset, const void* data, size_t bytes) override {
    RCS_TRY(checks_->status());
    return file_->write_at(offset, data, bytes);
  }
  Status write_pieces_at(uint64_t offset, const std::vector<Piece>& pieces) override {
    RCS_TRY(checks_->status());
    return file_->write_pieces_at(offset, pieces);
  }
  Result<bool> write_direct_at(uint64_t offset, const std::vector<Piece>& pieces) override {
    RCS_TRY(checks_->status());
    return file_->write_direct_at(offset, pieces);
  }
  Result<bool> write_zeros_direct_at(uint64_t offset, uint64_t bytes) override {
    RCS_TRY(checks_->status());
    return file_->write_zeros_direct_at(offset, bytes);
  }
  Status sync_data() override {
    RCS_TRY(checks_->status());
    return file_->sync_data();
  }
  Status truncate(uint64_t bytes) override {
    RCS_TRY(checks_->status());
    return file_->truncate(bytes);
  }

  Result<size_t> read_at(uint64_t offset, void* out, size_t bytes) override {
    return file_->read_at(offset, out, bytes);
  }
  void write_back(uint64_t offset, uint64_t bytes) override { file_->write_back(offset, bytes); }
  Status lock_shared() override { return file_->lock_shared(); }
  bool lock_alone() override { return file_->lock_alone(); }
  Result<uint64_t> size() override { return file_->size(); }
  Status drop_cache() override { return file_->drop_cache(); }
  void bypass_cache() override { file_->bypass_cache(); }
  uint64_t next_data(uint64_t offset) override { return file_->next_data(offset); }

 private:
  const std::unique_ptr<File> file_;
  const std::shared_ptr<const CheckSink> checks_;
};

class GatedFileSystem final : public FileSystem {
 public:
  GatedFileSystem(std::shared_ptr<FileSystem> files, std::shared_ptr<const CheckSink> checks)
      : files_(std::move(files)), checks_(std::move(checks)) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override {
    if (mode == OpenMode::create) RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    RCS_ASSIGN(file, files_->open(path, mode));
    return std::unique_ptr<File>(std::make_unique<GatedFile>(std::move(file), checks_));
  }
  Status make_directories(const std::string& path) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->make_directories(path);
  }
  Status rename(const std::string& from, const std::string& to) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(to));
    return files_->rename(from, to);
  }
  Status remove(const std::string& path) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->remove(path);
  }
  Status sync_directory(const std::string& path) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->sync_directory(path);
  }
  Status create_directory(const std::string& path) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->create_directory(path);
  }
  Status remove_directory(const std::string& path) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->remove_directory(path);
  }
  Status set_mode(const std::string& path, uint16_t mode) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(path));
    return files_->set_mode(path, mode);
  }
  Status link(const std::string& from, const std::string& to) override {
    RCS_TRY(checks_->status());
    RCS_TRY(check_base(to));
    return files_->link(from, to);
  }

  Result<FileInfo> info(const std::string& path) override {
    RCS_TRY(check_base(path));
    return files_->info(path);
  }
  Result<bool> exists(const std::string& path) override {
    RCS_TRY(check_base(path));
    return files_->exists(path);
  }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    RCS_TRY(check_base(directory));
    return files_->list(directory);
  }
  Result<uint64_t> free_bytes(const std::string& path) override { return files_->free_bytes(path); }
  bool overwrites_in_place(const std::string& path) override {
    return files_->overwrites_in_place(path);
  }
  uint64_t boot() override { return files_->boot(); }
  Result<std::unique_ptr<Lock>> lock(const std::string& directory) override {
    return files_->lock(directory);
  }

 private:
  // A path stays relative if the process may not search the parents of its directory.
  Status check_base(const std::string& path) const {
    if (path.starts_with('/') || working_directory_id() == working_directory_) return {};
    return {RAFTCS_ERR_IO, "cannot use '" + path +
                               "': the program has left its working directory, which no absolute "
                               "path reaches. Restart it there, and do not change the directory"};
  }

  const std::pair<dev_t, ino_t> working_directory_ = working_directory_id();
  const std::shared_ptr<FileSystem> files_;
  const std::shared_ptr<const CheckSink> checks_;
};

}  // namespace

std::unique_ptr<FileSystem> gate_writes(std::shared_ptr<FileSystem> files,
                                        std::shared_ptr<const CheckSink> checks) {
  return std::make_unique<GatedFileSystem>(std::move(files), std::move(checks));
}

}  // namespace raftcs::sys
