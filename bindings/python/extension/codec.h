/* codec.h: what the files of the extension raftcs._rows share. _rows.pyi describes its interface.
 *
 * The extension converts only usual values. For any other value, and after any error, the Python
 * code converts the same input again. So a function that fails need not set an exception. */
#ifndef RAFTCS_PYTHON_CODEC_H
#define RAFTCS_PYTHON_CODEC_H

#define Py_LIMITED_API 0x03090000
#include <Python.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* A build with new headers must run on old interpreters. These macros of 3.12 take no reference,
 * and the formats with '#' of 3.13 fail there. Without PY_SSIZE_T_CLEAN, such a format fails in the
 * tests too. */
#undef Py_RETURN_NONE
#undef Py_RETURN_TRUE
#undef Py_RETURN_FALSE

/* In the order of _SHAPES in _compiled_codec.py. */
typedef enum Shape {
  SHAPE_OTHER, /* decoded as any scalar, and encoded by `convert` */
  SHAPE_BOOL,
  SHAPE_INT,
  SHAPE_FLOAT,
  SHAPE_STR,
  SHAPE_BYTES,
  SHAPE_ANY, /* as pack() writes it and parse() reads it */
  SHAPE_OPTIONAL,
  SHAPE_LIST,
  SHAPE_MAP,
  SHAPE_TUPLE,
  SHAPE_RECORD,
  SHAPE_ARGUMENT_RECORD /* one with an attribute that is not a field is unusual */
} Shape;

enum { ANY_DEPTH_MAX = 32 }; /* that of parse() */

/* A Plan of _compiled_codec.py. The objects are borrowed from that tuple, and None becomes NULL. */
typedef struct Plan {
  Shape shape;
  Py_ssize_t count;
  struct Plan* parts;
  PyObject* name;
  const char* prefix;
  Py_ssize_t prefix_size;
  PyObject* cls; /* NULL for a record that is a dict */
  PyObject* convert;
  PyObject* plain_init;
  newfunc plain_new; /* this and the next are those of `cls`, if it has a `plain_init` */
  void* plain_setattr;
} Plan;

typedef struct Codec {
  PyObject ob_base;
  PyObject* source; /* owns the objects of `plan` */
  PyObject* fallback;
  Plan plan;
} Codec;

typedef struct Input {
  const uint8_t* at;
  const uint8_t* end;
} Input;

/* Clears the error, if there is one, so that the Python code can run. Returns false for one that
 * must reach the caller, such as KeyboardInterrupt or that of a signal handler. */
bool may_fall_back(void);

/* Ends the tp_dealloc of both types. */
void free_instance(PyObject* self);

PyObject* decode_value(const Plan* plan, Input* in);
bool skip_value(const Plan* plan, Input* in); /* fails where decode_value() does */
PyObject* codec_decode(PyObject* self, PyObject* raw);
PyObject* codec_encode(PyObject* self, PyObject* value);

extern PyObject* init_name;
extern PyObject* dict_name;
extern PyObject* no_arguments;
extern PyTypeObject* codec_type;
extern PyType_Spec batch_spec;

#define ALWAYS_INLINE inline __attribute__((always_inline))

/* A slot holds a function as a void*. POSIX allows that, but ISO C does not. */
#define SLOT(name, function) {name, __extension__(void*)(function)}

static inline newfunc new_of(PyObject* cls) {
  return __extension__(newfunc) PyType_GetSlot((PyTypeObject*)cls, Py_tp_new);
}

#endif
