// type.cpp: see type.hpp. The rules are those of docs/extend/calling-convention.md.
#include "tables/types/type.hpp"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <map>
#include <utility>

#include "raftcs_detail/utf8.hpp"
#include "tables/types/chunk.hpp"
#include "tables/types/formats.hpp"
#include "tables/types/keys.hpp"
#include "tables/types/plain_values.hpp"

namespace raftcs::tables {
namespace {

const char* example_of(Type::Format format) {
  switch (format) {
    case Type::Format::timestamp:
      return ", such as 2026-01-31T08:30:00Z";
    case Type::Format::date:
      return ", such as 2026-01-31";
    case Type::Format::duration:
      return ", a whole number of nanoseconds";
    case Type::Format::uuid:
      return ", such as 0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71";
    case Type::Format::decimal:
      return ", such as -12.50";
    case Type::Format::json:
      return ", one JSON value that is nested at most 64 deep";
    case Type::Format::float32:
      return ", a number that 32 bits hold without rounding, such as 0.1";
    default:
      return "";
  }
}

Status mismatch(const Type& type) {
  if (type.format == Type::Format::uuid && type.name == "str")
    return {RAFTCS_ERR_INVALID_ARGUMENT, "expected a lower-case UUID, which the table stores here"};
  if (type.format != Type::Format::none)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "expected " + text_of(type) + example_of(type.format)};
  return {RAFTCS_ERR_INVALID_ARGUMENT, std::string("expected ") +
                                           (type.kind == Type::Kind::real   ? "a finite "
                                            : type.kind == Type::Kind::text ? "a UTF-8 "
                                                                            : "") +
                                           text_of(type)};
}

bool canonical_integer(const Type& type, In& in, Out* out) {
  if (!in->next_is_signed() && !in->next_is_float()) {
    const uint64_t number = in->read_uint("", type.max);
    return out->natural(number), !in.failed();
  }
  int64_t number = 0;
  if (in->next_is_float()) {
    const double real = in->read_float("");
    if (!(std::fabs(real) <= 0x1p53) || real != std::trunc(real)) return false;
    number = static_cast<int64_t>(real);
  } else {
    number = in->read_int("", INT64_MIN, INT64_MAX);
  }
  out->integer(number);
  return number >= type.min && (number < 0 || static_cast<uint64_t>(number) <= type.max);
}

// Not a number if an integer would be rounded.
double take_real(In& in) {
  if (in->next_is_float()) return in->read_float("");
  if (in->next_is_signed()) {
    const int64_t number = in->read_int("", INT64_MIN, INT64_MAX);
    const auto real = static_cast<double>(number);
    return real < 0x1p63 && static_cast<int64_t>(real) == number ? real : std::nan("");
  }
  const uint64_t number = in->read_uint("", UINT64_MAX);
  const auto real = static_cast<double>(number);
  return real < 0x1p64 && static_cast<uint64_t>(real) == number ? real : std::nan("");
}

std::string integer_text(In& in) {
  return in->next_is_signed() ? std::to_string(in->read_int("", INT64_MIN, INT64_MAX))
                              : std::to_string(in->read_uint("", UINT64_MAX));
}

bool write_text(const std::optional<std::string>& text, Out* out) {
  if (text) out->text(*text);
  return text.has_value();
}

bool canonical_choice(const Type& type, In& in, Out* out) {
  std::string value;
  Out encoded(&value);
  if (type.kind == Type::Kind::text)
    encoded.text(in.text());
  else if (!canonical_integer(type, in, &encoded))
    return false;
  out->raw(value);
  return std::find(type.choices.begin(), type.choices.end(), value) != type.choices.end();
}

bool canonical_formatted(const Type& type, In& in, Out* out) {
  switch (type.format) {
    case Type::Format::timestamp:
      return write_text(canonical_timestamp(in.text()), out);
    case Type::Format::date:
      return write_text(canonical_date(in.text()), out);
    case Type::Format::uuid: {
      // Code that declares a str for a stored uuid must read back the text that it wrote.
      const std::string_view text = in.text();
      const std::optional<std::string> uuid = canonical_uuid(text);
      return write_text(uuid, out) && (type.name != "str" || uuid == text);
    }
    case Type::Format::decimal:
      return write_text(in.next_is_integer() ? integer_text(in) : canonical_decimal(in.text()),
                        out);
    case Type::Format::json: {
      const std::string_view text = in.text();
      return is_utf8(text) && write_text(canonical_json(text), out);
    }
    case Type::Format::float32: {
      const std::optional<double> real = canonical_float32(take_real(in));
      return out->real(real.value_or(0)), real.has_value();
    }
    case Type::Format::fixed_size: {
      const std::string_view bytes = in.text();
      return out->bytes(bytes), bytes.size() == type.max;
    }
    case Type::Format::enumeration:
      return canonical_choice(type, in, out);
    default:
      return canonical_integer(type, in, out);  // a duration
  }
}

Status canonical_set(const Type& type, In& in, Out* out) {
  std::map<std::string, std::string> items;  // by their keys
  for (uint32_t n = in.array(); n > 0; --n) {
    std::string item, key;
    Out encoded(&item);
    RCS_TRY(canonicalize(type.parts[0], &in, &encoded));
    append_key(type.parts[0], item, KeyUse::whole, &key);
    items.emplace(std::move(key), std::move(item));
  }
  out->array(items.size());
  for (const auto& [key, item] : items) out->raw(item);
  return in.failed() ? mismatch(type) : Status::ok();
}

Status canonical_tuple(const Type& type, In& in, Out* out, Conversion how) {
  const auto elements = take_tuple(type, &in);
  if (!elements || elements->size() != type.parts.size()) return mismatch(type);
  out->map(elements->size());
  for (size_t i = 0; i < elements->size(); ++i) {
    In element((*elements)[i]);
    RCS_TRY(canonicalize(type.parts[i], &element, &out->text(tuple_field(i)), how));
  }
  return Status::ok();
}

// Two keys that differ only in their spelling would be one entry in the next reader's map.
Status canonical_map(const Type& type, In& in, Out* out, Conversion how) {
  const uint32_t count = in.map();
  out->map(count);
  std::vector<std::string> keys;
  for (uint32_t i = 0; i < count; ++i) {
    const size_t begin = out->written_bytes();
    RCS_TRY(canonicalize(type.parts[0], &in, out));
    if (type.parts[0].format == Type::Format::decimal)
      keys.push_back(ordered_decimal(In(out->written_since(begin)).text()));
    else if (count > 1)
      keys.emplace_back(out->written_since(begin));
    RCS_TRY(canonicalize(type.parts[1], &in, out, how));
  }
  std::sort(keys.begin(), keys.end());
  if (std::adjacent_find(keys.begin(), keys.end()) != keys.end())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "two keys of a " + text_of(type) + " have the same value; keep one of them"};
  return in.failed() ? mismatch(type) : Status::ok();
}

