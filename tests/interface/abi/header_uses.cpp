// Uses of the C++ headers that must compile, in C++17 and later.
#include <string>
#include <string_view>

#include "raftcs_cow_map.hpp"
#include "raftcs_plugin.hpp"

template <class Key>
size_t use_map(const Key& key) {
  raftcs_sm::CowMap<Key, size_t> map;
  map[key] = 1;
  map.change_each(1, [&](size_t) { return key; }, [](size_t, size_t& value) { ++value; });
  size_t sum = map.at(key) + map.lower_bound(key)->value;
  for (const auto& entry : map) sum += entry.value;
  return sum + map.erase(key);
}
template size_t use_map(const int&);
template size_t use_map(const std::string&);

// GCC 16.2 crashed on these initializers, which depend on no parameter of their template.
template <class>
struct Machine {
  static constexpr raftcs_sm::Type kPositional{"org.test.a"};
#if __cplusplus >= 202002L
  static constexpr raftcs_sm::Type kType{.id = "org.test.a"};
  static constexpr raftcs_sm::Type kText{.id = "org.test.a", .retry_prefix = "busy"};
  static constexpr raftcs_sm::Type kBytes{.id = "org.test.a", .retry_prefix = {"a\0b", 3}};
  static constexpr raftcs_sm::Type kView{.id = "org.test.a", .retry_prefix = std::string_view("a")};
#endif
};
static_assert(Machine<int>::kPositional.retry_prefix.empty());
#if __cplusplus >= 202002L
static_assert(Machine<int>::kType.retry_prefix.empty());
static_assert(std::string_view(Machine<int>::kText.retry_prefix) == "busy");
static_assert(Machine<int>::kBytes.retry_prefix.size() == 3);
static_assert(std::string_view(Machine<int>::kView.retry_prefix) == "a");
#endif

// Programs set and read the prefix as a std::string_view.
bool use_prefix(const std::string& text) {
  raftcs_sm::Type type;
  type.retry_prefix = text;
  type.retry_prefix = {};
  type.retry_prefix = {text.data(), text.size()};
  const std::string_view view = type.retry_prefix;
  return view == text;
}
