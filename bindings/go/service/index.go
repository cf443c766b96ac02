// index.go: declares indexes, and reads rows through them.

package service

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"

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
	scan := cursor{tx: tx, table: x.source.number, index: x.untypedIndex,
		reverse: fields.Reverse, batchRows: batchRowsFirst}
	for i, bound := range []any{fields.Start, fields.Stop, fields.Prefix} {
		if leading, isList := bound.([]any); isList {
			scan.bounds[i] = x.encode(tx, leading)
		} else if bound != nil {
			scan.bounds[i] = x.encode(tx, []any{bound})
		}
	}
	return &Rows[K, V]{table: x.table, cursor: scan}
}

// Get takes all fields of the index. The row is as from Table.Get, so nil if there is none.
func (x *UniqueIndex[K, V]) Get(tx *Tx, fields ...any) (key K, row *V) {
	x.source.checkOwner(tx)
	value := x.encode(tx, fields)
	tx.beforeIndexRead(x.untypedIndex, nil)
	if in := tx.fetchUnique(x.number(), value).values; len(in.Rest()) > 0 {
		encodedKey := readValue(&in, x.source.keys, reflect.ValueOf(&key).Elem())
		row = x.table.read(tx, encodedKey, &in, nil)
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
