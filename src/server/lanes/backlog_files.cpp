// backlog_files.cpp: see backlog_files.hpp.
#include "server/lanes/backlog_files.hpp"

#include <algorithm>
#include <utility>

#include "base/crc32c.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {
namespace {

constexpr char kBacklogFileName[] = "backlog-";
// Each file holds a descriptor, so the files grow with the backlog.
constexpr uint64_t kBacklogPerSegment = 8;

}  // namespace

struct BacklogFiles::Segment {
  std::string path;
  std::unique_ptr<sys::File> file;
  uint64_t bytes = 0;  // only for the apply thread
};

class BacklogFiles::Payload final : public rsm::StoredPayload {
 public:
  Payload(std::shared_ptr<const Segment> segment, uint64_t offset, const Bytes& written)
      : segment_(std::move(segment)),
        offset_(offset),
        size_(written.size()),
        checksum_(crc32c(0, written.data(), written.size())) {}

  uint64_t size() const override { return size_; }
  Result<Bytes> read() const override {
    std::vector<uint8_t> bytes(size_);
    const Result<size_t> got = segment_->file->read_at(offset_, bytes.data(), bytes.size());
    if (got && *got == size_ && crc32c(0, bytes.data(), bytes.size()) == checksum_)
      return Bytes::adopt(std::move(bytes));
    // Not CORRUPT: no stored data is lost, so nothing has to be set aside or fetched.
    return Status(RAFTCS_ERR_IO, "cannot read the backlog file " + segment_->path + " at offset " +
                                     std::to_string(offset_) + ": " +
                                     (got ? "wrong checksum" : got.status().text()) +
                                     ". Check the disk and restart this member, which rebuilds "
                                     "the file from its snapshot and log");
  }

 private:
  const std::shared_ptr<const Segment> segment_;
  const uint64_t offset_, size_;
  const uint32_t checksum_;
};

BacklogFiles::BacklogFiles(sys::FileSystem& fs, std::string directory)
    : fs_(fs), directory_(std::move(directory)) {
  const files::Where all{directory_, files::kStateFiles};
  const auto names = all.list(fs_);
  if (!names) return;
  for (const std::string& name : *names)  // each begins with its service's number
    if (name.substr(name.find('-') + 1).starts_with(kBacklogFileName))
      (void)fs_.remove(all.path(name));
}

BacklogFiles::~BacklogFiles() {
  for (const auto& [service, segments] : segments_)
    for (const auto& segment : segments) (void)fs_.remove(segment->path);
}

void BacklogFiles::set_limit(ServiceNum service, uint64_t memory_bytes) {
  if (memory_bytes == 0)
    limits_.erase(service);
  else
    limits_[service] = memory_bytes;
}

void BacklogFiles::restoring(ServiceNum service, const Bytes& checkpoint) {
  if (!limits_.contains(service) && directory_of(checkpoint)) set_limit(service, restore_bytes_);
}

uint64_t BacklogFiles::memory_bytes_max(ServiceNum service) const {
  const auto found = limits_.find(service);
  return found == limits_.end() ? UINT64_MAX : found->second;
}

bool BacklogFiles::needs_segment(ServiceNum service, const Segments& segments) const {
  if (segments.empty()) return true;
  uint64_t bytes = 0;
  for (const auto& segment : segments) bytes += segment->bytes;
  return segments.back()->bytes >= std::max(memory_bytes_max(service), bytes / kBacklogPerSegment);
}

// The next payload overwrites what a failed write has left.
std::shared_ptr<const rsm::StoredPayload> BacklogFiles::store(ServiceNum service,
                                                              const Bytes& payload) {
  Segments& segments = segments_[service];
  Status& written = writes_[service];
  if (needs_segment(service, segments)) {
    std::string path =
        files_of(directory_, service).path(kBacklogFileName + std::to_string(++serial_));
    auto file = fs_.open(path, sys::OpenMode::create);
    if (file)
      segments.push_back(std::make_shared<Segment>(Segment{std::move(path), std::move(*file)}));
    else
      written = file.status();
  }
  if (segments.empty()) return nullptr;
  const std::shared_ptr<Segment>& segment = segments.back();
  written = segment->file->write_at(segment->bytes, payload.data(), payload.size());
  if (!written.is_ok()) return nullptr;
  const uint64_t offset = std::exchange(segment->bytes, segment->bytes + payload.size());
  return std::make_shared<Payload>(segment, offset, payload);
}

// Only this thread adds references to a segment, so an unused one stays unused.
void BacklogFiles::delete_unused() {
  for (auto& [service, segments] : segments_)
    std::erase_if(segments, [this](const std::shared_ptr<Segment>& segment) {
      if (segment.use_count() > 1) return false;
      (void)fs_.remove(segment->path);  // a drop may have removed it
      return true;
    });
  std::erase_if(segments_, [](const auto& each) { return each.second.empty(); });
}

}  // namespace raftcs::server
