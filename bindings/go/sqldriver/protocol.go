// protocol.go: sends the messages that the C library's SQL protocol produces for a connection.
//
// Invariants:
//  1. The library gets exactly one result for each message, even if the context ends first. The
//     result is then the client's error, with the outcome of the message.
//  2. Never return ErrBadConn for an unknown outcome: database/sql would run the statement again.

package sqldriver

/*
#cgo pkg-config: raftcs
#include <raftcs_sql.h>
#include <stdlib.h>
*/
import "C"

import (
	"context"
	"errors"
	"time"
	"unsafe"

	"raftcs"
)

// cleanupTimeout limits the messages that follow a failure, such as the release of a lock.
const cleanupTimeout = time.Second

type protocol struct {
	handle      *C.raftcs_sql_protocol_t
	client      Connector
	transaction uint64 // the number of the open transaction, or 0
	begunCount  uint64 // the number of transactions that have begun
}

// answer holds the encoded results of one batch of statements, in order.
type answer struct {
	data  []byte
	first uint64 // the number of the first result; the others are numbered consecutively
	count int
}

func newProtocol(client Connector) (*protocol, error) {
	if client.Service == "" {
		client.Service = "sql"
	}
	p := &protocol{client: client}
	return p, failureOf(C.raftcs_sql_protocol_create(nil, &p.handle), raftcs.NotApplied)
}

func (p *protocol) close() {
	C.raftcs_sql_protocol_destroy(p.handle)
	p.handle = nil // the C functions return an error for a nil handle
}

// run executes a batch of statements, encoded as raftcs_sql.h describes.
func (p *protocol) run(ctx context.Context, statements []byte) (answer, error) {
	turn := C.raftcs_sql_turn_t{struct_size: C.sizeof_raftcs_sql_turn_t}
	status := C.raftcs_sql_protocol_run(
		p.handle, unsafe.Pointer(&statements[0]), C.size_t(len(statements)), &turn)
	return p.exchange(ctx, status, &turn)
}

// more gets the next part of a large result.
func (p *protocol) more(ctx context.Context, result uint64) (answer, error) {
	turn := C.raftcs_sql_turn_t{struct_size: C.sizeof_raftcs_sql_turn_t}
	status := C.raftcs_sql_protocol_more(p.handle, C.uint64_t(result), &turn)
	return p.exchange(ctx, status, &turn)
}

// exchange sends messages until the library reports the call as done.
func (p *protocol) exchange(ctx context.Context, status C.raftcs_status_t,
	turn *C.raftcs_sql_turn_t) (answer, error) {
	outcome := raftcs.NotApplied
	for status == C.RAFTCS_OK && turn.next != C.RAFTCS_SQL_NEXT_DONE {
		reply, failure := p.send(ctx, turn)
		if turn.next == C.RAFTCS_SQL_NEXT_COMMAND {
			outcome = failure.Outcome
		}
		status = p.deliver(reply, failure, turn)
		if failure.Status != 0 { // cleanup helps other clients, so it must outlive ctx
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(context.Background(), cleanupTimeout)
			defer cancel()
		}
	}
	if status != C.RAFTCS_OK {
		return answer{}, failureOf(status, outcome)
	}
	if turn.in_transaction == 0 {
		p.transaction = 0
	} else if p.transaction == 0 {
		p.begunCount++
		p.transaction = p.begunCount
	}
	if turn.code != C.RAFTCS_SQL_OK {
		return answer{}, errorOf(int(turn.code), raftcs.Outcome(turn.outcome),
			C.GoString(turn.text), int(turn.statement))
	}
	return answer{
		data:  C.GoBytes(turn.data, C.int(turn.data_len)),
		first: uint64(turn.result),
		count: int(turn.count),
	}, nil
}

// send sends the message of a turn. It always returns an Error for the outcome; its status is 0 if
// there is a reply.
func (p *protocol) send(ctx context.Context,
	turn *C.raftcs_sql_turn_t) (raftcs.Reply, raftcs.Error) {
	if turn.wait_ms > 0 {
		select {
		case <-time.After(time.Duration(turn.wait_ms) * time.Millisecond):
		case <-ctx.Done(): // the call below then fails as not applied
		}
	}
	call, outcome := p.client.Client.Query, raftcs.OutcomeNone
	switch {
	case turn.next == C.RAFTCS_SQL_NEXT_COMMAND:
		call, outcome = p.client.Client.Submit, raftcs.Applied
	case p.client.Stale && turn.in_transaction == 0:
		call = p.client.Client.QueryStale
	}
	// No copy is needed: the client copies the message before it blocks.
	message := unsafe.Slice((*byte)(turn.data), int(turn.data_len))
	if name := nameIn(ctx); name != "" && turn.same != nil {
		same := unsafe.Slice((*byte)(turn.same), int(turn.same_len))
		reply, err := p.client.Client.SubmitSame(ctx, name, same, p.client.Service, message)
		return reply, resultOf(err, outcome)
	}
	reply, err := call(ctx, p.client.Service, message)
	return reply, resultOf(err, outcome)
}

// resultOf returns the client's error, or status 0 with the given outcome if err is nil.
func resultOf(err error, outcome raftcs.Outcome) raftcs.Error {
	var failure *raftcs.Error
	if errors.As(err, &failure) {
		return *failure
	}
	return raftcs.Error{Outcome: outcome}
}

// addressable returns a non-empty slice, so that the caller can take the address of byte 0.
func addressable(data []byte) []byte {
	if len(data) == 0 {
		return []byte{0}
	}
	return data
}

// deliver passes the result of a message to the library, which fills in the next turn.
func (p *protocol) deliver(reply raftcs.Reply, failure raftcs.Error,
	turn *C.raftcs_sql_turn_t) C.raftcs_status_t {
	text := C.CString(failure.Text)
	defer C.free(unsafe.Pointer(text))
	data := addressable(reply.Data)
	return C.raftcs_sql_protocol_answer(p.handle, C.raftcs_status_t(failure.Status),
		C.int32_t(failure.Outcome), C.int32_t(reply.AppCode), unsafe.Pointer(&data[0]),
		C.size_t(len(reply.Data)), text, turn)
}

// saw records what the program has read of a result. A commit checks that only that is unchanged.
func (p *protocol) saw(result, rows uint64, flags C.uint32_t) {
	C.raftcs_sql_protocol_saw(p.handle, C.uint64_t(result), C.uint64_t(rows), flags)
}

func failureOf(status C.raftcs_status_t, outcome raftcs.Outcome) error {
	if status == C.RAFTCS_OK {
		return nil
	}
	return errorOf(int(status), outcome, C.GoString(C.raftcs_status_text(status)), 0)
}
