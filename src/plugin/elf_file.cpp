// elf_file.cpp: a bounds-checked look at an ELF file (System V ABI, chapters 4 and 5).
#include "plugin/elf_file.hpp"

#include <elf.h>

#include <algorithm>
#include <cstring>
#include <fstream>

namespace raftcs::plugin {
namespace {

constexpr size_t kFileBytesMax = 1u << 30;

#if defined(__x86_64__)
constexpr uint16_t kMachine = EM_X86_64;
#elif defined(__aarch64__)
constexpr uint16_t kMachine = EM_AARCH64;
#else
constexpr uint16_t kMachine = EM_NONE;
#endif

Status unusable(const std::string& what) { return Status(RAFTCS_ERR_PLUGIN_LOAD, what); }

Result<std::string> read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  const auto end = in ? static_cast<std::streamoff>(in.tellg()) : -1;
  if (end < 0) return unusable("it cannot be read");
  if (static_cast<size_t>(end) > kFileBytesMax) return unusable("it is larger than 1 GiB");
  std::string bytes(static_cast<size_t>(end), '\0');
  in.seekg(0);
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!in) return unusable("it cannot be read");
  return bytes;
}

template <class T>
bool get(const std::string& file, uint64_t offset, T* out) {
  if (offset > file.size() || file.size() - offset < sizeof(T)) return false;
  std::memcpy(out, file.data() + offset, sizeof(T));
  return true;
}

bool inside(const std::string& file, uint64_t offset, uint64_t size) {
  return offset <= file.size() && size <= file.size() - offset;
}

// The file as a loader sees it: what it maps, and the tables that it resolves names with. Section
// headers are for other tools, and may be stripped.
class Image {
 public:
  explicit Image(const std::string& file) : file_(file) {}

  Status read(const Elf64_Ehdr& head) {
    Elf64_Phdr dynamic{};
    for (unsigned i = 0; i < head.e_phnum; ++i) {
      Elf64_Phdr segment;
      if (!get(file_, head.e_phoff + uint64_t{i} * sizeof segment, &segment) ||
          (segment.p_type == PT_LOAD && !inside(file_, segment.p_offset, segment.p_filesz)))
        return unusable("it is truncated (still being copied?)");
      if (segment.p_type == PT_LOAD) loaded_.push_back(segment);
      if (segment.p_type == PT_DYNAMIC) dynamic = segment;
    }
    for (uint64_t at = 0; at + sizeof(Elf64_Dyn) <= dynamic.p_filesz; at += sizeof(Elf64_Dyn)) {
      Elf64_Dyn entry;
      if (!get(file_, dynamic.p_offset + at, &entry) || entry.d_tag == DT_NULL) break;
      if (entry.d_tag == DT_SYMTAB) symbols_ = entry.d_un.d_ptr;
      if (entry.d_tag == DT_STRTAB) strings_ = entry.d_un.d_ptr;
      if (entry.d_tag == DT_STRSZ) strings_bytes_ = entry.d_un.d_val;
      if (entry.d_tag == DT_HASH) hash_ = entry.d_un.d_ptr;
      if (entry.d_tag == DT_GNU_HASH) gnu_hash_ = entry.d_un.d_ptr;
    }
    return Status::ok();
  }

  // False: the tables lead out of the file.
  bool add_names(std::vector<std::string>* names) const {
    if (symbols_ == 0) return true;  // it has none
    uint64_t count = 0, strings = 0;
    if (!count_symbols(&count) || !offset_of(strings_, &strings) ||
        !inside(file_, strings, strings_bytes_))
      return false;
    for (uint64_t i = 0; i < count; ++i) {
      Elf64_Sym symbol;
      if (!read_at(symbols_ + i * sizeof symbol, &symbol)) return false;
      if (symbol.st_shndx == SHN_UNDEF || ELF64_ST_BIND(symbol.st_info) == STB_LOCAL) continue;
      if (symbol.st_name >= strings_bytes_) continue;
      const char* name = file_.data() + strings + symbol.st_name;
      names->emplace_back(name, strnlen(name, strings_bytes_ - symbol.st_name));
    }
    return true;
  }

 private:
  bool offset_of(uint64_t address, uint64_t* offset) const {
    for (const Elf64_Phdr& segment : loaded_) {
      if (address < segment.p_vaddr || address - segment.p_vaddr >= segment.p_filesz) continue;
      *offset = segment.p_offset + (address - segment.p_vaddr);
      return true;
    }
    return false;
  }
  template <class T>
  bool read_at(uint64_t address, T* out) const {
    uint64_t offset = 0;
    return offset_of(address, &offset) && get(file_, offset, out);
  }

  // Only the tables of hashes tell how many there are.
  bool count_symbols(uint64_t* count) const {
    uint32_t head[4];  // GNU: buckets, first symbol, words of the filter, its shift
    if (hash_ != 0) {
      if (!read_at(hash_, &head)) return false;
      *count = head[1];
      return true;
    }
    if (gnu_hash_ == 0 || !read_at(gnu_hash_, &head)) return false;
    const uint64_t buckets = gnu_hash_ + sizeof head + uint64_t{head[2]} * 8;
    uint32_t last = 0;
    for (uint64_t i = 0; i < head[0]; ++i) {
      uint32_t first = 0;
      if (!read_at(buckets + i * 4, &first)) return false;
      last = std::max(last, first);
    }
    *count = head[1];
    if (last < head[1]) return true;  // it exports nothing
    const uint64_t chains = buckets + uint64_t{head[0]} * 4;
    for (uint32_t hash = 0; (hash & 1) == 0; ++last)
      if (!read_at(chains + uint64_t{last - head[1]} * 4, &hash)) return false;
    *count = last;
    return true;
  }

  const std::string& file_;
  std::vector<Elf64_Phdr> loaded_;
  uint64_t symbols_ = 0, strings_ = 0, strings_bytes_ = 0, hash_ = 0, gnu_hash_ = 0;
};

}  // namespace

Result<std::vector<std::string>> exported_symbols(const std::string& path) {
  RCS_ASSIGN(file, read_file(path));
  Elf64_Ehdr head;
  if (!get(file, 0, &head) || std::memcmp(head.e_ident, ELFMAG, SELFMAG) != 0)
    return unusable("it is not a shared object (no ELF file)");
  if (head.e_ident[EI_CLASS] != ELFCLASS64 || head.e_ident[EI_DATA] != ELFDATA2LSB ||
      head.e_machine != kMachine)
    return unusable("it was built for another architecture");
  if (head.e_type != ET_DYN) return unusable("it is an ELF file, but not a shared object");
  // At the end of the file, so they come last when it is copied.
  if (!inside(file, head.e_shoff, uint64_t{head.e_shnum} * sizeof(Elf64_Shdr)))
    return unusable("it is truncated (still being copied?)");
  Image image(file);
  RCS_TRY(image.read(head));
  std::vector<std::string> names;
  if (!image.add_names(&names)) return unusable("its symbol table is corrupt");
  return names;
}

}  // namespace raftcs::plugin
