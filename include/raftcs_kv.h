/* raftcs_kv.h: the key-value store and the work queue in C, without a MessagePack library.
 *
 * Header-only functions on top of raftcs.h for the services of the kv and queue plugins.
 * plugins/kv/README.md and plugins/queue/README.md describe each command.
 *
 *     raftcs_kv_t kv = {.client = client};
 *     if (raftcs_kv_incr(&kv, raftcs_text("visits"), 1) == RAFTCS_OK)
 *         printf("%" PRId64 "\n", kv.number);
 *     raftcs_kv_end(&kv);
 *
 * Each call blocks and returns RAFTCS_OK on success; NOT_FOUND if there is no such key, job or
 * queue; APPLY_REJECTED for other rejections by the service, with `code` as the reason; else the
 * client or cluster error, and `outcome` says whether the command took effect. Results stay valid
 * until the next call with the same object, or raftcs_kv_end.
 *
 * With a nonzero `tag` a call is asynchronous. The REPLY or QUERY_REPLY event with that tag arrives
 * in the client's queue; raftcs_kv_take decodes it as the call's result, into any object.
 *
 * One object is used by one thread at a time; a client can have many.
 */
#ifndef RAFTCS_KV_H
#define RAFTCS_KV_H

#include <stdlib.h>
#include <string.h>

#include "raftcs.h"
#include "raftcs_detail/kv_codes.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_bytes_s {
  const void* data; /* NULL: nil */
  size_t len;
} raftcs_bytes_t;

static inline raftcs_bytes_t raftcs_bytes(const void* data, size_t len) {
  raftcs_bytes_t bytes;
  bytes.data = data ? data : "";
  bytes.len = len;
  return bytes;
}
static inline raftcs_bytes_t raftcs_text(const char* text) {
  return raftcs_bytes(text, strlen(text));
}
static inline raftcs_bytes_t raftcs_nil(void) {
  raftcs_bytes_t bytes;
  bytes.data = NULL;
  bytes.len = 0;
  return bytes;
}

typedef struct raftcs_kv {
  /* Set by the caller; zero is a default. */
  raftcs_client_t* client;
  const char* service; /* NULL: "kv", or "queue" for the raftcs_jobs_* functions */
  int64_t timeout_ms;  /* 0: the client's setting; -1: none */
  int32_t consistency; /* of queries: raftcs_consistency */
  uint64_t tag;        /* nonzero: calls are asynchronous */
  const char* name;    /* the idempotency key of a command: see raftcs_call_options_t */
  int64_t max_age_ms;  /* of queries: the maximum staleness; see raftcs_call_options_t */
  uint64_t min_index;  /* of queries: the result must include this version */
  /* The results of the last call. */
  int32_t code;         /* the service's app_code, a raftcs_kv_code; 0: success */
  int32_t outcome;      /* raftcs_outcome; NONE for a query */
  const char* text;     /* the message of a client or cluster error, otherwise "" */
  raftcs_bytes_t value; /* get, holder, leader, a failed cas; data NULL: no such key */
  uint64_t version;     /* of the key */
  int64_t number;       /* incr: the new value; raftcs_jobs_put: the job id; or a count */
  uint64_t fence;       /* lock, campaign, holder, leader: the fencing token; 0: queued */
  int32_t more;         /* range, del_prefix: more keys remain */
  /* Private. */
  int32_t shape;
  raftcs_event_t* event;
  const unsigned char *at, *end;
  size_t rows;
} raftcs_kv_t;

/* ---- private: MessagePack -------------------------------------------------------------- */

typedef struct raftcs_kv_out {
  unsigned char* data;
  size_t len, cap;
  int failed; /* no memory */
} raftcs_kv_out_t;

