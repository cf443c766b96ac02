/* encode.c: writes a value as MessagePack, in the shortest form, as a plan directs. */
#include "codec.h"

/* Every CPython has this function, but it is part of the stable ABI only since 3.10. */
PyAPI_FUNC(const char*) PyUnicode_AsUTF8AndSize(PyObject* text, Py_ssize_t* size);

enum { EMPTY_MAP = 0x80, EMPTY_ARRAY = 0x90 };

typedef struct Output {
  uint8_t* begin;
  uint8_t* at;
  uint8_t* end;
  uint8_t first[1024]; /* most rows need no allocation */
} Output;

static bool grow(Output* out, size_t more) {
  const size_t used = (size_t)(out->at - out->begin);
  if (more > (size_t)PY_SSIZE_T_MAX / 2 || used > (size_t)PY_SSIZE_T_MAX / 4) return false;
  const bool is_first = out->begin == out->first;
  const size_t capacity = (is_first ? 16 : 2) * used + more; /* a page is copied only once */
  uint8_t* data = PyMem_Realloc(is_first ? NULL : out->begin, capacity);
  if (!data) return false;
  if (is_first) memcpy(data, out->first, used);
  out->begin = data;
  out->at = data + used;
  out->end = data + capacity;
  return true;
}

static inline bool reserve(Output* out, size_t size) {
  return size <= (size_t)(out->end - out->at) || grow(out, size);
}

/* Writes a code, and the lowest `width` bytes of a number in big-endian order. */
static ALWAYS_INLINE bool put(Output* out, uint64_t code, unsigned width, uint64_t number) {
  if (!reserve(out, 1 + width)) return false;
  uint8_t* at = out->at;
  *at++ = (uint8_t)code;
#pragma GCC unroll 8
  for (unsigned i = 0; i < width; ++i) at[i] = (uint8_t)(number >> 8 * (width - 1 - i));
  out->at = at + width;
  return true;
}

static inline bool put_bytes(Output* out, const char* data, size_t size) {
  if (!reserve(out, size)) return false;
  memcpy(out->at, data, size);
  out->at += size;
  return true;
}

/* `code` is that for one byte. Those for two and four bytes follow it. */
static ALWAYS_INLINE bool put_unsigned(Output* out, unsigned code, uint64_t number) {
  if (number <= UINT8_MAX) return put(out, code, 1, number);
  if (number <= UINT16_MAX) return put(out, code + 1, 2, number);
  return number <= UINT32_MAX && put(out, code + 2, 4, number);
}

/* `code` is that of an empty array or map. */
static bool put_count(Output* out, unsigned code, Py_ssize_t size) {
  const uint64_t count = (uint64_t)size;
  const unsigned wide = code == EMPTY_ARRAY ? 0xdc : 0xde;
  if (count < 16) return put(out, code + count, 0, 0);
  if (count <= UINT16_MAX) return put(out, wide, 2, count);
  return count <= UINT32_MAX && put(out, wide + 1, 4, count);
}

static ALWAYS_INLINE bool encode_int(PyObject* value, Output* out) {
  int overflow;
  const long long number = PyLong_AsLongLongAndOverflow(value, &overflow);
  const uint64_t bits = (uint64_t)number;
  if (overflow) return false;
  if (number >= -32 && number < 128) return put(out, bits, 0, 0);
  if (number > 0)
    return bits > UINT32_MAX ? put(out, 0xcf, 8, bits) : put_unsigned(out, 0xcc, bits);
  if (number >= INT8_MIN) return put(out, 0xd0, 1, bits);
  if (number >= INT16_MIN) return put(out, 0xd1, 2, bits);
  return number >= INT32_MIN ? put(out, 0xd2, 4, bits) : put(out, 0xd3, 8, bits);
}

static bool encode_float(PyObject* value, Output* out) {
  const double number = PyFloat_AsDouble(value);
  uint64_t bits;
  memcpy(&bits, &number, sizeof bits);
  return isfinite(number) && put(out, 0xcb, 8, bits);
}

static ALWAYS_INLINE bool encode_str(PyObject* value, Output* out) {
  Py_ssize_t length;
  const char* text = PyUnicode_AsUTF8AndSize(value, &length);
  if (!text) return false;
  const size_t size = (size_t)length;
  return (size < 32 ? put(out, 0xa0 + size, 0, 0) : put_unsigned(out, 0xd9, size)) &&
         put_bytes(out, text, size);
}

