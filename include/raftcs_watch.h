/* raftcs_watch.h: live queries on table services (docs/extend/live-queries.md).
 *
 * A watch gives the current result of a query, and then each different one. Every result is that of
 * a committed state, none is older than the one before, and a slow reader skips to the newest.
 *
 * These functions are for bindings, and take calls as MessagePack. In C, use raftcs_call_watch of
 * raftcs_call.h. The conventions of raftcs.h apply.
 */
#ifndef RAFTCS_WATCH_H
#define RAFTCS_WATCH_H

#include "raftcs.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Creates a watch, and sends nothing yet. Its number is valid until raftcs_client_unwatch, or until
 * the client is destroyed.
 *
 * `options` may be NULL. Its consistency is that of the first result. Its timeout is how long the
 * cluster may fail to answer before the watch reports UNREACHABLE. Its flags may be
 * RAFTCS_CALL_REPEAT. */
RAFTCS_API raftcs_status_t raftcs_client_watch(raftcs_client_t* client, const char* service,
                                               const void* query, size_t len,
                                               const raftcs_call_options_t* options,
                                               uint64_t* out_watch);

/* Asks for the next result: exactly one QUERY_REPLY with this tag follows, as for a query.
 * `timeout_ms` is -1 for no limit, and otherwise must allow for a round trip. The event's status:
 *
 * OK             a result, or with an app code a refusal.
 * PLUGIN_FAILED  the method has failed. As with a result, the next event is a different one.
 * TIMED_OUT      there was no other result within `timeout_ms`.
 * UNREACHABLE    the watcher is cut off, so its last result may be out of date.
 * CANCELLED      by raftcs_client_cancel or raftcs_client_unwatch.
 * CLOSED         the client is closed.
 * others         as for a query, such as NOT_FOUND or PERMISSION_DENIED; at most once a second.
 *
 * The watch can continue after any of them but CLOSED. After UNREACHABLE and the others it gives
 * the current result, even if that has not changed.
 *
 * Returns CANCELLED if the watch has ended, and BAD_STATE if it already waits for a result or the
 * client has no queue. `out_op_id` may be NULL. */
RAFTCS_API raftcs_status_t raftcs_client_watch_next(raftcs_client_t* client, uint64_t watch,
                                                    uint64_t tag, int64_t timeout_ms,
                                                    uint64_t* out_op_id);

/* [waits] The same, and waits for the event, which does not pass through the queue. */
RAFTCS_API raftcs_status_t raftcs_client_watch_next_wait(raftcs_client_t* client, uint64_t watch,
                                                         int64_t timeout_ms,
                                                         raftcs_event_t** out_event);

/* Ends the watch, also while another thread waits for it. Twice is harmless. */
RAFTCS_API raftcs_status_t raftcs_client_unwatch(raftcs_client_t* client, uint64_t watch);

#ifdef __cplusplus
}
#endif

#endif
