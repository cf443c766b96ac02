// watches_test.go: live queries in a harness and in an embedded node.

package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

func statusOf[T any](_ T, err error) raftcs.Status {
	failure := &raftcs.Error{}
	errors.As(err, &failure)
	return failure.Status
}

func TestWatchesInAHarness(t *testing.T) {
	s := secondJobs()
	s.whoami.IgnoresCaller()
	h := harnessOf(t, s.TableService)
	equal(t, must(s.whoami.Run(h, none{})), 0)
	equal(t, statusOf(s.put.WatchIn(h, jobPut{})), raftcs.InvalidArgument)
	w := must(s.find.WatchIn(h, jobName{"a"}))
	_, err := w.Next()
	equal(t, err, service.Refuse(1, "no such job"))
	equal(t, statusOf(w.Next()), raftcs.TimedOut)
	must(s.put.Run(h, jobPut{ID: 7, Name: "a"}))
	equal(t, must(w.Next()), 7)

	repeating := must(s.find.Repeat().WatchIn(h, jobName{"a"}))
	for due := 1; due < 4; due++ {
		must(s.put.Run(h, jobPut{ID: 7, Name: "a", Due: due}))
		equal(t, must(repeating.Next()), 7)
		equal(t, statusOf(repeating.Next()), raftcs.TimedOut)
		equal(t, statusOf(w.Next()), raftcs.TimedOut)
	}
}

func TestAWatchRepeatsAnEqualResult(t *testing.T) {
	s := secondJobs()
	client := startNode(t, nil, s.TableService).Client()
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	must(s.put.Call(ctx, client, jobPut{ID: 7, Name: "a"}))
	results := must(s.find.Repeat().Watch(ctx, client, jobName{"a"})).Results(ctx)
	for due := 1; due < 4; due++ {
		equal(t, (<-results).Value, 7)
		must(s.put.Call(ctx, client, jobPut{ID: 7, Name: "a", Due: due}))
	}
}

func TestAnInterruptedWatchLosesNothing(t *testing.T) {
	s := secondJobs()
	get := service.TableQuery(s.TableService, "get",
		func(tx tx, _ none) (*jobRow, error) { return s.jobs.Get(tx, 0), nil })
	client := startNode(t, nil, s.TableService).Client()
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	w := must(get.Watch(ctx, client, none{}))
	for due := 0; due < 40; due++ {
		_, index, err := s.put.CallWithIndex(ctx, client, jobPut{Due: due})
		must(0, err)
		brief, cancel := context.WithCancel(ctx)
		time.AfterFunc(time.Duration(due)*20*time.Microsecond, cancel)
		var row *jobRow
		if due%2 == 0 {
			row, _ = w.Next(brief)
		} else {
			w.Results(brief) // without a reader
		}
		if <-brief.Done(); row == nil {
			row = must(w.Next(ctx))
		}
		equal(t, []any{row.Due, w.Index() >= index}, []any{due, true})
	}
	go w.Close()
	equal(t, statusOf(w.Next(ctx)), raftcs.Closed)

	life, end := context.WithCancel(ctx)
	for _, finish := range []func(){end, client.Close} {
		results := must(get.Watch(life, client, none{})).Results(ctx)
		equal(t, (<-results).Value.Due, 39)
		finish()
		_, isOpen := <-results
		equal(t, []any{isOpen, ctx.Err()}, []any{false, nil})
		life = ctx
	}
}
