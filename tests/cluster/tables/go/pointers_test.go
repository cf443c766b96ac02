// pointers_test.go: what a row's pointer means after Put, and after its command.

package main

import (
	"fmt"
	"math/rand"
	"testing"

	"raftcs/service"
)

func TestTransfersWithPut(t *testing.T) {
	f := newFixture(t, 20, 10)
	for _, keys := range [][2]int{{1, 1}, {1, 2}, {2, 2}, {1, 2}} {
		f.do(func(tx tx) {
			f.a.Put(tx, keys[0], *f.a.Get(tx, keys[0])-10)
			f.a.Put(tx, keys[1], *f.a.Get(tx, keys[1])+10)
		})
	}
	f.holds("1:0 2:30")
}

func TestALostAssignmentFails(t *testing.T) {
	f := newFixture(t, 20, 10)
	f.fails("Call Get again", func(tx tx) {
		source, target := f.a.Get(tx, 1), f.a.Get(tx, 2)
		f.a.Put(tx, 1, *source-10)
		f.a.Put(tx, 2, *target+10)
		*source--
	})
	f.do(func(tx tx) {
		first, second := f.a.Get(tx, 1), f.a.Get(tx, 2)
		f.a.Put(tx, 1, *second)
		*first++
		f.a.Put(tx, 2, *first)
	})
	f.holds("1:10 2:21")
}

func TestPermutationsWithPut(t *testing.T) {
	random, wanted := rand.New(rand.NewSource(1)), []any{1, 2, 2, 3, 4}
	f := newFixture(t, 1, 2, 2, 3, 4)
	for i := 0; i < 200; i++ {
		orders := [][]int{random.Perm(5), random.Perm(5)}
		f.do(func(tx tx) {
			for _, order := range orders {
				var held []*int
				for rows := f.a.Scan(tx, service.Range{}); rows.Next(); {
					held = append(held, rows.Row)
				}
				for to, from := range order {
					f.a.Put(tx, to+1, *held[from])
				}
			}
		})
		for _, order := range orders {
			before := append([]any{}, wanted...)
			for to, from := range order {
				wanted[to] = before[from]
			}
		}
		f.holds(fmt.Sprintf("1:%d 2:%d 3:%d 4:%d 5:%d", wanted...))
	}
}

func TestPointersKeepTheOldRow(t *testing.T) {
	f := newFixture(t, 1, 2)
	f.do(func(tx tx) {
		for _, next := range []int{1, 5, 7} {
			old := f.a.Get(tx, 1)
			before := *old
			f.a.Put(tx, 1, next)
			*f.a.Get(tx, 1)++
			equal(t, *old, before)
		}
		first, second := f.a.Get(tx, 1), f.a.Get(tx, 2)
		f.a.Put(tx, 1, *second)
		*first++
		f.a.Put(tx, 2, *first)
	})
	f.holds("1:2 2:9")
	f.fails("Call Get again after Put, or change a copy", func(tx tx) {
		row := f.a.Get(tx, 1)
		f.a.Put(tx, 1, *row)
		*row++
	})
}

func TestAnIndexHasTheNewRowWhilePointersKeepTheOld(t *testing.T) {
	s := newScript()
	table := service.NewTable[int, job](s.TableService, "table")
	byOwner := service.NewUniqueIndex(table, "by_owner", "owner")
	s.open(t).do(func(tx tx) {
		table.Put(tx, 1, job{"ann"})
		_, old := byOwner.Get(tx, "ann")
		table.Put(tx, 1, job{"bob"})
		table.Get(tx, 1).Owner = "cy"
		_, found := byOwner.Get(tx, "cy")
		equal(t, []*job{old, found}, []*job{{"ann"}, {"cy"}})
	})
}

func TestAChangeAfterTheCommandWarns(t *testing.T) {
	f := newFixture(t, 1)
	var kept *int
	f.do(func(tx tx) { kept = f.a.Get(tx, 1) })
	inGoroutine(func() { *kept++ })
	f.do(func(tx) {})
	f.logged("warning", "table 'a' was changed after the command")
}
