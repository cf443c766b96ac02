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
	value  reflect.Value
	stored []byte // what the library has
	isHeld bool   // the method has got a pointer to value
}

// detachedRow is a replaced row that pointers still show.
type detachedRow struct {
	*trackedRow
	snapshot reflect.Value // shallow, because a swapped row shares its maps and slices
}

// commandRows is empty in a query.
type commandRows struct {
	rows        map[rowID]*trackedRow
	held        []*trackedRow // in the order of reading
	detached    []detachedRow
	putSince    map[string]bool // the rows that Put has stored since the first detached one
	indexed     []*indexedRows
	writeCounts map[int]int // by table; a scan discards its batch when the count changes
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
		tx.storedIndexed(r)
	}
}

// store leaves the old row to the pointers that the method has got.
func (tx *Tx) store(t *untypedTable, key []byte, value reflect.Value) {
	encoded := t.encodeRow(tx, value)
	tx.put(t.number, key, encoded, originUnknown)
	id := t.identify(tx, key)
	row := tx.rows[id]
	if row == nil {
		row = &trackedRow{rowID: id, value: value}
	} else if old := row; old.isHeld {
		row = &trackedRow{rowID: id, value: value}
		tx.detach(old)
		tx.replacedIndexed(old, row)
	}
	if tx.putSince != nil {
		tx.putSince[view(encoded)] = true
	}
	row.value.Set(value)
	row.stored, tx.rows[id] = encoded, row
	tx.storedIndexed(row)
	tx.useIndexed(row, nil)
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
			tx.abort(fmt.Errorf("it changes a row of table '%s' that Put has replaced, so the "+
				"change would be lost. Call Get again after Put, or change a copy", old.table.name))
		}
	}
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
