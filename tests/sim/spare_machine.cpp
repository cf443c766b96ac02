// spare_machine.cpp: see spare_machine.hpp.
#include "sim/spare_machine.hpp"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "plugin/files_type.hpp"
#include "rsm/supervision.hpp"

namespace raftcs::sim {
namespace {

// Command n overwrites slot (n - 1) % kSlots. Slots are not aligned with pages.
constexpr uint64_t kSlots = 41, kSlotBytes = 700;
constexpr uint64_t kHistoryPageBytes = 4096;

enum class SpareKind : uint8_t { files, growing, memory };

// The whole state is in the file: the number of commands, then the slots.
struct Spare : SpareProcess {
  std::string name;
  const raftcs_files_t* files = nullptr;
  uint32_t file = 0;
  SpareKind kind = SpareKind::files;
  uint64_t in_memory = 0;  // the number of commands, if it has no files

  bool append_history(uint64_t number) const {
    uint32_t history = 0;
    return kind != SpareKind::growing ||
           (files->open(files, "history", 1, &history) == RAFTCS_OK &&
            files->write(files, history, (number - 1) * kHistoryPageBytes, &number,
                         sizeof number) == RAFTCS_OK);
  }
  bool check_history(uint64_t commands) const {
    uint32_t history = 0;
    if (kind != SpareKind::growing) return true;
    if (files->open(files, "history", 1, &history) != RAFTCS_OK) return false;
    for (uint64_t page = 0; page < commands; ++page) {
      uint64_t found = 0;
      size_t n = 0;
      (void)files->read(files, history, page * kHistoryPageBytes, &found, sizeof found, &n);
      if (found != page + 1) return false;
    }
    return true;
  }

