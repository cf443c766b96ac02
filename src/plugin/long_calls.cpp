// long_calls.cpp: see long_calls.hpp.
#include "plugin/long_calls.hpp"

#include <mutex>
#include <string>
#include <utility>

namespace raftcs::plugin {

LongCalls::LongCalls(const raftcs_host_t* outer, ScratchDirectory directory,
                     std::shared_ptr<files::Activity> activity)
    : directory_(std::move(directory)),
      activity_(std::move(activity)),
      host_(outer, RAFTCS_LONG_CALLS_EXTENSION, &functions_) {
  functions_.struct_size = sizeof functions_;
  functions_.ctx = this;
  functions_.progress = [](const raftcs_long_calls_t* calls) {
    if (const auto& counts = static_cast<LongCalls*>(calls->ctx)->activity_) ++counts->heartbeats;
  };
  functions_.scratch_open = [](const raftcs_long_calls_t* calls, void** out) -> raftcs_status_t {
    auto file = static_cast<LongCalls*>(calls->ctx)->open_scratch();
    if (file) *out = (*file).release();
    return file.status().code();
  };
  functions_.scratch_read = [](void* file, uint64_t offset, void* out,
                               size_t size) -> raftcs_status_t {
    const Result<size_t> n = static_cast<sys::File*>(file)->read_at(offset, out, size);
    return n && *n == size ? RAFTCS_OK : RAFTCS_ERR_IO;
  };
  functions_.scratch_write = [](void* file, uint64_t offset, const void* data,
                                size_t size) -> raftcs_status_t {
    return static_cast<sys::File*>(file)->write_at(offset, data, size).code();
  };
  functions_.scratch_close = [](void* file) { delete static_cast<sys::File*>(file); };
}

// The file has its name only for a moment, so a crash leaves at most one empty file.
Result<std::unique_ptr<sys::File>> LongCalls::open_scratch() const {
  if (directory_.fs == nullptr) return Status(RAFTCS_ERR_UNSUPPORTED, "there is no directory");
  static std::mutex naming;
  const std::lock_guard lock(naming);
  const std::string path = directory_.where.path("scratch");
  (void)directory_.fs->remove(path);
  auto file = directory_.fs->open(path, sys::OpenMode::create);
  (void)directory_.fs->remove(path);
  return file;
}

}  // namespace raftcs::plugin
