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
	stored           []byte // what the library has
	reads            int    // how often the method has got a pointer to value
	formerReads      int    // the same for the row that Put has replaced with this one
	hasUnknownFields bool   // the table stores fields that this code lacks
}

// formerRow is a row that the method has read, as it was when it left its table.
type formerRow struct {
	*trackedRow
	encoded []byte
	shallow reflect.Value // shares its maps and slices with value; invalid if the row was deleted
}

// putRow records a call of Put.
type putRow struct {
	rowID
	encoded  []byte
	replaces bool // known only once the command has read a row with unknown fields
}

// commandRows is empty in a query.
type commandRows struct {
	rows             map[rowID]*trackedRow
	former           []formerRow
	puts             []putRow
	writeCounts      map[int]int // by table; a scan discards its batch when the count changes
	hasUnknownFields bool        // in any row that was read
}

func (r *trackedRow) decode(data []byte) (reflect.Value, error) {
	in, value := msgpack.NewReader(data), reflect.New(r.value.Type()).Elem()
	return value, r.table.rows.Read(&in, value)
}

// peek encodes a row that need not be valid. The result lasts until the next encoding.
func (r *trackedRow) peek(tx *Tx) []byte {
	tx.buffer, _ = r.table.rows.Append(tx.buffer[:0], r.value)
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
	}
}

// trackPut detaches the row that was read, unless the method stores that same row again.
func (tx *Tx) trackPut(put putRow, value reflect.Value) {
	tx.puts = append(tx.puts, put)
	old, row := tx.rows[put.rowID], &trackedRow{rowID: put.rowID, value: value, stored: put.encoded}
	// This is how a transfer to the same account looks, which was right in release 0.5.
	if old != nil && old.reads == 0 && old.formerReads > 1 {
		tx.note(fmt.Sprintf("it reads a row of table '%s' twice and then replaces it twice, so the "+
			"second Put may undo the first. Call Get again after Put, or change the row in place",
			put.table.name))
	}
	if old != nil && old.reads > 0 {
		row.formerReads = old.reads
		encoded := old.peek(tx)
		if bytes.Equal(encoded, put.encoded) {
			old.value.Set(value)
			old.stored = put.encoded
			return
		}
		shallow := reflect.New(value.Type()).Elem()
		shallow.Set(old.value)
		tx.former = append(tx.former, formerRow{old, clone(encoded), shallow})
	}
	tx.rows[put.rowID] = row
}

func (tx *Tx) trackDelete(id rowID) {
	if old := tx.rows[id]; old != nil && old.hasUnknownFields {
		tx.former = append(tx.former, formerRow{trackedRow: old, encoded: clone(old.peek(tx))})
	}
	delete(tx.rows, id)
}

// finishRows stores the changes that were made in place, and reports those that reach no table.
func (tx *Tx) finishRows() error {
	for _, row := range tx.rows {
		row.writeBack(tx)
	}
	var suspects []formerRow
	for _, row := range tx.former {
		if row.hasUnknownFields || !bytes.Equal(row.peek(tx), row.encoded) {
			suspects = append(suspects, row)
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	puts := map[string]putRow{}
	for _, put := range tx.puts {
		puts[string(put.encoded)] = put
		if row := tx.rows[put.rowID]; row != nil { // it may share a map that has changed since
			puts[string(row.stored)] = put
		}
	}
	storedParts := map[string]bool{}
	for _, row := range tx.rows {
		for _, part := range row.table.rows.Parts("row", row.value) {
			storedParts[part.Encoded] = true
		}
	}
	for _, row := range suspects {
		if put, isStored := puts[string(row.peek(tx))]; isStored {
			row.checkMove(tx, put)
		} else if err := row.checkChanges(tx, storedParts); err != nil {
			return err
		}
	}
	return nil
}

// checkMove only warns, because the rows may be equal by chance. The library itself follows a row
// from a deleted key to a new one.
func (r formerRow) checkMove(tx *Tx, put putRow) {
	if r.hasUnknownFields && put.rowID != r.rowID && (r.shallow.IsValid() || put.replaces) {
		tx.note(fmt.Sprintf("it seems to move a row of table '%s' with Put, which leaves behind the "+
			"stored fields that this code lacks. Use Swap or Rename", r.table.name))
	}
}

// checkChanges protects code for release 0.5, where a pointer to a replaced row led to the new row.
func (r formerRow) checkChanges(tx *Tx, storedParts map[string]bool) error {
	original, err := r.decode(r.encoded)
	if !r.shallow.IsValid() || err != nil { // the row was deleted, or replaced while it was invalid
		return nil
	}
	const text = "it changes %s of table '%s' after Put has replaced that row, so the change is " +
		"not stored. Call Get again after Put, or change a copy"
	shallow, before := r.table.rows.Parts("row", r.shallow), r.table.rows.Parts("row", original)
	for i, part := range r.table.rows.Parts("row", r.value) {
		if part != shallow[i] {
			return fmt.Errorf(text, part.Path, r.table.name)
		}
		// The method may have taken this map or slice out of the row on purpose.
		if part != before[i] && !storedParts[part.Encoded] {
			tx.note(fmt.Sprintf(text, part.Path, r.table.name))
		}
	}
	return nil
}

func clone(data []byte) []byte { return append([]byte(nil), data...) }
