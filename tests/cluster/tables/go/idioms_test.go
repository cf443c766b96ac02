// idioms_test.go: the cases of ../idioms.txt.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

// A fixture is a script with two more tables. Its test fails if it does not expect a warning.
type fixture[V any] struct {
	*script
	*testing.T
	a, b *service.Table[int, V]
	log  *strings.Builder
}

func declareFixture[V any](t *testing.T, log *strings.Builder) *fixture[V] {
	s := newScript()
	return &fixture[V]{s, t, service.NewTable[int, V](s.TableService, "a"),
		service.NewTable[int, V](s.TableService, "b"), log}
}

// newFixture stores the rows in table a, under the keys from 1.
func newFixture[V any](t *testing.T, rows ...V) *fixture[V] {
	f, output := declareFixture[V](t, &strings.Builder{}), log.Writer()
	log.SetOutput(f.log)
	t.Cleanup(func() {
		if log.SetOutput(output); strings.Contains(f.log.String(), "warning") {
			t.Error(f.log)
		}
	})
	f.open(t).do(func(tx tx) {
		for i, row := range rows {
			f.a.Put(tx, i+1, row)
		}
	})
	return f
}

func deploy[New, Old any](old *fixture[Old]) *fixture[New] {
	f := declareFixture[New](old.T, old.log)
	f.harness = old.harness
	must(0, f.harness.Deploy(f.TableService))
	return f
}

// holds compares the rows of table a, followed by those of b.
func (f *fixture[V]) holds(wanted string) {
	f.Helper()
	var found []string
	must(0, f.try(f.query, func(tx tx) error {
		for _, table := range []*service.Table[int, V]{f.a, f.b} {
			for rows := table.Scan(tx, service.Range{}); rows.Next(); {
				found = append(found, fmt.Sprintf("%d:%v", rows.Key, *rows.Row))
			}
		}
		return nil
	}))
	equal(f.T, strings.Join(found, " "), wanted)
}

func (f *fixture[V]) fails(reason string, body func(tx tx)) {
	f.Helper()
	failed(f.T, f.try(f.command, func(tx tx) error { body(tx); return nil }), reason)
}

func (f *fixture[V]) logged(texts ...string) {
	f.Helper()
	for _, text := range texts {
		if !strings.Contains(f.log.String(), text) {
			f.Errorf("the log lacks %q: %s", text, f.log)
		}
	}
	f.log.Reset()
}

func refusesRow[V any](t *testing.T, row V, reason string) {
	t.Helper()
	f := newFixture[V](t)
	f.fails(reason, func(tx tx) { f.a.Put(tx, 1, row) })
}

func refusesType[V any](t *testing.T, reason string) {
	defer func() { equal(t, strings.Contains(fmt.Sprint(recover()), reason), true) }()
	declareFixture[V](t, nil)
}

type job struct{ Owner string }

type newerJob struct {
	Owner string
	Level int `default:"0"`
}

func afterRollback(t *testing.T, wanted string, body func(*fixture[job], tx)) *fixture[job] {
	t.Helper()
	f := deploy[job](newFixture(t, newerJob{"ann", 1}, newerJob{"bob", 2}))
	f.do(func(tx tx) { body(f, tx) })
	deploy[newerJob](f).holds(wanted)
	return f
}

