// aliases.go: finds unstored references to memory that a restore replaces.
//
// Filling that memory in place would be no cure: a snapshot does not say whether a command has
// changed the value that New made, or has put another one in its place.

package values

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"sort"
	"strings"
	"unsafe"
)

type visit struct {
	span
	reflect.Type
}

type aliasSearch struct {
	state    span // a restore keeps this memory
	replaced []span
	seen     map[visit]bool
	warnings map[string]bool
}

// AliasWarnings takes pointers to two new states. What they have in common belongs to a package,
// and is not searched, because other goroutines may be changing it.
func AliasWarnings(state, twin reflect.Value) (warnings []string) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { // an exotic value, such as memory of C, must not halt the service
		if cause := recover(); cause != nil {
			warnings = []string{fmt.Sprintf("cannot check the omitted fields: %v. Make sure that "+
				"they refer to no map, slice or pointer in the state", cause)}
		}
	}()
	s := aliasSearch{state: spanOf(state), seen: map[visit]bool{}, warnings: map[string]bool{}}
	state, twin = state.Elem(), twin.Elem()
	for _, field := range Fields(state.Type()) {
		s.addStored(field.Name, state.FieldByIndex(field.Index))
	}
	for i := 0; i < state.NumField() && len(s.replaced) > 0; i++ {
		if field := state.Type().Field(i); isOmitted(field) {
			s.seen = map[visit]bool{}
			s.search(field.Name, state.Field(i), twin.Field(i))
		}
	}
	for warning := range s.warnings {
		warnings = append(warnings, warning)
	}
	sort.Strings(warnings)
	return warnings
}

func isOmitted(field reflect.StructField) bool { return field.Tag.Get("raftcs") == "-" }

// spanOf returns the memory that a value refers to, which is empty for most kinds.
func spanOf(v reflect.Value) span {
	size := uintptr(1)
	switch v.Kind() {
	case reflect.Map, reflect.UnsafePointer:
	case reflect.Pointer:
		size = v.Type().Elem().Size()
	case reflect.Slice:
		size = v.Type().Elem().Size() * uintptr(v.Cap())
	default:
		return span{}
	}
	if v.IsNil() || size == 0 {
		return span{}
	}
	return span{start: v.Pointer(), end: v.Pointer() + size}
}

func (a span) overlaps(b span) bool { return a.start < b.end && b.start < a.end }

func (s *aliasSearch) isFirstVisit(v reflect.Value) bool {
	key := visit{spanOf(v), v.Type()}
	wasSeen := s.seen[key]
	s.seen[key] = true
	return !wasSeen
}

func (s *aliasSearch) warn(format string, names ...any) {
	s.warnings[fmt.Sprintf(format, names...)] = true
}

func (s *aliasSearch) addStored(name string, v reflect.Value) {
	if own := spanOf(v); own.end != 0 {
		if !s.isFirstVisit(v) {
			return
		}
		s.replaced = append(s.replaced, span{own.start, own.end, name})
	}
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		s.addStored(name, v.Elem())
	case kind == reflect.Map:
		for each := v.MapRange(); each.Next(); {
			s.addStored(name, each.Value())
		}
	case kind == reflect.Slice && !isBytes(v.Type()):
		for i := 0; i < v.Len(); i++ {
			s.addStored(name, v.Index(i))
		}
	case kind == reflect.Struct && !isLibraryType(v.Type()):
		for i := 0; i < v.NumField(); i++ {
			if field := v.Type().Field(i); !isOmitted(field) {
				s.addStored(name, v.Field(i))
			} else if !v.Field(i).IsZero() {
				s.warn("New sets the omitted field %s inside the field '%s', and a restore from a "+
					"snapshot clears it. Store it, or compute it where it is used", field.Name, name)
			}
		}
	}
}

// unlocked returns an addressable value that reflect does not treat as unexported.
func unlocked(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

// wordOf reads a value that consists of one pointer. That of a function is equal in two states
// only if the function has captured nothing that New made.
func wordOf(v reflect.Value) unsafe.Pointer { return *(*unsafe.Pointer)(v.Addr().UnsafePointer()) }

// atomicTarget types the content of an atomic.Pointer[T], whose first field is a [0]*T.
func atomicTarget(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type().Field(0).Type.Elem().Elem(), wordOf(v))
}

func (s *aliasSearch) search(name string, v, twin reflect.Value) {
	if !v.IsValid() {
		return
	}
	if !twin.IsValid() || twin.Type() != v.Type() {
		twin = reflect.Zero(v.Type())
	}
	v, twin = unlocked(v), unlocked(twin)
	if own := spanOf(v); own.end != 0 {
		if own == spanOf(twin) || own.overlaps(s.state) || !s.isFirstVisit(v) {
			return
		}
		for _, stored := range s.replaced {
			if own.overlaps(stored) {
				s.warn("the omitted field %s refers to memory of the field '%s', which a restore "+
					"from a snapshot replaces, so it is stale on a restored replica. Use the "+
					"stored field itself, or keep a copy", name, stored.field)
				return
			}
		}
	}
	s.searchParts(name, v, twin)
}

func (s *aliasSearch) searchParts(name string, v, twin reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		s.search(name, v.Elem(), twin.Elem())
	case reflect.Struct:
		if v.Type().PkgPath() == "sync/atomic" && strings.HasPrefix(v.Type().Name(), "Pointer[") {
			s.search(name, atomicTarget(v), atomicTarget(twin))
			return
		}
		for i := 0; i < v.NumField(); i++ {
			s.search(name, v.Field(i), twin.Field(i))
		}
	case reflect.Map:
		for each := v.MapRange(); each.Next(); {
			other := twin.MapIndex(each.Key())
			if !other.IsValid() {
				s.search(name, each.Key(), other)
			}
			s.search(name, each.Value(), other)
		}
	case reflect.Slice, reflect.Array:
		_, hasScalars := scalars[v.Type().Elem().Kind()]
		for i := 0; !hasScalars && i < v.Len() && i < twin.Len(); i++ {
			s.search(name, v.Index(i), twin.Index(i))
		}
	case reflect.Func, reflect.UnsafePointer: // reflect cannot look inside
		if !v.IsNil() && wordOf(v) != wordOf(twin) {
			s.warn("the omitted field %s holds a closure or an untyped pointer. If that refers to "+
				"a map, slice or pointer in the state, it is stale after a restore from a "+
				"snapshot. Use a function that takes the state as an argument", name)
		}
	}
}
