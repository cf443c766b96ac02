// store_files.cpp: see store_files.hpp.
#include "plugin/store_files.hpp"

namespace raftcs::plugin {
namespace {

const StoreFiles& self(const raftcs_files_t* files) {
  return *static_cast<const StoreFiles*>(files->ctx);
}

}  // namespace

raftcs_status_t StoreFiles::note(const Status& status) const {
  switch (status.code()) {
    case RAFTCS_OK:
    case RAFTCS_ERR_INVALID_ARGUMENT:
    case RAFTCS_ERR_NOT_FOUND:
    case RAFTCS_ERR_RESOURCE_LIMIT:
    case RAFTCS_ERR_TOO_LARGE:
      return status.code();
    default:
      return lose_(status);
  }
}

StoreFiles::StoreFiles(Lose lose) : lose_(std::move(lose)) {
  functions_.struct_size = sizeof functions_;
  functions_.page_size = files::kPageBytes;
  functions_.ctx = this;
  functions_.open = [](const raftcs_files_t* f, const char* name, int32_t create,
                       uint32_t* out) -> raftcs_status_t {
    if (name == nullptr || out == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    const auto file = self(f).store_->open_file(name, create != 0);
    if (file) *out = *file;
    return self(f).note(file.status());
  };
  functions_.read = [](const raftcs_files_t* f, uint32_t file, uint64_t offset, void* buf,
                       size_t cap, size_t* out_n) -> raftcs_status_t {
    const bool is_valid = (buf != nullptr || cap == 0) && out_n != nullptr;
    if (!is_valid || !self(f).store_->has(file)) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (self(f).is_over_ != nullptr && (*self(f).is_over_)())
      return self(f).note({RAFTCS_ERR_CANCELLED, "the query took too long and was aborted"});
    const auto n = self(f).store_->read(file, offset, buf, cap);
    *out_n = n ? *n : 0;
    return self(f).note(n.status());
  };
  functions_.write = [](const raftcs_files_t* f, uint32_t file, uint64_t offset, const void* data,
                        size_t len) -> raftcs_status_t {
    const bool is_valid = data != nullptr || len == 0;
    if (!is_valid || !self(f).store_->has(file)) return RAFTCS_ERR_INVALID_ARGUMENT;
    return self(f).note(self(f).store_->write(file, offset, data, len));
  };
  functions_.truncate = [](const raftcs_files_t* f, uint32_t file,
                           uint64_t size) -> raftcs_status_t {
    if (!self(f).store_->has(file)) return RAFTCS_ERR_INVALID_ARGUMENT;
    return self(f).note(self(f).store_->truncate(file, size));
  };
  functions_.size = [](const raftcs_files_t* f, uint32_t file,
                       uint64_t* out_size) -> raftcs_status_t {
    if (out_size == nullptr || !self(f).store_->has(file)) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_size = self(f).store_->size(file);
    return RAFTCS_OK;
  };
  functions_.remove = [](const raftcs_files_t* f, uint32_t file) -> raftcs_status_t {
    if (!self(f).store_->has(file)) return RAFTCS_ERR_INVALID_ARGUMENT;
    return self(f).note(self(f).store_->remove(file));
  };
  functions_.mark = [](const raftcs_files_t* f) -> raftcs_status_t {
    self(f).store_->mark();
    return RAFTCS_OK;
  };
  functions_.undo = [](const raftcs_files_t* f) -> raftcs_status_t {
    return self(f).note(self(f).store_->undo());
  };
}

}  // namespace raftcs::plugin