static inline void raftcs_kv_raw_(raftcs_kv_out_t* out, const void* data, size_t len) {
  if (out->cap - out->len < len) {
    size_t cap = 2 * out->cap + len + 64;
    unsigned char* grown = (unsigned char*)realloc(out->data, cap);
    if (!grown) out->failed = 1;
    if (!grown) return;
    out->data = grown;
    out->cap = cap;
  }
  if (len) memcpy(out->data + out->len, data, len);
  out->len += len;
}
/* Writes a type byte, followed by a big-endian number. */
static inline void raftcs_kv_head_(raftcs_kv_out_t* out, unsigned head, uint64_t n, int size) {
  unsigned char bytes[9];
  int i;
  bytes[0] = (unsigned char)head;
  for (i = 0; i < size; ++i) bytes[1 + i] = (unsigned char)(n >> (8 * (size - 1 - i)));
  raftcs_kv_raw_(out, bytes, (size_t)size + 1);
}
static inline void raftcs_kv_array_(raftcs_kv_out_t* out, size_t count) {
  if (count < 16)
    raftcs_kv_head_(out, 0x90 | (unsigned)count, 0, 0);
  else
    raftcs_kv_head_(out, 0xdd, count, 4);
}
static inline void raftcs_kv_int_(raftcs_kv_out_t* out, int64_t n) {
  if (n >= -32 && n < 128)
    raftcs_kv_head_(out, (unsigned)n, 0, 0);
  else
    raftcs_kv_head_(out, 0xd3, (uint64_t)n, 8);
}
static inline void raftcs_kv_bool_(raftcs_kv_out_t* out, int value) {
  raftcs_kv_head_(out, value ? 0xc3 : 0xc2, 0, 0);
}
static inline void raftcs_kv_bytes_(raftcs_kv_out_t* out, raftcs_bytes_t bytes) {
  if (!bytes.data) {
    raftcs_kv_head_(out, 0xc0, 0, 0);
    return;
  }
  /* The shortest form: each byte counts against the size limit of a command. */
  if (bytes.len <= 0xff)
    raftcs_kv_head_(out, 0xc4, bytes.len, 1);
  else if (bytes.len <= 0xffff)
    raftcs_kv_head_(out, 0xc5, bytes.len, 2);
  else
    raftcs_kv_head_(out, 0xc6, bytes.len, 4);
  raftcs_kv_raw_(out, bytes.data, bytes.len);
}
/* Starts a command: an array of `count` values, of which the first is its name. */
static inline raftcs_kv_out_t raftcs_kv_begin_(size_t count, const char* name) {
  raftcs_kv_out_t out;
  memset(&out, 0, sizeof out);
  raftcs_kv_array_(&out, count);
  raftcs_kv_head_(&out, 0xa0 | (unsigned)strlen(name), 0, 0);
  raftcs_kv_raw_(&out, name, strlen(name));
  return out;
}

typedef struct raftcs_kv_value {
  char type; /* 'i'nteger, 'b'ytes, 'a'rray, 'n'il, 't'rue or false; 0: missing or unsupported */
  int64_t number;
  raftcs_bytes_t bytes;
} raftcs_kv_value_t;

static inline raftcs_kv_value_t raftcs_kv_read_(const unsigned char** at,
                                                const unsigned char* end) {
  raftcs_kv_value_t value;
  unsigned head, size = 0, i;
  uint64_t n = 0;
  memset(&value, 0, sizeof value);
  if (*at == end) return value;
  head = *(*at)++;
  switch (head) {
    case 0xc4:
    case 0xcc:
    case 0xd0:
    case 0xd9:
      size = 1;
      break;
    case 0xc5:
    case 0xcd:
    case 0xd1:
    case 0xda:
    case 0xdc:
      size = 2;
      break;
    case 0xc6:
    case 0xce:
    case 0xd2:
    case 0xdb:
    case 0xdd:
      size = 4;
      break;
    case 0xcf:
    case 0xd3:
      size = 8;
      break;
    default:
      break;
  }
  if ((size_t)(end - *at) < size) return value;
  for (i = 0; i < size; ++i) n = n << 8 | *(*at)++;
  if (head < 0x80 || head >= 0xe0) {
    value.type = 'i';
    value.number = head < 0x80 ? (int64_t)head : (int64_t)head - 256;
  } else if (head >= 0xcc && head <= 0xd3) {
    value.type = 'i';
    if (head == 0xd0) n = (uint64_t)(int64_t)(int8_t)n;
    if (head == 0xd1) n = (uint64_t)(int64_t)(int16_t)n;
    if (head == 0xd2) n = (uint64_t)(int64_t)(int32_t)n;
    value.number = (int64_t)n;
  } else if (head == 0xc0) {
    value.type = 'n';
  } else if (head == 0xc2 || head == 0xc3) {
    value.type = 't';
    value.number = head == 0xc3;
  } else if (head >> 4 == 9 || head == 0xdc || head == 0xdd) {
    value.type = 'a';
    value.number = (int64_t)(head >> 4 == 9 ? head & 15 : n);
  } else if (head >> 5 == 5 || (head >= 0xc4 && head <= 0xc6) || (head >= 0xd9 && head <= 0xdb)) {
    if (head >> 5 == 5) n = head & 31;
    if ((uint64_t)(end - *at) < n) return value;
    value.type = 'b';
    value.bytes = raftcs_bytes(*at, (size_t)n);
    *at += n;
  }
  return value;
}

/* ---- private: calls -------------------------------------------------------------------- */

