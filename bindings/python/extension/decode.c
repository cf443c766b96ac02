/* decode.c: builds Python objects from MessagePack, as a plan directs. */
#include "codec.h"

static inline bool has(const Input* in, uint64_t size) {
  return size <= (uint64_t)(in->end - in->at);
}

/* Reads a big-endian number of 1, 2, 4 or 8 bytes. */
static inline bool take(Input* in, unsigned width, uint64_t* number) {
  if (!has(in, width)) return false;
  const uint8_t* at = in->at;
  uint64_t value = at[0];
  if (width >= 2) value = value << 8 | at[1];
  if (width >= 4) value = value << 16 | (uint64_t)at[2] << 8 | at[3];
  for (unsigned i = 4; i < width; ++i) value = value << 8 | at[i];
  in->at += width;
  *number = value;
  return true;
}

static ALWAYS_INLINE PyObject* decode_int(unsigned code, Input* in) {
  uint64_t bits;
  if (code < 0x80) return PyLong_FromLong((long)code);
  /* A constant width makes take() much shorter. */
  if (code == 0xcd) return take(in, 2, &bits) ? PyLong_FromLong((long)bits) : NULL;
  if (code == 0xce) return take(in, 4, &bits) ? PyLong_FromLongLong((long long)bits) : NULL;
  if (code >= 0xe0) return PyLong_FromLong((long)code - 256);
  if (code < 0xcc || code > 0xd3) return NULL;
  const unsigned width = 1U << (code & 3);
  if (!take(in, width, &bits)) return NULL;
  if (code < 0xd0) return bits > INT64_MAX ? NULL : PyLong_FromLongLong((long long)bits);
  const uint64_t sign = (uint64_t)1 << (8 * width - 1);
  return PyLong_FromLongLong((long long)((bits ^ sign) - sign));
}

static inline const char* take_bytes(Input* in, uint64_t size) {
  if (!has(in, size)) return NULL;
  in->at += size;
  return (const char*)in->at - size;
}

static inline bool is_str(unsigned code) {
  return code >> 5 == 5 || (code >= 0xd9 && code <= 0xdb);
}

static ALWAYS_INLINE const char* take_str(unsigned code, Input* in, uint64_t* size) {
  *size = code & 31;
  if (!is_str(code) || (code >= 0xd9 && !take(in, 1U << (code - 0xd9), size))) return NULL;
  return take_bytes(in, *size);
}

static ALWAYS_INLINE PyObject* decode_str(unsigned code, Input* in) {
  uint64_t size;
  const char* text = take_str(code, in, &size);
  return text ? PyUnicode_DecodeUTF8(text, (Py_ssize_t)size, NULL) : NULL;
}

static PyObject* decode_bytes(unsigned code, Input* in) {
  uint64_t size;
  if (code < 0xc4 || code > 0xc6 || !take(in, 1U << (code - 0xc4), &size)) return NULL;
  const char* data = take_bytes(in, size);
  return data ? PyBytes_FromStringAndSize(data, (Py_ssize_t)size) : NULL;
}

static PyObject* decode_float(unsigned code, Input* in) {
  uint64_t bits;
  double number;
  if (code != 0xcb || !take(in, 8, &bits)) return NULL;
  memcpy(&number, &bits, sizeof number);
  return isfinite(number) ? PyFloat_FromDouble(number) : NULL;
}

static PyObject* decode_bool(unsigned code) {
  return code == 0xc2 || code == 0xc3 ? PyBool_FromLong(code == 0xc3) : NULL;
}

static PyObject* decode_any_scalar(unsigned code, Input* in) {
  if (code == 0xc2 || code == 0xc3) return decode_bool(code);
  if (code == 0xcb) return decode_float(code, in);
  if (code >= 0xc4 && code <= 0xc6) return decode_bytes(code, in);
  return is_str(code) ? decode_str(code, in) : decode_int(code, in);
}

static inline bool is_array(unsigned code) { return code >> 4 == 9 || code >> 1 == 0xdc >> 1; }
static inline bool is_map(unsigned code) { return code >> 4 == 8 || code >> 1 == 0xde >> 1; }

/* Requires: `code` begins an array or a map. */
static inline bool take_count(unsigned code, Input* in, uint64_t* count) {
  *count = code & 15;
  return code < 0xdc || take(in, 2U << (code & 1), count);
}

