// rows_test.go: the row contract for Go's own types and pointers, and for random programs.

package main

import (
	"fmt"
	"math"
	"math/big"
	"math/rand"
	"strings"
	"testing"
	"time"

	"raftcs/service"
)

func keyedBy[K any]() *service.TableService {
	s := newScript().TableService
	service.NewTable[K, int](s, "lines")
	return s
}

func TestReorderingTheFieldsOfAKeyIsAHazard(t *testing.T) {
	f := newFixture[job](t)
	must(0, f.harness.Deploy(keyedBy[struct{ Order, Item string }]()))
	f.log.Reset()
	must(0, f.harness.Deploy(keyedBy[struct{ Number, Item string }]()))
	equal(t, f.log.String(), "")
	must(0, f.harness.Deploy(keyedBy[struct{ Item, Number string }]()))
	f.logged("a cluster holds this deployment", "are stored by position")
}

func TestValuesAreReadBackOrRefused(t *testing.T) {
	type row struct {
		Numbers []int64
		Large   uint64
		Omitted int `raftcs:"-"`
		Texts   []string
		Ratios  []float32
		Limit   *int `default:"5"`
		Jobs    map[int8]*job
		Pairs   []service.Pair[job, bool]
		Seen    map[historyKey]struct{}
		Empty   struct{}
	}
	given := row{Numbers: []int64{math.MinInt64, -129, -33, -1, 128, 65536, math.MaxInt64},
		Large: math.MaxUint64, Texts: []string{"", strings.Repeat("é", 16), strings.Repeat("x", 70000)},
		Ratios: []float32{0.1, math.MaxFloat32, math.SmallestNonzeroFloat32, 7.038531e-26},
		Jobs:   map[int8]*job{-1: nil, 1: {"ann"}}, Pairs: []service.Pair[job, bool]{{Second: true}},
		Seen: map[historyKey]struct{}{{"a", 1}: {}}}
	f := newFixture(t, given)
	f.do(func(tx tx) { equal(t, *f.a.Get(tx, 1), given) })
	newFixture[any](t, []any{big.NewInt(5), time.Time{}, struct{ job }{job{"ann"}}}).
		holds("1:[5 0001-01-01T00:00:00Z map[Owner:ann]]")

	refusesRow(t, struct{ Extra any }{map[string]int{"\xff": 1}}, "extra: a string is not UTF-8")
	refusesRow(t, struct{ Extra any }{*big.NewInt(5)}, "extra: JSON drops")
}

func TestUnexportedFieldsInJSONWarn(t *testing.T) {
	type user struct{ Name, password string }
	type args struct{ Filter any }
	ann, wanted := user{"ann", "secret"}, map[string]any{"Name": "ann"}
	f, s := newFixture(t, map[string]any{"user": ann}), newScript()
	f.logged("warning", "table 'a'", "JSON drops the field password")
	f.holds("1:map[user:map[Name:ann]]")

	find := service.TableCommand(s.TableService, "find", func(tx tx, given args) ([]any, error) {
		tx.Push(tx.SessionID(), "found", map[string]any{"user": ann})
		return []any{ann, given.Filter}, nil
	})
	s.open(t)
	equal(t, must(find.Run(s.harness, args{})), []any{wanted, nil})
	equal(t, f.log.String(), "")
	equal(t, must(find.Run(s.harness, args{ann})), []any{wanted, wanted})
	f.logged("warning", "an argument of 'find'", "the field password")
}

func TestAScanAndGetShareARow(t *testing.T) {
	type key struct {
		Name  string
		Data  []byte
		When  time.Time
		Large uint64
		ID    service.UUID
	}
	s, given := newScript(), key{Name: strings.Repeat("x", 40), When: time.Unix(1, 2), Large: 1 << 63}
	table := service.NewTable[key, int](s.TableService, "table")
	s.open(t).do(func(tx tx) {
		table.Put(tx, given, 1)
		rows := table.Scan(tx, service.Range{})
		equal(t, rows.Next() && rows.Row == table.Get(tx, given), true)
		s.prices.Put(tx, "1.50", 1)
		price := s.prices.Get(tx, "1.5")
		s.prices.Rename(tx, "1.500", "2.0")
		equal(t, s.prices.Get(tx, "2") == price, true)
	})
}

type olderState string

func (olderState) EnumValues() []olderState { return []olderState{"open"} }

func TestAnUnreadableRowFailsOnlyWhenReached(t *testing.T) {
	f := deploy[olderState](newFixture[state](t, "open", "sold"))
	f.logged("warning", `the enum lacks "sold"`)
	f.do(func(tx tx) { equal(t, f.a.Scan(tx, service.Range{}).Next(), true) })
	f.fails("an enum value that this code lacks", func(tx tx) {
		for rows := f.a.Scan(tx, service.Range{}); rows.Next(); {
		}
	})
}