enum raftcs_kv_shape_ {
  RAFTCS_KV_NOTHING_,
  RAFTCS_KV_VERSION_, /* [version] */
  RAFTCS_KV_NUMBER_,  /* [number, version] */
  RAFTCS_KV_VALUE_,   /* [value, version] */
  RAFTCS_KV_COUNT_,   /* [version, count, more] */
  RAFTCS_KV_FENCE_,   /* [fence] */
  RAFTCS_KV_HOLDER_,  /* [fence, value, waiting] */
  RAFTCS_KV_ROWS_,    /* [more, rows] */
  RAFTCS_KV_JOB_,     /* [number] */
  RAFTCS_KV_SINCE_,   /* nothing; refused with 8: [number, version] */
  RAFTCS_KV_ANY_      /* the call is unknown: infer the shape from the reply */
};

/* Infers the shape of a reply. Only the replies that are a single number are ambiguous. */
static inline int raftcs_kv_shape_of_(const raftcs_kv_value_t* v, int count) {
  if (count == 3) return v[2].type == 't' ? RAFTCS_KV_COUNT_ : RAFTCS_KV_HOLDER_;
  if (count == 2 && v[0].type == 't') return RAFTCS_KV_ROWS_;
  if (count == 2) return v[0].type == 'i' ? RAFTCS_KV_NUMBER_ : RAFTCS_KV_VALUE_;
  return RAFTCS_KV_ANY_;
}

static inline raftcs_status_t raftcs_kv_parse_(raftcs_kv_t* kv) {
  raftcs_kv_value_t v[3], head = raftcs_kv_read_(&kv->at, kv->end);
  int i, count = head.type == 'a' && head.number <= 3 ? (int)head.number : 0;
  int shape = kv->code == 2 && kv->shape == RAFTCS_KV_VERSION_ ? RAFTCS_KV_VALUE_ : kv->shape;
  if (kv->code == 8 && shape == RAFTCS_KV_SINCE_) shape = RAFTCS_KV_NUMBER_;
  memset(v, 0, sizeof v);
  for (i = 0; i < count; ++i) v[i] = raftcs_kv_read_(&kv->at, kv->end);
  if (shape == RAFTCS_KV_ANY_) shape = raftcs_kv_shape_of_(v, count);
  switch (shape) {
    case RAFTCS_KV_ANY_:
      kv->number = v[0].number;
      kv->version = kv->fence = (uint64_t)v[0].number;
      return v[0].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_NOTHING_:
    case RAFTCS_KV_SINCE_:
      return RAFTCS_OK;
    case RAFTCS_KV_VERSION_:
      kv->version = (uint64_t)v[0].number;
      return v[0].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_JOB_:
      kv->number = v[0].number;
      return v[0].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_FENCE_:
      kv->fence = (uint64_t)v[0].number;
      return v[0].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_NUMBER_:
      kv->number = v[0].number;
      kv->version = (uint64_t)v[1].number;
      return v[0].type == 'i' && v[1].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_VALUE_:
      if (count == 1) { /* txn: the first comparison that does not hold */
        kv->number = v[0].number;
        return RAFTCS_OK;
      }
      kv->value = v[0].bytes;
      kv->version = (uint64_t)v[1].number;
      return v[1].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_COUNT_:
      kv->version = (uint64_t)v[0].number;
      kv->number = v[1].number;
      kv->more = (int32_t)v[2].number;
      return v[2].type == 't' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    case RAFTCS_KV_HOLDER_:
      kv->fence = (uint64_t)v[0].number;
      kv->value = v[1].bytes;
      kv->number = v[2].number;
      return v[2].type == 'i' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
    default:
      kv->more = (int32_t)v[0].number;
      kv->rows = v[1].type == 'a' ? (size_t)v[1].number : 0;
      return v[1].type == 'a' ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
  }
}

/* Frees the results of the last call. The object can be used again. */
static inline void raftcs_kv_end(raftcs_kv_t* kv) {
  raftcs_event_destroy(kv->event);
  kv->event = NULL;
  kv->value = raftcs_nil();
  kv->text = "";
  kv->code = kv->outcome = kv->more = 0;
  kv->version = kv->fence = 0;
  kv->number = 0;
  kv->rows = 0;
}

static inline raftcs_status_t raftcs_kv_answer_(raftcs_kv_t* kv, int shape, raftcs_event_t* event) {
  const void* data = NULL;
  size_t len = 0;
  raftcs_status_t status = raftcs_event_status(event), parsed = RAFTCS_OK;
  raftcs_kv_end(kv);
  kv->event = event;
  kv->outcome = raftcs_event_outcome(event);
  kv->code = raftcs_event_app_code(event);
  kv->text = raftcs_event_text(event);
  if (status != RAFTCS_OK) return status;
  (void)raftcs_event_data(event, &data, &len);
  kv->at = (const unsigned char*)data;
  kv->end = kv->at + len;
  kv->shape = shape == RAFTCS_KV_ANY_ && !len ? RAFTCS_KV_NOTHING_ : shape;
  if (kv->code == 0 || ((kv->code == 2 || kv->code == 8) && len)) parsed = raftcs_kv_parse_(kv);
  if (parsed != RAFTCS_OK) return parsed;
  return kv->code == 0   ? RAFTCS_OK
         : kv->code == 1 ? RAFTCS_ERR_NOT_FOUND
                         : RAFTCS_ERR_APPLY_REJECTED;
}

