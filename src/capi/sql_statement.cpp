// sql_statement.cpp: statements of raftcs_sql.h: parameters in, rows out, as sqlite3.h has them.
#include <charconv>
#include <cmath>
#include <limits>
#include <type_traits>

#include "capi/guard.hpp"
#include "capi/sql.hpp"

namespace raftcs::capi {
namespace {

constexpr uint8_t kBin8 = 0xc4, kBin32 = 0xc6;
constexpr size_t kChangeFirst = 32;
static_assert(sizeof(raftcs_sql_change_t) >= kChangeFirst);

template <class T>
T number_in(std::string_view text);

// Whether a decimal that a double cannot hold is too large, rather than too close to zero.
bool is_huge(std::string_view decimal) {
  const size_t e = std::min(decimal.find_first_of("eE"), decimal.size());
  const auto point = static_cast<int64_t>(std::min(decimal.find('.'), e));
  const auto first_digit = static_cast<int64_t>(decimal.find_first_of("123456789"));
  return number_in<int64_t>(decimal.substr(std::min(e + 1, decimal.size()))) > first_digit - point;
}

// Parses the number at the start of a string, as SQLite does.
template <class T>
T number_in(std::string_view text) {
  while (!text.empty() && (text[0] == ' ' || (text[0] >= '\t' && text[0] <= '\r')))
    text.remove_prefix(1);
  const bool is_negative = text.starts_with('-');
  if (text.starts_with('+')) text.remove_prefix(1);
  const size_t digit = is_negative ? 1 : 0;
  const bool is_number =
      text.size() > digit && (text[digit] == '.' || (text[digit] >= '0' && text[digit] <= '9'));
  T number = 0;
  if (!is_number) return number;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc::result_out_of_range) return number;
  if constexpr (std::is_integral_v<T>) {
    return is_negative ? std::numeric_limits<T>::min() : std::numeric_limits<T>::max();
  } else {
    number = is_huge({text.data(), end}) ? std::numeric_limits<T>::infinity() : 0;
    return is_negative ? -number : number;
  }
}

int64_t whole(double real) {
  if (std::isnan(real)) return 0;
  if (real <= -9223372036854775808.0) return INT64_MIN;
  return real >= 9223372036854775808.0 ? INT64_MAX : static_cast<int64_t>(real);
}

// Formats as SQLite does, always with a decimal point.
std::string text_of(double real) {
  if (std::isinf(real)) return real < 0 ? "-Inf" : "Inf";
  if (real == 0) return "0.0";  // without a sign
  char digits[32];
  const auto end =
      std::to_chars(digits, digits + sizeof digits, real, std::chars_format::general, 15);
  std::string text(digits, end.ptr);
  if (text.find('.') == text.npos) text.insert(std::min(text.find('e'), text.size()), ".0");
  return text;
}

const raftcs_sql_stmt::Value* value_at(const raftcs_sql_stmt_t* stmt, int i) {
  if (!is_handle(stmt) || i < 0 || static_cast<size_t>(i) >= stmt->row.size()) return nullptr;
  return &stmt->row[static_cast<size_t>(i)];
}

template <class F>
int bind(raftcs_sql_stmt_t* stmt, int i, F&& pack) {
  if (!is_handle(stmt)) return RAFTCS_SQL_MISUSE;
  if (i < 1 || static_cast<size_t>(i) > stmt->values.size())
    return stmt->db.fail(RAFTCS_SQL_RANGE, "column index out of range");
  return sql_guard(stmt->db, [&]() -> int {
    sql::Message out;
    pack(out);
    stmt->values[static_cast<size_t>(i) - 1] = out.take().str();
    return RAFTCS_SQL_OK;
  });
}

void release(const void* data, raftcs_sql_destructor_t destructor) {
  const auto kind = reinterpret_cast<intptr_t>(destructor);  // RAFTCS_SQL_STATIC, _TRANSIENT
  if (kind != 0 && kind != -1) destructor(const_cast<void*>(data));
}

}  // namespace
}  // namespace raftcs::capi

using namespace raftcs;

