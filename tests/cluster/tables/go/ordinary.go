// The service of test_compiled_programs.py in Go.

package main

import (
	"log"
	"strings"
	"time"

	"raftcs/service"
)

func ordinary() *service.TableService {
	type visitor struct {
		Name   string
		Visits int
		Seen   time.Time
	}
	s := &service.TableService{ID: "org.test.ordinary"}
	visitors := service.NewTable[int, visitor](s, "visitors")
	totals := service.NewTable[string, int](s, "totals")
	byName := service.NewUniqueIndex(visitors, "by_name", "name")
	service.TableCommand(s, "visit", func(tx tx, args struct{ Name string }) (int, error) {
		name := strings.TrimSpace(args.Name)
		if !totals.Has(tx, name) {
			totals.Put(tx, name, 0)
			visitors.Put(tx, visitors.Len(tx), visitor{Name: name})
		}
		id, row := byName.Get(tx, name)
		changed := *row
		changed.Visits, changed.Seen = changed.Visits+1, time.Now()
		visitors.Put(tx, id, changed)
		log.Printf("visit %d of %s", changed.Visits, name)

		total := *totals.Get(tx, name) + 1
		totals.Put(tx, name, total)
		return total, nil
	})
	return s
}
