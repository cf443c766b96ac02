// encode.go: Go values as MessagePack, in the one form that all replicas agree on.

package values

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sort"
	"unicode/utf8"

	"raftcs/internal/msgpack"
)

// Encode writes a value of a call, a reply or a push.
func Encode(value any) ([]byte, error) {
	e := encoder{}
	e.value(reflect.ValueOf(value))
	return e.out, e.err
}

type encoder struct {
	out     []byte
	err     error
	depth   int
	memory  *memory // only for state: the memory written so far
	isWhole bool    // a stored default: its structs have all their fields

	hasFormats   bool // for a table service: see formats.go
	isByPosition bool // structs are arrays

	checkJSON func(reflect.Value, *[]string) error // nil for a value that no table will store
	dropped   *[]string                            // for checkJSON
}

var errNotUTF8 = errors.New("a string is not UTF-8: use []byte")

func (e *encoder) array(count int)  { e.out = msgpack.AppendShortest(e.out, msgpack.Array, count) }
func (e *encoder) pairs(count int)  { e.out = msgpack.AppendShortest(e.out, msgpack.Map, count) }
func (e *encoder) text(text string) { e.out = msgpack.AppendShortestText(e.out, text) }

func isFinite(number float64) bool { return !math.IsNaN(number) && !math.IsInf(number, 0) }

func (e *encoder) value(v reflect.Value) {
	isCall := e.memory == nil
	switch kind := v.Kind(); {
	case e.err != nil:
	case kind == reflect.Invalid:
		e.out = append(e.out, msgpack.Nil)
	case e.hasFormats && e.formatted(formatOf(v.Type()), v):
	case kind == reflect.Interface:
		e.value(v.Elem())
	case kind == reflect.Bool:
		e.out = msgpack.Append(e.out, v.Bool())
	case v.CanInt():
		e.out = msgpack.Append(e.out, v.Int())
	case v.CanUint():
		e.out = msgpack.Append(e.out, v.Uint())
	case isCall && v.CanFloat() && !isFinite(v.Float()):
		e.err = fmt.Errorf("the float %v is not finite", v)
	case v.CanFloat():
		e.out = msgpack.Append(e.out, v.Float())
	case isCall && kind == reflect.String && !utf8.ValidString(v.String()):
		e.err = errNotUTF8
	case kind == reflect.String:
		e.text(v.String())
	case e.depth >= StateDepthMax-2: // a snapshot's header adds two levels
		e.err = fmt.Errorf("a %v is nested too deeply", v.Type())
	case !isCall && isLibraryType(v.Type()):
		e.value(libraryParts(v))
	case !isCall && kind != reflect.Struct && v.IsNil(): // code can tell nil from empty
		e.out = append(e.out, msgpack.Nil)
	case !isCall && e.memory.isRepeated(v):
		e.err = fmt.Errorf("a %v occurs twice in the state, and a restore would make two copies: "+
			"store a key or a copy", v.Type())
	default:
		e.depth++
		e.container(v)
		e.depth--
	}
}

func (e *encoder) container(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		start := len(e.out)
		e.value(v.Elem())
		if e.memory != nil && e.err == nil && e.out[start] == msgpack.Nil {
			e.err = fmt.Errorf("a %v points to nil, which a restore cannot preserve", v.Type())
		}
	case isBytes(v.Type()):
		e.out = msgpack.Append(e.out, v.Bytes())
	case kind == reflect.Slice:
		e.array(v.Len())
		for i := 0; i < v.Len(); i++ {
			e.value(v.Index(i))
		}
	case kind == reflect.Map && e.hasFormats:
		e.pairs(v.Len())
		e.sorted(v, true)
	case kind == reflect.Map && isKey(v.Type().Key()):
		keys := v.MapKeys()
		sort.Slice(keys, func(i, j int) bool { return isLess(keys[i], keys[j]) })
		e.pairs(len(keys))
		for _, key := range keys {
			e.value(key)
			e.value(v.MapIndex(key))
		}
	case kind == reflect.Struct && e.memory != nil:
		e.stateFields(v)
	case kind == reflect.Struct && e.isByPosition:
		e.tuple(v)
	case kind == reflect.Struct:
		fields := Fields(v.Type())
		e.pairs(len(fields))
		for _, field := range fields {
			e.text(field.Name)
			e.value(v.FieldByIndex(field.Index))
		}
	default:
		e.err = fmt.Errorf("the type %v is not supported", v.Type())
	}
}

// sorted writes the keys of a map in the order of their encodings, so equal maps give equal bytes.
func (e *encoder) sorted(v reflect.Value, hasValues bool) {
	entries := make([][]byte, 0, v.Len())
	for each := v.MapRange(); e.err == nil && each.Next(); {
		entry := encoder{hasFormats: true, isByPosition: e.isByPosition, depth: e.depth,
			checkJSON: e.checkJSON, dropped: e.dropped}
		if entry.key(each.Key()); hasValues {
			entry.value(each.Value())
		}
		entries, e.err = append(entries, entry.out), entry.err
	}
	sort.Slice(entries, func(i, j int) bool { return bytes.Compare(entries[i], entries[j]) < 0 })
	e.out = append(e.out, bytes.Join(entries, nil)...)
}

func isLess(a, b reflect.Value) bool {
	switch {
	case a.CanInt():
		return a.Int() < b.Int()
	case a.CanUint():
		return a.Uint() < b.Uint()
	}
	return a.String() < b.String()
}

// stateFields omits zero values, so a build that adds a field writes the same bytes until that
// field is used.
func (e *encoder) stateFields(v reflect.Value) {
	body, count := encoder{memory: e.memory, depth: e.depth, isWhole: e.isWhole}, 0
	if e.isWhole {
		body.text(recordMark)
		body.out, count = append(body.out, msgpack.Nil), 1
	}
	for _, field := range sortedFields(v.Type()) {
		start := len(body.out)
		body.text(field.Name)
		valueStart := len(body.out)
		if body.value(v.FieldByIndex(field.Index)); body.err != nil {
			e.err = fmt.Errorf("%s: %w", field.Name, body.err)
			return
		}
		if !e.isWhole && bytes.Equal(body.out[valueStart:], alone(reflect.Zero(field.Type), false)) {
			body.out = body.out[:start]
		} else {
			count++
		}
	}
	e.pairs(count)
	e.out = append(e.out, body.out...)
}
