// indexed.go: the parts of a row that an index covers, and the values that select its rows.

package values

import (
	"reflect"
	"strconv"
	"strings"

	"raftcs/internal/msgpack"
)

// EncodeIndexValue writes the leading fields of an index. A nil is an absent field.
func EncodeIndexValue(fields []any) ([]byte, error) {
	out := msgpack.AppendShortest(nil, msgpack.Array, len(fields))
	for _, field := range fields {
		if field == nil {
			out = append(out, msgpack.Nil)
			continue
		}
		encoded, err := EncodeKey(field)
		if err != nil {
			return nil, err
		}
		out = append(out, encoded...)
	}
	return out, nil
}

// RowPart is a field of a row, at any depth.
type RowPart struct {
	// MayBeShared means that the part may change through a copy of the row.
	MayBeShared bool
	path        []int
	codec       *Codec
}

// FindRowPart takes the name of an index's field. It returns nil if that is not in the row: it is
// then in the key, or the library rejects it.
func FindRowPart(t reflect.Type, name string) *RowPart {
	part, names := &RowPart{}, strings.Split(name, ".")
	if names[0] == "$row" {
		names = names[1:]
	}
	for _, name := range names {
		if t.Kind() == reflect.Pointer {
			t, part.MayBeShared = t.Elem(), true
		}
		field, found := fieldNamed(t, name)
		if !found {
			return nil
		}
		t, part.path = field.Type, append(part.path, field.Index[0])
	}
	part.codec = NewCodec(t)
	if format := formatOf(t); scalars[t.Kind()] == "" && (format == "" || format == "tuple") {
		part.MayBeShared = true
	}
	return part
}

func fieldNamed(t reflect.Type, name string) (Field, bool) {
	if format := formatOf(t); t.Kind() != reflect.Struct || format != "" && format != "tuple" {
		return Field{}, false
	}
	for i, field := range Fields(t) {
		for _, each := range append(field.names(), strconv.Itoa(i)) {
			if each == name {
				return field, true
			}
		}
	}
	return Field{}, false
}

// Append encodes the part for a comparison, so it need not be valid.
func (p *RowPart) Append(out []byte, v reflect.Value) []byte {
	for _, index := range p.path {
		if v = reflect.Indirect(v); !v.IsValid() {
			return append(out, msgpack.Nil)
		}
		v = v.Field(index)
	}
	out, _ = p.codec.AppendResult(out, v)
	return out
}

// AddTo adds the part of an addressable row to an image, with the pointers that lead to it.
func (p *RowPart) AddTo(image Image, v reflect.Value) Image {
	for _, index := range p.path {
		if v.Kind() == reflect.Pointer {
			if image = image.withShallow(v); v.IsNil() {
				return image
			}
			v = v.Elem()
		}
		v = v.Field(index)
	}
	return image.with(v)
}
