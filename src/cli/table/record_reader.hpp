// record_reader.hpp: reads each format of `raftcs table import` as the records of an export.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/csv/text_window.hpp"
#include "cli/table/table_client.hpp"
#include "cli/table/table_transfer.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

class RecordReader {
 public:
  virtual ~RecordReader() = default;

  virtual void rewind() = 0;  // call it before each pass
  // Moves to the next record, without converting it. Returns false at the end. Throws Failure.
  virtual bool next() = 0;
  virtual size_t line() const = 0;
  virtual std::string digest_text() const = 0;  // identifies the record
  // Returns {"key": ..., "row": ...} for a flat row. Throws BadJson or WrongArguments.
  virtual Json record(ValueInput& input) = 0;
  virtual std::vector<std::string> notes() const { return {}; }  // about the whole file
};

// Detects the format. The reader refers to the arguments.
std::unique_ptr<RecordReader> open_records(const TextSource& text, const TableTransfer& transfer,
                                           const TableListing& listing);

}  // namespace tools
