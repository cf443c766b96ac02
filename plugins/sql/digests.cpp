// digests.cpp: md5(), sha1(), sha224(), sha256(), sha384() and sha512() of a text or blob, in
// hexadecimal digits. For programs that compare such values; nothing here relies on them.
#include <array>
#include <bit>
#include <cmath>

#include "function.hpp"
#include "functions.hpp"

namespace sql {
namespace {

// Splits the input into blocks of Word[16], padded with a 1 bit and ending with the length.
template <class Word, std::endian order, class F>
void each_block(std::string_view text, F&& use) {
  constexpr size_t kBlock = 16 * sizeof(Word), kLength = 2 * sizeof(Word);
  const size_t blocks = (text.size() + 1 + kLength + kBlock - 1) / kBlock;
  const auto byte = [&](size_t at) -> uint8_t {
    if (at < text.size()) return static_cast<uint8_t>(text[at]);
    if (at == text.size()) return 0x80;
    const size_t left = blocks * kBlock - 1 - at;
    const size_t shift = 8 * (order == std::endian::big ? left : 7 - left);
    if (left >= 8) return 0;
    return static_cast<uint8_t>(uint64_t{text.size()} * 8 >> shift);
  };
  for (size_t block = 0; block < blocks; ++block) {
    std::array<Word, 16> words{};
    for (size_t i = 0; i < kBlock; ++i) {
      const size_t place = i % sizeof(Word);
      const size_t shift = 8 * (order == std::endian::big ? sizeof(Word) - 1 - place : place);
      words[i / sizeof(Word)] |= static_cast<Word>(Word{byte(block * kBlock + i)} << shift);
    }
    use(words);
  }
}

template <std::endian order, class Word, size_t N>
void give(const Call& call, const std::array<Word, N>& state, size_t bytes) {
  std::string out;
  for (size_t i = 0; i < bytes; ++i) {
    const size_t place = i % sizeof(Word);
    const size_t shift = 8 * (order == std::endian::big ? sizeof(Word) - 1 - place : place);
    const auto byte = static_cast<uint8_t>(state[i / sizeof(Word)] >> shift);
    out += "0123456789abcdef"[byte >> 4];
    out += "0123456789abcdef"[byte & 15];
  }
  call.give(out);
}

const std::array<uint32_t, 64>& sines() {
  static const std::array<uint32_t, 64> all = [] {
    std::array<uint32_t, 64> out{};
    for (size_t i = 0; i < 64; ++i)
      out[i] = static_cast<uint32_t>(std::abs(std::sin(static_cast<double>(i + 1))) * 0x1p32);
    return out;
  }();
  return all;
}

void md5(const Call& call) {
  if (call.has_null()) return;
  constexpr int kTurns[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
  std::array<uint32_t, 4> state = {0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476};
  each_block<uint32_t, std::endian::little>(call.text(0), [&](const auto& words) {
    auto [a, b, c, d] = state;
    for (size_t i = 0; i < 64; ++i) {
      const size_t round = i / 16;
      const uint32_t mixed = round == 0   ? (b & c) | (~b & d)
                             : round == 1 ? (d & b) | (~d & c)
                             : round == 2 ? b ^ c ^ d
                                          : c ^ (b | ~d);
      const size_t word = (round == 0   ? i
                           : round == 1 ? 5 * i + 1
                           : round == 2 ? 3 * i + 5
                                        : 7 * i);
      const uint32_t sum = a + mixed + sines()[i] + words[word % 16];
      a = d;
      d = c;
      c = b;
      b += std::rotl(sum, kTurns[round][i % 4]);
    }
    state = {state[0] + a, state[1] + b, state[2] + c, state[3] + d};
  });
  give<std::endian::little>(call, state, 16);
}

void sha1(const Call& call) {
  if (call.has_null()) return;
  constexpr uint32_t kAdded[4] = {0x5A827999, 0x6ED9EBA1, 0x8F1BBCDC, 0xCA62C1D6};
  std::array<uint32_t, 5> state = {0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476, 0xC3D2E1F0};
  each_block<uint32_t, std::endian::big>(call.text(0), [&](auto words) {
    auto [a, b, c, d, e] = state;
    for (size_t i = 0; i < 80; ++i) {
      uint32_t& word = words[i % 16];
      if (i >= 16)
        word =
            std::rotl(words[(i + 13) % 16] ^ words[(i + 8) % 16] ^ words[(i + 2) % 16] ^ word, 1);
      const size_t round = i / 20;
      const uint32_t mixed = round == 0   ? (b & c) | (~b & d)
                             : round == 2 ? (b & c) | (b & d) | (c & d)
                                          : b ^ c ^ d;
      const uint32_t next = std::rotl(a, 5) + mixed + e + kAdded[round] + word;
      e = d;
      d = c;
      c = std::rotl(b, 30);
      b = a;
      a = next;
    }
    const std::array<uint32_t, 5> more = {a, b, c, d, e};
    for (size_t i = 0; i < 5; ++i) state[i] += more[i];
  });
  give<std::endian::big>(call, state, 20);
}

// The first bits behind the point of the cube roots of the first 80 primes. sha224 and sha256 have
// the upper halves of 64 of them.
constexpr std::array<uint64_t, 80> kRoots = {
    0x428A2F98D728AE22, 0x7137449123EF65CD, 0xB5C0FBCFEC4D3B2F, 0xE9B5DBA58189DBBC,
    0x3956C25BF348B538, 0x59F111F1B605D019, 0x923F82A4AF194F9B, 0xAB1C5ED5DA6D8118,
    0xD807AA98A3030242, 0x12835B0145706FBE, 0x243185BE4EE4B28C, 0x550C7DC3D5FFB4E2,
    0x72BE5D74F27B896F, 0x80DEB1FE3B1696B1, 0x9BDC06A725C71235, 0xC19BF174CF692694,
    0xE49B69C19EF14AD2, 0xEFBE4786384F25E3, 0x0FC19DC68B8CD5B5, 0x240CA1CC77AC9C65,
    0x2DE92C6F592B0275, 0x4A7484AA6EA6E483, 0x5CB0A9DCBD41FBD4, 0x76F988DA831153B5,
    0x983E5152EE66DFAB, 0xA831C66D2DB43210, 0xB00327C898FB213F, 0xBF597FC7BEEF0EE4,
    0xC6E00BF33DA88FC2, 0xD5A79147930AA725, 0x06CA6351E003826F, 0x142929670A0E6E70,
    0x27B70A8546D22FFC, 0x2E1B21385C26C926, 0x4D2C6DFC5AC42AED, 0x53380D139D95B3DF,
    0x650A73548BAF63DE, 0x766A0ABB3C77B2A8, 0x81C2C92E47EDAEE6, 0x92722C851482353B,
    0xA2BFE8A14CF10364, 0xA81A664BBC423001, 0xC24B8B70D0F89791, 0xC76C51A30654BE30,
    0xD192E819D6EF5218, 0xD69906245565A910, 0xF40E35855771202A, 0x106AA07032BBD1B8,
    0x19A4C116B8D2D0C8, 0x1E376C085141AB53, 0x2748774CDF8EEB99, 0x34B0BCB5E19B48A8,
    0x391C0CB3C5C95A63, 0x4ED8AA4AE3418ACB, 0x5B9CCA4F7763E373, 0x682E6FF3D6B2B8A3,
    0x748F82EE5DEFB2FC, 0x78A5636F43172F60, 0x84C87814A1F0AB72, 0x8CC702081A6439EC,
    0x90BEFFFA23631E28, 0xA4506CEBDE82BDE9, 0xBEF9A3F7B2C67915, 0xC67178F2E372532B,
    0xCA273ECEEA26619C, 0xD186B8C721C0C207, 0xEADA7DD6CDE0EB1E, 0xF57D4F7FEE6ED178,
    0x06F067AA72176FBA, 0x0A637DC5A2C898A6, 0x113F9804BEF90DAE, 0x1B710B35131C471B,
    0x28DB77F523047D84, 0x32CAAB7B40C72493, 0x3C9EBE0A15C9BEBC, 0x431D67C49C100D4C,
    0x4CC5D4BECB3E42B6, 0x597F299CFC657E2A, 0x5FCB6FAB3AD6FAEC, 0x6C44198C4A475817,
};

template <class Word>
struct Turns;
template <>
struct Turns<uint32_t> {
  static constexpr int kWords[2][3] = {{7, 18, 3}, {17, 19, 10}}, kA[3] = {2, 13, 22},
                       kE[3] = {6, 11, 25};
  static constexpr size_t kRounds = 64;
};
template <>
struct Turns<uint64_t> {
  static constexpr int kWords[2][3] = {{1, 8, 7}, {19, 61, 6}}, kA[3] = {28, 34, 39},
                       kE[3] = {14, 18, 41};
  static constexpr size_t kRounds = 80;
};

template <class Word>
void sha2(const Call& call, std::array<Word, 8> state, size_t bytes) {
  if (call.has_null()) return;
  using T = Turns<Word>;
  const auto turned = [](Word x, const int (&by)[3]) {
    return std::rotr(x, by[0]) ^ std::rotr(x, by[1]) ^ std::rotr(x, by[2]);
  };
  const auto mixed = [](Word x, const int (&by)[3]) {
    return std::rotr(x, by[0]) ^ std::rotr(x, by[1]) ^ (x >> by[2]);
  };
  each_block<Word, std::endian::big>(call.text(0), [&](auto words) {
    std::array<Word, 8> s = state;
    for (size_t i = 0; i < T::kRounds; ++i) {
      Word& word = words[i % 16];
      if (i >= 16)
        word += mixed(words[(i + 1) % 16], T::kWords[0]) + words[(i + 9) % 16] +
                mixed(words[(i + 14) % 16], T::kWords[1]);
      const Word root = static_cast<Word>(kRoots[i] >> (64 - 8 * sizeof(Word)));
      const Word one = s[7] + turned(s[4], T::kE) + ((s[4] & s[5]) ^ (~s[4] & s[6])) + root + word;
      const Word two = turned(s[0], T::kA) + ((s[0] & s[1]) ^ (s[0] & s[2]) ^ (s[1] & s[2]));
      s = {one + two, s[0], s[1], s[2], s[3] + one, s[4], s[5], s[6]};
    }
    for (size_t i = 0; i < 8; ++i) state[i] += s[i];
  });
  give<std::endian::big>(call, state, bytes);
}

void sha224(const Call& call) {
  sha2<uint32_t>(call,
                 {0xC1059ED8, 0x367CD507, 0x3070DD17, 0xF70E5939, 0xFFC00B31, 0x68581511,
                  0x64F98FA7, 0xBEFA4FA4},
                 28);
}
void sha256(const Call& call) {
  sha2<uint32_t>(call,
                 {0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C,
                  0x1F83D9AB, 0x5BE0CD19},
                 32);
}
void sha384(const Call& call) {
  sha2<uint64_t>(call,
                 {0xCBBB9D5DC1059ED8, 0x629A292A367CD507, 0x9159015A3070DD17, 0x152FECD8F70E5939,
                  0x67332667FFC00B31, 0x8EB44A8768581511, 0xDB0C2E0D64F98FA7, 0x47B5481DBEFA4FA4},
                 48);
}
void sha512(const Call& call) {
  sha2<uint64_t>(call,
                 {0x6A09E667F3BCC908, 0xBB67AE8584CAA73B, 0x3C6EF372FE94F82B, 0xA54FF53A5F1D36F1,
                  0x510E527FADE682D1, 0x9B05688C2B3E6C1F, 0x1F83D9ABFB41BD6B, 0x5BE0CD19137E2179},
                 64);
}

}  // namespace

void add_digest_functions(sqlite3* db) {
  add_function<md5>(db, "md5", 1);
  add_function<sha1>(db, "sha1", 1);
  add_function<sha224>(db, "sha224", 1);
  add_function<sha256>(db, "sha256", 1);
  add_function<sha384>(db, "sha384", 1);
  add_function<sha512>(db, "sha512", 1);
}

}  // namespace sql
