// code_record.cpp: see code_record.hpp.
#include "server/start/code_record.hpp"

#include <utility>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"
#include "rsm/hash.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::server {
namespace {

constexpr char kCodeRecordName[] = "code";
constexpr uint64_t kCodeRecordFormat = 1;
constexpr size_t kCodeRecordBytesMax = 1 << 20, kCodeReadBytes = 1 << 16;
constexpr size_t kCodeRunsKept = 4;

}  // namespace

CodeRecord::CodeRecord(sys::FileSystem& fs, const std::string& directory, Index log_end, Warn warn)
    : fs_(fs),
      path_(storage::join_path(directory, kCodeRecordName)),
      log_end_(log_end),
      warn_(std::move(warn)) {
  if (const Status status = read(); !status.is_ok())
    warn_("cannot detect whether plugins have changed since the last start: " + status.text());
}

Status CodeRecord::read() {
  RCS_ASSIGN(exists, fs_.exists(path_));
  if (!exists) return Status::ok();
  RCS_ASSIGN(bytes, storage::read_small_file(fs_, path_, kCodeRecordBytesMax));
  ByteReader in(bytes);
  const uint32_t checksum = in.u32();
  if (in.failed() || crc32c(0, bytes.data() + 4, bytes.size() - 4) != checksum)
    return {RAFTCS_ERR_CORRUPT, path_ + " is corrupt, and is written again"};
  Runs stored;
  const bool is_known = in.varint() == kCodeRecordFormat;
  while (is_known && !in.failed() && !in.at_end()) {
    Run& run = stored[in.text()].emplace_back();
    run.code = in.u64();
    run.apply_version_max = in.varint();
    run.after = Index(in.varint());
    run.is_stopped = in.u8() != 0;
  }
  if (!is_known || in.failed())
    return {RAFTCS_ERR_VERSION_MISMATCH, path_ + " has an unknown format, and is written again"};
  runs_ = std::move(stored);
  return Status::ok();
}

void CodeRecord::write() {
  ByteWriter out;
  out.u32(0);
  out.varint(kCodeRecordFormat);
  for (const auto& [type, all] : runs_)
    for (const Run& run : all) {
      out.text(type);
      out.u64(run.code);
      out.varint(run.apply_version_max);
      out.varint(run.after.value);
      out.u8(run.is_stopped ? 1 : 0);
    }
  out.overwrite_u32(0, crc32c(0, out.data() + 4, out.size() - 4));
  if (const Status status = storage::replace_file(fs_, path_, out.take_bytes()); !status.is_ok())
    warn_("cannot record the plugins' code for the next start: " + status.text());
}

// By content, because deployments copy unchanged files. An interpreter is the same for all
// programs, so these report a hash of their source as their version.
uint64_t CodeRecord::hash_code(const TypeCode& code) {
  uint32_t crc = 0;
  uint64_t size = 0;
  if (const auto file = fs_.open(code.path, sys::OpenMode::read)) {
    std::vector<uint8_t> part(kCodeReadBytes);
    for (;;) {
      const auto count = (*file)->read_at(size, part.data(), part.size());
      if (!count || *count == 0) break;
      crc = crc32c(crc, part.data(), *count);
      size += *count;
    }
  }
  const std::string& version = code.origin.version;
  return rsm::hash64(rsm::mix(size, crc), version.data(), version.size());
}

void CodeRecord::runs(const std::vector<TypeCode>& loaded) {
  const std::lock_guard lock(mutex_);
  bool has_changed = false;
  for (const TypeCode& each : loaded) {
    const auto [mark, is_first] = marks_.try_emplace(each.type, each.origin.mark);
    if (!is_first && std::exchange(mark->second, each.origin.mark) == each.origin.mark) continue;
    has_changed = true;
    const uint64_t code = hash_code(each);
    std::vector<Run>& all = runs_[each.type];
    if (all.empty()) all.push_back({code, each.apply_version_max, Index(), false});
    // A file that is loaded later replays the backlog, so it takes over the current run.
    if (all.back().code != code && is_first)
      all.push_back({code, 0, log_end_, false});
    else if (all.back().code != code && all.back().apply_version_max == each.apply_version_max)
      warn_("the code of type " + each.type +
            " was replaced without a new behaviour version. It replays the commands since the last "
            "checkpoint: their replies are checked, but their effects on the state are not");
    all.back() = {code, each.apply_version_max, all.back().after, false};
    if (all.size() > kCodeRunsKept) all.erase(all.begin());
  }
  if (has_changed) write();
}

void CodeRecord::stopped() {
  const std::lock_guard lock(mutex_);
  for (const auto& [type, mark] : marks_) runs_[type].back().is_stopped = true;
  if (!marks_.empty()) write();
}

std::vector<ChangedCode> CodeRecord::changes() const {
  const std::lock_guard lock(mutex_);
  std::vector<ChangedCode> changed;
  for (const auto& [type, mark] : marks_) {
    const std::vector<Run>& all = runs_.at(type);
    for (size_t i = 0; i + 1 < all.size(); ++i)
      if (all[i].code != all.back().code &&
          all[i].apply_version_max == all.back().apply_version_max)
        changed.push_back({type, all[i].after, all[i + 1].after, !all[i].is_stopped});
  }
  return changed;
}

}  // namespace raftcs::server
