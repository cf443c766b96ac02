// snapshot_test.go: a replica reports the references that a restore leaves stale.

package service

import (
	"log"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

type fakeNode struct{ warnings []string }

func (n *fakeNode) ask(...any) any   { return statusOK }
func (n *fakeNode) warn(text string) { n.warnings = append(n.warnings, text) }

type shelf struct {
	Items []int
	first *int `raftcs:"-"`
}

type shop struct {
	Owners map[string]int
	Shelf  shelf
	hidden any `raftcs:"-"`
}

func startShop(prepare func(*shop)) (*fakeNode, handler) {
	node := &fakeNode{}
	return node, (&Type[shop]{New: func() *shop {
		state := &shop{Owners: map[string]int{}, Shelf: shelf{Items: []int{1, 2}}}
		prepare(state)
		return state
	}}).instantiate(node)
}

func (n *fakeNode) expectWarning(t *testing.T, words string) {
	t.Helper()
	if len(n.warnings) != 1 || !strings.Contains(n.warnings[0], words) {
		t.Errorf("expected one warning with %q, got %q", words, n.warnings)
	}
}

func TestAnAliasOfTheStateIsReported(t *testing.T) {
	type view struct{ parts map[string]any }
	for words, prepare := range map[string]func(*shop){
		"memory of the field 'owners'": func(s *shop) { s.hidden = s.Owners },
		"memory of the field 'shelf'": func(s *shop) {
			s.hidden = view{map[string]any{"last": &s.Shelf.Items[1]}}
		},
		"hidden refers to": func(s *shop) {
			first := &atomic.Pointer[int]{}
			first.Store(&s.Shelf.Items[0])
			s.hidden = first
		},
		"hidden holds a closure": func(s *shop) {
			owners := s.Owners
			s.hidden = func() int { return len(owners) }
		},
		"first inside the field 'shelf'": func(s *shop) { s.Shelf.first = &s.Shelf.Items[0] },
	} {
		node, _ := startShop(prepare)
		node.expectWarning(t, words)
	}
}

func TestOtherOmittedValuesAreNotReported(t *testing.T) {
	defaults := map[string]int{}
	node, handle := startShop(func(s *shop) {
		cycle := map[int]any{}
		cycle[0], s.Owners = cycle, defaults
		s.hidden = []any{s, &s.Owners, defaults, cycle, nil, regexp.MustCompile("a+"),
			log.New(os.Stderr, "", 0), func(s *shop) int { return len(s.Owners) }}
	})
	if handle("snapshot", nil); len(node.warnings) > 0 {
		t.Error(node.warnings)
	}
}

func TestAChangedPackageVariableIsReportedOnce(t *testing.T) {
	shared := map[string]int{}
	node, handle := startShop(func(s *shop) { s.Owners = shared })
	shared["ann"] = 1
	handle("snapshot", nil)
	handle("snapshot", nil)
	node.expectWarning(t, "initial value of the field 'owners'")
}
