// calls.cpp: see calls.hpp.
#include "calls.hpp"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <random>

#include "scratch_directory.hpp"
#include "tools/common/methods.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/payload.hpp"

namespace plugin_check {
namespace {

// Draws from small pools, so that calls meet the same keys.
class ValueGenerator {
  using Json = nlohmann::ordered_json;
  using Kind = tools::ValueType::Kind;

 public:
  explicit ValueGenerator(uint64_t seed) : bits_(seed) {}

  Json fields(const std::vector<tools::ValueType>& types) {
    Json all = Json::object();
    for (const tools::ValueType& type : types) all[type.name] = value(type);
    return all;
  }

 private:
  bool one_in(uint64_t n) { return bits_() % n == 0; }
  Json one_of(std::initializer_list<Json> values) {
    return values.begin()[bits_() % values.size()];
  }

  Json integer(const tools::ValueType& type) {
    if (one_in(20)) return one_of({type.min, type.max, std::max<int64_t>(type.min, -1)});
    return std::min<uint64_t>(bits_() % (one_in(4) ? 60'000 : 8), type.max);
  }

  Json collection(const tools::ValueType& type) {
    Json all = type.kind == Kind::list ? Json::array() : Json::object();
    for (uint64_t n = bits_() % 4; n > 0; --n) {
      const Json item = value(type.parts[0]);
      if (type.kind == Kind::list)
        all.push_back(item);
      else
        all[item.is_string() ? item.get<std::string>() : item.dump()] = value(type.parts[1]);
    }
    return all;
  }

  Json formatted(const tools::ValueType& type) {
    const std::string digit = std::to_string(1 + bits_() % 4);
    if (type.format == "timestamp") return "2026-01-31T08:30:0" + digit + "Z";
    if (type.format == "date") return "2026-01-0" + digit;
    if (type.format == "uuid") return "0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b7" + digit;
    if (type.format == "decimal") return digit + ".50";
    if (type.format == "json") return Json::object({{"a", digit}});
    if (type.format == "enum") return type.choices[bits_() % type.choices.size()];
    if (type.format == "bytes") return std::string(type.max, digit[0]);
    Json elements = Json::array();
    for (const tools::ValueType& part : type.parts) elements.push_back(value(part));
    return elements;
  }

  Json value(const tools::ValueType& type) {
    const bool takes_any = type.format.empty() || type.format == "set" ||
                           type.format == "duration" || type.format == "float32";
    if (!takes_any) return formatted(type);
    switch (type.kind) {
      case Kind::boolean:
        return one_in(2);
      case Kind::integer:
        return integer(type);
      case Kind::real:
        return one_of({0.0, 0.1, 1.0, -2.5, 1e9});
      case Kind::string:
        if (one_in(4)) return std::to_string(bits_() % 100);
        return one_of({"a", "b", "c", "d", "", "two words", "\xc3\xa9"});
      case Kind::bytes:
        return Json::object({{"base64", one_of({"", "YQ==", "Yg==", "AP8="})}});
      case Kind::list:
      case Kind::map:
        return collection(type);
      case Kind::optional:
        return one_in(4) ? Json() : value(type.parts[0]);
      case Kind::record:
        return fields(type.parts);
      case Kind::nil:
        break;
    }
    return nullptr;
  }

  std::mt19937_64 bits_;
};

}  // namespace

std::vector<std::string> generate_calls(const raftcs_sm_type_t* type, const Options& options,
                                        const OnCall& on_call) {
  constexpr int kCallsPerCommand = 200, kCallsPerQuery = 50;
  const ScratchDirectory scratch(*type);
  Instance instance(type, options.capabilities, type->apply_version_max, on_call, Machine::here,
                    nullptr, scratch.path());
  std::string result;
  if (instance.create() != RAFTCS_OK ||
      instance.query(std::string(tools::kDescribeQuery), 0, &result) != RAFTCS_OK)
    return {};
  const auto description = tools::parse_description(0, result);
  if (!description) return {};
  ValueGenerator generator(options.seed);
  std::vector<std::string> calls;
  for (const tools::ServiceMethod& method : description->methods)
    for (int n = method.is_query ? kCallsPerQuery : kCallsPerCommand; n > 0; --n)
      calls.push_back(tools::encode_call(method, generator.fields(method.arguments)));
  return calls;
}

std::string generate_call(const tools::ServiceMethod& method, uint64_t seed) {
  return tools::encode_call(method, ValueGenerator(seed).fields(method.arguments));
}

std::string refusing_method(const std::string& call, int32_t code) {
  constexpr int32_t kOwnCodeMax = 999'999;
  if (code > kOwnCodeMax) return "";
  const auto items = tools::json_of_msgpack(call);
  const bool has_name = items && items->is_array() && !items->empty() && items->at(0).is_string();
  return has_name ? tools::terminal_text(items->at(0).get<std::string>()) : "";
}

}  // namespace plugin_check
