// follower.go: the changes of tables as others commit them, on a channel. The library knows where a
// follower is among them and says what is to be sent; this sends it, with a client of its own.

package sqldriver

/*
#include <raftcs_sql.h>
#include <stdlib.h>
*/
import "C"

import (
	"context"
	"database/sql"
	"errors"
	"time"
	"unsafe"

	"raftcs"
	"raftcs/internal/msgpack"
)

// ChangeKind says what has become of a row.
type ChangeKind int

const (
	Insert ChangeKind = C.RAFTCS_SQL_CHANGE_INSERT
	Update ChangeKind = C.RAFTCS_SQL_CHANGE_UPDATE
	Delete ChangeKind = C.RAFTCS_SQL_CHANGE_DELETE
	// Lost is no change of a row: some changes are not told. Read the tables again now. What follows
	// comes after that.
	Lost ChangeKind = C.RAFTCS_SQL_CHANGE_LOST
)

func (k ChangeKind) String() string {
	names := [...]string{"none", "insert", "update", "delete", "lost"}
	if k < 0 || int(k) >= len(names) {
		return "unknown"
	}
	return names[k]
}

// Change is a committed change of a row. After one with Err there are no more.
type Change struct {
	Kind    ChangeKind
	Table   string
	Row     map[string]any // by the names of the columns; of a deleted row its key
	Version int64          // store it with what you have done, to go on after it later
	Last    int64          // the version of the last change of the same transaction
	Err     error
}

// FollowOptions say what Follow tells; the zero value is all tables, from now on.
type FollowOptions struct {
	Tables []string
	Since  int64 // instead of from now on, each change after the one with this version
}

// Follow gives the committed changes of tables, each once and in order, until ctx ends or the
// database is closed. From its return on none is missed. Since version 2 of the service.
func Follow(ctx context.Context, db *sql.DB, options FollowOptions) (<-chan Change, error) {
	connector, err := connectorOf(ctx, db)
	if err != nil {
		return nil, err
	}
	client, ctx, err := connector.Client.Companion(ctx)
	if err != nil {
		return nil, err
	}
	f := &follower{client: client, service: connector.Service, requests: client.Requests(ctx)}
	err = f.begin(ctx, options)
	if err != nil {
		f.close()
		return nil, err
	}
	out := make(chan Change)
	go func() {
		defer f.close()
		defer close(out)
		f.run(ctx, out)
	}()
	return out, nil
}

func connectorOf(ctx context.Context, db *sql.DB) (found Connector, err error) {
	one, err := db.Conn(ctx)
	if err != nil {
		return found, err
	}
	defer one.Close()
	err = one.Raw(func(raw any) error {
		own, isOwn := raw.(*conn)
		if !isOwn {
			return errors.New("raftcs: Follow needs a database opened with the raftcs driver")
		}
		found = own.protocol.client
		return nil
	})
	return found, err
}

type follower struct {
	handle   *C.raftcs_sql_follower_t
	client   *raftcs.Client
	service  string
	requests <-chan raftcs.Request
	hasBegun bool
	failure  error // of the last message
	ready    []Change
}

func (f *follower) begin(ctx context.Context, options FollowOptions) error {
	tables := msgpack.AppendArray(nil, len(options.Tables))
	for _, name := range options.Tables {
		tables = msgpack.Append(tables, name)
	}
	since := C.int64_t(options.Since)
	if since == 0 {
		since = -1
	}
	service := C.CString(f.service)
	defer C.free(unsafe.Pointer(service))
	status := C.raftcs_sql_follower_create(
		service, unsafe.Pointer(&tables[0]), C.size_t(len(tables)), since, &f.handle)
	err := failureOf(status, raftcs.NotApplied)
	for err == nil && !f.hasBegun {
		if err = f.step(ctx); err == nil {
			err = f.failure
		}
	}
	return err
}

func (f *follower) close() {
	C.raftcs_sql_follower_destroy(f.handle)
	go f.client.Close() // there may be no server to hear of it
}

func (f *follower) run(ctx context.Context, out chan<- Change) {
	for {
		for ; len(f.ready) > 0; f.ready = f.ready[1:] {
			select {
			case out <- f.ready[0]:
			case <-ctx.Done():
				return
			}
		}
		err := f.step(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			select {
			case out <- Change{Err: err}:
			case <-ctx.Done():
			}
			return
		}
	}
}

