// moved_keys.cpp: see moved_keys.hpp.
#include "rsm/moved_keys.hpp"

#include "rsm/table_state.hpp"
#include "table_store/imported.hpp"
#include "table_store/imported_keys.hpp"

namespace raftcs::rsm {

std::optional<std::string_view> key_within(ServiceNum service, std::string_view stored_key) {
  ByteReader in(Bytes::borrow(stored_key.data(), stored_key.size()));
  if (in.varint() != service.value) return std::nullopt;
  return stored_key.substr(stored_key.size() - in.remaining());
}

std::optional<NamedReply> find_imported_key(const Service& service, std::string_view stored_key,
                                            LogTime now) {
  if (!service.has_tables || store_of(service).space_bytes(store::Space::imported_keys) == 0)
    return std::nullopt;
  const store::Tree tree = store_of(service).tree();
  const std::string row_key =
      store::key_in(store::Space::imported_keys, key_within(service.num, stored_key).value_or(""));
  const std::optional<std::string_view> row = tree.get(row_key);
  if (!row) return std::nullopt;
  const auto key = store::ImportedKey::of({row_key, *row});
  if (key.until_ms <= now.ns / kNsPerMs + store::ImportState::of(tree).clock_offset_ms)
    return std::nullopt;
  NamedReply known;
  known.state = NamedReply::State::answered;
  known.app_code = key.app_code;
  known.same = key.fingerprint;
  known.data = Bytes::copy(key.reply);
  return known;
}

}  // namespace raftcs::rsm
