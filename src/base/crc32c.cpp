// crc32c.cpp: with the SSE4.2 or ARMv8 instruction where the processor has it, else by table.
//
// The instruction has a latency of three cycles and a throughput of one. So three stripes are
// summed side by side, and joined: each command goes through here twice on each member.
#include "base/crc32c.hpp"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define RCS_CRC_TARGET __attribute__((target("sse4.2,crc32")))
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#include <sys/auxv.h>
#define RCS_CRC_TARGET
#endif

namespace raftcs {
namespace {

constexpr std::array<uint32_t, 256> make_table() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t c = i;
    for (int k = 0; k < 8; ++k) c = (c & 1) ? 0x82F63B78u ^ (c >> 1) : c >> 1;
    table[i] = c;
  }
  return table;
}
constexpr auto kTable = make_table();

uint32_t by_table(uint32_t crc, const uint8_t* p, size_t n) {
  for (; n > 0; --n) crc = kTable[(crc ^ *p++) & 0xff] ^ (crc >> 8);
  return crc;
}

#ifdef RCS_CRC_TARGET
#if defined(__x86_64__)
bool has_crc_instruction() { return __builtin_cpu_supports("sse4.2"); }
RCS_CRC_TARGET uint64_t crc_word(uint64_t c, uint64_t word) { return _mm_crc32_u64(c, word); }
RCS_CRC_TARGET uint32_t crc_byte(uint32_t c, uint8_t byte) { return _mm_crc32_u8(c, byte); }
#else
// Assembly, because GCC and clang enable the intrinsics for one function in different ways.
bool has_crc_instruction() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
uint64_t crc_word(uint64_t c, uint64_t word) {
  __asm__ volatile(".arch_extension crc\ncrc32cx %w0, %w0, %x1" : "+r"(c) : "r"(word));
  return c;
}
uint32_t crc_byte(uint32_t c, uint8_t byte) {
  __asm__ volatile(".arch_extension crc\ncrc32cb %w0, %w0, %w1" : "+r"(c) : "r"(byte));
  return c;
}
#endif

constexpr size_t kStripeBytes = 256;

// What each byte of a sum becomes when a stripe of zeros follows. A CRC is linear in its bits.
constexpr auto kOverStripe = [] {
  std::array<std::array<uint32_t, 256>, 4> tables{};
  for (uint32_t bit = 0; bit < 32; ++bit) {
    uint32_t c = 1u << bit;
    for (size_t n = 0; n < kStripeBytes; ++n) c = kTable[c & 0xff] ^ (c >> 8);
    auto& table = tables[bit / 8];
    const uint32_t top = 1u << bit % 8;
    for (uint32_t low = 0; low < top; ++low) table[top | low] = table[low] ^ c;
  }
  return tables;
}();

uint64_t over_stripe(uint64_t c) {
  return kOverStripe[0][c & 0xff] ^ kOverStripe[1][c >> 8 & 0xff] ^ kOverStripe[2][c >> 16 & 0xff] ^
         kOverStripe[3][c >> 24];
}

uint64_t word_at(const uint8_t* p) {
  uint64_t word;
  std::memcpy(&word, p, 8);
  return word;
}

RCS_CRC_TARGET uint32_t by_instruction(uint32_t crc, const uint8_t* p, size_t n) {
  uint64_t c = crc;
  for (; n >= 3 * kStripeBytes; n -= 3 * kStripeBytes, p += 3 * kStripeBytes) {
    uint64_t second = 0, third = 0;
#pragma GCC unroll 4
    for (size_t at = 0; at < kStripeBytes; at += 8) {
      c = crc_word(c, word_at(p + at));
      second = crc_word(second, word_at(p + kStripeBytes + at));
      third = crc_word(third, word_at(p + 2 * kStripeBytes + at));
    }
    c = over_stripe(over_stripe(c) ^ second) ^ third;
  }
#pragma GCC unroll 4
  for (; n >= 8; n -= 8, p += 8) c = crc_word(c, word_at(p));
  auto c32 = static_cast<uint32_t>(c);
  for (; n > 0; --n) c32 = crc_byte(c32, *p++);
  return c32;
}
#endif

}  // namespace

uint32_t crc32c(uint32_t crc, const void* data, size_t size) {
  const auto* p = static_cast<const uint8_t*>(data);
#ifdef RCS_CRC_TARGET
  static const bool has_instruction = has_crc_instruction();
  if (has_instruction) return ~by_instruction(~crc, p, size);
#endif
  return ~by_table(~crc, p, size);
}

}  // namespace raftcs
