// wrapped_type.cpp: see wrapped_type.hpp.
#include "plugin/wrapped_type.hpp"

#include <utility>
#include <vector>

#include "checkpoints/page.hpp"

namespace raftcs::plugin {

Bytes read_bytes(const raftcs_reader_t* reader, size_t size, raftcs_status_t* status) {
  std::vector<uint8_t> bytes;
  for (size_t n = 1; *status == RAFTCS_OK && n > 0 && bytes.size() < size;) {
    const size_t at = bytes.size(), more = std::min<size_t>(size - at, files::kRunBytes);
    bytes.resize(at + more);
    *status = reader->read(reader, bytes.data() + at, more, &n);
    bytes.resize(at + (*status == RAFTCS_OK ? n : 0));
  }
  return Bytes::adopt(std::move(bytes));
}

raftcs_status_t restore_from(const raftcs_sm_type_t& type, void* sm,
                             const raftcs_snapshot_info_t* info, const Bytes& beginning,
                             const raftcs_reader_t* rest) {
  struct Both {
    const Bytes& beginning;
    const raftcs_reader_t* rest;
    size_t at;
  } both{beginning, rest, 0};
  raftcs_reader_t reader{};
  reader.struct_size = sizeof reader;
  reader.ctx = &both;
  reader.read = [](const raftcs_reader_t* r, void* out, size_t size, size_t* n) {
    Both& all = *static_cast<Both*>(r->ctx);
    if (all.at == all.beginning.size()) return all.rest->read(all.rest, out, size, n);
    *n = std::min(size, all.beginning.size() - all.at);
    std::memcpy(out, all.beginning.data() + all.at, *n);
    all.at += *n;
    return raftcs_status_t{RAFTCS_OK};
  };
  return type.restore(sm, info, &reader);
}

}  // namespace raftcs::plugin