  static std::string in_slot(uint64_t number) {
    std::string bytes = "command " + std::to_string(number);
    bytes.resize(kSlotBytes, static_cast<char>('a' + number % 26));
    return bytes;
  }
  bool read(uint64_t offset, void* out, size_t size) const {
    size_t n = 0;
    return files->read(files, file, offset, out, size, &n) == RAFTCS_OK && n == size;
  }
  // Returns false if the file differs from what earlier commands wrote.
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

template <SpareKind kKind>
raftcs_status_t create_spare(const raftcs_host_t* host, const raftcs_sm_args_t* args, void** out) {
  Spare spare{{rsm::supervision_of(host)},
              args->service,
              static_cast<const raftcs_files_t*>(host->extension(host, RAFTCS_FILES_EXTENSION)),
              0,
              kKind};
  const raftcs_status_t status = spare.failure_point("a replica failed in create");
  if (status == RAFTCS_OK) *out = new Spare(std::move(spare));
  return status;
}
void destroy(void* sm) { delete static_cast<Spare*>(sm); }

raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
  auto* spare = static_cast<Spare*>(sm);
  if (spares_fail_) return RAFTCS_ERR_PLUGIN_FAILED;
  for (uint32_t i = 0; i < batch->count; ++i) {
    uint64_t before = 0;
    std::string reply = "its file is wrong";
    if (spare->kind == SpareKind::memory)
      reply = spare_reply(spare->name, ++spare->in_memory);
    else if (spare->count(&before) && spare->check(before, (before + 1) % 3, 3) &&
             spare->write(before + 1) && spare->append_history(before + 1))
      reply = spare_reply(spare->name, before + 1);
    if (const auto status = spare->failure_point("a replica failed in a command")) return status;
    if (const auto status = sink->reply(sink, i, 0, reply.data(), reply.size());
        status != RAFTCS_OK && status != RAFTCS_ERR_TOO_LARGE)
      return status;
  }
  return RAFTCS_OK;
}
// A query may run concurrently with commands, so it verifies the whole state.
raftcs_status_t query(void* sm, const raftcs_query_t* q, const raftcs_sink_t* sink) {
  auto* spare = static_cast<Spare*>(sm);
  if (const auto status = spare->failure_point("a replica failed in a query")) return status;
  uint64_t commands = spare->in_memory;
  const bool reads_all =
      std::string_view(reinterpret_cast<const char*>(q->data), q->len) == kReadAllPages;
  const bool is_right = spare->kind == SpareKind::memory ||
                        (spare->count(&commands) && spare->check(commands, 0, 1) &&
                         (!reads_all || spare->check_history(commands)));
  const std::string reply =
      is_right ? spare_reply(spare->name, commands) : std::string("its file is wrong");
  return sink->reply(sink, 0, 0, reply.data(), reply.size());
}

raftcs_status_t session_hook(void* sm, const raftcs_session_event_t*, const raftcs_sink_t*) {
  return static_cast<Spare*>(sm)->failure_point("a replica failed in a session hook");
}

raftcs_status_t begin_checkpoint(void* sm, void** out) {
  auto* spare = static_cast<Spare*>(sm);
  const raftcs_status_t status = spare->failure_point("a replica failed to begin a checkpoint");
  if (status == RAFTCS_OK) *out = new uint64_t(spare->in_memory);
  return status;
}

raftcs_status_t write_checkpoint(void* sm, void* checkpoint, const raftcs_writer_t* writer) {
  constexpr size_t kHalf = sizeof(uint64_t) / 2;
  if (const auto status = writer->write(writer, checkpoint, kHalf)) return status;
  if (const auto status =
          static_cast<Spare*>(sm)->concurrent_failure_point("a replica failed in a checkpoint"))
    return status;
  return writer->write(writer, static_cast<const char*>(checkpoint) + kHalf, kHalf);
}

raftcs_status_t restore_checkpoint(void* sm, const raftcs_snapshot_info_t*,
                                   const raftcs_reader_t* reader) {
  auto* spare = static_cast<Spare*>(sm);
  char bytes[sizeof spare->in_memory + 1];
  size_t size = 0;
  for (size_t n = 1; n > 0 && size < sizeof bytes; size += n)
    if (const auto status = reader->read(reader, bytes + size, sizeof bytes - size, &n))
      return status;
  if (size != sizeof spare->in_memory) return RAFTCS_ERR_CORRUPT;
  std::copy_n(bytes, size, reinterpret_cast<char*>(&spare->in_memory));
  return spare->failure_point("a replica failed in a restore");
}

template <SpareKind kKind>
raftcs_sm_type_t with_hooks(raftcs_sm_type_t t) {
  t.flags = (kKind == SpareKind::memory ? 0 : t.flags) | RAFTCS_SM_CONCURRENT_SNAPSHOT;
  t.create = create_spare<kKind>;
  t.session_started = t.session_ended = session_hook;
  t.snapshot_begin = begin_checkpoint;
  t.snapshot_write = write_checkpoint;
  t.snapshot_end = [](void*, void* checkpoint) { delete static_cast<uint64_t*>(checkpoint); };
  t.restore = restore_checkpoint;
  return t;
}

}  // namespace

// Only a call on the service's own thread reports the death of the process.
raftcs_status_t SpareProcess::failure_point(const char* event) {
  const raftcs_status_t status = concurrent_failure_point(event);
  if (death != RAFTCS_OK && supervision != nullptr)
    supervision->exit =
        death == RAFTCS_ERR_CLOSED ? rsm::ProcessExit::crashed : rsm::ProcessExit::killed;
  return status;
}

raftcs_status_t SpareProcess::concurrent_failure_point(const char* event) {
  if (death != RAFTCS_OK) return death;
  if (spare_fault_.status == RAFTCS_OK || spare_fault_.skipped-- > 0) return RAFTCS_OK;
  spare_fault_.event = event;
  const raftcs_status_t status = std::exchange(spare_fault_.status, RAFTCS_OK);
  if (status == RAFTCS_ERR_CLOSED || status == RAFTCS_ERR_CANCELLED) death = status;
  return status;
}

const raftcs_sm_type_t* spare_type(const std::string& id) {
  if (is_engine(id)) return engine_type(id);
  const auto named = [](const char* name) {
    raftcs_sm_type_t t{};
    t.struct_size = sizeof t;
    t.flags = RAFTCS_SM_ON_DISK | RAFTCS_SM_CONCURRENT_QUERY;
    if (std::string_view(name) == kOwnSpareType) t.flags |= RAFTCS_SM_EARLY_REPLIES;
    t.id = name;
    t.snapshot_version_write = t.snapshot_version_read_min = 1;
    t.apply_version_min = t.apply_version_max = 1;
    t.create = create_spare<SpareKind::files>;
    t.destroy = destroy;
    t.apply = apply;
    t.query = query;
    return t;
  };
  static const raftcs_sm_type_t foreign = named(kSpareType), own = named(kOwnSpareType);
  static const raftcs_sm_type_t memory = with_hooks<SpareKind::memory>(named(kMemorySpareType));
  static const raftcs_sm_type_t growing = with_hooks<SpareKind::growing>(named(kGrowingSpareType));
  if (id == kMemorySpareType) return &memory;
  if (id == kGrowingSpareType) return *plugin::with_files(&growing);
  return *plugin::with_files(id == kOwnSpareType ? &own : &foreign);
}

std::string spare_reply(const std::string& name, uint64_t number) {
  return name + ":" + std::to_string(number);
}

}  // namespace raftcs::sim
