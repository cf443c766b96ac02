// type.hpp: the types of keys, rows, arguments and results, and the check of a value against one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "tables/types/packing.hpp"

namespace raftcs::tables {

struct Field;

using MemberNumbers = std::map<std::string, int64_t>;  // of an enumeration or of flags, by name

struct Type {
  enum class Kind : uint8_t {
    nil,
    boolean,
    integer,
    real,
    text,
    bytes,
    list,
    map,
    optional,
    record,
    tuple
  };
  // Narrows the values of a kind (docs/extend/value-types.md).
  enum class Format : uint8_t {
    none,
    timestamp,
    date,
    duration,
    uuid,
    decimal,
    json,
    float32,
    enumeration,
    fixed_size,  // of `max` bytes
    set
  };
  Type();
  Type(Kind its_kind, std::string_view its_name, int64_t lowest = 0, uint64_t highest = 0);

  Kind kind;
  std::string_view name;  // as it is declared, without its parts
  int64_t min;            // of an integer
  uint64_t max;
  Format format = Format::none;
  std::vector<std::string> choices;  // the values of an enumeration, encoded
  std::vector<Type> parts;           // a list's item; a map's key and value; a tuple's elements
  std::vector<Field> fields;         // of a record
  std::vector<std::string> element_names;  // of a tuple, if the code gives any (element_names.hpp)
  MemberNumbers members;  // of an integer, if the code names any; only deployments compare them

  // Set by bind() in schema.hpp.
  std::vector<std::string> slot_defaults;  // of a record: one for each stored field
  std::vector<size_t> dropped_slots;       // of a record: they are never read, and written as nil
  bool has_records = false;                // here or below: the stored form differs
  bool has_unknown = false;                // here or below: stored fields that the code lacks
  bool has_tuples = false;                 // here or below: the form by position differs
  bool is_in_slot_order = true;            // here and below: the fields are exactly the stored ones
  bool is_flat = false;  // a record in slot order, without records or tuples in its fields
};

struct Field {  // also an argument
  std::string name;
  std::vector<std::string> other_names{};
  Type type{};
  std::optional<std::string> fallback{};  // its default value
  size_t slot = 0;                        // its place in the stored record; set by bind()
  std::string doc{};
  std::string packed_name{};  // set by the parser
  bool is_computed =
      false;  // if a caller omits it, the code supplies it; `fallback` is for old rows
  bool is_dropped = false;  // only in a stored schema, where it keeps its slot

  bool is_named(std::string_view wanted) const;  // a dropped field has given up its names
};

// Equal, apart from the fields of records and the values of enumerations.
bool has_same_outline(const Type& a, const Type& b);

// As in a signature. A stored schema also has the other names and the defaults.
enum class Detail : uint8_t { signature, stored };
std::string text_of(const Type& type, Detail detail = Detail::signature);
std::string text_of(const std::vector<Field>& fields, Detail detail = Detail::signature);
std::string string_literal(std::string_view text);  // as a string in a declaration
// For messages. Requires: a canonical integer, string or byte string.
std::string scalar_text(const Type& type, In* value);
// For a message about a caller's name of a field, which may be any bytes.
std::string quoted_name(std::string_view name);

// Omitted fields get their defaults, so a short list of empty records can stand for a value that
// exhausts the memory. No default is added beyond this size.
constexpr size_t kDefaultsBytesMax = 64 << 20;

enum class Layout : uint8_t { by_name, by_position };  // of records and tuples

enum class Source : uint8_t {
  other,
  caller,  // may omit computed fields, which then stay absent
  method   // may give records by position
};
struct Conversion {
  Source source = Source::other;
  bool omits_field_names = false;  // gives the stored form of a type that is in slot order
};

// Reads one value, and writes it in its canonical form: shortest, and with every field of a record
// in declared order. An error names the field at fault.
Status canonicalize(const Type& type, In* in, Out* out, Conversion how = {});
Status canonicalize(const Type& type, std::string_view value, std::string* out,
                    Conversion how = {});

// The elements of a tuple, still encoded, from an array or from its canonical record. Nothing: the
// value is neither. An array may lack trailing elements.
std::optional<std::vector<std::string_view>> take_tuple(const Type& type, In* in);
std::string tuple_field(size_t element);

bool is_utf8(std::string_view text);

}  // namespace raftcs::tables
