// table_support.hpp: sample declarations and values for the fuzz targets of table services.
#pragma once

#include "tables/schema/schema.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tests/interface/fuzz/fuzz.hpp"

namespace raftcs::fuzz {

struct TypedSample {
  std::string type;
  std::string value;
};

inline std::string packed_text(std::string_view text) {
  std::string packed;
  tables::Out(&packed).text(text);
  return packed;
}

// A value of each kind and format.
inline std::vector<TypedSample> typed_samples() {
  return {{"nil", "\xc0"},
          {"bool", "\xc3"},
          {"int", "\xd1\xfe\x01"},
          {"uint64", "\xcf\xff\xff\xff\xff\xff\xff\xff\xff"},
          {"float", "\xca\x3f\xc1\x01\x01"},
          {"float32", "\xcb\x3f\xb9\x99\x99\x99\x99\x99\x9a"},
          {"str", packed_text(raw("a\0\xc3\xa9"))},
          {"bytes", raw("\xc4\x03\0\xff\0")},
          {"bytes[2]", "\xc4\x02xy"},
          {"timestamp", packed_text("2026-01-31T09:30:00.25+01:00")},
          {"date", packed_text("2024-02-29")},
          {"duration", "\xd0\x85"},
          {"uuid", packed_text("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71")},
          {"decimal", packed_text("-12.50")},
          {"json", packed_text(R"({"a": [1.5e3, null, "\u00e9"]})")},
          {R"(enum["x", "y\n"])", "\xa1x"},
          {"enum[1, -2]", "\xfe"},
          {"set[decimal]", "\x92\x02" + packed_text("1.0")},
          {"(str, int8, decimal)", "\x93\xa1x\x01\x02"},
          {"map[int, optional[{x: int}]]", "\x82\x01\xc0\x02\x81\xa1x\x03"},
          {"list[{x was y: int, z: ({w: bool = true}, int) = #928001}]", "\x91\x81\xa1y\x01"}};
}

// The input up to the next `separator`, which is dropped.
inline std::string_view take_until(char separator, std::string_view* input) {
  const std::string_view part = input->substr(0, input->find(separator));
  input->remove_prefix(std::min(input->size(), part.size() + 1));
  return part;
}

inline bool is_one_value(std::string_view packed) {
  tables::In in(packed);
  in.value();
  return in->at_end();
}

}  // namespace raftcs::fuzz
