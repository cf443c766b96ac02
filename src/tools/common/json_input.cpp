// json_input.cpp: see json_input.hpp.
#include "tools/common/json_input.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace tools {

namespace {

using Json = nlohmann::ordered_json;

class JsonReader : public nlohmann::json_sax<Json> {
 public:
  JsonReader(size_t depth_max, RepeatedKeys repeats)
      : depth_max_(depth_max), repeats_(repeats), open_(1) {}
  Json take() { return std::move(open_.front().items.front()); }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add(value); }
  bool number_unsigned(number_unsigned_t value) override { return add(value); }
  bool number_float(number_float_t /*value*/, const string_t& literal) override {
    return add(Json::binary(std::vector<uint8_t>(literal.begin(), literal.end())));
  }
  bool string(string_t& value) override { return add(std::move(value)); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_array(size_t /*size*/) override { return open(); }
  bool end_array() override { return add(close().items); }
  bool start_object(size_t /*size*/) override { return open(); }
  bool key(string_t& name) override {
    Container& object = open_.back();
    const auto [entry, is_new] = object.positions.try_emplace(std::move(name), object.items.size());
    if (!is_new && repeats_ == RepeatedKeys::refuse)
      throw BadJson("has two values for the key " + Json(entry->first).dump(-1, ' ', true) +
                    "; remove one");
    object.next = entry->second;
    return true;
  }
  bool end_object() override {
    Container object = close();
    std::vector<std::pair<std::string, Json>> entries(object.items.size());
    for (const auto& [name, at] : object.positions)
      entries[at] = {name, std::move(object.items[at])};
    return add(Json::object_t(std::make_move_iterator(entries.begin()),
                              std::make_move_iterator(entries.end())));
  }
  bool parse_error(size_t position, const std::string& /*token*/,
                   const Json::exception& /*error*/) override {
    throw BadJson("is not valid JSON: see byte " + std::to_string(position));
  }

 private:
  struct Container {
    Json::array_t items;
    std::map<std::string, size_t> positions;  // a tree, because a sender can choose equal hashes
    size_t next = 0;                          // the position of the next value
  };

  bool add(Json value) {
    Container& container = open_.back();
    if (container.next == container.items.size()) container.items.emplace_back();
    container.items[container.next++] = std::move(value);
    return true;
  }
  bool open() {
    if (open_.size() > depth_max_) throw BadJson("is nested too deeply");
    open_.emplace_back();
    return true;
  }
  Container close() {
    Container container = std::move(open_.back());
    open_.pop_back();
    return container;
  }

  const size_t depth_max_;
  const RepeatedKeys repeats_;
  std::vector<Container> open_;  // the result, then each unfinished array or object
};

std::string literal_of(const Json& number) {
  return {number.get_binary().begin(), number.get_binary().end()};
}

// The digits of the literal's absolute value, without leading zeros, if exact_integer accepts it.
std::optional<std::string> whole_digits(const std::string& literal) {
  const size_t exponent_at = std::min(literal.find_first_of("eE"), literal.size());
  const bool has_exponent = exponent_at < literal.size();
  std::string digits = literal.substr(0, exponent_at);
  const size_t point_at = std::min(digits.find('.'), digits.size());
  digits.erase(point_at, 1);
  const size_t first = digits.find_first_not_of("-0");
  if (first == std::string::npos) return "0";
  digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first);
  // In floating point, because the exponent can have any size.
  const double length = static_cast<double>(point_at) - static_cast<double>(first) +
                        (has_exponent ? std::strtod(&literal[exponent_at + 1], nullptr) : 0);
  if (length < static_cast<double>(digits.size()) || length > (has_exponent ? 16 : 20))
    return std::nullopt;
  digits.resize(static_cast<size_t>(length), '0');
  return digits;
}

