// table_state.cpp: see table_state.hpp.
//
// The snapshot is blocks, each a 32-bit size and its bytes, and then a size of 0. The first block
// is the head (u64). The others are writes (table_store/layout.hpp), in the order of their keys.
#include "rsm/table_state.hpp"

#include <cstring>
#include <optional>
#include <utility>

#include "table_store/feed.hpp"
#include "table_store/layout.hpp"
#include "table_store/verify.hpp"

namespace raftcs::rsm {
namespace {

using TablesToWrite = std::optional<store::VerifiedRead>;  // none once they are written

constexpr size_t kTableBlockBytes = 256 << 10;
constexpr size_t kTableBlockBytesMax = 2 * kTableBlockBytes + store::kValueBytesMax;

store::Store& as_store(void* sm) { return *static_cast<store::Store*>(sm); }

// The writer may block, so it is called between the parts of the read. The read ends here, because
// the snapshot may have other services to write.
raftcs_status_t write_tables(void*, void* snapshot, const raftcs_writer_t* writer) {
  TablesToWrite tables = std::exchange(*static_cast<TablesToWrite*>(snapshot), std::nullopt);
  if (!tables) return RAFTCS_ERR_BAD_STATE;
  ByteWriter block;
  raftcs_status_t status = RAFTCS_OK;
  const auto flush = [&] {
    const auto size = static_cast<uint32_t>(block.size());
    if (status == RAFTCS_OK) status = writer->write(writer, &size, sizeof size);
    if (status == RAFTCS_OK && size != 0) status = writer->write(writer, block.data(), size);
    block.clear();
    return status == RAFTCS_OK;
  };
  block.u64(tables->head());
  store::Verdict verdict = store::Verdict::stopped;
  while (verdict == store::Verdict::stopped && flush())
    verdict = tables->resume([&block](const store::Row& row) {
      store::append_write(&block, row.key, row.value);
      return block.size() < kTableBlockBytes;
    });
  tables.reset();
  if (verdict == store::Verdict::corrupt) return RAFTCS_ERR_CORRUPT;
  if (block.size() != 0) flush();
  flush();
  return status;
}

raftcs_status_t read_exactly(const raftcs_reader_t* reader, void* out, size_t size) {
  for (size_t done = 0, n = 0; done < size; done += n) {
    if (auto bad = reader->read(reader, static_cast<char*>(out) + done, size - done, &n))
      return bad;
    if (n == 0) return RAFTCS_ERR_CORRUPT;
  }
  return RAFTCS_OK;
}

raftcs_status_t restore_tables(void* sm, const raftcs_snapshot_info_t*,
                               const raftcs_reader_t* reader) {
  std::vector<uint8_t> block;
  for (bool is_first = true;; is_first = false) {
    uint32_t size = 0;
    if (auto bad = read_exactly(reader, &size, sizeof size)) return bad;
    if (size > kTableBlockBytesMax || (is_first && size != sizeof(uint64_t)))
      return RAFTCS_ERR_CORRUPT;
    if (size == 0) return RAFTCS_OK;
    block.resize(size);
    if (auto bad = read_exactly(reader, block.data(), size)) return bad;
    if (is_first) {
      as_store(sm).set_head(store::load<uint64_t>(block.data()));
      continue;
    }
    Status stored;
    const auto put = [&](std::string_view key, std::optional<std::string_view> value) {
      return value && (stored = as_store(sm).append(key, *value)).is_ok();
    };
    if (store::for_each_write(Bytes::borrow(block.data(), size), put)) continue;
    words_of_failure() = stored.text();
    return stored.is_ok() ? RAFTCS_ERR_CORRUPT : stored.code();
  }
}

// Readers of the old feed may have seen changes that the new cluster lacks.
raftcs_status_t jump_tables(void* sm, const raftcs_leap_t* to) {
  store::Store& tables = as_store(sm);
  tables.set_head(std::max(tables.head(), to->index));
  const std::optional<store::Feed> feed = store::Feed::of(tables.tree());
  if (!feed) return RAFTCS_OK;
  return tables.put(store::kFeedKey, feed->restarted(tables.head(), to->index).encode()).code();
}

const void* table_extension(void*, const char* id) {
  static const raftcs_leap_functions_t jump{sizeof jump, 0, &jump_tables};
  return std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0 ? &jump : nullptr;
}

constexpr raftcs_sm_type_t kTableStateType = [] {
  raftcs_sm_type_t type{};
  type.struct_size = sizeof type;
  type.flags = RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_HAS_DIGEST;
  type.id = "raftcs.tables";
  type.snapshot_version_write = type.snapshot_version_read_min = 1;
  type.apply_version_min = type.apply_version_max = 1;
  type.destroy = [](void* sm) { delete &as_store(sm); };
  type.query = [](void*, const raftcs_query_t*, const raftcs_sink_t*) -> raftcs_status_t {
    return RAFTCS_ERR_UNSUPPORTED;  // workers run the queries
  };
  type.snapshot_begin = [](void* sm, void** out) -> raftcs_status_t {
    *out = new TablesToWrite(std::in_place, as_store(sm).pin());
    return RAFTCS_OK;
  };
  type.snapshot_write = &write_tables;
  type.snapshot_end = [](void*, void* snapshot) { delete static_cast<TablesToWrite*>(snapshot); };
  type.restore = &restore_tables;
  type.digest = [](void* sm) { return as_store(sm).digest(); };
  type.extension = &table_extension;
  return type;
}();

}  // namespace

Status corrupt_tables(const std::string& service) {
  return {RAFTCS_ERR_CORRUPT,
          "the tables of service '" + service +
              "' are corrupt in this node's memory, so no snapshot was taken. The cause may be "
              "faulty RAM, or a wild pointer in the node's process. Restart this node, which "
              "rebuilds the tables from its last snapshot and its log"};
}

Result<std::shared_ptr<Service>> open_table_service(const std::string& name,
                                                    const std::string& type_id) {
  RCS_ASSIGN(tables, store::Store::create());
  auto service = std::make_shared<Service>();
  service->name = name;
  service->type_id = type_id;
  service->has_tables = true;
  service->type = &kTableStateType;
  service->sm = tables.release();
  return service;
}

}  // namespace raftcs::rsm
