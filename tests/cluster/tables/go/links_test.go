// links_test.go: stored rows that point into a row which Put then replaces.

package main

import (
	"encoding/json"
	"testing"

	"raftcs/service"
)

type purse struct {
	Code     [1]byte
	Cents    int
	Previous *int `json:",omitempty"`
}

type purseChange struct {
	Before *purse
	After  int
}

// changeLog has a purse of 5 cents under the key 1.
type changeLog[V any] struct {
	*fixture[purse]
	changes *service.Table[int, V]
}

func newChangeLog[V any](t *testing.T) changeLog[V] {
	old := newFixture(t, purse{Cents: 5})
	f := declareFixture[purse](t, old.log)
	changes := service.NewTable[int, V](f.TableService, "changes")
	f.harness = old.harness
	must(0, f.harness.Deploy(f.TableService))
	return changeLog[V]{f, changes}
}

func keepsWhatWasPut[V any](t *testing.T, describe func(*purse) V) {
	f, wanted := newChangeLog[V](t), string(must(json.Marshal(describe(&purse{Cents: 5}))))
	check := func(tx tx) { equal(t, string(must(json.Marshal(f.changes.Get(tx, 2)))), wanted) }
	f.do(func(tx tx) {
		row := f.a.Get(tx, 1)
		f.changes.Put(tx, 1, describe(row))
		f.changes.Rename(tx, 1, 2)
		f.a.Put(tx, 1, purse{Code: [1]byte{1}, Cents: 7})
		equal(t, row.Cents, 5)
		check(tx)
	})
	f.do(check)
}

func TestAStoredPointerKeepsTheReplacedRow(t *testing.T) {
	type inner struct{ Cents *int }
	type cyclic struct {
		inner
		Self *cyclic `json:"-"`
	}
	keepsWhatWasPut(t, func(p *purse) purseChange { return purseChange{Before: p, After: 7} })
	keepsWhatWasPut(t, func(p *purse) *inner { return &inner{&p.Cents} })
	keepsWhatWasPut(t, func(p *purse) []byte { return p.Code[:] })
	keepsWhatWasPut(t, func(p *purse) []*purse { return []*purse{p, nil, p} })
	keepsWhatWasPut(t, func(p *purse) map[int]inner { return map[int]inner{1: {&p.Cents}} })
	keepsWhatWasPut(t, func(p *purse) any { return map[string]any{"a": [1]inner{{&p.Cents}}} })
	keepsWhatWasPut(t, func(p *purse) any {
		value := &cyclic{inner: inner{&p.Cents}}
		value.Self = value
		return value
	})
}

func TestARowMayPointIntoTheRowThatItReplaces(t *testing.T) {
	f := newFixture(t, purse{Cents: 5})
	f.do(func(tx tx) {
		for _, cents := range []int{7, 9} {
			f.a.Put(tx, 1, purse{Cents: cents, Previous: &f.a.Get(tx, 1).Cents})
		}
	})
	f.do(func(tx tx) { equal(t, *f.a.Get(tx, 1).Previous, 7) })
}

func TestAPointerAssignedInPlaceKeepsTheReplacedRow(t *testing.T) {
	f := newChangeLog[purseChange](t)
	f.do(func(tx tx) {
		f.changes.Put(tx, 1, purseChange{})
		f.changes.Get(tx, 1).Before = f.a.Get(tx, 1)
		f.a.Put(tx, 1, purse{Cents: 7})
	})
	f.do(func(tx tx) { equal(t, f.changes.Get(tx, 1).Before.Cents, 5) })
}
