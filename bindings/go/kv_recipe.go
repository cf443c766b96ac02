// kv_recipe.go: does the I/O for the library's watcher and lock state machines.

package raftcs

/*
#include <raftcs_kv_recipes.h>
*/
import "C"

import (
	"context"
	"errors"
	"unsafe"
)

// recipe is one watcher or lock attempt. The caller must destroy it.
type recipe struct {
	handle *C.raftcs_kv_recipe_t
	kv     Kv  // uses a separate session
	since  int // the version of the service that it needs
}

func pointerTo(data []byte) unsafe.Pointer { return unsafe.Pointer(&addressable(data)[0]) }

func watcherRecipe(kv Kv, key []byte, options WatchOptions) (recipe, error) {
	var flags C.uint32_t
	if options.Prefix {
		flags |= C.RAFTCS_KV_WATCHER_PREFIX
	}
	if options.From != 0 {
		flags |= C.RAFTCS_KV_WATCHER_FROM_VERSION
	}
	var handle *C.raftcs_kv_recipe_t
	status := C.raftcs_kv_watcher_create(
		pointerTo(key), C.size_t(len(key)), flags, C.int64_t(options.From), 0, &handle)
	return recipe{handle, kv, 3}, refusal(status, "")
}

func lockRecipe(kv Kv, name, value []byte, isElection bool) (recipe, error) {
	var flags C.uint32_t
	if isElection {
		flags = C.RAFTCS_KV_LOCK_ELECTION
	}
	var handle *C.raftcs_kv_recipe_t
	status := C.raftcs_kv_lock_create(
		pointerTo(name), C.size_t(len(name)), flags, pointerTo(value), C.size_t(len(value)), &handle)
	return recipe{handle, kv, 2}, refusal(status, "")
}

func (r recipe) destroy() { C.raftcs_kv_recipe_destroy(r.handle) }

// run returns the next result. For a lock, its Version is the fencing token, which is valid while
// the client has lost `losses` sessions.
func (r recipe) run(ctx context.Context, requests <-chan Request) (_ Change, losses int, err error) {
	for err == nil {
		losses = r.kv.Client.sessionsLost()
		step := C.raftcs_kv_step_t{struct_size: C.sizeof_raftcs_kv_step_t}
		if err = refusal(C.raftcs_kv_recipe_next(r.handle, C.uint64_t(losses), &step), ""); err != nil {
			break
		}
		data := C.GoBytes(step.data, C.int(step.data_len))
		switch step.next {
		case C.RAFTCS_KV_STEP_COMMAND:
			err = r.answer(r.kv.Client.Submit(ctx, r.kv.service(), data))
		case C.RAFTCS_KV_STEP_QUERY: // linearizable, whatever bounds ctx has
			err = r.answer(r.kv.Client.Query(WithBounds(ctx, Bounds{}), r.kv.service(), data))
		case C.RAFTCS_KV_STEP_WAIT:
			err = r.wait(ctx, requests)
		default:
			if step.next != C.RAFTCS_KV_STEP_PUT {
				data = nil
			}
			key := string(C.GoBytes(step.key, C.int(step.key_len)))
			return Change{Entry: Entry{key, data, uint64(step.number)},
				Deleted: step.next == C.RAFTCS_KV_STEP_DELETE,
				Lost:    step.next == C.RAFTCS_KV_STEP_RESET}, losses, nil
		}
		if errors.Is(err, SessionExpired) {
			err = r.kv.Client.Reopen()
		}
	}
	return Change{}, 0, err
}

func (r recipe) answer(reply Reply, err error) error {
	if err != nil {
		return err
	}
	status := C.raftcs_kv_recipe_answer(
		r.handle, C.int32_t(reply.AppCode), pointerTo(reply.Data), C.size_t(len(reply.Data)))
	if status == C.RAFTCS_ERR_APPLY_REJECTED {
		_, _, err = r.kv.read(reply, nil, kvCommand{since: r.since})
		return err
	}
	return refusal(status, "")
}

func (r recipe) wait(ctx context.Context, requests <-chan Request) error {
	request, isOpen := <-requests
	if !isOpen { // a watcher whose ctx has ended reports no error
		return refusal(statusOf(ctx), "the lock has another holder")
	}
	if request.Err != nil {
		C.raftcs_kv_recipe_lost(r.handle)
		return request.Err
	}
	data := request.Data
	return refusal(C.raftcs_kv_recipe_heard(r.handle, pointerTo(data), C.size_t(len(data))), "")
}
