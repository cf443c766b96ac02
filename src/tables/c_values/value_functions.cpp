// value_functions.cpp: the table of functions that each handle leads to (value_abi.h).
//
// Each function converts its arguments, runs an operation, and keeps the first error in the pool.
#include <cstring>
#include <new>

#include "tables/c_values/large_reply.hpp"
#include "tables/c_values/value_access.hpp"
#include "tables/c_values/value_copy.hpp"
#include "tables/types/plain_values.hpp"

namespace raftcs::tables::values {
namespace {

using Kind = Type::Kind;

// `step` returns a Status. Nothing runs after the first error.
template <class Step>
raftcs_status_t run(raftcs_value_t* handle, const Step& step) noexcept {
  Pool& pool = *value_of(handle)->pool;
  if (!pool.status().is_ok()) return pool.status().code();
  try {
    if (Status status = step(node_of(handle)); !status.is_ok())
      pool.fail(std::move(status));
    else if (pool.is_full())
      pool.fail(pool.check_room());
  } catch (const std::bad_alloc&) {
    pool.fail({RAFTCS_ERR_NO_MEMORY, "out of memory"});  // fits into the string itself
  }
  return pool.status().code();
}

// `step` returns a Result.
template <class T, class Step>
T run_for(raftcs_value_t* handle, T after_error, const Step& step) noexcept {
  T given = after_error;
  const raftcs_status_t code = run(handle, [&](Value* value) -> Status {
    RCS_ASSIGN(result, step(value));
    given = result;
    return Status::ok();
  });
  return code == RAFTCS_OK ? given : after_error;
}

template <class Step>
raftcs_value_t* run_for_handle(raftcs_value_t* handle, const Step& step) noexcept {
  raftcs_value_t* unusable = handle_of(value_of(handle)->pool->unusable());
  return run_for(handle, unusable, [&](Value* from) -> Result<raftcs_value_t*> {
    RCS_ASSIGN(value, step(from));
    return lasting_handle_of(value);
  });
}

raftcs_status_t value_status(raftcs_value_t* handle) noexcept {
  return value_of(handle)->pool->status().code();
}

// --- reading ------------------------------------------------------------------------------------

int32_t exists(raftcs_value_t* handle, const char* name) noexcept {
  return run_for<int32_t>(handle, 0, [&](Value* from) -> Result<int32_t> {
    RCS_ASSIGN(value, open(from, name));
    if (is_lost(*value)) return absence_of(*value);
    return holds(*value) == (value->type->kind == Kind::nil ? Holds::nil : Holds::value) ? 1 : 0;
  });
}

int32_t public_kind(Kind kind) {
  switch (kind) {
    case Kind::boolean:
      return RAFTCS_KIND_BOOL;
    case Kind::integer:
      return RAFTCS_KIND_INT;
    case Kind::real:
      return RAFTCS_KIND_FLOAT;
    case Kind::text:
      return RAFTCS_KIND_STR;
    case Kind::bytes:
      return RAFTCS_KIND_BYTES;
    case Kind::list:
      return RAFTCS_KIND_LIST;
    case Kind::map:
      return RAFTCS_KIND_MAP;
    case Kind::record:
      return RAFTCS_KIND_RECORD;
    case Kind::tuple:
      return RAFTCS_KIND_TUPLE;
    case Kind::nil:
    case Kind::optional:
      break;
  }
  return RAFTCS_KIND_NIL;
}

int32_t get_kind(raftcs_value_t* handle, const char* name) noexcept {
  return run_for<int32_t>(handle, RAFTCS_KIND_ABSENT, [&](Value* from) -> Result<int32_t> {
    RCS_ASSIGN(value, open(from, name));
    if (is_lost(*value)) return absence_of(*value);
    const Holds held = holds(*value);
    if (held == Holds::value) return public_kind(without_optional(*value->type).kind);
    return held == Holds::nil ? RAFTCS_KIND_NIL : RAFTCS_KIND_ABSENT;
  });
}

// `range` names what `read` accepts, for a value of the right kind that it cannot return.
template <class T, class Read>
T get_number(raftcs_value_t* handle, const char* name, Kind kind, const char* range,
             const Read& read) noexcept {
  if (value_status(handle) != RAFTCS_OK) return 0;
  if (const std::string_view field = peek(value_of(handle), name, kind); !field.empty()) {
    In in(field);
    if (const T number = read(in); !in.failed()) return number;
  }
  return run_for<T>(handle, 0, [&](Value* from) -> Result<T> {
    RCS_ASSIGN(value, open_scalar(from, name, kind));
    const std::string_view packed = contents_of(*value);
    In in(packed);
    if (const T number = read(in); !in.failed()) return number;
    if (kind != Kind::integer || !In(packed).next_is_integer()) return malformed(*value);
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label_of(*value) + " is " + literal_of(packed) + ", which does not fit " + range};
  });
}

int32_t get_bool(raftcs_value_t* handle, const char* name) noexcept {
  return get_number<int32_t>(handle, name, Kind::boolean, "",
                             [](In& in) { return in->read_bool("") ? 1 : 0; });
}

int64_t get_int(raftcs_value_t* handle, const char* name) noexcept {
  return get_number<int64_t>(
      handle, name, Kind::integer, "int64_t; use raftcs_get_uint", [](In& in) -> int64_t {
        const std::string_view rest = in.rest();  // The most frequent forms take no call.
        if (rest.size() > 2 && rest[0] == '\xcd')
          return static_cast<uint16_t>(number_after_tag(rest, 2));
        if (rest.size() > 4 && rest[0] == '\xce')
          return static_cast<uint32_t>(number_after_tag(rest, 4));
        return in->read_int("", INT64_MIN, INT64_MAX);
      });
}

uint64_t get_uint(raftcs_value_t* handle, const char* name) noexcept {
  return get_number<uint64_t>(
      handle, name, Kind::integer, "uint64_t; use raftcs_get_int", [](In& in) {
        return in->next_is_signed() ? static_cast<uint64_t>(in->read_int("", 0, INT64_MAX))
                                    : in->read_uint("", UINT64_MAX);
      });
}

double get_float(raftcs_value_t* handle, const char* name) noexcept {
  return get_number<double>(handle, name, Kind::real, "", [](In& in) {
    if (!in.next_is_integer()) return in->read_float("");
    constexpr int64_t kExactMax = int64_t{1} << 53;  // a service may write a whole float so
    return static_cast<double>(in->read_int("", -kExactMax, kExactMax));
  });
}

std::string_view get_text(raftcs_value_t* handle, const char* name, Kind kind) noexcept {
  return run_for<std::string_view>(handle, "", [&](Value* from) -> Result<std::string_view> {
    RCS_ASSIGN(value, open_scalar(from, name, kind));
    In in(contents_of(*value));
    const std::string_view text = in.text();
    if (in.failed()) return malformed(*value);
    if (kind == Kind::text && text.find('\0') != std::string_view::npos)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              label_of(*value) + " contains a NUL character; read it with raftcs_get_bytes"};
    return std::string_view(value->pool->lend(value, text), text.size());
  });
}

