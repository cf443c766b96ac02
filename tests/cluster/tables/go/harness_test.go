// harness_test.go: what the shared tests do not cover, without a cluster.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

type note struct {
	Text  string
	Marks map[string]int
}

// A script service runs the function that a test gives it.
type script struct {
	*service.TableService
	notes          *service.Table[historyKey, note]
	prices         *service.Table[service.Decimal, int]
	command, query service.Method[none, none]
	body           func(tx tx) error
	harness        *service.Harness
}

func newScript() *script {
	s := &script{TableService: &service.TableService{ID: "org.test.script"}}
	s.notes = service.NewTable[historyKey, note](s.TableService, "notes")
	s.prices = service.NewTable[service.Decimal, int](s.TableService, "prices")
	run := func(tx tx, _ none) (none, error) { return none{}, s.body(tx) }
	s.command = service.TableCommand(s.TableService, "command", run)
	s.query = service.TableQuery(s.TableService, "query", run)
	return s
}

func harnessOf(t *testing.T, s *service.TableService) *service.Harness {
	h := must(service.NewHarness(s))
	t.Cleanup(h.Close)
	return h
}

func (s *script) open(t *testing.T) *script {
	s.harness = harnessOf(t, s.TableService)
	return s
}

func (s *script) try(method service.Method[none, none], body func(tx tx) error) error {
	s.body = body
	_, err := method.Run(s.harness, none{})
	return err
}

func (s *script) do(body func(tx tx)) {
	must(0, s.try(s.command, func(tx tx) error { body(tx); return nil }))
}

func equal(t *testing.T, found, wanted any) {
	t.Helper()
	if !reflect.DeepEqual(found, wanted) {
		t.Errorf("found %#v, wanted %#v", found, wanted)
	}
}

func failed(t *testing.T, err error, reason string) {
	t.Helper()
	var failure *raftcs.Error
	if !errors.As(err, &failure) || failure.Status != raftcs.PluginFailed ||
		failure.Outcome != raftcs.NotApplied || !strings.Contains(failure.Text, reason) {
		t.Errorf("found %v, wanted a failure with %q", err, reason)
	}
}

func TestScans(t *testing.T) {
	s := newScript().open(t)
	s.do(func(tx tx) {
		for _, key := range []historyKey{{"b", 2}, {"a", 1}, {"b", -1}, {"bb", 0}, {"c", 3}} {
			s.notes.Put(tx, key, note{})
		}
		for wanted, keys := range map[string]service.Range{
			"a1 b-1 b2 bb0 c3 ": {},
			"b2 b-1 ":           {Prefix: "b", Reverse: true},
			"b2 bb0 ":           {Start: historyKey{"b", 0}, Stop: []any{"c"}},
		} {
			found := ""
			for rows := s.notes.Scan(tx, keys); rows.Next(); {
				found += fmt.Sprint(rows.Key.Source, rows.Key.Index, " ")
			}
			equal(t, found, wanted)
		}
		for rows := s.notes.Scan(tx, service.Range{Stop: "c"}); rows.Next(); {
			rows.Row.Text = "a deleted row is not written back"
			equal(t, s.notes.Delete(tx, rows.Key), true)
		}
		equal(t, s.notes.Delete(tx, historyKey{}), false)
	})
	s.do(func(tx tx) {
		equal(t, []any{s.notes.Len(tx), s.notes.Has(tx, historyKey{"c", 3}),
			s.notes.Get(tx, historyKey{}) == nil}, []any{1, true, true})
	})
}

func TestRowsChangedInPlaceAreWrittenBack(t *testing.T) {
	s, key := newScript().open(t), historyKey{"a", 1}
	s.do(func(tx tx) {
		marks := map[string]int{}
		s.notes.Put(tx, key, note{"first", marks})
		marks["after put"] = 1
		s.prices.Put(tx, "1.50", 1)
		s.prices.Put(tx, "2.0", 1)
	})
	s.do(func(tx tx) {
		early := s.notes.Get(tx, key)
		s.notes.Put(tx, key, note{"second", early.Marks})
		s.notes.Get(tx, key).Text += "!"
		for rows := s.notes.Scan(tx, service.Range{}); rows.Next(); {
			rows.Row.Marks["in scan"] = 2
		}
		*s.prices.Get(tx, "1.5") += 10
		*s.prices.Get(tx, "1.500") += 100
		*s.prices.Get(tx, "2") += 1
		equal(t, []bool{s.prices.Delete(tx, "2.00"), s.prices.Delete(tx, "1")}, []bool{true, false})
	})
	must(0, s.try(s.query, func(tx tx) error { s.notes.Get(tx, key).Text = "a copy"; return nil }))
	s.do(func(tx tx) {
		equal(t, *s.notes.Get(tx, key), note{"second!", map[string]int{"after put": 1, "in scan": 2}})
		equal(t, []int{*s.prices.Get(tx, "15e-1"), s.prices.Len(tx)}, []int{111, 1})
	})
}

