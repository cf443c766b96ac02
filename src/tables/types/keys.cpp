// keys.cpp: see keys.hpp.
#include "tables/types/keys.hpp"

#include <algorithm>
#include <bit>

#include "tables/types/chunk.hpp"
#include "tables/types/formats.hpp"
#include "tables/types/plain_values.hpp"

namespace raftcs::tables {
namespace {

void append_integer(In& in, std::string* key) {
  const bool is_negative = in->next_is_signed();
  const uint64_t bits = is_negative ? static_cast<uint64_t>(in->read_int("", INT64_MIN, -1))
                                    : in->read_uint("", UINT64_MAX);
  const int bytes = (std::bit_width(is_negative ? ~bits : bits) + 7) / 8;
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

// Most elements are natural numbers or short strings in canonical form. Returns the size of such a
// value at the front of `values`, or 0 without writing anything. Requires: `key` has room for the
// value and one more byte.
size_t write_plain(const Type& type, std::string_view values, Chunk* key) {
  const size_t size = plain_size(type, values);
  if (size == 0) return 0;
  const char* const end = values.data() + size;
  const char* first = values.data() + (size == 1 && type.kind != Type::Kind::text ? 0 : 1);
  if (type.kind == Type::Kind::text) {
    if (values[0] == '\xd9') ++first;
    if (std::find(first, end, '\0') != end) return 0;
    key->write(first, static_cast<size_t>(end - first));
    key->write("\0", 2);
    return size;
  }
  while (first != end && *first == '\0') ++first;
  const auto tag = static_cast<char>(kZeroTag + (end - first));
  key->write(&tag, 1);
  for (; first != end; ++first) key->write(first, 1);
  return size;
}

// False: the key needs the general code.
[[gnu::flatten]] bool write_plain_key(const Type& type, std::string_view value, Chunk* key) {
  if (value.empty() || !key->has_room(2 * value.size())) return false;
  if (type.kind != Type::Kind::tuple) return write_plain(type, value, key) == value.size();
  if (type.parts.size() > 15 || static_cast<uint8_t>(value[0]) != 0x90 + type.parts.size())
    return false;
  value.remove_prefix(1);
  for (const Type& part : type.parts) {
    const size_t size = write_plain(part, value, key);
    if (size == 0) return false;
    value.remove_prefix(size);
  }
  return value.empty();
}

bool append_element(const Type& type, std::string_view value, bool is_terminated,
                    std::string* key) {
  std::string canonical;
  if (!canonicalize(type, value, &canonical).is_ok()) return false;
  In in(canonical);
  if (type.kind == Type::Kind::integer) {
    append_integer(in, key);
    return true;
  }
  const std::string_view text = in.text();
  if (type.format == Type::Format::decimal)
    *key += ordered_decimal(text);
  else
    append_escaped(text, key);
  if (is_terminated) key->append(2, '\0');
  return true;
}

void take_element(const Type& type, std::string_view* key, Out* out) {
  if (type.kind == Type::Kind::integer) return key->remove_prefix(pack_key_integer(*key, out));
  if (const size_t end = key->find('\0');
      (*key)[end + 1] == '\0' && type.format != Type::Format::decimal) {
    const std::string_view plain = key->substr(0, end);
    type.kind == Type::Kind::text ? out->text(plain) : out->bytes(plain);
    return key->remove_prefix(end + 2);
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

void append_scalar_key(In* value, std::string* key) {
  if (value->next_is_integer()) return append_integer(*value, key);
  if (value->rest().starts_with('\xc2') || value->rest().starts_with('\xc3'))
    return key->push_back(value->rest().front());
  append_escaped(value->text(), key);
  key->append(2, '\0');
}

Result<std::string> encode_key(const Table& table, std::string_view value, KeyUse use) {
  std::string key;
  RCS_TRY(encode_key(table, value, use, &key));
  return key;
}

Status encode_key(const Table& table, std::string_view value, KeyUse use, std::string* key) {
  const auto space = static_cast<uint16_t>(table.space);
  const char space_bytes[] = {static_cast<char>(space >> 8), static_cast<char>(space)};
  static_assert(sizeof space_bytes == store::kSpaceBytes);
  Chunk plain;
  plain.write(space_bytes, sizeof space_bytes);
  const bool is_plain = use != KeyUse::prefix && write_plain_key(table.key, value, &plain);
  key->clear();
  key->append(plain.take().substr(0, is_plain ? std::string_view::npos : sizeof space_bytes));
  if (is_plain) return Status::ok();
  if (append_key(table.key, value, use, key)) return Status::ok();
  const auto is_stored_as_uuid = [](const Type& type) {
    return type.format == Type::Format::uuid && type.name == "str";
  };
  std::string expected = text_of(table.key);
  if (is_stored_as_uuid(table.key) || std::ranges::any_of(table.key.parts, is_stored_as_uuid))
    expected += ", with a lower-case UUID where the table stores a uuid";
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "a key of table '" + table.name + "' must be of type " + expected};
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