/* Decodes the event of an asynchronous call, and takes ownership of the event. `kv` need not be the
 * object that started the call. A reply that is one number (of put, lock and similar calls) is
 * stored in `version`, `number` and `fence`. MALFORMED: the event is not a reply to such a call. */
static inline raftcs_status_t raftcs_kv_take(raftcs_kv_t* kv, raftcs_event_t* event) {
  const int32_t kind = raftcs_event_kind(event);
  if (kind == RAFTCS_EVENT_REPLY || kind == RAFTCS_EVENT_QUERY_REPLY)
    return raftcs_kv_answer_(kv, RAFTCS_KV_ANY_, event);
  raftcs_kv_end(kv);
  kv->event = event;
  kv->text = "this event does not answer a call";
  return kind ? RAFTCS_ERR_MALFORMED : RAFTCS_ERR_BAD_HANDLE;
}

static inline raftcs_status_t raftcs_kv_call_(raftcs_kv_t* kv, const char* service, int is_query,
                                              int shape, raftcs_kv_out_t out) {
  raftcs_call_options_t options;
  raftcs_event_t* event = NULL;
  raftcs_status_t status = out.failed ? RAFTCS_ERR_NO_MEMORY : RAFTCS_OK;
  uint64_t op = 0;
  raftcs_kv_end(kv);
  memset(&options, 0, sizeof options);
  options.struct_size = sizeof options;
  options.timeout_ms = kv->timeout_ms;
  options.consistency = is_query ? kv->consistency : 0;
  options.name = is_query ? NULL : kv->name;
  options.max_age_ms = is_query ? kv->max_age_ms : 0;
  options.min_index = is_query ? kv->min_index : 0;
  if (kv->service) service = kv->service;
  if (status == RAFTCS_OK && kv->tag)
    status =
        is_query
            ? raftcs_client_query(kv->client, service, kv->tag, out.data, out.len, &options, &op)
            : raftcs_client_submit(kv->client, service, kv->tag, out.data, out.len, &options, &op);
  else if (status == RAFTCS_OK)
    status =
        is_query
            ? raftcs_client_query_wait(kv->client, service, out.data, out.len, &options, &event)
            : raftcs_client_submit_wait(kv->client, service, out.data, out.len, &options, &event);
  free(out.data);
  if (event) return raftcs_kv_answer_(kv, shape, event);
  if (status != RAFTCS_OK) { /* nothing was sent */
    kv->outcome = is_query ? RAFTCS_OUTCOME_NONE : RAFTCS_OUTCOME_NOT_APPLIED;
    kv->text = raftcs_status_text(status);
    if (status == RAFTCS_ERR_INVALID_ARGUMENT && options.name &&
        (options.name[0] == 0 || strlen(options.name) > 128))
      kv->text = "an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex";
  }
  return status;
}

/* ---- keys -------------------------------------------------------------------------------- */

static inline raftcs_status_t raftcs_kv_get(raftcs_kv_t* kv, raftcs_bytes_t key) {
  raftcs_kv_out_t out = raftcs_kv_begin_(2, "get");
  raftcs_kv_bytes_(&out, key);
  return raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_VALUE_, out);
}
static inline raftcs_status_t raftcs_kv_put(raftcs_kv_t* kv, raftcs_bytes_t key,
                                            raftcs_bytes_t value) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "put");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bytes_(&out, value);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}
/* Puts a key that is deleted when this session ends (`bound` 1), or after a ttl_ms above 0. Since
 * version 2. */
static inline raftcs_status_t raftcs_kv_put_passing(raftcs_kv_t* kv, raftcs_bytes_t key,
                                                    raftcs_bytes_t value, int bound,
                                                    int64_t ttl_ms) {
  raftcs_kv_out_t out = raftcs_kv_begin_(5, "put");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bytes_(&out, value);
  raftcs_kv_bool_(&out, bound);
  raftcs_kv_int_(&out, ttl_ms);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}
static inline raftcs_status_t raftcs_kv_del(raftcs_kv_t* kv, raftcs_bytes_t key) {
  raftcs_kv_out_t out = raftcs_kv_begin_(2, "del");
  raftcs_kv_bytes_(&out, key);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}
/* Deletes `number` keys with this prefix. Call it again while `more` is set. Since version 2. */
static inline raftcs_status_t raftcs_kv_del_prefix(raftcs_kv_t* kv, raftcs_bytes_t prefix) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "del");
  raftcs_kv_bytes_(&out, prefix);
  raftcs_kv_bool_(&out, 1);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_COUNT_, out);
}
/* Compare and swap. `expected` raftcs_nil(): the key must not exist; `value` raftcs_nil(): delete.
 * A mismatch is APPLY_REJECTED with code 2, and the current `value` and `version`. */
