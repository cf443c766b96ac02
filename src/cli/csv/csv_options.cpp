// csv_options.cpp: see csv_options.hpp.
#include "cli/csv/csv_options.hpp"

#include <CLI/CLI.hpp>

namespace tools {

void add_csv_options(CLI::App& command, CsvOptions& options, CLI::Option* needed) {
  const auto add_flag = [&](const char* name, auto& field, auto value, const char* about) {
    CLI::Option* flag = command.add_flag_callback(name, [&field, value] { field = value; }, about);
    return needed == nullptr ? flag : flag->needs(needed);
  };
  command.add_option("--encoding", options.encoding, "such as utf-16; default: UTF-8")
      ->type_name("NAME");
  CLI::Option* separator =
      command.add_option("--separator", options.separator, "separator of CSV; default: detected")
          ->type_name("CHARACTER");
  if (needed != nullptr) separator->needs(needed);
  add_flag("--exact", options.writer, CsvWriter::exact,
           "text has no escapes: keep \\N and '=1+1 as written");
  add_flag("--trim", options.trims, true, "remove the blanks around unquoted text in CSV");
  add_flag("--empty-as-default", options.fills_defaults, true,
           "an empty cell gets the default, if a value other than text is required");
  add_flag("--decimal-comma", options.notation, NumberNotation::decimal_comma,
           "1.234,5 is a number in CSV");
  add_flag("--thousands-comma", options.notation, NumberNotation::thousands_comma,
           "1,234.5 is a number in CSV")
      ->excludes("--decimal-comma");
  add_flag("--raftcs-csv", options.writer, CsvWriter::raftcs,
           "read the output of 'raftcs sql -o csv' back unchanged")
      ->excludes("--exact", "--decimal-comma", "--thousands-comma");
}

}  // namespace tools
