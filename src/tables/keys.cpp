// keys.cpp: see keys.hpp.
#include "tables/keys.hpp"

#include <bit>

namespace raftcs::tables {
namespace {

constexpr int kZeroTag = 0x80;  // plus the length of a natural number, or minus that and 1

void append_integer(In& in, std::string* key) {
  const bool is_negative = in->next_is_signed();
  const uint64_t bits = is_negative ? static_cast<uint64_t>(in->read_int("", INT64_MIN, -1))
                                    : in->read_uint("", UINT64_MAX);
  const int bytes = (static_cast<int>(std::bit_width(is_negative ? ~bits : bits)) + 7) / 8;
  *key += static_cast<char>(is_negative ? kZeroTag - 1 - bytes : kZeroTag + bytes);
  store::append_number(key, bits, static_cast<size_t>(bytes));
}

Status append_element(const Type& type, In* from, bool is_terminated, std::string* key) {
  std::string canonical;
  Out out(&canonical);
  RCS_TRY(canonicalize(type, from, &out));
  In in(canonical);
  if (type.kind == Type::Kind::integer) return append_integer(in, key), Status::ok();
  for (const char byte : in.text()) {
    *key += byte;
    if (byte == '\0') *key += '\xff';
  }
  if (is_terminated) key->append(2, '\0');
  return Status::ok();
}

void take_element(const Type& type, std::string_view* key, Out* out) {
  if (type.kind == Type::Kind::integer) {
    const int tag = static_cast<uint8_t>(key->front()) - kZeroTag;
    const auto bytes = static_cast<size_t>(tag < 0 ? -1 - tag : tag);
    const uint64_t bits = store::number_in(key->substr(1, bytes));
    const uint64_t sign = bytes == 8 ? 0 : UINT64_MAX << 8 * bytes;
    tag < 0 ? out->integer(static_cast<int64_t>(bits | sign)) : out->natural(bits);
    return key->remove_prefix(1 + bytes);
  }
  std::string text;
  size_t at = 0;
  for (; (*key)[at] != '\0' || (*key)[at + 1] != '\0'; at += (*key)[at] == '\0' ? 2 : 1)
    text += (*key)[at];
  type.kind == Type::Kind::text ? out->text(text) : out->bytes(text);
  key->remove_prefix(at + 2);
}

}  // namespace

Result<std::string> encode_key(const Table& table, std::string_view value, KeyUse use) {
  std::string key = store::key_in(table.space);
  In in(value);
  bool is_valid = true;
  if (table.key.kind != Type::Kind::tuple) {
    is_valid = append_element(table.key, &in, use != KeyUse::prefix, &key).is_ok();
  } else {
    const std::vector<Type>& parts = table.key.parts;
    const size_t count = in.next_is_array() || use == KeyUse::whole ? in.array() : 1;
    is_valid = use == KeyUse::whole ? count == parts.size() : count <= parts.size();
    for (size_t i = 0; is_valid && i < count; ++i)
      is_valid = append_element(parts[i], &in, true, &key).is_ok();
  }
  if (is_valid && in->at_end()) return key;
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "a key of table '" + table.name + "' must be of type " + text_of(table.key)};
}

void decode_key(const Table& table, std::string_view key, Out* out) {
  key.remove_prefix(store::kSpaceBytes);
  if (table.key.kind != Type::Kind::tuple) return take_element(table.key, &key, out);
  out->array(table.key.parts.size());
  for (const Type& part : table.key.parts) take_element(part, &key, out);
}

// No key space begins with ff, so a byte remains.
std::string after_prefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

}  // namespace raftcs::tables
