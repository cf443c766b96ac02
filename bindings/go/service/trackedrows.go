// trackedrows.go: the rows that a command holds, and what becomes of its changes to them.

package service

import (
	"bytes"
	"fmt"
	"reflect"

	"raftcs/internal/msgpack"
)

// rowID has the key in its canonical encoding.
type rowID struct {
	table *untypedTable
	key   string
}

// trackedRow is a row that a command may change in place.
type trackedRow struct {
	rowID
	value            reflect.Value
	stored           []byte     // what the library has
	isHeld           bool       // the method has got a pointer to value
	unusedReads      int        // how often it has, less the calls of Put
	isReplaced       bool       // since it was last read
	hasUnknownFields bool       // the table stores fields that this code lacks
	predecessor      *formerRow // the row that Put has replaced, if its pointers still show it
}

// formerRow is a row that the method has read, as it was when it was replaced or deleted.
type formerRow struct {
	*trackedRow
	encoded   []byte
	successor *trackedRow // nil if the row was deleted
}

// putRow records a call of Put.
type putRow struct {
	rowID
	encoded     []byte
	replaces    bool   // known only once the command has read a row with unknown fields
	kept        []byte // the old row, if its pointers still show it
	isUnchanged bool   // it equals the held row that it replaces
	isSettled   bool   // only this row can have been meant, so a rerun stores it too
}

type rowContent struct {
	rowType reflect.Type
	encoded string
}

// commandRows is empty in a query.
type commandRows struct {
	rows             map[rowID]*trackedRow
	held             []*trackedRow              // in the order of reading
	byContent        map[rowContent]*trackedRow // the first indexedCount of held
	indexedCount     int
	indexed          []*indexedRows
	former           []formerRow
	puts             []putRow
	steps            []step      // nil if there can be no rerun
	writeCounts      map[int]int // by table; a scan discards its batch when the count changes
	hasUnknownFields bool        // in any row that was read
	needsRerun       bool        // Put has replaced a held row with a different one
}

func (tx *Tx) beginCommand() {
	tx.rows, tx.writeCounts = map[rowID]*trackedRow{}, map[int]int{}
	if !tx.service.PointersFollowPut {
		tx.steps = make([]step, 0, 4)
	}
}

func (r *trackedRow) decode(data []byte) (reflect.Value, error) {
	in, value := msgpack.NewReader(data), reflect.New(r.value.Type()).Elem()
	return value, r.table.rows.Read(&in, value)
}

// peek encodes a row that need not be valid. The result lasts until the next encoding.
func (r *trackedRow) peek(tx *Tx) []byte {
	tx.buffer, _ = r.table.rows.Append(tx.buffer[:0], r.value, nil)
	return tx.buffer
}

// writeBack needs no origin, because a row keeps the unknown fields of the one that it replaces.
func (r *trackedRow) writeBack(tx *Tx) {
	if bytes.Equal(r.peek(tx), r.stored) {
		return
	}
	encoded := r.table.encodeRow(tx, r.value)
	original, err := r.decode(r.stored) // the library writes some values in another form
	must(err)
	if !bytes.Equal(encoded, r.table.encodeRow(tx, original)) {
		tx.put(r.table.number, []byte(r.key), encoded, originUnknown)
		r.stored = encoded
		tx.storedIndexed(r)
	}
}

// store lets earlier pointers show the new row, unless this may be a part of a swap. If that
// choice matters to anything but a settled Put, checkPointers fails the call.
func (tx *Tx) store(t *untypedTable, key []byte, value reflect.Value) {
	put := putRow{encoded: t.encodeRow(tx, value)}
	put.replaces = tx.hasUnknownFields && tx.has(t.number, key)
	position := len(tx.steps)
	tx.put(t.number, key, put.encoded, originUnknown)
	put.rowID = t.identify(tx, key)
	var original putRow
	if tx.rerun != nil {
		original, _ = takeFirst(tx.rerun.puts, put.rowID)
		tx.rerun.isPut[view(put.encoded)] = true
	}
	if original.isSettled && !bytes.Equal(put.encoded, original.encoded) {
		tx.rerun.guess(t, "exchanges rows, or builds on its earlier Put")
		put.encoded = original.encoded
		t.overwrite(value, put.encoded)
		tx.steps[position].value = view(put.encoded)
	}
	row := tx.rows[put.rowID]
	switch {
	case row == nil:
		row = &trackedRow{rowID: put.rowID, value: value}
	case !row.isHeld:
		row.predecessor = nil
	case bytes.Equal(row.peek(tx), put.encoded):
		if put.isUnchanged = true; row.unusedReads > 0 {
			row.unusedReads--
		}
	default:
		old := formerRow{trackedRow: row, encoded: clone(tx.buffer)}
		// Get, Get, Put, Put is a transfer to the same account: the second Put builds on the first.
		put.isSettled = row.isReplaced && row.unusedReads > 0
		row.isReplaced, row.unusedReads = true, row.unusedReads-1
		if tx.keepsOldRow(row, rowContent{value.Type(), view(put.encoded)}, original) {
			put.kept = old.encoded
			row = &trackedRow{rowID: put.rowID, value: value, isReplaced: true, predecessor: &old}
		}
		old.successor = row
		tx.former, tx.needsRerun = append(tx.former, old), !tx.service.PointersFollowPut
	}
	row.value.Set(value)
	row.stored = put.encoded
	tx.rows[put.rowID], tx.puts = row, append(tx.puts, put)
	tx.storedIndexed(row)
	tx.useIndexed(row, nil)
}

