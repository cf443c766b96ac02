// locks.go: locks and elections of the kv service.
//
// The service grants a lock to a session, and grants it again if that session asks again. So each
// Lock has its own client while it holds or waits: goroutines exclude each other as processes do,
// and wait in the same queue.
//
// An attempt that fails closes its session, which also drops a grant that is in flight. It does not
// wait for the close: no server may be reachable.

//go:build cgo

package raftcs

import (
	"context"
	"errors"
	"sync/atomic"
)

// Locks acquires locks and campaigns in elections.
type Locks struct {
	Options Options // for the client that each Lock opens
	Service string  // "kv" when empty
}

// Lock is a lock that is held, or an election that was won.
type Lock struct {
	// Fence is the fencing token, which is higher than that of every earlier grant. The protected
	// resource should refuse lower tokens.
	Fence uint64

	client     *Client
	kv         Kv
	losses     int // how many sessions the client had lost at the grant
	ended      atomic.Bool
	name       []byte
	isElection bool
}

// Acquire waits until the lock is granted or ctx ends.
func (l Locks) Acquire(ctx context.Context, name string) (*Lock, error) {
	return l.acquire(ctx, &Lock{name: []byte(name)}, nil)
}

// Campaign waits until the caller is elected. The key `name` holds the current leader's value,
// which others read with Kv.Get and Kv.Watch.
func (l Locks) Campaign(ctx context.Context, name string, value []byte) (*Lock, error) {
	return l.acquire(ctx, &Lock{name: []byte(name), isElection: true}, value)
}

func (l Locks) acquire(ctx context.Context, lock *Lock, value []byte) (*Lock, error) {
	client, err := Open(l.Options.companion())
	if err != nil {
		return nil, err
	}
	lock.client, lock.kv = client, Kv{Client: client, Service: l.Service}
	if err := lock.wait(ctx, value); err != nil {
		go client.Close()
		return nil, err
	}
	return lock, nil
}

func (l *Lock) wait(ctx context.Context, value []byte) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	attempt, err := lockRecipe(l.kv, l.name, value, l.isElection)
	if err != nil {
		return err
	}
	defer attempt.destroy()
	grant, losses, err := attempt.run(ctx, l.client.Requests(reading))
	l.Fence, l.losses = grant.Version, losses
	return notHeld(err)
}

// notHeld turns an unknown outcome into NotApplied, because a failed attempt ends its session.
func notHeld(err error) error {
	var failure *Error
	if errors.As(err, &failure) && failure.Outcome == Unknown {
		failure.Outcome = NotApplied
	}
	return err
}

func (c *Client) sessionsLost() int {
	c.inbox.mu.Lock()
	defer c.inbox.mu.Unlock()
	return c.inbox.session
}

// Held reports whether the lock is still held, as far as this process knows. After a pause it may
// briefly be wrong, so protect external effects with Fence.
func (l *Lock) Held() bool {
	return !l.ended.Load() && l.client.sessionsLost() == l.losses
}

// Proclaim changes the value of an election while the caller leads.
func (l *Lock) Proclaim(ctx context.Context, value []byte) error {
	if l.Held() {
		fence, err := l.kv.number(ctx, kvCampaign(l.name, value, true))
		if err != nil || uint64(fence) == l.Fence {
			return err
		}
	}
	return &Error{Status: SessionExpired, Outcome: NotApplied, Text: "leadership was lost"}
}

// Release frees the lock. An error means that the lock was already lost, or that no server was
// reached in time. In that case the lock ends with its session, after client.session_timeout_ms.
func (l *Lock) Release(ctx context.Context) error {
	l.ended.Store(true)
	defer func() { go l.client.Close() }()
	command := kvUnlock(l.name, int64(l.Fence))
	if l.isElection {
		command = kvResign(l.name, int64(l.Fence))
	}
	_, _, err := l.kv.run(ctx, command)
	return err
}
