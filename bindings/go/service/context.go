// context.go: what commands and hooks can see and do besides changing the state.

package service

import (
	"sort"
	"time"
	"unicode/utf8"

	"raftcs/internal/values"
)

const deadlineMaxMs = 9_000_000_000_000

// Context is valid during one command or hook.
type Context struct {
	Index   uint64 // of the command in the log; 0 in hooks
	Session uint64 // that sent the command, or that starts or ends; 0 in OnTimer
	NowMs   int64  // cluster time, not the time of day
	Version uint64 // the behaviour version in force

	timers *timers // nil without OnTimer
	node   link
}

// After sets or replaces a timer, which calls OnTimer once.
func (c *Context) After(delay time.Duration, name string) { c.AfterMs(delay.Milliseconds(), name) }

// AfterMs is After in milliseconds. No value overflows, so the delay may come from a client.
func (c *Context) AfterMs(delayMs int64, name string) {
	if c.timers == nil || !utf8.ValidString(name) {
		panic("raftcs: a timer needs Type.OnTimer and a name in UTF-8")
	}
	if delayMs < 1 {
		delayMs = 1
	}
	if delayMs > deadlineMaxMs-c.NowMs {
		delayMs = deadlineMaxMs - c.NowMs
	}
	c.timers.set(timer{c.NowMs + delayMs, name})
}

// Cancel removes a timer, if it exists.
func (c *Context) Cancel(name string) {
	if c.timers != nil {
		c.timers.cancel(name)
	}
}

// Push sends values to a session. It returns false if the session's window is full or the push
// exceeds 16 MiB.
func (c *Context) Push(session uint64, name string, items ...any) bool {
	payload, err := values.Encode(append([]any{name}, items...))
	must(err)
	return len(payload) <= payloadBytesMax && c.node.ask("push", session, payload) == statusOK
}

type timer struct {
	deadlineMs int64
	name       string
}

// timers keeps a sorted slice: new timers mostly go to its end, and due ones leave at its front.
type timers struct {
	deadlinesMs map[string]int64
	order       []timer
}

func (t *timers) position(wanted timer) int {
	return sort.Search(len(t.order), func(i int) bool { return !t.order[i].isBefore(wanted) })
}

func (t *timers) set(added timer) {
	t.cancel(added.name)
	t.deadlinesMs[added.name] = added.deadlineMs
	at := t.position(added)
	t.order = append(t.order, timer{})
	copy(t.order[at+1:], t.order[at:])
	t.order[at] = added
}

func (t *timers) cancel(name string) {
	deadlineMs, found := t.deadlinesMs[name]
	if !found {
		return
	}
	delete(t.deadlinesMs, name)
	if at := t.position(timer{deadlineMs, name}); at == 0 {
		t.order = t.order[1:]
	} else {
		t.order = append(t.order[:at], t.order[at+1:]...)
	}
}

func newTimers(deadlinesMs map[string]int64) *timers {
	t := &timers{deadlinesMs: deadlinesMs}
	for name, deadlineMs := range deadlinesMs {
		t.order = append(t.order, timer{deadlineMs, name})
	}
	sort.Slice(t.order, func(i, j int) bool { return t.order[i].isBefore(t.order[j]) })
	return t
}

func (t timer) isBefore(other timer) bool {
	return t.deadlineMs < other.deadlineMs || t.deadlineMs == other.deadlineMs && t.name < other.name
}
