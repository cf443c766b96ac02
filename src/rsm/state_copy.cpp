// state_copy.cpp: moves one service's state to another instance, or measures its size.
//
// An instance's code and name are fixed. A service whose plugin file or name changes gets a new
// instance, which restores the state as it would on restart.
#include <algorithm>
#include <cstring>

#include "rsm/services.hpp"

namespace raftcs::rsm {
namespace {

// The bytes of one service's snapshot, on their way from one instance to another.
struct Carried {
  std::string bytes;
  size_t at = 0;
};

raftcs_status_t put(const raftcs_writer_t* writer, const void* data, size_t len) {
  if (data == nullptr && len != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (len != 0)
    static_cast<Carried*>(writer->ctx)->bytes.append(static_cast<const char*>(data), len);
  return RAFTCS_OK;
}

raftcs_status_t get(const raftcs_reader_t* reader, void* buf, size_t cap, size_t* out_n) {
  auto* from = static_cast<Carried*>(reader->ctx);
  *out_n = std::min(cap, from->bytes.size() - from->at);
  std::memcpy(buf, from->bytes.data() + from->at, *out_n);
  from->at += *out_n;
  return RAFTCS_OK;
}

// Counts snapshot bytes, and cancels the snapshot at `bytes_max`.
struct Counted {
  uint64_t bytes = 0, bytes_max = 0;
};

raftcs_status_t count(const raftcs_writer_t* writer, const void*, size_t len) {
  auto* counted = static_cast<Counted*>(writer->ctx);
  counted->bytes += len;
  return counted->bytes >= counted->bytes_max ? RAFTCS_ERR_CANCELLED : RAFTCS_OK;
}

Status save(const Service& service, Index index, decltype(raftcs_writer_t::write) write,
            void* context) {
  raftcs_writer_t writer{};
  writer.struct_size = sizeof writer;
  writer.ctx = context;
  writer.write = write;
  std::string what;
  const raftcs_status_t status = service.call("snapshot_write", index, &what, [&] {
    void* handle = nullptr;
    const raftcs_status_t begun = service.type->snapshot_begin(service.sm, &handle);
    if (begun != RAFTCS_OK) return begun;
    const raftcs_status_t written = service.type->snapshot_write(service.sm, handle, &writer);
    service.type->snapshot_end(service.sm, handle);
    return written;
  });
  return status == RAFTCS_OK ? Status::ok()
                             : service.failure("snapshot_write", index, status, what);
}

Status load(const Service& service, uint32_t snapshot_version, Index index, Carried* from) {
  raftcs_snapshot_info_t info{};
  info.struct_size = sizeof info;
  info.snapshot_version = snapshot_version;
  info.index = index.value;
  raftcs_reader_t reader{};
  reader.struct_size = sizeof reader;
  reader.ctx = from;
  reader.read = &get;
  std::string what;
  raftcs_status_t status = service.call(
      "restore", index, &what, [&] { return service.type->restore(service.sm, &info, &reader); });
  if (status == RAFTCS_OK && from->at != from->bytes.size()) status = RAFTCS_ERR_CORRUPT;
  return status == RAFTCS_OK ? Status::ok() : service.failure("restore", index, status, what);
}

}  // namespace

Result<std::shared_ptr<Service>> carry_over(TypeSource& types, const Service& service,
                                            const std::string& name, Index index) {
  Carried state;
  RCS_TRY(save(service, index, &put, &state));  // first, as it may advance the state files
  RCS_ASSIGN(moved, open_service(types, name, service.type_id, service.apply_version, index));
  const uint32_t format = service.type->snapshot_version_write;
  RCS_TRY(check_format(*moved->type, name, format));
  moved->num = service.num;
  moved->push_bytes = service.push_bytes;
  moved->capabilities = service.capabilities;
  moved->callers = service.callers;
  moved->snapshot_bytes = service.snapshot_bytes;
  RCS_TRY(load(*moved, format, index, &state));
  RCS_TRY(moved->set_level(service.level, index));
  return moved;
}

Result<std::shared_ptr<Service>> move_to_newer_file(TypeSource& types, const Service& service,
                                                    uint32_t apply_version, Index index) {
  const raftcs_sm_type_t* type = types.find_for(service.type_id, {apply_version, 0});
  if (type == nullptr || !TypeNeeds{apply_version}.are_met_by(*type))
    return lacks_version(*service.type, service.name, apply_version);
  return carry_over(types, service, service.name, index);
}

Result<uint64_t> measure(const Service& service, Index index, uint64_t bytes_max) {
  Counted counted{0, bytes_max};
  const Status status = save(service, index, &count, &counted);
  if (!status.is_ok() && counted.bytes < bytes_max) return status;
  return counted.bytes;
}

}  // namespace raftcs::rsm
