// values.hpp: the service of test_values.py in C++.
#pragma once

#include <raftcs_service.hpp>
#include <raftcs_table_service.hpp>

// Programs for release 0.5 may use msgpack-cxx through that header.
static_assert(sizeof(msgpack::sbuffer) > 0);

enum class State { open, sold };
RAFTCS_ENUM(State, open, sold)

struct Sample {
  raftcs::Timestamp when;
  std::chrono::year_month_day day{};
  std::chrono::nanoseconds span{};
  raftcs::Uuid id;
  raftcs::Decimal price;
  State state = State::open;
  raftcs::Json extra;
  float ratio = 0;
  std::array<uint8_t, 4> hash{};
  std::set<std::string> tags;
  std::pair<std::string, int64_t> pair;
  RAFTCS_FIELDS(when, day, span, id, price, state, extra, ratio, hash, tags, pair)
  static constexpr raftcs::Doc kDocs[] = {{"price", "In \"euros\".\nWith tax."}};
  bool operator==(const Sample&) const = default;
};

struct Values {
  using Key = std::tuple<raftcs::Decimal, raftcs::Timestamp, raftcs::Uuid>;

  static constexpr raftcs::ServiceInfo kService{.id = "org.test.values", .doc = "Keeps samples."};
  raftcs::Table<Key, Sample> samples;
  RAFTCS_TABLES(samples)

  Sample put(raftcs::Context&, const Sample& sample) {
    const Key key{sample.price, sample.when, sample.id};
    samples.put(key, sample);
    return *samples.get(key);
  }
  std::vector<Key> keys() const {
    std::vector<Key> all;
    for (const auto& [key, sample] : samples.scan()) all.push_back(key);
    return all;
  }

  static constexpr std::tuple kMethods{
      raftcs::Method<&Values::put>("put", "sample").doc("Stores a sample."),
      raftcs::Method<&Values::keys>("keys")};
};