const char* get_str(raftcs_value_t* handle, const char* name) noexcept {
  return get_text(handle, name, Kind::text).data();
}

const void* get_bytes(raftcs_value_t* handle, const char* name, size_t* out_len) noexcept {
  const std::string_view bytes = get_text(handle, name, Kind::bytes);
  if (out_len != nullptr) *out_len = bytes.size();
  return bytes.data();
}

uint64_t count_items(raftcs_value_t* handle, const char* name) noexcept {
  return run_for<uint64_t>(handle, 0, [&](Value* value) { return count(value, name); });
}

// --- scalars from C -----------------------------------------------------------------------------

template <class Write>
Scalar make_scalar(Kind kind, const Write& write) {
  Scalar scalar{.kind = kind};
  Out out(&scalar.packed);
  write(out);
  return scalar;
}

Result<Scalar> scalar_of() { return Scalar{.packed = std::string(kNil)}; }
Result<Scalar> scalar_of(int64_t number) {
  return make_scalar(Kind::integer, [&](Out& out) { out.integer(number); });
}
Result<Scalar> scalar_of(uint64_t number) {
  return make_scalar(Kind::integer, [&](Out& out) { out.natural(number); });
}
Result<Scalar> scalar_of(double number) {
  return make_scalar(Kind::real, [&](Out& out) { out.real(number); });
}
Result<Scalar> scalar_of(bool flag) {
  return make_scalar(Kind::boolean, [&](Out& out) { out.boolean(flag); });
}

