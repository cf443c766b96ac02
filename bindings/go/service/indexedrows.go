// indexedrows.go: stores the changes made through row pointers before a command reads an index.
//
// Go cannot observe a write through a pointer, so a read compares the index's fields in the rows
// that the command holds. That is quadratic, so it has a budget. Beyond it, a read compares only
// the rows that are likely to have changed, and the call fails if it may have missed a change.

package service

import (
	"bytes"
	"fmt"
)

const (
	comparisonsAtFirst = 500_000 // suffices for 1,000 lookups of different rows
	comparisonsPerUse  = 8       // added whenever the command gets or puts a row
	likelyRows         = 8       // of each kind in compareLikely
)

// indexedRow is a row as one index has it.
type indexedRow struct {
	*trackedRow
	position  int        // in indexedRows.all
	fields    []byte     // what the library has
	checkedAt int        // so many reads of the index have missed no change of the row
	yieldedBy *indexScan // a scan yields no row twice, so a change no longer matters to it
}

// indexedRows exists from a command's first read of an index.
type indexedRows struct {
	index       *untypedIndex
	all         []*indexedRow
	byRow       map[*trackedRow]*indexedRow
	uses        []*indexedRow // in the order in which the command has got or put them
	usesRead    int           // the length of uses at the last read
	lastChanged int           // a position in all
	reads       int
	budget      int
	buffer      []byte
	streak      streak
}

// streak is the latest lookup, or the latest consecutive steps of one scan.
type streak struct {
	scan        *indexScan
	reads, uses int // before it
	yieldedFrom int // the scan has yielded the rest of indexedRows.all
}

// beforeIndexRead takes nil as the scan of a lookup.
func (tx *Tx) beforeIndexRead(index *untypedIndex, scan *indexScan) {
	if tx.rows == nil || len(index.parts) == 0 {
		return
	}
	x := tx.indexedRowsOf(index)
	candidates, firstUse := x.all, x.streak.uses
	var continued *indexScan
	if scan != nil && scan == x.streak.scan {
		candidates, firstUse, continued = x.all[:x.streak.yieldedFrom], x.usesRead, scan
	}
	if len(candidates) <= x.budget {
		x.budget -= len(candidates)
		x.compare(tx, candidates, continued)
	} else {
		x.compareLikely(tx, firstUse, continued)
	}
	if continued == nil {
		x.streak = streak{scan, x.reads, len(x.uses), len(x.all)}
	}
	x.reads, x.usesRead = x.reads+1, len(x.uses)
}

func (tx *Tx) indexedRowsOf(index *untypedIndex) *indexedRows {
	for _, x := range tx.indexed {
		if x.index == index {
			return x
		}
	}
	x := &indexedRows{index: index, byRow: map[*trackedRow]*indexedRow{}, budget: comparisonsAtFirst}
	add := func(row *trackedRow) {
		if row != nil && tx.rows[row.rowID] == row && x.covers(row) && x.byRow[row] == nil {
			row.writeBack(tx)
			x.use(row, nil)
		}
	}
	for _, row := range tx.held { // first, because their order predicts the order of changes
		add(row)
	}
	for _, row := range tx.rows {
		add(row)
	}
	tx.indexed = append(tx.indexed, x)
	return x
}

// compareLikely takes the first rows, the latest ones, and those around the last change, which
// follows a loop over collected pointers.
func (x *indexedRows) compareLikely(tx *Tx, firstUse int, scan *indexScan) {
	x.compare(tx, clipped(x.all, x.lastChanged-likelyRows, x.lastChanged+likelyRows), scan)
	x.compare(tx, clipped(x.all, 0, likelyRows), scan)
	x.compare(tx, clipped(x.uses, firstUse-likelyRows, len(x.uses)), scan)
}

func clipped(rows []*indexedRow, from, to int) []*indexedRow {
	if to < len(rows) {
		rows = rows[:to]
	}
	if from > 0 {
		rows = rows[from:]
	}
	return rows
}

