// indexedrows.go: stores the changes made through row pointers before a command reads an index.
//
// Go cannot observe a write through a pointer, so each read compares the index's fields in the rows
// that the command holds. Skipping one could give a wrong answer that nothing detects later,
// because the method may undo its change. A scan can skip the rows that it has yielded, since it
// yields none twice.

package service

import (
	"bytes"
	"fmt"

	"raftcs/internal/values"
)

const slowComparisons = 10_000_000

// indexedRow is a row as one index has it.
type indexedRow struct {
	*trackedRow
	fields []byte       // what the library has; nil if that is unknown
	image  values.Image // of the fields, when they were last equal to that
}

// indexedRows exists from a command's first read of an index.
type indexedRows struct {
	index       *untypedIndex
	all         []indexedRow
	positions   map[*trackedRow]int
	scan        *cursor
	yielded     int // that scan has yielded so many of the first rows
	comparisons int
}

// beforeIndexRead takes nil as the scan of a lookup.
func (tx *Tx) beforeIndexRead(index *untypedIndex, scan *cursor) {
	if tx.rows == nil || len(index.parts) == 0 {
		return
	}
	x := tx.indexedRowsOf(index)
	rows := x.all
	if scan != nil && scan == x.scan {
		rows = rows[x.yielded:]
	}
	for i := range rows {
		if row := &rows[i]; row.fields == nil || !row.image.IsCurrent() {
			stored := row.fields
			if x.record(row); !bytes.Equal(stored, row.fields) && tx.rows[row.rowID] == row.trackedRow {
				row.writeBack(tx)
			}
		}
	}
	if x.comparisons += len(rows); x.comparisons >= slowComparisons {
		x.comparisons = 0
		tx.warn(fmt.Sprintf("it is slow, because each read of an index compares the rows of '%s' "+
			"that it holds. Split the work into commands of about 1,000 rows", index.source.name))
	}
}

func (tx *Tx) indexedRowsOf(index *untypedIndex) *indexedRows {
	for _, x := range tx.indexed {
		if x.index == index {
			return x
		}
	}
	x := &indexedRows{index: index, positions: map[*trackedRow]int{}}
	for _, row := range tx.held { // first, because a map has no fixed order
		x.add(row)
	}
	for _, row := range tx.rows {
		x.add(row)
	}
	tx.indexed = append(tx.indexed, x)
	return x
}

// add returns false if the row is known, or if only a call can change its indexed fields.
func (x *indexedRows) add(row *trackedRow) bool {
	_, isKnown := x.positions[row]
	if isKnown || row.table != x.index.source || !row.isHeld && !x.index.mayBeShared {
		return false
	}
	x.positions[row] = len(x.all)
	x.all = append(x.all, indexedRow{trackedRow: row})
	return true
}

func (x *indexedRows) remove(row *trackedRow) {
	at, isKnown := x.positions[row]
	if !isKnown {
		return
	}
	if at < x.yielded {
		x.yielded--
		x.move(row, x.yielded)
	}
	x.move(row, len(x.all)-1)
	x.all = x.all[:len(x.all)-1]
	delete(x.positions, row)
}

func (x *indexedRows) move(row *trackedRow, to int) {
	from := x.positions[row]
	x.all[from], x.all[to] = x.all[to], x.all[from]
	x.positions[x.all[from].trackedRow], x.positions[row] = from, to
}

func (x *indexedRows) record(row *indexedRow) {
	row.fields, row.image = make([]byte, 0, len(row.fields)), row.image[:0]
	for _, part := range x.index.parts {
		row.fields, row.image = part.Append(row.fields, row.value), part.AddTo(row.image, row.value)
	}
}

// useIndexed notes that the command has got or put a row.
func (tx *Tx) useIndexed(row *trackedRow, by *cursor) {
	for _, x := range tx.indexed {
		if x.add(row) {
			x.record(&x.all[len(x.all)-1])
		}
		if by == nil || by.index != x.index {
			continue
		}
		if by != x.scan {
			x.scan, x.yielded = by, 0
		}
		if x.positions[row] >= x.yielded {
			x.move(row, x.yielded)
			x.yielded++
		}
	}
}

// storedIndexed notes that the library has the row's current value.
func (tx *Tx) storedIndexed(row *trackedRow) {
	for _, x := range tx.indexed {
		if at, isKnown := x.positions[row]; isKnown {
			x.record(&x.all[at])
		}
	}
}

// replacedIndexed keeps the row's position, so that a scan still skips a row that it has yielded.
func (tx *Tx) replacedIndexed(old, next *trackedRow) {
	for _, x := range tx.indexed {
		if at, isKnown := x.positions[old]; isKnown {
			delete(x.positions, old)
			x.all[at].trackedRow, x.positions[next] = next, at
		}
	}
}

func (tx *Tx) deletedIndexed(row *trackedRow) {
	for _, x := range tx.indexed {
		x.remove(row)
	}
}

// movedIndexed notes that a row has another key, under which a scan can meet it again.
func (tx *Tx) movedIndexed(row *trackedRow) {
	for _, x := range tx.indexed {
		x.remove(row)
		x.add(row)
	}
}
