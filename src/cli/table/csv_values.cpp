// csv_values.cpp: see csv_values.hpp.
#include "cli/table/csv_values.hpp"

#include <algorithm>
#include <cstdlib>

#include "tools/common/json_input.hpp"

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

// JSON does not allow +1, 007, .5 or 5. as numbers. Requires is_decimal(number).
std::string as_json_number(std::string number) {
  if (number.starts_with('+')) number.erase(0, 1);
  const size_t first = number.starts_with('-') ? 1 : 0;
  number.erase(first, number.find_first_not_of('0', first) - first);
  if (number.find_first_of("123456789") != first) number.insert(first, 1, '0');
  if (number.ends_with('.')) number.pop_back();
  return number;
}

// Reads a cell that is not free text, so the blanks around it mean nothing.
struct CellReader {
  using Kind = ValueType::Kind;

  const ValueType& type;
  std::string_view text;
  const CsvColumn& column;
  const CsvOptions& options;

  Json value() const {
    if (type.format == "json" || type.kind == Kind::record || !type.parts.empty())
      return json(text);
    if (type.kind == Kind::boolean) return boolean();
    if (type.format == "duration" && text.find_first_of("P:dmy") != std::string_view::npos)
      return text;
    if (type.format == "decimal") return cell_number(text, NumberTarget::decimal, column, options);
    if (type.kind != Kind::integer && type.kind != Kind::real) return text;
    const NumberTarget target = type.kind == Kind::real     ? NumberTarget::real
                                : type.format == "duration" ? NumberTarget::decimal
                                                            : NumberTarget::integer;
    const std::string number = cell_number(text, target, column, options);
    if (number == "1e999" || number == "-1e999") return std::strtod(number.c_str(), nullptr);
    return json(as_json_number(number));
  }

  Json json(std::string_view written) const {
    try {
      return read_json(written, kTypedJsonDepthMax, RepeatedKeys::refuse);
    } catch (const BadJson& bad) {
      refuse_cell(column, written,
                  "is not of type " + type.text + "; write it as JSON. It " + bad.what());
    }
  }

  Json boolean() const {
    if (is_any_word(text, {"true", "t", "yes", "y", "1"})) return true;
    if (is_any_word(text, {"false", "f", "no", "n", "0"})) return false;
    refuse_cell(column, text, "is not of type bool; write true or false");
  }
};

// MySQL, PostgreSQL and R write these for a missing value.
bool is_null_word(std::string_view text) { return is_any_word(text, {"NULL", "\\N", "NA"}); }

}  // namespace

std::optional<Json> value_of_cell(const ValueType& field, const CsvCell& cell,
                                  const CsvColumn& column, const CsvOptions& options,
                                  ValueInput& input) {
  const ValueType& type = without_optional(field);
  const bool is_optional = field.kind == ValueType::Kind::optional;
  const bool is_free_text = type.format.empty() && (type.kind == ValueType::Kind::string ||
                                                    type.kind == ValueType::Kind::bytes);
  const auto is_choice = [&](std::string_view text) {
    return !type.choices.empty() && std::ranges::count(type.choices, Json(text)) != 0;
  };
  if (type.kind == ValueType::Kind::bytes) refuse_python_bytes(cell.text, column);
  if (is_free_text || is_choice(cell.text)) {
    const std::string_view text =
        is_free_text ? cell_text(cell, column, options, input) : cell.text;
    if (!is_optional || cell.is_quoted) return std::make_optional<Json>(text);
    if (is_free_text && options.writer == CsvWriter::unknown && is_null_word(text))
      input.warn(column.label, text, "is kept as text. For an absent value, leave the cell empty");
    return std::make_optional(text.empty() ? Json() : Json(text));
  }
  const std::string_view text = without_blanks(cell.text);
  if (is_optional && (text.empty() || (!cell.is_quoted && is_null_word(text) && !is_choice(text))))
    return std::make_optional<Json>();
  if (!text.empty()) return std::make_optional(CellReader{type, text, column, options}.value());
  require_default(column, field.may_be_left_out, options);
  return std::nullopt;
}

}  // namespace tools
