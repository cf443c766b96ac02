/* batch.c: the type Batch, which builds each fetched row of a scan when the method reaches it. */
#include "codec.h"

typedef struct Batch {
  PyObject ob_base;
  PyObject* arguments; /* owns the objects below, and the bytes of the inputs */
  Codec* keys;
  Codec* rows;
  PyObject* versions;
  PyObject* table;
  PyObject* version;
  Input rest;
  Input last_key;
  int with_keys;
  bool is_running;
} Batch;

static PyObject* batch_new(PyTypeObject* type, PyObject* arguments, PyObject* keywords) {
  (void)keywords;
  Batch* batch = (Batch*)PyType_GenericAlloc(type, 0);
  PyObject* raw;
  if (!batch) return NULL;
  Py_INCREF(arguments);
  batch->arguments = arguments;
  if (!PyArg_ParseTuple(arguments, "O!O!SpO!OO", codec_type, &batch->keys, codec_type, &batch->rows,
                        &raw, &batch->with_keys, &PyDict_Type, &batch->versions, &batch->table,
                        &batch->version)) {
    Py_DECREF(batch);
    return NULL;
  }
  const uint8_t* data = (const uint8_t*)PyBytes_AsString(raw);
  batch->rest = (Input){data, data + PyBytes_Size(raw)};
  batch->last_key = (Input){data, data};
  return (PyObject*)batch;
}

/* Leaves the batch unchanged if it fails. */
static PyObject* take_row(Batch* batch) {
  Input in = batch->rest;
  PyObject* key = batch->with_keys ? decode_value(&batch->keys->plan, &in) : NULL;
  if (!key && (batch->with_keys || !skip_value(&batch->keys->plan, &in))) return NULL;
  const Input raw_key = {batch->rest.at, in.at};
  PyObject* item = decode_value(&batch->rows->plan, &in);
  if (item && key) {
    PyObject* row = item;
    item = PyTuple_Pack(2, key, row);
    Py_DECREF(row);
  }
  Py_XDECREF(key);
  if (item) {
    batch->rest = in;
    batch->last_key = raw_key;
  }
  return item;
}

static PyObject* batch_next(PyObject* self) {
  Batch* batch = (Batch*)self;
  if (batch->is_running) { /* two threads must not get the same row */
    PyErr_SetString(PyExc_ValueError, "generator already executing");
    return NULL;
  }
  if (batch->rest.at == batch->rest.end ||
      PyDict_GetItemWithError(batch->versions, batch->table) != batch->version)
    return NULL;
  batch->is_running = true;
  PyObject* item = take_row(batch);
  batch->is_running = false;
  if (!item) may_fall_back();
  return item;
}

static PyObject* batch_progress(PyObject* self, PyObject* unused) {
  (void)unused;
  const Batch* batch = (Batch*)self;
  PyObject* key = PyBytes_FromStringAndSize((const char*)batch->last_key.at,
                                            batch->last_key.end - batch->last_key.at);
  return Py_BuildValue("NO", key, batch->rest.at == batch->rest.end ? Py_True : Py_False);
}

static int batch_traverse(PyObject* self, visitproc visit, void* arg) {
  Py_VISIT(Py_TYPE(self));
  Py_VISIT(((Batch*)self)->arguments);
  return 0;
}

static void batch_dealloc(PyObject* self) {
  PyObject_GC_UnTrack(self);
  Py_XDECREF(((Batch*)self)->arguments);
  free_instance(self);
}

static PyMethodDef methods[] = {{"progress", batch_progress, METH_NOARGS, NULL},
                                {NULL, NULL, 0, NULL}};

static PyType_Slot slots[] = {SLOT(Py_tp_new, batch_new),
                              SLOT(Py_tp_iter, PyObject_SelfIter),
                              SLOT(Py_tp_iternext, batch_next),
                              SLOT(Py_tp_traverse, batch_traverse),
                              SLOT(Py_tp_dealloc, batch_dealloc),
                              {Py_tp_methods, methods},
                              {0, NULL}};

PyType_Spec batch_spec = {"raftcs._rows.Batch", sizeof(Batch), 0,
                          Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC, slots};
