// retry_prefix.hpp: the type of raftcs_sm::Type::retry_prefix.
//
// Used by raftcs_plugin.hpp. Header only, C++17.
#pragma once

#include <cstddef>
#include <string_view>
#include <type_traits>

namespace raftcs_sm {

// A std::string_view with a trivial default constructor. If a member of Type has another kind,
// GCC 16.2 crashes on `kType{...}` in a class template.
class RetryPrefix {
  using View = std::string_view;

 public:
  RetryPrefix() = default;
  constexpr RetryPrefix(const char* data, size_t size) : data_(data), size_(size) {}
  template <class Text, std::enable_if_t<std::is_convertible_v<const Text&, View>, int> = 0>
  constexpr RetryPrefix(const Text& text) : RetryPrefix(View(text).data(), View(text).size()) {}
  constexpr operator View() const { return {data_, size_}; }

  constexpr const char* data() const { return data_; }
  constexpr size_t size() const { return size_; }
  constexpr bool empty() const { return size_ == 0; }

 private:
  const char* data_;
  size_t size_;
};

}  // namespace raftcs_sm