int raftcs_sql_stmt::step() {
  if (follow) return step_follow();
  if (!is_running_) {
    sql::Message out;
    out.array(1).array(2).text(sql).array(values.size());
    for (const std::string& value : values) out.packed(value);
    if (const int code = read(db.run(out.take()))) return code;
    seen_ = 0;
    is_running_ = true;
  }
  while (left_ == 0 && has_more_)
    if (const int code = read(db.more(result_))) return code;
  if (left_ == 0) {
    db.protocol->saw(result_, seen_, RAFTCS_SQL_SAW_END);
    reset();
    return RAFTCS_SQL_DONE;
  }
  read_row();
  --left_;
  db.protocol->saw(result_, ++seen_, 0);
  return RAFTCS_SQL_ROW;
}

int raftcs_sql_stmt::step_follow() {
  row.clear();
  change_ = {};
  if (left_ == 0) {
    const auto step = follow->next(db.protocol->waits().for_lock_ms);
    if (!step) return db.fail(RAFTCS_SQL_BUSY, "timed out waiting for a change");
    if (step->next == RAFTCS_SQL_FOLLOWER_FAILED)
      return db.fail(step->code, step->text, step->outcome);
    data_ = step->data;
    in_.emplace(data_);
    left_ = in_->read_array("changes");
  }
  const wire::MsgpackIn at = *in_;
  try {
    read_change();
  } catch (...) {  // out of memory: the next step returns this change
    in_.emplace(at);
    throw;
  }
  --left_;
  return RAFTCS_SQL_ROW;
}

// [kind, table, version, last, [names], [values]]
void raftcs_sql_stmt::read_change() {
  in_->read_array("change");
  raftcs_sql_change_t change = {};
  change.kind = static_cast<int32_t>(in_->read_int("kind", 0, INT32_MAX));
  table_ = in_->read_str("table", UINT32_MAX);
  change.table = table_.c_str();
  change.version = in_->read_int("version", 0, INT64_MAX);
  change.last = in_->read_int("last", 0, INT64_MAX);
  columns.resize(in_->read_array("names"));
  for (Column& column : columns) column.name = in_->read_str("name", UINT32_MAX);
  read_row();
  change_ = change;
}

int raftcs_sql_stmt::copy_change_to(raftcs_sql_change_t* out_change) const {
  const auto bad = capi::write_struct(change_, capi::kChangeFirst, out_change);
  return bad == RAFTCS_OK ? int{RAFTCS_SQL_OK} : int{RAFTCS_SQL_MISUSE};
}

void raftcs_sql_stmt::reset() {
  if (follow) return row.clear();  // a feed resumes after the last change returned
  if (is_running_) db.protocol->saw(result_, seen_, RAFTCS_SQL_SAW_ENOUGH);
  is_running_ = false;
  has_more_ = false;
  left_ = 0;
  row.clear();
}

int raftcs_sql_stmt::read(const sql::Turn& turn) {
  if (turn.code != RAFTCS_SQL_OK)
    return turn.code < 0 || turn.code == RAFTCS_SQL_CONFLICT ? turn.code : turn.code & 0xff;
  data_ = turn.data;
  result_ = turn.result;
  in_.emplace(data_);
  const sql::ResultHead head = sql::read_result(*in_, data_);
  has_more_ = !head.more.empty();
  if (kind == sql::Kind::kCommand) {
    db.changes = head.changes;
    db.changed_by = result_;
  }
  if (head.last_id != 0) db.id_by = result_;
  in_.emplace(data_);
  in_->read_array("result");
  columns.resize(in_->read_array("columns"));
  for (Column& column : columns) {
    in_->read_array("column");
    column.name = in_->read_str("name", UINT32_MAX);
    column.is_declared = !in_->take_nil();
    if (column.is_declared) column.declared = in_->read_str("type", UINT32_MAX);
  }
  left_ = in_->read_array("rows");
  return in_->failed() ? db.fail(RAFTCS_ERR_MALFORMED, in_->error_text()) : RAFTCS_SQL_OK;
}

void raftcs_sql_stmt::read_row() {
  row.clear();
  row.resize(in_->read_array("row"));
  for (Value& value : row) {
    if (in_->take_nil()) continue;
    const uint8_t tag = in_->remaining() > 0 ? data_[in_->position()] : 0;
    if (in_->next_is_float()) {
      value.type = RAFTCS_SQL_FLOAT;
      value.real = in_->read_float("real");
    } else if (in_->next_is_str()) {
      value.type = RAFTCS_SQL_TEXT;
      value.bytes = in_->read_str("text", UINT32_MAX);
    } else if (tag >= capi::kBin8 && tag <= capi::kBin32) {
      value.type = RAFTCS_SQL_BLOB;
      value.bytes = in_->read_bin_view("blob", UINT32_MAX);
    } else {
      value.type = RAFTCS_SQL_INTEGER;
      value.integer = in_->read_int("integer", INT64_MIN, INT64_MAX);
    }
  }
}

