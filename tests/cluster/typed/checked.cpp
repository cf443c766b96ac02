// checked.cpp: typed services for raftcs-plugin-check, one correct and two wrong.
#include <unistd.h>

#include <ctime>

#include "raftcs_service.hpp"

namespace {

// Has the state types of C++ alone. Like Go's runtime, it fails if it is forked after loading.
struct Containers {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.containers"};
  static inline const pid_t kLoader = gettid();
  enum class Colour : uint8_t { red, green };
  struct Limit {
    uint8_t value = 1;
    RAFTCS_FIELDS(value)
  };
  std::set<std::tuple<int16_t, std::string>> seen;
  std::deque<Colour> colours;
  std::vector<bool> bits;
  Limit limit{5};
  RAFTCS_FIELDS(seen, colours, bits, limit)

  void put(raftcs::Context&, int16_t n, std::map<std::string, uint64_t> names, bool bit) {
    if (gettid() != kLoader) throw std::logic_error("forked after loading");
    for (const auto& name : names) seen.emplace(n, name.first);
    colours.push_back(bit ? Colour::red : Colour::green);
    bits.push_back(bit);
    limit.value = 1;
  }
  static constexpr std::tuple kMethods{
      raftcs::Method<&Containers::put>("put", "n", "names", "bit")};
};

struct ReadsTheClock {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.clock"};
  std::map<std::string, int64_t> stamps;
  RAFTCS_FIELDS(stamps)
  void stamp(raftcs::Context&, std::string key) { stamps[key] = std::time(nullptr); }
  static constexpr std::tuple kMethods{raftcs::Method<&ReadsTheClock::stamp>("stamp", "key")};
};

struct ForgetsAField {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.forgets"};
  uint64_t listed = 0, forgotten = 0;
  RAFTCS_FIELDS(listed)
  uint64_t next(raftcs::Context&) { return ++forgotten; }
  static constexpr std::tuple kMethods{raftcs::Method<&ForgetsAField::next>("next")};
};

}  // namespace

RAFTCS_PLUGIN("checked", "1.0.0", "raftcs", "same as raftcs", raftcs::Service<Containers>,
              raftcs::Service<ReadsTheClock>, raftcs::Service<ForgetsAField>)