using FieldIterator = std::vector<Field>::const_iterator;

// Copies plain fields at once, and returns the first one that it has left.
[[gnu::noinline, gnu::flatten]] FieldIterator copy_plain_fields(FieldIterator field,
                                                                FieldIterator end, In& in, Out* out,
                                                                bool has_names) {
  Chunk named;
  std::string_view rest = in.rest();
  for (; field != end; ++field) {
    const size_t bytes = plain_size(field->type, rest);
    if (bytes == 0) break;
    if (has_names) {
      if (!named.has_room(field->packed_name.size() + bytes)) break;
      named.write(field->packed_name);
      named.write(rest.data(), bytes);
    }
    rest.remove_prefix(bytes);
  }
  const std::string_view values = in.take(in.rest().size() - rest.size());
  if (!values.empty()) out->raw(has_names ? named.take() : values);
  return field;
}

Status record_by_position(const Type& type, In& in, Out* out, Conversion how) {
  if (in.array() != type.fields.size() || in.failed()) return mismatch(type);
  how.omits_field_names ? out->array(type.fields.size()) : out->map(type.fields.size());
  for (auto field = type.fields.begin(); field != type.fields.end(); ++field) {
    field = copy_plain_fields(field, type.fields.end(), in, out, !how.omits_field_names);
    if (field == type.fields.end()) break;
    if (!how.omits_field_names) out->raw(field->packed_name);
    if (const Status status = canonicalize(field->type, &in, out, how); !status.is_ok())
      return status.with_context("field '" + field->name + "'");
  }
  return Status::ok();
}

