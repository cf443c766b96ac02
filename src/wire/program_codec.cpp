// program_codec.cpp: see program_messages.hpp.
//
// An undecodable message from a program halts its service on every node. So each value is accepted
// in every form that languages produce: some have no integers, some no unsigned ones, some one type
// for strings and bytes.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <type_traits>
#include <utility>

#include "wire/msgpack_in.hpp"
#include "wire/msgpack_out.hpp"
#include "wire/program_messages.hpp"

namespace raftcs::wire {
namespace {

constexpr size_t kBytesOfSmall = 64;

// How many fields a message has, and about how many bytes they take.
struct ProgramFieldCount {
  uint32_t count = 0;
  size_t bytes = kBytesOfSmall;
  void text(const char*, std::string_view v) { add(v.size()); }
  void data(const char*, std::string_view v) { add(v.size()); }
  template <class N>
  void number(const char*, N) {
    add(0);
  }
  void timer(const char*, int64_t) { add(0); }
  void hash(const char*, uint64_t) { add(0); }
  template <class V>
  void list(const char*, const std::vector<V>& all) {
    add(0);
    ProgramFieldCount inner;
    for (const V& v : all) V::fields(v, inner);
    bytes += inner.bytes;
  }
  void payloads(const char*, const std::vector<std::string_view>& all) {
    add(0);
    for (const std::string_view v : all) bytes += v.size() + sizeof(uint64_t);
  }
  void texts(const char*, const Texts&) { add(kBytesOfSmall); }
  void add(size_t size) {
    ++count;
    bytes += size + sizeof(uint64_t) + 1;
  }
};

class ProgramWriter {
 public:
  explicit ProgramWriter(OutBuffer& buffer) : out_(buffer) {}
  template <class V>
  void array(const V& v, const char* name) {
    ProgramFieldCount fields;
    V::fields(v, fields);
    out_.pack_array(fields.count + (name == nullptr ? 0 : 1));
    if (name != nullptr) pack_text(out_, name);
    V::fields(v, *this);
  }
  void text(const char*, std::string_view v) { pack_text(out_, v); }
  void data(const char*, std::string_view v) { pack_blob(out_, v.data(), v.size()); }
  template <class N>
  void number(const char*, N v) {
    if constexpr (std::is_signed_v<N>)
      out_.pack_int64(v);
    else
      out_.pack_uint64(v);
  }
  void timer(const char* what, int64_t v) { number(what, v); }
  void hash(const char* what, uint64_t v) { number(what, v); }
  template <class V>
  void list(const char*, const std::vector<V>& all) {
    out_.pack_array(static_cast<uint32_t>(all.size()));
    for (const V& v : all) array(v, nullptr);
  }
  void payloads(const char* what, const std::vector<std::string_view>& all) {
    out_.pack_array(static_cast<uint32_t>(all.size()));
    for (const std::string_view v : all) data(what, v);
  }
  void texts(const char* what, const Texts& all) {
    out_.pack_map(static_cast<uint32_t>(all.size()));
    for (const auto& [name, value] : all) {
      text(what, name);
      text(what, value);
    }
  }

