// pickle.cpp: see pickle.hpp. Python's module pickletools documents the opcodes.
#include "tables/types/pickle.hpp"

#include <array>
#include <cstdint>

#include "base/check.hpp"
#include "tables/types/packing.hpp"

namespace raftcs::tables {
namespace {

class Pickler {
 public:
  Pickler(std::string_view values, std::string* out) : in_(values), out_(*out) {}

  void write_all() {
    write(kProto, 3, 1);
    begin(kEmptyList);
    while (!in_.failed() && !in_->at_end()) write_value();
    RCS_CHECK(!in_.failed());
    out_ += kAppends;
    out_ += kStop;
  }

 private:
  static constexpr char kProto = '\x80', kStop = '.', kMark = '(';
  static constexpr char kNone = 'N', kNewTrue = '\x88', kNewFalse = '\x89';
  static constexpr char kBinInt = 'J', kLong1 = '\x8a', kBinFloat = 'G';
  static constexpr char kBinUnicode = 'X', kBinBytes = 'B';
  static constexpr char kEmptyList = ']', kAppends = 'e', kEmptyDict = '}', kSetItems = 'u';

  void write_value() {
    if (in_.next_is_integer()) {
      write_integer();
    } else if (in_->next_is_str()) {
      write_string(kBinUnicode);
    } else if (in_.next_is_array()) {
      write_container(kEmptyList, in_.array(), kAppends);
    } else if (in_.next_is_map()) {
      write_container(kEmptyDict, uint64_t{2} * in_.map(), kSetItems);
    } else if (in_->next_is_float()) {
      out_ += kBinFloat;
      out_ += in_.value().substr(1);  // both formats have 64 bits, big-endian
    } else if (in_->take_nil()) {
      out_ += kNone;
    } else if (in_.rest().starts_with('\xc2') || in_.rest().starts_with('\xc3')) {
      out_ += in_->read_bool("") ? kNewTrue : kNewFalse;
    } else {
      write_string(kBinBytes);
    }
  }

  void write_integer() {
    const bool is_negative = in_->next_is_signed();
    const uint64_t bits = is_negative ? static_cast<uint64_t>(in_->read_int("", INT64_MIN, -1))
                                      : in_->read_uint("", UINT64_MAX);
    if ((is_negative ? ~bits : bits) <= INT32_MAX) {
      write(kBinInt, bits, 4);
      return;
    }
    out_ += kLong1;
    write(9, bits, 8);  // the ninth byte has the sign
    out_ += is_negative ? '\xff' : '\0';
  }

  void write_string(char opcode) {
    const std::string_view text = in_.text();
    write(opcode, text.size(), 4);
    out_ += text;
  }

  void write_container(char empty, uint64_t count, char fill) {
    begin(empty);
    for (; count > 0; --count) write_value();
    out_ += fill;
  }

  void begin(char empty) {
    out_ += empty;
    out_ += kMark;
  }

  // The number is little-endian.
  void write(char head, uint64_t number, size_t bytes) {
    std::array<char, 9> all{head};
    for (size_t i = 0; i < bytes; ++i) all[1 + i] = static_cast<char>(number >> (8 * i));
    out_.append(all.data(), 1 + bytes);
  }

  In in_;
  std::string& out_;
};

}  // namespace

void append_pickle(std::string_view values, std::string* out) { Pickler(values, out).write_all(); }

}  // namespace raftcs::tables
