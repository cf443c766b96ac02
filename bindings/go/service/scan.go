// scan.go: reads a range of a table in batches.

package service

import (
	"reflect"

	"raftcs/internal/msgpack"
	"raftcs/internal/values"
)

// Batches start small and grow, so that a scan that stops or writes wastes few rows.
const (
	batchRowsFirst = 4
	batchRowsMax   = 1024
)

// Range selects the keys of a scan. Its zero value selects all. For a tuple key, a bound may be
// the first element alone, or a []any of the leading elements.
type Range struct {
	Start   any  // the lowest key, inclusive
	Stop    any  // the highest key, exclusive
	Prefix  any  // the beginning of a string, or leading elements of a tuple
	Reverse bool // from the highest key down; Start is still the lower bound
}

// Rows is a lazy scan. The table may change between two of its steps.
type Rows[K, V any] struct {
	Key K
	Row *V // as from Get

	table *Table[K, V]
	cursor
}

// cursor is a place in a range, with the rows that are prefetched from there.
type cursor struct {
	tx         *Tx
	table      int
	index      *untypedIndex // nil for the scan of a table
	scan       uint64        // the library's number for the scan of an index
	bounds     [3][]byte     // the start, the stop and the prefix
	reverse    bool
	after      []byte
	batch      rowBatch
	batchRows  int // for the next batch
	writeCount int // of the table, when the batch was fetched
}

type rowBatch struct {
	values msgpack.Reader // keys and rows in turn
	isLast bool
}

// Scan starts before the first row of the range:
//
//	for rows := accounts.Scan(tx, service.Range{}); rows.Next(); { total += rows.Row.Cents }
func (t *Table[K, V]) Scan(tx *Tx, keys Range) *Rows[K, V] {
	t.checkOwner(tx)
	rows := &Rows[K, V]{table: t,
		cursor: cursor{tx: tx, table: t.number, reverse: keys.Reverse, batchRows: batchRowsFirst}}
	for i, bound := range []any{keys.Start, keys.Stop, keys.Prefix} {
		if bound != nil {
			encoded, err := values.EncodeKey(bound)
			t.checkValue(tx, "key", err)
			rows.bounds[i] = encoded
		}
	}
	return rows
}

// Next sets Key and Row, and returns false after the last row.
func (r *Rows[K, V]) Next() bool {
	r.tx.check()
	if r.index != nil {
		r.tx.beforeIndexRead(r.index, &r.cursor)
	}
	if rowsMax := r.rowsToFetch(); rowsMax > 0 {
		r.batch = r.tx.fetch(&r.cursor, rowsMax)
	}
	in := &r.batch.values
	if len(in.Rest()) == 0 {
		return false
	}
	r.after = readValue(in, r.table.keys, reflect.ValueOf(&r.Key).Elem())
	r.Row = r.table.read(r.tx, r.after, in, &r.cursor)
	return true
}

// Page returns copies of the next rows, at most count, and the last one's key, or nil without rows.
func (r *Rows[K, V]) Page(count int) (rows []V, lastKey *K) {
	for len(rows) < count && r.Next() {
		rows = append(rows, *r.Row)
	}
	if len(rows) == 0 {
		return nil, nil
	}
	key := r.Key
	return rows, &key
}

// rowsToFetch returns the size of the next batch, or 0 while the current one serves.
func (c *cursor) rowsToFetch() int {
	if count := c.tx.writeCounts[c.table]; count != c.writeCount {
		c.batch, c.batchRows, c.writeCount = rowBatch{}, 1, count
	}
	if len(c.batch.values.Rest()) > 0 || c.batch.isLast {
		return 0
	}
	rows := c.batchRows
	if rows < batchRowsMax {
		c.batchRows *= 2
	}
	return rows
}

// readValue returns the bytes that it has decoded.
func readValue(in *msgpack.Reader, codec *values.Codec, out reflect.Value) []byte {
	start := in.Rest()
	must(codec.Read(in, out))
	return start[:len(start)-len(in.Rest())]
}
