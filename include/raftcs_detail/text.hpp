// text.hpp: builds the messages and declarations of typed services.
//
// Used by raftcs_table_service.hpp and raftcs_service.hpp. In C++20, each plugin compiles every
// operation of std::string that it uses, and again wherever that is inlined. These functions share
// one.
#ifndef RAFTCS_TEXT_HPP
#define RAFTCS_TEXT_HPP

#include <initializer_list>
#include <string>
#include <string_view>

namespace raftcs::detail::typed {

// Requires, as the next two do: no part points into `text`.
[[gnu::noinline]] inline void append(std::string& text, std::string_view part) {
  text.append(part.data(), part.size());
}

inline void assign(std::string& text, std::string_view part) {
  text.clear();
  append(text, part);
}

[[gnu::cold, gnu::noinline]] inline void append_all(std::string& text,
                                                    std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts) append(text, part);
}

[[gnu::cold, gnu::noinline]] inline std::string joined(
    std::initializer_list<std::string_view> parts) {
  std::string text;
  append_all(text, parts);
  return text;
}

[[gnu::cold, gnu::noinline]] inline bool is_same_text(std::string_view a, std::string_view b) {
  return a == b;
}

// Removes the first name from the argument list of a macro, such as "a, b", and returns it.
constexpr std::string_view take_listed_name(std::string_view& list) {
  const char* const end = list.data() + list.size();
  const char* next = list.data();
  while (next != end && *next != ',' && *next != ' ') ++next;
  const std::string_view name(list.data(), static_cast<size_t>(next - list.data()));
  while (next != end && (*next == ',' || *next == ' ')) ++next;
  list = {next, static_cast<size_t>(end - next)};
  return name;
}

}  // namespace raftcs::detail::typed

#endif