static inline raftcs_status_t raftcs_kv_cas(raftcs_kv_t* kv, raftcs_bytes_t key,
                                            raftcs_bytes_t expected, raftcs_bytes_t value) {
  raftcs_kv_out_t out = raftcs_kv_begin_(4, "cas");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bytes_(&out, expected);
  raftcs_kv_bytes_(&out, value);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}
static inline raftcs_status_t raftcs_kv_incr(raftcs_kv_t* kv, raftcs_bytes_t key, int64_t delta) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "incr");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_int_(&out, delta);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_NUMBER_, out);
}
static inline raftcs_status_t raftcs_kv_append(raftcs_kv_t* kv, raftcs_bytes_t key,
                                               raftcs_bytes_t value) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "append");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bytes_(&out, value);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}

/* Reads the keys from `from` up to but excluding `to` (raftcs_nil(): to the end), at most `limit`
 * (0: as many as fit in one reply). raftcs_kv_next iterates over them. While `more` is set, call it
 * again, starting after the last key. */
static inline raftcs_status_t raftcs_kv_range(raftcs_kv_t* kv, raftcs_bytes_t from,
                                              raftcs_bytes_t to, int64_t limit) {
  raftcs_kv_out_t out = raftcs_kv_begin_(4, "range");
  raftcs_kv_bytes_(&out, from);
  raftcs_kv_bytes_(&out, to);
  raftcs_kv_int_(&out, limit);
  return raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_ROWS_, out);
}
/* Returns 1 with the next key, and sets `value` and `version` of `kv`. Returns 0 at the end. */
static inline int raftcs_kv_next(raftcs_kv_t* kv, raftcs_bytes_t* out_key) {
  raftcs_kv_value_t row, key, value, version;
  if (kv->rows == 0) return 0;
  --kv->rows;
  row = raftcs_kv_read_(&kv->at, kv->end);
  key = raftcs_kv_read_(&kv->at, kv->end);
  value = raftcs_kv_read_(&kv->at, kv->end);
  version = raftcs_kv_read_(&kv->at, kv->end);
  if (row.type != 'a' || version.type != 'i') return 0;
  *out_key = key.bytes;
  kv->value = value.bytes;
  kv->version = (uint64_t)version.number;
  return 1;
}

/* Iterates over a range of any size, page by page:
 *
 *     raftcs_kv_scan_t all = {.kv = &kv, .from = raftcs_text("user/"), .prefix = 1};
 *     while (raftcs_kv_scan(&all, &key)) ...
 *     if (all.status != RAFTCS_OK) ...
 *
 * Do not use `kv` for other calls during the scan. */
typedef struct raftcs_kv_scan_s {
  raftcs_kv_t* kv;
  raftcs_bytes_t from, to; /* as for raftcs_kv_range */
  int32_t prefix;          /* 1: all keys that begin with `from` */
  raftcs_status_t status;  /* set when the scan ends; RAFTCS_OK: it is complete */
  /* Private. */
  int32_t begun;
  raftcs_bytes_t last;
} raftcs_kv_scan_t;

/* Writes the lowest key above all keys with this prefix, or nil if there is none. */
static inline void raftcs_kv_behind_(raftcs_kv_out_t* out, raftcs_bytes_t prefix) {
  const unsigned char* bytes = (const unsigned char*)prefix.data;
  unsigned char last;
  while (prefix.len > 0 && bytes[prefix.len - 1] == 0xff) --prefix.len;
  if (prefix.len == 0) {
    raftcs_kv_bytes_(out, raftcs_nil());
    return;
  }
  last = (unsigned char)(bytes[prefix.len - 1] + 1);
  raftcs_kv_head_(out, 0xc6, prefix.len, 4);
  raftcs_kv_raw_(out, prefix.data, prefix.len - 1);
  raftcs_kv_raw_(out, &last, 1);
}
/* As raftcs_kv_next. */
static inline int raftcs_kv_scan(raftcs_kv_scan_t* scan, raftcs_bytes_t* out_key) {
  raftcs_kv_t* kv = scan->kv;
  raftcs_kv_out_t out;
  if (!scan->begun || (kv->rows == 0 && kv->more)) {
    out = raftcs_kv_begin_(4, "range");
    if (scan->begun) { /* continue after the last key */
      raftcs_kv_head_(&out, 0xc6, scan->last.len + 1, 4);
      raftcs_kv_raw_(&out, scan->last.data, scan->last.len);
      raftcs_kv_raw_(&out, "", 1);
    } else {
      raftcs_kv_bytes_(&out, scan->from);
    }
    if (scan->prefix)
      raftcs_kv_behind_(&out, scan->from);
    else
      raftcs_kv_bytes_(&out, scan->to);
    raftcs_kv_int_(&out, 0);
    scan->begun = 1;
    scan->status = raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_ROWS_, out);
  }
  if (!raftcs_kv_next(kv, out_key)) return 0;
  scan->last = *out_key;
  return 1;
}

