// index.go: declares indexes, and reads rows through them.

package service

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"raftcs/internal/msgpack"
	"raftcs/internal/values"
)

var indexFieldName = regexp.MustCompile(`^[$\w.]+$`)

// Index finds the rows of a table by other fields than their key. The library maintains it.
type Index[K, V any] struct {
	*untypedIndex
	table *Table[K, V]
}

// UniqueIndex is an Index in which no two rows have equal fields. A command that leaves a
// duplicate fails with the status raftcs.AlreadyExists.
type UniqueIndex[K, V any] struct{ Index[K, V] }

type untypedIndex struct {
	source            *untypedTable
	name, declaration string
	position          int               // among the service's indexes
	parts             []*values.RowPart // its fields that are not in the key
	mayBeShared       bool              // for any of the parts
}

// NewIndex adds an index. The fields have their stored names: "seat_id", "address.city", "$key".
func NewIndex[K, V any](table *Table[K, V], name string, fields ...string) *Index[K, V] {
	return &Index[K, V]{table.addIndex(name, "index", fields), table}
}

// NewUniqueIndex is NewIndex for a unique index.
func NewUniqueIndex[K, V any](table *Table[K, V], name string,
	fields ...string) *UniqueIndex[K, V] {
	return &UniqueIndex[K, V]{Index[K, V]{table.addIndex(name, "unique index", fields), table}}
}

func (t *Table[K, V]) addIndex(name, kind string, fields []string) *untypedIndex {
	x := &untypedIndex{source: t.untypedTable, name: name, position: len(t.owner.indexes),
		declaration: fmt.Sprintf("%s: %s %s(%s)", name, kind, t.name, strings.Join(fields, ", "))}
	for _, field := range fields {
		if !indexFieldName.MatchString(field) {
			panic(fmt.Sprintf("raftcs: the field %q of index '%s' is not a name: pass each field as "+
				"an argument of its own", field, name))
		}
		if part := values.FindRowPart(typeOf[V](), field); part != nil {
			x.parts, x.mayBeShared = append(x.parts, part), x.mayBeShared || part.MayBeShared
		}
	}
	t.owner.indexes = append(t.owner.indexes, x)
	return x
}

// Scan is Table.Scan in the order of the index. A bound is a value of the first field, or a []any
// of the leading fields. A nil pointer or []any{nil} is an absent value.
func (x *Index[K, V]) Scan(tx *Tx, fields Range) *Rows[K, V] {
	x.source.checkOwner(tx)
	scan := &indexScan{index: x.untypedIndex, cursor: cursor{tx: tx, table: x.source.number,
		reverse: fields.Reverse, batchRows: batchRowsFirst}}
	for i, bound := range []any{fields.Start, fields.Stop, fields.Prefix} {
		if leading, isList := bound.([]any); isList {
			scan.bounds[i] = x.encode(tx, leading)
		} else if bound != nil {
			scan.bounds[i] = x.encode(tx, []any{bound})
		}
	}
	return &Rows[K, V]{table: x.table, cursor: cursor{tx: tx}, indexed: scan}
}

// Get takes all fields of the index. The row is as from Table.Get, so nil if there is none.
func (x *UniqueIndex[K, V]) Get(tx *Tx, fields ...any) (key K, row *V) {
	x.source.checkOwner(tx)
	value := x.encode(tx, fields)
	tx.beforeIndexRead(x.untypedIndex, nil)
	if found := tx.fetchUnique(x.number(), value); found.data != nil {
		_, row = x.table.readIndexed(tx, found, &key, nil)
	}
	return key, row
}

func (x *untypedIndex) number() int { return len(x.source.owner.tables) + x.position }

func (x *untypedIndex) encode(tx *Tx, fields []any) []byte {
	encoded, err := values.EncodeIndexValue(fields)
	if err != nil {
		tx.abort(fmt.Errorf("a value of index '%s': %w", x.name, err))
	}
	return encoded
}

func (t *Table[K, V]) readIndexed(tx *Tx, found response, key *K, by *indexScan) ([]byte, *V) {
	in := msgpack.NewReader(found.data)
	encodedKey := readValue(&in, t.keys, reflect.ValueOf(key).Elem())
	row := t.read(tx, encodedKey, &in, found.number != originUnknown, by)
	if by != nil && tx.rerun == nil {
		by.after, by.batch.values = encodedKey, in
	}
	return encodedKey, row
}

// indexScan records each row as a step of the command, unlike a table's scan. A rerun may need
// other batches, and the library cannot continue a scan of an index from an earlier place.
type indexScan struct {
	cursor
	index *untypedIndex
	scan  uint64 // the library's number
}

func (r *Rows[K, V]) nextIndexed() bool {
	s, tx := r.indexed, r.tx
	tx.beforeIndexRead(s.index, s)
	asked := request{operation: opFetch, table: s.index.number()}
	if tx.steps != nil {
		asked.key = fetchKey(s.bounds, s.reverse, r.after)
	}
	found := tx.perform(asked, nil, func() response { return s.rowsAfter(r.after) })
	if len(found.data) == 0 {
		return false
	}
	r.after, r.Row = r.table.readIndexed(tx, found, &r.Key, s)
	return true
}

// rowsAfter returns the rest of a batch. Only a rerun has rows to skip.
func (s *indexScan) rowsAfter(key []byte) response {
	for {
		if rowsMax := s.rowsToFetch(); rowsMax > 0 {
			s.batch = batchOf(s.tx.fetchRange(s.index.number(), &s.cursor, rowsMax, &s.scan))
		}
		in := &s.batch.values
		rest := in.Rest()
		if len(rest) == 0 || bytes.Equal(s.after, key) {
			return response{data: rest, number: s.batch.firstOrigin}
		}
		in.Parsed()
		s.after = rest[:len(rest)-len(in.Rest())]
		in.Parsed()
	}
}
