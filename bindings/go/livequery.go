// livequery.go: watches a query of a table service, through raftcs_watch.h.

package raftcs

/*
#include <raftcs_watch.h>

// The service and any declaration end with a NUL.
static raftcs_status_t watch(raftcs_client_t *client, _GoString_ service, _GoString_ query,
                             raftcs_call_options_t options, _GoString_ declaration, uint64_t *out) {
	options.struct_size = sizeof options;
	options.declaration = _GoStringLen(declaration) ? _GoStringPtr(declaration) : NULL;
	return raftcs_client_watch(
		client, _GoStringPtr(service), _GoStringPtr(query), _GoStringLen(query), &options, out);
}
*/
import "C"

import (
	"context"
	"runtime"
	"strings"
	"time"

	"raftcs/internal/declared"
)

// Other watches may occupy a client for ever, so a watch reports Busy after this time.
const watchRoomWait = time.Second

// LiveQueryOptions configure Client.WatchQuery.
type LiveQueryOptions struct {
	// Stale lets the first result be that of a stale read.
	Stale bool
	// UnreachableAfter is how late the cluster may answer before Next reports Unreachable. The
	// default is 10 seconds.
	UnreachableAfter time.Duration
	// Repeat also delivers an equal result after a write to what the query has read. It may then
	// repeat a result without a write too.
	Repeat bool
}

// LiveQuery is the untyped form of service.Watch.
type LiveQuery struct {
	client *Client
	number C.uint64_t
	life   context.Context
	end    context.CancelFunc
}

// WatchQuery watches a query of a table service until ctx ends. The Bounds of ctx apply to the
// first result. It sends nothing before Next.
func (c *Client) WatchQuery(ctx context.Context, service string, query []byte,
	options LiveQueryOptions) (*LiveQuery, error) {
	if strings.ContainsRune(service, 0) {
		return nil, refusal(C.RAFTCS_ERR_INVALID_ARGUMENT, "the service's name contains a NUL byte")
	}
	var native C.raftcs_call_options_t
	native.max_age_ms, native.min_index = boundsOf(ctx)
	if options.UnreachableAfter > 0 {
		native.timeout_ms = positiveMs(options.UnreachableAfter)
	}
	if options.Stale {
		native.consistency = C.RAFTCS_STALE
	}
	consistency, err := consistencyOf(ctx, native.consistency)
	if err != nil {
		return nil, err
	}
	native.consistency = consistency
	if options.Repeat {
		native.flags = C.RAFTCS_CALL_REPEAT
	}
	var number C.uint64_t
	if err := c.whileOpen(func() C.raftcs_status_t {
		return C.watch(c.handle, service+"\x00", string(query), native, declared.In(ctx), &number)
	}); err != nil {
		return nil, err
	}
	q := &LiveQuery{client: c, number: number}
	q.life, q.end = context.WithCancel(ctx)
	runtime.SetFinalizer(q, (*LiveQuery).Close)
	return q, nil
}

// positiveMs rounds up.
func positiveMs(span time.Duration) C.int64_t {
	if span <= 0 {
		return 1
	}
	return C.int64_t((span - 1).Milliseconds() + 1)
}

func (c *Client) whileOpen(call func() C.raftcs_status_t) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle == nil {
		return refusal(C.RAFTCS_ERR_CLOSED, "")
	}
	return refusal(call(), "")
}

// Next returns the current result at first, and then waits for a different one. The watch can
// continue after any error but Closed. It fails with BadState while another Next waits.
func (q *LiveQuery) Next(ctx context.Context) (Reply, error) {
	found := q.step(ctx)
	if q.life.Err() != nil {
		q.Close()
		return Reply{}, refusal(C.RAFTCS_ERR_CLOSED, "the watch is closed")
	}
	return found.reply, found.err
}

func (q *LiveQuery) step(ctx context.Context) result {
	if err := q.takeRoom(ctx); err != nil {
		return result{err: err}
	}
	c := q.client
	defer func() { <-c.room }()
	timeoutMs := C.int64_t(-1)
	if deadline, ok := ctx.Deadline(); ok {
		timeoutMs = positiveMs(time.Until(deadline))
	}
	ended := make(chan result, 1)
	tag := c.expect(ended)
	var opID C.uint64_t
	if err := c.whileOpen(func() C.raftcs_status_t {
		return C.raftcs_client_watch_next(c.handle, q.number, C.uint64_t(tag), timeoutMs, &opID)
	}); err != nil {
		c.take(tag)
		return result{err: err}
	}
	select {
	case found := <-ended:
		return found
	case <-q.life.Done():
		q.Close()
	case <-ctx.Done():
		// The library must reach a deadline itself, to notice that the cluster's answer is late.
		if timeoutMs < 0 || ctx.Err() != context.DeadlineExceeded {
			_ = c.whileOpen(func() C.raftcs_status_t { return C.raftcs_client_cancel(c.handle, opID) })
		}
	}
	return <-ended // it may still be a result
}

func (q *LiveQuery) takeRoom(ctx context.Context) error {
	if ctx.Err() != nil {
		return refusal(statusOf(ctx), "")
	}
	limit := time.NewTimer(watchRoomWait)
	defer limit.Stop()
	select {
	case q.client.room <- struct{}{}:
		return nil
	case <-ctx.Done():
		return refusal(statusOf(ctx), "")
	case <-q.life.Done():
		return Closed
	case <-limit.C:
		return refusal(C.RAFTCS_ERR_BUSY, "the watch cannot wait, because its client has too many "+
			"operations in flight: raise client.request.outstanding_max")
	}
}

// Close ends the watch, also while another goroutine waits for it. It is idempotent.
func (q *LiveQuery) Close() {
	q.end()
	_ = q.client.whileOpen(func() C.raftcs_status_t {
		return C.raftcs_client_unwatch(q.client.handle, q.number)
	})
}
