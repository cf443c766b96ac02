// copy.cpp: see copy.hpp.
#include "checkpoints/copy.hpp"

#include <algorithm>

#include "base/byte_io.hpp"

namespace raftcs::files {
namespace {

Status malformed(const char* what) {
  return {RAFTCS_ERR_MALFORMED, std::string("malformed ") + what + " of state files"};
}

}  // namespace

// --- encoding -----------------------------------------------------------------------------------

Bytes encode(const CopyRequest& ask) {
  ByteWriter out(4 * sizeof(uint64_t) + ask.hashes.size() * sizeof(uint64_t));
  out.varint(ask.file);
  out.varint(ask.page);
  out.varint(ask.count);
  out.varint(ask.hashes.size());
  for (const uint64_t hash : ask.hashes) out.u64(hash);
  return out.take_bytes();
}

Bytes encode(const CopyPart& part) {
  ByteWriter out(3 * sizeof(uint64_t) + part.pages.size() * (kPageBytes + sizeof(uint64_t)));
  out.varint(part.next);
  out.varint(part.pages.size());
  for (const auto& [number, page] : part.pages) {
    out.varint(number);
    out.raw(page.bytes, kPageBytes);
  }
  return out.take_bytes();
}

Result<CopyRequest> decode_copy_request(const Bytes& bytes) {
  ByteReader in(bytes);
  CopyRequest ask;
  ask.file = static_cast<uint32_t>(std::min<uint64_t>(in.varint(), UINT32_MAX));
  ask.page = in.varint();
  ask.count = in.varint();
  const uint64_t hashes = in.varint();
  if (hashes > kAskedHashesMax || ask.count > kAskedPagesMax) return malformed("request");
  for (uint64_t i = 0; i < hashes && !in.failed(); ++i) ask.hashes.push_back(in.u64());
  return in.at_end() ? Result<CopyRequest>(std::move(ask)) : malformed("request");
}

Result<CopyPart> decode_part(const Bytes& bytes) {
  ByteReader in(bytes);
  CopyPart part;
  part.next = in.varint();
  const uint64_t pages = in.varint();
  if (pages > kCopiedPagesMax) return malformed("chunk");
  part.pages.reserve(pages);
  for (uint64_t i = 0; i < pages && !in.failed(); ++i) {
    const uint64_t number = in.varint();
    const Bytes page = in.raw(kPageBytes);
    if (in.failed() || number >= pages_of(INT64_MAX)) return malformed("chunk");
    std::memcpy(part.pages.emplace_back(number, Page{}).second.bytes, page.data(), kPageBytes);
  }
  return in.at_end() ? Result<CopyPart>(std::move(part)) : malformed("chunk");
}

// --- sender -------------------------------------------------------------------------------------

CopyList list_of(Store& store) {
  CopyList list;
  list.digest = store.digest();
  for (const Store::Named& file : store.files())
    if (file.exists) list.files.push_back({file.name, file.size});
  return list;
}

Result<CopyPart> part_of(Store& store, const CopyRequest& ask, size_t pages_max) {
  const CopyList list = list_of(store);
  if (ask.file >= list.files.size())
    return Status(RAFTCS_ERR_NOT_FOUND, "there is no such state file");
  const CopyList::File& wanted = list.files[ask.file];
  RCS_ASSIGN(file, store.open_file(wanted.name, false));
  const uint64_t end = std::min(pages_of(wanted.size), ask.page + ask.count);
  CopyPart part;
  for (part.next = ask.page; part.next < end && part.pages.size() < pages_max; ++part.next) {
    const uint64_t i = part.next - ask.page;
    const uint64_t theirs = i < ask.hashes.size() ? ask.hashes[i] : 0;
    RCS_ASSIGN(ours, store.hash(file, part.next));
    if (ours == theirs) continue;
    Page page{};
    RCS_TRY(store.read(file, part.next * kPageBytes, page.bytes, kPageBytes).status());
    part.pages.emplace_back(part.next, page);
  }
  return part;
}

// --- receiver -----------------------------------------------------------------------------------

Result<std::unique_ptr<Copy>> Copy::begin(sys::FileSystem& fs, const Where& where,
                                          const Bounds& bounds, CopyList list, bool doubts) {
  RCS_ASSIGN(store, Store::open_for_transfer(fs, where, bounds));
  std::unique_ptr<Copy> copy(new Copy(std::move(store), std::move(list), doubts));
  RCS_TRY(copy->shape());
  return copy;
}

Result<std::unique_ptr<Copy>> Copy::begin_preserving(sys::FileSystem& fs, const Where& where,
                                                     const Label& keep, const Label& made,
                                                     const Bounds& bounds, CopyList list,
                                                     bool doubts) {
  RCS_ASSIGN(store, Store::open_preserving(fs, where, keep, made, bounds));
  std::unique_ptr<Copy> copy(new Copy(std::move(store), std::move(list), doubts));
  RCS_TRY(copy->shape());
  return copy;
}

// Removes, creates and resizes local files to match the list. Removing first makes room.
Status Copy::shape() {
  const std::vector<Store::Named> all = store_->files();
  for (Store::FileId id = 0; id < all.size(); ++id)
    if (all[id].exists &&
        std::ranges::find(list_.files, all[id].name, &CopyList::File::name) == list_.files.end())
      RCS_TRY(store_->remove(id));
  for (const CopyList::File& file : list_.files) {
    RCS_ASSIGN(id, store_->open_file(file.name, true));
    had_.push_back(pages_of(store_->size(id)));
    // Cutting in the middle of a page would have to read it, and it may be corrupt.
    if (store_->size(id) > file.size)
      RCS_TRY(store_->truncate(id, file.size / kPageBytes * kPageBytes));
    if (store_->size(id) != file.size) RCS_TRY(store_->truncate(id, file.size));
    ids_.push_back(id);
  }
  store_->mark();
  return Status::ok();
}

// With doubts_, a corrupt page gets a wrong hash, so that the sender transfers it.
Result<uint64_t> Copy::own_hash(uint64_t n) {
  const Store::FileId id = ids_[file_];
  RCS_ASSIGN(hash, store_->hash(id, n));
  if (!doubts_ || hash == 0) return hash;
  Page page;
  const auto read = store_->read(id, n * kPageBytes, page.bytes, kPageBytes);
  if (read.status().code() == RAFTCS_ERR_CORRUPT) return hash + 1;
  RCS_TRY(read.status());
  return hash;
}

Result<CopyRequest> Copy::next() {
  CopyRequest ask;
  for (; file_ < ids_.size() && page_ >= pages_of(list_.files[file_].size); ++file_) page_ = 0;
  if (file_ == ids_.size()) return ask;
  ask.file = file_;
  ask.page = page_;
  const uint64_t left = pages_of(list_.files[file_].size) - page_;
  if (page_ >= had_[file_]) {  // there are no local pages to compare
    ask.count = std::min(left, kAskedPagesMax);
    return ask;
  }
  ask.count = std::min<uint64_t>(left, window_);
  for (uint64_t i = 0; i < ask.count; ++i) {
    RCS_ASSIGN(hash, own_hash(page_ + i));
    ask.hashes.push_back(hash);
  }
  while (!ask.hashes.empty() && ask.hashes.back() == 0) ask.hashes.pop_back();
  return ask;
}

Status Copy::take(const CopyPart& part) {
  if (file_ == ids_.size() || part.next <= page_) return malformed("chunk");
  const uint64_t size = list_.files[file_].size;
  for (const auto& [n, page] : part.pages) {
    if (n >= pages_of(size)) return malformed("page number");
    RCS_TRY(store_->write(ids_[file_], n * kPageBytes, page.bytes, kPageBytes));
  }
  if (store_->size(ids_[file_]) != size) RCS_TRY(store_->truncate(ids_[file_], size));
  store_->mark();
  window_ = 2 * std::clamp<uint64_t>(part.next - page_, kCopiedPagesMax, kAskedHashesMax / 2);
  page_ = part.next;
  bytes_ += part.pages.size() * kPageBytes;
  unsaved_ += part.pages.size() * kPageBytes;
  return unsaved_ < save_every_ ? Status::ok() : save();
}

Status Copy::save() {
  if (unsaved_ == 0) return Status::ok();
  unsaved_ = 0;
  const Label last = store_->label();
  RCS_TRY(store_->freeze({last.index, last.part + 1}));
  return store_->save();
}

Status Copy::finish(const Label& label) {
  if (store_->digest() != list_.digest)
    return {RAFTCS_ERR_CORRUPT, "the received state files do not match their manifest"};
  // Members take checkpoints independently, so the local one may be later than `label`. Under the
  // same label, only a new layer keeps the pages that have replaced corrupt ones.
  const bool is_earlier = label < store_->label() || (label == store_->label() && bytes_ > 0);
  RCS_TRY(is_earlier ? store_->freeze_earlier(label) : store_->freeze(label));
  return store_->save();
}

}  // namespace raftcs::files
