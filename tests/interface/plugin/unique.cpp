// unique.cpp: a plugin whose description is a unique symbol (STB_GNU_UNIQUE), so that the second
// one in a process gives the description of the first.
#include "hostile.h"

#ifdef __clang__  // it never emits unique symbols by itself
asm(".pushsection .bss\n.balign 16\n.type unique_type, %gnu_unique_object\n"
    ".size unique_type, 1024\nunique_type: .zero 1024\n.popsection");
static_assert(sizeof(raftcs_sm_type_t) <= 1024);
extern "C" raftcs_sm_type_t unique_type;
static const raftcs_sm_type_t* type_at(uint32_t) {
  if (unique_type.struct_size == 0) unique_type = h_type(TYPE_ID);
  return &unique_type;
}
#else
template <class T>
const raftcs_sm_type_t* described() {
  static const raftcs_sm_type_t type = h_type(TYPE_ID);
  return &type;
}
static const raftcs_sm_type_t* type_at(uint32_t) { return described<int>(); }
#endif

extern "C" RAFTCS_PLUGIN_EXPORT const raftcs_plugin_entry_t* raftcs_plugin_entry_v1(void) {
  static const raftcs_plugin_entry_t entry = h_entry(&type_at);
  return &entry;
}