Result<Scalar> text_scalar(Kind kind, const void* data, size_t len) {
  constexpr size_t kBytesMax = 256 << 20;  // above any row or call
  if (len > kBytesMax)
    return {RAFTCS_ERR_TOO_LARGE, std::to_string(len) + " bytes are too many for one value"};
  const std::string_view text(static_cast<const char*>(data), len);
  return make_scalar(kind, [&](Out& out) { out.text(text); });
}
Result<Scalar> scalar_of(const char* text) {
  if (text == nullptr) return {RAFTCS_ERR_INVALID_ARGUMENT, "the string is NULL"};
  return text_scalar(Kind::text, text, std::strlen(text));
}
Result<Scalar> scalar_of(const void* data, size_t len) {
  if (data == nullptr && len != 0) return {RAFTCS_ERR_INVALID_ARGUMENT, "the bytes are NULL"};
  return text_scalar(Kind::bytes, len == 0 ? "" : data, len);
}

// --- writing ------------------------------------------------------------------------------------

template <class... Parts>
raftcs_status_t set(raftcs_value_t* handle, const char* name, Parts... parts) noexcept {
  return run(handle, [&](Value* in) -> Status {
    const Result<Scalar> scalar = scalar_of(parts...);
    if (scalar) return set_scalar(in, name, *scalar);
    RCS_ASSIGN(value, open(in, name));
    return scalar.status().with_context(label_of(*value) + " cannot be set");
  });
}

raftcs_status_t set_bool(raftcs_value_t* handle, const char* name, int32_t flag) noexcept {
  return set(handle, name, flag != 0);
}

template <Status (*kChange)(Value*)>
raftcs_status_t change(raftcs_value_t* handle, const char* name) noexcept {
  return run(handle, [&](Value* in) -> Status {
    RCS_ASSIGN(value, open(in, name));
    return kChange(value);
  });
}

Result<Value*> open_other(raftcs_value_t* handle) {
  RCS_ASSIGN(value, other_handle(handle));
  return open(value, nullptr);
}

raftcs_status_t set_value(raftcs_value_t* handle, const char* name, raftcs_value_t* from) noexcept {
  return run(handle, [&](Value* in) -> Status {
    RCS_ASSIGN(value, open(in, name));
    RCS_ASSIGN(source, open_other(from));
    return assign(value, source);
  });
}

// --- containers ---------------------------------------------------------------------------------

raftcs_value_t* field(raftcs_value_t* handle, const char* name) noexcept {
  return run_for_handle(handle, [&](Value* value) { return open(value, name); });
}

uint64_t count_fields(raftcs_value_t* handle) noexcept {
  return run_for<uint64_t>(handle, 0, [](Value* in) -> Result<uint64_t> {
    RCS_ASSIGN(value, open(in, nullptr));
    const Type& type = without_optional(*value->type);
    if (!has_fields(type)) return wrong_kind(label_of(*value), type, "a record or a tuple");
    return type.kind == Kind::record ? type.fields.size() : type.parts.size();
  });
}

const char* name_of_field(raftcs_value_t* handle, uint64_t position) noexcept {
  return run_for<const char*>(handle, "", [&](Value* in) -> Result<const char*> {
    RCS_ASSIGN(value, open(in, nullptr));
    const Type& type = without_optional(*value->type);
    if (type.kind != Kind::record) return wrong_kind(label_of(*value), type, "a record");
    if (position < type.fields.size()) return type.fields[position].name.c_str();
    return {RAFTCS_ERR_NOT_FOUND, label_of(*value) + " has " + std::to_string(type.fields.size()) +
                                      " fields, and none at position " + std::to_string(position)};
  });
}

template <class... Parts>
raftcs_value_t* at_scalar(raftcs_value_t* handle, Parts... parts) noexcept {
  return run_for_handle(handle, [&](Value* in) -> Result<Value*> {
    const Result<Scalar> key = scalar_of(parts...);
    if (key) return at(in, {&*key, 1});
    RCS_ASSIGN(value, resolve(in));
    return key.status().with_context("the key for " + label_of(*value));
  });
}

raftcs_value_t* at_value(raftcs_value_t* handle, raftcs_value_t* key) noexcept {
  return run_for_handle(handle, [&](Value* value) -> Result<Value*> {
    RCS_ASSIGN(source, open_other(key));
    const bool is_index = value->root && value->root->is_index();
    RCS_ASSIGN(elements, key_from(source, is_index ? NilKeys::allowed : NilKeys::refused));
    return at(value, elements);
  });
}

raftcs_value_t* at_bool(raftcs_value_t* handle, int32_t flag) noexcept {
  return at_scalar(handle, flag != 0);
}

raftcs_value_t* find_row(raftcs_value_t* handle) noexcept {
  return run_for_handle(handle, [](Value* in) -> Result<Value*> {
    RCS_ASSIGN(value, resolve(in));
    return root_of(value)->root->find();
  });
}

