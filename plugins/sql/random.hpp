// random.hpp: the generator behind random() from behaviour version 6 on: the key stream of ChaCha20
// (RFC 8439) with a nonce of zero. Different keys give unrelated numbers, however alike they are.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace sql {

class Random {
 public:
  // The first half of the key, which identifies a command or a client's connection.
  using Origin = std::array<uint64_t, 2>;
  static Origin origin_of(std::string_view name) {
    Origin origin{};
    for (size_t i = 0; i < name.size(); ++i)
      origin[i / 8 % 2] ^= uint64_t{static_cast<uint8_t>(name[i])} << (i % 8 * 8);
    return origin;
  }

  void restart(const Origin& origin, int64_t time_ms, int64_t seed) {
    key_ = {origin[0], origin[1], static_cast<uint64_t>(time_ms), static_cast<uint64_t>(seed)};
    drawn_ = 0;
  }
  uint64_t next() {
    if (drawn_ % 8 == 0) fill(drawn_ / 8);
    const size_t at = drawn_++ % 8 * 2;
    return block_[at] | uint64_t{block_[at + 1]} << 32;
  }

 private:
  void fill(uint64_t counter) {
    std::array<uint32_t, 16> input = {0x61707865, 0x3320646e, 0x79622d32, 0x6b206574};
    for (size_t i = 0; i < 10; ++i)
      input[4 + i] = static_cast<uint32_t>((i < 8 ? key_[i / 2] : counter) >> (i % 2 * 32));
    block_ = input;
    uint32_t* const x = block_.data();
    for (size_t round = 0; round < 20; ++round) {
      const size_t shift = round % 2;  // columns, then diagonals
      for (size_t i = 0; i < 4; ++i)
        mix(x[i], x[4 + (i + shift) % 4], x[8 + (i + 2 * shift) % 4], x[12 + (i + 3 * shift) % 4]);
    }
    for (size_t i = 0; i < 16; ++i) x[i] += input[i];
  }
  static void mix(uint32_t& a, uint32_t& b, uint32_t& c, uint32_t& d) {
    d = std::rotl(d ^ (a += b), 16);
    b = std::rotl(b ^ (c += d), 12);
    d = std::rotl(d ^ (a += b), 8);
    b = std::rotl(b ^ (c += d), 7);
  }

  std::array<uint64_t, 4> key_{};
  std::array<uint32_t, 16> block_{};
  uint64_t drawn_ = 0;
};

}  // namespace sql
