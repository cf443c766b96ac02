// memory.go: finds memory that a state holds twice, which a restore would turn into two copies.

package values

import (
	"errors"
	"reflect"
	"sort"
)

// span is the memory of a pointer or slice. It has a field's name if the snapshot writes that one.
type span struct {
	start, end uintptr
	field      string
}

type memory struct {
	seen  map[uintptr]bool
	spans []span
}

func newMemory() *memory { return &memory{seen: map[uintptr]bool{}} }

// add notes the memory of a pointer or slice, and returns false if it has none.
func (m *memory) add(v reflect.Value) bool {
	size := v.Type().Elem().Size()
	if v.Kind() == reflect.Slice {
		size *= uintptr(v.Cap())
	}
	if size > 0 {
		m.spans = append(m.spans, span{start: v.Pointer(), end: v.Pointer() + size})
	}
	return size > 0
}

// isRepeated stops at a cycle. Partial overlaps are left to overlap.
func (m *memory) isRepeated(v reflect.Value) bool {
	var address uintptr
	switch kind := v.Kind(); {
	case kind == reflect.Map:
		address = v.Pointer()
	case kind == reflect.Pointer && m.add(v):
		address = v.Pointer()
	case kind == reflect.Slice && m.add(v):
		address = m.spans[len(m.spans)-1].end - 1 // the same in most subslices
	default:
		return false
	}
	wasSeen := m.seen[address]
	m.seen[address] = true
	return wasSeen
}

func (m *memory) assign(firstSpan int, field string) {
	for i := firstSpan; i < len(m.spans); i++ {
		m.spans[i].field = field
	}
}

// overlap finds a pointer into a slice or struct, or two slices of one array. Fields that keep
// their initial value may overlap, because New builds them again.
func (m *memory) overlap() error {
	sort.Slice(m.spans, func(i, j int) bool { return m.spans[i].start < m.spans[j].start })
	var end uintptr
	var written span
	for _, next := range m.spans {
		if next.field != "" && next.start < end {
			return fieldError(next.field, errOverlap)
		}
		if next.start < written.end {
			return fieldError(written.field, errOverlap)
		}
		if next.field != "" {
			written = next
		}
		if next.end > end {
			end = next.end
		}
	}
	return nil
}

var errOverlap = errors.New("a part of its memory occurs twice in the state, and a restore " +
	"would make two copies: store an index, a key or a copy")
