// witness_dir.cpp: see witness_dir.hpp. The bytes are in docs/internals/storage-format.md.
#include "storage/witness_dir.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/byte_io.hpp"
#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "raft/membership.hpp"
#include "storage/poison.hpp"
#include "storage/record.hpp"

namespace raftcs::storage {
namespace {

constexpr char kPositionMagic[] = "raftcs pos\n";  // 11 characters and the zero
constexpr size_t kCopies = 2;

struct Kept {
  uint64_t number = 0;  // increases with each write
  raft::HardState hard_state;
  std::optional<raft::SnapshotMeta> position;
};

Bytes encode_kept(const Kept& kept, const Uuid& incarnation) {
  ByteWriter body(256);
  body.raw(incarnation.bytes.data(), incarnation.bytes.size());
  body.u64(kept.number);
  body.u64(kept.hard_state.term.value);
  body.u64(kept.hard_state.vote.value);
  body.u8(kept.position ? 1 : 0);
  if (kept.position) raft::encode_snapshot_meta(*kept.position, &body);
  ByteWriter out(body.size() + 32);
  out.raw(kPositionMagic, sizeof kPositionMagic);
  out.u32(kFormat);
  out.u32(static_cast<uint32_t>(body.size()));
  out.u32(crc32c(0, body.data(), body.size()));
  out.raw(body.data(), body.size());
  return out.take_bytes();
}

std::optional<Kept> decode_kept(const Bytes& copy, const Uuid& incarnation) {
  ByteReader head(copy);
  const Bytes magic = head.raw(sizeof kPositionMagic);
  const uint32_t format = head.u32(), size = head.u32(), checksum = head.u32();
  if (head.failed() || format != kFormat || size > copy.size()) return std::nullopt;
  if (std::memcmp(magic.data(), kPositionMagic, sizeof kPositionMagic) != 0) return std::nullopt;
  const Bytes body = head.raw(size);
  if (head.failed() || crc32c(0, body.data(), body.size()) != checksum) return std::nullopt;
  ByteReader in(body);
  const Bytes disk = in.raw(16);
  Kept kept;
  kept.number = in.u64();
  kept.hard_state.term = Term(in.u64());
  kept.hard_state.vote = NodeId(in.u64());
  const bool has_position = in.u8() == 1;
  if (in.failed() || std::memcmp(disk.data(), incarnation.bytes.data(), 16) != 0)
    return std::nullopt;
  if (has_position && !raft::decode_snapshot_meta(&in, &kept.position.emplace()))
    return std::nullopt;
  return in.at_end() ? std::optional(std::move(kept)) : std::nullopt;
}

using Copies = std::array<std::optional<Kept>, kCopies>;

// Requires: at least one copy is intact.
size_t newest_of(const Copies& copies) {
  return !copies[0] || (copies[1] && copies[1]->number > copies[0]->number) ? 1 : 0;
}

Result<Copies> read_copies(sys::File& file, const std::string& path, const Uuid& incarnation) {
  Copies copies;
  for (size_t copy = 0; copy < kCopies; ++copy) {
    std::vector<uint8_t> bytes(kPositionCopyBytes);
    auto size = file.read_at(copy * kPositionCopyBytes, bytes.data(), bytes.size());
    if (!size && size.status().code() != RAFTCS_ERR_CORRUPT) return size.status();
    if (!size) continue;
    bytes.resize(*size);
    copies[copy] = decode_kept(Bytes::adopt(std::move(bytes)), incarnation);
  }
  if (copies[0] || copies[1]) return copies;
  return {RAFTCS_ERR_CORRUPT, path + ": both copies of the witness's position are corrupt"};
}

Status no_snapshots() { return {RAFTCS_ERR_UNSUPPORTED, "a witness has no state"}; }

class WitnessDir final : public DataDir {
 public:
  WitnessDir(const Identity& identity, std::unique_ptr<sys::FileSystem::Lock> lock,
             std::unique_ptr<sys::File> file)
      : lock_(std::move(lock)), identity_(identity), file_(std::move(file)) {}

  Status open(const std::string& path, std::vector<std::string>* notes);

  const Identity& identity() const override { return identity_; }
  raft::BootImage take_boot_image() override {
    raft::BootImage image;
    image.hard_state = kept_.hard_state;
    image.snapshot = kept_.position;
    return image;
  }
  Status stopped() const override { return poison_.get(); }
  uint64_t log_file_bytes() const override { return kCopies * kPositionCopyBytes; }

