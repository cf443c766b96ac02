// image.go: tells quickly that an indexed value has not changed.

package values

import (
	"reflect"
	"time"
	"unsafe"
)

// Image is a copy of the memory that some values occupy. An equal value may have another image.
type Image []region

type region struct {
	start  *byte
	copied string
}

// IsCurrent reports whether the memory still equals the image.
func (m Image) IsCurrent() bool {
	for _, each := range m {
		if string(unsafe.Slice(each.start, len(each.copied))) != each.copied {
			return false
		}
	}
	return true
}

func (m Image) withBytes(start unsafe.Pointer, size uintptr) Image {
	return append(m, region{(*byte)(start), string(unsafe.Slice((*byte)(start), size))})
}

func (m Image) withShallow(v reflect.Value) Image {
	return m.withBytes(v.Addr().UnsafePointer(), v.Type().Size())
}

// with adds an addressable value of a type that an index can cover.
func (m Image) with(v reflect.Value) Image {
	return m.withShallow(v).withTargets(v)
}

func (m Image) withTargets(v reflect.Value) Image {
	switch kind := v.Kind(); {
	case kind == reflect.String: // This keeps the text alive, so that no other gets its address.
		return m.withBytes(*(*unsafe.Pointer)(v.Addr().UnsafePointer()), 0)
	case kind == reflect.Slice:
		return m.withBytes(v.UnsafePointer(), uintptr(v.Len())*v.Type().Elem().Size())
	case kind == reflect.Pointer && !v.IsNil():
		return m.with(v.Elem())
	case kind == reflect.Array && formatOf(v.Type()) == "":
		for i := 0; i < v.Len(); i++ {
			m = m.withTargets(v.Index(i))
		}
	case kind == reflect.Struct && v.Type() != reflect.TypeOf(time.Time{}):
		for i := 0; i < v.NumField(); i++ {
			if v.Type().Field(i).IsExported() {
				m = m.withTargets(v.Field(i))
			}
		}
	}
	return m
}