/* Takes over the reference to `item`, which may be NULL. A failure clears the list. */
static inline void append(PyObject** list, PyObject* item) {
  if (!item || PyList_Append(*list, item) < 0) Py_CLEAR(*list);
  Py_XDECREF(item);
}

/* A string stays bytes, and a map becomes a flat tuple. A false count allocates nothing. */
static PyObject* decode_any(int depth, Input* in) {
  if (!has(in, 1)) return NULL;
  const unsigned code = *in->at++;
  uint64_t size;
  if (code == 0xc0) return Py_BuildValue("");
  if (code == 0xcf) return take(in, 8, &size) ? PyLong_FromUnsignedLongLong(size) : NULL;
  if (is_str(code)) {
    const char* text = take_str(code, in, &size);
    return text ? PyBytes_FromStringAndSize(text, (Py_ssize_t)size) : NULL;
  }
  if (!is_array(code) && !is_map(code)) return decode_any_scalar(code, in);
  if (depth == 0 || !take_count(code, in, &size)) return NULL;
  PyObject* list = PyList_New(0);
  for (size *= is_map(code) ? 2 : 1; list && size > 0; --size)
    append(&list, decode_any(depth - 1, in));
  if (!list || is_array(code)) return list;
  PyObject* pairs = PyList_AsTuple(list);
  Py_DECREF(list);
  return pairs;
}

/* Integers and strings are most of what is read, so they take no call. */
static ALWAYS_INLINE PyObject* decode_part(const Plan* plan, Input* in) {
  if (!plan->convert && has(in, 1)) {
    if (plan->shape == SHAPE_INT) return decode_int(*in->at++, in);
    if (plan->shape == SHAPE_STR) return decode_str(*in->at++, in);
  }
  return decode_value(plan, in);
}

static inline bool take_prefix(const Plan* plan, Input* in) {
  const char* found = take_bytes(in, (uint64_t)plan->prefix_size);
  if (!found) return false;
  if (plan->prefix_size == 1) return *found == *plan->prefix;
  return memcmp(found, plan->prefix, (size_t)plan->prefix_size) == 0;
}

static PyObject* decode_list(unsigned code, const Plan* item, Input* in) {
  uint64_t count;
  if (!is_array(code) || !take_count(code, in, &count)) return NULL;
  /* Constructors run meanwhile, so the list must never have empty places. */
  PyObject* list = PyList_New(0);
  for (; list && count > 0; --count) append(&list, decode_part(item, in));
  return list;
}

static PyObject* decode_map(unsigned code, const Plan* parts, Input* in) {
  uint64_t count;
  if (!is_map(code) || !take_count(code, in, &count)) return NULL;
  PyObject* dict = PyDict_New();
  for (uint64_t left = count; dict && left > 0; --left) {
    PyObject* key = decode_part(&parts[0], in);
    PyObject* item = key ? decode_part(&parts[1], in) : NULL;
    if (!item || PyDict_SetItem(dict, key, item) < 0) Py_CLEAR(dict);
    Py_XDECREF(key);
    Py_XDECREF(item);
  }
  if (dict && (uint64_t)PyDict_Size(dict) != count) Py_CLEAR(dict); /* it has a key twice */
  return dict;
}

static PyObject* dict_of(const Plan* plan, PyObject* fields) {
  PyObject* dict = PyDict_New();
  for (Py_ssize_t i = 0; dict && i < plan->count; ++i)
    if (PyDict_SetItem(dict, plan->parts[i].name, PyTuple_GetItem(fields, i)) < 0) Py_CLEAR(dict);
  return dict;
}

/* The first field's prefix includes the head of the array or map. */
static ALWAYS_INLINE PyObject* decode_field(const Plan* field, Input* in) {
  return !field->prefix_size || take_prefix(field, in) ? decode_part(field, in) : NULL;
}

/* A program may replace a constructor at any time, as a mock does. */
static inline bool has_plain_constructor(const Plan* plan) {
  if (!plan->plain_new || new_of(plan->cls) != plan->plain_new) return false;
  if (PyType_GetSlot((PyTypeObject*)plan->cls, Py_tp_setattro) != plan->plain_setattr) return false;
  PyObject* init = PyObject_GetAttr(plan->cls, init_name);
  Py_XDECREF(init);
  return init == plan->plain_init;
}