raftcs_value_t* append_item(raftcs_value_t* handle) noexcept {
  return run_for_handle(handle, append);
}

raftcs_value_t* key_handle(raftcs_value_t* handle) noexcept {
  return run_for_handle(handle, key_of);
}

raftcs_value_t* copy_handle(raftcs_value_t* handle) noexcept {
  return run_for_handle(handle, [](Value* in) -> Result<Value*> {
    RCS_ASSIGN(value, open(in, nullptr));
    return copy_of(value);
  });
}

raftcs_status_t erase_handle(raftcs_value_t* handle) noexcept {
  if (run_for(handle, false, erase)) return RAFTCS_OK;
  return value_status(handle) != RAFTCS_OK ? value_status(handle) : RAFTCS_ERR_NOT_FOUND;
}

void release_handle(raftcs_value_t* handle) noexcept { run(handle, release); }

// --- scans --------------------------------------------------------------------------------------

Result<Value*> bound_of(raftcs_value_t* handle) {
  if (handle == nullptr) return static_cast<Value*>(nullptr);
  RCS_ASSIGN(value, other_handle(handle));
  return resolve(value);
}

raftcs_value_t* scan_range(raftcs_value_t* handle, raftcs_value_t* start, raftcs_value_t* stop,
                           uint32_t flags) noexcept {
  return run_for_handle(handle, [&](Value* value) -> Result<Value*> {
    if ((flags & ~uint32_t{RAFTCS_SCAN_REVERSE | RAFTCS_SCAN_PREFIX | RAFTCS_SCAN_TRANSIENT}) != 0)
      return {RAFTCS_ERR_UNSUPPORTED, "a scan has a flag that this release does not know"};
    RCS_ASSIGN(low, bound_of(start));
    RCS_ASSIGN(high, bound_of(stop));
    return scan(value, {.start = low,
                        .stop = high,
                        .is_reversed = (flags & RAFTCS_SCAN_REVERSE) != 0,
                        .is_by_prefix = (flags & RAFTCS_SCAN_PREFIX) != 0,
                        .strings = (flags & RAFTCS_SCAN_TRANSIENT) != 0 ? StringLifetime::root
                                                                        : StringLifetime::call});
  });
}

int32_t next_item(raftcs_value_t* handle) noexcept {
  if (const Value* scan = value_of(handle);
      scan->cursor && scan->pool->status().is_ok() && scan->cursor->try_next())
    return 1;
  const bool has_item = run_for(handle, false, [](Value* in) -> Result<bool> {
    if (in->cursor) return in->cursor->next();
    RCS_ASSIGN(value, resolve(in));
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label_of(*value) + " is not a scan; call raftcs_scan first"};
  });
  return has_item ? 1 : 0;
}

void report_null_handle() noexcept {
  Pool* pool = Pool::of_running_method;
  if (pool == nullptr) return;
  run(handle_of(pool->unusable()), [](Value*) {
    return Status(RAFTCS_ERR_BAD_HANDLE,
                  "it has passed NULL as a handle. raftcs_find returns NULL if no row matches, so "
                  "test its result");
  });
}

}  // namespace

const raftcs_value_functions_t kValueFunctions = {
    .struct_size = sizeof(raftcs_value_functions_t),
    .value_status = value_status,
    .exists = exists,
    .get_kind = get_kind,
    .get_bool = get_bool,
    .get_int = get_int,
    .get_uint = get_uint,
    .get_float = get_float,
    .get_str = get_str,
    .get_bytes = get_bytes,
    .count = count_items,
    .set_bool = set_bool,
    .set_int = set<int64_t>,
    .set_uint = set<uint64_t>,
    .set_float = set<double>,
    .set_str = set<const char*>,
    .set_bytes = set<const void*, size_t>,
    .set_nil = change<set_nil>,
    .set_empty = change<set_empty>,
    .set_value = set_value,
    .field = field,
    .at_int = at_scalar<int64_t>,
    .at_uint = at_scalar<uint64_t>,
    .at_str = at_scalar<const char*>,
    .at_bytes = at_scalar<const void*, size_t>,
    .at_value = at_value,
    .append = append_item,
    .key = key_handle,
    .copy = copy_handle,
    .erase = erase_handle,
    .release = release_handle,
    .scan_range = scan_range,
    .next = next_item,
    .report_null_handle = report_null_handle,
    .at_bool = at_bool,
    .at_nil = at_scalar<>,
    .find = find_row,
    .field_count = count_fields,
    .field_name = name_of_field,
};

}  // namespace raftcs::tables::values
