// packing.hpp: MessagePack as the sql service reads it (plugins/sql/README.md).
//
// The put_ functions must keep their exact output, which is not always the shortest form: clusters
// store digests of it, for interrupted imports and for commands with an idempotency key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace tools {

void put_nil(std::string& out);
void put_integer(std::string& out, int64_t number);
void put_real(std::string& out, double number);
void put_text(std::string& out, std::string_view text);
void put_blob(std::string& out, std::string_view bytes);
void put_array(std::string& out, size_t count);
void put_map(std::string& out, size_t count);

// The head of an array or map, in its shortest form.
void append_count(std::string& out, bool is_map, size_t count);

// Iterates over the scalars after a put_array() without copying them.
class Unpacked {
 public:
  explicit Unpacked(std::string_view array);
  bool next();
  std::string_view value() const { return value_; }  // packed
  std::string_view bytes() const { return bytes_; }  // the contents of a string or blob
  bool is_text() const { return is_text_; }

 private:
  std::string_view left_, value_, bytes_;
  bool is_text_ = false;
};

}  // namespace tools
