// chain_export.cpp: see chain_export.hpp.
#include "sim/chain_export.hpp"

#include <nlohmann/json.hpp>

#include "base/check.hpp"
#include "table_store/store.hpp"
#include "tables/admin/service_export.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kExportId = 9;

// The rows are in a table that the code has stopped declaring.
std::string make_chain_export() {
  const auto source = store::Store::create().value();
  const auto put = [&source](std::string_view key, std::string_view value) {
    const Status stored = source->put(key, value);
    RCS_CHECK(stored.is_ok());
  };
  put(store::kSchemaKey, "table archive: int -> int\n");
  put(store::kHooksKey, "");
  for (uint64_t key = 1; key <= kExportedRows; ++key)
    put(store::key_in(store::Space::first_table, "\x81") + static_cast<char>(key), "\x07");
  tables::SessionKeys open;
  for (uint64_t session = 1; session <= kExportedSessions; ++session) open[SessionNum(session)];
  const tables::ServiceExport whole(source->tree(), open, kExportedNowMs);
  std::string stream;
  for (std::optional<std::string> key = ""; key;) {
    const tables::ExportPage page = whole.read(source->tree(), stream.size(), *key).value();
    stream += page.bytes;
    key = page.next_key;
  }
  return stream;
}

}  // namespace

std::string import_arguments(const std::string& name, const std::string& type) {
  return nlohmann::json{{"name", name},
                        {"type", type},
                        {"id", kExportId},
                        {"head", kExportedHead},
                        {"next_session", kExportedNextSession}}
      .dump();
}

Bytes encode_load(uint64_t offset, Prng& random) {
  static const std::string stream = make_chain_export();
  std::string call(tables::kToolMark);
  tables::Out(&call).array(4).text("load").natural(kExportId).natural(offset).bytes(
      stream.substr(offset, random.between(1, stream.size())));
  return Bytes::adopt(std::move(call));
}

Bytes encode_timer_command(const std::string& some_timer, Prng& random) {
  std::string call(tables::kToolMark);
  if (random.chance(0.4))
    tables::Out(&call).array(2).text("cancel_timer").text(some_timer);
  else
    tables::Out(&call).array(1).text(random.chance(0.5) ? "pause_timers" : "resume_timers");
  return Bytes::adopt(std::move(call));
}

}  // namespace raftcs::sim
