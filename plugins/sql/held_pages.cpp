// held_pages.cpp: see held_pages.hpp.
#include "held_pages.hpp"

#include <algorithm>
#include <cstring>
#include <new>

namespace sql {
namespace {

// Adds to the change counter in the bytes at `offset`. The database header stores it twice.
void add_to_count(uint32_t amount, uint64_t offset, char* bytes, size_t size) {
  for (const uint64_t at : {uint64_t{24}, uint64_t{92}}) {
    if (at < offset || at + 4 > offset + size) continue;
    char* const field = bytes + (at - offset);
    uint32_t count = 0;
    for (int i = 0; i < 4; ++i) count = count << 8 | static_cast<uint8_t>(field[i]);
    count += amount;
    for (int i = 0; i < 4; ++i) field[i] = static_cast<char>(count >> (24 - 8 * i));
  }
}

void expect_done(raftcs_status_t status) {
  if (status != RAFTCS_OK) throw raftcs_sm::Error(status, "the database could not be written");
}

}  // namespace

HeldPages::HeldPages(const raftcs_sm::Files& host) : host_(host.c()), table_{} {
  using Table = const raftcs_files_t*;
  table_.struct_size = sizeof table_;
  table_.page_size = host_->page_size;
  table_.ctx = this;
  table_.open = [](Table t, const char* name, int32_t create, uint32_t* file) {
    const raftcs_status_t status = of(t).host_->open(of(t).host_, name, create, file);
    if (status == RAFTCS_OK && std::strcmp(name, "main.db") == 0) of(t).main_ = *file;
    return status;
  };
  table_.read = [](Table t, uint32_t file, uint64_t offset, void* out, size_t size, size_t* n) {
    return of(t).read(file, offset, static_cast<char*>(out), size, n);
  };
  table_.write = [](Table t, uint32_t file, uint64_t offset, const void* data,
                    size_t size) -> raftcs_status_t {
    try {
      return of(t).write(file, offset, {static_cast<const char*>(data), size});
    } catch (const std::bad_alloc&) {
      return RAFTCS_ERR_NO_MEMORY;
    }
  };
  // Only a rollback makes the database shorter, and then what is held is dropped.
  table_.truncate = [](Table t, uint32_t file, uint64_t size) -> raftcs_status_t {
    return of(t).holds(file) ? RAFTCS_OK : of(t).host_->truncate(of(t).host_, file, size);
  };
  table_.size = [](Table t, uint32_t file, uint64_t* size) -> raftcs_status_t {
    if (!of(t).holds(file)) return of(t).host_->size(of(t).host_, file, size);
    *size = of(t).file_size_;
    return RAFTCS_OK;
  };
  table_.remove = [](Table t, uint32_t file) { return of(t).host_->remove(of(t).host_, file); };
  table_.mark = table_.undo = [](Table) -> raftcs_status_t { return RAFTCS_ERR_UNSUPPORTED; };
}

void HeldPages::hold(std::function<void()> grown) {
  expect_done(host_->size(host_, main_.value(), &file_size_));
  grown_ = std::move(grown);
}

void HeldPages::release(uint32_t uncounted) {
  uncounted_ += uncounted;
  for (const auto& [offset, page] : pages_) expect_done(write_to_host(main_.value(), offset, page));
  drop();
}

void HeldPages::drop() {
  grown_ = nullptr;
  pages_.clear();
  bytes_ = 0;
  is_written_ = false;
}

// SQLite reads pages, or parts of the first one.
raftcs_status_t HeldPages::read(uint32_t file, uint64_t offset, char* out, size_t size,
                                size_t* n) const {
  if (auto page = pages_.upper_bound(offset); file == main_ && page != pages_.begin()) {
    const auto& [begin, bytes] = *--page;
    if (offset < begin + bytes.size()) {
      *n = bytes.copy(out, size, offset - begin);
      return RAFTCS_OK;
    }
  }
  const raftcs_status_t status = host_->read(host_, file, offset, out, size, n);
  if (status == RAFTCS_OK && file == main_) add_to_count(0 - uncounted_, offset, out, *n);
  return status;
}

raftcs_status_t HeldPages::write(uint32_t file, uint64_t offset, std::string_view data) {
  if (!holds(file)) return write_to_host(file, offset, data);
  is_written_ = true;
  const auto [page, is_new] = pages_.try_emplace(offset);
  page->second = data;
  if (!is_new) return RAFTCS_OK;
  bytes_ += data.size();
  file_size_ = std::max(file_size_, offset + data.size());
  grown_();
  return RAFTCS_OK;
}

raftcs_status_t HeldPages::write_to_host(uint32_t file, uint64_t offset,
                                         std::string_view data) const {
  if (file != main_ || offset != 0 || uncounted_ == 0)
    return host_->write(host_, file, offset, data.data(), data.size());
  std::string first(data);
  add_to_count(uncounted_, 0, first.data(), first.size());
  return host_->write(host_, file, 0, first.data(), first.size());
}

}  // namespace sql
