// state.go: the fields of an automatic snapshot, and the defaults that are stored with them.

package values

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math"
	"reflect"
	"sort"

	"raftcs/internal/msgpack"
)

// recordMark is the first key of a struct in a stored default.
const recordMark = "$record"

// Initial has the encoded fields of a new state.
type Initial map[string][]byte

// InitialOf must run before any command, because New may hand out a map that commands change.
func InitialOf(state reflect.Value) Initial {
	initial := Initial{}
	for _, field := range Fields(state.Type()) {
		initial[field.Name] = alone(state.FieldByIndex(field.Index), false)
	}
	return initial
}

// alone returns nil if a snapshot cannot hold the value.
func alone(v reflect.Value, isWhole bool) []byte {
	e := encoder{memory: newMemory(), isWhole: isWhole}
	if e.value(v); e.err != nil {
		return nil
	}
	return e.out
}

func sortedFields(t reflect.Type) []Field {
	fields := append([]Field(nil), Fields(t)...)
	sort.Slice(fields, func(i, j int) bool { return fields[i].Name < fields[j].Name })
	return fields
}

// LayoutHash changes with the names of the fields, as the digest of an equal state does.
func LayoutHash(t reflect.Type) uint64 {
	var names []byte
	for _, field := range sortedFields(t) {
		names = append(append(names, field.Name...), ' ')
	}
	return uint64(crc32.ChecksumIEEE(names))
}

// AppendState writes the fields that differ from initial, and the others as stored defaults.
// Without initial it writes all fields, for a digest that does not depend on defaults.
func AppendState(out []byte, state reflect.Value, initial Initial) ([]byte, error) {
	body, defaults := encoder{memory: newMemory()}, map[string][]byte{}
	var written []string
	if state.CanAddr() {
		body.memory.add(state.Addr())
	}
	for _, field := range sortedFields(state.Type()) {
		value, start, firstSpan := state.FieldByIndex(field.Index), len(body.out), len(body.memory.spans)
		body.text(field.Name)
		valueStart := len(body.out)
		if body.value(value); body.err != nil {
			return nil, fieldError(field.Name, body.err)
		}
		if bytes.Equal(body.out[valueStart:], initial[field.Name]) {
			body.out, defaults[field.Name] = body.out[:start], alone(value, true)
		} else {
			written = append(written, field.Name)
			body.memory.assign(firstSpan, field.Name)
		}
	}
	if initial != nil {
		if err := body.memory.overlap(); err != nil {
			return nil, err
		}
	}
	head := encoder{out: out}
	if len(defaults) == 0 {
		head.pairs(len(written))
		return append(head.out, body.out...), nil
	}
	if len(written) == 0 {
		written = []string{Fields(state.Type())[0].Name}
		body.text(written[0])
		body.out = append(body.out, initial[written[0]]...)
	}
	// The defaults go under a repeated key, the only place that release 0.4 skips.
	table, err := Encode(defaults)
	head.pairs(1 + len(written))
	head.text(written[0])
	return append(msgpack.Append(head.out, table), body.out...), err
}

func fieldError(name string, err error) error {
	return fmt.Errorf("cannot snapshot the field '%s': %w", name, err)
}

// DecodeState gives a new state the fields that AppendState wrote.
func DecodeState(parsed any, out reflect.Value) error {
	pairs, ok := parsed.(Pairs)
	if !ok {
		return mismatch(out)
	}
	var defaults map[string][]byte
	if len(pairs) > 2 && reflect.DeepEqual(pairs[0], pairs[2]) {
		data, _ := pairs[1].([]byte)
		table, _ := Parse(data, StateDepthMax)
		if err := Decode(table, reflect.ValueOf(&defaults).Elem()); err != nil {
			return fmt.Errorf("the stored defaults are corrupt: %w", err)
		}
		if name, _ := pairs[0].([]byte); defaults[string(name)] != nil {
			pairs = pairs[4:]
		}
	}
	for _, field := range Fields(out.Type()) {
		if data, found := defaults[field.Name]; found {
			stored, err := Parse(data, StateDepthMax)
			if err != nil {
				return err
			}
			own, err := Parse(alone(out.FieldByIndex(field.Index), true), StateDepthMax)
			if err != nil || !agrees(stored, own) {
				pairs = append(pairs, []byte(field.Name), stored)
			}
		}
	}
	return decoder{isState: true}.record(pairs, out)
}

func byName(pairs Pairs) map[string]any {
	named := map[string]any{}
	for i := 0; i < len(pairs); i += 2 {
		name, _ := pairs[i].([]byte)
		named[string(name)] = pairs[i+1]
	}
	return named
}

// agrees reports whether two parsed defaults are equal, apart from fields that one build lacks.
func agrees(stored, own any) bool {
	switch a := stored.(type) {
	case Pairs:
		b, isMap := own.(Pairs)
		if len(a) == 0 || !reflect.DeepEqual(a[0], []byte(recordMark)) {
			return isMap && agrees([]any(a), []any(b))
		}
		fields := byName(b)
		for name, item := range byName(a) {
			if other, found := fields[name]; found && !agrees(item, other) {
				return false
			}
		}
		_, isRecord := fields[recordMark]
		return isRecord
	case []any:
		b, isList := own.([]any)
		for i := 0; i < len(a) && i < len(b); i++ {
			isList = isList && agrees(a[i], b[i])
		}
		return isList && len(a) == len(b)
	case float64:
		b, isFloat := own.(float64)
		return isFloat && math.Float64bits(a) == math.Float64bits(b)
	}
	return reflect.DeepEqual(stored, own)
}
