// sqlite_salvage.hpp: copies the readable rows of a database with corrupt pages into a new one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tools {

struct ByteRange {
  uint64_t begin = 0;
  uint64_t end = 0;
};

struct SalvagedTable {
  std::string name;
  uint64_t rows = 0;
  bool is_complete = true;
};

struct Salvaged {
  std::vector<SalvagedTable> tables;
  std::vector<std::string> warnings;  // about parts of the schema that were left out
};

// `corrupt` is sorted, and no byte in it is ever used. `to` is an empty file. Throws Failure.
Salvaged salvage_sqlite(const std::string& from, const std::vector<ByteRange>& corrupt,
                        const std::string& to);

}  // namespace tools
