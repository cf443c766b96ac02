// csv_options.hpp: the options that `sql import` and `table import` share.
#pragma once

#include <string>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace tools {

// Who wrote the file decides what `\N`, `'=1+1` and `X'00'` mean.
enum class CsvWriter {
  unknown,  // they are refused
  exact,    // --exact: they are text
  raftcs,   // --raftcs-csv: they mean what `-o csv` means
};

enum class NumberNotation { plain, decimal_comma, thousands_comma };

struct CsvOptions {
  std::string encoding{};   // empty: UTF-8
  std::string separator{};  // empty: detected
  CsvWriter writer = CsvWriter::unknown;
  NumberNotation notation = NumberNotation::plain;
  bool trims = false;
  bool fills_defaults = false;
  bool has_header = true;
  bool keeps_empty_rows = false;
  std::string file_name{};  // the ending .tsv announces tabs
};

// All options but --encoding need `needed`, unless that is null.
void add_csv_options(CLI::App& command, CsvOptions& options, CLI::Option* needed);

}  // namespace tools