/* ---- several at once, since version 2 ----------------------------------------------------- */

typedef struct raftcs_kv_comparison {
  const char* what;     /* "value", "version", "lock" or "election" */
  raftcs_bytes_t name;  /* of the key, lock or election */
  raftcs_bytes_t value; /* "value": raftcs_nil(): no such key */
  uint64_t number;      /* the version (0: no such key) or the fencing number */
} raftcs_kv_comparison_t;
typedef struct raftcs_kv_write {
  raftcs_bytes_t key;
  raftcs_bytes_t value; /* raftcs_nil(): delete */
} raftcs_kv_write_t;

/* Applies all changes or none. APPLY_REJECTED with code 2: a comparison has failed, and `number` is
 * its index, from 0. */
static inline raftcs_status_t raftcs_kv_txn(raftcs_kv_t* kv,
                                            const raftcs_kv_comparison_t* comparisons,
                                            size_t comparison_count,
                                            const raftcs_kv_write_t* writes, size_t write_count) {
  size_t i;
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "txn");
  raftcs_kv_array_(&out, comparison_count);
  for (i = 0; i < comparison_count; ++i) {
    raftcs_kv_array_(&out, 3);
    raftcs_kv_bytes_(&out, raftcs_text(comparisons[i].what));
    raftcs_kv_bytes_(&out, comparisons[i].name);
    if (strcmp(comparisons[i].what, "value") == 0)
      raftcs_kv_bytes_(&out, comparisons[i].value);
    else
      raftcs_kv_int_(&out, (int64_t)comparisons[i].number);
  }
  raftcs_kv_array_(&out, write_count);
  for (i = 0; i < write_count; ++i) {
    raftcs_kv_array_(&out, writes[i].value.data ? 3 : 2);
    raftcs_kv_bytes_(&out, raftcs_text(writes[i].value.data ? "put" : "del"));
    raftcs_kv_bytes_(&out, writes[i].key);
    if (writes[i].value.data) raftcs_kv_bytes_(&out, writes[i].value);
  }
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_VERSION_, out);
}

/* ---- locks and elections, since version 2 --------------------------------------------------
 * A lock belongs to the client's session, so all users of one client get the same fencing token.
 * Threads that must exclude each other need separate clients. */

/* `fence` above 0: the lock is held. 0: the session is queued; call it again after the LOCKED
 * change. With `wait` 0 the session is not queued: APPLY_REJECTED with code 6. */
static inline raftcs_status_t raftcs_kv_lock(raftcs_kv_t* kv, raftcs_bytes_t name, int wait) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "lock");
  raftcs_kv_bytes_(&out, name);
  raftcs_kv_bool_(&out, wait);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_FENCE_, out);
}
/* `fence` 0: releases the session's lock whatever its token, or leaves the queue. */
static inline raftcs_status_t raftcs_kv_unlock(raftcs_kv_t* kv, raftcs_bytes_t name,
                                               uint64_t fence) {
  raftcs_kv_out_t out = raftcs_kv_begin_(fence ? 3 : 2, "unlock");
  raftcs_kv_bytes_(&out, name);
  if (fence) raftcs_kv_int_(&out, (int64_t)fence);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_NOTHING_, out);
}
/* Works like raftcs_kv_lock. While this session is the leader, the key `name` has the value. */
static inline raftcs_status_t raftcs_kv_campaign(raftcs_kv_t* kv, raftcs_bytes_t name,
                                                 raftcs_bytes_t value, int wait) {
  raftcs_kv_out_t out = raftcs_kv_begin_(4, "campaign");
  raftcs_kv_bytes_(&out, name);
  raftcs_kv_bytes_(&out, value);
  raftcs_kv_bool_(&out, wait);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_FENCE_, out);
}
static inline raftcs_status_t raftcs_kv_resign(raftcs_kv_t* kv, raftcs_bytes_t name,
                                               uint64_t fence) {
  raftcs_kv_out_t out = raftcs_kv_begin_(fence ? 3 : 2, "resign");
  raftcs_kv_bytes_(&out, name);
  if (fence) raftcs_kv_int_(&out, (int64_t)fence);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_NOTHING_, out);
}
/* Sets `fence` to the holder's token and `number` to the count of waiters. NOT_FOUND: it is
 * free. */
