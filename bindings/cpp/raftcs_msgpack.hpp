// raftcs_msgpack.hpp: the commands and answers of services that speak MessagePack, such as kv and
// queue, as their pages list them:
//
//     client.submit("kv", raftcs::pack("incr", "visits", 1), [](const raftcs::Event& event) {
//       const auto [number, version] = raftcs::unpack<int64_t, uint64_t>(event.data());
//     });
//
// So a command can be sent in any way that a client has. Kv and Jobs have calls that wait.
#ifndef RAFTCS_MSGPACK_HPP
#define RAFTCS_MSGPACK_HPP

#include <algorithm>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "raftcs.hpp"
#include "raftcs_kv.h"

namespace raftcs {

namespace detail {

// All of them first: each may have the others in it.
template <class Value>
void pack(raftcs_kv_out_t& out, const Value& value);
template <class Value>
void pack(raftcs_kv_out_t& out, const std::vector<Value>& values);
template <class... Values>
void pack(raftcs_kv_out_t& out, const std::tuple<Values...>& values);

template <class Value>
void pack(raftcs_kv_out_t& out, const std::vector<Value>& values) {
  raftcs_kv_array_(&out, values.size());
  for (const Value& each : values) pack(out, each);
}
template <class... Values>
void pack(raftcs_kv_out_t& out, const std::tuple<Values...>& values) {
  raftcs_kv_array_(&out, sizeof...(Values));
  std::apply([&out](const Values&... each) { (pack(out, each), ...); }, values);
}
template <class Value>
void pack(raftcs_kv_out_t& out, const Value& value) {
  if constexpr (std::is_same_v<Value, std::nullopt_t>) {
    raftcs_kv_bytes_(&out, raftcs_nil());
  } else if constexpr (std::is_same_v<Value, bool>) {
    raftcs_kv_bool_(&out, value ? 1 : 0);
  } else if constexpr (std::is_same_v<Value, Milliseconds>) {
    raftcs_kv_int_(&out, value.count());
  } else if constexpr (std::is_integral_v<Value>) {
    raftcs_kv_int_(&out, static_cast<int64_t>(value));
  } else if constexpr (std::is_convertible_v<const Value&, std::string_view>) {
    const std::string_view bytes = value;
    raftcs_kv_bytes_(&out, raftcs_bytes(bytes.data(), bytes.size()));
  } else if (value.has_value()) {
    pack(out, *value);
  } else {
    pack(out, std::nullopt);
  }
}

// Each read is false when the next value is none of this type.
class Unpacker {
 public:
  explicit Unpacker(std::string_view data)
      : at_(reinterpret_cast<const unsigned char*>(data.data())), end_(at_ + data.size()) {}

  bool read(std::string& value) {
    const raftcs_kv_value_t next = take();
    if (next.type == 'b') value.assign(static_cast<const char*>(next.bytes.data), next.bytes.len);
    return next.type == 'b';
  }
  template <class Number, std::enable_if_t<std::is_integral_v<Number>, int> = 0>
  bool read(Number& value) {
    const raftcs_kv_value_t next = take();
    value = static_cast<Number>(next.number);
    return next.type == (std::is_same_v<Number, bool> ? 't' : 'i');
  }
  bool read(Milliseconds& value) {
    int64_t ms = 0;
    const bool is_read = read(ms);
    value = Milliseconds{ms};
    return is_read;
  }
  template <class Value>
  bool read(std::optional<Value>& value) {
    if (at_ == end_ || *at_ != kNil) return read(value.emplace());
    value.reset();
    return take().type == 'n';
  }
  template <class Value>
  bool read(std::vector<Value>& values) {
    const raftcs_kv_value_t next = take();
    if (next.type != 'a' || next.number > end_ - at_) return false;  // each takes a byte at least
    for (int64_t i = 0; i < next.number; ++i)
      if (!read(values.emplace_back())) return false;
    return true;
  }
  // An array of other types; later versions of a service may have more behind them.
  template <class... Values>
  bool read(std::tuple<Values...>& values) {
    const raftcs_kv_value_t next = take();
    if (next.type != 'a' || next.number < static_cast<int64_t>(sizeof...(Values))) return false;
    if (!std::apply([this](auto&... each) { return (this->read(each) && ...); }, values))
      return false;
    return skip(next.number - static_cast<int64_t>(sizeof...(Values)), 0);
  }
  // The same, into what a struct calls its fields().
  template <class Row>
  auto read(Row& row) -> decltype(row.fields(), bool()) {
    auto fields = row.fields();
    return read(fields);
  }

 private:
  static constexpr unsigned char kNil = 0xc0;
  static constexpr int kDepthMax = 32;

  raftcs_kv_value_t take() { return raftcs_kv_read_(&at_, end_); }
  bool skip(int64_t count, int depth) {
    for (; count > 0; --count) {
      const raftcs_kv_value_t next = take();
      if (next.type == 0 || depth > kDepthMax) return false;
      if (next.type == 'a' && !skip(next.number, depth + 1)) return false;
    }
    return true;
  }

  const unsigned char* at_;
  const unsigned char* end_;
};

inline Error unknown_form(Outcome outcome) {
  return {RAFTCS_ERR_MALFORMED, "the service's reply is malformed", outcome};
}

}  // namespace detail

// The bytes of a command or query: an array of its name and its values. These are texts or bytes,
// whole numbers, booleans, Milliseconds, and std::optional, std::vector and std::tuple of them;
// std::nullopt is nil.
template <class... Values>
std::string pack(const char* name, const Values&... values) {
  raftcs_kv_out_t out = raftcs_kv_begin_(1 + sizeof...(values), name);
  (detail::pack(out, values), ...);
  const std::unique_ptr<unsigned char, detail::Destroy<std::free>> owner(out.data);
  if (out.failed != 0) throw std::bad_alloc();
  return {reinterpret_cast<const char*>(out.data), out.len};
}

// The values of an answer, which is an array, as a std::tuple. The types are those of pack, and
// std::vector and std::tuple of them; what an answer has behind these is left out. Throws MALFORMED
// when it has other values; `outcome` says what became of the command all the same.
template <class... Values>
std::tuple<Values...> unpack(std::string_view answer, Outcome outcome = Outcome::kNone) {
  std::tuple<Values...> values;
  if (detail::Unpacker(answer).read(values)) return values;
  throw detail::unknown_form(outcome);
}

// The same of an answer that is a list of rows. A row is a std::tuple, or a struct whose fields()
// are a std::tie of them.
template <class Row>
std::vector<Row> unpack_rows(std::string_view answer, Outcome outcome = Outcome::kNone) {
  std::vector<Row> rows;
  if (detail::Unpacker(answer).read(rows)) return rows;
  throw detail::unknown_form(outcome);
}

}  // namespace raftcs

#endif  // RAFTCS_MSGPACK_HPP
