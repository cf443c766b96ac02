// rerun.go: finds out whether a command depends on what a pointer shows after Put.
//
// After `p := Get(k); Put(k, row)`, some programs expect the new row in *p and others the old one.
// Go cannot observe a read of *p. So the method runs again with the other row there, on the
// recorded answers of the library and without effects, and the outcomes are compared.

package service

import (
	"fmt"
	"math/bits"
)

const (
	// A random method passes for one that depends on a pointer at most once in 2^rerunsMax calls.
	rerunsMax = 32
	// A rerun may take this many steps beyond twice the original's. Its loop may never end.
	extraStepsMax = 1000
)

type operation uint8

const (
	opHas operation = iota
	opGet
	opCount
	opFirstKey
	opFetch
	opAssigned // see settleAssignments
	opWrite    // this and the following ones are effects
	opTimer
	opPush
	opReply
	opRefuse
)

type request struct {
	operation operation
	table     int
	key       string
}

type response struct {
	data   []byte
	number uint64
	isTrue bool
}

// step records one call of the library.
type step struct {
	request
	value    string // of an effect, in MessagePack; empty for a deletion
	response response
}

// rerun stands in for the library.
type rerun struct {
	original   *Tx
	isInverted bool                   // pointers show the row that they did not show originally
	puts       map[rowID][]putRow     // the original's, until they are repeated
	isPut      map[string]bool        // the rows that this run has stored
	responses  map[request][]response // nil as long as the steps equal the original's
	written    map[request]string     // since the steps differ
}

// guess warns that the outcome depends on a pointer, in a way that has one likely meaning.
func (r *rerun) guess(t *untypedTable, meaning string) {
	r.original.warn(fmt.Sprintf("it uses a pointer after Put has replaced its row of table '%s', "+
		"and is taken to mean that it %s. Use Swap, copy the old row before Put, or call Get again",
		t.name, meaning))
}

// perform is the way to the library for all that a method reads or does.
func (tx *Tx) perform(asked request, value []byte, call func() response) response {
	next := step{request: asked, value: view(value)}
	if tx.rerun == nil {
		next.response = call()
	} else {
		next.response = tx.rerun.respond(len(tx.steps), next, call)
	}
	if tx.steps != nil {
		tx.steps = append(tx.steps, next)
	}
	return next.response
}

// respond accepts any order and new keys, because a method may range over a map or generate IDs.
func (r *rerun) respond(position int, next step, call func() response) response {
	if position > 2*len(r.original.steps)+extraStepsMax {
		panic("raftcs: the rerun of a method does not end")
	}
	if r.responses == nil {
		rest := r.original.steps[position:]
		if len(rest) > 0 && rest[0].request == next.request && rest[0].value == next.value {
			return rest[0].response
		}
		r.responses, r.written = map[request][]response{}, map[request]string{}
		for _, each := range rest {
			r.responses[each.request] = append(r.responses[each.request], each.response)
		}
	}
	if next.operation == opWrite {
		r.written[next.request] = next.value
	}
	if recorded, found := takeFirst(r.responses, next.request); found {
		return recorded
	}
	if next.operation >= opWrite {
		return response{isTrue: true}
	}
	row, isWritten := r.written[request{opWrite, next.table, next.key}]
	if isWritten && (next.operation == opHas || next.operation == opGet) {
		return response{data: clone([]byte(row)), isTrue: row != ""}
	}
	return call()
}

func takeFirst[K comparable, V any](queues map[K][]V, key K) (first V, found bool) {
	queue := queues[key]
	if len(queue) == 0 {
		return first, false
	}
	queues[key] = queue[1:]
	return queue[0], true
}

// runAgain returns no steps if the method fails.
func (tx *Tx) runAgain(method *tableMethod, arguments []byte, isInverted bool) (
	steps []step, isIdentical bool) {
	again := &Tx{Index: tx.Index, Session: tx.Session, NowMs: tx.NowMs, Caller: tx.Caller,
		User: tx.User, service: tx.service, txn: tx.txn,
		rerun: &rerun{original: tx, isInverted: isInverted, puts: map[rowID][]putRow{},
			isPut: map[string]bool{}}}
	again.beginCommand()
	for _, put := range tx.puts {
		again.rerun.puts[put.rowID] = append(again.rerun.puts[put.rowID], put)
	}
	defer func() {
		_ = recover()
		again.state.Store(txEnded)
	}()
	if again.run(method, arguments) != nil {
		return nil, false
	}
	return again.steps, again.rerun.responses == nil && len(again.steps) == len(tx.steps)
}

// checkPointers fails if a part of the outcome changes in all inverted reruns and in no others.
// Those others rule out the parts that come from a clock or from random numbers.
func (tx *Tx) checkPointers(method *tableMethod, arguments []byte) error {
	if !tx.needsRerun {
		return nil
	}
	tx.settleSwaps()
	steps, isIdentical := tx.runAgain(method, arguments, true)
	if isIdentical {
		return nil
	}
	original := tx.service.outcomeOf(method, tx.steps)
	suspects := original.differences(tx.service.outcomeOf(method, steps))
	varying := namesOf(suspects)
	for i := uint(1); i < rerunsMax && len(suspects) > 0; i++ {
		isInverted := bits.OnesCount(i)%2 == 0 // has no period that a counter could share
		steps, _ = tx.runAgain(method, arguments, isInverted)
		found := tx.service.outcomeOf(method, steps)
		for part := range suspects {
			if differs := found[part] != original[part]; differs != isInverted {
				delete(suspects, part)
			}
		}
	}
	if len(suspects) == 0 {
		if varying != "" {
			tx.warn("it replaces a row to which it has a pointer, and " + varying + " differs in " +
				"each run, so a later use of that pointer cannot be checked. Change the row in place, " +
				"or set PointersFollowPut in the TableService")
		}
		return nil
	}
	return fmt.Errorf("it uses a pointer after Put has replaced its row, and may mean the old row "+
		"or the new one. That decides %s. For the old row, copy it before Put: old := *t.Get(tx, "+
		"key). For the new row, call Get again, or set PointersFollowPut in the TableService",
		namesOf(suspects))
}