func inGoroutine(body func()) {
	var group sync.WaitGroup
	group.Add(1)
	go func() { defer group.Done(); body() }()
	group.Wait()
}

func TestAMistakeFailsOnlyItsCall(t *testing.T) {
	s, key := newScript().open(t), historyKey{}
	var old tx
	s.do(func(tx tx) { old = tx })
	inGoroutine(func() { s.notes.Len(old); t.Error("a Tx works after its call") })
	for reason, body := range map[string]func(tx tx) error{
		"plain error":               func(tx) error { return errors.New("plain error") },
		"dereference (harness_test": func(tx tx) error { s.notes.Get(tx, key).Text = ""; return nil },
		"panic: ":                   func(tx) error { panic(nil) },
		"from 1 to 999999":          func(tx) error { return service.Refuse(1<<32+1, "") },
		"no method for timers":      func(tx tx) error { tx.After(0, ""); return nil },
		"must be of type decimal":   func(tx tx) error { s.prices.Has(tx, "x"); return nil },
		"another service":           func(tx tx) error { samples.Len(tx); return nil },
		"only inside their method":  func(tx) error { s.notes.Len(old); return nil },
		"on the goroutine": func(tx tx) error {
			inGoroutine(func() { s.notes.Put(tx, key, note{}) })
			return nil
		},
		"a row of table 'notes'": func(tx tx) error {
			s.notes.Put(tx, key, note{})
			s.notes.Get(tx, key).Text = "\xff"
			return nil
		},
	} {
		failed(t, s.try(s.command, func(tx tx) error {
			s.prices.Put(tx, "1", 1)
			tx.Push(1, "lost")
			return body(tx)
		}), reason)
	}
	failed(t, s.try(s.query, func(tx tx) error { s.prices.Put(tx, "1", 1); return nil }), "query")
	equal(t, s.try(s.command, func(tx tx) error {
		s.prices.Put(tx, "1", 1)
		return fmt.Errorf("wrapped: %w", service.Refuse(7, "no"))
	}), service.Refuse(7, "no"))
	s.do(func(tx tx) { equal(t, s.prices.Len(tx)+s.notes.Len(tx)+len(s.harness.Pushes()), 0) })
}

func TestUsersCannotReadASharedSession(t *testing.T) {
	s := newScript().open(t)
	must(0, s.harness.UseSession(4, "gateway"))
	s.do(func(tx tx) { equal(t, tx.SessionID(), uint64(4)) })
	must(0, s.harness.UseUser("bob"))
	s.do(func(tx tx) { equal(t, tx.User, "bob") })
	failed(t, s.try(s.command, func(tx tx) error { tx.SessionID(); return nil }), "share it")
}

func TestTimersHooksAndPushes(t *testing.T) {
	s := newScript()
	report := func(tx tx, name string) error {
		tx.Push(9, name, fmt.Sprint(tx.SessionID(), tx.Caller), time.Duration(tx.NowMs)*time.Millisecond)
		return nil
	}
	s.OnTimer = report
	s.OnSessionStart = func(tx tx) error { return report(tx, "start") }
	s.OnSessionEnd = func(tx tx) error { return report(tx, "end") }
	h := s.open(t).harness
	must(0, h.UseSession(4, "ann"))
	must(0, h.UseUser("bob"))
	s.do(func(tx tx) {
		equal(t, tx.Caller+" "+tx.User, "ann bob")
		tx.After(time.Minute, "minute")
		tx.After(time.Second, "cancelled")
		tx.Cancel("cancelled")
		tx.At(time.Now().Add(time.Hour), "hour")
	})
	must(0, h.Advance(59*time.Minute))
	must(0, h.EndSession(4))
	var seen []string
	for _, push := range h.Pushes() {
		var who string
		var now time.Duration
		name := must(service.ReadPush(push.Request, &who, &now))
		seen = append(seen, fmt.Sprintf("%d %s %s %v", push.Session, name, who, now))
	}
	equal(t, seen, []string{"9 start 4ann 0s", "9 minute 0 1m0s", "9 end 4ann 59m0s"})
	must(0, h.Advance(time.Hour))
	equal(t, len(h.Pushes()), 1)
}

type level uint8

func (level) EnumValues() []level { return []level{1, 2} }

type extended struct {
	Text  string `was:"words, phrase" doc:"A \"text\"."`
	Marks map[string]int
	Level level                   `default:"2"`
	Wait  time.Duration           `default:"1m"`
	Day   *service.Date           `default:"2024-02-29"`
	Price service.Decimal         `default:""`
	Seen  map[historyKey]struct{} `default:""`
	Extra any                     `default:"[9007199254740993]"`
}

