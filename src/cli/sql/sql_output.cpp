// sql_output.cpp: see sql_output.hpp.
#include "cli/sql/sql_output.hpp"

#include <algorithm>
#include <cmath>

#include "cli/csv/csv_cells.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

std::string plain_text(const Json& value, bool is_ascii = false) {
  return value.dump(-1, ' ', is_ascii, Json::error_handler_t::replace);
}

// Prints enough digits for the number to be parsed back exactly.
std::string number_text(const Json& value) {
  if (!value.is_number_float()) return plain_text(value);
  const auto number = value.get<double>();
  if (std::isinf(number)) return number > 0 ? "1e999" : "-1e999";
  return plain_text(value);
}

std::string blob_literal(const Json& value, size_t shown_max) {
  const auto& bytes = value.get_binary();
  const std::string_view all(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  const std::string text = "X'" + to_hex(all.substr(0, shown_max));
  if (all.size() <= shown_max) return text + "'";
  return text + "...' (" + std::to_string(all.size()) + " bytes)";
}

std::string table_cell(const Json& value) {
  constexpr size_t kBlobShownMax = 32;
  if (value.is_null()) return "NULL";
  if (value.is_binary()) return blob_literal(value, kBlobShownMax);
  return value.is_string() ? terminal_text(value.get_ref<const std::string&>())
                           : number_text(value);
}

std::string csv_text(const std::string& text) {
  std::string cell = (looks_like_formula(text) ? "'" : "") + text;
  // Quotes distinguish a string from NULL, a blob or a number, and protect its blanks.
  const bool is_plain = !cell.empty() && cell.find_first_of(",;\"\r\n\t") == std::string::npos &&
                        cell.front() != ' ' && cell.back() != ' ' && !blob_of_literal(cell) &&
                        !is_decimal(cell);
  if (is_plain) return cell;
  std::string out = "\"";
  for (const char c : cell) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

std::string csv_cell(const Json& value) {
  if (value.is_null()) return {};
  if (value.is_binary()) return blob_literal(value, value.get_binary().size());
  return value.is_string() ? csv_text(value.get_ref<const std::string&>()) : number_text(value);
}

std::string json_cell(const Json& value) {
  if (value.is_binary()) {
    const auto& bytes = value.get_binary();
    return '"' + to_base64({reinterpret_cast<const char*>(bytes.data()), bytes.size()}) + '"';
  }
  return value.is_number() ? number_text(value) : plain_text(value);
}

// JSON keys must be unique, so a second column named `id` becomes `id_2`.
std::vector<std::string> unique_names(const std::vector<std::string>& columns) {
  std::vector<std::string> names;
  const auto is_free = [&](const std::string& name) {
    return std::find(names.begin(), names.end(), name) == names.end();
  };
  for (const std::string& column : columns) {
    std::string name = column;
    for (int i = 2; !is_free(name); ++i) name = column + "_" + std::to_string(i);
    names.push_back(std::move(name));
  }
  return names;
}

}  // namespace

std::optional<std::string> blob_of_literal(std::string_view text) {
  if (text.size() < 3 || (text[0] | 0x20) != 'x' || text[1] != '\'' || text.back() != '\'')
    return std::nullopt;
  return from_hex(text.substr(2, text.size() - 3));
}

SqlOutput::SqlOutput(const std::string& format, std::vector<std::string> columns)
    : format_(format[0]), columns_(std::move(columns)) {
  if (format_ == 'j') columns_ = unique_names(columns_);
  if (format_ == 't')
    for (std::string& column : columns_) column = terminal_text(column);
}

std::string SqlOutput::add(const Json& rows) {
  std::string text = format_ == 'j'   ? json_rows(rows)
                     : format_ == 'c' ? csv_rows(rows)
                                      : table_rows(rows);
  is_begun_ = true;
  return text;
}

std::string SqlOutput::table_rows(const Json& rows) {
  std::vector<std::vector<std::string>> cells;
  if (!is_begun_) {
    are_numbers_.assign(columns_.size(), !rows.empty());
    for (const std::string& column : columns_) widths_.push_back(text_width(column));
  }
  for (const Json& row : rows) {
    auto& line = cells.emplace_back();
    for (size_t i = 0; i < columns_.size(); ++i) {
      line.push_back(table_cell(row.at(i)));
      widths_[i] = std::max(widths_[i], text_width(line[i]));
      if (!is_begun_ && !row[i].is_number() && !row[i].is_null()) are_numbers_[i] = false;
    }
  }
  if (!is_begun_) {
    std::vector<std::string> rule;
    for (const size_t width : widths_) rule.emplace_back(width, '-');
    cells.insert(cells.begin(), {columns_, rule});
  }
  std::string out;
  for (const auto& line : cells) {
    for (size_t i = 0; i < line.size(); ++i) {
      const std::string blanks(widths_[i] - text_width(line[i]), ' ');
      const bool is_last = i + 1 == line.size();
      out += are_numbers_[i] ? blanks + line[i] : line[i] + (is_last ? "" : blanks);
      out += is_last ? "\n" : "  ";
    }
  }
  return out;
}

std::string SqlOutput::csv_rows(const Json& rows) const {
  std::string out;
  if (!is_begun_)
    for (size_t i = 0; i < columns_.size(); ++i) out += (i == 0 ? "" : ",") + csv_text(columns_[i]);
  if (!is_begun_) out += "\r\n";
  for (const Json& row : rows) {
    const size_t begin = out.size();
    for (size_t i = 0; i < columns_.size(); ++i) out += (i == 0 ? "" : ",") + csv_cell(row.at(i));
    if (out.size() == begin) out += "\"\"";  // a lone NULL: readers skip empty lines
    out += "\r\n";
  }
  return out;
}

std::string SqlOutput::json_rows(const Json& rows) const {
  std::string out;
  for (const Json& row : rows) {
    out += '{';
    for (size_t i = 0; i < columns_.size(); ++i)
      out += (i == 0 ? "" : ",") + plain_text(columns_[i]) + ":" + json_cell(row.at(i));
    out += "}\n";
  }
  return out;
}

}  // namespace tools