func TestARenamedTableSkipsUnreadableRows(t *testing.T) {
	old, s := newFixture[state](t, "sold", "open"), newScript()
	orders := service.NewTable[int, olderState](s.TableService, "orders").Was("a").SkipUnreadable()
	s.harness = old.harness
	must(0, s.harness.Deploy(s.TableService))
	old.logged("warning", "Scans skip such a row")
	s.do(func(tx tx) {
		rows := orders.Scan(tx, service.Range{})
		equal(t, rows.Next() && rows.Key == 2 && !rows.Next(), true)
	})
}

type token int64

func (t *token) UnmarshalText([]byte) error {
	*t = token(rand.Int63())
	return nil
}

func TestAnOmittedFieldOfAKeyWarns(t *testing.T) {
	type key struct {
		ID   int
		Zone string `raftcs:"-"`
	}
	newFixture[map[key]struct{}](t).logged("field Zone")
}

func TestMisleadingTagsAreRefused(t *testing.T) {
	refusesType[struct {
		Limit int `default:"1,000"`
	}](t, `the default "1,000" is not a valid int`)
	refusesType[struct {
		Seat struct{ SeatID int } `default:"{\"seat_id\": 1}"`
	}](t, `unknown field "seat_id"`)
	refusesType[[]struct {
		Holder string `default:"",was:"owner"`
	}](t, "the tag 'was' is malformed")
	refusesType[struct {
		Limit int `default:5`
	}](t, "the tag 'default' is malformed")
	refusesType[struct {
		Token token `default:"\"new\""`
	}](t, "varies")
	newFixture[extended](t)
	newFixture[struct {
		Cents int `doc:"It was: euros." gorm:"default:1"`
	}](t)
}

const modelKeys = 40

// A model applies each operation to a table and to a map, whose keys it visits in order.
type model struct {
	*fixture[[]int]
	random *rand.Rand
	rows   map[int]*[]int
	held   [][2]*[]int // the pointers that this command has read from the table and the map
	serial int
}

func (m *model) hold(found, wanted *[]int) {
	equal(m.T, found, wanted)
	m.held = append(m.held, [2]*[]int{found, wanted})
}

func (m *model) step(tx tx, depth int) {
	key, other := m.random.Intn(modelKeys), m.random.Intn(modelKeys)
	row := m.rows[key]
	m.serial++
	switch choice := m.random.Intn(9); {
	case choice < 3:
		m.a.Put(tx, key, []int{m.serial})
		m.rows[key] = &[]int{m.serial}
	case choice == 3:
		equal(m.T, m.a.Delete(tx, key), row != nil)
		delete(m.rows, key)
	case choice == 4 && row != nil:
		found := m.a.Get(tx, key)
		*found, *row = append(*found, m.serial), append(*row, m.serial)
	case choice == 5 && row != nil && m.rows[other] != nil:
		m.a.Swap(tx, key, other)
		m.rows[key], m.rows[other] = m.rows[other], row
	case choice == 6 && row != nil:
		m.a.Rename(tx, key, other)
		delete(m.rows, key)
		m.rows[other] = row
	case choice == 7 && depth < 2:
		m.scan(tx, key/2, key/2+other, depth)
	default:
		m.hold(m.a.Get(tx, key), row)
	}
}

func (m *model) scan(tx tx, start, stop, depth int) {
	isReversed := m.random.Intn(2) == 0
	rows := m.a.Scan(tx, service.Range{Start: start, Stop: stop, Reverse: isReversed})
	for i := start; i < stop; i++ {
		key := i
		if isReversed {
			key = start + stop - 1 - i
		}
		if m.rows[key] != nil {
			equal(m.T, rows.Next() && rows.Key == key, true)
			if m.hold(rows.Row, m.rows[key]); m.random.Intn(4) == 0 {
				m.step(tx, depth+1)
			}
		}
	}
	equal(m.T, rows.Next(), false)
}

func (m *model) runCommand(tx tx) {
	m.held = nil
	for i := 0; i < 20; i++ {
		m.step(tx, 0)
	}
	m.scan(tx, 0, modelKeys, 0)
	equal(m.T, m.a.Len(tx), len(m.rows))
	for _, pair := range m.held {
		equal(m.T, pair[0], pair[1])
	}
}

func TestRandomProgramsMatchAMap(t *testing.T) {
	for seed := int64(0); seed < 30; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &model{fixture: newFixture[[]int](t), rows: map[int]*[]int{}}
			m.PointersKeepOldRow = seed%2 == 0 // it has no effect
			for i := int64(0); i < 15 && !t.Failed(); i++ {
				m.random = rand.New(rand.NewSource(seed*100 + i))
				m.do(m.runCommand)
			}
		})
	}
}
