// import_table.cpp: finds a function's slot in an ELF object's global offset table.
#include "sys/import_table.hpp"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <span>
#include <utility>

namespace raftcs::sys {
namespace {

size_t system_page_bytes() { return static_cast<size_t>(::sysconf(_SC_PAGESIZE)); }

struct LoadedObject {
  uintptr_t base = 0;
  std::span<const ElfW(Phdr)> segments;

  bool covers(const ElfW(Phdr) & segment, uintptr_t address) const {
    return address - (base + segment.p_vaddr) < segment.p_memsz;
  }
  const ElfW(Phdr) * find(uint32_t type) const {
    const auto found = std::ranges::find(segments, type, &ElfW(Phdr)::p_type);
    return found != segments.end() ? &*found : nullptr;
  }
  bool contains(uintptr_t address, uint32_t permission) const {
    return std::ranges::any_of(segments, [&](const ElfW(Phdr) & each) {
      return each.p_type == PT_LOAD && (each.p_flags & permission) != 0 && covers(each, address);
    });
  }
  // The dynamic linker of glibc makes the addresses in the dynamic section absolute; musl's does
  // not.
  template <class T>
  T* at(uintptr_t address) const {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): ELF gives addresses as integers.
    return reinterpret_cast<T*>(contains(address, PF_R) ? address : base + address);
  }
  uintptr_t dynamic_value(int64_t tag) const {
    const ElfW(Phdr)* const section = find(PT_DYNAMIC);
    if (section == nullptr) return 0;
    for (auto* entry = at<const ElfW(Dyn)>(section->p_vaddr); entry->d_tag != DT_NULL; ++entry)
      if (entry->d_tag == tag) return entry->d_un.d_val;
    return 0;
  }
};

// The result has no segments unless the address is in a shared library.
LoadedObject library_at(const void* inside) {
  struct Search {
    uintptr_t address;
    LoadedObject found{};
    bool is_program = true;  // the first object is the program itself
  } search{reinterpret_cast<uintptr_t>(inside)};
  ::dl_iterate_phdr(
      [](dl_phdr_info* info, size_t, void* data) {
        Search& state = *static_cast<Search*>(data);
        const LoadedObject object{info->dlpi_addr, {info->dlpi_phdr, info->dlpi_phnum}};
        if (!state.is_program && object.contains(state.address, PF_R)) state.found = object;
        state.is_program = false;
        return 0;
      },
      &search);
  return search.found;
}

void** import_slot(const LoadedObject& object, std::string_view name) {
  if (sizeof(void*) != 8 || object.dynamic_value(DT_RELA) == 0 ||
      object.dynamic_value(DT_PLTREL) == DT_REL)
    return nullptr;
  const auto* symbols = object.at<const ElfW(Sym)>(object.dynamic_value(DT_SYMTAB));
  const auto* names = object.at<const char>(object.dynamic_value(DT_STRTAB));
  // The second table has the slot if the library takes the function's address, or has no PLT.
  for (const auto& [start, bytes] : {std::pair(DT_JMPREL, DT_PLTRELSZ), {DT_RELA, DT_RELASZ}}) {
    const std::span imports(object.at<const ElfW(Rela)>(object.dynamic_value(start)),
                            object.dynamic_value(bytes) / sizeof(ElfW(Rela)));
    for (const ElfW(Rela) & each : imports)
      if (names + symbols[ELF64_R_SYM(uint64_t{each.r_info})].st_name == name)
        return object.at<void*>(each.r_offset);
  }
  return nullptr;
}

}  // namespace

std::optional<ImportSlot> ImportSlot::find(const void* inside, std::string_view name) {
  const LoadedObject object = library_at(inside);
  void** const slot = import_slot(object, name);
  const auto address = reinterpret_cast<uintptr_t>(slot);
  if (slot == nullptr || !object.contains(address, PF_W)) return std::nullopt;

  // After loading, the dynamic linker protects each page that ends within the RELRO segment.
  const uintptr_t offset = address % system_page_bytes();
  const ElfW(Phdr)* const relro = object.find(PT_GNU_RELRO);
  const bool is_protected =
      relro != nullptr && object.covers(*relro, address - offset + system_page_bytes() - 1);
  return ImportSlot(slot, is_protected ? reinterpret_cast<char*>(slot) - offset : nullptr);
}

bool ImportSlot::set(void* function) const {
  const auto protect = [this](int access) {
    return protected_page_ == nullptr ||
           ::mprotect(protected_page_, system_page_bytes(), access) == 0;
  };
  if (!protect(PROT_READ | PROT_WRITE)) return false;
  std::atomic_ref(*slot_).store(function);
  (void)protect(PROT_READ);
  return true;
}

}  // namespace raftcs::sys
