// fingerprint.cpp: see fingerprint.hpp.
//
// Services record the fingerprint and halt under another one. So the probes and the hash must never
// change, and must not depend on anything that a security update of SQLite changes.
#include "fingerprint.hpp"

#include <sqlite3.h>

#include <cstddef>

#include "portable_math.hpp"

namespace sql {
namespace {

// They expose the width of long double, fused multiply-add, and out-of-range conversions.
constexpr const char* kFingerprintProbes[] = {
    R"(select compile_options from pragma_compile_options
       where substr(compile_options, 1, 6) not in ('COMPIL', 'ATOMIC', 'MUTEX_', 'THREAD')
       order by 1)",
    R"(select 46.238232, 4.9e-324, 2.2250738585072011e-308, 1.7976931348623157e308,
         9007199254740993.0, 9007199254740993 > 9007199254740992.0, cast(1e19 as integer),
         1e19 % 7, round(1.5 * 1.19, 2), ltrim('.a.', '.'), upper(char(228)), x'61' like 'a')",
    R"(create table t as with recursive n(i) as (values (1) union all select i + 1 from n limit 32)
       select i, i * 46.238232 / 7 as x from n)",
    R"(select cast(i * 7919 || '.238232e' || (i * 19 - 310) as real), cast(x as text), quote(x),
         printf('%.2f %!.25e', x, x), round(x, i % 16), julianday(x * 1e7, 'unixepoch'),
         julianday('2000-01-01', x || ' days')
       from t)",
    "select sum(x), avg(1 / x), total(x * x) from t",
    "select log10(x), log2(x), log(3, x), degrees(x), radians(x), mod(x, 0.7) from t limit 8",
    "create virtual table f using fts5(a)",
    "insert into f select replace(hex(i * i * i), '3', ' ') from t",
    "select bm25(f, 1.1) from f where f match '5 OR 7 OR 9' order by rowid",
};

struct ProbeHash {  // FNV-1a
  uint32_t value = 2166136261U;

  void add(const void* data, size_t size) {
    for (size_t i = 0; i < size; ++i)
      value = (value ^ static_cast<const uint8_t*>(data)[i]) * 16777619U;
  }
  void add_row(sqlite3_stmt* row) {
    for (int i = 0; i < sqlite3_column_count(row); ++i) {
      if (sqlite3_column_type(row, i) == SQLITE_FLOAT) {
        const double real = sqlite3_column_double(row, i);
        add(&real, sizeof real);
      } else if (const void* text = sqlite3_column_text(row, i)) {
        add(text, static_cast<size_t>(sqlite3_column_bytes(row, i)) + 1);
      }
    }
  }
};

}  // namespace

uint32_t engine_fingerprint() {
  use_portable_math(true);
  ProbeHash hash;
  sqlite3* db = nullptr;
  int code = sqlite3_open(":memory:", &db);
  for (const char* probe : kFingerprintProbes) {
    if (code == SQLITE_NOMEM) break;
    sqlite3_stmt* statement = nullptr;
    code = sqlite3_prepare_v2(db, probe, -1, &statement, nullptr);
    while (statement != nullptr && (code = sqlite3_step(statement)) == SQLITE_ROW)
      hash.add_row(statement);
    hash.add(&code, sizeof code);  // a missing feature is a result too
    sqlite3_finalize(statement);
  }
  sqlite3_close(db);
  sqlite3_shutdown();
  return code == SQLITE_NOMEM ? 0 : hash.value;
}

}  // namespace sql
