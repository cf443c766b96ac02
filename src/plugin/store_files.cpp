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

template <class Use>
raftcs_status_t StoreFiles::with_file(uint32_t number, raftcs_status_t if_removed,
                                      const Use& use) const {
  const std::string* name = numbers_->name_of(number);
  if (name == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
  const std::optional<files::Store::FileId> file = store_->find(*name);
  return file ? note(use(*store_, *file)) : if_removed;
}

StoreFiles::StoreFiles(std::shared_ptr<FileNumbers> numbers, Lose lose)
    : numbers_(std::move(numbers)), lose_(std::move(lose)) {
  using files::Store;
  functions_.struct_size = sizeof functions_;
  functions_.page_size = files::kPageBytes;
  functions_.ctx = this;
  functions_.open = [](const raftcs_files_t* f, const char* name, int32_t create,
                       uint32_t* out) -> raftcs_status_t {
    if (name == nullptr || out == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    const auto file = self(f).store_->open_file(name, create != 0);
    if (file) *out = self(f).numbers_->number_of(name);
    return self(f).note(file.status());
  };
  functions_.read = [](const raftcs_files_t* f, uint32_t number, uint64_t offset, void* buf,
                       size_t cap, size_t* out_n) -> raftcs_status_t {
    if ((buf == nullptr && cap != 0) || out_n == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_n = 0;
    if (self(f).is_over_ != nullptr && (*self(f).is_over_)())
      return self(f).note({RAFTCS_ERR_CANCELLED, "the query took too long and was aborted"});
    return self(f).with_file(number, RAFTCS_OK, [&](Store& store, Store::FileId file) -> Status {
      RCS_ASSIGN(n, store.read(file, offset, buf, cap));
      *out_n = n;
      return Status::ok();
    });
  };
  functions_.write = [](const raftcs_files_t* f, uint32_t number, uint64_t offset, const void* data,
                        size_t len) -> raftcs_status_t {
    if (data == nullptr && len != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    return self(f).with_file(number, RAFTCS_ERR_NOT_FOUND, [&](Store& store, Store::FileId file) {
      return store.write(file, offset, data, len);
    });
  };
  functions_.truncate = [](const raftcs_files_t* f, uint32_t number,
                           uint64_t size) -> raftcs_status_t {
    return self(f).with_file(number, RAFTCS_ERR_NOT_FOUND, [&](Store& store, Store::FileId file) {
      return store.truncate(file, size);
    });
  };
  functions_.size = [](const raftcs_files_t* f, uint32_t number,
                       uint64_t* out_size) -> raftcs_status_t {
    if (out_size == nullptr) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_size = 0;
    return self(f).with_file(number, RAFTCS_OK, [&](Store& store, Store::FileId file) {
      *out_size = store.size(file);
      return Status::ok();
    });
  };
  functions_.remove = [](const raftcs_files_t* f, uint32_t number) -> raftcs_status_t {
    return self(f).with_file(number, RAFTCS_ERR_NOT_FOUND,
                             [](Store& store, Store::FileId file) { return store.remove(file); });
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