static inline raftcs_status_t raftcs_kv_holder(raftcs_kv_t* kv, raftcs_bytes_t name) {
  raftcs_kv_out_t out = raftcs_kv_begin_(2, "holder");
  raftcs_kv_bytes_(&out, name);
  return raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_HOLDER_, out);
}
static inline raftcs_status_t raftcs_kv_leader(raftcs_kv_t* kv, raftcs_bytes_t name) {
  raftcs_kv_out_t out = raftcs_kv_begin_(2, "leader");
  raftcs_kv_bytes_(&out, name);
  return raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_HOLDER_, out);
}

/* ---- watches -------------------------------------------------------------------------------- */

/* Subscribes this session to changes, starting with the existing keys. `prefix` 1: watches all keys
 * that start with `key`. */
static inline raftcs_status_t raftcs_kv_watch(raftcs_kv_t* kv, raftcs_bytes_t key, int prefix) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "watch");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bool_(&out, prefix);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_NOTHING_, out);
}
/* Watches from a `version` that the service has returned, for a key or from raftcs_kv_latest.
 * Delivers each change with that version or a later one, then live changes, so the changes of that
 * version may be repeated. APPLY_REJECTED with code 8: the history was compacted. Then `number` is
 * the oldest version to start at, and `version` the latest: read the keys, and watch from the
 * latest. Since version 3 of the service. */
static inline raftcs_status_t raftcs_kv_watch_from(raftcs_kv_t* kv, raftcs_bytes_t key, int prefix,
                                                   uint64_t version) {
  raftcs_kv_out_t out = raftcs_kv_begin_(4, "watch");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bool_(&out, prefix);
  raftcs_kv_int_(&out, (int64_t)version);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_SINCE_, out);
}
/* Sets `version` to the service's latest version: keys that are read afterwards are at least as
 * new. `number` is the oldest version at which a watch can start. Since version 3. */
static inline raftcs_status_t raftcs_kv_latest(raftcs_kv_t* kv) {
  return raftcs_kv_call_(kv, "kv", 1, RAFTCS_KV_NUMBER_, raftcs_kv_begin_(1, "version"));
}
static inline raftcs_status_t raftcs_kv_unwatch(raftcs_kv_t* kv, raftcs_bytes_t key, int prefix) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "unwatch");
  raftcs_kv_bytes_(&out, key);
  raftcs_kv_bool_(&out, prefix);
  return raftcs_kv_call_(kv, "kv", 0, RAFTCS_KV_NOTHING_, out);
}

enum raftcs_kv_change_kind {
  RAFTCS_KV_PUT = 1,
  RAFTCS_KV_DEL = 2,
  RAFTCS_KV_LOST = 3,   /* the watch of `key` fell behind and has ended: watch again */
  RAFTCS_KV_LOCKED = 4, /* the lock is granted: `number` is the token, `key` the name */
  RAFTCS_KV_ELECTED = 5
};
typedef struct raftcs_kv_change_s {
  int32_t kind;
  int32_t prefix; /* LOST: whether the watch was for a prefix */
  raftcs_bytes_t key, value;
  uint64_t number; /* the version, or the fencing number */
} raftcs_kv_change_t;

/* Decodes a SERVER_REQUEST event. The result lives as long as the event. MALFORMED: it is not a
 * push of the kv service. */
static inline raftcs_status_t raftcs_kv_change(const raftcs_event_t* event,
                                               raftcs_kv_change_t* out_change) {
  static const char* const kinds[] = {"put", "del", "lost", "locked", "elected"};
  const void* data = NULL;
  size_t len = 0;
  const unsigned char *at, *end;
  raftcs_kv_value_t v[5];
  int i;
  memset(out_change, 0, sizeof *out_change);
  if (raftcs_event_kind(event) != RAFTCS_EVENT_SERVER_REQUEST) return RAFTCS_ERR_MALFORMED;
  (void)raftcs_event_data(event, &data, &len);
  at = (const unsigned char*)data;
  end = at + len;
  for (i = 0; i < 5; ++i) v[i] = raftcs_kv_read_(&at, end);
  if (v[0].type != 'a' || v[0].number != 4 || v[1].type != 'b' || v[4].type != 'i')
    return RAFTCS_ERR_MALFORMED;
  for (i = 0; i < 5; ++i)
    if (v[1].bytes.len == strlen(kinds[i]) &&
        memcmp(v[1].bytes.data, kinds[i], v[1].bytes.len) == 0)
      out_change->kind = i + 1;
  out_change->key = v[2].bytes;
  out_change->value = v[3].bytes;
  out_change->prefix = v[3].type == 't' ? (int32_t)v[3].number : 0;
  out_change->number = (uint64_t)v[4].number;
  return out_change->kind ? RAFTCS_OK : RAFTCS_ERR_MALFORMED;
}

/* ---- the work queue ----------------------------------------------------------------------- */