int raftcs_sql_prepare(raftcs_sql_t* db, const char* sql, int bytes, raftcs_sql_stmt_t** out_stmt,
                       const char** out_tail) {
  if (!capi::is_handle(db) || !sql || !out_stmt) return RAFTCS_SQL_MISUSE;
  *out_stmt = nullptr;
  return capi::sql_guard(*db, [&]() -> int {
    const size_t size = bytes < 0 ? std::strlen(sql) : strnlen(sql, static_cast<size_t>(bytes));
    const sql::Statement found = sql::first_statement({sql, size});
    if (out_tail) *out_tail = sql + found.behind;
    if (found.text.empty()) return RAFTCS_SQL_OK;
    auto stmt = std::make_unique<raftcs_sql_stmt>(*db);
    stmt->sql = found.text;
    stmt->kind = found.kind;
    stmt->parameters = sql::parameters_of(found.text);
    stmt->values.assign(stmt->parameters.size(), "\xc0");
    *out_stmt = stmt.release();
    return RAFTCS_SQL_OK;
  });
}

int raftcs_sql_finalize(raftcs_sql_stmt_t* stmt) {
  if (!stmt) return RAFTCS_SQL_OK;
  if (!capi::is_handle(stmt)) return RAFTCS_SQL_MISUSE;
  stmt->reset();
  delete stmt;
  return RAFTCS_SQL_OK;
}

int raftcs_sql_step(raftcs_sql_stmt_t* stmt) {
  if (!capi::is_handle(stmt)) return RAFTCS_SQL_MISUSE;
  return capi::sql_guard(stmt->db, [&] { return stmt->step(); });
}

int raftcs_sql_reset(raftcs_sql_stmt_t* stmt) {
  if (!capi::is_handle(stmt)) return RAFTCS_SQL_MISUSE;
  stmt->reset();
  return RAFTCS_SQL_OK;
}

int raftcs_sql_bind_null(raftcs_sql_stmt_t* stmt, int i) {
  return capi::bind(stmt, i, [](sql::Message& out) { out.nil(); });
}
int raftcs_sql_bind_int(raftcs_sql_stmt_t* stmt, int i, int value) {
  return raftcs_sql_bind_int64(stmt, i, value);
}
int raftcs_sql_bind_int64(raftcs_sql_stmt_t* stmt, int i, int64_t value) {
  return capi::bind(stmt, i, [&](sql::Message& out) { out.number(value); });
}
int raftcs_sql_bind_double(raftcs_sql_stmt_t* stmt, int i, double value) {
  return capi::bind(stmt, i, [&](sql::Message& out) {
    std::isnan(value) ? out.nil() : out.real(value);  // as SQLite does
  });
}
int raftcs_sql_bind_text(raftcs_sql_stmt_t* stmt, int i, const char* text, int bytes,
                         raftcs_sql_destructor_t destructor) {
  const int code = capi::bind(stmt, i, [&](sql::Message& out) {
    if (!text)
      out.nil();
    else
      out.text({text, bytes < 0 ? std::strlen(text) : static_cast<size_t>(bytes)});
  });
  capi::release(text, destructor);
  return code;
}
int raftcs_sql_bind_blob(raftcs_sql_stmt_t* stmt, int i, const void* data, int bytes,
                         raftcs_sql_destructor_t destructor) {
  const int code = capi::bind(stmt, i, [&](sql::Message& out) {
    if (!data)
      out.nil();
    else
      out.blob({static_cast<const char*>(data), static_cast<size_t>(std::max(bytes, 0))});
  });
  capi::release(data, destructor);
  return code;
}

int raftcs_sql_clear_bindings(raftcs_sql_stmt_t* stmt) {
  if (!capi::is_handle(stmt)) return RAFTCS_SQL_MISUSE;
  for (std::string& value : stmt->values) value = "\xc0";
  return RAFTCS_SQL_OK;
}

