// packing.hpp: MessagePack for the sql service, with distinct string and binary types, floats and
// maps (README.md). Invalid input throws Malformed.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "../common/msgpack_codec.hpp"

namespace sql {

// The command cannot be parsed. what() says why.
class Malformed : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

using plugin_msgpack::Item;
using plugin_msgpack::Kind;
using plugin_msgpack::Packer;

class Unpacker : plugin_msgpack::Cursor<Unpacker> {
 public:
  explicit Unpacker(std::string_view bytes) : Cursor(bytes) {}

  Item next() {
    const Item item = read_item();
    // Each element has a byte at least, so a count above that is no reason to reserve memory.
    if (item.count > left()) on_fault(Fault::truncated);
    return item;
  }
  // The next value must be of this kind. `what` names it in the error message.
  Item next(Kind kind, const char* what) {
    const Item item = next();
    if (item.kind != kind) throw Malformed(std::string(what) + " is expected here");
    return item;
  }
  // Skips the next value, including its elements.
  void skip() {
    for (uint64_t due = 1; due > 0; --due) {
      const Item item = next();
      if (item.kind == Kind::array) due += item.count;
      if (item.kind == Kind::map) due += 2 * uint64_t{item.count};
    }
  }
  bool at_end() const { return at_ == end_; }
  std::string_view rest() const { return {at_, left()}; }

 private:
  friend Cursor;
  using Fault = plugin_msgpack::Fault;

  // A separate function, so that its callers are small enough to be inlined.
  [[noreturn, gnu::noinline]] static void on_fault(Fault fault) {
    if (fault == Fault::truncated) throw Malformed("it ends too early");
    if (fault == Fault::unknown_type)
      throw Malformed("a value is of a type that SQLite does not have");
    throw Malformed("an integer has more than 64 bits with its sign");
  }
};

}  // namespace sql
