// table.go: an ordered map whose rows the library keeps. This file only converts values.

package service

import (
	"fmt"
	"reflect"
	"strings"

	"raftcs/internal/msgpack"
	"raftcs/internal/values"
)

// Table is a table of a TableService, ordered by key. A struct as the key is a tuple of its fields.
//
// Its methods return no errors. A mistake, such as a write in a query, fails the whole call.
type Table[K, V any] struct{ *untypedTable }

type untypedTable struct {
	owner             *TableService
	name, declaration string
	number            int
	keys, rows        *values.Codec
	// The decimals 1.5 and 1.50 are one key, so only the library knows which keys are equal.
	hasDecimalKey bool
}

// NewTable adds a table. It panics if K or V is not supported.
func NewTable[K, V any](s *TableService, name string) *Table[K, V] {
	key := values.DeclareKey(typeOf[K]())
	declaration := name + ": " + key + " -> " + values.Declare(typeOf[V]())
	s.warn(values.Warnings(typeOf[K](), true))
	s.warn(values.Warnings(typeOf[V](), false))
	table := &untypedTable{owner: s, name: name, declaration: declaration, number: len(s.tables),
		keys: values.NewCodec(typeOf[K]()), rows: values.NewCodec(typeOf[V]()),
		hasDecimalKey: strings.Contains(key, "decimal")}
	s.tables = append(s.tables, table)
	return &Table[K, V]{table}
}

// Was declares a former name of the table, and returns the table. Call it before the service's
// first use.
func (t *Table[K, V]) Was(formerName string) *Table[K, V] {
	t.declaration = strings.Replace(t.declaration, ":", " was "+formerName+":", 1)
	return t
}

// SkipUnreadable lets scans pass over rows that hold an enum value which this code lacks, and
// returns the table. Call it before the service's first use.
func (t *Table[K, V]) SkipUnreadable() *Table[K, V] {
	const option = " skip_unreadable"
	t.declaration = strings.TrimSuffix(t.declaration, option) + option
	return t
}

// Get returns nil if there is no such row. In a command, changes through the pointer are written
// back when the method returns.
func (t *Table[K, V]) Get(tx *Tx, key K) *V {
	raw := t.encodeKey(tx, key)
	stored, _ := tx.get(t.number, raw)
	if stored == nil {
		return nil
	}
	in := msgpack.NewReader(stored)
	return t.read(tx, t.canonical(tx, raw), &in, nil)
}

// Has reports whether there is such a row, without reading it.
func (t *Table[K, V]) Has(tx *Tx, key K) bool { return tx.has(t.number, t.encodeKey(tx, key)) }

// Put adds or replaces a row. An earlier pointer from Get or Scan keeps the old row, so call Get
// again to read or change the new one.
func (t *Table[K, V]) Put(tx *Tx, key K, row V) {
	tx.store(t.untypedTable, t.encodeKey(tx, key), reflect.ValueOf(&row).Elem())
}

// Delete removes a row, and reports whether there was one.
func (t *Table[K, V]) Delete(tx *Tx, key K) bool {
	raw := t.encodeKey(tx, key)
	tx.trackDelete(t.identify(tx, raw))
	return tx.erase(t.number, raw)
}

// Swap exchanges two rows, including the stored fields that this code lacks. Pointers follow their
// rows. The call fails unless both rows exist.
func (t *Table[K, V]) Swap(tx *Tx, a, b K) {
	rawA, rawB := t.encodeKey(tx, a), t.encodeKey(tx, b)
	rowA, rowB := t.lift(tx, rawA), t.lift(tx, rawB)
	t.place(tx, rawA, rowB)
	t.place(tx, rawB, rowA)
}

// Rename moves a row as Swap does, and replaces any row at its new key. The call fails unless the
// row exists.
func (t *Table[K, V]) Rename(tx *Tx, from, to K) {
	rawFrom, rawTo := t.encodeKey(tx, from), t.encodeKey(tx, to)
	row := t.lift(tx, rawFrom)
	delete(tx.rows, t.identify(tx, rawFrom))
	tx.erase(t.number, rawFrom)
	t.place(tx, rawTo, row)
}

// Len returns the number of rows, in constant time.
func (t *Table[K, V]) Len(tx *Tx) int {
	t.checkOwner(tx)
	return tx.count(t.number)
}

// read returns the same pointer for a row throughout a command. `by` is nil unless a scan
// yields the row.
func (t *Table[K, V]) read(tx *Tx, key []byte, in *msgpack.Reader, by *cursor) *V {
	if tx.rows == nil {
		row := new(V)
		readValue(in, t.rows, reflect.ValueOf(row).Elem())
		return row
	}
	id := rowID{t.untypedTable, string(key)}
	kept := tx.rows[id]
	if kept == nil {
		kept = &trackedRow{rowID: id, value: reflect.ValueOf(new(V)).Elem()}
		kept.stored = readValue(in, t.rows, kept.value)
		tx.rows[id] = kept
	} else {
		in.Parsed() // skips the stored row
	}
	if !kept.isHeld {
		kept.isHeld, tx.held = true, append(tx.held, kept)
	}
	tx.useIndexed(kept, by)
	return kept.value.Addr().Interface().(*V)
}

type movingRow struct {
	stored  []byte
	origin  uint64
	tracked *trackedRow // may be nil
}

func (t *untypedTable) lift(tx *Tx, key []byte) movingRow {
	stored, origin := tx.get(t.number, key)
	if stored == nil {
		tx.abort(fmt.Errorf("table '%s' has no such row to move: check with Has first", t.name))
	}
	return movingRow{stored, origin, tx.rows[t.identify(tx, key)]}
}

func (t *untypedTable) place(tx *Tx, key []byte, row movingRow) {
	tx.put(t.number, key, row.stored, row.origin)
	id := t.identify(tx, key)
	delete(tx.rows, id)
	if row.tracked != nil {
		row.tracked.rowID = id
		tx.rows[id] = row.tracked
		tx.movedIndexed(row.tracked)
	}
}

func (t *untypedTable) checkOwner(tx *Tx) {
	if tx.check(); tx.service != t.owner {
		tx.abort(fmt.Errorf("the table '%s' belongs to another service", t.name))
	}
}

func (t *untypedTable) checkValue(tx *Tx, role string, err error) {
	if err != nil {
		tx.abort(fmt.Errorf("a %s of table '%s': %w", role, t.name, err))
	}
}

func (t *Table[K, V]) encodeKey(tx *Tx, key K) []byte {
	t.checkOwner(tx)
	data, err := t.keys.Append(nil, reflect.ValueOf(key), nil)
	t.checkValue(tx, "key", err)
	return data
}

func (t *untypedTable) encodeRow(tx *Tx, row reflect.Value) []byte {
	var err error
	tx.buffer, err = t.rows.Append(tx.buffer[:0], row, &tx.dropped)
	for _, text := range tx.dropped {
		tx.warn(fmt.Sprintf("a row of table '%s': %s", t.name, text))
	}
	tx.dropped = nil
	t.checkValue(tx, "row", err)
	return clone(tx.buffer)
}

// canonical returns the key of an existing row as a scan gives it.
func (t *untypedTable) canonical(tx *Tx, key []byte) []byte {
	if t.hasDecimalKey && tx.has(t.number, key) {
		return tx.firstKey(t.number, key)
	}
	return key
}

func (t *untypedTable) identify(tx *Tx, key []byte) rowID {
	return rowID{t, string(t.canonical(tx, key))}
}