var idioms = map[string]func(t *testing.T){
	"change_in_place": func(t *testing.T) {
		f := newFixture(t, map[string][]note{"x": {{}}})
		f.do(func(tx tx) { (*f.a.Get(tx, 1))["x"][0].Marks["deep"]++ })
		f.holds("1:map[x:[{ map[deep:1]}]]")
	},
	"read_twice": func(t *testing.T) {
		f := newFixture(t, 1)
		f.do(func(tx tx) {
			first, second := f.a.Get(tx, 1), f.a.Get(tx, 1)
			*first += 10
			*second += 100
		})
		f.holds("1:111")
	},
	"keep_old_row": func(t *testing.T) {
		f := newFixture(t, 10, 20)
		f.do(func(tx tx) {
			replaced, deleted := f.a.Get(tx, 1), f.a.Get(tx, 2)
			f.a.Put(tx, 1, 11)
			f.a.Delete(tx, 2)
			equal(t, []int{*replaced, *deleted}, []int{10, 20})
		})
		f.holds("1:11")
	},
	"swap": func(t *testing.T) {
		f := newFixture(t, 10, 20)
		f.do(func(tx tx) {
			first, second := f.a.Get(tx, 1), f.a.Get(tx, 2)
			f.a.Put(tx, 1, *second)
			f.a.Put(tx, 2, *first)
		})
		f.fails("no such row", func(tx tx) { f.a.Swap(tx, 1, 3) })
		f.holds("1:20 2:10")
	},
	"move": func(t *testing.T) {
		f := newFixture(t, note{"x", map[string]int{"y": 1}})
		f.do(func(tx tx) {
			row := f.a.Get(tx, 1)
			f.a.Delete(tx, 1)
			f.a.Put(tx, 2, *row)
		})
		f.holds("2:{x map[y:1]}")
	},
	"read_only": func(t *testing.T) {
		text := json.RawMessage(`{"z":1.0,"a":"<"}`) // an any would be written in another form
		f := deploy[any](newFixture(t, text))
		f.do(func(tx tx) { f.a.Get(tx, 1) })
		deploy[json.RawMessage](f).holds(fmt.Sprint("1:", text))
	},
	"write_during_scan": func(t *testing.T) {
		f, sum, count := newFixture(t, make([]int, 100)...), 0, 0
		f.do(func(tx tx) {
			for rows := f.a.Scan(tx, service.Range{}); rows.Next(); count++ {
				switch sum += *rows.Row; rows.Key {
				case 20:
					*f.a.Get(tx, 21) = 1
				case 40:
					f.a.Put(tx, 41, 10)
				case 60:
					f.a.Delete(tx, 61)
				case 100:
					f.a.Put(tx, 101, 100)
				}
			}
		})
		equal(t, []int{sum, count}, []int{111, 100})
	},
	"nested_scans": func(t *testing.T) {
		f, sum := newFixture(t, 1, 2, 3, 4, 5, 6), 0
		f.do(func(tx tx) {
			for outer := f.a.Scan(tx, service.Range{}); outer.Next(); {
				for inner := f.a.Scan(tx, service.Range{Reverse: true}); inner.Next(); {
					sum += *outer.Row * *inner.Row * *f.a.Get(tx, 2)
				}
			}
		})
		equal(t, sum, 21*21*2)
	},
	"pop_in_turn": func(t *testing.T) {
		f := newFixture[int](t)
		tables := []*service.Table[int, int]{f.a, f.b}
		f.do(func(tx tx) {
			for i := 0; i < 100; i++ {
				tables[i%2].Put(tx, i, i)
			}
		})
		f.do(func(tx tx) {
			for i := 0; i < 100; i++ {
				rows := tables[i%2].Scan(tx, service.Range{})
				equal(t, rows.Next() && *rows.Row == i && tables[i%2].Delete(tx, rows.Key), true)
			}
		})
		f.holds("")
	},
	"failure_discards_all": func(t *testing.T) {
		f := newFixture(t, job{"ann"})
		f.fails("owner: a string is not UTF-8", func(tx tx) {
			defer func() { _ = recover() }()
			f.a.Delete(tx, 1)
			f.a.Put(tx, 2, job{"\xff"})
		})
		f.holds("1:{ann}")
	},
	// A service has no object, and package variables are invisible. A kept scan is refused.
	"service_state": func(t *testing.T) {
		f := newFixture(t, 1, 2)
		var kept *service.Rows[int, int]
		f.do(func(tx tx) {
			kept = f.a.Scan(tx, service.Range{})
			kept.Next()
		})
		f.fails("only inside their method", func(tx) { kept.Next() })
	},
	"undeclared_field": func(t *testing.T) {
		type private struct{ cents int }
		refusesType[private](t, "field cents")
		refusesRow(t, struct{ Extra any }{[]any{&private{1}}}, "extra: JSON drops the field cents")
	},
	"inexact_number": func(t *testing.T) {
		type arguments struct{ N int64 }
		s, client := &service.TableService{ID: "org.test.exact"}, &service.TableService{}
		service.TableQuery(s, "echo", func(_ tx, a arguments) (int64, error) { return a.N, nil })
		service.TableQuery[struct{ N float64 }, none](s, "take", nil)
		h, echo := harnessOf(t, s), service.TableQuery[arguments, float64](client, "echo", nil)
		equal(t, must(echo.Run(h, arguments{-1 << 60})), float64(-1<<60))
		_, err := echo.Run(h, arguments{1<<53 + 1})
		equal(t, errors.Is(err, raftcs.Malformed), true)
		_, err = service.TableQuery[arguments, none](client, "take", nil).Run(h, arguments{1<<53 + 1})
		equal(t, err.(*service.Refused).Code, service.WrongArguments)
	},
	"equal_map_keys": func(t *testing.T) {
		at := time.Unix(0, 0).UTC()
		refusesRow(t, map[service.Decimal]int{"1.5": 1, "1.50": 2}, "key")
		refusesRow(t, map[time.Time]int{at: 1, at.In(time.FixedZone("east", 3600)): 2}, "key")
	},
	// A default is the text of a tag, so it cannot be computed.
	"computed_argument": func(t *testing.T) {
		defer func() { equal(t, strings.Contains(fmt.Sprint(recover()), `default "new()"`), true) }()
		service.TableCommand[struct {
			ID service.UUID `default:"new()"`
		}, none](&service.TableService{}, "order", nil)
	},
	"computed_new_field": func(t *testing.T) {
		refusesType[struct {
			Made time.Time `default:"now"`
		}](t, `default "now"`)
	},
	"rollback_update": func(t *testing.T) {
		afterRollback(t, "1:{cy 1} 2:{di 2}", func(f *fixture[job], tx tx) {
			f.a.Get(tx, 1).Owner = "cy"
			f.a.Put(tx, 2, job{"di"})
		})
	},
	"rollback_move": func(t *testing.T) {
		afterRollback(t, "3:{cy 1} 4:{di 2}", func(f *fixture[job], tx tx) {
			f.a.Get(tx, 1).Owner = "cy"
			f.a.Rename(tx, 1, 3)
			f.b.Put(tx, 4, *f.a.Get(tx, 2))
			f.a.Delete(tx, 2)
			f.b.Get(tx, 4).Owner = "di"
		})
		afterRollback(t, "1:{cy 0} 2:{ann 1}", func(f *fixture[job], tx tx) {
			f.a.Rename(tx, 1, 2)
			f.a.Put(tx, 1, job{"cy"})
		})
		afterRollback(t, "2:{ann 2}", func(f *fixture[job], tx tx) {
			f.a.Put(tx, 2, *f.a.Get(tx, 1))
			f.a.Delete(tx, 1)
		}).logged("by copying values")
	},
	"rollback_swap": func(t *testing.T) {
		afterRollback(t, "1:{bob 2} 2:{ann 1}", func(f *fixture[job], tx tx) { f.a.Swap(tx, 1, 2) })
		afterRollback(t, "1:{bob 1} 2:{ann 2}", func(f *fixture[job], tx tx) {
			first, second := f.a.Get(tx, 1), f.a.Get(tx, 2)
			f.a.Put(tx, 1, *second)
			f.a.Put(tx, 2, *first)
		}).logged("by copying values")
	},
	"rollback_new_row": func(t *testing.T) {
		afterRollback(t, "1:{cy 0} 2:{bob 2}", func(f *fixture[job], tx tx) {
			f.a.Delete(tx, 1)
			f.a.Put(tx, 1, job{"cy"})
		})
	},
	"swapped_bounds": func(t *testing.T) {
		f := newFixture(t, 1, 2)
		f.do(func(tx tx) { f.a.Scan(tx, service.Range{Start: 5, Stop: 1, Reverse: true}).Next() })
		f.logged("warning", "lower bound first")
	},
	"failure_details": func(t *testing.T) {
		f := newFixture[int](t)
		cause := fmt.Errorf("outer: %w", &os.PathError{Op: "open", Path: "x", Err: os.ErrClosed})
		failed(t, f.try(f.command, func(tx) error { return cause }), "outer")
		f.logged("caused by *fs.PathError: open x")
		f.fails("outer", func(tx) { panic(cause) })
		f.logged("caused by *fs.PathError", "goroutine ", "/idioms_test.go:")
		f.fails("must be of type decimal", func(tx tx) { f.prices.Has(tx, "x") })
		f.logged("goroutine ", "/idioms_test.go:")
	},
}

func TestIdioms(t *testing.T) {
	for _, line := range strings.Split(string(must(os.ReadFile("../idioms.txt"))), "\n") {
		if name, _, _ := strings.Cut(line, " "); idioms[name] != nil {
			t.Run(name, idioms[name])
		} else if name != "" && name != "#" {
			t.Error("there is no case for the idiom", name)
		}
	}
}