 private:
  Packer out_;
};

// A 64-bit integer, decoded from any numeric encoding.
struct Whole {
  uint64_t bits = 0;
  bool is_negative = false;
};

class ProgramReader {
 public:
  explicit ProgramReader(MsgpackIn& in) : in_(in) {}
  // Reads the `count` remaining fields of an array, and skips those that are not known.
  template <class V>
  void fields_of(V& v, uint32_t count) {
    const uint32_t before = std::exchange(left_, count);
    V::fields(v, *this);
    for (; left_ > 0 && !in_.failed(); --left_) in_.skip("a later field");
    left_ = before;
  }
  void text(const char* what, std::string_view& v) { data(what, v); }
  void data(const char* what, std::string_view& v) {
    if (!take() || in_.take_nil()) return;
    v = in_.next_is_str() ? in_.read_str(what, UINT32_MAX) : in_.read_bin_view(what, UINT32_MAX);
  }
  template <class N>
  void number(const char* what, N& v) {
    if (!take()) return;
    const Whole n = whole(what);
    const bool fits =
        n.is_negative ? std::in_range<N>(static_cast<int64_t>(n.bits)) : std::in_range<N>(n.bits);
    if (!fits) return in_.fail(what, "is out of range");
    v = static_cast<N>(n.bits);
  }
  // Rounds up to whole nanoseconds. A time beyond the clock's range means never.
  void timer(const char* what, int64_t& v) {
    if (!take() || in_.take_nil()) return;
    const Whole at =
        in_.next_is_float()
            ? whole_of(what, std::max(std::min(std::ceil(in_.read_float(what)), 0x1p63), -0x1p63))
            : whole(what);
    v = at.is_negative ? static_cast<int64_t>(at.bits)
                       : static_cast<int64_t>(std::min<uint64_t>(at.bits, INT64_MAX));
  }
  void hash(const char* what, uint64_t& v) {
    if (take()) v = whole(what).bits;
  }
  template <class V>
  void list(const char* what, std::vector<V>& all) {
    if (!take() || in_.take_nil()) return;
    for (uint32_t n = in_.read_array(what); n > 0 && !in_.failed(); --n)
      fields_of(all.emplace_back(), in_.read_array(what));
  }
  void payloads(const char* what, std::vector<std::string_view>& all) {
    if (!take()) return;
    for (uint32_t n = in_.read_array(what); n > 0 && !in_.failed(); --n)
      all.push_back(in_.read_bin_view(what, UINT32_MAX));
  }
  void texts(const char* what, Texts& all) {
    if (!take()) return;
    for (uint32_t n = in_.read_map(what); n > 0 && !in_.failed(); --n) {
      const std::string_view name = in_.read_str(what, UINT32_MAX);
      all.emplace_back(name, in_.read_str(what, UINT32_MAX));
    }
  }

 private:
  bool take() { return left_ > 0 && left_-- > 0; }
  Whole whole(const char* what) {
    if (in_.next_is_float()) return whole_of(what, in_.read_float(what));
    if (!in_.next_is_signed()) return {in_.read_uint(what, UINT64_MAX), false};
    const int64_t v = in_.read_int(what, INT64_MIN, INT64_MAX);
    return {static_cast<uint64_t>(v), v < 0};
  }
  Whole whole_of(const char* what, double v) {
    if (v != std::trunc(v) || v < -0x1p63 || v >= 0x1p64) {
      in_.fail(what, "is a float that is not a whole number of 64 bits");
      return {};
    }
    if (v < 0) return {static_cast<uint64_t>(static_cast<int64_t>(v)), true};
    return {static_cast<uint64_t>(v), false};
  }

  MsgpackIn& in_;
  uint32_t left_ = 0;
};

template <size_t I = 0>
std::optional<ProgramMessage> message_named(std::string_view name) {
  if constexpr (I < std::variant_size_v<ProgramMessage>) {
    using Message = std::variant_alternative_t<I, ProgramMessage>;
    return name == Message::kName ? ProgramMessage(Message{}) : message_named<I + 1>(name);
  } else {
    return std::nullopt;
  }
}

}  // namespace

Bytes encode_program(const ProgramMessage& message) {
  return std::visit(
      [](const auto& m) {
        ProgramFieldCount size;
        m.fields(m, size);
        OutBuffer buffer;
        buffer.start(size.bytes, 0);
        ProgramWriter(buffer).array(m, m.kName);
        return buffer.take(0);
      },
      message);
}

Result<ProgramMessage> decode_program(const Bytes& frame) {
  MsgpackIn in(frame);
  const uint32_t count = in.read_array("message");
  if (count == 0) in.fail("message", "is empty");
  const std::string_view name = in.read_str("name", UINT32_MAX);
  if (in.failed()) return Status(RAFTCS_ERR_MALFORMED, in.error_text());
  std::optional<ProgramMessage> message = message_named(name);
  if (!message)
    return Status(RAFTCS_ERR_MALFORMED,
                  "there is no message '" + std::string(name.substr(0, kBytesOfSmall)) + "'");
  std::visit([&](auto& m) { ProgramReader(in).fields_of(m, count - 1); }, *message);
  if (!in.failed() && !in.at_end()) in.fail("message", "has bytes after its end");
  if (in.failed()) return Status(RAFTCS_ERR_MALFORMED, std::string(name) + ": " + in.error_text());
  return std::move(*message);
}

}  // namespace raftcs::wire
