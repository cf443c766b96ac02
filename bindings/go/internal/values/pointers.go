// pointers.go: finds the pointers in a row, and makes one of them point to a copy of its target.

package values

import (
	"reflect"
	"sync"
	"unsafe"
)

// Path leads from a row to a pointer or a byte slice. The latter can point into an array.
type Path []step

type step struct {
	from  reflect.Type
	index int           // of a field or an item
	key   reflect.Value // in a map
}

var mayPointCache sync.Map

// MayPoint takes a type that Declare accepts, and reports whether FindPointers can find any in it.
func MayPoint(t reflect.Type) bool {
	if cached, ok := mayPointCache.Load(t); ok {
		return cached.(bool)
	}
	may := false
	switch kind := t.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Interface || isBytes(t):
		may = true
	case kind == reflect.Slice || kind == reflect.Map:
		may = MayPoint(t.Elem())
	case kind == reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			may = may || isStored(t.Field(i), false) && MayPoint(t.Field(i).Type)
		}
	}
	mayPointCache.Store(t, may)
	return may
}

func isStored(field reflect.StructField, isJSON bool) bool {
	if !isJSON {
		return field.IsExported() && !isOmitted(field)
	}
	isEmbedded := field.Anonymous && field.Type.Kind() == reflect.Struct
	return (field.IsExported() || isEmbedded) && field.Tag.Get("json") != "-"
}

// FindPointers requires a row that can be encoded, which therefore has no cycle. A path is valid
// only during its visit.
func FindPointers(row reflect.Value, visit func(address uintptr, path Path)) {
	findPointers(row, make(Path, 0, 4), false, visit)
}

func findPointers(v reflect.Value, path Path, isJSON bool, visit func(uintptr, Path)) {
	if !v.IsValid() || !isJSON && !MayPoint(v.Type()) {
		return
	}
	t, kind := v.Type(), v.Kind()
	if address := addressIn(v); address != 0 {
		visit(address, path)
	}
	switch {
	case kind == reflect.Interface:
		findPointers(v.Elem(), append(path, step{from: t}), true, visit)
	case isBytes(t) || isJSON && marshalsItself(v):
	case kind == reflect.Pointer:
		findPointers(v.Elem(), append(path, step{from: t}), isJSON, visit)
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len(); i++ {
			findPointers(v.Index(i), append(path, step{from: t, index: i}), isJSON, visit)
		}
	case kind == reflect.Map:
		for each := v.MapRange(); each.Next(); {
			findPointers(each.Value(), append(path, step{from: t, key: each.Key()}), isJSON, visit)
		}
	case kind == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if isStored(t.Field(i), isJSON) {
				findPointers(v.Field(i), append(path, step{from: t, index: i}), isJSON, visit)
			}
		}
	}
}

func addressIn(v reflect.Value) uintptr {
	if v.Kind() == reflect.Pointer || v.IsValid() && isBytes(v.Type()) {
		return v.Pointer()
	}
	return 0
}

// follow returns an invalid value if the step no longer exists.
func (s step) follow(v reflect.Value) reflect.Value {
	switch kind := v.Kind(); {
	case !v.IsValid() || v.Type() != s.from:
	case kind == reflect.Pointer || kind == reflect.Interface:
		return v.Elem()
	case kind == reflect.Struct:
		return v.Field(s.index)
	case kind == reflect.Map:
		return v.MapIndex(s.key)
	case s.index < v.Len():
		return v.Index(s.index)
	}
	return reflect.Value{}
}

// Address returns where the pointer points now, or 0 if the row no longer has it.
func (p Path) Address(row reflect.Value) uintptr {
	for _, each := range p {
		row = each.follow(row)
	}
	return addressIn(row)
}

// Copies has the memory that Unshare has allocated for one row, so that it copies nothing twice.
type Copies map[unsafe.Pointer]bool

// Unshare takes a path that has an Address. It also copies the maps, slices and pointers along that
// path, because the method's variables and other rows may share them. A row that the method has
// read keeps those, or a later change through them would be lost.
func (c Copies) Unshare(v reflect.Value, path Path, isHeld bool) {
	kind := v.Kind()
	isReference := kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map
	if isReference && (len(path) == 0 || !isHeld) && !c[v.UnsafePointer()] {
		v.Set(shallowCopy(v))
		c[v.UnsafePointer()] = true
	}
	if len(path) == 0 {
		return
	}
	part := path[0].follow(v)
	if !part.CanAddr() {
		part = unlocked(part)
	}
	c.Unshare(part, path[1:], isHeld)
	if kind == reflect.Map {
		v.SetMapIndex(path[0].key, part)
	} else if kind == reflect.Interface {
		v.Set(part)
	}
}

func shallowCopy(v reflect.Value) (copied reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		copied = reflect.New(v.Type().Elem())
		copied.Elem().Set(v.Elem())
	case reflect.Slice:
		copied = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(copied, v)
	default:
		copied = reflect.MakeMapWithSize(v.Type(), v.Len())
		for each := v.MapRange(); each.Next(); {
			copied.SetMapIndex(each.Key(), each.Value())
		}
	}
	return copied
}
