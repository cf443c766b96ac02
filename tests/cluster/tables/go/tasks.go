// tasks.go: the service of test_tasks.py in Go.

package main

import (
	"time"

	"raftcs/service"
)

func seats() *service.TableService {
	type releaseArgs struct {
		Seat   string
		Amount int64
	}
	type holdArgs struct {
		Seat string
		Ms   int64
	}
	type tipArgs struct {
		Seat   string
		UnixMs int64
	}
	s := &service.TableService{ID: "org.test.seats", Timeout: 30 * time.Second}
	counts := service.NewTable[string, int64](s, "counts")
	count := func(tx tx, key string) int64 {
		if row := counts.Get(tx, key); row != nil {
			return *row
		}
		return 0
	}
	add := func(tx tx, key string, amount int64) { counts.Put(tx, key, count(tx, key)+amount) }

	release := service.TableTask(s, "release", func(tx tx, a releaseArgs) error {
		add(tx, a.Seat, a.Amount)
		return nil
	})
	countHour := func(tx tx, _ none) error {
		add(tx, "tick", 1)
		return nil
	}
	service.TableTask(s, "tick", countHour).Every(time.Hour)
	service.TableCommand(s, "hold", func(tx tx, a holdArgs) (none, error) {
		release.Named(a.Seat).Schedule(tx, time.Duration(a.Ms)*time.Millisecond, releaseArgs{a.Seat, 1})
		return none{}, nil
	})
	service.TableCommand(s, "tip", func(tx tx, a tipArgs) (none, error) {
		release.ScheduleAt(tx, time.UnixMilli(a.UnixMs), releaseArgs{a.Seat, 10})
		return none{}, nil
	})
	service.TableCommand(s, "keep", func(tx tx, a struct{ Seat string }) (none, error) {
		tx.Cancel(a.Seat)
		return none{}, nil
	})
	service.TableQuery(s, "count", func(tx tx, a struct{ Key string }) (int64, error) {
		return count(tx, a.Key), nil
	}).IgnoresTime()
	service.TableQuery(s, "clock", func(tx tx, _ none) (int64, error) { return tx.NowMs, nil })
	s.OnSessionStart = func(tx tx) error {
		if zone, found := tx.Capabilities()["zone"]; found {
			add(tx, "zone:"+zone, 1)
		}
		return nil
	}
	return s
}
