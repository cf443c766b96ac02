// call_note.cpp: see call_note.hpp; docs/internals/storage-format.md has the bytes.
#include "storage/call_note.hpp"

#include <cstring>
#include <string_view>
#include <utility>

#include "base/byte_io.hpp"
#include "base/crc32c.hpp"

namespace raftcs::storage {
namespace {

constexpr char kNoteMagic[] = "raftcs call";  // 11 characters and the zero
constexpr size_t kNoteBytesMax = 4096;        // names are cut to fit

std::string_view cut_name(std::string_view text) { return text.substr(0, 255); }

void put_call(const NotedCall& call, ByteWriter* out) {
  out->u64(call.entry.value);
  out->u64(call.plugin_mark);
  for (const std::string* text :
       {&call.function, &call.service, &call.type, &call.file, &call.version})
    out->text(cut_name(*text));
}

NotedCall get_call(ByteReader* in) {
  NotedCall call;
  call.entry = Index(in->u64());
  call.plugin_mark = in->u64();
  for (std::string* text : {&call.function, &call.service, &call.type, &call.file, &call.version})
    *text = in->text();
  return call;
}

}  // namespace

CallNote::CallNote(sys::FileSystem& fs, const std::string& path) : boot_(fs.boot()) {
  const auto there = fs.exists(path);
  if (!there) return;
  auto file = fs.open(path, *there ? sys::OpenMode::read_write : sys::OpenMode::create);
  if (!file) return;
  file_ = std::move(*file);
  std::vector<uint8_t> bytes(kNoteBytesMax);
  const auto size = file_->read_at(0, bytes.data(), bytes.size());
  if (!size || *size < sizeof kNoteMagic + 8) return;
  uint32_t length = 0, checksum = 0;
  std::memcpy(&length, bytes.data() + sizeof kNoteMagic, 4);
  std::memcpy(&checksum, bytes.data() + sizeof kNoteMagic + 4, 4);
  const size_t head = sizeof kNoteMagic + 8;
  if (std::memcmp(bytes.data(), kNoteMagic, sizeof kNoteMagic) != 0 || length > *size - head ||
      crc32c(0, bytes.data() + head, length) != checksum)
    return;
  ByteReader in(Bytes::copy(bytes.data() + head, length));
  const uint64_t boot = in.u64();
  const bool under_way = in.u8() != 0;
  const uint32_t ends_before = in.u32();
  NotedCall ended = get_call(&in), now = get_call(&in);
  if (in.failed()) return;
  ended_in_ = std::move(ended);
  ends_ = ends_before;
  if (!under_way || boot != boot_) return;  // after a reboot, the unsynced note may be out of date
  ends_ = ends_before != 0 && now.same_place(ended_in_) && now.plugin_mark == ended_in_.plugin_mark
              ? ends_before + 1
              : 1;
  ended_in_ = std::move(now);
}

void CallNote::begins(const NotedCall& call) {
  // Applying has got past the entry that crashed.
  if (ended_in_.entry && call.entry > ended_in_.entry) ends_ = 0;
  if (is_in_call_ && call.same_place(now_)) return;
  now_ = call;
  is_in_call_ = true;
  write(true);
}

void CallNote::idle() {
  if (!std::exchange(is_in_call_, false)) return;
  if (ends_ != 0 && now_.same_place(ended_in_)) ends_ = 0;
  write(false);
}

void CallNote::write(bool under_way) {
  if (!file_) return;
  constexpr size_t size_at = sizeof kNoteMagic, body_at = size_at + 8;
  ByteWriter out(512);
  out.raw(kNoteMagic, sizeof kNoteMagic);
  out.u64(0);  // size and checksum of what follows
  out.u64(boot_);
  out.u8(under_way ? 1 : 0);
  out.u32(ends_);
  put_call(ends_ != 0 ? ended_in_ : NotedCall(), &out);
  put_call(now_, &out);
  const size_t size = out.size() - body_at;
  out.overwrite_u32(size_at, static_cast<uint32_t>(size));
  out.overwrite_u32(size_at + 4, crc32c(0, out.data() + body_at, size));
  (void)file_->write_at(0, out.data(), out.size());
}

}  // namespace raftcs::storage
