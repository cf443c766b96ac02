// requests.go: delivers the services' pushes to this client through channels.

package raftcs

/*
#include <raftcs.h>
*/
import "C"

import (
	"context"
	"sync"
)

// Request is a push from a service. Err means that the session and its undelivered pushes were
// lost. Later pushes belong to the next session.
type Request struct {
	ID   uint64
	Data []byte
	Err  error

	session int
}

// inbox holds unread pushes. They are not acknowledged yet, so the server stops sending when there
// are too many.
type inbox struct {
	mu         sync.Mutex
	requests   []Request
	session    int           // the number of lost sessions
	ready      chan struct{} // holds a token when a push may be waiting
	turn       chan struct{} // holds a token while a reader is active
	leavesAcks bool          // the application acknowledges pushes itself
}

func (b *inbox) put(request Request) {
	b.mu.Lock()
	request.session = b.session
	b.requests = append(b.requests, request)
	b.mu.Unlock()
	b.wake()
}

func (b *inbox) lose(err error) {
	b.mu.Lock()
	b.session++
	b.mu.Unlock()
	b.put(Request{Err: err})
}

func (b *inbox) wake() {
	select {
	case b.ready <- struct{}{}:
	default:
	}
}

func (b *inbox) take() (Request, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.requests) == 0 {
		return Request{}, false
	}
	first := b.requests[0]
	b.requests = b.requests[1:]
	return first, true
}

// clear drops the unread pushes at close. A client that resumes the session receives them.
func (b *inbox) clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requests = nil
}

func (b *inbox) putBack(request Request) {
	b.mu.Lock()
	b.requests = append([]Request{request}, b.requests...)
	b.mu.Unlock()
	b.wake()
}

// Requests returns the pushes in order. A push is acknowledged when it is received from the
// channel, which is closed when ctx ends or the client is closed. Only one channel gets pushes at a
// time; the next starts when the ctx of the previous one ends. Any number of goroutines may receive
// from it.
func (c *Client) Requests(ctx context.Context) <-chan Request {
	return read(ctx, c, func(request Request) (Request, bool) { return request, true })
}

// read delivers the pushes that `convert` accepts, and skips the others.
func read[T any](ctx context.Context, c *Client, convert func(Request) (T, bool)) <-chan T {
	out := make(chan T)
	go func() {
		defer close(out)
		select { // concurrent readers would reorder the pushes
		case c.inbox.turn <- struct{}{}:
			defer func() { <-c.inbox.turn }()
		case <-ctx.Done():
			return
		case <-c.closed:
			return
		}
		for {
			request, found := c.inbox.take()
			if !found {
				select {
				case <-c.inbox.ready:
					continue
				case <-ctx.Done():
				case <-c.closed:
				}
				return
			}
			if item, known := convert(request); known {
				select {
				case out <- item:
				case <-ctx.Done():
					c.inbox.putBack(request)
					return
				case <-c.closed:
					return
				}
			}
			if !c.inbox.leavesAcks {
				c.Ack(request)
			}
		}
	}()
	return out
}

// Ack acknowledges a push and all earlier ones. It is needed only with client.push.ack = manual,
// where delivery stops after 1,024 unacknowledged pushes. Otherwise receiving a push acknowledges
// it.
func (c *Client) Ack(request Request) {
	c.inbox.mu.Lock()
	defer c.inbox.mu.Unlock()
	if request.Err != nil || request.session != c.inbox.session {
		return // push ids restart in each session
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle != nil {
		C.raftcs_client_ack(c.handle, C.uint64_t(request.ID))
	}
}
