// directory_copy.cpp: see directory_copy.hpp.
#include "checkpoints/directory/directory_copy.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/part_size.hpp"
#include "checkpoints/stream.hpp"

namespace raftcs::files {
namespace {

constexpr uint64_t kPiecesPerWindow = 8;
// Of local files, between two requests: the sender holds its checkpoint only while it is asked.
constexpr uint64_t kVerifiedBytesPerStep = 32 << 20, kVerifiedFileBytes = 64 << 10;

Status remove_if_there(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(is_there, fs.exists(path));
  return is_there ? fs.remove(path) : Status::ok();
}

}  // namespace

DirectoryCopy::DirectoryCopy(sys::FileSystem& fs, DirectoryRoot root, uint64_t index, CopyList list)
    : fs_(fs), root_(std::move(root)), id_(id_of(index, list)), bytes_all_(bytes_of(list)) {
  manifest_.local.resize(list.files.size());
  manifest_.list = std::move(list);
}

Result<std::unique_ptr<DirectoryCopy>> DirectoryCopy::begin(sys::FileSystem& fs, DirectoryRoot root,
                                                            uint64_t index, CopyList list) {
  RCS_CHECK(list.is_directory());
  RCS_TRY(fs.make_directories(root.incoming()));
  std::unique_ptr<DirectoryCopy> copy(
      new DirectoryCopy(fs, std::move(root), index, std::move(list)));
  RCS_TRY(copy->find_local_files());
  return copy;
}

std::string DirectoryCopy::staged(size_t file) const {
  return root_.incoming() + "/" + std::to_string(entry(file).hash) + "-" +
         std::to_string(entry(file).size);
}

// The files of an earlier transfer that this one does not need would only take space.
Status DirectoryCopy::find_local_files() {
  std::map<std::string, Content> wanted;
  for (size_t file = 0; file < manifest_.local.size(); ++file)
    if (entry(file).kind != FileKind::directory) wanted[staged(file)] = content(file);
  RCS_ASSIGN(ids, root_.checkpoints(fs_));
  for (const CheckpointId& other : ids) {
    const auto manifest = read_manifest(fs_, root_.checkpoint(other), other.manifest);
    if (!manifest) continue;
    for (const CopyList::File& file : manifest->list.files)
      if (file.kind != FileKind::directory)
        candidates_[{file.hash, file.size}].push_back(files_in(root_.checkpoint(other)) + "/" +
                                                      file.name);
  }
  RCS_ASSIGN(names, fs_.list(root_.incoming()));
  for (const std::string& name : names) {
    const std::string path = root_.incoming() + "/" + name;
    if (const auto found = wanted.find(path); found != wanted.end())
      candidates_[found->second].push_back(path);
    else
      RCS_TRY(fs_.remove(path));
  }
  return Status::ok();
}

bool DirectoryCopy::needs_fetch(size_t file) const {
  return entry(file).size > 0 && !verified_.contains(content(file)) &&
         !candidates_.contains(content(file));
}

void DirectoryCopy::file_done(std::vector<uint64_t> blocks) {
  if (entry(done_).kind != FileKind::directory) verified_.emplace(content(done_), done_);
  candidates_.erase(content(done_));
  manifest_.local[done_].blocks = std::move(blocks);
  bytes_done_ += entry(done_).size;
  ++done_;
  offset_ = 0;
  file_.reset();
  hasher_ = {};  // a file may be half received when an equal one becomes complete
}

// A candidate that cannot be read, or has other contents, is dropped.
Status DirectoryCopy::verify_local(uint64_t* budget_bytes) {
  std::vector<std::string>& paths = candidates_.at(content(done_));
  const uint64_t size = entry(done_).size;
  if (file_ == nullptr) {
    *budget_bytes -= std::min(*budget_bytes, kVerifiedFileBytes);
    auto opened = fs_.open(paths.back(), sys::OpenMode::read);
    if (opened.status().code() == RAFTCS_ERR_NO_SPACE) return opened.status();
    if (opened) file_ = std::move(*opened);
  }
  const Result<uint64_t> found = file_ == nullptr ? Result<uint64_t>(size + 1) : file_->size();
  bool is_intact = found && *found == size;
  std::vector<uint8_t> block(std::min<uint64_t>(size, kHashedBlockBytes));
  while (is_intact && offset_ < size) {
    if (*budget_bytes == 0) return Status::ok();
    const size_t wanted = std::min<uint64_t>(block.size(), size - offset_);
    const Result<size_t> n = file_->read_at(offset_, block.data(), wanted);
    is_intact = n && *n == wanted;
    hasher_.add(block.data(), wanted);
    offset_ += wanted;
    *budget_bytes -= std::min<uint64_t>(*budget_bytes, wanted);
  }
  std::vector<uint64_t> blocks = hasher_.finish();
  if (is_intact && hash_file(blocks, size) == entry(done_).hash) {
    if (paths.back() != staged(done_)) {
      RCS_TRY(remove_if_there(fs_, staged(done_)));
      RCS_TRY(fs_.link(paths.back(), staged(done_)));
    }
    file_done(std::move(blocks));
    return Status::ok();
  }
  paths.pop_back();
  if (paths.empty()) candidates_.erase(content(done_));
  offset_ = 0;
  file_.reset();
  return Status::ok();
}

Status DirectoryCopy::write(const Bytes& data) {
  const std::string part = root_.incoming() + "/part";
  if (file_ == nullptr) {
    RCS_TRY(remove_if_there(fs_, part));
    RCS_ASSIGN(created, fs_.open(part, sys::OpenMode::create));
    file_ = std::move(created);
  }
  if (!data.empty()) {
    RCS_TRY(file_->write_at(offset_, data.data(), data.size()));
    file_->write_back(offset_, data.size());
  }
  hasher_.add(data.data(), data.size());
  offset_ += data.size();
  bytes_ += data.size();
  if (offset_ < entry(done_).size) return Status::ok();
  std::vector<uint64_t> blocks = hasher_.finish();
  if (hash_file(blocks, offset_) != entry(done_).hash)
    return {RAFTCS_ERR_CORRUPT, "the file '" + entry(done_).name + "' does not have its hash"};
  RCS_TRY(file_->sync_data());
  RCS_TRY(fs_.rename(part, staged(done_)));
  file_done(std::move(blocks));
  return Status::ok();
}

// Passes the files that need no request, as far as one step allows.
Status DirectoryCopy::settle() {
  for (uint64_t budget_bytes = kVerifiedBytesPerStep;
       !is_complete() && !needs_fetch(done_) && budget_bytes > 0;) {
    if (entry(done_).kind == FileKind::directory)
      file_done({});
    else if (const auto same = verified_.find(content(done_)); same != verified_.end())
      file_done(manifest_.local[same->second].blocks);
    else if (candidates_.contains(content(done_)))
      RCS_TRY(verify_local(&budget_bytes));
    else
      RCS_TRY(write({}));  // an empty file
  }
  return Status::ok();
}

Result<std::vector<Piece>> DirectoryCopy::next(uint64_t window_bytes) {
  std::vector<Piece> asked;
  if (requests_.empty()) {
    RCS_TRY(settle());
    if (is_complete()) return asked;
    if (!needs_fetch(done_)) {
      asked.push_back({static_cast<uint32_t>(done_), offset_, 0});
      requests_.push_back({asked.back()});
    }
  }
  if (!requests_.empty() && requests_.back().piece.size == 0) return asked;
  const uint64_t piece_bytes =
      std::min({window_bytes, uint64_t{kHashedBlockBytes},
                std::max(window_bytes / kPiecesPerWindow, kSmallestPartBytes)});
  uint64_t in_flight_bytes = 0;
  for (const Request& each : requests_) in_flight_bytes += each.piece.size;
  size_t file = requests_.empty() ? done_ : requests_.back().piece.file;
  uint64_t offset =
      requests_.empty() ? offset_ : requests_.back().piece.offset + requests_.back().piece.size;
  while (requests_.size() < kPiecesInFlightMax) {
    if (offset == entry(file).size) {
      offset = 0;
      if (++file == manifest_.local.size() || !needs_fetch(file)) break;
    }
    const uint64_t size = std::min(piece_bytes, entry(file).size - offset);
    if (in_flight_bytes + size > window_bytes) break;
    asked.push_back({static_cast<uint32_t>(file), offset, size});
    requests_.push_back({asked.back()});
    offset += size;
    in_flight_bytes += size;
  }
  return asked;
}

Status DirectoryCopy::take(Piece reply) {
  const auto request = std::ranges::find_if(requests_, [&](const Request& each) {
    return each.piece.file == reply.file && each.piece.offset == reply.offset &&
           each.piece.size == reply.data.size();
  });
  if (request == requests_.end()) return Status::ok();  // a duplicate
  request->piece.data = std::move(reply.data);
  request->is_answered = true;
  for (; !requests_.empty() && requests_.front().is_answered; requests_.pop_front())
    if (const Piece& piece = requests_.front().piece; piece.size > 0) RCS_TRY(write(piece.data));
  return Status::ok();
}

// The rename replaces a damaged file of the same checkpoint atomically. It leaves both names if
// they are the same file.
Status DirectoryCopy::place(size_t file, const std::string& target) {
  if (entry(file).kind == FileKind::directory) return fs_.make_directories(target);
  const std::string temporary = root_.incoming() + "/link";
  RCS_TRY(remove_if_there(fs_, temporary));
  RCS_TRY(fs_.link(staged(file), temporary));
  RCS_TRY(fs_.rename(temporary, target));
  RCS_ASSIGN(info, fs_.info(target));
  manifest_.local[file].modified_ns = info.modified_ns;
  return Status::ok();
}

Status DirectoryCopy::finish() {
  RCS_CHECK(is_complete());
  const std::string path = root_.checkpoint(id_), files = files_in(path);
  RCS_TRY(fs_.make_directories(files));
  for (size_t file = 0; file < manifest_.local.size(); ++file)
    RCS_TRY(place(file, files + "/" + entry(file).name));
  for (const CopyList::File& each : manifest_.list.files)
    if (each.kind == FileKind::directory) RCS_TRY(fs_.sync_directory(files + "/" + each.name));
  RCS_TRY(fs_.sync_directory(files));
  RCS_TRY(write_manifest(fs_, path, manifest_));
  RCS_TRY(fs_.sync_directory(root_.path));
  (void)remove_tree(fs_, root_.incoming());
  return Status::ok();
}

}  // namespace raftcs::files
