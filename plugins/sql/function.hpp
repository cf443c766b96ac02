// function.hpp: helpers for implementing SQL functions in C++.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <new>
#include <stdexcept>
#include <string>
#include <string_view>

#include "memory.hpp"

namespace sql {

// The arguments of a call, and its result.
class Call {
 public:
  Call(sqlite3_context* context, int count, sqlite3_value** values)
      : context_(context), count_(count), values_(values) {}

  sqlite3_context* context() const { return context_; }
  bool has_null() const {
    for (int i = 0; i < count_; ++i)
      if (is_null(i)) return true;
    return false;
  }
  bool is_null(int i) const { return sqlite3_value_type(values_[i]) == SQLITE_NULL; }
  bool is_integer(int i) const { return sqlite3_value_type(values_[i]) == SQLITE_INTEGER; }
  bool is_real(int i) const { return sqlite3_value_type(values_[i]) == SQLITE_FLOAT; }
  int64_t integer(int i) const { return sqlite3_value_int64(values_[i]); }
  double real(int i) const { return sqlite3_value_double(values_[i]); }
  // As UTF-8; empty for NULL.
  std::string_view text(int i) const {
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(values_[i]));
    if (text == nullptr && !is_null(i)) throw std::bad_alloc();
    return text == nullptr ? std::string_view()
                           : std::string_view(text, size_t(sqlite3_value_bytes(values_[i])));
  }

  void give(int64_t value) const { sqlite3_result_int64(context_, value); }
  void give(double value) const { sqlite3_result_double(context_, value); }
  void give(std::string_view text) const {
    sqlite3_result_text64(context_, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  }

 private:
  sqlite3_context* context_;
  int count_;
  sqlite3_value** values_;
};

// Wraps F as an SQL function. The default result is NULL. A std::runtime_error becomes an SQL
// error.
template <void (*F)(const Call&)>
void called(sqlite3_context* context, int count, sqlite3_value** values) {
  try {
    F(Call(context, count, values));
  } catch (const std::bad_alloc&) {
    StatementMemory::report_shortage();
    sqlite3_result_error_nomem(context);
  } catch (const std::runtime_error& error) {
    sqlite3_result_error(context, error.what(), -1);
  }
}

constexpr int kFunctionFlags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;

template <void (*F)(const Call&)>
void add_function(sqlite3* db, const char* name, int arguments, void* data = nullptr) {
  if (sqlite3_create_function_v2(db, name, arguments, kFunctionFlags, data, called<F>, nullptr,
                                 nullptr, nullptr) != SQLITE_OK)
    throw std::bad_alloc();
}

}  // namespace sql
