// spare_machine.cpp: see spare_machine.hpp.
#include "sim/spare_machine.hpp"

#include <algorithm>
#include <memory>

#include "plugin/files_type.hpp"

namespace raftcs::sim {
namespace {

// Command n is in slot (n - 1) % kSlots, over the one before it there. A slot is no part of a page.
constexpr uint64_t kSlots = 41, kSlotBytes = 700;

// All that it knows is in its file: the number of commands, then the slots.
struct Spare {
  std::string name;
  const raftcs_files_t* files = nullptr;
  uint32_t file = 0;

  static std::string in_slot(uint64_t number) {
    std::string bytes = "command " + std::to_string(number);
    bytes.resize(kSlotBytes, static_cast<char>('a' + number % 26));
    return bytes;
  }
  bool read(uint64_t offset, void* out, size_t size) const {
    size_t n = 0;
    return files->read(files, file, offset, out, size, &n) == RAFTCS_OK && n == size;
  }
  // False: the file is not as it was left.
  bool count(uint64_t* commands) const {
    uint64_t size = 0;
    *commands = 0;
    if (files->open(files, "commands", 1, &const_cast<Spare*>(this)->file) != RAFTCS_OK ||
        files->size(files, file, &size) != RAFTCS_OK)
      return false;
    if (size == 0) return true;
    if (!read(0, commands, sizeof *commands)) return false;
    return size == sizeof *commands + std::min(*commands, kSlots) * kSlotBytes;
  }
  bool check(uint64_t commands, uint64_t first, uint64_t step) const {
    std::string found(kSlotBytes, 0);
    for (uint64_t slot = first; slot < std::min(commands, kSlots); slot += step) {
      const uint64_t last = commands - (commands - 1 - slot) % kSlots;
      if (!read(sizeof commands + slot * kSlotBytes, found.data(), kSlotBytes) ||
          found != in_slot(last))
        return false;
    }
    return true;
  }
  bool write(uint64_t number) const {
    const std::string own = in_slot(number);
    const uint64_t offset = sizeof number + (number - 1) % kSlots * kSlotBytes;
    return files->write(files, file, 0, &number, sizeof number) == RAFTCS_OK &&
           files->write(files, file, offset, own.data(), own.size()) == RAFTCS_OK;
  }
};

raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  *out = new Spare{
      args->service,
      static_cast<const raftcs_files_t*>(host->extension(host, RAFTCS_FILES_EXTENSION)), 0};
  return RAFTCS_OK;
}
void destroy(void* sm) { delete static_cast<Spare*>(sm); }

raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
  const auto* spare = static_cast<Spare*>(sm);
  if (spares_fail_) return RAFTCS_ERR_PLUGIN_FAILED;
  for (uint32_t i = 0; i < batch->count; ++i) {
    uint64_t before = 0;
    std::string reply = "its file is wrong";
    if (spare->count(&before) && spare->check(before, (before + 1) % 3, 3) &&
        spare->write(before + 1))
      reply = spare_reply(spare->name, before + 1);
    if (const auto status = sink->reply(sink, i, 0, reply.data(), reply.size());
        status != RAFTCS_OK && status != RAFTCS_ERR_TOO_LARGE)
      return status;
  }
  return RAFTCS_OK;
}
// It runs beside commands, so it looks at everything.
raftcs_status_t query(void* sm, const raftcs_query_t*, const raftcs_sink_t* sink) {
  const auto* spare = static_cast<Spare*>(sm);
  uint64_t commands = 0;
  const bool is_right = spare->count(&commands) && spare->check(commands, 0, 1);
  const std::string reply =
      is_right ? spare_reply(spare->name, commands) : std::string("its file is wrong");
  return sink->reply(sink, 0, 0, reply.data(), reply.size());
}

}  // namespace

const raftcs_sm_type_t* spare_type(const std::string& id) {
  const auto named = [](const char* name) {
    raftcs_sm_type_t t{};
    t.struct_size = sizeof t;
    t.flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY;
    t.id = name;
    t.snapshot_version_write = t.snapshot_version_read_min = 1;
    t.apply_version_min = t.apply_version_max = 1;
    t.create = create;
    t.destroy = destroy;
    t.apply = apply;
    t.query = query;
    return t;
  };
  static const raftcs_sm_type_t foreign = named(kSpareType), own = named(kOwnSpareType);
  return *plugin::with_files(id == kOwnSpareType ? &own : &foreign);
}

std::string spare_reply(const std::string& name, uint64_t number) {
  return name + ":" + std::to_string(number);
}

}  // namespace raftcs::sim