/* Does what the plain constructor would do, without a Python frame. */
static inline PyObject* assign_fields(const Plan* plan, Input* in) {
  PyObject* record = plan->plain_new((PyTypeObject*)plan->cls, no_arguments, NULL);
  if (!record) return NULL;
  for (const Plan *field = plan->parts, *end = field + plan->count; field < end; ++field) {
    PyObject* value = decode_field(field, in);
    const int status = value ? PyObject_GenericSetAttr(record, field->name, value) : -1;
    Py_XDECREF(value);
    if (status < 0) {
      Py_DECREF(record);
      return NULL;
    }
  }
  return record;
}

static PyObject* decode_fields(const Plan* plan, Input* in) {
  if (has_plain_constructor(plan)) return assign_fields(plan, in);
  if (plan->plain_new && PyErr_Occurred()) return NULL;
  PyObject* fields = PyTuple_New(plan->count);
  if (!fields) return NULL;
  const Plan* part = plan->parts;
  for (Py_ssize_t i = 0; i < plan->count; ++i, ++part) {
    PyObject* value = decode_field(part, in);
    if (!value || PyTuple_SetItem(fields, i, value) < 0) {
      Py_DECREF(fields);
      return NULL;
    }
  }
  if (plan->shape == SHAPE_TUPLE) return fields;
  PyObject* record = plan->cls ? PyObject_Call(plan->cls, fields, NULL) : dict_of(plan, fields);
  Py_DECREF(fields);
  return record;
}

static inline PyObject* decode_unconverted(const Plan* plan, Input* in) {
  if (!has(in, 1)) return NULL;
  switch (plan->shape) {
    case SHAPE_OTHER:
      return decode_any_scalar(*in->at++, in);
    case SHAPE_BOOL:
      return decode_bool(*in->at++);
    case SHAPE_INT:
      return decode_int(*in->at++, in);
    case SHAPE_FLOAT:
      return decode_float(*in->at++, in);
    case SHAPE_STR:
      return decode_str(*in->at++, in);
    case SHAPE_BYTES:
      return decode_bytes(*in->at++, in);
    case SHAPE_ANY:
      return decode_any(ANY_DEPTH_MAX, in);
    case SHAPE_OPTIONAL:
      if (*in->at != 0xc0) return decode_value(plan->parts, in);
      ++in->at;
      Py_INCREF(Py_None);
      return Py_None;
    case SHAPE_LIST:
      return decode_list(*in->at++, plan->parts, in);
    case SHAPE_MAP:
      return decode_map(*in->at++, plan->parts, in);
    case SHAPE_TUPLE:
    case SHAPE_RECORD:
    case SHAPE_ARGUMENT_RECORD:
      return decode_fields(plan, in);
  }
  return NULL;
}

PyObject* decode_value(const Plan* plan, Input* in) {
  PyObject* value = decode_unconverted(plan, in);
  if (!value || !plan->convert) return value;
  PyObject* converted = PyObject_CallFunctionObjArgs(plan->convert, value, NULL);
  Py_DECREF(value);
  return converted;
}

bool skip_value(const Plan* plan, Input* in) {
  if (plan->shape == SHAPE_INT && !plan->convert && has(in, 1)) {
    const unsigned code = *in->at;
    if (code < 0x80) return take_bytes(in, 1);
    if (code >= 0xcc && code <= 0xce) return take_bytes(in, 1 + (1U << (code & 3)));
  }
  PyObject* value = decode_value(plan, in);
  Py_XDECREF(value);
  return value != NULL;
}

PyObject* codec_decode(PyObject* self, PyObject* raw) {
  const Codec* codec = (Codec*)self;
  if (PyBytes_CheckExact(raw)) {
    const uint8_t* data = (const uint8_t*)PyBytes_AsString(raw);
    Input in = {data, data + PyBytes_Size(raw)};
    PyObject* value = decode_value(&codec->plan, &in);
    if (value && in.at == in.end) return value;
    Py_XDECREF(value);
  }
  return may_fall_back() ? PyObject_CallFunctionObjArgs(codec->fallback, raw, NULL) : NULL;
}
