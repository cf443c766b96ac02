// import_rows.hpp: the rows of an import, as a cursor that keeps the batches in flight in memory.
#pragma once

#include <deque>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include "cli/table/import_file.hpp"
#include "cli/table/record_reader.hpp"

namespace tools {

// Every pass returns the same rows, or throws ImportFileChanged. A wrong row throws
// Failure(kUsage), which names its line.
class ImportRows {
 public:
  struct Row {
    size_t line = 0;
    std::string packed{};  // [table, key, row] as MessagePack
  };

  // Reads through the file for the size and the digest. Call rewind() before each pass.
  ImportRows(const TableTransfer& transfer, TableListing listing);
  ImportRows(const ImportRows&) = delete;
  ImportRows& operator=(const ImportRows&) = delete;

  size_t size() const { return size_; }
  // Clusters store it for interrupted imports, so it must stay the same in later releases.
  uint64_t digest() const { return digest_; }
  std::vector<std::string> notes() const { return reader_->notes(); }      // about the whole file
  std::vector<std::string> warnings() const { return input_.warnings(); }  // about values so far

  // Of the flat rows so far: the highest integer in a key that ctx.index could reach, or 0.
  uint64_t highest_key_integer() const { return highest_key_integer_; }

  void rewind();
  size_t position() const { return position_; }
  void advance(size_t count);
  // Both require position() + ahead < size().
  const Row& at(size_t ahead);
  const std::string& packed(size_t ahead) { return at(ahead).packed; }
  std::string place(size_t ahead) const;  // such as "line 7"

 private:
  void add_to_digest(std::string_view text);
  void add_options_to_digest();
  Row read_row();
  Row pack(Json record);
  void note_key_integers(const ValueType& type, const Json& key);

  const TableTransfer& transfer_;
  const TableListing listing_;
  ValueInput input_;
  ImportFile file_;
  const TextSource text_;
  size_t size_ = 0;
  uint64_t digest_ = 0xcbf29ce484222325;  // FNV-1a
  const uint64_t index_limit_;
  uint64_t highest_key_integer_ = 0;

  std::unique_ptr<RecordReader> reader_;
  size_t position_ = 0;
  std::deque<Row> ahead_;       // the rows that have been read, from the position on
  std::exception_ptr failure_;  // of the row after those; every attempt to read it throws this
};

}  // namespace tools
