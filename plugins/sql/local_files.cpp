// local_files.cpp: see local_files.hpp.
#include "local_files.hpp"

#include <algorithm>
#include <cstring>
#include <new>

namespace sql {
namespace {

constexpr char kDatabaseFile[] = "main.db";
constexpr size_t kDatabasePageBytes = 4096;  // PRAGMA page_size cannot be set
constexpr size_t kScratchWriteBytes = 256 << 10;
constexpr size_t kScratchWithoutDiskBytesMax = 256 << 20;
constexpr uint64_t kStepsPerHeartbeat = 1 << 19, kBytesPerStep = 16;

}  // namespace

ScratchFile::~ScratchFile() {
  if (file_ != nullptr) calls_.scratch_close(file_);
}

raftcs_status_t ScratchFile::read(uint64_t offset, char* out, size_t bytes) const {
  if (offset + bytes > size()) return RAFTCS_ERR_IO;
  const size_t stored = offset < disk_bytes_ ? std::min<uint64_t>(bytes, disk_bytes_ - offset) : 0;
  if (stored < bytes) tail_.copy(out + stored, bytes - stored, offset + stored - disk_bytes_);
  if (stored == 0) return RAFTCS_OK;
  return calls_.scratch_read(file_, offset, out, stored);
}

raftcs_status_t ScratchFile::write(const Host& host, uint64_t offset, std::string_view data) {
  if (offset > size()) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (offset < disk_bytes_) {
    const size_t stored = std::min<uint64_t>(data.size(), disk_bytes_ - offset);
    const raftcs_status_t status = calls_.scratch_write(file_, offset, data.data(), stored);
    if (status != RAFTCS_OK || stored == data.size()) return status;
    data.remove_prefix(stored);
    offset += stored;
  }
  if (tail_.empty() && data.size() >= kScratchWriteBytes && append(host, data) == RAFTCS_OK)
    return RAFTCS_OK;
  const size_t writes_before = tail_.size() / kScratchWriteBytes;
  tail_.replace(offset - disk_bytes_, data.size(), data);
  if (tail_.size() / kScratchWriteBytes == writes_before) return RAFTCS_OK;
  const raftcs_status_t status = append(host, tail_);
  if (status == RAFTCS_OK) tail_.clear();
  if (status == RAFTCS_ERR_UNSUPPORTED || tail_.size() <= kScratchWithoutDiskBytesMax)
    return RAFTCS_OK;
  return status;
}

raftcs_status_t ScratchFile::append(const Host& host, std::string_view data) {
  if (file_ == nullptr) {
    if (host.long_calls == nullptr) return RAFTCS_ERR_UNSUPPORTED;
    calls_ = *host.long_calls;
    const raftcs_status_t opened = calls_.scratch_open(host.long_calls, &file_);
    if (opened != RAFTCS_OK) return opened;
  }
  const raftcs_status_t status = calls_.scratch_write(file_, disk_bytes_, data.data(), data.size());
  if (status == RAFTCS_OK) disk_bytes_ += data.size();
  return status;
}

void ScratchFile::shorten(uint64_t bytes) {
  disk_bytes_ = std::min(disk_bytes_, bytes);
  tail_.resize(bytes - disk_bytes_);
}

template <auto kMethod, class... Arguments>
raftcs_status_t LocalFiles::call(const raftcs_files_t* table, Arguments... arguments) {
  auto& self = *static_cast<LocalFiles*>(table->ctx);
  if (!self.host_) return RAFTCS_ERR_CANCELLED;
  try {
    return (self.*kMethod)(arguments...);
  } catch (const std::bad_alloc&) {
    return RAFTCS_ERR_NO_MEMORY;
  } catch (const std::exception&) {
    return RAFTCS_ERR_IO;
  }
}

LocalFiles::LocalFiles(const Host& host) {
  attach(host);
  table_.struct_size = sizeof table_;
  table_.page_size = state()->page_size;
  table_.ctx = this;
  table_.open = call<&LocalFiles::open>;
  table_.read = call<&LocalFiles::read>;
  table_.write = call<&LocalFiles::write>;
  table_.truncate = call<&LocalFiles::truncate>;
  table_.size = call<&LocalFiles::size>;
  table_.remove = call<&LocalFiles::remove>;
}

void LocalFiles::attach(const Host& host) {
  host_ = host;
  const raftcs_status_t status = state()->open(state(), kDatabaseFile, 1, &database_);
  if (status != RAFTCS_OK) throw raftcs_sm::Error(status, "the database could not be opened");
}

void LocalFiles::end_overlay() {
  has_overlay_ = false;
  overlay_.reset();
}

LocalFiles::Overlay& LocalFiles::overlay() {
  if (!overlay_) {
    overlay_ = std::make_unique<Overlay>();
    overlay_->database_bytes = raftcs_sm::File(state(), database_).size();
  }
  return *overlay_;
}

void LocalFiles::add_work(uint64_t steps) {
  if ((work_ += steps) - reported_work_ < kStepsPerHeartbeat) return;
  reported_work_ = work_;
  if (host_ && host_->long_calls != nullptr) host_->long_calls->progress(host_->long_calls);
}

// The host cancels a query by failing its reads.
bool LocalFiles::is_cancelled() const {
  size_t n = 0;
  return state()->read(state(), database_, 0, nullptr, 0, &n) != RAFTCS_OK;
}

raftcs_status_t LocalFiles::open(const char* name, int32_t create, uint32_t* file) {
  *file = kDatabase;
  if (std::strcmp(name, kDatabaseFile) == 0) return RAFTCS_OK;
  if (create == 0) return RAFTCS_ERR_NOT_FOUND;
  while (!scratch_.try_emplace(++*file).second) {
  }
  return RAFTCS_OK;
}

// Of the database, SQLite reads pages, or parts of one.
raftcs_status_t LocalFiles::read(uint32_t file, uint64_t offset, void* out, size_t bytes,
                                 size_t* n) {
  add_work(bytes / kBytesPerStep);
  *n = bytes;
  char* const to = static_cast<char*>(out);
  if (file != kDatabase) return scratch_.at(file).read(offset, to, bytes);
  if (overlay_) {
    const auto page = overlay_->offsets.find(offset / kDatabasePageBytes);
    if (offset >= overlay_->database_bytes) return *n = 0, RAFTCS_OK;
    if (page != overlay_->offsets.end())
      return overlay_->pages.read(page->second + offset % kDatabasePageBytes, to, bytes);
  }
  return state()->read(state(), database_, offset, out, bytes, n);
}

raftcs_status_t LocalFiles::write(uint32_t file, uint64_t offset, const void* data, size_t bytes) {
  add_work(bytes / kBytesPerStep);
  const std::string_view from(static_cast<const char*>(data), bytes);
  if (file != kDatabase) return scratch_.at(file).write(*host_, offset, from);
  if (!has_overlay_) return state()->write(state(), database_, offset, data, bytes);
  if (bytes != kDatabasePageBytes || offset % bytes != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
  Overlay& to = overlay();
  to.database_bytes = std::max<uint64_t>(to.database_bytes, offset + bytes);
  const uint64_t at = to.offsets.try_emplace(offset / bytes, to.pages.size()).first->second;
  return to.pages.write(*host_, at, from);
}

raftcs_status_t LocalFiles::truncate(uint32_t file, uint64_t bytes) {
  if (file != kDatabase) return scratch_.at(file).shorten(bytes), RAFTCS_OK;
  if (!has_overlay_) return state()->truncate(state(), database_, bytes);
  overlay().database_bytes = bytes;
  return RAFTCS_OK;
}

raftcs_status_t LocalFiles::size(uint32_t file, uint64_t* bytes) {
  if (file == kDatabase && !overlay_) return state()->size(state(), database_, bytes);
  *bytes = file == kDatabase ? overlay_->database_bytes : scratch_.at(file).size();
  return RAFTCS_OK;
}

raftcs_status_t LocalFiles::remove(uint32_t file) {
  return scratch_.erase(file) != 0 ? RAFTCS_OK : RAFTCS_ERR_NOT_FOUND;
}

}  // namespace sql
