// state_files.cpp: see state_files.hpp.
#include "server/core/state_files.hpp"

#include <algorithm>

#include "base/byte_io.hpp"
#include "plugin/files_type.hpp"

namespace raftcs::server {

std::vector<ServiceFiles> files_named_in(const rsm::SnapshotContents& contents) {
  std::vector<ServiceFiles> found;
  for (const auto& service : contents.services) {
    files::CopyList list;
    if (const auto digest = plugin::digest_of_files(service.beginning)) {
      list.digest = *digest;
    } else if (const auto directory = plugin::directory_reference(service.beginning)) {
      list.digest = directory->id.manifest;
      list.snapshot_version = service.snapshot_version;
    } else {
      continue;
    }
    found.push_back({service.num, service.base_at, std::move(list)});
  }
  return found;
}

uint64_t bytes_of(const std::vector<ServiceFiles>& all) {
  uint64_t bytes = 0;
  for (const ServiceFiles& each : all) bytes += files::bytes_of(each.list);
  return bytes;
}

Bytes encode(const std::vector<ServiceFiles>& all) {
  ByteWriter out;
  for (const ServiceFiles& each : all) {
    out.varint(each.service.value);
    out.varint(each.at.value);
    out.blob(files::encode(each.list));
  }
  return out.take_bytes();
}

Result<std::vector<ServiceFiles>> decode_service_files(const Bytes& bytes) {
  ByteReader in(bytes);
  std::vector<ServiceFiles> all;
  while (!in.at_end()) {
    ServiceFiles each;
    each.service = ServiceNum(in.varint());
    each.at = Index(in.varint());
    RCS_ASSIGN(list, files::decode_list(in.blob()));
    each.list = std::move(list);
    if (in.failed() || !each.service || (!all.empty() && each.service <= all.back().service))
      return Status(RAFTCS_ERR_MALFORMED, "malformed list of state files");
    all.push_back(std::move(each));
  }
  return all;
}

namespace {

Result<Bytes> beginning_of_checkpoint(const Bytes& checkpoint) {
  size_t at = 0;
  return rsm::first_beginning([&](void* to, size_t size) -> Result<size_t> {
    const size_t n = std::min(size, checkpoint.size() - at);
    std::copy_n(checkpoint.data() + at, n, static_cast<uint8_t*>(to));
    at += n;
    return n;
  });
}

}  // namespace

bool references_files(const Bytes& checkpoint) {
  if (checkpoint.empty()) return false;
  const Result<Bytes> beginning = beginning_of_checkpoint(checkpoint);
  return !beginning || plugin::digest_of_files(*beginning) ||
         plugin::directory_reference(*beginning);
}

std::optional<plugin::DirectoryReference> directory_of(const Bytes& checkpoint) {
  if (checkpoint.empty()) return std::nullopt;
  const Result<Bytes> beginning = beginning_of_checkpoint(checkpoint);
  return beginning ? plugin::directory_reference(*beginning) : std::nullopt;
}

std::optional<uint64_t> files_digest(const Bytes& checkpoint) {
  const Result<Bytes> beginning = beginning_of_checkpoint(checkpoint);
  return beginning ? plugin::digest_of_files(*beginning) : std::nullopt;
}

}  // namespace raftcs::server