static bool encode_bytes(PyObject* value, Output* out) {
  const size_t size = (size_t)PyBytes_Size(value);
  return put_unsigned(out, 0xc4, size) && put_bytes(out, PyBytes_AsString(value), size);
}

static bool encode_in_python(PyObject* encoder, PyObject* value, Output* out) {
  PyObject* raw = PyObject_CallFunctionObjArgs(encoder, value, NULL);
  const bool is_done = raw && PyBytes_CheckExact(raw) &&
                       put_bytes(out, PyBytes_AsString(raw), (size_t)PyBytes_Size(raw));
  Py_XDECREF(raw);
  return is_done;
}

/* Runs no Python code, so the containers cannot change meanwhile. */
static bool encode_any(PyObject* value, int depth, Output* out) {
  if (PyLong_CheckExact(value)) return encode_int(value, out);
  if (PyUnicode_CheckExact(value)) return encode_str(value, out);
  if (PyBytes_CheckExact(value)) return encode_bytes(value, out);
  if (PyFloat_CheckExact(value)) return encode_float(value, out);
  if (PyBool_Check(value)) return put(out, value == Py_True ? 0xc3 : 0xc2, 0, 0);
  if (value == Py_None) return put(out, 0xc0, 0, 0);
  if (depth == 0) return false;
  if (PyDict_CheckExact(value)) {
    bool is_done = put_count(out, EMPTY_MAP, PyDict_Size(value));
    PyObject *key, *item;
    for (Py_ssize_t at = 0; is_done && PyDict_Next(value, &at, &key, &item);)
      is_done = encode_any(key, depth - 1, out) && encode_any(item, depth - 1, out);
    return is_done;
  }
  const bool is_list = PyList_CheckExact(value);
  if (!is_list && !PyTuple_CheckExact(value)) return false;
  bool is_done = put_count(out, EMPTY_ARRAY, Py_SIZE(value));
  for (Py_ssize_t i = 0; is_done && i < Py_SIZE(value); ++i)
    is_done = encode_any((is_list ? PyList_GetItem : PyTuple_GetItem)(value, i), depth - 1, out);
  return is_done;
}

static bool encode_value(const Plan* plan, PyObject* value, Output* out);

/* Integers and strings are most of what is written, so they take no call. Python code may run for
 * any other part, and remove it from its container. */
static ALWAYS_INLINE bool encode_part(const Plan* plan, PyObject* value, Output* out) {
  if (plan->shape == SHAPE_INT) return PyLong_CheckExact(value) && encode_int(value, out);
  if (plan->shape == SHAPE_STR) return PyUnicode_CheckExact(value) && encode_str(value, out);
  Py_INCREF(value);
  const bool is_done = encode_value(plan, value, out);
  Py_DECREF(value);
  return is_done;
}

static bool encode_list(const Plan* plan, PyObject* items, Output* out) {
  const bool is_list = PyList_CheckExact(items);
  if (!is_list && !PyTuple_CheckExact(items)) return false;
  const Py_ssize_t count = Py_SIZE(items);
  bool is_done = put_count(out, EMPTY_ARRAY, count);
  for (Py_ssize_t i = 0; is_done && i < count; ++i) {
    PyObject* item = is_list ? PyList_GetItem(items, i) : PyTuple_GetItem(items, i);
    is_done = encode_part(plan->parts, item, out) && Py_SIZE(items) == count;
  }
  return is_done;
}

/* Keys that need a conversion might merge, so they are unusual. Only an item can run Python code.
 */
static bool encode_map(const Plan* plan, PyObject* dict, Output* out) {
  const Py_ssize_t count = PyDict_Size(dict);
  bool is_done = plan->parts[0].shape != SHAPE_OTHER && put_count(out, EMPTY_MAP, count);
  PyObject *key, *item;
  Py_ssize_t at = 0, left = count;
  for (; is_done && PyDict_Next(dict, &at, &key, &item); --left)
    is_done = left > 0 && encode_part(&plan->parts[0], key, out) &&
              encode_part(&plan->parts[1], item, out) && PyDict_Size(dict) == count;
  return is_done && left == 0;
}