// keepsOldRow reports whether the new row is a copy of another one that the method holds.
func (tx *Tx) keepsOldRow(old *trackedRow, content rowContent, original putRow) bool {
	if tx.rerun != nil {
		return (original.kept != nil) != tx.rerun.isInverted
	}
	if tx.service.PointersFollowPut || len(tx.held) == 1 || old.unusedReads > 0 {
		return false
	}
	if tx.byContent == nil {
		tx.byContent = map[rowContent]*trackedRow{}
	}
	for _, row := range tx.held[tx.indexedCount:] {
		tx.byContent[rowContent{row.value.Type(), string(row.peek(tx))}] = row
	}
	tx.indexedCount = len(tx.held)
	source := tx.byContent[content]
	return source != nil && string(source.peek(tx)) == content.encoded
}

// settleSwaps finds the calls of Put that exchange or rotate rows, and so lose none.
func (tx *Tx) settleSwaps() {
	isTaken, isPlaced := map[string]bool{}, map[string]bool{}
	for _, put := range tx.puts {
		if put.kept != nil {
			isTaken[view(put.kept)], isPlaced[view(put.encoded)] = true, true
		}
	}
	for i, put := range tx.puts {
		old := put.kept
		if put.isUnchanged {
			old = put.encoded
		}
		if isTaken[view(put.encoded)] && isPlaced[view(old)] {
			tx.puts[i].isSettled = true
		}
	}
}

func (tx *Tx) trackDelete(id rowID) {
	old := tx.rows[id]
	if old != nil && old.hasUnknownFields {
		tx.former = append(tx.former, formerRow{trackedRow: old, encoded: clone(old.peek(tx))})
	}
	if old != nil && old.rowID == id {
		tx.deletedIndexed(old)
	}
	delete(tx.rows, id)
}

// finishRows stores the changes that were made in place.
func (tx *Tx) finishRows() {
	for _, old := range tx.former {
		if old.successor != nil {
			old.successor.settleAssignments(tx)
		}
	}
	for _, row := range tx.rows {
		row.writeBack(tx)
	}
	if tx.hasUnknownFields {
		tx.checkMoves()
	}
}

// settleAssignments accepts `Put(k, row); p.X++`, because changing the old row would be futile
// unless the method then stores it. A rerun that has made such a change continues with the new row
// of the original run.
func (r *trackedRow) settleAssignments(tx *Tx) {
	if !r.isReplaced {
		return
	}
	original := tx.perform(request{opAssigned, r.table.number, r.key}, nil, func() response {
		return response{data: clone(r.peek(tx))}
	}).data
	if old := r.predecessor; old != nil && !bytes.Equal(old.peek(tx), old.encoded) &&
		!bytes.Equal(r.peek(tx), original) && !tx.rerun.isPut[view(old.peek(tx))] {
		tx.rerun.guess(r.table, "assigns to the new row")
		r.table.overwrite(r.value, original)
	}
	r.isReplaced, r.predecessor = false, nil
}

func (t *untypedTable) overwrite(row reflect.Value, encoded []byte) {
	in := msgpack.NewReader(encoded)
	row.Set(reflect.Zero(row.Type()))
	readValue(&in, t.rows, row)
}

// checkMoves only warns, because the rows may be equal by chance. The library itself follows a row
// from a deleted key to a new one.
func (tx *Tx) checkMoves() {
	puts := map[string]putRow{}
	for _, put := range tx.puts {
		puts[string(put.encoded)] = put
		if row := tx.rows[put.rowID]; row != nil { // it may share a map that has changed since
			puts[string(row.stored)] = put
		}
	}
	for _, old := range tx.former {
		if old.successor != old.trackedRow {
			old.encoded = old.peek(tx)
		}
		put, isStored := puts[string(old.encoded)]
		if isStored && old.hasUnknownFields && put.rowID != old.rowID &&
			(old.successor != nil || put.replaces) {
			tx.warn(fmt.Sprintf("it seems to move a row of table '%s' with Put, which leaves behind "+
				"the stored fields that this code lacks. Use Swap or Rename", old.table.name))
		}
	}
}

func clone(data []byte) []byte { return append([]byte(nil), data...) }
