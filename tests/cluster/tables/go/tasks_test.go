// tasks_test.go: tasks and capabilities, without a cluster.

package main

import (
	"errors"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

type countdownArgs struct {
	Left int `default:"2"`
}

var (
	launch    = &service.TableService{ID: "org.test.launch"}
	countdown service.Task[countdownArgs]
)

func init() { countdown = service.TableTask(launch, "countdown", countDown).Every(time.Hour) }

func countDown(tx tx, a countdownArgs) error {
	tx.Push(1, "left", a.Left)
	if a.Left > 0 {
		countdown.Schedule(tx, time.Second, countdownArgs{a.Left - 1})
	}
	return nil
}

func TestAPeriodicTaskSchedulesItself(t *testing.T) {
	h := harnessOf(t, launch)
	for i, span := range []time.Duration{0, time.Minute, time.Hour} {
		must(0, h.Advance(span))
		equal(t, len(h.Pushes()), i+1)
	}
}

func TestTasksTakeRecordsAndNames(t *testing.T) {
	type args struct{ Note note }
	var seen []note
	s := newScript()
	file := service.TableTask(s.TableService, "file", func(_ tx, a args) error {
		seen = append(seen, a.Note)
		return nil
	})
	marked := func(text string) note { return note{text, map[string]int{"a": 1}} }
	s.open(t).do(func(tx tx) {
		file.Named("").Schedule(tx, 0, args{marked("replaced")})
		file.Named("").Schedule(tx, time.Second, args{marked("named")})
		file.Named("x").Schedule(tx, 0, args{marked("cancelled")})
		tx.Cancel("x")
		twice := args{marked("twice")}
		file.Schedule(tx, time.Minute, twice)
		file.ScheduleAt(tx, time.Now().Add(time.Hour), twice)
		twice.Note.Marks["a"]++
	})
	must(0, s.harness.Advance(time.Minute))
	equal(t, seen, []note{marked("named"), marked("twice")})
	must(0, s.harness.Advance(2*time.Hour))
	equal(t, seen[2:], []note{marked("twice")})
}

func TestWrongSchedulesFail(t *testing.T) {
	type args struct{ State state }
	s := newScript()
	mark := service.TableTask(s.TableService, "mark", func(tx, args) error { return nil })
	s.open(t)
	scheduling := func(task service.Task[args], value state) func(tx) error {
		return func(tx tx) error { task.Schedule(tx, 0, args{value}); return nil }
	}
	failed(t, s.try(s.command, scheduling(mark, "lost")), "task 'mark' with wrong arguments")
	failed(t, s.try(s.command, scheduling(service.Task[args]{}, "open")), "add it with TableTask")
	failed(t, s.try(s.query, scheduling(mark, "open")), "query")
}

func TestOnlyTheStartHookHasCapabilities(t *testing.T) {
	var seen []map[string]string
	s := newScript()
	s.OnSessionStart = func(tx tx) error { seen = append(seen, tx.Capabilities()); return nil }
	h := s.open(t).harness
	s.do(func(tx) {})
	equal(t, errors.Is(h.UseCapabilities("zone=eu"), raftcs.BadState), true)
	must(0, h.UseSession(2, ""))
	must(0, h.UseCapabilities("zone=eu,gpu=a100"))
	failed(t, s.try(s.command, s.OnSessionStart), "only OnSessionStart has capabilities")
	equal(t, seen, []map[string]string{{}, {"gpu": "a100", "zone": "eu"}})
}
