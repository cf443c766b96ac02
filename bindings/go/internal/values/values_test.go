// values_test.go: a snapshot preserves what code can observe, or refuses the state.

package values

import (
	"math"
	"reflect"
	"strings"
	"testing"
)

type state struct {
	Numbers []int64
	Large   uint64
	Text    string
	Named   map[string][]byte
	Next    *state
}

func restored(original, initial state) (state, error) {
	data, err := AppendState(nil, reflect.ValueOf(original), reflect.ValueOf(initial))
	if err != nil {
		return initial, err
	}
	parsed, _ := Parse(data, StateDepthMax)
	err = DecodeState(parsed, reflect.ValueOf(&initial).Elem())
	return initial, err
}

func TestRestoreGivesAnEqualState(t *testing.T) {
	original := state{
		Large: math.MaxUint64,
		Named: map[string][]byte{"nil": nil, "empty": {}, "\xff": {1}},
		Next:  &state{Numbers: []int64{math.MinInt64, -129, 65536}, Named: map[string][]byte{}},
	}
	initial := state{Numbers: []int64{1}, Text: "none", Named: map[string][]byte{"deleted": nil}}
	if found, err := restored(original, initial); err != nil || !reflect.DeepEqual(found, original) {
		t.Fatal(found, err)
	}
}

func TestSharedMemoryIsRefused(t *testing.T) {
	numbers, named, cycle := []int64{1, 2}, map[string][]byte{}, &state{}
	cycle.Next = cycle
	for i, shared := range []state{
		{Numbers: numbers[:1], Next: &state{Numbers: numbers[1:]}},
		{Named: named, Next: &state{Named: named}},
		*cycle,
	} {
		if _, err := restored(shared, state{}); err == nil || !strings.Contains(err.Error(), "twice") {
			t.Error(i, err)
		}
	}
}

func TestUnsupportedStateIsRefusedAtTheStart(t *testing.T) {
	CheckState(reflect.TypeOf(state{}))
	for _, bad := range []any{struct{ hidden int }{}, struct{ Any []any }{}, map[bool]int{}} {
		func() {
			defer func() { _ = recover() }()
			CheckState(reflect.TypeOf(bad))
			t.Errorf("%T was accepted", bad)
		}()
	}
}
