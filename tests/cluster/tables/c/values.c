/* The service of test_values.py in C. Each value passes through a getter and a setter. */
#include <raftcs_method.h>

#define SAMPLE                                                                           \
  "{when: timestamp, day: date, span: duration, id: uuid, "                              \
  "price: decimal @\"In \\\"euros\\\".\\nWith tax.\", state: enum[\"open\", \"sold\"], " \
  "extra: json, ratio: float32, hash: bytes[4], tags: set[str], pair: (str, int)}"

static raftcs_status_t put(raftcs_txn_t* txn) {
  static const char* const texts[] = {"when", "day", "id", "price", "state", "extra", "pair.0"};
  raftcs_value_t* sample = raftcs_field(raftcs_arguments(txn), "sample");
  raftcs_value_t* row =
      raftcs_at_str(raftcs_table(txn, "samples"), raftcs_get_str(sample, "price"));
  row = raftcs_at_str(raftcs_at_str(row, raftcs_get_str(sample, "when")),
                      raftcs_get_str(sample, "id"));
  raftcs_set_empty(row, NULL);
  for (size_t i = 0; i < sizeof texts / sizeof *texts; ++i)
    raftcs_set_str(row, texts[i], raftcs_get_str(sample, texts[i]));
  raftcs_set_int(row, "span", raftcs_get_int(sample, "span"));
  raftcs_set_int(row, "pair.1", raftcs_get_int(sample, "pair.1"));
  raftcs_set_float(row, "ratio", raftcs_get_float(sample, "ratio"));
  size_t len = 0;
  const void* hash = raftcs_get_bytes(sample, "hash", &len);
  raftcs_set_bytes(row, "hash", hash, len);
  raftcs_value_t* tag = raftcs_scan(raftcs_field(sample, "tags"));
  while (raftcs_next(tag))
    raftcs_set_str(raftcs_append(raftcs_field(row, "tags")), NULL, raftcs_get_str(tag, NULL));
  return raftcs_set_value(raftcs_result(txn), NULL, row);
}

static raftcs_status_t keys(raftcs_txn_t* txn) {
  raftcs_value_t* row = raftcs_scan(raftcs_table(txn, "samples"));
  while (raftcs_next(row))
    raftcs_set_value(raftcs_append(raftcs_result(txn)), NULL, raftcs_key(row));
  return RAFTCS_OK;
}

static const char* const tables[] = {"samples: (decimal, timestamp, uuid) -> " SAMPLE, NULL};
static const raftcs_table_method_t methods[] = {
    {"command put(sample: " SAMPLE ") -> " SAMPLE " @\"Stores a sample.\"", put},
    {"query keys() -> list[(decimal, timestamp, uuid)]", keys},
    {NULL, NULL}};

RAFTCS_TABLE_PLUGIN("values", "1", "org.test.values", .tables = tables, .methods = methods,
                    .doc = "Keeps samples.")
