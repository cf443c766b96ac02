// pointers_test.go: what a row's pointer means after Put, and after its command.

package main

import (
	"fmt"
	"math/rand"
	"testing"
	"time"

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
	f.logged("taken to mean")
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
	f.logged("taken to mean")
}

func TestArchivingAReplacedRowDoesNotChangeTheNewOne(t *testing.T) {
	f := newFixture(t, stamped{Cents: 5, Stamp: 1})
	f.fails("That decides a[key].stamp", func(tx tx) {
		old := f.a.Get(tx, 1)
		f.a.Put(tx, 1, stamped{old.Cents, 2})
		old.Stamp = 3
		f.b.Put(tx, 1, *old)
	})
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
	f.logged("taken to mean")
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
	f.logged("assigns to the new row")
}

type stamped struct {
	Cents int
	Stamp int64
}

func TestAnAmbiguousPointerFails(t *testing.T) {
	f := newFixture(t, stamped{Cents: 20}, stamped{Cents: 10})
	for part, use := range map[string]func(tx, *stamped){
		"b[key].cents": func(tx tx, p *stamped) {
			f.b.Put(tx, rand.Int(), stamped{p.Cents, rand.Int63()})
		},
		"b[key]":       func(tx tx, p *stamped) { f.b.Put(tx, p.Cents, stamped{}) },
		"a[key].cents": func(tx tx, p *stamped) { f.a.Put(tx, 1, *p) },
		"a[key].stamp": func(tx tx, p *stamped) { f.a.Get(tx, 1).Stamp = int64(p.Cents) },
		"a push":       func(tx tx, p *stamped) { tx.Push(1, "paid", time.Now(), p.Cents) },
	} {
		for _, cents := range []int{5, 10} { // the latter looks like the start of a swap
			f.fails("That decides "+part, func(tx tx) {
				row, _ := f.a.Get(tx, 1), f.a.Get(tx, 2)
				f.a.Put(tx, 1, stamped{Cents: cents})
				use(tx, row)
			})
		}
	}
	f.fails("That decides a failure", func(tx tx) {
		for row := f.a.Get(tx, 1); row.Cents > 0; {
			f.a.Put(tx, 1, stamped{Cents: row.Cents - 1})
		}
	})
	f.holds("1:{20 0} 2:{10 0}")
}

func TestAServiceCanDeclareThatPointersFollowPut(t *testing.T) {
	type args struct{ Cents int }
	for _, follows := range []bool{false, true} {
		s := newScript()
		s.PointersFollowPut = follows
		pay := service.TableCommand(s.TableService, "pay", func(tx tx, a args) (int, error) {
			row := s.prices.Get(tx, "1.0")
			if s.prices.Put(tx, "1.00", *row-a.Cents); *row < 0 {
				return 0, service.Refuse(1, "no funds")
			}
			return *row, nil
		})
		s.open(t).do(func(tx tx) { s.prices.Put(tx, "1", 10) })
		left, err := pay.Run(s.harness, args{3})
		_, refusal := pay.Run(s.harness, args{30})
		if follows {
			equal(t, []any{left, err, refusal}, []any{7, nil, service.Refuse(1, "no funds")})
		} else {
			failed(t, err, "That decides the result")
			failed(t, refusal, "That decides a refusal")
		}
	}
}

func TestARandomMethodTakesEffectOnce(t *testing.T) {
	f, runs := newFixture(t, stamped{}, stamped{}), 0
	for i := 0; i < 200; i++ {
		f.do(func(tx tx) {
			runs++
			for key, cents := range map[int]int{1: 1, 2: 2} {
				f.a.Put(tx, key, stamped{f.a.Get(tx, key).Cents + cents, time.Now().UnixNano()})
			}
			f.b.Put(tx, runs, stamped{Cents: runs % 2})
			f.b.Get(tx, runs).Stamp = rand.Int63n(2)
			tx.Push(1, "done")
		})
		equal(t, len(f.harness.Pushes()), 1)
	}
	f.do(func(tx tx) { equal(t, []int{f.a.Get(tx, 2).Cents, f.b.Len(tx)}, []int{400, 200}) })
	f.logged("a[key].stamp", "cannot be checked")
}

func TestAChangeAfterTheCommandWarns(t *testing.T) {
	f := newFixture(t, 1)
	var kept *int
	f.do(func(tx tx) { kept = f.a.Get(tx, 1) })
	inGoroutine(func() { *kept++ })
	f.do(func(tx) {})
	f.logged("warning", "table 'a' was changed after the command")
}
