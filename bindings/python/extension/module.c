/* module.c: the module raftcs._rows and its type Codec, which holds the plan of one type. */
#include "codec.h"

/* Raise this and INTERFACE in _extension.py together, so that an outdated build is not used. */
enum { INTERFACE = 3 };

PyObject* init_name;
PyObject* dict_name;
PyObject* no_arguments;
PyTypeObject* codec_type;

static PyObject* is_interrupt; /* tells whether a signal handler has raised an exception */

bool may_fall_back(void) {
  if (!PyErr_Occurred()) return true;
  if (!is_interrupt || !PyErr_ExceptionMatches(PyExc_Exception)) return false;
  PyObject *type, *error, *traceback;
  PyErr_Fetch(&type, &error, &traceback);
  PyErr_NormalizeException(&type, &error, &traceback);
  if (traceback) PyException_SetTraceback(error, traceback);
  PyObject* verdict = PyObject_CallFunctionObjArgs(is_interrupt, error, NULL);
  const bool may = verdict == Py_False;
  if (verdict && !may) {
    PyErr_Restore(type, error, traceback);
  } else {
    Py_XDECREF(type);
    Py_XDECREF(error);
    Py_XDECREF(traceback);
  }
  Py_XDECREF(verdict);
  return may;
}

static PyObject* set_interrupt_check(PyObject* module, PyObject* check) {
  (void)module;
  PyObject* before = is_interrupt;
  Py_INCREF(check);
  is_interrupt = check;
  Py_XDECREF(before);
  Py_INCREF(Py_None);
  return Py_None;
}

void free_instance(PyObject* self) {
  PyTypeObject* type = Py_TYPE(self);
  PyObject_GC_Del(self);
  Py_DECREF(type);
}

static void free_plan(Plan* plan) {
  for (Py_ssize_t i = 0; i < plan->count; ++i) free_plan(&plan->parts[i]);
  PyMem_Free(plan->parts);
}

static bool refuse_plan(void) {
  PyErr_SetString(PyExc_ValueError, "the plan of a codec is malformed");
  return false;
}

/* Requires: `plan` is zeroed. It needs free_plan() also after a failure. */
static bool read_plan(PyObject* source, Plan* plan) {
  int shape;
  PyObject *parts, *prefix;
  if (!PyArg_ParseTuple(source, "iO!OOOUS", &shape, &PyTuple_Type, &parts, &plan->cls,
                        &plan->convert, &plan->plain_init, &plan->name, &prefix))
    return false;
  const Py_ssize_t count = PyTuple_Size(parts);
  if (shape < SHAPE_OTHER || shape > SHAPE_ARGUMENT_RECORD) return refuse_plan();
  const Py_ssize_t parts_min = (shape >= SHAPE_OPTIONAL) + (shape == SHAPE_MAP);
  if (count < parts_min || (count > parts_min && shape < SHAPE_TUPLE)) return refuse_plan();
  plan->shape = (Shape)shape;
  plan->prefix = PyBytes_AsString(prefix);
  plan->prefix_size = PyBytes_Size(prefix);
  if (plan->cls == Py_None) plan->cls = NULL;
  if (plan->convert == Py_None) plan->convert = NULL;
  if (plan->plain_init != Py_None) {
    if (!plan->cls || !PyType_Check(plan->cls)) return refuse_plan();
    plan->plain_new = new_of(plan->cls);
    plan->plain_setattr = PyType_GetSlot((PyTypeObject*)plan->cls, Py_tp_setattro);
    if (!plan->plain_new) return refuse_plan();
  }
  if (count == 0) return true;
  plan->parts = PyMem_Malloc((size_t)count * sizeof(Plan));
  if (!plan->parts) {
    PyErr_NoMemory();
    return false;
  }
  memset(plan->parts, 0, (size_t)count * sizeof(Plan));
  plan->count = count;
  for (Py_ssize_t i = 0; i < count; ++i)
    if (!read_plan(PyTuple_GetItem(parts, i), &plan->parts[i])) return false;
  return true;
}

static PyObject* codec_new(PyTypeObject* type, PyObject* arguments, PyObject* keywords) {
  (void)keywords;
  PyObject *source, *fallback;
  if (!PyArg_ParseTuple(arguments, "O!O", &PyTuple_Type, &source, &fallback)) return NULL;
  Codec* codec = (Codec*)PyType_GenericAlloc(type, 0);
  if (!codec) return NULL;
  Py_INCREF(source);
  Py_INCREF(fallback);
  codec->source = source;
  codec->fallback = fallback;
  if (!read_plan(source, &codec->plan)) Py_CLEAR(codec);
  return (PyObject*)codec;
}

/* Both types are immutable, so like a tuple they need no tp_clear. */
static int codec_traverse(PyObject* self, visitproc visit, void* arg) {
  Py_VISIT(Py_TYPE(self));
  Py_VISIT(((Codec*)self)->source);
  Py_VISIT(((Codec*)self)->fallback);
  return 0;
}

static void codec_dealloc(PyObject* self) {
  Codec* codec = (Codec*)self;
  PyObject_GC_UnTrack(self);
  free_plan(&codec->plan);
  Py_XDECREF(codec->source);
  Py_XDECREF(codec->fallback);
  free_instance(self);
}

static PyMethodDef methods[] = {{"decode", codec_decode, METH_O, NULL},
                                {"encode", codec_encode, METH_O, NULL},
                                {NULL, NULL, 0, NULL}};

static PyType_Slot slots[] = {SLOT(Py_tp_new, codec_new),
                              SLOT(Py_tp_traverse, codec_traverse),
                              SLOT(Py_tp_dealloc, codec_dealloc),
                              {Py_tp_methods, methods},
                              {0, NULL}};

static PyType_Spec codec_spec = {"raftcs._rows.Codec", sizeof(Codec), 0,
                                 Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC, slots};

/* Takes over the reference to `type`, which may be NULL after an error. */
static bool add_type(PyObject* module, const char* name, PyObject* type) {
  if (type && PyModule_AddObject(module, name, type) == 0) return true;
  Py_XDECREF(type);
  return false;
}

static int fill_module(PyObject* module) {
  if (!init_name && !(init_name = PyUnicode_InternFromString("__init__"))) return -1;
  if (!dict_name && !(dict_name = PyUnicode_InternFromString("__dict__"))) return -1;
  if (!no_arguments && !(no_arguments = PyTuple_New(0))) return -1;
  if (!codec_type && !(codec_type = (PyTypeObject*)PyType_FromSpec(&codec_spec))) return -1;
  Py_INCREF((PyObject*)codec_type);
  if (!add_type(module, "Codec", (PyObject*)codec_type)) return -1;
  if (!add_type(module, "Batch", PyType_FromSpec(&batch_spec))) return -1;
  return PyModule_AddIntConstant(module, "INTERFACE", INTERFACE);
}

/* Unlike PyModule_Create(), this keeps the module out of sys.modules. There, a file in a build
 * directory would count as part of a service's own code. */
static PyModuleDef_Slot module_slots[] = {SLOT(Py_mod_exec, fill_module), {0, NULL}};
static PyMethodDef functions[] = {{"set_interrupt_check", set_interrupt_check, METH_O, NULL},
                                  {NULL, NULL, 0, NULL}};
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "raftcs._rows",
                                 .m_methods = functions, .m_slots = module_slots};

PyMODINIT_FUNC PyInit__rows(void) { return PyModuleDef_Init(&definition); }
