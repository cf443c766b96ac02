/* raftcs_kv_recipes.h: resumable watchers and lock acquisition for the kv service.
 *
 * A recipe is a client-side state machine without I/O, threads or clocks. Give each recipe a client
 * of its own, because watches and locks belong to a session. raftcs_kv_recipe_run drives a recipe
 * with blocking calls. A binding or an event loop does the I/O itself:
 *
 *     raftcs_kv_recipe_next(recipe, sessions_lost, &step);
 *     switch (step.next) {
 *       COMMAND, QUERY: send step.data; pass the reply to raftcs_kv_recipe_answer
 *       WAIT: take the client's next event. SERVER_REQUEST: acknowledge it and call
 *             raftcs_kv_recipe_heard. SESSION_LOST: call raftcs_kv_recipe_lost
 *       others: a result for the application
 *     }
 *
 * COMMAND, QUERY and WAIT repeat until you report their result, so a failed or cancelled call needs
 * no cleanup. After SESSION_EXPIRED, call raftcs_client_open and continue.
 *
 * [serial]: one thread at a time uses a recipe.
 */
#ifndef RAFTCS_KV_RECIPES_H
#define RAFTCS_KV_RECIPES_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_kv_recipe raftcs_kv_recipe_t;

enum raftcs_kv_step_kind {
  RAFTCS_KV_STEP_COMMAND = 1,
  RAFTCS_KV_STEP_QUERY = 2, /* must be linearizable */
  RAFTCS_KV_STEP_WAIT = 3,
  /* The first result. A watcher misses no change from now on; a lock is held. */
  RAFTCS_KV_STEP_READY = 4,
  RAFTCS_KV_STEP_PUT = 5,
  RAFTCS_KV_STEP_DELETE = 6,
  /* The history was compacted. Discard cached keys: the existing keys follow, as PUT. */
  RAFTCS_KV_STEP_RESET = 7
};

/* Pointers are never NULL, and are valid until the next call with the recipe. */
typedef struct raftcs_kv_step {
  uint32_t struct_size;
  int32_t next;     /* raftcs_kv_step_kind */
  const void* data; /* COMMAND, QUERY: the message. PUT: the value */
  size_t data_len;
  const void* key; /* PUT, DELETE: the changed key. RESET: the watched key or prefix */
  size_t key_len;
  /* PUT, DELETE: the version of the change. QUERY: the version that the watch will start at. READY
   * of a lock: the fencing token. */
  uint64_t number;
  /* `version` and `skip` for a new watcher that continues after this step. During a listing of the
   * existing keys, they make the new watcher start with RESET. */
  int64_t resume_version;
  uint64_t resume_skip;
  /* READY of a lock: it is held while `sessions_lost` of raftcs_client_info_t has this value. */
  uint64_t sessions_lost;
  /* Why raftcs_kv_recipe_run failed: */
  int32_t app_code; /* with APPLY_REJECTED: raftcs_kv_code */
  int32_t outcome;  /* raftcs_outcome of the failed call */
  const char* text;
} raftcs_kv_step_t;

enum raftcs_kv_watcher_flags {
  RAFTCS_KV_WATCHER_PREFIX = 1,      /* watch all keys that start with `key` */
  RAFTCS_KV_WATCHER_FROM_VERSION = 2 /* start at `version`, after `skip` of its changes */
};

/* Reports the existing keys (unless FROM_VERSION is set), then each change once and in order, also
 * across lost sessions. Requires version 3 of the service. */
RAFTCS_API raftcs_status_t raftcs_kv_watcher_create(const void* key, size_t key_len, uint32_t flags,
                                                    int64_t version, uint64_t skip,
                                                    raftcs_kv_recipe_t** out_recipe);

enum raftcs_kv_lock_flags {
  RAFTCS_KV_LOCK_ELECTION = 1, /* campaign with `value` */
  RAFTCS_KV_LOCK_NO_WAIT = 2   /* fail with RAFTCS_KV_CODE_NOT_HELD instead of queueing */
};

/* Acquires a lock or wins an election. Release it with raftcs_kv_unlock or raftcs_kv_resign. To
 * abandon an attempt, close the client: a grant may be in flight. Requires version 2 of the
 * service. */
RAFTCS_API raftcs_status_t raftcs_kv_lock_create(const void* name, size_t name_len, uint32_t flags,
                                                 const void* value, size_t value_len,
                                                 raftcs_kv_recipe_t** out_recipe);

/* Frees the recipe. The session keeps its watch or lock. */
RAFTCS_API void raftcs_kv_recipe_destroy(raftcs_kv_recipe_t* recipe);

/* Blocks until the next result. `client` must be open and be the only user of `queue`; its session
 * is reopened when it expires. `service` NULL: "kv". `timeout_ms` -1: no limit, except
 * client.request.timeout_ms for each message. After TIMED_OUT, call it again to continue. */
RAFTCS_API raftcs_status_t raftcs_kv_recipe_run(raftcs_kv_recipe_t* recipe, raftcs_client_t* client,
                                                raftcs_queue_t* queue, const char* service,
                                                int64_t timeout_ms, raftcs_kv_step_t* out_step);

/* `sessions_lost`: the current value in raftcs_client_info_t. Watchers ignore it. */
RAFTCS_API raftcs_status_t raftcs_kv_recipe_next(raftcs_kv_recipe_t* recipe, uint64_t sessions_lost,
                                                 raftcs_kv_step_t* out_step);
/* Reports the reply to a COMMAND or QUERY. APPLY_REJECTED: `app_code` is an error for the
 * application. MALFORMED: this is not a kv reply. MISUSE: no reply is due. */
RAFTCS_API raftcs_status_t raftcs_kv_recipe_answer(raftcs_kv_recipe_t* recipe, int32_t app_code,
                                                   const void* data, size_t len);
/* Reports the data of a SERVER_REQUEST event. */
RAFTCS_API raftcs_status_t raftcs_kv_recipe_heard(raftcs_kv_recipe_t* recipe, const void* data,
                                                  size_t len);
/* Reports a SESSION_LOST event: after all requests of that session, before any of the next. */
RAFTCS_API raftcs_status_t raftcs_kv_recipe_lost(raftcs_kv_recipe_t* recipe);

#ifdef __cplusplus
}
#endif
#endif
