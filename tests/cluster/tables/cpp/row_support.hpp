// row_support.hpp: checks for the C++ tests, and a service that runs any function as a command.
#pragma once

#include <cstdio>
#include <raftcs_harness.hpp>

namespace row_tests {

inline int failures = 0;

inline void check(bool condition, const char* file, int line) {
  if (condition) return;
  std::fprintf(stderr, "%s:%d: the check has failed\n", file, line);
  ++failures;
}
#define CHECK(...) row_tests::check((__VA_ARGS__), __FILE__, __LINE__)

template <class Exception, class Body>
std::optional<Exception> thrown(const Body& body) {
  try {
    body();
  } catch (const Exception& error) {
    return error;
  }
  return std::nullopt;
}

template <class Body>
raftcs_status_t status_of(const Body& body) {
  const auto error = thrown<raftcs::Error>(body);
  return error ? error->status() : raftcs_status_t{RAFTCS_OK};
}

inline bool mentions(const std::vector<std::string>& messages, std::string_view words) {
  for (const std::string& message : messages)
    if (message.find(words) != std::string::npos) return true;
  return false;
}

struct Job {
  std::string name{};
  int64_t cents = 0;
  std::vector<std::string> steps{};
  RAFTCS_FIELDS(name, cents, steps)
  bool operator==(const Job&) const = default;
};

template <class Row>
struct Shelf {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.shelf"};
  raftcs::Table<int64_t, Row> open, done;
  RAFTCS_TABLES(open, done)

  static inline void (*body)(Shelf&) = nullptr;
  void run(raftcs::Context&) { body(*this); }
  static constexpr std::tuple kMethods{raftcs::Method<&Shelf::run>("run")};
};
using Jobs = Shelf<Job>;

template <class T>
void run(raftcs::Harness<T>& harness, decltype(T::body) body) {
  T::body = body;
  harness.template call<&T::run>();
}

}  // namespace row_tests
