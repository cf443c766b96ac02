// sha256_test.cpp: the digests are those that `sha256sum` prints.
#include "base/sha256.hpp"

#include <gtest/gtest.h>

namespace raftcs::test::TEST_FILE {

TEST(Sha256, EveryLengthAroundTheEndsOfBlocks) {
  EXPECT_EQ(sha256_hex("abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  std::string bytes, digests;
  for (int i = 0; i < 300; ++i) {
    digests += sha256_hex(bytes);
    bytes += static_cast<char>(i * 7);
  }
  EXPECT_EQ(sha256_hex(digests),
            "2956ef4e8392a8964f6f552bfba7613a805ef8f8550abe7eedcd072dcec36695");
}

}  // namespace raftcs::test::TEST_FILE
