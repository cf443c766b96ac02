// stored_rows.hpp: converts rows between their stored form and what one version of the code sees.
//
// A stored record is an array with one slot for each field, in the order of their addition. It ends
// early if it was written before the later fields existed. All functions require bound types.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "tables/types/type.hpp"

namespace raftcs::tables {

// False: the defaults of absent fields have made `out` exceed kDefaultsBytesMax.
[[nodiscard]] bool from_stored(const Type& type, std::string_view stored, Out* out,
                               Layout layout = Layout::by_name);
// `value` is canonical, by name. Fields that the code does not know keep what they have in
// `replaced`, which may be empty. Stops early once `out` exceeds kDefaultsBytesMax.
void to_stored(const Type& type, std::string_view value, std::string_view replaced, Out* out);

// Of a canonical value by name. Empty if that is not a record with fields.
std::string_view first_field(const Type& type, std::string_view value);

// The name of a field that `code` lacks and that has another value than its default, or nothing.
// `schema` is the same type in the stored schema.
std::string unknown_field_in(const Type& code, const Type& schema, std::string_view stored);

// A record of which the code lacks fields.
struct PartialRecord {
  const Type& type;
  std::string_view stored;
  std::string known{};    // canonical, by name
  std::string unknown{};  // the names and values of the other fields, except for defaults
  std::string field{};    // the name of one of those
};
void for_each_partial_record(const Type& code, const Type& schema, std::string_view stored,
                             const std::function<void(const PartialRecord&)>& visit);

// Copies a stored value without the values of dropped fields. The copy is never longer.
void clear_dropped_fields(const Type& schema, std::string_view stored, Out* out);

// A stored value of one type of the schema as one of another, for the `replaced` of to_stored().
// Fields are matched by name, and the rest get their defaults. Empty: the types are unrelated.
std::string translate_stored(const Type& from, const Type& to, std::string_view stored);

}  // namespace raftcs::tables
