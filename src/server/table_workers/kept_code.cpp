// kept_code.cpp: see kept_code.hpp.
#include "server/table_workers/kept_code.hpp"

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"
#include "storage/identity_file.hpp"

namespace raftcs::server {

KeptCode::KeptCode(sys::FileSystem& fs, const std::string& data_dir, ServiceNum service)
    : fs_(fs), directory_(data_dir), path_(data_dir + "/deployed-" + to_string(service)) {}

Result<std::string> KeptCode::read() {
  RCS_ASSIGN(exists, fs_.exists(path_));
  if (!exists) {
    head_ = {};
    return Status(RAFTCS_ERR_NOT_FOUND, "there is no copy");
  }
  RCS_ASSIGN(file, fs_.open(path_, sys::OpenMode::read));
  RCS_ASSIGN(size, file->size());
  std::string bytes(size, '\0');
  RCS_TRY(file->read_at(0, bytes.data(), bytes.size()).status());
  ByteReader in(Bytes::borrow(bytes.data(), bytes.size()));
  const uint32_t checksum = in.u32();
  const bool is_intact = checksum == crc32c(0, in.peek(), in.remaining());
  head_ = {in.varint(), in.text(), in.text()};
  for (uint64_t left = in.varint(); left > 0 && is_intact && !in.failed(); --left)
    head_.neighbours.push_back(in.text());
  if (!is_intact || in.failed()) {
    head_ = {};
    return Status(RAFTCS_ERR_CORRUPT, path_ + " is corrupt");
  }
  bytes.erase(0, in.position());
  return bytes;
}

Status KeptCode::write(const Head& head, std::string_view content) {
  // A copy that fills the disk would stop the log.
  if (const Result<uint64_t> free = fs_.free_bytes(directory_); free && *free < 2 * content.size())
    return {RAFTCS_ERR_NO_SPACE, "the disk is nearly full"};
  ByteWriter out;
  out.u32(0);
  const size_t begin = out.size();
  out.varint(head.number);
  out.text(head.digest);
  out.text(head.file);
  out.varint(head.neighbours.size());
  for (const std::string& name : head.neighbours) out.text(name);
  out.raw(content.data(), content.size());
  out.overwrite_u32(0, crc32c(0, out.data() + begin, out.size() - begin));
  RCS_TRY(storage::replace_file(fs_, path_, out.take_bytes()));
  RCS_TRY(fs_.sync_directory(directory_));
  head_ = head;
  return Status::ok();
}

// A copy that remains only takes space, because the numbers of services are not reused.
void KeptCode::remove() { (void)fs_.remove(path_); }

}  // namespace raftcs::server
