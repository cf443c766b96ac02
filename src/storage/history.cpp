// history.cpp: see history.hpp; docs/internals/storage-format.md has the bytes.
#include "storage/history.hpp"

#include <algorithm>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"
#include "storage/record.hpp"

namespace raftcs::storage {
namespace {

constexpr size_t kMomentBytes = 8 + 8 + 8 + 8 + 8 + 4 + 4;
constexpr uint32_t kHasDigest = 1;

void put_moment(const Moment& m, ByteWriter* out) {
  const size_t from = out->size();
  out->u64(m.index.value);
  out->u64(m.term.value);
  out->u64(m.hash);
  out->u64(m.digest ? m.digest->value : 0);
  out->u64(m.digest ? m.digest->kind : 0);
  out->u32(m.digest ? kHasDigest : 0);
  out->u32(crc32c(0, out->data() + from, kMomentBytes - 4));
}

Moment get_moment(const Bytes& bytes) {  // index 0: the slot is empty or torn
  ByteReader in(bytes);
  Moment m;
  m.index = Index(in.u64());
  m.term = Term(in.u64());
  m.hash = in.u64();
  Moment::Digest digest;
  digest.value = in.u64();
  digest.kind = in.u64();
  if (in.u32() == kHasDigest) m.digest = digest;
  return in.u32() == crc32c(0, bytes.data(), kMomentBytes - 4) ? m : Moment();
}

}  // namespace

History::History(sys::FileSystem& fs, const std::string& directory, uint64_t entries_max)
    : entries_max_(entries_max) {
  const std::string path = join_path(directory, kHistoryName);
  const auto there = fs.exists(path);
  if (!there) return;
  auto file = fs.open(path, *there ? sys::OpenMode::read_write : sys::OpenMode::create);
  if (!file) return;
  file_ = std::move(*file);
  const auto file_size = file_->size();
  if (!file_size || *file_size == 0) return;
  std::vector<uint8_t> read(std::min(*file_size, entries_max_ * kMomentBytes));
  const auto size = file_->read_at(0, read.data(), read.size());
  if (!size) return;
  const Bytes all = Bytes::adopt(std::move(read));
  known_.resize(entries_max_);
  for (uint64_t place = 0; place < *size / kMomentBytes; ++place) {
    const Moment m = get_moment(all.slice(place * kMomentBytes, kMomentBytes));
    if (!m.index || place_of(m.index) != place) continue;
    known_[place] = m;
    last_known_ = std::max(last_known_, m.index);
  }
}

History::Past History::compare(const Moment& now) {
  if (now.index > last_known_) known_ = std::vector<Moment>();
  if (!known_.empty()) {
    const Moment& then = known_[place_of(now.index)];
    if (then.index == now.index && then.term == now.term) {
      const bool other_state = then.digest && now.digest && then.digest->kind == now.digest->kind &&
                               then.digest->value != now.digest->value;
      return then.hash != now.hash || other_state ? Past::changed : Past::same;
    }
    // The entry was replaced by one of another term, so the records after it are invalid too.
    if (then.index == now.index) known_ = std::vector<Moment>();
  }
  if (file_) fresh_.push_back(now);
  return Past::unknown;
}

void History::save() {
  for (size_t from = 0; from < fresh_.size();) {
    const uint64_t room = entries_max_ - place_of(fresh_[from].index);
    size_t count = 1;
    while (from + count < fresh_.size() && count < room &&
           fresh_[from + count].index == fresh_[from + count - 1].index.next())
      ++count;
    write(from, count);
    from += count;
  }
  fresh_.clear();
}

void History::write(size_t from, size_t count) {
  ByteWriter out(count * kMomentBytes);
  for (size_t i = from; i < from + count; ++i) put_moment(fresh_[i], &out);
  (void)file_->write_at(place_of(fresh_[from].index) * kMomentBytes, out.data(), out.size());
}

}  // namespace raftcs::storage
