// kv.go: the commands of the kv service (plugins/kv/README.md). Their encodings and error messages
// are in kv_commands.go, which is generated from a list that all languages share.

//go:build cgo

package raftcs

import (
	"context"
	"fmt"
	"time"
)

// Kv is a client of the kv service. A missing key and a failed comparison are results. Any other
// refusal is an *Error with the status ApplyRejected and one of the Kv constants in AppCode.
type Kv struct {
	Client  *Client
	Service string // "kv" when empty

	name string // the idempotency key of the next command
}

// WithName sets the idempotency key for one command: see Client.SubmitNamed.
//
//	visits, err := kv.WithName("order-4711-visit").Increment(ctx, "visits", 1)
func (kv Kv) WithName(name string) Kv {
	kv.name = name
	return kv
}

// Entry is a key with its value.
type Entry struct {
	Key     string
	Value   []byte
	Version uint64
}

// Comparison is a condition of Transact: a key has a value (nil for a missing key) or a version (0
// for a missing key), or a lock or an election is held with a fencing token.
type Comparison struct {
	What   string // "value", "version", "lock" or "election"
	Name   string // of the key, lock or election
	Value  []byte
	Number uint64 // the version or the fencing token
}

// Write is a change of Transact; a Value of nil deletes the key.
type Write struct {
	Key   string
	Value []byte
}

// Holder describes the holder of a lock or the leader of an election.
type Holder struct {
	Fence   uint64
	Value   []byte // the leader's value; a lock has none
	Waiting int    // the number of waiters
}

func (kv Kv) service() string {
	if kv.Service == "" {
		return "kv"
	}
	return kv.Service
}

// answer reads a reply whose code is 0 or one of the results.
func answer(reply Reply, sentences map[int]string, results ...int) ([]any, bool, error) {
	for _, code := range results {
		if reply.AppCode == code {
			return nil, false, nil
		}
	}
	if reply.AppCode != 0 {
		return nil, false, rejected(reply.AppCode, sentences)
	}
	if len(reply.Data) == 0 {
		return nil, true, nil
	}
	items, err := row(reply.Data, 1)
	return items, err == nil, err
}

func (kv Kv) read(reply Reply, err error, command kvCommand) ([]any, bool, error) {
	if err != nil {
		return nil, false, err
	}
	if reply.AppCode == KvMalformed && command.since > 1 {
		text := fmt.Sprintf("this needs behaviour version %d: run raftcs service upgrade %s",
			command.since, kv.service())
		return nil, false, rejected(KvMalformed, map[int]string{KvMalformed: text})
	}
	return answer(reply, kvSentences, command.results...)
}

func (kv Kv) run(ctx context.Context, command kvCommand) ([]any, bool, error) {
	reply, err := kv.Client.SubmitNamed(ctx, kv.name, kv.service(), command.payload)
	return kv.read(reply, err, command)
}

func (kv Kv) ask(ctx context.Context, query kvCommand) ([]any, bool, error) {
	reply, err := kv.Client.Query(ctx, kv.service(), query.payload)
	return kv.read(reply, err, query)
}

func (kv Kv) number(ctx context.Context, command kvCommand) (int64, error) {
	found, ok, err := kv.run(ctx, command)
	if !ok || len(found) == 0 {
		return 0, err
	}
	return integer(found[0]), nil
}

// Put sets a key and returns its version.
func (kv Kv) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	version, err := kv.number(ctx, kvPut([]byte(key), value))
	return uint64(version), err
}

// PutPassing sets an ephemeral or expiring key. The service deletes it when this client's session
// ends if bound is set, and after ttl if that is above 0.
func (kv Kv) PutPassing(ctx context.Context, key string, value []byte, bound bool,
	ttl time.Duration) (uint64, error) {
	ttlMs := int64((ttl + time.Millisecond - 1) / time.Millisecond)
	version, err := kv.number(ctx, kvPutPassing([]byte(key), value, bound, ttlMs))
	return uint64(version), err
}

