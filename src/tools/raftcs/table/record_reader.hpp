// record_reader.hpp: reads each format of `raftcs table import` as the records of an export.
#pragma once

#include <memory>
#include <string>

#include "common/value_input.hpp"
#include "raftcs/csv/text_encoding.hpp"
#include "raftcs/table/table_client.hpp"
#include "raftcs/table/table_transfer.hpp"

namespace tools {

class RecordReader {
 public:
  virtual ~RecordReader() = default;

  // Moves to the next record, without converting it. Returns false at the end. Throws Failure.
  virtual bool next() = 0;
  virtual size_t line() const = 0;
  virtual std::string digest_text() const = 0;  // identifies the record
  // Returns {"key": ..., "row": ...} for a flat row. Throws BadJson or WrongArguments.
  virtual Json record(ValueInput& input) = 0;
  // The cells of the key as the file has them. It is empty for JSON. Call it after record().
  virtual std::string written_key() const { return {}; }
};

// Detects the format. The reader refers to the first three arguments. `notes` may be null.
std::unique_ptr<RecordReader> open_records(const EncodedText& text, const TableTransfer& transfer,
                                           const TableListing& listing, CsvNotes* notes);

}  // namespace tools