func TestDeployment(t *testing.T) {
	type phrase struct {
		Phrase string
		Marks  map[string]int
	}
	first := &service.TableService{ID: "org.test.script"}
	old := service.NewTable[historyKey, phrase](first, "notes")
	write := service.TableCommand(first, "write", func(tx tx, _ none) (none, error) {
		old.Put(tx, historyKey{}, phrase{Phrase: "kept"})
		return none{}, nil
	})
	h := harnessOf(t, first)
	wrong := &service.TableService{ID: first.ID}
	service.NewTable[historyKey, int](wrong, "notes")
	equal(t, errors.Is(h.Deploy(wrong), raftcs.VersionMismatch), true)
	must(write.Run(h, none{}))

	second := &service.TableService{ID: first.ID}
	notes := service.NewTable[historyKey, extended](second, "notes")
	read := service.TableQuery(second, "read",
		func(tx tx, _ none) (*extended, error) { return notes.Get(tx, historyKey{}), nil })
	must(0, h.Deploy(second))
	equal(t, *must(read.Run(h, none{})), extended{"kept", map[string]int{}, 2, time.Minute,
		&service.Date{Year: 2024, Month: 2, Day: 29}, "0", map[historyKey]struct{}{},
		[]any{json.Number("9007199254740993")}})
	olderClient := service.TableQuery[none, struct{ Text string }](first, "read", nil)
	equal(t, must(olderClient.Run(h, none{})).Text, "kept")
	byFormerName := service.TableQuery[none, struct{ Phrase *string }](first, "read", nil)
	kept := "kept"
	equal(t, must(byFormerName.Run(h, none{})).Phrase, &kept)
	equal(t, must(must(byFormerName.WatchIn(h, none{})).Next()).Phrase, &kept)
	h.Close()
	equal(t, errors.Is(h.Advance(0), raftcs.Closed), true)
}

func TestHundredsOfLiveServicesEachRunTheirOwnCode(t *testing.T) {
	var harnesses [300]*service.Harness
	var queries [len(harnesses)]service.Method[none, int]
	for i := range harnesses {
		number := i
		s := &service.TableService{ID: "org.test.numbered"}
		queries[i] = service.TableQuery(s, "number", func(tx, none) (int, error) { return number, nil })
		harnesses[i] = harnessOf(t, s)
	}
	for i, h := range harnesses {
		equal(t, must(queries[i].Run(h, none{})), i)
		h.Close()
	}
}

func TestTheClientPassesValueTypes(t *testing.T) {
	h := harnessOf(t, values)
	given := sample{time.Unix(-1, 1).UTC(), service.Date{Year: 1, Month: 1, Day: 1}, -1,
		service.UUID{15: 255}, "1.50", "sold", json.RawMessage(`{"<":1.0}`), 0.1, [4]byte{1},
		map[string]struct{}{"b": {}, "aa": {}}, service.Pair[string, int64]{First: "x", Second: 1}}
	equal(t, must(putSample.Run(h, struct{ Sample sample }{given})), given)
	equal(t, must(sampleKeys.Run(h, none{})), []sampleKey{{"1.5", given.When, given.ID}})
	given.When = given.When.AddDate(9000, 0, 0)
	var refused *service.Refused
	_, err := putSample.Run(h, struct{ Sample sample }{given})
	equal(t, errors.As(err, &refused) && refused.Code == service.WrongArguments, true)

	exact := &service.TableService{ID: "org.test.exact"}
	service.TableQuery(exact, "third", func(tx, none) (float64, error) { return 1.0 / 3, nil })
	narrow := service.TableQuery[none, float32](&service.TableService{}, "third", nil)
	_, err = narrow.Run(harnessOf(t, exact), none{})
	equal(t, errors.Is(err, raftcs.Malformed), true)
}

type tree struct{ Children []tree }

func TestWrongDeclarationsAreExplained(t *testing.T) {
	type wrongDefault struct {
		N int `default:"x"`
	}
	s := &service.TableService{ID: "org.test.wrong"}
	for reason, declare := range map[string]func(){
		"recursive":        func() { service.NewTable[int, tree](s, "a") },
		"in the field C":   func() { service.NewTable[int, struct{ C chan int }](s, "a") },
		`the default "x"`:  func() { service.NewTable[int, wrongDefault](s, "a") },
		"a key is a strin": func() { service.NewTable[bool, int](s, "a"); must(service.NewHarness(s)) },
	} {
		func() {
			defer func() {
				if found := fmt.Sprint(recover()); !strings.Contains(found, reason) {
					t.Errorf("found %q, wanted %q", found, reason)
				}
			}()
			declare()
		}()
	}
}
