// watch.go: typed live queries, through a client or in a Harness.

package service

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"raftcs"
)

// Watch gives the current result of a query, and then each different one. Any goroutine may use
// it. Concurrent calls of Next and Results take turns.
type Watch[R any] struct {
	method  *method
	query   *raftcs.LiveQuery
	index   atomic.Uint64
	repeats bool

	turn         chan struct{} // holds a token while a reader uses the fields below
	unread, last *watchStep[R]
}

// WatchResult is one step of a Watch.
type WatchResult[R any] struct {
	Value R
	Index uint64 // the log index of the state that the query has read
	Err   error  // as from Next
}

type watchStep[R any] struct {
	WatchResult[R]
	reply *raftcs.Reply // nil without a result or refusal
}

// IgnoresCaller lets all watchers of an equal call share one run of a table service's query. The
// SessionID, Caller and User of its Tx are then always zero. Use it where the method is declared.
// It panics for any other method.
func (m Method[A, R]) IgnoresCaller() Method[A, R] {
	if m.declared.table == nil || !m.declared.table.isQuery {
		panic("raftcs: " + m.declared.Name + " is not a TableQuery: remove its IgnoresCaller")
	}
	m.declared.table.ignoresCaller = true
	return m
}

// UnreachableAfter returns the query with this option for Watch: see raftcs.LiveQueryOptions.
func (m Method[A, R]) UnreachableAfter(delay time.Duration) Method[A, R] {
	m.unreachableAfter = delay
	return m
}

// Repeat returns the query with this option for Watch and WatchIn: see raftcs.LiveQueryOptions.
func (m Method[A, R]) Repeat() Method[A, R] {
	m.repeats = true
	return m
}

// Watch watches a table service's query until ctx ends. Stale and the raftcs.Bounds of ctx apply
// to the first result.
func (m Method[A, R]) Watch(ctx context.Context, client *raftcs.Client, args A) (*Watch[R], error) {
	payload, err := m.encodeWatched(args)
	if err != nil {
		return nil, err
	}
	query, err := client.WatchQuery(m.declared.declareIn(ctx), m.service, payload,
		raftcs.LiveQueryOptions{
			Stale: m.isStale, UnreachableAfter: m.unreachableAfter, Repeat: m.repeats})
	if err != nil {
		return nil, err
	}
	return &Watch[R]{method: m.declared, query: query, repeats: m.repeats,
		turn: make(chan struct{}, 1)}, nil
}

func (m Method[A, R]) encodeWatched(args A) ([]byte, error) {
	if m.declared.Kind != "query" {
		return nil, &raftcs.Error{Status: raftcs.InvalidArgument, Outcome: raftcs.NotApplied,
			Text: "cannot watch '" + m.declared.Name + "', because it is a command: watch a query"}
	}
	return m.encode(args)
}

// Next waits for the next result, or until ctx ends. Its errors are those of Method.Call, and the
// watch can continue after any of them but raftcs.Closed.
func (w *Watch[R]) Next(ctx context.Context) (R, error) {
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		interrupted := w.step(ctx) // it only describes how ctx has ended
		return interrupted.Value, interrupted.Err
	}
	if w.unread == nil {
		w.unread = w.step(ctx)
	}
	next := w.unread
	w.markRead()
	return next.Value, next.Err
}

// Results returns a channel that offers the newest unread result or error. The channel is closed
// when ctx, the watch or its client ends. An unread result then remains for the next reader.
func (w *Watch[R]) Results(ctx context.Context) <-chan WatchResult[R] {
	out := make(chan WatchResult[R])
	go func() {
		defer close(out)
		select {
		case w.turn <- struct{}{}:
			steps := make(chan *watchStep[R])
			go w.produce(ctx, steps)
			w.offerNewest(steps, out)
			<-w.turn
		case <-ctx.Done():
		}
	}()
	return out
}

// Index returns the log index of the last result from Next.
func (w *Watch[R]) Index() uint64 { return w.index.Load() }

// Close ends the watch, also while another goroutine waits for it. It is idempotent.
func (w *Watch[R]) Close() { w.query.Close() }

func (w *Watch[R]) step(ctx context.Context) *watchStep[R] {
	next := &watchStep[R]{}
	reply, err := w.query.Next(ctx)
	if err == nil {
		next.reply, next.Index = &reply, reply.Index
	}
	next.Value, next.Err = decodeReply[R](w.method, reply, err)
	return next
}

func (w *Watch[R]) markRead() {
	if w.unread.reply != nil {
		w.index.Store(w.unread.Index)
	}
	if !w.unread.isInterruption() {
		w.last = w.unread
	}
	w.unread = nil
}

func (w *Watch[R]) produce(ctx context.Context, steps chan<- *watchStep[R]) {
	defer close(steps)
	for ctx.Err() == nil {
		if next := w.step(ctx); errors.Is(next.Err, raftcs.Closed) {
			return
		} else if !next.isInterruption() {
			steps <- next
		}
	}
}

func (w *Watch[R]) offerNewest(steps <-chan *watchStep[R], out chan<- WatchResult[R]) {
	for {
		var reader chan<- WatchResult[R]
		var offered WatchResult[R]
		if w.unread != nil {
			reader, offered = out, w.unread.WatchResult
		}
		select {
		case reader <- offered:
			w.markRead()
		case next, isOpen := <-steps:
			if !isOpen {
				return
			}
			// A result can equal the last one if the reader has skipped what came between.
			if w.unread = next; !w.repeats && next.equals(w.last) {
				w.unread = nil
			}
		}
	}
}

func (s *watchStep[R]) isInterruption() bool {
	return errors.Is(s.Err, raftcs.TimedOut) || errors.Is(s.Err, raftcs.Cancelled)
}

func (s *watchStep[R]) equals(last *watchStep[R]) bool {
	return last != nil && last.reply != nil && s.reply != nil &&
		s.reply.AppCode == last.reply.AppCode && bytes.Equal(s.reply.Data, last.reply.Data)
}

// HarnessWatch is a Watch in a Harness. It needs no closing.
type HarnessWatch[R any] struct {
	method  *method
	harness *Harness
	payload []byte
	repeats bool
	state   uint64
}

// WatchIn is Watch for a Harness.
func (m Method[A, R]) WatchIn(h *Harness, args A) (*HarnessWatch[R], error) {
	payload, err := m.encodeWatched(args)
	if err != nil {
		return nil, err
	}
	return &HarnessWatch[R]{method: m.declared, harness: h, payload: payload, repeats: m.repeats}, nil
}

// Next never waits. It fails with raftcs.TimedOut if there is no new result.
func (w *HarnessWatch[R]) Next() (R, error) {
	reply, err := w.harness.watchNext(w.method, w.repeats, &w.state, w.payload)
	return decodeReply[R](w.method, reply, err)
}
