// directory_copy.cpp: see directory_copy.hpp.
#include "checkpoints/directory_copy.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/part_size.hpp"

namespace raftcs::files {
namespace {

constexpr uint64_t kMessagesPerWindow = 8, kMessagesInFlightMax = 16;
// With an extended list, the small files of a message share its round trip.
constexpr uint64_t kSmallFilesPerMessage = 256, kPieceHeaderBytes = 16;
constexpr uint64_t kRefetchedBytesMax = 16 << 10;  // cheaper than a pause to use a local copy
// Local work between two requests: the sender holds its checkpoint only while it is asked.
constexpr uint64_t kLocalBytesPerStep = 32 << 20, kLocalFileBytes = 64 << 10;
constexpr uint64_t kZeroBlockCostBytes = 16 << 10;

uint64_t message_bytes(uint64_t window_bytes) {
  return std::min({window_bytes, uint64_t{kHashedBlockBytes},
                   std::max(window_bytes / kMessagesPerWindow, kSmallestPartBytes)});
}

Status remove_if_there(sys::FileSystem& fs, const std::string& path) {
  RCS_ASSIGN(is_there, fs.exists(path));
  return is_there ? fs.remove(path) : Status::ok();
}

}  // namespace

DirectoryCopy::DirectoryCopy(sys::FileSystem& fs, DirectoryRoot root, uint64_t index, CopyList list)
    : fs_(fs), root_(std::move(root)), id_(id_of(index, list)), layout_(list) {
  manifest_.local.resize(list.files.size());
  manifest_.list = std::move(list);
  skip_empty_entries();
}

Result<std::unique_ptr<DirectoryCopy>> DirectoryCopy::begin(sys::FileSystem& fs, DirectoryRoot root,
                                                            uint64_t index, CopyList list) {
  RCS_CHECK(list.kind() == CheckpointKind::directory);
  RCS_TRY(fs.make_directories(root.incoming()));
  std::unique_ptr<DirectoryCopy> copy(
      new DirectoryCopy(fs, std::move(root), index, std::move(list)));
  RCS_TRY(copy->find_local_files());
  return copy;
}

std::string DirectoryCopy::staged(size_t file) const {
  const auto first = verified_.find(content(file));
  const bool is_first = first == verified_.end() || first->second == file;
  return root_.incoming() + "/" + std::to_string(entry(file).hash) + "-" +
         std::to_string(entry(file).size) + (is_first ? "" : "-" + std::to_string(file));
}

// The files of an earlier transfer that this one does not need would only take space.
Status DirectoryCopy::find_local_files() {
  std::map<std::string, Content> wanted;
  for (size_t file = 0; file < manifest_.local.size(); ++file)
    if (entry(file).size > 0) wanted[staged(file)] = content(file);
  RCS_ASSIGN(ids, root_.checkpoints(fs_));
  for (const CheckpointId& other : ids) {
    const auto manifest = read_manifest(fs_, root_.checkpoint(other), other.manifest);
    if (!manifest) continue;
    for (const CopyList::File& file : manifest->list.files)
      if (file.size > 0)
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

bool DirectoryCopy::is_local(size_t file) const {
  return verified_.contains(content(file)) || candidates_.contains(content(file));
}

void DirectoryCopy::restart_file() {
  hasher_ = {};
  source_.reset();
  part_.reset();
}

// Directories and empty files have nothing to stage, and finish() creates them.
void DirectoryCopy::skip_empty_entries() {
  while (!is_complete() && entry(done_).size == 0) ++done_;
}

void DirectoryCopy::file_done(BlockHasher::Hashes hashes) {
  verified_.emplace(content(done_), done_);
  candidates_.erase(content(done_));
  manifest_.list.files[done_].holes = std::move(hashes.holes);
  manifest_.local[done_++].blocks = std::move(hashes.blocks);
  restart_file();
  skip_empty_entries();
}

Status DirectoryCopy::create_part() {
  RCS_TRY(remove_if_there(fs_, root_.incoming() + "/part"));
  RCS_ASSIGN(created, fs_.open(root_.incoming() + "/part", sys::OpenMode::create));
  part_ = std::move(created);
  return Status::ok();
}

// The hasher has these bytes already. A hole has none.
Status DirectoryCopy::write(uint64_t at, std::span<const uint8_t> data) {
  if (part_ == nullptr) RCS_TRY(create_part());
  RCS_TRY(write_sparse(*part_, entry(done_).size, data.empty() ? offset() : at, data.data(),
                       data.size()));
  if (!data.empty()) part_->write_back(at, data.size());
  return offset() < entry(done_).size ? Status::ok() : end_file();
}

Status DirectoryCopy::end_file() {
  BlockHasher::Hashes hashes = hasher_.finish();
  if (hash_file(hashes.blocks, entry(done_).size) != entry(done_).hash)
    return {RAFTCS_ERR_CORRUPT, "the file '" + entry(done_).name + "' does not have its hash"};
  RCS_TRY(part_->sync_data());
  RCS_TRY(fs_.rename(root_.incoming() + "/part", staged(done_)));
  file_done(std::move(hashes));
  return Status::ok();
}

// All names of a file share its mode, so place() would also change an earlier checkpoint.
Result<bool> DirectoryCopy::can_link(const std::string& candidate) const {
  const uint16_t mode = usable_mode(entry(done_).mode, entry(done_).kind);
  if (mode == 0) return true;
  RCS_ASSIGN(info, fs_.info(candidate));
  return info.mode == 0 || info.mode == mode || (info.links == 1 && candidate == staged(done_));
}

// Hashes one block of a local file. A staged file with this content is copied. A candidate is
// linked or copied, or dropped if it cannot be read or has other contents.
Status DirectoryCopy::read_local(uint64_t* budget_bytes) {
  const auto same = verified_.find(content(done_));
  const bool is_copy = same != verified_.end();
  const std::string path = is_copy ? staged(same->second) : candidates_.at(content(done_)).back();
  const uint64_t size = entry(done_).size, at = offset();
  const auto read = [&]() -> Result<std::span<const uint8_t>> {
    if (source_ == nullptr) {
      *budget_bytes -= std::min(*budget_bytes, kLocalFileBytes);
      RCS_ASSIGN(opened, fs_.open(path, sys::OpenMode::read));
      source_ = std::move(opened);
      if (!is_copy) source_->bypass_cache();  // the cache may hide what scrubbing has found
      RCS_ASSIGN(found, source_->size());
      if (found != size) return Status(RAFTCS_ERR_CORRUPT, path + " has another size");
      RCS_ASSIGN(is_linked, is_copy ? Result<bool>(false) : can_link(path));
      if (!is_linked) RCS_TRY(create_part());
    }
    return hasher_.add_block_of(*source_, size);
  }();
  if (!read && (is_copy || read.status().code() == RAFTCS_ERR_NO_SPACE)) return read.status();
  if (read) {
    *budget_bytes -= std::min(*budget_bytes, read->empty() ? kZeroBlockCostBytes : read->size());
    if (part_ != nullptr) {
      Status written = write(at, *read);
      if (is_copy || written.code() != RAFTCS_ERR_CORRUPT) return written;
    } else if (offset() < size) {
      return Status::ok();
    } else if (auto hashes = hasher_.finish();
               hash_file(hashes.blocks, size) == entry(done_).hash) {
      if (path != staged(done_)) {
        RCS_TRY(remove_if_there(fs_, staged(done_)));
        RCS_TRY(fs_.link(path, staged(done_)));
      }
      file_done(std::move(hashes));
      return Status::ok();
    }
  }
  std::vector<std::string>& paths = candidates_.at(content(done_));
  paths.pop_back();
  if (paths.empty()) candidates_.erase(content(done_));
  restart_file();
  return Status::ok();
}

// Passes the local files and the holes, which need no request, as far as one step allows.
Status DirectoryCopy::settle() {
  for (uint64_t budget_bytes = kLocalBytesPerStep; !is_complete() && budget_bytes > 0;) {
    if (!needs_fetch()) {
      RCS_TRY(read_local(&budget_bytes));
    } else if (is_hole(done_, offset())) {
      budget_bytes -= std::min(budget_bytes, kZeroBlockCostBytes);
      hasher_.add_zero_block();
      RCS_TRY(write(offset(), {}));
    } else {
      break;
    }
  }
  return Status::ok();
}

uint64_t DirectoryCopy::cost_of(uint64_t piece_bytes) const {
  return piece_bytes + (manifest_.list.format == ListFormat::extended ? kPieceHeaderBytes : 0);
}

Result<std::vector<Piece>> DirectoryCopy::next(uint64_t window_bytes) {
  std::vector<Piece> asked;
  const auto ask = [&](size_t file, uint64_t at, uint64_t size) {
    requests_.push_back({asked.emplace_back(static_cast<uint32_t>(file), at, size)});
    in_flight_bytes_ += cost_of(size);
  };
  if (requests_.empty()) {
    RCS_TRY(settle());
    if (is_complete()) return asked;
    if (!needs_fetch() || is_hole(done_, offset())) ask(done_, offset(), 0);
  }
  if (!requests_.empty() && requests_.back().piece.size == 0) return asked;
  const bool is_extended = manifest_.list.format == ListFormat::extended;
  size_t file = requests_.empty() ? done_ : requests_.back().piece.file;
  uint64_t at =
      requests_.empty() ? offset() : requests_.back().piece.offset + requests_.back().piece.size;
  while (requests_.size() < kMessagesInFlightMax * (is_extended ? kSmallFilesPerMessage : 1)) {
    if (at == entry(file).size) {
      at = 0;
      do {
        if (++file == manifest_.local.size()) return asked;
      } while (entry(file).size == 0);
      if (is_local(file) && (!is_extended || entry(file).size > kRefetchedBytesMax)) break;
    }
    if (is_hole(file, at)) break;
    const uint64_t size =
        std::min(message_bytes(window_bytes), entry(file).hole_from(at).begin - at);
    if (!requests_.empty() && in_flight_bytes_ + cost_of(size) > window_bytes) break;
    ask(file, at, size);
    at += size;
  }
  return asked;
}

Result<std::vector<Bytes>> DirectoryCopy::requests(uint64_t window_bytes) {
  std::vector<Bytes> messages;
  if (messages_in_flight_ >= kMessagesInFlightMax) return messages;
  RCS_ASSIGN(pieces, next(window_bytes));
  const size_t pieces_max =
      manifest_.list.format == ListFormat::extended ? kSmallFilesPerMessage : 1;
  for (std::span<const Piece> rest = pieces; !rest.empty();) {
    size_t count = 1;
    for (uint64_t bytes = rest[0].size; count < std::min(rest.size(), pieces_max); ++count)
      if ((bytes += rest[count].size) > message_bytes(window_bytes)) break;
    messages.push_back(encode(rest.first(count)));
    rest = rest.subspan(count);
  }
  messages_in_flight_ += messages.size();
  return messages;
}

Status DirectoryCopy::take(const Bytes& answer) {
  RCS_ASSIGN(pieces, decode_pieces(answer));
  for (Piece& piece : pieces) RCS_TRY(take(std::move(piece)));
  messages_in_flight_ -= requests_.empty() ? messages_in_flight_ : messages_in_flight_ > 0;
  return Status::ok();
}

Status DirectoryCopy::take(Piece reply) {
  const auto request = std::ranges::lower_bound(
      requests_, std::pair(reply.file, reply.offset), {},
      [](auto& each) { return std::pair(each.piece.file, each.piece.offset); });
  if (request == requests_.end() || request->piece.file != reply.file ||
      request->piece.offset != reply.offset || request->piece.size != reply.data.size())
    return Status::ok();  // a duplicate
  request->piece.data = std::move(reply.data);
  request->is_answered = true;
  for (; !requests_.empty() && requests_.front().is_answered; requests_.pop_front()) {
    const Piece& piece = requests_.front().piece;
    in_flight_bytes_ -= cost_of(piece.size);
    if (piece.size == 0) continue;
    RCS_CHECK(piece.file == done_ && piece.offset == offset());
    bytes_ += piece.size;
    hasher_.add(piece.data.data(), piece.size);
    RCS_TRY(write(piece.offset, {piece.data.data(), piece.size}));
  }
  return Status::ok();
}

auto DirectoryCopy::progress() const -> State {
  return {bytes_, layout_.position_of(static_cast<uint32_t>(done_), offset()), layout_.bytes(),
          is_complete()};
}

// A new round for the same checkpoint continues, also within a file.
bool DirectoryCopy::resume(const std::optional<CheckpointId>& next_id) {
  requests_.clear();
  in_flight_bytes_ = messages_in_flight_ = 0;
  return next_id == id_;
}

// The rename replaces a corrupt file of the same checkpoint atomically. It leaves both names if
// they are the same file.
Status DirectoryCopy::place(size_t file, const std::string& target) {
  if (entry(file).kind == FileKind::directory) {
    RCS_TRY(fs_.make_directories(target));
  } else {
    if (entry(file).size == 0 && entry(file).hash != hash_file({}, 0))
      return {RAFTCS_ERR_CORRUPT, "the file '" + entry(file).name + "' does not have its hash"};
    const std::string temporary = root_.incoming() + "/link";
    RCS_TRY(remove_if_there(fs_, temporary));
    RCS_TRY(entry(file).size == 0 ? fs_.open(temporary, sys::OpenMode::create).status()
                                  : fs_.link(staged(file), temporary));
    RCS_TRY(fs_.rename(temporary, target));
    RCS_ASSIGN(info, fs_.info(target));
    manifest_.local[file].modified_ns = info.modified_ns;
  }
  const uint16_t mode = usable_mode(entry(file).mode, entry(file).kind);
  return mode == 0 ? Status::ok() : fs_.set_mode(target, mode);
}

Status DirectoryCopy::finish(bool is_engine_corrupt) {
  if (is_engine_corrupt) root_.set_engine_corrupt(fs_, true);
  RCS_TRY(finish());
  if (!is_engine_corrupt) root_.set_engine_corrupt(fs_, false);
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
