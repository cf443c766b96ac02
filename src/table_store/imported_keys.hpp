// imported_keys.hpp: the idempotency keys that an imported service has brought along.
//
// They are rows of its store (docs/internals/storage-format.md). So they count against the quota,
// end with the service, and take no room from the keys of other services.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "table_store/layout.hpp"
#include "table_store/tree.hpp"

namespace raftcs::store {

// The service's time in ms at which all of them have expired.
constexpr std::string_view kImportedKeysEndKey("\0\0keys_end", 10);

// Begins the name of a key that is known only by its hash. No owner has this length.
constexpr std::string_view kHashedKeyMark = "\xff\xff\xff\xff";
inline std::string hashed_key_name(std::span<const uint8_t> hash) {
  return std::string(kHashedKeyMark).append(hash.begin(), hash.end());
}

struct ImportedKey {
  std::string_view name;  // its owner as a string with a length, and then the key
  int64_t until_ms = 0;   // in the service's time
  uint64_t fingerprint = 0;
  int32_t app_code = 0;
  std::string_view reply{};

  static ImportedKey of(const Row& row) {
    return {.name = row.key.substr(kSpaceBytes),
            .until_ms = static_cast<int64_t>(number_in(row.value.substr(0, 8))),
            .fingerprint = number_in(row.value.substr(8, 8)),
            .app_code = static_cast<int32_t>(number_in(row.value.substr(16, 4))),
            .reply = row.value.substr(20)};
  }
  std::string row_key() const { return key_in(Space::imported_keys, name); }
  std::string row_value() const {
    std::string value;
    append_number(&value, static_cast<uint64_t>(until_ms));
    append_number(&value, fingerprint);
    append_number(&value, static_cast<uint32_t>(app_code), 4);
    return value.append(reply);
  }
};

}  // namespace raftcs::store
