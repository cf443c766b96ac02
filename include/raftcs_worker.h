/* raftcs_worker.h: raftcs_tables_serve in steps, for a language that has its own event loop.
 *
 * One thread uses a worker, and runs its methods. The conventions of raftcs.h apply.
 */
#ifndef RAFTCS_WORKER_H
#define RAFTCS_WORKER_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct raftcs_worker raftcs_worker_t;

/* Takes the arguments of raftcs_tables_serve, and greets the node. Each type must stay valid until
 * the worker is closed. UNSUPPORTED: this process was not started as a worker. CLOSED: the node has
 * stopped. */
RAFTCS_API raftcs_status_t raftcs_worker_open(const char* address,
                                              const struct raftcs_sm_type* const* types,
                                              size_t count, const char* version,
                                              raftcs_worker_t** out_worker,
                                              raftcs_error_t** out_error);
RAFTCS_API void raftcs_worker_close(raftcs_worker_t* worker);

/* Returns a descriptor that is readable when a step has work, or -1 for a bad handle. Do not read
 * or close it. An event loop may make it non-blocking. */
RAFTCS_API int raftcs_worker_fd(const raftcs_worker_t* worker);

/* [waits] Waits for one batch of calls, runs them, and sends their results. The batch's deadline
 * runs from the time at which the descriptor becomes readable.
 *
 * CLOSED: the node has stopped the worker. After that or any other error, end the process. */
RAFTCS_API raftcs_status_t raftcs_worker_step(raftcs_worker_t* worker, raftcs_error_t** out_error);

/* Reports that code has failed outside of a call, which gives the health warning `late_error`.
 * Write the reason to standard error afterwards: the node notices both together. */
RAFTCS_API void raftcs_worker_report_late_error(raftcs_worker_t* worker);

#ifdef __cplusplus
}
#endif

#endif
