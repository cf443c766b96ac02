// kv_watches.go: watches that share the client's push channel. A Watcher has its own.

//go:build cgo

package raftcs

import "context"

// Change is a change of a watched key. Lost means that some changes were missed: see Kv.Watcher and
// Kv.Changes for what follows. Err means that the session and all its watches were lost.
type Change struct {
	Entry
	Deleted bool
	Lost    bool
	Err     error
	Request Request // for Ack
}

// Watch makes HandleChanges deliver a key's current value and each later change. For a dedicated
// channel, see Watcher.
func (kv Kv) Watch(ctx context.Context, key string) error {
	_, _, err := kv.run(ctx, kvWatch([]byte(key), false))
	return err
}

// WatchPrefix watches all keys that begin with a prefix.
func (kv Kv) WatchPrefix(ctx context.Context, prefix string) error {
	_, _, err := kv.run(ctx, kvWatch([]byte(prefix), true))
	return err
}

// WatchFrom is like Watch, but starts with the changes at or after a version instead of the current
// value. It fails with the AppCode KvForgotten if the service no longer retains them. It needs
// version 3 of the service.
func (kv Kv) WatchFrom(ctx context.Context, key string, version uint64) error {
	_, _, err := kv.run(ctx, kvWatchFrom([]byte(key), false, int64(version)))
	return err
}

// WatchPrefixFrom is WatchFrom for all keys with a prefix.
func (kv Kv) WatchPrefixFrom(ctx context.Context, prefix string, version uint64) error {
	_, _, err := kv.run(ctx, kvWatchFrom([]byte(prefix), true, int64(version)))
	return err
}

// Version returns the service's latest version. Later reads are at least as new, so a watch can
// start from it.
func (kv Kv) Version(ctx context.Context) (uint64, error) {
	found, ok, err := kv.ask(ctx, kvVersion())
	if !ok || len(found) < 2 {
		return 0, err
	}
	return uint64(integer(found[1])), nil
}

// Unwatch ends the watch of a key, UnwatchPrefix that of a prefix.
func (kv Kv) Unwatch(ctx context.Context, key string) error {
	_, _, err := kv.run(ctx, kvUnwatch([]byte(key), false))
	return err
}

func (kv Kv) UnwatchPrefix(ctx context.Context, prefix string) error {
	_, _, err := kv.run(ctx, kvUnwatch([]byte(prefix), true))
	return err
}

// HandleChanges calls handle for each change of this client's watches. It consumes the client's
// pushes, and ends as Client.HandleRequests does. Lost means that the watch of that key or prefix
// has ended because the session fell behind: watch it again.
func (kv Kv) HandleChanges(ctx context.Context, handle func(Change) error) error {
	return kv.Client.HandleRequests(ctx, func(request Request) error {
		if change, known := changeOf(request); known {
			return handle(change)
		}
		return nil
	})
}

// Changes returns the changes of HandleChanges as a channel, with the rules of Client.Requests.
func (kv Kv) Changes(ctx context.Context) <-chan Change {
	return read(ctx, kv.Client, changeOf)
}

func changeOf(request Request) (Change, bool) {
	if request.Err != nil {
		return Change{Err: request.Err}, true
	}
	fields, err := row(request.Data, 4)
	if err != nil {
		return Change{}, false
	}
	event := string(octets(fields[0]))
	change := Change{Entry: entryOf(fields[1:]), Deleted: event == "del", Lost: event == "lost",
		Request: request}
	return change, event == "put" || change.Deleted || change.Lost
}
