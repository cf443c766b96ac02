// locks.go: locks and elections of the kv service.
//
// The cluster gives a lock to a session, and again to the session that has it. So each Lock has a
// client of its own while it holds or waits: goroutines exclude each other as processes do, and
// wait in the same line.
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

// Locks makes locks and elections.
type Locks struct {
	Options Options // of the client that each of them has for itself
	Service string  // "kv" when empty
}

// Lock is a lock that is held, or an election that was won.
type Lock struct {
	// Fence is the number of this grant, higher than those of all before it: let what is written to
	// refuse lower ones.
	Fence uint64

	client     *Client
	kv         Kv
	losses     int // of the client's sessions, when the lock was granted
	ended      atomic.Bool
	name       []byte
	isElection bool
}

// Acquire waits for its turn until ctx ends.
func (l Locks) Acquire(ctx context.Context, name string) (*Lock, error) {
	return l.acquire(ctx, &Lock{name: []byte(name)}, nil)
}

// Campaign waits until this one leads. Meanwhile the key `name` has the leader's value: others read
// it with Kv.Get and follow it with Kv.Watch.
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

// notHeld is the error of an attempt. Whatever became of its command, its session ends.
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

// Held says whether the lock is still held, as far as is known here. After a pause it may be wrong
// for a moment: what must not happen twice needs the Fence.
func (l *Lock) Held() bool {
	return !l.ended.Load() && l.client.sessionsLost() == l.losses
}

// Proclaim gives an election another value, while this one leads.
func (l *Lock) Proclaim(ctx context.Context, value []byte) error {
	if l.Held() {
		fence, err := l.kv.number(ctx, kvCampaign(l.name, value, true))
		if err != nil || uint64(fence) == l.Fence {
			return err
		}
	}
	return &Error{Status: SessionExpired, Outcome: NotApplied, Text: "leadership was lost"}
}

// Release gives the lock back. An error says that it was lost before, or that no server has heard
// of it in time: then it ends with its session, after client.session_timeout_ms.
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
