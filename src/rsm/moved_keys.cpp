// moved_keys.cpp: see moved_keys.hpp.
#include "rsm/moved_keys.hpp"

#include "rsm/state.hpp"
#include "rsm/table_state.hpp"
#include "table_store/imported.hpp"
#include "table_store/imported_keys.hpp"

namespace raftcs::rsm {

namespace {

NamedReply answered_key(uint64_t fingerprint, int32_t app_code, std::string_view reply,
                        Index index) {
  NamedReply known;
  known.state = NamedReply::State::answered;
  known.app_code = app_code;
  known.same = fingerprint;
  known.data = Bytes::copy(reply);
  known.index = index;
  return known;
}

std::optional<NamedReply> find_imported_key(const store::Tree& tree, std::string_view name,
                                            LogTime now) {
  const std::string row_key = store::key_in(store::Space::imported_keys, name);
  const std::optional<std::string_view> row = tree.get(row_key);
  if (!row) return std::nullopt;
  const auto key = store::ImportedKey::of({row_key, *row});
  if (key.until_ms <= now.ns / kNsPerMs + store::ImportState::of(tree).clock_offset_ms)
    return std::nullopt;
  return answered_key(key.fingerprint, key.app_code, key.reply, {});
}

}  // namespace

std::pair<ServiceNum, std::string_view> split_key(std::string_view stored_key) {
  ByteReader in(Bytes::borrow(stored_key.data(), stored_key.size()));
  const ServiceNum service(in.varint());
  return {service, stored_key.substr(stored_key.size() - in.remaining())};
}

std::optional<std::string_view> key_within(ServiceNum service, std::string_view stored_key) {
  const auto [its_service, rest] = split_key(stored_key);
  return its_service == service ? std::optional(rest) : std::nullopt;
}

std::optional<NamedReply> find_stored_key(const State& state, const Service& service,
                                          std::string_view stored_key, LogTime now) {
  const std::string_view name = split_key(stored_key).second;
  const bool is_hashed = state.level >= kLevelKeyStore;
  const KeyHash hash = is_hashed ? hash_of_key(name) : KeyHash();
  if (const std::optional<KeyRecord> record = state.names.store.find(service.num, hash))
    return answered_key(record->fingerprint, record->app_code, record->reply, record->index);
  if (!service.has_tables || store_of(service).space_bytes(store::Space::imported_keys) == 0)
    return std::nullopt;
  const store::Tree tree = store_of(service).tree();
  std::optional<NamedReply> known = find_imported_key(tree, name, now);
  return known || !is_hashed ? known : find_imported_key(tree, store::hashed_key_name(hash), now);
}

}  // namespace raftcs::rsm
