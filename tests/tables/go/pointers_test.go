// pointers_test.go: what a row's pointer means after Put, and after its command.

package main

import (
	"fmt"
	"math/rand"
	"strings"
	"testing"

	"raftcs/service"
)

func TestTransfersWithPut(t *testing.T) {
	f := newFixture(t, 20, 10)
	for _, keys := range [][2]int{{1, 1}, {1, 2}, {2, 2}, {1, 2}} { // the second looks like a swap
		f.do(func(tx tx) {
			source, target := f.a.Get(tx, keys[0]), f.a.Get(tx, keys[1])
			f.a.Put(tx, keys[0], *source-10)
			f.a.Put(tx, keys[1], *target+10)
		})
	}
	f.holds("1:0 2:30")
	f.logged("as in a swap")
}

// Close balances make many of these look like swaps.
func TestTwoTransfersThatReadFirst(t *testing.T) {
	f, changes := newFixture(t, 0, 0, 0), []int{-1, 1, -1, 1}
	for i := 0; i < 81*27; i++ {
		keys := []int{i % 3, i / 3 % 3, i / 9 % 3, i / 27 % 3}
		cents := []int{i / 81 % 3, i / 243 % 3, i / 729}
		f.do(func(tx tx) {
			for key, each := range cents {
				f.a.Put(tx, key+1, each)
			}
		})
		f.do(func(tx tx) {
			var held []*int
			for _, key := range keys {
				held = append(held, f.a.Get(tx, key+1))
			}
			for n, key := range keys {
				f.a.Put(tx, key+1, *held[n]+changes[n])
			}
		})
		for n, key := range keys {
			cents[key] += changes[n]
		}
		f.holds(fmt.Sprintf("1:%d 2:%d 3:%d", cents[0], cents[1], cents[2]))
	}
	f.logged("as in a swap")
}

func TestAnEqualRowWarns(t *testing.T) {
	f := newFixture(t, 1, 2, 3)
	f.do(func(tx tx) {
		row, _ := f.a.Get(tx, 1), f.a.Get(tx, 2)
		f.a.Put(tx, 1, *row+1)
		equal(t, *row, 1)
	})
	f.logged("table 'a'", "keep the old row")
	// Pointers follow in these swaps, because other commands that begin alike rely on that.
	for _, prepare := range []func(tx, *int){
		func(tx tx, _ *int) { f.a.Get(tx, 1) },
		func(tx tx, second *int) { f.a.Put(tx, 2, *f.a.Get(tx, 2)+10); *second += 100 },
	} {
		f.do(func(tx tx) {
			first, second := f.a.Get(tx, 1), f.a.Get(tx, 3)
			prepare(tx, second)
			f.a.Put(tx, 1, *second)
			f.a.Put(tx, 3, *first)
		})
		f.logged("show the new row")
	}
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
	f.logged("as in a swap")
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
	f.logged("as in a swap")
}

func TestChangesAfterPut(t *testing.T) {
	f, runs := newFixture(t, note{}), 0
	f.do(func(tx tx) {
		runs++
		row := f.a.Get(tx, 1)
		row.Text = "a"
		f.a.Put(tx, 1, *row)
		row.Text += "b"
	})
	equal(t, runs, 1)
	f.do(func(tx tx) {
		row := f.a.Get(tx, 1)
		f.a.Put(tx, 1, note{row.Text + "c", map[string]int{}})
		row.Text += "d"
		row.Marks["e"] = 1
	})
	f.holds("1:{abcd map[e:1]}")
}

func TestPointersShowTheNewRowInOneRun(t *testing.T) {
	f, runs := newFixture(t, 1, 2, 3), 0
	f.do(func(tx tx) {
		runs++
		for rows := f.a.Scan(tx, service.Range{}); rows.Next(); {
			f.a.Put(tx, rows.Key, *rows.Row+1)
			f.b.Put(tx, rows.Key, *rows.Row)
		}
	})
	equal(t, runs, 1)
	f.holds("1:2 2:3 3:4 1:2 2:3 3:4")
}

func TestAServiceCanDeclareThatPointersFollowPut(t *testing.T) {
	f := newFixture(t, 1, 2)
	f.PointersFollowPut = true
	f.do(func(tx tx) {
		row := f.a.Get(tx, 1)
		f.a.Put(tx, 1, *f.a.Get(tx, 2))
		equal(t, *row, 2)
	})
}

func TestAServiceCanDeclareThatPointersKeepTheOldRow(t *testing.T) {
	f := newFixture(t, 1, 2)
	f.PointersKeepOldRow = true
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
	f.PointersFollowPut = true
	_, err := service.NewHarness(f.TableService)
	equal(t, strings.Contains(fmt.Sprint(err), "sets both"), true)
}

func TestAnIndexHasTheNewRowWhilePointersKeepTheOld(t *testing.T) {
	s := newScript()
	s.PointersKeepOldRow = true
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
