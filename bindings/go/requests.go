// requests.go: delivers the services' pushes to this client, by callback or channel.

package raftcs

// #include <raftcs.h>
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
	mu       sync.Mutex
	requests []Request
	session  int           // the number of lost sessions
	ready    chan struct{} // holds a token when a push may be waiting
	turn     chan struct{} // holds a token while a reader is active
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

// HandleRequests calls handle for each push in order, and acknowledges the push when handle returns
// nil. It returns nil when the client is closed, and otherwise the error of handle, of ctx or of a
// lost session. A push whose handler has failed is acknowledged when the program reads again. One
// reader gets pushes at a time; the next waits for the previous one to end.
func (c *Client) HandleRequests(ctx context.Context, handle func(Request) error) error {
	return c.consume(ctx, func(request Request) error {
		if request.Err != nil {
			return request.Err
		}
		c.setCurrent(request)
		return handle(request)
	})
}

// Requests returns the pushes as a channel, which is closed when ctx ends or the client is closed.
// Any number of goroutines may receive from it. A channel cannot tell when its reader has finished,
// so receiving a push acknowledges it. Use HandleRequests if a push must survive a crash.
func (c *Client) Requests(ctx context.Context) <-chan Request {
	return read(ctx, c, func(request Request) (Request, bool) { return request, true })
}

// read delivers the pushes that `convert` accepts, and skips the others.
func read[T any](ctx context.Context, c *Client, convert func(Request) (T, bool)) <-chan T {
	out := make(chan T)
	go func() {
		defer close(out)
		_ = c.consume(ctx, func(request Request) error {
			if item, known := convert(request); known {
				select {
				case out <- item:
				case <-ctx.Done():
					c.inbox.putBack(request)
					return ctx.Err()
				case <-c.closed:
					return Closed
				}
			}
			c.setCurrent(request)
			return nil
		})
	}()
	return out
}

// consume passes each push to deliver, until that fails, ctx ends or the client is closed.
func (c *Client) consume(ctx context.Context, deliver func(Request) error) error {
	select { // concurrent readers would reorder the pushes
	case c.inbox.turn <- struct{}{}:
		defer func() { <-c.inbox.turn }()
	case <-ctx.Done():
		return ctx.Err()
	case <-c.closed:
		return nil
	}
	for {
		c.withHandle(func() { C.raftcs_client_set_current_push(c.handle, 0) })
		if err := ctx.Err(); err != nil {
			return err
		}
		if request, found := c.inbox.take(); found {
			if err := deliver(request); err != nil {
				return err
			}
			continue
		}
		select {
		case <-c.inbox.ready:
		case <-ctx.Done():
		case <-c.closed:
			return nil
		}
	}
}

// setCurrent tells the library that the program has this push.
func (c *Client) setCurrent(request Request) {
	c.withSession(request, func() {
		C.raftcs_client_set_current_push(c.handle, C.uint64_t(request.ID))
	})
}

// Ack acknowledges a push and all earlier ones. It is needed only with client.push.ack = manual,
// where delivery stops after 1,024 unacknowledged pushes.
func (c *Client) Ack(request Request) {
	c.withSession(request, func() { C.raftcs_client_ack(c.handle, C.uint64_t(request.ID)) })
}

// withSession runs call unless the push's session has ended. Push ids restart in each session.
func (c *Client) withSession(request Request, call func()) {
	c.inbox.mu.Lock()
	defer c.inbox.mu.Unlock()
	if request.Err == nil && request.session == c.inbox.session {
		c.withHandle(call)
	}
}

// withHandle runs call unless the client is closed.
func (c *Client) withHandle(call func()) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle != nil {
		call()
	}
}
