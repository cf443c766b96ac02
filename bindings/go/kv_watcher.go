// kv_watcher.go: the changes of one key, or of all that begin alike, as a channel of their own.
//
// Each has a session of its own, as the service tells a change once to a session, however many of
// its watches cover the key; and who reads slowly keeps nobody else waiting. It knows where it is
// among the changes, so that it goes on there when its session was lost, or its watch for being
// slow.

//go:build cgo

package raftcs

import (
	"context"
	"errors"
)

// WatchOptions say what a Watcher tells; the zero value is one key, its present value first.
type WatchOptions struct {
	Prefix bool   // all keys that begin so
	From   uint64 // instead of what is there each change with this version or a later one
}

// Watcher gives the changes of a key, or with Prefix of all that begin so, on a channel of their
// own, until ctx ends or the client is closed. Lost says that some changes are not remembered any
// more: what is there comes next. After an Err the channel is closed. Since version 3 of the
// service.
func (kv Kv) Watcher(ctx context.Context, key string, options WatchOptions) (<-chan Change, error) {
	client, ctx, err := kv.Client.Companion(ctx)
	if err != nil {
		return nil, err
	}
	watcher, err := watcherRecipe(Kv{Client: client, Service: kv.Service}, []byte(key), options)
	requests := client.Requests(ctx)
	if err == nil {
		_, _, err = watcher.run(ctx, requests)
	}
	if err != nil {
		watcher.destroy()
		go client.Close()
		return nil, err
	}
	out := make(chan Change)
	go func() {
		defer client.Close()
		defer close(out)
		defer watcher.destroy()
		forwardChanges(ctx, watcher, requests, out)
	}()
	return out, nil
}

func forwardChanges(ctx context.Context, watcher recipe, requests <-chan Request, out chan<- Change) {
	for {
		change, _, err := watcher.run(ctx, requests)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, TimedOut) { // the reader is waiting for a change anyway
			continue
		}
		change.Err = err
		select {
		case out <- change:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}