/* The first field's prefix includes the head of the array or map. */
static ALWAYS_INLINE bool encode_field(const Plan* field, PyObject* value, Output* out) {
  return (!field->prefix_size || put_bytes(out, field->prefix, (size_t)field->prefix_size)) &&
         encode_part(field, value, out);
}

static bool encode_tuple(const Plan* plan, PyObject* tuple, Output* out) {
  bool is_done = Py_SIZE(tuple) == plan->count;
  for (Py_ssize_t i = 0; is_done && i < plan->count; ++i)
    is_done = encode_field(&plan->parts[i], PyTuple_GetItem(tuple, i), out);
  return is_done;
}

static bool encode_dict_record(const Plan* plan, PyObject* dict, Output* out) {
  bool is_done = PyDict_Size(dict) == plan->count;
  for (const Plan *part = plan->parts, *end = part + plan->count; is_done && part < end; ++part) {
    PyObject* field = PyDict_GetItemWithError(dict, part->name);
    is_done = field && encode_field(part, field, out);
  }
  return is_done;
}

static bool encode_record(const Plan* plan, PyObject* record, Output* out) {
  bool is_done = (PyObject*)Py_TYPE(record) == plan->cls;
  for (const Plan *part = plan->parts, *end = part + plan->count; is_done && part < end; ++part) {
    PyObject* field = PyObject_GetAttr(record, part->name);
    is_done = field && encode_field(part, field, out);
    Py_XDECREF(field);
  }
  return is_done;
}

/* A constructor sets the fields in their order, and their names are interned. */
static bool has_only_fields(const Plan* plan, PyObject* record) {
  PyObject *dict = PyObject_GetAttr(record, dict_name), *key;
  const Plan *part = plan->parts, *end = part + plan->count;
  bool is_usual = dict && PyDict_CheckExact(dict);
  for (Py_ssize_t at = 0; is_usual && PyDict_Next(dict, &at, &key, NULL); is_usual = part < end)
    while (part < end && part->name != key) ++part;
  Py_XDECREF(dict);
  return is_usual;
}

static bool encode_value(const Plan* plan, PyObject* value, Output* out) {
  switch (plan->shape) {
    case SHAPE_INT:
    case SHAPE_STR:
      return encode_part(plan, value, out);
    case SHAPE_BOOL:
      return PyBool_Check(value) && encode_any(value, 0, out);
    case SHAPE_FLOAT:
      return PyFloat_CheckExact(value) && encode_float(value, out);
    case SHAPE_BYTES:
      return PyBytes_CheckExact(value) && encode_bytes(value, out);
    case SHAPE_ANY:
      return encode_any(value, ANY_DEPTH_MAX, out);
    case SHAPE_OPTIONAL:
      return value == Py_None ? put(out, 0xc0, 0, 0) : encode_value(plan->parts, value, out);
    case SHAPE_LIST:
      return encode_list(plan, value, out);
    case SHAPE_MAP:
      return PyDict_CheckExact(value) && encode_map(plan, value, out);
    case SHAPE_TUPLE:
      return PyTuple_CheckExact(value) && encode_tuple(plan, value, out);
    case SHAPE_RECORD:
      if (!plan->cls) return PyDict_CheckExact(value) && encode_dict_record(plan, value, out);
      return encode_record(plan, value, out);
    case SHAPE_ARGUMENT_RECORD:
      return encode_record(plan, value, out) && has_only_fields(plan, value);
    case SHAPE_OTHER:
      break;
  }
  return plan->convert && encode_in_python(plan->convert, value, out);
}

PyObject* codec_encode(PyObject* self, PyObject* value) {
  const Codec* codec = (Codec*)self;
  Output out;
  out.begin = out.at = out.first;
  out.end = out.first + sizeof out.first;
  PyObject* raw = encode_value(&codec->plan, value, &out)
                      ? PyBytes_FromStringAndSize((const char*)out.begin, out.at - out.begin)
                      : NULL;
  if (out.begin != out.first) PyMem_Free(out.begin);
  if (raw || !may_fall_back()) return raw;
  return PyObject_CallFunctionObjArgs(codec->fallback, value, NULL);
}