// A method's list of records, which is usually by position and has plain fields. This names them in
// one pass. A copy of a fixed size is much cheaper, so short pieces are copied with padding.
class NamedRecords {
 public:
  static bool serves(const Type& item, Conversion how) {
    return how.source == Source::method && !how.omits_field_names &&
           item.kind == Type::Kind::record && item.fields.size() <= kFieldsMax &&
           std::ranges::all_of(item.fields, [](const Field& each) {
             return each.packed_name.size() <= kPieceBytes;
           });
  }

  [[gnu::noinline]] static Status write(const Type& record, uint32_t count, In& in, Out* out,
                                        Conversion how) {
    const size_t fields = record.fields.size();
    char names[kFieldsMax][kPieceBytes] = {};
    for (size_t i = 0; i < fields; ++i) record.fields[i].packed_name.copy(names[i], kPieceBytes);
    char buffer[kBufferBytes + 1 + kFieldsMax * (kPieceBytes + kPlainBytesMax)];
    char* to = buffer;
    std::string_view rest = in.rest();
    const auto flush = [&] {
      in.take(in.rest().size() - rest.size());
      out->raw({buffer, std::exchange(to, buffer)});
    };
    const auto convert = [&](const Type& type) {
      flush();
      Status status = canonicalize(type, &in, out, how);
      rest = in.rest();
      return status;
    };
    for (; count > 0; --count) {
      if (to > buffer + kBufferBytes) flush();
      if (!rest.starts_with(static_cast<char>(0x90 + fields))) {
        RCS_TRY(convert(record));
        continue;
      }
      rest.remove_prefix(1);
      *to++ = static_cast<char>(0x80 + fields);
      for (size_t i = 0; const Field& field : record.fields) {
        std::memcpy(to, names[i++], kPieceBytes);
        to += field.packed_name.size();
        const size_t bytes = plain_size(field.type, rest);
        if (bytes == 0) {
          if (const Status status = convert(field.type); !status.is_ok())
            return status.with_context("field '" + field.name + "'");
          continue;
        }
        if (bytes <= kPieceBytes && rest.size() >= kPieceBytes)
          std::memcpy(to, rest.data(), kPieceBytes);
        else
          std::memcpy(to, rest.data(), bytes);
        to += bytes;
        rest.remove_prefix(bytes);
      }
    }
    flush();
    return Status::ok();
  }

 private:
  static constexpr size_t kFieldsMax = 15;  // so that the head of a record has one byte
  static constexpr size_t kPieceBytes = 32, kBufferBytes = 2048;
};

// The encoded value of each field, which is empty if the field is omitted.
Result<std::vector<std::string_view>> take_fields(const Type& type, In& in) {
  std::vector<std::string_view> given(type.fields.size());
  for (uint32_t count = in.map(), n = 0; n < count && !in.failed(); ++n) {
    const std::string_view name = in.text();
    size_t i = n < given.size() && type.fields[n].name == name ? n : 0;
    while (i < given.size() && !type.fields[i].is_named(name)) ++i;
    if (i == given.size())
      return in.failed() ? mismatch(type)
                         : mismatch(type).with_context("there is no field " + quoted_name(name));
    const std::string_view value = in.value();
    if (!given[i].empty() && given[i] != value)
      return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                    "field '" + type.fields[i].name + "' has two values; keep one of them");
    given[i] = value;
  }
  if (in.failed()) return mismatch(type);
  return given;
}

