// csv_values.cpp: see csv_values.hpp.
#include "raftcs/table/csv_values.hpp"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "common/json_input.hpp"
#include "raftcs/csv/csv_numbers.hpp"
#include "raftcs/sql/sql_output.hpp"

namespace tools {

namespace {

bool is_any_word(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [&](auto word) { return equals_ignoring_case(text, word); });
}

// JSON does not allow +1, 007, .5 or 5. as numbers. Requires is_decimal(number).
std::string as_json_number(std::string number) {
  if (number.starts_with('+')) number.erase(0, 1);
  const size_t first = number.starts_with('-') ? 1 : 0;
  number.erase(first, number.find_first_not_of('0', first) - first);
  if (number.find_first_of("123456789") != first) number.insert(first, 1, '0');
  if (number.ends_with('.')) number.pop_back();
  return number;
}

struct CellReader {
  using Kind = ValueType::Kind;

  const ValueType& type;
  const CsvCell& cell;
  const std::string& path;
  const CsvOptions& options;
  ValueInput& input;

  [[noreturn]] void refuse(const std::string& advice) const {
    throw WrongArguments(path + ": '" + value_excerpt(cell.text) + "' is not of type " + type.text +
                         "; " + advice);
  }

  bool is_free_text() const { return type.text == "str" || type.text == "bytes"; }

  // MySQL, PostgreSQL and R write these for a missing value.
  bool is_null_word() const {
    return !cell.is_quoted && is_any_word(cell.text, {"NULL", "\\N", "NA"}) &&
           std::ranges::count(type.choices, Json(cell.text)) == 0;
  }

  Json value() const {
    if (type.format == "json" || type.kind == Kind::record || !type.parts.empty())
      return json(cell.text);
    if (type.kind == Kind::boolean) return boolean();
    if (type.format == "duration" && cell.text.find_first_of("P:dmy") != std::string_view::npos)
      return cell.text;
    if (type.kind == Kind::integer || type.kind == Kind::real || type.format == "decimal")
      return number();
    return is_free_text() ? free_text() : Json(cell.text);
  }

  Json json(std::string_view text) const {
    try {
      return read_json(text, kTypedJsonDepthMax);
    } catch (const BadJson& bad) {
      refuse(std::string("write it as JSON. It ") + bad.what());
    }
  }

  Json boolean() const {
    if (is_any_word(cell.text, {"true", "t", "yes", "y", "1"})) return true;
    if (is_any_word(cell.text, {"false", "f", "no", "n", "0"})) return false;
    refuse("write true or false");
  }

  Json number() const {
    const std::string plain = plain_number(cell.text, options);
    if (!is_decimal(plain)) {
      const std::string advice = comma_advice(cell.text);
      refuse(advice.empty() ? "write a plain number, such as -1200" : advice);
    }
    const bool has_point = plain.find('.') != std::string::npos;
    if (options.has_decimal_comma && has_point && plain == cell.text)
      refuse("it has a decimal point despite --decimal-comma. Use one decimal separator");
    const bool is_integer = type.kind == Kind::integer && type.format != "duration";
    if (!options.has_decimal_comma && !options.has_thousands_comma && with_point(plain) != plain) {
      if (is_integer) refuse(comma_advice(plain));
      if (options.has_semicolons || options.has_tabs)
        input.warn(path, plain,
                   "was read with a decimal point. If the point separates thousands, import the "
                   "file with --decimal-comma");
    }
    if (has_point && type.kind != Kind::real && plain.find('+', 1) != std::string::npos) {
      if (is_integer) refuse("a spreadsheet may have rounded it. Save it with all its digits");
      input.warn(path, plain,
                 "may have been rounded by a spreadsheet. Save it with all its digits");
    }
    return type.format == "decimal" ? Json(plain) : json(as_json_number(plain));
  }

  Json free_text() const {
    if (cell.was_trimmed)
      input.warn(path, cell.text, "was read without the blanks around it. --exact keeps them");
    if (is_null_word())
      input.warn(path, cell.text, "was taken as text. For an absent value, leave the cell empty");
    else if (options.has_tabs && !cell.is_quoted && type.kind == Kind::string &&
             cell.text.find('\\') != std::string_view::npos)
      input.warn(path, cell.text,
                 "was taken with its backslash. If that is an escape, export the data as CSV");
    if (options.is_exact || !cell.text.starts_with('\'') || !looks_like_formula(cell.text))
      return cell.text;
    input.warn(path, cell.text,
               "was read without its apostrophe, which escapes a formula. --exact keeps it");
    return cell.text.substr(1);
  }
};

}  // namespace

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(
      a, b, [](unsigned char x, unsigned char y) { return std::tolower(x) == std::tolower(y); });
}

std::optional<Json> value_of_cell(const ValueType& field, const CsvCell& cell,
                                  const std::string& path, const CsvOptions& options,
                                  ValueInput& input) {
  const CellReader reader{.type = without_optional(field),
                          .cell = cell,
                          .path = path,
                          .options = options,
                          .input = input};
  const bool may_be_empty =
      reader.is_free_text() || std::ranges::count(reader.type.choices, Json("")) != 0;
  const bool is_absent = cell.text.empty() ? !(may_be_empty && cell.is_quoted)
                                           : !reader.is_free_text() && reader.is_null_word();
  if (field.kind == ValueType::Kind::optional) {
    if (is_absent) return std::make_optional<Json>();
    if (cell.text.empty() && cell.is_row_quoted)
      input.warn(path, "", "was taken as empty text. For an absent value, omit the double quotes");
  }
  if (!cell.text.empty() || may_be_empty) return std::make_optional(reader.value());
  if (!field.may_be_left_out)
    throw WrongArguments(path + " is empty and has no default; write a value of type " +
                         field.text);
  input.warn(path, "", "is empty, so the field gets its default");
  return std::nullopt;
}

}  // namespace tools
