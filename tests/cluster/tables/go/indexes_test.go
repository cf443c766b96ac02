// indexes_test.go: indexes see the changes that a command makes through pointers.

package main

import (
	"errors"
	"fmt"
	"math/rand"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

// scriptOf returns a function that runs its argument as a command of the service.
func scriptOf(t *testing.T, s *service.TableService) func(func(tx)) error {
	var next func(tx)
	run := service.TableCommand(s, "script", func(tx tx, _ none) (none, error) {
		next(tx)
		return none{}, nil
	})
	h := harnessOf(t, s)
	return func(body func(tx)) error {
		next = body
		_, err := run.Run(h, none{})
		return err
	}
}

func (s *jobService) fill(count int) func(tx) {
	return func(tx tx) {
		for id := 0; id < count; id++ {
			s.jobs.Put(tx, id, jobRow{Name: fmt.Sprint(id), State: "ready", Due: id})
		}
	}
}

// Due times only rise, so an open scan must give the earliest job that it has not yielded.
func runIndexProgram(t *testing.T, s *jobService, tx tx, random *rand.Rand, model []jobRow) {
	held := map[int]*jobRow{}
	hold := func(id int, row *jobRow) {
		equal(t, held[id] == nil || held[id] == row, true)
		equal(t, *row, model[id])
		held[id] = row
	}
	rows, isYielded := s.byState.Scan(tx, service.Range{}), map[int]bool{}
	for step := 0; step < 200; step++ {
		id, other := random.Intn(len(model)), random.Intn(len(model))
		switch choice := random.Intn(12); {
		case choice == 0:
			hold(id, s.jobs.Get(tx, id))
		case choice == 1:
			hold(s.byName.Get(tx, model[id].Name))
			equal(t, held[id] != nil, true)
		case choice == 2 && other < 4:
			s.jobs.Swap(tx, id, other)
			model[id], model[other] = model[other], model[id]
			held[id], held[other] = held[other], held[id]
			rows, isYielded = s.byState.Scan(tx, service.Range{}), map[int]bool{}
		case choice == 3:
			model[id].Due += other
			s.jobs.Delete(tx, id)
			s.jobs.Put(tx, id, model[id])
			held[id] = nil
		case choice < 9 && held[id] != nil:
			model[id].Due += other
			model[id].Name = fmt.Sprint(model[id].Name[:2], other%2)
			*held[id] = model[id]
		case choice >= 9:
			first := -1
			for id, row := range model {
				if !isYielded[id] && (first < 0 || row.Due < model[first].Due) {
					first = id
				}
			}
			if equal(t, rows.Next(), first >= 0); first >= 0 {
				equal(t, rows.Key, first)
				hold(first, rows.Row)
				isYielded[first] = true
			}
		}
	}
}

func TestIndexesFollowAModel(t *testing.T) {
	s, model := secondJobs(), make([]jobRow, 20)
	run := scriptOf(t, s.TableService)
	must(0, run(func(tx tx) {
		for id := range model {
			model[id].Name = fmt.Sprint(10 + id)
			s.jobs.Put(tx, id, model[id])
		}
	}))
	for seed := int64(0); seed < 100 && !t.Failed(); seed++ {
		must(0, run(func(tx tx) { runIndexProgram(t, s, tx, rand.New(rand.NewSource(seed)), model) }))
	}
}

func TestPagesHaveTheRowsOfTheLoop(t *testing.T) {
	s := secondJobs()
	run := scriptOf(t, s.TableService)
	must(0, run(s.fill(5)))
	must(0, run(func(tx tx) {
		s.jobs.Get(tx, 1).Due = 99
		type scanner func(*service.Tx, service.Range) *service.Rows[int, jobRow]
		for _, scan := range []scanner{s.jobs.Scan, s.byState.Scan} {
			paged, looped := scan(tx, service.Range{}), scan(tx, service.Range{})
			for _, size := range [][2]int{{0, 0}, {2, 2}, {9, 3}, {1, 0}} {
				rows, lastKey := paged.Page(size[0])
				equal(t, len(rows), size[1])
				for _, row := range rows {
					looped.Next()
					equal(t, row, *looped.Row)
				}
				equal(t, lastKey != nil && *lastKey == looped.Key, len(rows) > 0)
			}
		}
	}))
}

func TestLongLoopsOverIndexes(t *testing.T) {
	const count = 20_000
	s := secondJobs()
	run := scriptOf(t, s.TableService)
	must(0, run(s.fill(count)))
	collect := func(tx tx) (all []*jobRow) {
		for rows := s.byState.Scan(tx, service.Range{}); rows.Next(); rows.Row.Due += count {
			all = append(all, rows.Row)
		}
		equal(t, len(all), count)
		return all
	}
	f := newFixture[int](t)
	must(0, run(func(tx tx) { collect(tx) }))
	equal(t, f.log.String(), "")
	must(0, run(func(tx tx) {
		all := collect(tx)
		for id := count - 1; id >= 0; id -= 37 {
			name := all[id].Name
			all[id].Name = "briefly"
			_, found := s.byName.Get(tx, "briefly")
			equal(t, found == all[id], true)
			all[id].Name = name
		}
	}))
	f.logged("warning", "Split the work")
}

func TestIndexesSeeChangesBehindPointers(t *testing.T) {
	type row struct {
		Raw  []byte
		Name *string
	}
	s := &service.TableService{ID: "org.test.pointers"}
	rows := service.NewTable[int, row](s, "rows")
	index := service.NewUniqueIndex(rows, "both", "raw", "name")
	must(0, scriptOf(t, s)(func(tx tx) {
		raw, name := []byte{1}, "a"
		rows.Put(tx, 7, row{raw, &name})
		for _, change := range []func(){func() {}, func() { raw[0]++ }, func() { name = "b" }} {
			change()
			key, _ := index.Get(tx, raw, name)
			equal(t, key, 7)
		}
	}))
}

func TestPutDuringAScanOfAnIndex(t *testing.T) {
	s, runs := secondJobs(), 0
	run := scriptOf(t, s.TableService)
	must(0, run(s.fill(50)))
	must(0, run(func(tx tx) {
		runs++
		rows := s.byState.Scan(tx, service.Range{})
		for id := 0; rows.Next(); id++ {
			if equal(t, rows.Key, id); id < 10 {
				changed := *rows.Row
				changed.Urgent = true
				s.jobs.Put(tx, id, changed)
			}
		}
	}))
	equal(t, runs, 1)
}

func TestIndexValuesHaveTheirFormats(t *testing.T) {
	type row struct {
		Sample *sample `was:"old"`
	}
	s := &service.TableService{ID: "org.test.formats"}
	rows := service.NewTable[historyKey, row](s, "rows")
	index := service.NewUniqueIndex(rows, "all",
		"old.when", "sample.id", "sample.price", "sample.state", "sample.pair")
	service.NewTable[int, int](s, "later")
	run, key := scriptOf(t, s), historyKey{"a", 1}
	v := &sample{State: "sold", Price: "1.50", Day: service.Date{Year: 2020, Month: 1, Day: 1}}
	must(0, run(func(tx tx) {
		rows.Put(tx, historyKey{}, row{})
		rows.Put(tx, key, row{v})
		equal(t, scannedKeys(index.Scan(tx, service.Range{Prefix: []any{nil}})), []historyKey{{}})
		v.When = time.Unix(5, 6) // the stored row shares it
		fields := []any{v.When, v.ID, service.Decimal("1.5"), v.State, v.Pair}
		found, _ := index.Get(tx, fields...)
		equal(t, found, key)
		page := service.Range{Start: append(fields, key)}
		equal(t, scannedKeys(index.Scan(tx, page)), []historyKey{key})
	}))
	failed(t, run(func(tx tx) { index.Get(tx, 1) }), "must have the fields")
	var failure *raftcs.Error
	errors.As(run(func(tx tx) { rows.Put(tx, historyKey{}, row{v}) }), &failure)
	equal(t, []any{failure.Status, failure.Outcome}, []any{raftcs.AlreadyExists, raftcs.NotApplied})
}
