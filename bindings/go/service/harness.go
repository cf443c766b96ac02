// harness.go: runs a table service in a unit test, without a cluster.

package service

/*
#include <raftcs_harness.h>

static raftcs_status_t watch_next(raftcs_harness_t *harness, uint64_t *state, _GoString_ call,
                                  int32_t *code, const void **reply, size_t *len,
                                  raftcs_error_t **error) {
	return raftcs_harness_watch_next(
		harness, state, _GoStringPtr(call), _GoStringLen(call), code, reply, len, error);
}

static raftcs_status_t use_capabilities(raftcs_harness_t *harness, const char *capabilities,
                                        raftcs_error_t **error) {
	if (capabilities == NULL) return RAFTCS_ERR_INVALID_ARGUMENT; // see cString
	return raftcs_harness_use_capabilities(harness, capabilities, error);
}

// The declaration is empty, or ends with a NUL.
static raftcs_status_t set_options(raftcs_harness_t *harness, _GoString_ declaration,
                                   uint32_t repeats) {
	const char *text = _GoStringLen(declaration) ? _GoStringPtr(declaration) : NULL;
	return raftcs_harness_set_call_options(harness, text, repeats ? RAFTCS_CALL_REPEAT : 0);
}
*/
import "C"

import (
	"log"
	"time"
	"unsafe"

	"raftcs"
)

// Harness runs methods on the caller's goroutine, with the checks and transactions of a node but
// without a deadline. Its clock moves only in Advance. Use it from one goroutine at a time.
//
// Warnings, and the causes and stacks of failures, go to the standard logger of the package log.
type Harness struct {
	handle *C.raftcs_harness_t
	code   *offer
}

// NewHarness starts with empty tables, session 1 and a cluster time of 0. Its time of day starts
// at time.Now, which testing/synctest can fake.
func NewHarness(s *TableService) (*Harness, error) {
	h := &Harness{}
	if err := h.Deploy(s); err != nil {
		return nil, err
	}
	if err := h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_set_time(h.handle, C.int64_t(time.Now().UnixMilli()), failure)
	}); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// Deploy replaces the code, and keeps the tables and timers. If the new code does not fit the
// tables, the error has the status VersionMismatch and the old code stays.
func (h *Harness) Deploy(s *TableService) error {
	unused := newOffer(s)
	err := check(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		if h.handle != nil {
			return C.raftcs_harness_deploy(h.handle, unused.native, failure)
		}
		var handle *C.raftcs_harness_t
		status := C.raftcs_harness_open(unused.native, &handle, failure)
		h.handle = handle
		return status
	})
	if err == nil {
		h.code, unused = unused, h.code
		h.logMessages()
	}
	if unused != nil {
		unused.release()
	}
	return err
}

// Close frees the tables. Calling it twice is harmless.
func (h *Harness) Close() {
	if h.handle != nil {
		C.raftcs_harness_close(h.handle)
		h.code.release()
		*h = Harness{}
	}
}

func (h *Harness) call(run func(failure **C.raftcs_error_t) C.raftcs_status_t) error {
	if h.handle == nil {
		return errorOf(C.RAFTCS_ERR_CLOSED)
	}
	err := check(run)
	h.logMessages()
	if failed, ok := err.(*raftcs.Error); ok &&
		(failed.Status == raftcs.PluginFailed || failed.Status == raftcs.AlreadyExists) {
		failed.Outcome = raftcs.NotApplied
	}
	return err
}

func (h *Harness) logMessages() {
	var isFailure C.uint32_t
	var text *C.char
	var size C.size_t
	for C.raftcs_harness_next_message(h.handle, &isFailure, &text, &size) == C.RAFTCS_OK {
		prefix := "raftcs: warning: "
		if isFailure != 0 {
			prefix = "raftcs: "
		}
		log.Print(prefix, C.GoStringN(text, C.int(size)))
	}
}

// Run is Call for a Harness. If the method fails, the error has the status PluginFailed.
func (m Method[A, R]) Run(h *Harness, args A) (R, error) {
	var reply raftcs.Reply
	payload, err := m.encode(args)
	if err == nil {
		reply, err = h.send(m.declared, payload)
	}
	return decodeReply[R](m.declared, reply, err)
}

type lentReply struct {
	code C.int32_t
	data unsafe.Pointer
	size C.size_t
}

// ask copies the reply before the harness's messages are read, which invalidates it.
func (h *Harness) ask(m *method, repeats bool,
	run func(*lentReply, **C.raftcs_error_t) C.raftcs_status_t) (reply raftcs.Reply, err error) {
	declaration := ""
	if m.table != nil {
		declaration = m.table.forClient
	}
	err = h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		if status := C.set_options(h.handle, declaration, flag(repeats)); status != C.RAFTCS_OK {
			return status
		}
		var lent lentReply
		status := run(&lent, failure)
		reply = raftcs.Reply{Data: C.GoBytes(lent.data, C.int(lent.size)), AppCode: int(lent.code)}
		return status
	})
	return reply, err
}

func (h *Harness) send(m *method, payload []byte) (raftcs.Reply, error) {
	return h.ask(m, false, func(out *lentReply, failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_call(h.handle, flag(m.Kind == "query"), unsafe.Pointer(&payload[0]),
			C.size_t(len(payload)), &out.code, &out.data, &out.size, failure)
	})
}

func (h *Harness) watchNext(m *method, repeats bool, state *uint64,
	payload []byte) (raftcs.Reply, error) {
	return h.ask(m, repeats, func(out *lentReply, failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.watch_next(h.handle, (*C.uint64_t)(state), view(payload), &out.code, &out.data,
			&out.size, failure)
	})
}

// UseSession sets the session, a number above 0, and the caller of the calls that follow. A
// session starts before its first command.
func (h *Harness) UseSession(session uint64, caller string) error {
	return h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_use_session(h.handle, C.uint64_t(session), cString(caller), failure)
	})
}

// UseUser sets the user, as a gateway does, until the next UseSession.
func (h *Harness) UseUser(user string) error {
	return h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_use_user(h.handle, cString(user), failure)
	})
}

// UseCapabilities gives the current session capabilities before it starts. Write them as in the
// setting client.capabilities: "gpu=a100,zone=eu".
func (h *Harness) UseCapabilities(capabilities string) error {
	return h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.use_capabilities(h.handle, cString(capabilities), failure)
	})
}

// EndSession runs OnSessionEnd for a session that has started.
func (h *Harness) EndSession(session uint64) error {
	return h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_end_session(h.handle, C.uint64_t(session), failure)
	})
}

// Advance moves cluster time and the time of day, and runs the timers that become due. It does not
// affect time.Now. If a timer fails, the clock stays at that time.
func (h *Harness) Advance(span time.Duration) error {
	return h.call(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_harness_advance(h.handle, C.int64_t(roundUpToMs(span)), failure)
	})
}

// Push is a committed push. Pass its Request to ReadPush.
type Push struct {
	Session uint64
	Request raftcs.Request
}

// Pushes takes the pushes since the last call, oldest first.
func (h *Harness) Pushes() (pushes []Push) {
	var session C.uint64_t
	var data unsafe.Pointer
	var size C.size_t
	for C.raftcs_harness_next_push(h.handle, &session, &data, &size) == C.RAFTCS_OK {
		pushes = append(pushes,
			Push{uint64(session), raftcs.Request{Data: C.GoBytes(data, C.int(size))}})
	}
	return pushes
}
