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
	value       reflect.Value
	stored      []byte // what the library has
	isHeld      bool   // the method has got a pointer to value
	heldAt      int    // its latest position in commandRows.held
	unusedReads int    // how often it has got that pointer, less the calls of Put
	isReplaced  bool   // since it was last read

	links         rowLinks
	linkedFrom    []*trackedRow // the rows whose links may have this one as a target
	isOverwritten bool          // Put has changed what its pointers show
}

type rowContent struct {
	rowType reflect.Type
	encoded string
}

// detachedRow is a replaced row that pointers still show.
type detachedRow struct {
	*trackedRow
	snapshot reflect.Value // shallow, because a swapped row shares its maps and slices
}

// commandRows is empty in a query.
type commandRows struct {
	rows         map[rowID]*trackedRow
	held         []*trackedRow              // in the order of reading
	byContent    map[rowContent]*trackedRow // the first indexedCount of held
	indexedCount int
	followed     map[rowContent]int // what pointers have followed, and len(held) at that time
	detached     []detachedRow
	putSince     map[string]bool // the rows that Put has stored since the first detached one
	indexed      []*indexedRows
	writeCounts  map[int]int // by table; a scan discards its batch when the count changes

	heldMemory     heldMemory
	hasOverwritten bool
}

func (tx *Tx) beginCommand() {
	tx.rows, tx.writeCounts = map[rowID]*trackedRow{}, map[int]int{}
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
		tx.warnOfUnseenLinks(r)
		tx.storedIndexed(r)
	}
}

// store by default lets earlier pointers show the new row, unless this may be a part of a swap.
func (tx *Tx) store(t *untypedTable, key []byte, value reflect.Value) {
	encoded := t.encodeRow(tx, value)
	tx.put(t.number, key, encoded, originUnknown)
	id := t.identify(tx, key)
	row, next := tx.rows[id], rowContent{value.Type(), view(encoded)}
	if row != nil && row.isHeld && tx.service.PointersKeepOldRow {
		old := row
		row = &trackedRow{rowID: id, value: value}
		tx.detach(old)
		tx.replacedIndexed(old, row)
	} else if row == nil || row.isHeld && tx.detaches(row, next) {
		row = &trackedRow{rowID: id, value: value}
	}
	if tx.putSince != nil {
		tx.putSince[view(encoded)] = true
	}
	if !tx.service.PointersKeepOldRow && !tx.service.PointersFollowPut {
		tx.noteLinks(row, value)
		if row.isReplaced && (row.linkedFrom == nil || !bytes.Equal(row.peek(tx), encoded)) {
			tx.beforeOverwrite(row, value)
		}
	}
	row.value.Set(value)
	row.stored, tx.rows[id] = encoded, row
	tx.storedIndexed(row)
	tx.useIndexed(row, nil)
}

// detaches notes a Put over a held row, and reports whether its pointers keep the old value. That
// decides the results of commands, so it must not change between releases.
func (tx *Tx) detaches(row *trackedRow, next rowContent) bool {
	if tx.service.PointersFollowPut {
		return false
	}
	current := rowContent{next.rowType, view(row.peek(tx))}
	if !row.isReplaced && row.heldAt < tx.followed[current] { // it may be the rest of a swap
		tx.warnOfEqualRow(row.table, "show the new row")
	}
	if current == next {
		if row.unusedReads > 0 {
			row.unusedReads--
		}
		return false
	}
	row.isReplaced, row.unusedReads = true, row.unusedReads-1
	if len(tx.held) == 1 {
		return false
	}
	if tx.byContent == nil {
		tx.byContent, tx.followed = map[rowContent]*trackedRow{}, map[rowContent]int{}
	}
	// Get, Get, Put, Put is a transfer to the same account: the second Put builds on the first.
	if row.unusedReads > 0 || !tx.holds(next) {
		tx.followed[next] = len(tx.held)
		return false
	}
	tx.warnOfEqualRow(row.table, "keep the old row")
	tx.detach(row)
	return true
}

func (tx *Tx) detach(row *trackedRow) {
	if tx.putSince == nil {
		tx.putSince = map[string]bool{}
	}
	snapshot := reflect.New(row.value.Type()).Elem()
	snapshot.Set(row.value)
	tx.detached = append(tx.detached, detachedRow{row, snapshot})
}

// checkDetached fails a command whose assignment through a pointer has reached no table.
func (tx *Tx) checkDetached() {
	for _, old := range tx.detached {
		unchanged, _ := old.table.rows.Append(nil, old.snapshot, nil)
		if now := old.peek(tx); !bytes.Equal(now, unchanged) && !tx.putSince[string(now)] {
			if tx.service.PointersKeepOldRow {
				tx.abort(fmt.Errorf("it changes a row of table '%s' that Put has replaced, so the "+
					"change would be lost. Call Get again after Put, or change a copy",
					old.table.name))
			}
			tx.abort(fmt.Errorf("it changes a row of table '%s' that Put has replaced, as in a swap, "+
				"so the change would be lost. Call Get again after Put, or set PointersFollowPut "+
				"in the TableService", old.table.name))
		}
	}
}

// holds indexes each held row only once, so that a loop of Put stays linear.
func (tx *Tx) holds(content rowContent) bool {
	for _, row := range tx.held[tx.indexedCount:] {
		tx.byContent[rowContent{row.value.Type(), string(row.peek(tx))}] = row
	}
	tx.indexedCount = len(tx.held)
	source := tx.byContent[content]
	return source != nil && string(source.peek(tx)) == content.encoded
}

func (tx *Tx) warnOfEqualRow(t *untypedTable, effect string) {
	tx.warn(fmt.Sprintf("it puts a value into table '%s' that equals another row which it has read, "+
		"as in a swap, and earlier pointers %s. Use Swap, change the row in place, or set "+
		"PointersKeepOldRow or PointersFollowPut in the TableService", t.name, effect))
}

func (tx *Tx) trackDelete(id rowID) {
	if old := tx.rows[id]; old != nil && old.rowID == id {
		tx.deletedIndexed(old)
	}
	delete(tx.rows, id)
}

// finishRows stores the changes that were made in place.
func (tx *Tx) finishRows() {
	tx.checkDetached()
	for _, row := range tx.rows {
		row.writeBack(tx)
	}
}

func clone(data []byte) []byte { return append([]byte(nil), data...) }
