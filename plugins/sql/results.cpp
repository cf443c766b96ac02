// results.cpp: encodes statement results as MessagePack.
#include "results.hpp"

#include <optional>

#include "../common/hash.hpp"

namespace sql {

Refusal refusal(AppCode code, std::string_view message) {
  Packer out;
  out.array(1);
  out.text(message);
  return {code, out.str()};
}

Refusal refusal(AppCode code, int64_t at) {
  Packer out;
  out.array(1);
  out.integer(at);
  return {code, out.str()};
}

Digest::Digest(const Prepared& one)
    : hash_(plugins::add_to_hash(static_cast<uint64_t>(one.width), one.columns)) {}
void Digest::add(std::string_view packed_row) { hash_ = plugins::add_to_hash(hash_, packed_row); }
std::string Digest::bytes() const {
  std::string out(8, '\0');
  for (unsigned i = 0; i < 8; ++i) out[i] = static_cast<char>(hash_ >> (8 * i));
  return out;
}

std::string_view read_sql(Unpacker* in, std::string_view last) {
  const Item sql = in->next();
  if (sql.kind == Kind::nil && last.data() != nullptr) return last;
  if (sql.kind != Kind::text) throw Malformed("the text of a statement is expected here");
  return sql.bytes;
}

size_t least_row_bytes(const Prepared& one) {
  size_t bytes = 0;
  for (int i = 0; i < one.width; ++i) {
    sqlite3_value* const value = sqlite3_column_value(one.made, i);
    const int type = sqlite3_value_type(value);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
      bytes += static_cast<size_t>(sqlite3_value_bytes(value));
  }
  return bytes;
}

void pack_row(const Prepared& one, Packer* out) {
  out->array(static_cast<size_t>(one.width));
  for (int i = 0; i < one.width; ++i) {
    const auto bytes = [&](const void* data) {
      if (data == nullptr && sqlite3_errcode(sqlite3_db_handle(one.made)) == SQLITE_NOMEM)
        throw std::bad_alloc();
      const auto size = static_cast<size_t>(sqlite3_column_bytes(one.made, i));
      return std::string_view(static_cast<const char*>(data), size);
    };
    switch (sqlite3_column_type(one.made, i)) {
      case SQLITE_INTEGER:
        out->integer(sqlite3_column_int64(one.made, i));
        break;
      case SQLITE_FLOAT:
        out->real(sqlite3_column_double(one.made, i));
        break;
      case SQLITE_TEXT:
        out->text(bytes(sqlite3_column_text(one.made, i)));
        break;
      case SQLITE_BLOB:
        out->blob(bytes(sqlite3_column_blob(one.made, i)));
        break;
      default:
        out->nil();
    }
  }
}

void check_size(size_t reply_bytes, size_t bytes_max) {
  if (reply_bytes <= bytes_max) return;
  // A command's error text is in the log and replicas compare it, so it must not change.
  if (bytes_max != kResultBytesMax) throw refusal(kTooLarge, "the reply would be too large");
  throw refusal(kTooLarge, "the reply would be too large: ask for less than 15 MiB at a time");
}

void add_head(const Prepared& one, Packer* out) {
  out->array(4);
  out->array(static_cast<size_t>(one.width));
  out->append(one.columns);
}

void add_result(Engine& engine, std::string_view sql, Unpacker* parameters, size_t bytes_max,
                Packer* out, std::string* digests) {
  size_t count_at = 0, rows = 0;
  std::optional<Digest> digest;
  const auto begin = [&](const Prepared& one) {
    if (digests != nullptr) *digests = digest.emplace(one).bytes();
    add_head(one, out);
  };
  const Prepared& one = engine.run(sql, parameters, [&](const Prepared& running) {
    if (rows++ == 0) {
      begin(running);
      count_at = out->open_array();
    }
    const size_t row_at = out->size();
    check_size(least_row_bytes(running), bytes_max);
    pack_row(running, out);
    if (digest) {
      digest->add(std::string_view(out->str()).substr(row_at));
      *digests += digest->bytes();
    }
    check_size(out->size() + (digests != nullptr ? digests->size() : 0), bytes_max);
    return true;
  });
  if (rows == 0) {
    begin(one);
    out->array(0);
  } else {
    out->resize(count_at, rows);
  }
  out->integer(engine.changes());
  out->integer(sqlite3_last_insert_rowid(engine.db().c()));
  engine.counts().note_result();
}

}  // namespace sql
