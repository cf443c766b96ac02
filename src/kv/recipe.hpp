// recipe.hpp: a client-side protocol of the kv service. raftcs_kv_recipes.h has the contract.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.hpp"
#include "raftcs_kv_recipes.h"

namespace raftcs::kv {

// A point in the change history. The changes of one command share a version.
struct Position {
  int64_t version = 0;
  uint64_t skip = 0;  // changes of this version that precede the point
};

struct Step {
  int32_t next = 0;  // raftcs_kv_step_kind
  std::string data{};
  std::string key{};
  int64_t number = 0;
  Position resume{};
  uint64_t sessions_lost = 0;
};

class Recipe {
 public:
  virtual ~Recipe() = default;

  virtual Step next(uint64_t sessions_lost) = 0;
  // A failure leaves the state unchanged.
  virtual raftcs_status_t answer(int32_t app_code, const Bytes& reply) = 0;
  virtual void heard(const Bytes& push) = 0;
  virtual void lost() = 0;
};

}  // namespace raftcs::kv