// step does what the library says next.
func (f *follower) step(ctx context.Context) error {
	step := C.raftcs_sql_follower_step_t{struct_size: C.sizeof_raftcs_sql_follower_step_t}
	status := C.raftcs_sql_follower_next(f.handle, &step)
	if status != C.RAFTCS_OK {
		return failureOf(status, raftcs.NotApplied)
	}
	isBeginning := !f.hasBegun
	f.hasBegun = step.has_begun != 0
	switch step.next {
	case C.RAFTCS_SQL_FOLLOWER_CHANGES:
		changes, err := changesOf(C.GoBytes(step.data, C.int(step.data_len)))
		f.ready = append(f.ready, changes...)
		return err
	case C.RAFTCS_SQL_FOLLOWER_FAILED:
		return errorOf(int(step.code), raftcs.Outcome(step.outcome), C.GoString(step.text), 0)
	}
	if isBeginning && f.hasBegun {
		return nil // whoever has begun need not wait for this one, which comes again
	}
	timer := time.NewTimer(time.Duration(step.wait_ms) * time.Millisecond)
	defer timer.Stop()
	if step.next == C.RAFTCS_SQL_FOLLOWER_NEWS {
		return f.listen(timer.C)
	}
	select {
	case <-timer.C:
	case <-ctx.Done(): // then the client refuses the message
	}
	return f.send(ctx, &step)
}

// listen waits for the word of the service that there is something to read.
func (f *follower) listen(late <-chan time.Time) error {
	select {
	case <-late:
		return nil
	case request, isOpen := <-f.requests:
		if !isOpen {
			return failureOf(C.RAFTCS_ERR_CLOSED, raftcs.NotApplied)
		}
		if request.Err != nil {
			return f.reopen()
		}
		return failureOf(C.raftcs_sql_follower_heard(f.handle), raftcs.NotApplied)
	}
}

// send leaves it to the library whether a failure is one to tell.
func (f *follower) send(ctx context.Context, step *C.raftcs_sql_follower_step_t) error {
	call, outcome := f.client.Query, raftcs.OutcomeNone
	if step.next == C.RAFTCS_SQL_FOLLOWER_COMMAND {
		call, outcome = f.client.Submit, raftcs.Applied
	}
	// The client copies the message before it waits.
	message := unsafe.Slice((*byte)(step.data), int(step.data_len))
	reply, err := call(ctx, f.service, message)
	if errors.Is(err, raftcs.SessionExpired) {
		return f.reopen()
	}
	end := resultOf(err, outcome)
	f.failure = nil
	if err != nil { // what only asks changes nothing
		f.failure = errorOf(int(end.Status), raftcs.NotApplied, end.Text, 0)
	}
	text := C.CString(end.Text)
	defer C.free(unsafe.Pointer(text))
	data := addressable(reply.Data)
	return failureOf(C.raftcs_sql_follower_answer(f.handle, C.raftcs_status_t(end.Status),
		C.int32_t(end.Outcome), C.int32_t(reply.AppCode), unsafe.Pointer(&data[0]),
		C.size_t(len(reply.Data)), text), end.Outcome)
}

// reopen: the service tells a session, and this one has ended.
func (f *follower) reopen() error {
	C.raftcs_sql_follower_lost(f.handle)
	return f.client.Reopen()
}

// changesOf reads [[kind, table, version, last, [names], [values]], ...].
func changesOf(data []byte) ([]Change, error) {
	reader := msgpack.NewReader(data)
	changes := make([]Change, reader.Array())
	for i := range changes {
		fields, _ := reader.Value().([]any)
		if len(fields) < 6 {
			return nil, msgpack.ErrForm
		}
		kind, _ := fields[0].(int64)
		table, _ := fields[1].(string)
		version, _ := fields[2].(int64)
		last, _ := fields[3].(int64)
		changes[i] = Change{Kind: ChangeKind(kind), Table: table, Row: rowOf(fields[4], fields[5]),
			Version: version, Last: last}
	}
	return changes, reader.Err()
}

// rowOf copies bytes: a few of them would keep those of all changes in memory.
func rowOf(packedNames, packedValues any) map[string]any {
	names, _ := packedNames.([]any)
	values, _ := packedValues.([]any)
	row := make(map[string]any, len(names))
	for i := 0; i < len(names) && i < len(values); i++ {
		name, _ := names[i].(string)
		row[name] = values[i]
		if octets, isBlob := values[i].([]byte); isBlob {
			row[name] = append([]byte{}, octets...)
		}
	}
	return row
}
