// kv_watcher.go: the changes of one key or prefix, on a dedicated channel.
//
// Each watcher has its own session, because the service reports a change once per session, however
// many watches cover the key. This also keeps a slow reader from delaying others. A watcher tracks
// its position, and resumes there if its session is lost or the service ends its watch for being
// slow.

//go:build cgo

package raftcs

import (
	"context"
	"errors"
)

// WatchOptions select what a Watcher reports. The zero value watches one key, starting with its
// current value.
type WatchOptions struct {
	Prefix bool   // watch all keys with this prefix
	From   uint64 // start with the changes since this version, not with the current values
}

// Watcher returns a dedicated channel with the changes of a key or prefix, until ctx ends or the
// client is closed. Lost means that the service no longer retains some changes; the current values
// follow. The channel is closed after an Err. It needs version 3 of the service.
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
