// json_values.cpp: see json_values.hpp.
#include "raftcs-gateway/json_values.hpp"

#include <utility>

#include "common/payload.hpp"
#include "common/text.hpp"

namespace gateway {

namespace {

constexpr size_t kJsonDepthMax = 32;

// Looks at a document before it is made: what it cannot have whole, and how deep it goes.
class Inspector : public nlohmann::json_sax<Json> {
 public:
  std::string take_complaint() { return std::move(complaint_); }

  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t number) override {
    return std::in_range<int64_t>(number) || too_long(std::to_string(number));
  }
  bool number_float(number_float_t, const string_t& digits) override {
    return digits.find_first_of(".eE") != string_t::npos || too_long(digits);
  }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool start_object(size_t) override { return deeper(); }
  bool key(string_t&) override { return true; }
  bool end_object() override { return higher(); }
  bool start_array(size_t) override { return deeper(); }
  bool end_array() override { return higher(); }
  bool parse_error(size_t position, const std::string&, const Json::exception&) override {
    return complain("the body is not valid JSON: see byte " + std::to_string(position));
  }

 private:
  bool complain(std::string sentence) {
    complaint_ = std::move(sentence);
    return false;
  }
  bool too_long(const std::string& digits) {
    return complain("the number " + digits.substr(0, 40) +
                    " does not fit into 64 bits: send it as a string");
  }
  bool deeper() { return ++depth_ <= kJsonDepthMax || complain("the body is nested too deeply"); }
  bool higher() {
    --depth_;
    return true;
  }

  std::string complaint_;
  size_t depth_ = 0;
};

}  // namespace

std::string text_of(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

void put_bytes(Json& json, const std::string& name, std::string_view bytes) {
  if (tools::is_utf8(bytes)) {
    json[name] = bytes;
    return;
  }
  json[name] = tools::to_base64(bytes);
  json[name + "_encoding"] = "base64";
}

std::variant<Json, std::string> parse_json(std::string_view text) {
  Inspector inspector;
  if (!Json::sax_parse(text, &inspector)) return inspector.take_complaint();
  return Json::parse(text);
}

}  // namespace gateway
