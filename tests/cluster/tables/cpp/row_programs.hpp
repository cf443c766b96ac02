// row_programs.hpp: compares a C++ table with std::map, and its encoding with that of msgpack-cxx.
#pragma once

#include "row_support.hpp"

namespace row_tests {

// Does the same random things to a table and to a map.
class Program {
 public:
  using Table = raftcs::Table<int64_t, Job>;
  std::map<int64_t, Job> model;

  explicit Program(uint32_t seed) : state_(seed) {}

  int64_t below(uint64_t bound) {
    state_ = state_ * 6364136223846793005U + 1442695040888963407U;
    return static_cast<int64_t>((state_ >> 33) % bound);
  }

  void step(Table& table) {
    const int64_t key = any_key();
    const int64_t other = any_key();
    const bool exists = model.contains(key);
    CHECK(table.contains(key) == exists);
    switch (below(9)) {
      case 0:
        model[key] = {.name = std::string(static_cast<size_t>(below(40)), 'x'), .cents = other};
        return table.put(key, model[key]);
      case 1:
        return CHECK((table[key].cents += other) == (model[key].cents += other));
      case 2:
        return CHECK(table.erase(key) == (model.erase(key) == 1));
      case 3:
        return CHECK(exists ? table.get(key) == model[key] : !table.get(key));
      case 4:
        return CHECK(table.size() == model.size());
      case 5:
        return CHECK(!exists || std::as_const(table).at(key) == model[key]);
      case 6:
        if (!exists) return;
        model[key].steps.push_back(std::to_string(other));
        return table.at(key).steps.push_back(std::to_string(other));
      case 7:
        if (!exists || !model.contains(other)) return;
        std::swap(model[key], model[other]);
        return table.swap(key, other);
      default:
        if (!exists) return;
        const Job moved = model.extract(key).mapped();
        model[other] = moved;
        return table.rename(key, other);
    }
  }

  // Takes further steps between the rows.
  void scan(Table& table) {
    int64_t low = any_key() - 20;
    int64_t high = low + below(120);
    const bool is_reversed = below(2) == 0;
    const Table::Scan range = table.scan().from(low).until(high);
    for (const auto& [key, row] : is_reversed ? range.reversed() : range) {
      if (model.lower_bound(low) == model.lower_bound(high)) return CHECK(false);
      const auto next = is_reversed ? std::prev(model.lower_bound(high)) : model.lower_bound(low);
      CHECK(key == next->first && row == next->second);
      if (is_reversed)
        high = key;
      else
        low = key + 1;
      while (below(3) == 0) step(table);
    }
    CHECK(model.lower_bound(low) == model.lower_bound(high));
  }

 private:
  int64_t any_key() { return below(60) - 40; }

  uint64_t state_;
};

inline void behaves_like_a_map(uint32_t seed) {
  static Program program(0);
  program = Program(seed);
  const int failures_before = failures;
  raftcs::Harness<Jobs> harness;
  for (int command = 0; command < 30; ++command) {
    const auto committed = program.model;
    try {
      run(harness, [](Jobs& jobs) {
        for (int i = 0; i < 20; ++i)
          program.below(10) == 0 ? program.scan(jobs.open) : program.step(jobs.open);
        if (program.below(5) == 0) throw raftcs::Refused(1, "discarded");
      });
    } catch (const raftcs::Refused&) {
      program.model = committed;
    }
    run(harness, [](Jobs& jobs) {
      std::map<int64_t, Job> stored;
      for (const auto& [key, row] : jobs.open.scan()) stored[key] = row;
      CHECK(stored == program.model);
    });
  }
  CHECK(harness.take_messages().empty());
  if (failures != failures_before) std::fprintf(stderr, "with the seed %u\n", seed);
}

template <class T>
void check_encoding(const T& value) {
  using namespace raftcs::detail::typed;
  const std::string bytes = packed(value);
  T read{};
  RowReader reader(bytes.data());
  reader.get(read);
  CHECK(read == value && reader.position() == bytes.data() + bytes.size());
  CHECK(RowWriter().encode(value) == bytes);
}

inline void encodes_every_width() {
  for (uint64_t power = 1; power != 0; power *= 2) {
    for (const uint64_t bits : {power - 1, power, ~power, ~power + 1}) {
      check_encoding(bits);
      check_encoding(static_cast<int64_t>(bits));
    }
  }
  for (const size_t size : {0U, 15U, 16U, 31U, 32U, 255U, 256U, 65535U, 65536U}) {
    check_encoding(std::string(size, 'x'));
    check_encoding(raftcs::Bytes{std::string(size, '\xff')});
    check_encoding(std::vector<bool>(size, true));
  }
}

}  // namespace row_tests
