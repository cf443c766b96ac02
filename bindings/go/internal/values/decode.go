// decode.go: checks parsed MessagePack against a Go type and converts it.

// Package values converts between Go values and the MessagePack of typed services.
package values

import (
	"fmt"
	"math"
	"reflect"
	"unicode/utf8"

	"raftcs/internal/msgpack"
)

// Limits on nested arrays and maps.
const (
	CallDepthMax  = 32
	StateDepthMax = msgpack.DepthMax
)

// Pairs is a parsed map.
type Pairs = msgpack.Pairs

// Parse reads exactly one value, in the form that Decode takes.
func Parse(data []byte, depthMax int) (any, error) { return msgpack.Parse(data, depthMax) }

// Decode stores a parsed value of a call, a reply or a push in out.
func Decode(parsed any, out reflect.Value) error { return decoder{}.value(parsed, out) }

type decoder struct{ isState, hasFormats, isByPosition bool }

func mismatch(out reflect.Value) error { return fmt.Errorf("not a valid %v", out.Type()) }

func inField(name string, err error) error { return fmt.Errorf("%s: %w", name, err) }

func (d decoder) value(parsed any, out reflect.Value) error {
	if d.hasFormats {
		return d.formatted(formatOf(out.Type()), parsed, out)
	}
	return d.basic(parsed, out)
}

func (d decoder) basic(parsed any, out reflect.Value) error {
	out.Set(reflect.Zero(out.Type()))
	items, isList := parsed.([]any)
	pairs, isMap := parsed.(Pairs)
	switch kind := out.Kind(); {
	case parsed == nil && kind == reflect.Pointer:
	case parsed == nil && d.isState && (kind == reflect.Map || kind == reflect.Slice):
	case kind == reflect.Pointer:
		out.Set(reflect.New(out.Type().Elem()))
		return d.value(parsed, out.Elem())
	case d.isState && isLibraryType(out.Type()):
		return d.libraryValue(parsed, out)
	case isList && kind == reflect.Slice && !isBytes(out.Type()):
		return d.list(items, out)
	case isList && kind == reflect.Struct && d.isByPosition:
		return d.tuple(parsed, out)
	case isMap && kind == reflect.Map:
		return d.entries(pairs, out)
	case isMap && kind == reflect.Struct:
		return d.record(pairs, out)
	case !d.scalar(parsed, out):
		return mismatch(out)
	}
	return nil
}

func (d decoder) scalar(parsed any, out reflect.Value) bool {
	in := reflect.ValueOf(parsed)
	data, isData := parsed.([]byte)
	switch {
	case in.Kind() == reflect.Bool && out.Kind() == reflect.Bool:
	case isData && out.Kind() == reflect.String && (d.isState || utf8.Valid(data)):
	case isData && isBytes(out.Type()):
		out.SetBytes(append([]byte{}, data...))
		return true
	case out.CanFloat() && (in.CanInt() || in.CanUint()):
		// A deterministic service rounds, as it did when its log was written.
		if d.hasFormats && !fitsFloat(in, out.Type()) {
			return false
		}
	case out.CanFloat() && in.CanFloat() && (d.isState || isFinite(in.Float())):
	case in.CanFloat() && in.Float() == math.Trunc(in.Float()) && math.Abs(in.Float()) <= 1<<53:
		if in.Float() >= 0 {
			return d.scalar(uint64(in.Float()), out)
		}
		return d.scalar(int64(in.Float()), out)
	case in.CanInt() && out.CanInt() && !out.OverflowInt(in.Int()):
	case in.CanUint() && out.CanUint() && !out.OverflowUint(in.Uint()):
	case in.CanUint() && out.CanInt() && in.Uint() < 1<<(out.Type().Bits()-1):
	default:
		return false
	}
	out.Set(in.Convert(out.Type()))
	return true
}

func fitsFloat(integer reflect.Value, float reflect.Type) bool {
	return fmt.Sprintf("%.0f", integer.Convert(float).Float()) == fmt.Sprint(integer)
}

func (d decoder) list(items []any, out reflect.Value) error {
	out.Set(reflect.MakeSlice(out.Type(), len(items), len(items)))
	for i, item := range items {
		if err := d.value(item, out.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func (d decoder) entries(pairs Pairs, out reflect.Value) error {
	out.Set(reflect.MakeMap(out.Type()))
	key, item := reflect.New(out.Type().Key()).Elem(), reflect.New(out.Type().Elem()).Elem()
	for i := 0; i < len(pairs); i += 2 {
		if err := d.value(pairs[i], key); err != nil {
			return err
		}
		if err := d.value(pairs[i+1], item); err != nil {
			return err
		}
		out.SetMapIndex(key, item)
	}
	return nil
}

func (d decoder) record(pairs Pairs, out reflect.Value) error {
	given := byName(pairs)
	for _, field := range Fields(out.Type()) {
		if item, found := given[field.Name]; found || !d.isState {
			if err := d.value(item, out.FieldByIndex(field.Index)); err != nil {
				return inField(field.Name, err)
			}
		}
		delete(given, field.Name)
	}
	if _, isDefault := given[recordMark]; d.hasFormats || isDefault && d.isState {
		return nil // a later build may have added fields to a result or a stored default
	}
	for name := range given {
		return fmt.Errorf("this build has no field '%s' in %v", name, out.Type())
	}
	return nil
}
