// csv_numbers.cpp: see csv_numbers.hpp.
#include "cli/csv/csv_numbers.hpp"

#include <algorithm>
#include <charconv>

namespace tools {

bool is_decimal(std::string_view text) {
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || (text[0] != '.' && (text[0] < '0' || text[0] > '9'))) return false;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return end == text.data() + text.size() && error != std::errc::invalid_argument;
}

std::string with_point(std::string_view text) {
  const size_t comma = std::min(text.find(','), text.size());
  std::string whole(text.substr(0, comma));
  const size_t sign = whole.starts_with('-') || whole.starts_with('+') ? 1 : 0;
  // The first group of thousands has up to three digits and no leading zero, unlike 0.125.
  const size_t point = whole.find('.');
  if (point != std::string::npos && (point > sign + 3 || whole[sign] == '0'))
    return std::string(text);
  // Remove the thousands separators, each of which precedes three digits.
  for (size_t at = whole.size(); at > sign + 4 && whole[at - 4] == '.'; at -= 4)
    whole.erase(at - 4, 1);
  if (whole.size() == sign || whole.find_first_not_of("0123456789", sign) != std::string::npos)
    return std::string(text);
  return comma == text.size() ? whole : whole + "." + std::string(text.substr(comma + 1));
}

std::string without_thousands_commas(std::string_view text) {
  std::string swapped(text);
  for (char& each : swapped)
    if (each == ',' || each == '.') each = each == ',' ? '.' : ',';
  const std::string number = with_point(swapped);
  return number != swapped && is_decimal(number) ? number : std::string(text);
}

std::string plain_number(std::string_view text, NumberNotation notation) {
  if (notation == NumberNotation::plain) return std::string(text);
  return notation == NumberNotation::decimal_comma ? with_point(text)
                                                   : without_thousands_commas(text);
}

std::string comma_advice(std::string_view text) {
  std::string advice;
  const auto offer = [&](const char* option, const std::string& number) {
    if (number == text || !is_decimal(number)) return;
    advice.append(advice.empty() ? "give " : ", or ").append(option);
    advice.append(" if ").append(text).append(" means ").append(number);
  };
  offer("--thousands-comma", without_thousands_commas(text));
  // To a reader who writes decimal commas, 1.200 would look like thousands.
  std::string number = with_point(text);
  if (!advice.empty() && number != text) {
    while (number.ends_with('0')) number.pop_back();
    if (number.ends_with('.')) number.pop_back();
  }
  offer("--decimal-comma", number);
  return advice;
}

}  // namespace tools