// compare stores the changed rows. It leaves those that a continued scan has yielded for later.
func (x *indexedRows) compare(tx *Tx, rows []*indexedRow, scan *indexScan) {
	for _, row := range rows {
		if row.checkedAt > x.reads {
			continue
		}
		if (scan == nil || row.yieldedBy != scan || !x.isCertain(row)) && x.hasChanged(tx, row) {
			row.writeBack(tx)
			x.lastChanged = row.position
		}
		row.checkedAt = x.reads + 1
	}
}

// covers reports whether the method can change the index's fields of a row without a call.
func (x *indexedRows) covers(row *trackedRow) bool {
	return row.table == x.index.source && (row.isHeld || x.index.mayBeShared)
}

// fieldsOf returns bytes that last until its next call.
func (x *indexedRows) fieldsOf(row *trackedRow) []byte {
	x.buffer = x.buffer[:0]
	for _, part := range x.index.parts {
		x.buffer = part.Append(x.buffer, row.value)
	}
	return x.buffer
}

func (x *indexedRows) hasChanged(tx *Tx, row *indexedRow) bool {
	return !bytes.Equal(x.fieldsOf(row.trackedRow), row.fields) && tx.rows[row.rowID] == row.trackedRow
}

// isCertain reports whether all reads so far were right, whenever the row has changed.
func (x *indexedRows) isCertain(row *indexedRow) bool {
	return row.checkedAt >= x.reads ||
		row.yieldedBy != nil && row.yieldedBy == x.streak.scan && row.checkedAt >= x.streak.reads
}

func (x *indexedRows) verify(tx *Tx, row *indexedRow) {
	if !x.isCertain(row) && x.hasChanged(tx, row) && tx.rerun == nil {
		tx.abort(fmt.Errorf("index '%s' may have missed a change through an old pointer, because the "+
			"command holds too many rows of table '%s' to compare them at each read. Call Get again "+
			"just before you change a row", x.index.name, row.table.name))
	}
	if row.checkedAt < x.reads {
		row.checkedAt = x.reads
	}
}

func (x *indexedRows) use(tracked *trackedRow, by *indexScan) {
	isYielded := by != nil && by == x.streak.scan
	row := x.byRow[tracked]
	if row == nil {
		row = &indexedRow{trackedRow: tracked, position: len(x.all), checkedAt: x.reads,
			fields: clone(x.fieldsOf(tracked))}
		x.all, x.byRow[tracked] = append(x.all, row), row
		if !isYielded {
			x.streak.yieldedFrom = len(x.all)
		}
	}
	if isYielded {
		row.yieldedBy = by
	}
	x.uses, x.budget = append(x.uses, row), x.budget+comparisonsPerUse
}

// verifyIndexed fails the call if a read may have missed a change of the row, which may be nil.
func (tx *Tx) verifyIndexed(tracked *trackedRow) {
	for _, x := range tx.indexed {
		if row := x.byRow[tracked]; row != nil {
			x.verify(tx, row)
		}
	}
}

func (tx *Tx) verifyAllIndexed() {
	for _, x := range tx.indexed {
		for _, row := range x.all {
			x.verify(tx, row)
		}
	}
}

// useIndexed notes that the command has got or put a row.
func (tx *Tx) useIndexed(row *trackedRow, by *indexScan) {
	tx.verifyIndexed(row)
	for _, x := range tx.indexed {
		if x.covers(row) {
			x.use(row, by)
		}
	}
}

// storedIndexed notes that the library has the row's current value.
func (tx *Tx) storedIndexed(tracked *trackedRow) {
	for _, x := range tx.indexed {
		if row := x.byRow[tracked]; row != nil {
			row.fields = append(row.fields[:0], x.fieldsOf(tracked)...)
		}
	}
}

// movedIndexed notes that a row has another key, under which a scan can meet it again.
func (tx *Tx) movedIndexed(tracked *trackedRow) {
	for _, x := range tx.indexed {
		if row := x.byRow[tracked]; row != nil {
			row.yieldedBy, x.streak.yieldedFrom = nil, len(x.all)
			x.use(tracked, nil)
		}
	}
}
