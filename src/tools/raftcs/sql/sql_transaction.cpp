// sql_transaction.cpp: see sql_transaction.hpp, and plugins/sql/README.md for the messages.
#include "raftcs/sql/sql_transaction.hpp"

#include <random>
#include <utility>
#include <vector>

namespace tools {

namespace {

constexpr size_t kNameBytes = 16;
constexpr std::ptrdiff_t kDigestBytes = 8;

// All of a result was shown.
Json seen_all(const SqlResult& result, const Json& digests) {
  const auto& bytes = digests.get_binary();
  const auto at = static_cast<std::ptrdiff_t>(result.rows.size()) * kDigestBytes;
  return {result.rows.size(), true,
          Json::binary(std::vector<uint8_t>(bytes.begin() + at, bytes.begin() + at + kDigestBytes)),
          result.last_id, result.changes};
}

}  // namespace

SqlTransaction::SqlTransaction(SqlService& service) : service_(service) {
  std::vector<uint8_t> name(kNameBytes);
  std::random_device random;
  for (uint8_t& byte : name) byte = static_cast<uint8_t>(random());
  name_ = Json::binary(std::move(name));
  for (const auto& [setting, sql] : service_.settings()) {
    add(sql);
    steps_.back().back() = Json::array();
  }
}

void SqlTransaction::add(const std::string& sql) {
  const SqlMoment moment = new_moment();
  steps_.push_back({sql, nullptr, moment.time_ms, moment.seed, nullptr});
}

SqlResult SqlTransaction::run(const std::string& sql) {
  add(sql);
  try {
    Json reply = service_.call({"try", steps_, {name_, 0, 0}}, steps_.size(), false);
    SqlResult result = result_of(reply.at(0).at(0));
    steps_.back().back() = seen_all(result, reply[0].at(1));
    return result;
  } catch (const SqlRefusal& refusal) {
    is_over_ = refusal.why() == SqlRefusal::kConflict || refusal.has_ended();
    if (refusal.why() == SqlRefusal::kRefused)
      steps_.back().back() = Json::array({refusal.code()});
    else
      steps_.erase(steps_.size() - 1);
    throw;
  } catch (const Failure&) {  // nobody has answered: it can be said again
    steps_.erase(steps_.size() - 1);
    throw;
  }
}

void SqlTransaction::commit() {
  is_over_ = true;
  if (steps_.empty()) return;
  const Json reply = service_.call({"commit", steps_, name_}, steps_.size(), true);
  service_.keep_last_id(reply.at(1));
}

}  // namespace tools
