// keys.cpp: see keys.hpp.
#include "tables/keys.hpp"

#include <bit>

#include "tables/formats.hpp"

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

void append_escaped(std::string_view text, std::string* key) {
  for (size_t zero = 0; (zero = text.find('\0')) != std::string_view::npos;) {
    key->append(text.substr(0, zero + 1)) += '\xff';
    text.remove_prefix(zero + 1);
  }
  key->append(text);
}

bool append_element(const Type& type, std::string_view value, bool is_terminated,
                    std::string* key) {
  // Most keys are plain strings, which need only a check.
  const bool is_plain = type.kind == Type::Kind::text && type.format == Type::Format::none;
  std::string canonical;
  if (!is_plain && !canonicalize(type, value, &canonical).is_ok()) return false;
  In in(is_plain ? value : canonical);
  if (type.kind == Type::Kind::integer) return append_integer(in, key), true;
  const std::string_view text = in.text();
  if (is_plain && (!in->at_end() || !is_utf8(text))) return false;
  if (type.format == Type::Format::decimal)
    *key += ordered_decimal(text);
  else
    append_escaped(text, key);
  if (is_terminated) key->append(2, '\0');
  return true;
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
  if (type.format == Type::Format::decimal) text = decimal_from_ordered(text);
  type.kind == Type::Kind::text ? out->text(text) : out->bytes(text);
  key->remove_prefix(at + 2);
}

}  // namespace

bool append_key(const Type& type, std::string_view value, KeyUse use, std::string* key) {
  if (type.kind != Type::Kind::tuple)
    return append_element(type, value, use != KeyUse::prefix || type.format != Type::Format::none,
                          key);
  In in(value);
  if (!in.next_is_array() && !in.next_is_map())
    return use != KeyUse::whole && append_element(type.parts[0], value, true, key);
  const auto elements = take_tuple(type, &in);
  if (!elements || !in->at_end() || (use == KeyUse::whole && elements->size() != type.parts.size()))
    return false;
  for (size_t i = 0; i < elements->size(); ++i)
    if (!append_element(type.parts[i], (*elements)[i], true, key)) return false;
  return true;
}

Result<std::string> encode_key(const Table& table, std::string_view value, KeyUse use) {
  std::string key;
  RCS_TRY(encode_key(table, value, use, &key));
  return key;
}

Status encode_key(const Table& table, std::string_view value, KeyUse use, std::string* key) {
  key->clear();
  store::append_number(key, static_cast<uint16_t>(table.space), store::kSpaceBytes);
  if (append_key(table.key, value, use, key)) return Status::ok();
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