Status canonical_record(const Type& type, In& in, Out* out, Conversion how) {
  if (how.source == Source::method && in.next_is_array())
    return record_by_position(type, in, out, how);
  RCS_ASSIGN(given, take_fields(type, in));
  size_t count = given.size();
  for (size_t i = 0; i < given.size(); ++i) {
    if (!given[i].empty() || !type.fields[i].is_computed) continue;
    if (how.source != Source::caller)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "field '" + type.fields[i].name + "' is missing, and only the code can compute it"};
    --count;
  }
  how.omits_field_names ? out->array(count) : out->map(count);
  for (size_t i = 0; i < given.size(); ++i) {
    const Field& field = type.fields[i];
    if (given[i].empty() && field.is_computed) continue;
    if (given[i].empty() && out->written_bytes() > kDefaultsBytesMax)
      return {RAFTCS_ERR_TOO_LARGE, "the value exceeds 64 MiB with the defaults of its fields"};
    In value(!given[i].empty() ? given[i]
             : field.fallback  ? std::string_view(*field.fallback)
                               : kNil);
    if (!how.omits_field_names) out->raw(field.packed_name);
    const Status status = canonicalize(field.type, &value, out, how);
    if (!status.is_ok()) return status.with_context("field '" + field.name + "'");
  }
  return Status::ok();
}

void append_hex(std::string_view bytes, std::string* text) {
  const size_t begin = text->size();
  text->resize(begin + 2 * bytes.size());
  char* digit = text->data() + begin;
  for (const char byte : bytes) {
    *digit++ = "0123456789abcdef"[byte >> 4 & 15];
    *digit++ = "0123456789abcdef"[byte & 15];
  }
}

}  // namespace

Type::Type() : Type(Kind::nil, "nil") {}
Type::Type(Kind its_kind, std::string_view its_name, int64_t lowest, uint64_t highest)
    : kind(its_kind), name(its_name), min(lowest), max(highest) {}

bool Field::is_named(std::string_view wanted) const {
  if (is_dropped) return false;
  return name == wanted ||
         std::find(other_names.begin(), other_names.end(), wanted) != other_names.end();
}

std::string text_of(const std::vector<Field>& fields, Detail detail) {
  std::string text;
  for (const Field& field : fields) {
    if (field.is_dropped && detail != Detail::stored) continue;
    text.append(text.empty() ? "" : ", ").append(field.is_dropped ? "-" : "").append(field.name);
    if (detail == Detail::stored)
      for (const std::string& other : field.other_names) text += " was " + other;
    text += ": " + text_of(field.type, detail);
    if (detail != Detail::stored || !field.fallback) continue;
    text += " = #";
    append_hex(*field.fallback, &text);
  }
  return text;
}

std::string text_of(const Type& type, Detail detail) {
  if (type.kind == Type::Kind::record) return "{" + text_of(type.fields, detail) + "}";
  std::string parts;
  for (const Type& part : type.parts) parts += (parts.empty() ? "" : ", ") + text_of(part, detail);
  for (const std::string& choice : type.choices) {
    In in(choice);
    parts += parts.empty() ? "" : ", ";
    parts += scalar_text(type, &in);
  }
  if (type.format == Type::Format::fixed_size) parts = std::to_string(type.max);
  if (type.kind == Type::Kind::tuple) return "(" + parts + ")";
  return std::string(type.name) + (parts.empty() ? "" : "[" + parts + "]");
}

bool has_same_outline(const Type& a, const Type& b) {
  return a.kind == b.kind && a.name == b.name && a.format == b.format &&
         (a.format != Type::Format::fixed_size || a.max == b.max) &&
         std::equal(a.parts.begin(), a.parts.end(), b.parts.begin(), b.parts.end(),
                    has_same_outline);
}

std::string string_literal(std::string_view text) {
  std::string literal = "\"";
  for (const char each : text) {
    if (each == '"' || each == '\\' || each == '\n') literal += '\\';
    literal += each == '\n' ? 'n' : each;
  }
  return literal + '"';
}

std::string scalar_text(const Type& type, In* value) {
  if (type.kind == Type::Kind::integer) return integer_text(*value);
  if (type.kind == Type::Kind::text) return string_literal(value->text());
  std::string text = "0x";
  append_hex(value->text(), &text);
  return text;
}

