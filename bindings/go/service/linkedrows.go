// linkedrows.go: keeps a Put from changing the stored rows that point into the row it overwrites.
//
// Only Put searches a row for such pointers. To find one that is assigned in place, each Put would
// have to search all rows of the command, so that case gets a warning instead.

package service

import (
	"fmt"
	"reflect"

	"raftcs/internal/values"
)

const blockBytes = 256

// rowLinks has the pointers into held rows that a row had when it was last put.
type rowLinks struct {
	paths  map[*trackedRow][]values.Path // by target
	copies values.Copies
}

// heldMemory finds a held row by an address within it.
type heldMemory struct {
	blocks map[uintptr][]*trackedRow
	count  int // of commandRows.held
}

func (r *trackedRow) contains(address uintptr) bool {
	return address-r.value.UnsafeAddr() < r.value.Type().Size()
}

func (m *heldMemory) lookUp(address uintptr) *trackedRow {
	for _, row := range m.blocks[address/blockBytes] {
		if row.contains(address) {
			return row
		}
	}
	return nil
}

func (tx *Tx) heldRowAt(address uintptr) *trackedRow {
	m := &tx.heldMemory
	if m.blocks == nil {
		m.blocks = map[uintptr][]*trackedRow{}
	}
	for _, row := range tx.held[m.count:] {
		start, size := row.value.UnsafeAddr(), row.value.Type().Size()
		if size > 0 && m.lookUp(start) == nil {
			for block := start / blockBytes; block*blockBytes < start+size; block++ {
				m.blocks[block] = append(m.blocks[block], row)
			}
		}
	}
	m.count = len(tx.held)
	return m.lookUp(address)
}

// noteLinks takes the value that the row is about to get.
func (tx *Tx) noteLinks(row *trackedRow, next reflect.Value) {
	if len(tx.held) == 0 || !row.table.mayPoint {
		return
	}
	earlier := row.links.paths
	row.links = rowLinks{}
	values.FindPointers(next, func(address uintptr, path values.Path) {
		target := tx.heldRowAt(address)
		if target == nil {
			return
		}
		if row.links.paths == nil {
			row.links = rowLinks{map[*trackedRow][]values.Path{}, values.Copies{}}
		}
		if earlier[target] == nil && row.links.paths[target] == nil {
			target.linkedFrom = append(target.linkedFrom, row)
		}
		row.links.paths[target] = append(row.links.paths[target], append(values.Path{}, path...))
	})
}

// beforeOverwrite gives a copy to each row that points into the target, including its next value.
func (tx *Tx) beforeOverwrite(target *trackedRow, next reflect.Value) {
	for _, row := range target.linkedFrom {
		value := row.value
		if row == target {
			value = next
		}
		for _, path := range row.links.paths[target] {
			if tx.rows[row.rowID] == row && target.contains(path.Address(value)) {
				row.links.copies.Unshare(value, path, row.isHeld && row != target)
			}
		}
		delete(row.links.paths, target)
	}
	target.linkedFrom, target.isOverwritten, tx.hasOverwritten = nil, true, true
}

// warnOfUnseenLinks takes a row that was changed in place.
func (tx *Tx) warnOfUnseenLinks(row *trackedRow) {
	if !tx.hasOverwritten || !row.table.mayPoint {
		return
	}
	values.FindPointers(row.value, func(address uintptr, _ values.Path) {
		target := tx.heldRowAt(address)
		if target != nil && target.isOverwritten && row.links.paths[target] == nil {
			tx.warn(fmt.Sprintf("a row of table '%s' points into a row of table '%s' that Put has "+
				"overwritten, so it stores the new value. Point to a copy, or set "+
				"PointersKeepOldRow in the TableService", row.table.name, target.table.name))
		}
	})
}
