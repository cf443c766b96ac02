// The clients of test_versions.py in Go.

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"

	"raftcs"
	"raftcs/service"
)

type olderItem struct{ Owner *string }

type newerItem struct {
	Holder *string `was:"owner"`
	Level  int64   `default:"7"`
}

type olderPut struct{ Item olderItem }

type newerPut struct {
	Item  newerItem
	Count *int64
}

type zeroCountPut struct {
	Item  newerItem
	Count int64 `default:"0"`
}

type newerTake struct {
	Count int64 `default:"1"`
}

func callShelf(client *raftcs.Client, line string) (string, error) {
	shelf, ctx := &service.TableService{ID: "org.test.shelf"}, context.Background()
	ann, bob, two := "ann", "bob", int64(2)
	args := newerPut{newerItem{&bob, 7}, nil}
	switch line {
	case "older":
		put := service.TableCommand[olderPut, []olderItem](shelf, "put", nil)
		return *must(put.Call(ctx, client, olderPut{olderItem{&ann}}))[0].Owner, nil
	case "zero count":
		put := service.TableCommand[zeroCountPut, []newerItem](shelf, "put", nil)
		return *must(put.Call(ctx, client, zeroCountPut{args.Item, 0}))[0].Holder, nil
	case "take":
		_, err := service.TableCommand[none, olderItem](shelf, "take", nil).Call(ctx, client, none{})
		return "taken", err
	case "passed default":
		take := service.TableCommand[newerTake, olderItem](shelf, "take", nil)
		_, err := take.Call(ctx, client, newerTake{1})
		return "taken", err
	case "count":
		args.Count = &two
	case "level":
		args.Item.Level = 2
	}
	put := service.TableCommand[newerPut, []newerItem](shelf, "put", nil)
	items, err := put.Call(ctx, client, args)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s %d %d", *items[0].Holder, items[0].Level, len(items)), nil
}

func runShelfClients(endpoint string) {
	options := raftcs.Options{Endpoints: []string{endpoint}}
	if len(os.Args) > 2 {
		options.Settings = map[string]string{"client.reads_from": os.Args[2]}
	}
	client := must(raftcs.Open(options))
	defer client.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		answer, err := callShelf(client, lines.Text())
		switch failure := err.(type) {
		case *service.Refused:
			answer = fmt.Sprint(failure.Code)
		case *raftcs.Error:
			answer = failure.Error()
			if failure.Status == raftcs.Malformed && failure.Outcome == raftcs.Applied {
				answer = "malformed applied"
			}
		}
		fmt.Println(answer)
	}
}
