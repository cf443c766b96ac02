// task.go: the tasks of a table service, and the capabilities of a starting session.

package service

/*
#include <raftcs_tables.h>

// An empty Go string may have a null pointer, which would mean no name.
static raftcs_status_t txn_schedule(raftcs_txn_t *t, uint32_t is_named, _GoString_ name,
                                    int32_t clock, int64_t ms, _GoString_ call) {
	const char *text = _GoStringLen(name) ? _GoStringPtr(name) : "";
	return t->schedule(t, is_named ? text : NULL, _GoStringLen(name), clock, ms,
	                   _GoStringPtr(call), _GoStringLen(call));
}
*/
import "C"

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"raftcs/internal/values"
)

// Task is a command that a timer runs, and that clients cannot call. The fields of the struct A are
// its arguments.
type Task[A any] struct {
	method    Method[A, None]
	service   *TableService
	timerName string
	isNamed   bool
}

// TableTask adds a task. It panics if A is not supported. If run schedules its own task, assign
// that variable in init, because Go refuses a cycle among the initializers of a package.
func TableTask[A any](s *TableService, name string, run func(*Tx, A) error) Task[A] {
	return Task[A]{service: s, method: declareTableMethod(s, name, "task",
		func(tx *Tx, args A) (None, error) { return None{}, run(tx, args) })}
}

// Every makes the task periodic, so each argument needs a default. Use it once, where the task is
// declared.
func (t Task[A]) Every(period time.Duration) Task[A] {
	t.method.declared.table.declaration += fmt.Sprint(" every ", roundUpToMs(period))
	return t
}

// Named returns the task with a timer name. Scheduling it replaces the earlier timer of that name,
// and Tx.Cancel takes the name.
func (t Task[A]) Named(timer string) Task[A] {
	t.timerName, t.isNamed = timer, true
	return t
}

// Schedule sets a timer that runs the task once, with a copy of the arguments.
func (t Task[A]) Schedule(tx *Tx, delay time.Duration, args A) {
	t.schedule(tx, C.RAFTCS_TIMER_AFTER, roundUpToMs(delay), args)
}

// ScheduleAt is Schedule for a time of day, by the leader's clock.
func (t Task[A]) ScheduleAt(tx *Tx, when time.Time, args A) {
	t.schedule(tx, C.RAFTCS_TIMER_AT, roundUpToUnixMs(when), args)
}

func (t Task[A]) schedule(tx *Tx, clock C.int32_t, ms int64, args A) {
	txn := tx.check()
	if t.service != tx.service {
		tx.abort(errors.New("it schedules a task that this service lacks: add it with TableTask"))
	}
	call, err := t.method.encode(args)
	if err != nil {
		tx.abort(fmt.Errorf("it schedules task '%s' with wrong arguments: %w",
			t.method.declared.Name, err))
	}
	isOK(C.txn_schedule(txn, flag(t.isNamed), t.timerName, clock, C.int64_t(ms), view(call)))
}

// Capabilities returns the setting client.capabilities of the session that starts. It is empty if
// the session has already ended. Outside OnSessionStart, it fails the call.
func (tx *Tx) Capabilities() (all map[string]string) {
	packed := tx.check().capabilities
	if packed.data == nil {
		tx.abort(errors.New("only OnSessionStart has capabilities. Store them in a table there"))
	}
	must(values.DecodeTyped(parse(bytesOf(packed)), reflect.ValueOf(&all).Elem()))
	return all
}