// Get returns a key's value, or false if the key does not exist.
func (kv Kv) Get(ctx context.Context, key string) ([]byte, bool, error) {
	entry, ok, err := kv.GetEntry(ctx, key)
	return entry.Value, ok, err
}

// GetEntry returns a key's value and version, or false if the key does not exist.
func (kv Kv) GetEntry(ctx context.Context, key string) (Entry, bool, error) {
	found, ok, err := kv.ask(ctx, kvGet([]byte(key)))
	if !ok || len(found) < 2 {
		return Entry{}, false, err
	}
	return Entry{key, octets(found[0]), uint64(integer(found[1]))}, true, nil
}

// Delete removes a key and reports whether it existed.
func (kv Kv) Delete(ctx context.Context, key string) (bool, error) {
	_, ok, err := kv.run(ctx, kvDelete([]byte(key)))
	return ok, err
}

// DeletePrefix deletes all keys that begin with a prefix, and says how many there were. More than
// 10,000 take several commands.
func (kv Kv) DeletePrefix(ctx context.Context, prefix string) (int, error) {
	name := kv.name
	for deleted, part := 0, 2; ; part++ {
		found, ok, err := kv.run(ctx, kvDeletePrefix([]byte(prefix)))
		if !ok || len(found) < 3 {
			return deleted, err
		}
		deleted += int(integer(found[1]))
		if found[2] != true {
			return deleted, nil
		}
		if name != "" { // each part needs its own idempotency key
			kv.name = fmt.Sprint(name, "/", part)
		}
	}
}

// CompareAndSwap sets a key to value if it holds expected, and says whether it did. nil is "no such
// key" in both.
func (kv Kv) CompareAndSwap(ctx context.Context, key string, expected, value []byte) (bool, error) {
	_, ok, err := kv.run(ctx, kvCas([]byte(key), expected, value))
	return ok, err
}

func orNil(value []byte) any {
	if value == nil {
		return nil
	}
	return value
}

// Transact applies all writes if all comparisons hold, and otherwise none. It reports which.
func (kv Kv) Transact(ctx context.Context, comparisons []Comparison, writes []Write) (bool, error) {
	compared, changed := []any{}, []any{}
	for _, each := range comparisons {
		wanted := any(int64(each.Number))
		if each.What == "value" {
			wanted = orNil(each.Value)
		}
		compared = append(compared, []any{each.What, []byte(each.Name), wanted})
	}
	for _, each := range writes {
		change := []any{"put", []byte(each.Key), each.Value}
		if each.Value == nil {
			change = []any{"del", []byte(each.Key)}
		}
		changed = append(changed, change)
	}
	_, ok, err := kv.run(ctx, kvTransact(compared, changed))
	return ok, err
}

// Increment adds to a number and returns the sum. A missing key counts as 0.
func (kv Kv) Increment(ctx context.Context, key string, delta int64) (int64, error) {
	return kv.number(ctx, kvIncr([]byte(key), delta))
}

// Append adds to the end of a value and returns the key's version.
func (kv Kv) Append(ctx context.Context, key string, value []byte) (uint64, error) {
	version, err := kv.number(ctx, kvAppend([]byte(key), value))
	return uint64(version), err
}

// Holder returns the holder of a lock, or false if the lock is free.
func (kv Kv) Holder(ctx context.Context, lock string) (Holder, bool, error) {
	return kv.holder(ctx, kvHolder([]byte(lock)))
}

// Leader returns the leader of an election, or false if there is none.
func (kv Kv) Leader(ctx context.Context, election string) (Holder, bool, error) {
	return kv.holder(ctx, kvLeader([]byte(election)))
}

func (kv Kv) holder(ctx context.Context, query kvCommand) (Holder, bool, error) {
	found, ok, err := kv.ask(ctx, query)
	if !ok || len(found) < 3 {
		return Holder{}, false, err
	}
	return Holder{uint64(integer(found[0])), octets(found[1]), int(integer(found[2]))}, true, nil
}
