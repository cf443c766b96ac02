// values_test.go: a snapshot preserves what code can observe, or refuses the state.

package values

import (
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

type state struct {
	Numbers []int64
	Large   uint64
	Text    string
	Named   map[string][]byte
	Next    *state
}

func save(original, initial any) ([]byte, error) {
	return AppendState(nil, reflect.ValueOf(original), InitialOf(reflect.ValueOf(initial)))
}

func restore[S any](data []byte, initial S) (S, error) {
	parsed, _ := Parse(data, StateDepthMax)
	err := DecodeState(parsed, reflect.ValueOf(&initial).Elem())
	return initial, err
}

func restored[S any](original, initial S) (S, error) {
	data, err := save(original, initial)
	if err != nil {
		return initial, err
	}
	return restore(data, initial)
}

func TestASharedDefaultKeepsItsChanges(t *testing.T) {
	shared := state{Named: map[string][]byte{}}
	early := InitialOf(reflect.ValueOf(shared))
	shared.Named["a"] = []byte{1}
	// A later instance in the same process finds that the default has already changed.
	for _, initial := range []Initial{early, InitialOf(reflect.ValueOf(shared))} {
		data, _ := AppendState(nil, reflect.ValueOf(shared), initial)
		found, err := restore(data, state{Named: map[string][]byte{}})
		if err != nil || !reflect.DeepEqual(found, shared) {
			t.Error(found, err)
		}
	}
}

func TestAStructInADefaultGainsAndLosesAField(t *testing.T) {
	type before struct{ Rules struct{ Limit int } }
	type after struct{ Rules struct{ Limit, Fee int } }
	var old, changed before
	var later after
	old.Rules.Limit, changed.Rules.Limit, later.Rules.Limit, later.Rules.Fee = 5, 6, 5, 2
	data, _ := save(old, old)
	if found, err := restore(data, later); err != nil || found != later {
		t.Error(found, err)
	}
	data, _ = save(later, later)
	for _, initial := range []before{old, changed} {
		if found, err := restore(data, initial); err != nil || found != old {
			t.Error(found, err)
		}
	}
}

func TestTimesAndBigNumbersSurvive(t *testing.T) {
	type library struct {
		Times []time.Time
		Sum   *big.Int
	}
	CheckState(reflect.TypeOf(library{}))
	at := time.Unix(5, 6)
	original := library{[]time.Time{{}, at, at.UTC(), at.In(time.FixedZone("west", -3600))},
		new(big.Int).Lsh(big.NewInt(-1), 70)}
	if found, err := restored(original, library{}); err != nil || !reflect.DeepEqual(found, original) {
		t.Error(found, err)
	}
	// This sample pins the stored format.
	sample := "\x82\xa3sum\xa2-7\xa5times\x91\x83\xa8location\xa3UTC\xabnanoseconds\x06\xa7seconds\x05"
	data, err := save(library{[]time.Time{at.UTC()}, big.NewInt(-7)}, library{})
	if string(data) != sample {
		t.Errorf("%q %v", data, err)
	}
}

func TestAPointerIntoASliceIsRefusedByName(t *testing.T) {
	type queue struct {
		Items []state
		Head  *state
	}
	items := []state{{}, {}}
	_, err := restored(queue{items, &items[0]}, queue{})
	if err == nil || !strings.Contains(err.Error(), "cannot snapshot the field '") {
		t.Error(err)
	}
	if _, err := restored(queue{items, &items[0]}, queue{items, &items[0]}); err != nil {
		t.Error("New builds it again:", err)
	}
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
		{Numbers: numbers[:1:1], Next: &state{Numbers: numbers}},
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

type namedRole int

func (namedRole) EnumValues() []namedRole { return []namedRole{0, 1} }
func (r namedRole) String() string        { return []string{"editor", `"admin"`}[r] }

func TestAnEnumerationDeclaresTheNamesOfItsMembers(t *testing.T) {
	const wanted = `enum[0, 1]<"editor": 0, "\"admin\"": 1>`
	if declared := declareScalar(reflect.TypeOf(namedRole(0))); declared != wanted {
		t.Errorf("the declaration is %s, not %s", declared, wanted)
	}
}
