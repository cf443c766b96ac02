/* raftcs_backup.h: takes a backup of a running cluster, which raftcs_backup_verify can check.
 * Guide: docs/operate/backup.md. */
#ifndef RAFTCS_BACKUP_H
#define RAFTCS_BACKUP_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef enum raftcs_backup_step {
  RAFTCS_BACKUP_DATA = 1,    /* append `data`; the whole will have `total_bytes` */
  RAFTCS_BACKUP_RESTART = 2, /* discard all data: a member has failed, and `data` says why */
  RAFTCS_BACKUP_WARNING = 3, /* `data` is a sentence for the operator */
  RAFTCS_BACKUP_WAITING = 4, /* nothing has happened; a chance to cancel */
  RAFTCS_BACKUP_DONE = 5,    /* `data` is JSON: bytes, index, cluster and wall_time_ms */
  RAFTCS_BACKUP_GAP = 6      /* with RAFTCS_BACKUP_SALVAGE: zeros for a corrupt page */
} raftcs_backup_step_t;
/* Runs on the caller's thread. Any status but OK ends the call with that status; after RESTART, it
 * ends with the member's failure instead. Return OK for a step that you do not know. */
typedef raftcs_status_t (*raftcs_backup_fn)(uint64_t user_data, int32_t step, const void* data,
                                            size_t len, uint64_t total_bytes);

#define RAFTCS_BACKUP_SALVAGE 1u /* with `file`: continue after corrupt pages */

/* For tools that export one state file of a service, instead of a backup. DONE then has only its
 * index and bytes, which are 0 if there is no such file. */
typedef struct raftcs_backup_options {
  uint32_t struct_size;
  uint32_t flags;      /* 0, or RAFTCS_BACKUP_SALVAGE */
  const char* service; /* both or neither */
  const char* file;
  const char* endpoint; /* NULL, or the member whose last checkpoint is read, even if unhealthy */
} raftcs_backup_options_t;

/* [waits] Takes a backup that has every command acknowledged before the call, as `raftcs backup`
 * does, and passes its bytes to `step`. Needs the role admin, and no session or open. `options` may
 * be NULL. client.request.timeout_ms limits each request, not the whole. Only after OK are the
 * bytes a backup: sync their file, check it with raftcs_backup_verify, and then rename it. */
RAFTCS_API raftcs_status_t raftcs_client_backup(raftcs_client_t* client,
                                                const raftcs_backup_options_t* options,
                                                raftcs_backup_fn step, uint64_t user_data,
                                                raftcs_error_t** out_error);

#ifdef __cplusplus
}
#endif
#endif