int raftcs_sql_bind_parameter_count(raftcs_sql_stmt_t* stmt) {
  return capi::is_handle(stmt) ? static_cast<int>(stmt->values.size()) : 0;
}

int raftcs_sql_bind_parameter_index(raftcs_sql_stmt_t* stmt, const char* name) {
  if (!capi::is_handle(stmt) || !name) return 0;
  for (size_t i = 0; i < stmt->parameters.size(); ++i)
    if (stmt->parameters[i] == name) return static_cast<int>(i) + 1;
  return 0;
}

int raftcs_sql_column_count(raftcs_sql_stmt_t* stmt) {
  return capi::is_handle(stmt) ? static_cast<int>(stmt->columns.size()) : 0;
}

const char* raftcs_sql_column_name(raftcs_sql_stmt_t* stmt, int i) {
  if (i < 0 || i >= raftcs_sql_column_count(stmt)) return nullptr;
  return stmt->columns[static_cast<size_t>(i)].name.c_str();
}

const char* raftcs_sql_column_decltype(raftcs_sql_stmt_t* stmt, int i) {
  if (i < 0 || i >= raftcs_sql_column_count(stmt)) return nullptr;
  const auto& column = stmt->columns[static_cast<size_t>(i)];
  return column.is_declared ? column.declared.c_str() : nullptr;
}

int raftcs_sql_column_type(raftcs_sql_stmt_t* stmt, int i) {
  const auto* value = capi::value_at(stmt, i);
  return value ? value->type : int{RAFTCS_SQL_NULL};
}

int raftcs_sql_column_int(raftcs_sql_stmt_t* stmt, int i) {
  return static_cast<int>(raftcs_sql_column_int64(stmt, i));
}

int64_t raftcs_sql_column_int64(raftcs_sql_stmt_t* stmt, int i) {
  const auto* value = capi::value_at(stmt, i);
  if (!value) return 0;
  if (value->type == RAFTCS_SQL_FLOAT) return capi::whole(value->real);
  return value->type == RAFTCS_SQL_INTEGER ? value->integer
                                           : capi::number_in<int64_t>(value->bytes);
}

double raftcs_sql_column_double(raftcs_sql_stmt_t* stmt, int i) {
  const auto* value = capi::value_at(stmt, i);
  if (!value) return 0;
  if (value->type == RAFTCS_SQL_INTEGER) return static_cast<double>(value->integer);
  return value->type == RAFTCS_SQL_FLOAT ? value->real : capi::number_in<double>(value->bytes);
}

const unsigned char* raftcs_sql_column_text(raftcs_sql_stmt_t* stmt, int i) {
  if (!capi::value_at(stmt, i)) return nullptr;
  auto& value = stmt->row[static_cast<size_t>(i)];
  if (value.type == RAFTCS_SQL_NULL) return nullptr;
  if (!value.has_text) {
    const int code = capi::sql_guard(stmt->db, [&]() -> int {
      if (value.type == RAFTCS_SQL_INTEGER)
        value.text = std::to_string(value.integer);
      else
        value.text =
            value.type == RAFTCS_SQL_FLOAT ? capi::text_of(value.real) : std::string(value.bytes);
      return RAFTCS_SQL_OK;
    });
    if (code != RAFTCS_SQL_OK) return nullptr;
    value.has_text = true;
  }
  return reinterpret_cast<const unsigned char*>(value.text.c_str());
}

const void* raftcs_sql_column_blob(raftcs_sql_stmt_t* stmt, int i) {
  const auto* value = capi::value_at(stmt, i);
  if (!value || value->type == RAFTCS_SQL_NULL) return nullptr;
  const bool has_bytes = value->type == RAFTCS_SQL_TEXT || value->type == RAFTCS_SQL_BLOB;
  if (has_bytes) return value->bytes.empty() ? nullptr : value->bytes.data();
  return raftcs_sql_column_text(stmt, i);
}

int raftcs_sql_column_bytes(raftcs_sql_stmt_t* stmt, int i) {
  const auto* value = capi::value_at(stmt, i);
  if (!value || value->type == RAFTCS_SQL_NULL) return 0;
  if (value->type == RAFTCS_SQL_TEXT || value->type == RAFTCS_SQL_BLOB)
    return static_cast<int>(value->bytes.size());
  return raftcs_sql_column_text(stmt, i) ? static_cast<int>(value->text.size()) : 0;
}