/* Adds a job, and sets `number` to its id. Priorities are 0 to 9. */
static inline raftcs_status_t raftcs_jobs_put(raftcs_kv_t* jobs, raftcs_bytes_t queue,
                                              raftcs_bytes_t payload, int priority,
                                              int64_t delay_ms) {
  raftcs_kv_out_t out = raftcs_kv_begin_(5, "put");
  raftcs_kv_bytes_(&out, queue);
  raftcs_kv_bytes_(&out, payload);
  raftcs_kv_int_(&out, priority);
  raftcs_kv_int_(&out, delay_ms);
  return raftcs_kv_call_(jobs, "queue", 0, RAFTCS_KV_JOB_, out);
}
/* Creates a queue with the default settings. Repeating the call changes nothing. */
static inline raftcs_status_t raftcs_jobs_create(raftcs_kv_t* jobs, raftcs_bytes_t queue) {
  int i;
  raftcs_kv_out_t out = raftcs_kv_begin_(7, "create");
  raftcs_kv_bytes_(&out, queue);
  for (i = 0; i < 5; ++i) raftcs_kv_bytes_(&out, raftcs_nil());
  return raftcs_kv_call_(jobs, "queue", 0, RAFTCS_KV_NOTHING_, out);
}

/* A worker is a client with client.capabilities = "queue.worker=NAME,queue.capacity=N". */
typedef struct raftcs_job_s {
  uint64_t id, attempt;
  int64_t visibility_ms; /* after this time the job goes to another worker */
  raftcs_bytes_t queue, payload;
} raftcs_job_t;

/* Decodes a SERVER_REQUEST event, which must outlive the result. MALFORMED: it is not a job. */
static inline raftcs_status_t raftcs_job(const raftcs_event_t* event, raftcs_job_t* out_job) {
  const void* data = NULL;
  size_t len = 0;
  const unsigned char *at, *end;
  raftcs_kv_value_t v[7];
  int i;
  memset(out_job, 0, sizeof *out_job);
  if (raftcs_event_kind(event) != RAFTCS_EVENT_SERVER_REQUEST) return RAFTCS_ERR_MALFORMED;
  (void)raftcs_event_data(event, &data, &len);
  at = (const unsigned char*)data;
  end = at + len;
  for (i = 0; i < 7; ++i) v[i] = raftcs_kv_read_(&at, end);
  if (v[0].type != 'a' || v[0].number != 6 || v[1].type != 'b' || v[1].bytes.len != 3 ||
      memcmp(v[1].bytes.data, "job", 3) != 0 || v[6].type != 'i')
    return RAFTCS_ERR_MALFORMED;
  out_job->queue = v[2].bytes;
  out_job->id = (uint64_t)v[3].number;
  out_job->attempt = (uint64_t)v[4].number;
  out_job->payload = v[5].bytes;
  out_job->visibility_ms = v[6].number;
  return RAFTCS_OK;
}
/* done, fail and extend return APPLY_REJECTED with code 3 if another worker now has the job. */
static inline raftcs_status_t raftcs_jobs_done(raftcs_kv_t* jobs, const raftcs_job_t* job) {
  raftcs_kv_out_t out = raftcs_kv_begin_(3, "done");
  raftcs_kv_int_(&out, (int64_t)job->id);
  raftcs_kv_int_(&out, (int64_t)job->attempt);
  return raftcs_kv_call_(jobs, "queue", 0, RAFTCS_KV_NOTHING_, out);
}
/* The job is delivered again after retry_ms. */
static inline raftcs_status_t raftcs_jobs_fail(raftcs_kv_t* jobs, const raftcs_job_t* job,
                                               raftcs_bytes_t reason, int64_t retry_ms) {
  raftcs_kv_out_t out = raftcs_kv_begin_(5, "fail");
  raftcs_kv_int_(&out, (int64_t)job->id);
  raftcs_kv_int_(&out, (int64_t)job->attempt);
  raftcs_kv_bytes_(&out, reason);
  raftcs_kv_int_(&out, retry_ms);
  return raftcs_kv_call_(jobs, "queue", 0, RAFTCS_KV_NOTHING_, out);
}
/* Extends the job's lease to visibility_ms from now. Call it before and during the work. */
static inline raftcs_status_t raftcs_jobs_extend(raftcs_kv_t* jobs, const raftcs_job_t* job) {
  raftcs_kv_out_t out = raftcs_kv_begin_(4, "extend");
  raftcs_kv_int_(&out, (int64_t)job->id);
  raftcs_kv_int_(&out, (int64_t)job->attempt);
  raftcs_kv_bytes_(&out, raftcs_nil());
  return raftcs_kv_call_(jobs, "queue", 0, RAFTCS_KV_NOTHING_, out);
}

#ifdef __cplusplus
}
#endif
#endif