template <class Integer>
std::optional<Json> integer_of_text(const std::string& text) {
  Integer number = 0;
  const auto error = std::from_chars(text.data(), text.data() + text.size(), number).ec;
  return error == std::errc() ? std::make_optional<Json>(number) : std::nullopt;
}

BadJson too_many_digits(const std::string& literal) {
  return BadJson("has the number " + literal.substr(0, 40) +
                 ", which does not fit into 64 bits: send it as a string");
}

// A float holds an integer if at most 53 bits remain without its trailing zeros.
bool fits_float(const Json& integer) {
  const auto bits = integer.get<uint64_t>();
  const uint64_t magnitude = integer.is_number_unsigned() ? bits : 0 - bits;
  return std::countl_zero(magnitude) + std::countr_zero(magnitude) >= 64 - 53;
}

void settle_numbers(Json& value, IntegerRange range) {
  if (value.is_structured()) {
    for (Json& item : value) settle_numbers(item, range);
  } else if (value.is_binary()) {
    if (const std::string literal = literal_of(value);
        literal.find_first_of(".eE") == std::string::npos)
      throw too_many_digits(literal);
    const auto integer = exact_integer(value);
    value = integer && !fits_float(*integer) ? *integer : Json(nearest_float(value).value_or(0));
  }
  if (range == IntegerRange::int64 && value.is_number_unsigned() &&
      !std::in_range<int64_t>(value.get<uint64_t>()))
    throw too_many_digits(value.dump());
}

void append_written(std::string& out, const Json& value) {
  if (value.is_binary()) {
    out += literal_of(value);
  } else if (value.is_structured()) {
    out += value.is_object() ? '{' : '[';
    for (auto item = value.begin(); item != value.end(); ++item) {
      if (item != value.begin()) out += ',';
      if (value.is_object()) out.append(Json(item.key()).dump()).append(":");
      append_written(out, *item);
    }
    out += value.is_object() ? '}' : ']';
  } else {  // the parser gives a signed integer only after a minus
    out += value.type() == Json::value_t::number_integer && value == 0 ? "-0" : value.dump();
  }
}

}  // namespace

std::string written_json(const Json& value) {
  std::string text;
  append_written(text, value);
  return text;
}

Json read_json(std::string_view text, size_t depth_max, RepeatedKeys repeats) {
  JsonReader reader(depth_max, repeats);
  Json::sax_parse(text, &reader);
  return reader.take();
}

std::optional<Json> exact_integer(const Json& value) {
  if (value.is_number_integer()) return std::make_optional(value);
  if (!value.is_binary()) return std::nullopt;
  const std::string literal = literal_of(value);
  const auto digits = whole_digits(literal);
  if (!digits) return std::nullopt;
  return literal.starts_with('-') ? integer_of_text<int64_t>(std::string("-").append(*digits))
                                  : integer_of_text<uint64_t>(*digits);
}

std::optional<double> nearest_float(const Json& value) {
  if (value.is_binary()) return std::strtod(literal_of(value).c_str(), nullptr);
  return value.is_number() ? std::make_optional(value.get<double>()) : std::nullopt;
}

bool is_rounded_by_float(const Json& value) {
  if (value.is_number_integer() ? fits_float(value) : !value.is_binary()) return false;
  const std::string literal = written_json(value);
  if (literal.find_first_of(".eE") != std::string::npos) return false;
  const double real = nearest_float(value).value_or(0);
  char text[320];
  char* end = std::to_chars(text, std::end(text), real, std::chars_format::fixed, 0).ptr;
  if (literal == std::string_view(text, end)) return false;
  end = std::to_chars(text, std::end(text), real, std::chars_format::scientific).ptr;
  std::string shortest(text, std::find(text, end, 'e'));
  std::erase(shortest, '.');
  return literal.substr(0, literal.find_last_not_of('0') + 1) != shortest;
}

Json read_untyped_json(std::string_view text, IntegerRange range) {
  Json value = read_json(text);
  settle_numbers(value, range);
  return value;
}

}  // namespace tools
