// retry_prefix.hpp: the type of raftcs_sm::Type::retry_prefix.
//
// Used by raftcs_plugin.hpp. Header only, C++17.
#pragma once

#include <cstddef>
#include <iosfwd>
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
  constexpr size_t length() const { return size_; }
  constexpr bool empty() const { return size_ == 0; }
  constexpr const char* begin() const { return data_; }
  constexpr const char* end() const { return data_ + size_; }
  constexpr const char& operator[](size_t at) const { return data_[at]; }
  constexpr View substr(size_t at = 0, size_t size = View::npos) const {
    return View(*this).substr(at, size);
  }
  constexpr int compare(View other) const { return View(*this).compare(other); }
  template <class Sought>
  constexpr size_t find(const Sought& sought, size_t at = 0) const {
    return View(*this).find(sought, at);
  }
  template <class Start>
  constexpr bool starts_with(const Start& start) const {
    return View(*this).rfind(start, 0) == 0;
  }
  friend constexpr bool operator==(View a, View b) { return a.compare(b) == 0; }
  friend constexpr bool operator!=(View a, View b) { return a.compare(b) != 0; }
  template <class Traits>
  friend auto& operator<<(std::basic_ostream<char, Traits>& out, const RetryPrefix& prefix) {
    return out << View(prefix);
  }

 private:
  const char* data_;
  size_t size_;
};

}  // namespace raftcs_sm
