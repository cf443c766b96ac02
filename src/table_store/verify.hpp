// verify.hpp: reads all rows of a version whose memory may have been overwritten.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "table_store/long_read.hpp"

namespace raftcs::store {

enum class Verdict : uint8_t { intact, corrupt, stopped };

// Visits the rows in order, until `visit` returns false. It checks each page before it uses it, and
// the digest at the end. So the rows can be trusted only once it has returned `intact`.
Verdict read_verified(const Version& version, const std::function<bool(const Row&)>& visit);

// The same in parts, between which it pins nothing but its LongRead. The digest is that of the
// state, so it also checks the saved rows.
class VerifiedRead {
 public:
  explicit VerifiedRead(std::shared_ptr<const Version> state)
      : read_(LongRead::begin(std::move(state))) {}

  uint64_t head() const { return read_->head(); }
  // After `stopped`, the next call continues with the row after the last one that it has visited.
  Verdict resume(const std::function<bool(const Row&)>& visit);

 private:
  std::shared_ptr<LongRead> read_;
  std::string next_key_;
  uint64_t row_hashes_ = 0;
};

}  // namespace raftcs::store