  Status write(const WriteBatch& batch) override {
    RCS_TRY(poison_.get());
    if (!batch.append.empty() || batch.truncate_from)
      return poison_.set({RAFTCS_ERR_INTERNAL, "a witness was given a log to store"});
    RCS_CHECK(!batch.hard_state || batch.hard_state->term >= kept_.hard_state.term);
    if (batch.hard_state) kept_.hard_state = *batch.hard_state;
    if (batch.reset_log) kept_.position = batch.reset_log;
    ++kept_.number;
    for (size_t copy = 0; copy < kCopies; ++copy)
      if (Status done = write_copy(copy); !done.is_ok()) return poison_.set(std::move(done));
    return Status::ok();
  }
  Status compact(Index) override { return Status::ok(); }

  Result<std::unique_ptr<SnapshotWriter>> begin_snapshot(const raft::SnapshotMeta&) override {
    return no_snapshots();
  }
  Result<std::unique_ptr<SnapshotReader>> open_snapshot(Index) override { return no_snapshots(); }
  Result<Chunk> read_snapshot_chunk(Index, uint64_t, uint64_t) override { return no_snapshots(); }
  Result<size_t> read_received(uint64_t, void*, size_t) override { return no_snapshots(); }
  Result<ChunkWritten> write_snapshot_chunk(const raft::SnapshotMeta&, uint64_t, const Bytes&,
                                            bool) override {
    return no_snapshots();
  }
  std::optional<raft::SnapshotMeta> latest_snapshot() const override { return std::nullopt; }

 private:
  Status write_copy(size_t copy) {
    const Bytes bytes = encode_kept(kept_, identity_.incarnation);
    RCS_TRY(file_->write_at(copy * kPositionCopyBytes, bytes.data(), bytes.size()));
    return file_->sync_data();
  }

  const std::unique_ptr<sys::FileSystem::Lock> lock_;
  const Identity identity_;
  const std::unique_ptr<sys::File> file_;
  Poison poison_;
  Kept kept_;
};

// Makes both copies equal. Otherwise a vote or an acknowledgement would depend on a single copy.
Status WitnessDir::open(const std::string& path, std::vector<std::string>* notes) {
  RCS_TRY(file_->sync_data());
  RCS_TRY(file_->drop_cache());
  RCS_ASSIGN(copies, read_copies(*file_, path, identity_.incarnation));
  const size_t newest = newest_of(copies), other = 1 - newest;
  kept_ = *copies[newest];
  if (copies[other] && copies[other]->number == kept_.number) return Status::ok();
  if (!copies[other])
    notes->push_back(path + ": copy " + std::to_string(other + 1) +
                     " of the witness's position was corrupt or half written; the other one is "
                     "good, and it is written again");
  return write_copy(other);
}

}  // namespace

Bytes first_position(const Uuid& incarnation) {
  const Bytes first = encode_kept(Kept(), incarnation);
  std::vector<uint8_t> file(kCopies * kPositionCopyBytes);
  for (size_t copy = 0; copy < kCopies; ++copy)
    std::copy(first.begin(), first.end(),
              file.begin() + static_cast<std::ptrdiff_t>(copy * kPositionCopyBytes));
  return Bytes::adopt(std::move(file));
}

Result<WitnessPosition> read_position(sys::FileSystem& fs, const std::string& path,
                                      const Uuid& incarnation,
                                      std::vector<std::pair<uint64_t, std::string>>* damage) {
  const std::string file_path = join_path(path, kPositionName);
  RCS_ASSIGN(file, fs.open(file_path, sys::OpenMode::read));
  RCS_ASSIGN(copies, read_copies(*file, file_path, incarnation));
  for (size_t copy = 0; copy < kCopies; ++copy)
    if (!copies[copy])
      damage->emplace_back(copy * kPositionCopyBytes,
                           "this copy is corrupt or half written; the next start repairs it");
  Kept& kept = *copies[newest_of(copies)];
  return WitnessPosition{kept.hard_state, std::move(kept.position)};
}

Result<std::unique_ptr<DataDir>> open_witness(sys::FileSystem& fs, const std::string& path,
                                              const Identity& identity,
                                              std::unique_ptr<sys::FileSystem::Lock> lock,
                                              std::vector<std::string>* notes) {
  const std::string file_path = join_path(path, kPositionName);
  RCS_ASSIGN(there, fs.exists(file_path));
  if (!there) return {RAFTCS_ERR_CORRUPT, file_path + " is missing"};
  RCS_ASSIGN(file, fs.open(file_path, sys::OpenMode::read_write));
  auto dir = std::make_unique<WitnessDir>(identity, std::move(lock), std::move(file));
  RCS_TRY(dir->open(file_path, notes));
  return std::unique_ptr<DataDir>(std::move(dir));
}

}  // namespace raftcs::storage
