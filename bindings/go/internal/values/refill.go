// refill.go: a restore keeps the maps that New has made, because an omitted field may refer to them.

package values

import "reflect"

// references counts how often each map and pointer occurs.
type references map[uintptr]int

func (r references) count(v reflect.Value) {
	if v.Kind() == reflect.Map || v.Kind() == reflect.Pointer {
		if r[v.Pointer()]++; r[v.Pointer()] > 2 { // the second visit marks the content as shared
			return
		}
	}
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		r.count(v.Elem())
	case kind == reflect.Map:
		for each := v.MapRange(); each.Next(); {
			r.count(each.Value())
		}
	case kind == reflect.Slice:
		for i := 0; i < v.Len(); i++ {
			r.count(v.Index(i))
		}
	case kind == reflect.Struct && !isLibraryType(v.Type()):
		for _, field := range Fields(v.Type()) {
			r.count(v.FieldByIndex(field.Index))
		}
	}
}

// RestoreState is DecodeState for a new state. A second one from create reveals the maps of
// package variables, which a restore must not change.
func RestoreState[S any](parsed any, state *S, create func() *S) error {
	out := reflect.ValueOf(state).Elem()
	if len(Fields(out.Type())) == out.NumField() {
		return DecodeState(parsed, out)
	}
	initial, seen := reflect.ValueOf(*state), references{}
	seen.count(initial)
	seen.count(reflect.ValueOf(create()))
	if err := DecodeState(parsed, out); err != nil {
		return err
	}
	for _, field := range Fields(out.Type()) {
		own := initial.FieldByIndex(field.Index)
		if own.Kind() == reflect.Map && seen[own.Pointer()] == 1 {
			refill(own, out.FieldByIndex(field.Index))
		}
	}
	return nil
}

func refill(own, field reflect.Value) {
	if own.IsNil() || field.IsNil() || own.Pointer() == field.Pointer() {
		return
	}
	for _, key := range own.MapKeys() {
		own.SetMapIndex(key, reflect.Value{})
	}
	for each := field.MapRange(); each.Next(); {
		own.SetMapIndex(each.Key(), each.Value())
	}
	field.Set(own)
}