std::string quoted_name(std::string_view name) {
  constexpr size_t kShownBytesMax = 128;
  std::string quoted = "'";
  for (const char each : name.substr(0, kShownBytesMax))
    quoted += each >= ' ' && each <= '~' ? each : '?';
  return quoted + "'";
}

std::string tuple_field(size_t element) { return "_" + std::to_string(element); }

std::optional<std::vector<std::string_view>> take_tuple(const Type& type, In* in) {
  const bool is_array = in->next_is_array();
  const size_t count = is_array ? in->array() : in->map();
  if (is_array ? count > type.parts.size() : count != type.parts.size()) return std::nullopt;
  std::vector<std::string_view> elements(count);
  for (size_t n = 0; n < count; ++n) {
    size_t i = is_array ? n : 0;
    const std::string_view name = is_array ? "" : in->text();
    while (!is_array && i < count && name != tuple_field(i)) ++i;
    if (i == count || !elements[i].empty()) return std::nullopt;
    elements[i] = in->value();
  }
  return in->failed() ? std::nullopt : std::optional(std::move(elements));
}

Status canonicalize(const Type& type, In* from, Out* out, Conversion how) {
  In& in = *from;
  if (const size_t bytes = plain_size(type, in.rest()); bytes != 0) {
    out->raw(in.take(bytes));
    return Status::ok();
  }
  if (type.format == Type::Format::set) return canonical_set(type, in, out);
  if (type.format != Type::Format::none)
    return canonical_formatted(type, in, out) && !in.failed() ? Status::ok() : mismatch(type);
  bool is_valid = true;
  switch (type.kind) {
    case Type::Kind::nil:
      is_valid = in->take_nil();
      out->raw(kNil);
      break;
    case Type::Kind::boolean:
      out->boolean(in->read_bool(""));
      break;
    case Type::Kind::integer:
      is_valid = canonical_integer(type, in, out);
      break;
    case Type::Kind::real: {
      const bool is_integer = in.next_is_integer();
      const double real = take_real(in);
      if (is_integer && std::isnan(real))
        return {RAFTCS_ERR_INVALID_ARGUMENT,
                "a float would round this integer; declare an int or a decimal, or round it first"};
      is_valid = std::isfinite(real);
      out->real(real);
      break;
    }
    case Type::Kind::text: {
      const std::string_view text = in.text();
      is_valid = is_utf8(text);
      out->text(text);
      break;
    }
    case Type::Kind::bytes:
      out->bytes(in.text());
      break;
    case Type::Kind::optional:
      if (!in->take_nil()) return canonicalize(type.parts[0], from, out, how);
      out->raw(kNil);
      break;
    case Type::Kind::list: {
      const uint32_t count = in.array();
      out->array(count);
      if (count > 1 && NamedRecords::serves(type.parts[0], how))
        return NamedRecords::write(type.parts[0], count, in, out, how);
      for (uint32_t i = 0; i < count; ++i) RCS_TRY(canonicalize(type.parts[0], from, out, how));
      break;
    }
    case Type::Kind::map:
      return canonical_map(type, in, out, how);
    case Type::Kind::record:
      return canonical_record(type, in, out, how);
    case Type::Kind::tuple:
      return canonical_tuple(type, in, out, how);
  }
  return is_valid && !in.failed() ? Status::ok() : mismatch(type);
}

Status canonicalize(const Type& type, std::string_view value, std::string* to, Conversion how) {
  In in(value);
  Out out(to);
  RCS_TRY(canonicalize(type, &in, &out, how));
  return in->at_end() ? Status::ok() : mismatch(type);
}

bool is_utf8(std::string_view text) {
  constexpr uint64_t kHighBits = 0x8080808080808080;
  size_t at = 0;
  for (uint64_t words[4]; at + sizeof words <= text.size(); at += sizeof words) {  // skips ASCII
    std::memcpy(words, &text[at], sizeof words);
    if (((words[0] | words[1] | words[2] | words[3]) & kHighBits) != 0) break;
  }
  return raftcs::detail::is_utf8(text.substr(at));
}

}  // namespace raftcs::tables
