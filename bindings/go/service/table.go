// table.go: an ordered map whose rows the library keeps. This file only converts values.

package service

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"

	"raftcs/internal/values"
)

// Table is a table of a TableService, ordered by key. A struct as the key is a tuple of its fields.
//
// Its methods return no errors. A mistake, such as a write in a query, fails the whole call.
type Table[K, V any] struct {
	owner  *TableService
	name   string
	number int
	// The decimals 1.5 and 1.50 are one key, so only the library knows which keys are equal.
	hasDecimalKey bool
}

// NewTable adds a table. It panics if K or V is not supported.
func NewTable[K, V any](s *TableService, name string) *Table[K, V] {
	key := values.DeclareKey(typeOf[K]())
	s.tables = append(s.tables, name+": "+key+" -> "+values.Declare(typeOf[V]()))
	return &Table[K, V]{s, name, len(s.tables) - 1, strings.Contains(key, "decimal")}
}

// Get returns nil if there is no such row. In a command, changes through the pointer are written
// back when the method returns.
func (t *Table[K, V]) Get(tx *Tx, key K) *V {
	raw := t.encodeKey(tx, key)
	stored := tx.get(t.number, raw, true)
	if stored == nil {
		return nil
	}
	return t.read(tx, t.identify(tx, raw), stored)
}

// Has reports whether there is such a row, without reading it.
func (t *Table[K, V]) Has(tx *Tx, key K) bool {
	return tx.get(t.number, t.encodeKey(tx, key), false) != nil
}

// Put adds or replaces a row. Pointers from Get and Scan then show the new row.
func (t *Table[K, V]) Put(tx *Tx, key K, row V) {
	raw, encoded := t.encodeKey(tx, key), t.encodeRow(&row)
	tx.put(t.number, raw, encoded)
	id := t.identify(tx, raw)
	kept, found := tx.rows[id].(*trackedRow[K, V])
	if !found {
		kept = &trackedRow[K, V]{table: t, key: raw}
		tx.rows[id] = kept
	}
	kept.row, kept.stored = row, encoded
}

// Delete removes a row, and reports whether there was one.
func (t *Table[K, V]) Delete(tx *Tx, key K) bool {
	raw := t.encodeKey(tx, key)
	if t.hasDecimalKey && tx.get(t.number, raw, false) == nil {
		return tx.erase(t.number, raw)
	}
	delete(tx.rows, t.identify(tx, raw))
	return tx.erase(t.number, raw)
}

// Len returns the number of rows, in constant time.
func (t *Table[K, V]) Len(tx *Tx) int {
	t.checkOwner(tx)
	return tx.count(t.number)
}

// Range selects the keys of a scan. Its zero value selects all. For a tuple key, a bound may be
// the first element alone, or a []any of the leading elements.
type Range struct {
	Start   any // the lowest key, inclusive
	Stop    any // the highest key, exclusive
	Prefix  any // the beginning of a string, or leading elements of a tuple
	Reverse bool
}

// Rows is a lazy scan. The table may change between two of its steps.
type Rows[K, V any] struct {
	Key K
	Row *V // as from Get

	table   *Table[K, V]
	tx      *Tx
	bounds  [3][]byte
	reverse bool
	after   []byte
}

// Scan starts before the first row of the range:
//
//	for rows := accounts.Scan(tx, service.Range{}); rows.Next(); { total += rows.Row.Cents }
func (t *Table[K, V]) Scan(tx *Tx, keys Range) *Rows[K, V] {
	t.checkOwner(tx)
	rows := &Rows[K, V]{table: t, tx: tx, reverse: keys.Reverse}
	for i, bound := range []any{keys.Start, keys.Stop, keys.Prefix} {
		if bound != nil {
			rows.bounds[i] = t.encodeKey(tx, bound)
		}
	}
	return rows
}

// Next sets Key and Row, and returns false after the last row.
func (r *Rows[K, V]) Next() bool {
	key, stored := r.tx.scan(r.table.number, r.bounds, r.reverse, r.after)
	if key == nil {
		return false
	}
	must(values.DecodeKey(parse(key), reflect.ValueOf(&r.Key).Elem()))
	r.after, r.Row = key, r.table.read(r.tx, rowID{r.table.number, string(key)}, stored)
	return true
}

func (t *Table[K, V]) checkOwner(tx *Tx) {
	if tx.check(); tx.service != t.owner {
		panic(fmt.Sprintf("the table '%s' belongs to another service", t.name))
	}
}

func (t *Table[K, V]) encodeKey(tx *Tx, key any) []byte {
	t.checkOwner(tx)
	data, err := values.EncodeKey(key)
	if err != nil {
		panic(fmt.Errorf("a key of table '%s': %w", t.name, err))
	}
	return data
}

func (t *Table[K, V]) encodeRow(row *V) []byte {
	data, err := values.EncodeTyped(reflect.ValueOf(row).Elem())
	if err != nil {
		panic(fmt.Errorf("a row of table '%s': %w", t.name, err))
	}
	return data
}

type rowID struct {
	table int
	key   string
}

// identify requires that the row exists.
func (t *Table[K, V]) identify(tx *Tx, key []byte) rowID {
	if t.hasDecimalKey {
		key, _ = tx.scan(t.number, [3][]byte{key}, false, nil)
	}
	return rowID{t.number, string(key)}
}

// read returns the same pointer for a row throughout a command.
func (t *Table[K, V]) read(tx *Tx, id rowID, stored []byte) *V {
	kept, found := tx.rows[id].(*trackedRow[K, V])
	if !found {
		kept = &trackedRow[K, V]{table: t, key: []byte(id.key), stored: stored}
		must(values.DecodeTyped(parse(stored), reflect.ValueOf(&kept.row).Elem()))
		if tx.rows != nil {
			tx.rows[id] = kept
		}
	}
	return &kept.row
}

// trackedRow is a row that a command may change in place.
type trackedRow[K, V any] struct {
	table       *Table[K, V]
	key, stored []byte
	row         V
}

func (r *trackedRow[K, V]) writeBack(tx *Tx) {
	encoded := r.table.encodeRow(&r.row)
	if bytes.Equal(encoded, r.stored) {
		return
	}
	var original V // the library writes some values in another form, such as tuples
	must(values.DecodeTyped(parse(r.stored), reflect.ValueOf(&original).Elem()))
	if !bytes.Equal(encoded, r.table.encodeRow(&original)) {
		tx.put(r.table.number, r.key, encoded)
	}
}
