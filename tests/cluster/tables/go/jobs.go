// The service and the client of test_jobs.py in Go.

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"raftcs"
	"raftcs/service"
)

type jobRow struct {
	Name, State string
	Due         int
	Owner       *string
	Urgent      bool
}

type jobPut struct {
	ID          int
	Name, State string
	Due         int
	Owner       *string
	Urgent      bool
}

type (
	jobName  struct{ Name string }
	jobCount struct{ Count int }
)

type jobService struct {
	*service.TableService
	jobs            *service.Table[int, jobRow]
	byName, byOwner *service.UniqueIndex[int, jobRow]
	byState         *service.Index[int, jobRow]
	put             service.Method[jobPut, none]
	whoami          service.Method[none, int]
	find            service.Method[jobName, int]
	nextUp          service.Method[jobCount, []string]
}

func firstJobs() *jobService {
	s := &jobService{TableService: &service.TableService{ID: "org.test.jobs"}}
	s.jobs = service.NewTable[int, jobRow](s.TableService, "jobs")
	s.put = service.TableCommand(s.TableService, "put", func(tx tx, a jobPut) (none, error) {
		s.jobs.Put(tx, a.ID, jobRow{a.Name, a.State, a.Due, a.Owner, a.Urgent})
		return none{}, nil
	})
	service.TableCommand(s.TableService, "remove", func(tx tx, a struct{ ID int }) (none, error) {
		s.jobs.Delete(tx, a.ID)
		return none{}, nil
	})
	s.whoami = service.TableQuery(s.TableService, "whoami",
		func(tx tx, _ none) (int, error) { return int(tx.SessionID()), nil })
	return s
}

func secondJobs() *jobService {
	s := firstJobs()
	s.byName = service.NewUniqueIndex(s.jobs, "by_name", "name")
	s.byState = service.NewIndex(s.jobs, "by_state", "state", "due")
	s.byOwner = service.NewUniqueIndex(s.jobs, "by_owner", "owner")
	s.addQueries(s.TableService)
	s.addCommands(s.TableService)
	return s
}

func scannedKeys[K, V any](rows *service.Rows[K, V]) (keys []K) {
	for rows.Next() {
		keys = append(keys, rows.Key)
	}
	return keys
}

func (s *jobService) addQueries(to *service.TableService) {
	s.find = service.TableQuery(to, "find", func(tx tx, a jobName) (int, error) {
		if id, row := s.byName.Get(tx, a.Name); row != nil {
			return id, nil
		}
		return 0, service.Refuse(1, "no such job")
	})
	service.TableQuery(to, "owned", func(tx tx, a struct{ Owner *string }) ([]int, error) {
		return scannedKeys(s.byOwner.Scan(tx, service.Range{Prefix: a.Owner})), nil
	})
	byUrgent := service.NewIndex(s.jobs, "by_urgent", "urgent", "$key")
	service.TableQuery(to, "urgent", func(tx tx, _ none) ([]int, error) {
		return scannedKeys(byUrgent.Scan(tx, service.Range{Prefix: true})), nil
	})
	s.nextUp = service.TableQuery(to, "next_up", func(tx tx, a jobCount) (names []string, _ error) {
		rows := s.byState.Scan(tx, service.Range{Prefix: "ready"})
		for len(names) < a.Count && rows.Next() {
			names = append(names, rows.Row.Name)
		}
		return names, nil
	}).IgnoresCaller().IgnoresTime()
	service.TableQuery(to, "between", func(tx tx, a struct {
		State     string
		Low, High int
		Reverse   bool
	}) ([]int, error) {
		return scannedKeys(s.byState.Scan(tx, service.Range{
			Start: []any{a.State, a.Low}, Stop: []any{a.State, a.High}, Reverse: a.Reverse})), nil
	})
}

func (s *jobService) addCommands(to *service.TableService) {
	service.TableCommand(to, "postpone", func(tx tx, a struct{ Delay int }) (count int, _ error) {
		for rows := s.byState.Scan(tx, service.Range{Prefix: "ready"}); rows.Next(); count++ {
			rows.Row.Due += a.Delay
		}
		return count, nil
	})
	service.TableCommand(to, "swap", func(tx tx, a struct{ First, Second int }) (none, error) {
		first, second := s.jobs.Get(tx, a.First), s.jobs.Get(tx, a.Second)
		first.Name, second.Name = second.Name, first.Name
		return none{}, nil
	})
	service.TableCommand(to, "rename", func(tx tx, a struct {
		ID   int
		Name string
	}) (int, error) {
		s.jobs.Get(tx, a.ID).Name = a.Name
		_, row := s.byName.Get(tx, a.Name)
		row.Due++
		return s.jobs.Get(tx, a.ID).Due, nil
	})
}

func printJobsAnswer(value any, err error) {
	var refused *service.Refused
	switch names, isList := value.([]string); {
	case errors.As(err, &refused):
		fmt.Println("refused", refused.Code)
	case errors.Is(err, raftcs.TimedOut):
		fmt.Println("timeout")
	case errors.Is(err, raftcs.AlreadyExists):
		fmt.Println("duplicate")
	case err != nil:
		fmt.Println(err)
	case isList:
		fmt.Println(strings.Join(names, ","))
	default:
		fmt.Println(value)
	}
}

func runJobsClient(endpoints string) {
	s, client, ctx := secondJobs(), must(raftcs.Dial(endpoints)), context.Background()
	defer client.Close()
	names := must(s.nextUp.Watch(ctx, client, jobCount{2}))
	session := must(s.whoami.Watch(ctx, client, none{}))
	var found <-chan service.WatchResult[int]
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch lines.Text() {
		case "next":
			printJobsAnswer(names.Next(ctx))
		case "quiet":
			brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
			printJobsAnswer(names.Next(brief))
			cancel()
		case "async":
			if found == nil {
				found = must(s.find.Watch(ctx, client, jobName{"z"})).Results(ctx)
			}
			result := <-found
			printJobsAnswer(result.Value, result.Err)
		case "whoami":
			printJobsAnswer(session.Next(ctx))
		case "duplicate":
			printJobsAnswer(s.put.Call(ctx, client, jobPut{ID: 90, Name: "a", State: "done"}))
		case "index":
			_, index, err := s.put.CallWithIndex(ctx, client, jobPut{ID: 91, Name: "own", State: "done"})
			bounded := raftcs.WithBounds(ctx, raftcs.Bounds{MinIndex: must(index, err)})
			fmt.Println(index, must(s.find.Call(bounded, client, jobName{"own"})))
		}
	}
}
